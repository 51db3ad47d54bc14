//! PutResourcePolicy, GetResourcePolicy and DeleteResourcePolicy (clauses `POLICY-*` in `corpus/clauses`).

use std::fmt::Display;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::MILLISECOND_US;
use lookback_protocol::wire::policy::{
    DeleteResourcePolicyInput, DeleteResourcePolicyOutput, GetResourcePolicyInput, GetResourcePolicyOutput,
    PutResourcePolicyInput, PutResourcePolicyOutput,
};

use super::tag::{arn_not_found, check_arn_prefix, invalid_resource_arn};
use super::update_table::in_use_error;
use crate::Throttling;
use crate::access_policy::AccessPolicy;
use crate::arn::Arn;
use crate::calendar::iso_8601_millis;
use crate::service::{Call, Service};
use crate::table::{Policy, PolicyRevision, canonical_policy, check_author_keeps_access};

/// The observed minimum time between two changes of one policy (AWS record 18.7 in `corpus/records`).
const CHANGE_INTERVAL_MS: i64 = 15_000;

pub(crate) fn put_resource_policy(
    service: &mut Service,
    call: &Call<'_>,
    input: &PutResourcePolicyInput,
) -> Result<PutResourcePolicyOutput, ServiceError> {
    let resource = find_resource(service, call, &input.resource_arn)?;
    let document = canonical_policy(&input.policy, call.caller)?;
    resource.check_revision(input.expected_revision_id.as_deref())?;
    if input.confirm_remove_self_resource_access != Some(true) {
        check_author_keeps_access(&document, call.caller, &input.resource_arn)?;
    }
    let has_denials = document.has_denials();
    let changed_ms = match resource.policy.revisions.latest() {
        Some(latest) if latest.document.as_ref().is_some_and(|it| it.text == document.text) => latest.changed_ms,
        _ => store_revision(service, call, &input.resource_arn, Some(document))?,
    };
    service.has_table_denials |= has_denials;
    Ok(PutResourcePolicyOutput { revision_id: Some(changed_ms.to_string()) })
}

pub(crate) fn get_resource_policy(
    service: &mut Service,
    call: &Call<'_>,
    input: &GetResourcePolicyInput,
) -> Result<GetResourcePolicyOutput, ServiceError> {
    match find_resource(service, call, &input.resource_arn)?.policy.revisions.visible(call.now_us) {
        Some(revision) if revision.document.is_some() => Ok(GetResourcePolicyOutput {
            policy: revision.document.as_ref().map(|it| it.text.clone()),
            revision_id: Some(revision.changed_ms.to_string()),
        }),
        _ => Err(policy_not_found(&input.resource_arn)),
    }
}

pub(crate) fn delete_resource_policy(
    service: &mut Service,
    call: &Call<'_>,
    input: &DeleteResourcePolicyInput,
) -> Result<DeleteResourcePolicyOutput, ServiceError> {
    let resource = find_resource(service, call, &input.resource_arn)?;
    resource.check_revision(input.expected_revision_id.as_deref())?;
    let revision_id = resource.revision_id();
    if revision_id.is_some() {
        store_revision(service, call, &input.resource_arn, None)?;
    }
    Ok(DeleteResourcePolicyOutput { revision_id })
}

/// A table or its stream.
struct Resource<'a> {
    table_name: &'a str,
    is_deleting: bool,
    policy: &'a mut Policy,
}

