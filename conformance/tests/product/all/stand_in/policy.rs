//! Checks requests against the IAM policies in docs/policies/aws-policy.json and docs/policies/drill-policy.json.

use std::collections::BTreeSet;

use lookback_case_format::program::Action;
use serde_json::Value;

use crate::all::stand_in::gateway::ACCOUNT;

/// An IAM action and its resource.
pub type Access = (String, String);

/// The policy of docs/policies/aws-policy.json for this AWS partition. `has_shared_bucket` selects the variant for an
/// existing bucket (`--bucket`) instead of the one for buckets that Lookback creates.
fn documented_policy(partition: &str, has_shared_bucket: bool) -> Vec<Access> {
    let file =
        include_str!("../../../../../docs/policies/aws-policy.json").replace("arn:aws:", &format!("arn:{partition}:"));
    let excluded_sid_prefix = if has_shared_bucket { "OwnBuckets" } else { "SharedBucket" };
    allowed_by(&file, excluded_sid_prefix)
}

/// The pairs of action and resource pattern in the text of an IAM policy, without the statements whose Sid
/// starts with `excluded_sid_prefix`.
fn allowed_by(file: &str, excluded_sid_prefix: &str) -> Vec<Access> {
    let file = file.replace("111122223333", ACCOUNT);
    let policy: Value = serde_json::from_str(&file).unwrap();
    let string_or_list = |value: &Value| -> Vec<String> {
        serde_json::from_value(value.clone()).unwrap_or_else(|_| vec![value.as_str().unwrap().to_owned()])
    };
    let mut allowed = Vec::new();
    for statement in policy["Statement"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| !it["Sid"].as_str().unwrap().starts_with(excluded_sid_prefix))
    {
        for action in string_or_list(&statement["Action"]) {
            allowed
                .extend(string_or_list(&statement["Resource"]).into_iter().map(|resource| (action.clone(), resource)));
        }
    }
    allowed
}

/// The accesses that the documented policy does not allow.
pub fn denied(accesses: &BTreeSet<Access>, partition: &str, has_shared_bucket: bool) -> Vec<Access> {
    not_allowed(&documented_policy(partition, has_shared_bucket), accesses)
}

/// The accesses that the policy of docs/policies/drill-policy.json does not allow to `lookback drill --bucket`, a trial
/// restore.
pub fn denied_by_drill_policy(accesses: &BTreeSet<Access>) -> Vec<Access> {
    let file = include_str!("../../../../../docs/policies/drill-policy.json");
    not_allowed(&allowed_by(file, "OnlyWithoutBucket"), accesses)
}

fn not_allowed(allowed: &[Access], accesses: &BTreeSet<Access>) -> Vec<Access> {
    let is_allowed = |(action, resource): &Access| {
        allowed.iter().any(|it| it.0 == *action && wildmatch::WildMatch::new(&it.1).matches(resource))
    };
    accesses.iter().filter(|it| !is_allowed(it)).cloned().collect()
}

/// The actions that IAM checks for a DynamoDB operation.
fn actions(operation: &str) -> Vec<String> {
    let names = match operation {
        "TransactGetItems" => vec!["GetItem"],
        "TransactWriteItems" => vec!["PutItem", "UpdateItem", "DeleteItem", "ConditionCheckItem"],
        "ExecuteStatement" | "BatchExecuteStatement" | "ExecuteTransaction" => {
            vec!["PartiQLInsert", "PartiQLUpdate", "PartiQLDelete"]
        }
        other => vec![other],
    };
    names.iter().map(|name| format!("dynamodb:{name}")).collect()
}

/// The tables, backups, exports and imports that a request names.
fn resource_names(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(values) => values.iter().flat_map(resource_names).collect(),
        Value::Object(members) => members
            .iter()
            .flat_map(|(name, value)| match value {
                Value::String(text)
                    if name.ends_with("TableName") || (name.ends_with("Arn") && name != "StreamArn") =>
                {
                    vec![text.as_str()]
                }
                Value::Object(tables) if name == "RequestItems" => tables.keys().map(String::as_str).collect(),
                _ => resource_names(value),
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// The permissions that a DynamoDB request needs, including what the service does in S3 on the caller's behalf.
pub fn dynamodb_accesses(operation: &str, body: &Value, partition: &str, region: &str) -> Vec<Access> {
    let arn = |name: &str| {
        if name.starts_with("arn:") {
            name.to_owned()
        } else {
            format!("arn:{partition}:dynamodb:{region}:{ACCOUNT}:table/{name}")
        }
    };
    let mut resources: Vec<String> = resource_names(body).into_iter().map(arn).collect();
    if resources.is_empty() {
        resources.push("*".to_owned());
    }
    let mut accesses: Vec<Access> =
        actions(operation).iter().flat_map(|action| resources.iter().map(|it| (action.clone(), it.clone()))).collect();
    for (method, source, prefix) in [("PUT", body, "S3Prefix"), ("GET", &body["S3BucketSource"], "S3KeyPrefix")] {
        if let Some(bucket) = source["S3Bucket"].as_str() {
            accesses.push(s3_access(
                method,
                &format!("/{bucket}/{}file", source[prefix].as_str().unwrap_or_default()),
                partition,
            ));
        }
    }
    accesses
}

/// The permission that a path-style S3 request needs.
pub fn s3_access(method: &str, path: &str, partition: &str) -> Access {
    let path = path.trim_matches('/');
    let action = match (method, path.contains('/')) {
        ("GET", _) if path.is_empty() => "ListAllMyBuckets",
        ("GET", false) => "ListBucket",
        ("PUT", false) => "CreateBucket",
        ("DELETE", false) => "DeleteBucket",
        ("GET", true) => "GetObject",
        ("PUT", true) => "PutObject",
        ("DELETE", true) => "DeleteObject",
        (other, _) => other,
    };
    (format!("s3:{action}"), format!("arn:{partition}:s3:::{path}"))
}

#[test]
fn the_policy_allows_exactly_the_dynamodb_actions_that_the_test_cases_use() {
    fn step_actions(step: &Action) -> Vec<String> {
        match step {
            // An operation name that starts with `$` is a variable, and is skipped.
            Action::Call(step) if !step.call.name().starts_with('$') => actions(step.call.name()),
            // A paginated call, whose `pages` names the operation.
            Action::Pages(step) => actions(step.pages.name()),
            Action::Each(each) => each.steps.iter().flat_map(step_actions).collect(),
            _ => Vec::new(),
        }
    }
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let used: BTreeSet<String> = corpus.cases.iter().flat_map(|case| &case.steps).flat_map(step_actions).collect();
    let allowed: BTreeSet<String> =
        documented_policy("aws", false).into_iter().map(|it| it.0).filter(|it| it.starts_with("dynamodb:")).collect();
    let mismatched_actions = Vec::from_iter(used.symmetric_difference(&allowed));
    assert!(
        mismatched_actions.is_empty(),
        "update the policy in docs/policies/aws-policy.json: {mismatched_actions:?}"
    );
}

#[test]
fn the_policy_denies_access_to_resources_that_lookback_did_not_create() {
    let mut foreign_accesses = BTreeSet::from_iter(dynamodb_accesses(
        "DeleteTable",
        &serde_json::json!({ "TableName": "orders" }),
        "aws",
        "eu-west-1",
    ));
    foreign_accesses
        .extend(["/my-bucket/payroll", "/my-bucket", "/other/lb-1"].map(|path| s3_access("DELETE", path, "aws")));
    for has_shared_bucket in [false, true] {
        assert_eq!(denied(&foreign_accesses, "aws", has_shared_bucket).len(), foreign_accesses.len());
    }
}
