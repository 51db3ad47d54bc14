//! Enforces the `Deny` statements in the policies of tables and streams.
//!
//! An `Allow` changes nothing here: an account may do everything to its own tables, and no call reaches those of
//! another.

use lookback_protocol::error::{ErrorCode, ServiceError};
use serde_json::Value;

use crate::access_policy::{Access, AccessPolicy, denial_message};
use crate::arn::Arn;
use crate::caller::Caller;
use crate::service::{Call, Service};

/// The actions whose resource is a table, an index or a stream that exists, as IAM calls them after `dynamodb:`.
#[rustfmt::skip]
const ACTIONS: &[&str] = &[
    "GetItem", "PutItem", "UpdateItem", "DeleteItem", "ConditionCheckItem", "BatchGetItem", "BatchWriteItem", "Query", "Scan",
    "DescribeTable", "UpdateTable", "DeleteTable", "DescribeTimeToLive", "UpdateTimeToLive",
    "TagResource", "UntagResource", "ListTagsOfResource", "GetResourcePolicy", "PutResourcePolicy", "DeleteResourcePolicy",
    "CreateBackup", "StartAwsBackupJob", "DescribeContinuousBackups", "UpdateContinuousBackups", "RestoreTableToPointInTime",
    "ExportTableToPointInTime", "DescribeContributorInsights", "UpdateContributorInsights",
    "EnableKinesisStreamingDestination", "UpdateKinesisStreamingDestination", "DisableKinesisStreamingDestination",
    "DescribeKinesisStreamingDestination",
    // The operations of these are not served, so no call can get past their denial.
    "PartiQLSelect", "PartiQLInsert", "PartiQLUpdate", "PartiQLDelete", "DescribeStream", "GetRecords", "GetShardIterator",
    "DescribeTableReplicaAutoScaling", "UpdateTableReplicaAutoScaling",
];

/// The members by which a request names its one table or stream.
const TABLE_MEMBERS: [&str; 5] = ["TableName", "TableArn", "ResourceArn", "SourceTableName", "SourceTableArn"];

/// Refuses a policy with a `Deny` that [`authorize`] would not enforce.
pub(super) fn check_enforceable(policy: &AccessPolicy) -> Result<(), ServiceError> {
    policy.check_denials().map_err(ServiceError::validation)?;
    let known = Vec::from_iter(ACTIONS.iter().map(|it| format!("dynamodb:{it}")));
    match policy.denied_action_outside(&known) {
        Some((number, action)) => Err(ServiceError::validation(format!(
            "Lookback cannot enforce the Deny of statement {number}, because {action:?} is no action on a table or a stream. \
             Check its spelling, or leave it out in tests"
        ))),
        None => Ok(()),
    }
}

/// Rejects a policy that would keep its author from putting another one on this table or stream (AWS record 24.6 in
/// `corpus/records`).
pub(crate) fn check_author_keeps_access(
    policy: &AccessPolicy,
    caller: &Caller,
    resource_arn: &str,
) -> Result<(), ServiceError> {
    let access = Access {
        account: &caller.account,
        role: None,
        action: "dynamodb:PutResourcePolicy",
        resources: &[resource_arn],
    };
    if policy.denies(&access) {
        let text = "The new resource policy will not allow you to update the resource policy in the future.";
        return Err(ServiceError::new(ErrorCode::AccessDeniedException, text));
    }
    Ok(())
}

/// Rejects a request if the policy of any table that it names denies it. The API model has already accepted `body`.
pub(crate) fn authorize(service: &Service, call: &Call<'_>, operation: &str, body: &[u8]) -> Result<(), ServiceError> {
    let request: Value = serde_json::from_slice(body).unwrap_or_default();
    let check = |action: &str, request: &Value| {
        let index = request.get("IndexName").and_then(Value::as_str);
        let mut tables = TABLE_MEMBERS.iter().filter_map(|it| request.get(it)?.as_str());
        tables.try_for_each(|table| authorize_action(service, call, action, table, index))
    };
    match operation {
        "BatchGetItem" | "BatchWriteItem" => {
            let items = request.get("RequestItems").and_then(Value::as_object);
            let mut tables = items.into_iter().flat_map(|it| it.keys());
            tables.try_for_each(|table| authorize_action(service, call, operation, table, None))
        }
        // A transaction is no action of its own. Its member `Put` needs PutItem, and so on.
        "TransactGetItems" | "TransactWriteItems" => {
            let items = request.get("TransactItems").and_then(Value::as_array);
            let mut members = items.into_iter().flatten().filter_map(Value::as_object).flatten();
            members.try_for_each(|(kind, member)| check(&format!("{kind}Item"), member))
        }
        _ if ACTIONS.contains(&operation) => check(operation, &request),
        _ => Ok(()),
    }
}

/// Rejects one of the [`ACTIONS`] if a policy denies it. `resource` is a table's name, or the ARN of a table or a
/// stream.
pub(crate) fn authorize_action(
    service: &Service,
    call: &Call<'_>,
    action: &str,
    resource: &str,
    index: Option<&str>,
) -> Result<(), ServiceError> {
    let arn = Arn::parse(resource);
    // A restore may name a table of another region.
    let region = arn.as_ref().map_or(call.caller.region.as_str(), |it| it.region);
    let tenant = service.tenants.get(&Caller::new(&call.caller.account, region));
    let name = arn.as_ref().map_or(resource, |it| it.table);
    let Some(table) = tenant.and_then(|it| it.tables.get(name)) else {
        return Ok(());
    };
    let (policy, resource) = match (arn.and_then(|it| it.child), index) {
        (Some(("stream", _)), _) => (&table.stream_policy, resource.to_owned()),
        (_, Some(index)) => (&table.policy, format!("{}/index/{index}", table.arn)),
        _ => (&table.policy, table.arn.clone()),
    };
    let access = Access {
        account: &call.caller.account,
        role: None,
        action: &format!("dynamodb:{action}"),
        resources: &[&resource],
    };
    let document = policy.enforced.visible(call.now_us).as_ref();
    if document.is_some_and(|it| it.denies(&access)) {
        let message = denial_message(call.caller, access.action, &resource);
        return Err(ServiceError::new(ErrorCode::AccessDeniedException, message));
    }
    Ok(())
}