impl Resource<'_> {
    /// The id of the attached policy's latest revision, which GetResourcePolicy may not show yet.
    fn revision_id(&self) -> Option<String> {
        let latest = self.policy.revisions.latest().as_ref()?;
        latest.document.is_some().then(|| latest.changed_ms.to_string())
    }

    /// Checks ExpectedRevisionId (POLICY-002).
    fn check_revision(&self, expected: Option<&str>) -> Result<(), ServiceError> {
        let current = self.revision_id();
        let Some(expected) = expected.filter(|id| *id != current.as_deref().unwrap_or("NO_POLICY")) else {
            return Ok(());
        };
        let name = self.table_name;
        let found = match current {
            // AWS record 18.15 in `corpus/records`.
            Some(id) if expected == "NO_POLICY" => {
                return Err(policy_not_found(format_args!(
                    "Requested policy update expecting none to be present for table {name}, but a policy exists with revision id {id}."
                )));
            }
            Some(id) => {
                format!("the policy associated to target table {name} has revision id {id}")
            }
            None => format!("table {name} has no associated policy"),
        };
        Err(policy_not_found(format_args!("Requested update for policy with revision id {expected}, but {found}.")))
    }
}

/// Finds the table or stream that an ARN names.
fn find_resource<'a>(
    service: &'a mut Service,
    call: &Call<'_>,
    resource_arn: &str,
) -> Result<Resource<'a>, ServiceError> {
    check_arn_prefix(resource_arn)?;
    let is_valid = |arn: &Arn<'_>| {
        matches!(arn.child, None | Some(("stream", _)))
            && arn.is_valid_for(call.caller)
            && arn.account == call.caller.account
            && arn.region == call.caller.region
    };
    let arn = Arn::parse(resource_arn).filter(is_valid).ok_or_else(|| invalid_resource_arn(resource_arn))?;
    let table = service.tenant(call.caller).table_for_settings(arn.table, call.now_us)?;
    let policy = if arn.child.is_none() {
        &mut table.policy
    } else if table.stream_arn().as_deref() == Some(resource_arn) {
        &mut table.stream_policy
    } else {
        return Err(arn_not_found(resource_arn));
    };
    Ok(Resource { table_name: &table.name, is_deleting: table.deletion.is_some(), policy })
}

/// Stores a new revision and returns its time in milliseconds, which is also its id. A `document` of `None` deletes the
/// policy.
fn store_revision(
    service: &mut Service,
    call: &Call<'_>,
    resource_arn: &str,
    document: Option<AccessPolicy>,
) -> Result<i64, ServiceError> {
    let serial = service.next_serial();
    let visible_us = call.now_us + service.choices.policy_propagation_us(serial);
    let mut enforced_us = visible_us;
    let later_change_us = call.now_us + service.choices.policy_enforcement_us(serial);
    let throttling = service.throttling();
    let resource = find_resource(service, call, resource_arn)?;
    let name = resource.table_name;
    if resource.is_deleting {
        return Err(in_use_error(&format!("Table is being deleted: {name}")));
    }
    let mut changed_ms = call.now_us / MILLISECOND_US;
    if let Some(previous) = resource.policy.revisions.latest() {
        let next_change_allowed_ms = previous.changed_ms + CHANGE_INTERVAL_MS;
        if throttling == Throttling::Observed && changed_ms < next_change_allowed_ms {
            let message = format!(
                "Resource-based policy for table {name} modified within the previous {CHANGE_INTERVAL_MS} \
                 milliseconds. Please try again after {}.",
                iso_8601_millis(next_change_allowed_ms * MILLISECOND_US)
            );
            return Err(ServiceError::new(ErrorCode::ThrottlingException, message));
        }
        enforced_us = later_change_us;
        // Revisions must differ even if the clock stands still.
        changed_ms = changed_ms.max(previous.changed_ms + 1);
    }
    resource.policy.enforced.change(call.now_us, enforced_us, document.clone());
    let revision = PolicyRevision { changed_ms, document };
    resource.policy.revisions.change(call.now_us, visible_us, Some(revision));
    service.schedule_status_change(visible_us);
    Ok(changed_ms)
}

fn policy_not_found(detail: impl Display) -> ServiceError {
    ServiceError::new(
        ErrorCode::PolicyNotFoundException,
        format!("Resource-based policy not found for the provided ResourceArn: {detail}"),
    )
}
