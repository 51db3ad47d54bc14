//! Translates between AWS Backup's REST protocol and the DynamoDB-style requests that Lookback uses internally.
//!
//! ```text
//! internally:   X-Amz-Target: AWSBackup.DescribeBackupJob    {"BackupJobId": "42"}
//! on the wire:  GET /backup-jobs/42
//! ```
//!
//! So the code for retries, faults and the reference model handles only one form of request. A client translates just
//! before it sends, and the reference server as soon as it has received. "Rule N" cites `corpus/aws-backup.md`.

use lookback_protocol::wire::OPERATION_NAMES;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::{Map, Value};

use crate::{RawAnswer, Request};

/// The name for which requests are signed, and the first word of the service's host.
pub const SERVICE: &str = "backup";
/// What precedes the operation in a target.
pub const TARGET_PREFIX: &str = "AWSBackup.";
pub const CONTENT_TYPE: &str = "application/json";
/// The header that names an error.
pub const ERROR_HEADER: &str = "x-amzn-errortype";

/// All but the unreserved characters, so also the slashes and colons of an ARN (rule 1).
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// The operation, its method and its path. A segment that begins with a capital stands for that member.
#[rustfmt::skip]
const ROUTES: [(&str, &str, &str); 48] = [
    ("CreateBackupVault", "PUT", "/backup-vaults/BackupVaultName"),
    ("DescribeBackupVault", "GET", "/backup-vaults/BackupVaultName"),
    ("DeleteBackupVault", "DELETE", "/backup-vaults/BackupVaultName"),
    ("ListBackupVaults", "GET", "/backup-vaults/"),
    ("PutBackupVaultAccessPolicy", "PUT", "/backup-vaults/BackupVaultName/access-policy"),
    ("StartBackupJob", "PUT", "/backup-jobs"),
    ("DescribeBackupJob", "GET", "/backup-jobs/BackupJobId"),
    ("ListBackupJobs", "GET", "/backup-jobs/"),
    ("DescribeRecoveryPoint", "GET", "/backup-vaults/BackupVaultName/recovery-points/RecoveryPointArn"),
    ("DeleteRecoveryPoint", "DELETE", "/backup-vaults/BackupVaultName/recovery-points/RecoveryPointArn"),
    ("ListRecoveryPointsByBackupVault", "GET", "/backup-vaults/BackupVaultName/recovery-points/"),
    ("ListRecoveryPointsByResource", "GET", "/resources/ResourceArn/recovery-points/"),
    ("GetRecoveryPointRestoreMetadata", "GET", "/backup-vaults/BackupVaultName/recovery-points/RecoveryPointArn/restore-metadata"),
    ("StartCopyJob", "PUT", "/copy-jobs"),
    ("DescribeCopyJob", "GET", "/copy-jobs/CopyJobId"),
    ("StartRestoreJob", "PUT", "/restore-jobs"),
    ("DescribeRestoreJob", "GET", "/restore-jobs/RestoreJobId"),
    ("ListRestoreJobs", "GET", "/restore-jobs/"),
    ("PutRestoreValidationResult", "PUT", "/restore-jobs/RestoreJobId/validations"),
    ("GetBackupVaultAccessPolicy", "GET", "/backup-vaults/BackupVaultName/access-policy"),
    ("DeleteBackupVaultAccessPolicy", "DELETE", "/backup-vaults/BackupVaultName/access-policy"),
    ("PutBackupVaultLockConfiguration", "PUT", "/backup-vaults/BackupVaultName/vault-lock"),
    ("DeleteBackupVaultLockConfiguration", "DELETE", "/backup-vaults/BackupVaultName/vault-lock"),
    ("ListCopyJobs", "GET", "/copy-jobs/"),
    ("GetRestoreJobMetadata", "GET", "/restore-jobs/RestoreJobId/metadata"),
    ("CreateBackupPlan", "PUT", "/backup/plans/"),
    ("UpdateBackupPlan", "POST", "/backup/plans/BackupPlanId"),
    ("GetBackupPlan", "GET", "/backup/plans/BackupPlanId/"),
    ("DeleteBackupPlan", "DELETE", "/backup/plans/BackupPlanId"),
    ("ListBackupPlans", "GET", "/backup/plans/"),
    ("CreateBackupSelection", "PUT", "/backup/plans/BackupPlanId/selections/"),
    ("GetBackupSelection", "GET", "/backup/plans/BackupPlanId/selections/SelectionId"),
    ("DeleteBackupSelection", "DELETE", "/backup/plans/BackupPlanId/selections/SelectionId"),
    ("ListBackupSelections", "GET", "/backup/plans/BackupPlanId/selections/"),
    ("TagResource", "POST", "/tags/ResourceArn"),
    ("UntagResource", "POST", "/untag/ResourceArn"),
    ("ListTags", "GET", "/tags/ResourceArn/"),
    ("DescribeRegionSettings", "GET", "/account-settings"),
    ("UpdateRegionSettings", "PUT", "/account-settings"),
    ("PutBackupVaultNotifications", "PUT", "/backup-vaults/BackupVaultName/notification-configuration"),
    ("GetBackupVaultNotifications", "GET", "/backup-vaults/BackupVaultName/notification-configuration"),
    ("DeleteBackupVaultNotifications", "DELETE", "/backup-vaults/BackupVaultName/notification-configuration"),
    ("ListBackupPlanVersions", "GET", "/backup/plans/BackupPlanId/versions/"),
    ("DescribeProtectedResource", "GET", "/resources/ResourceArn"),
    ("ListProtectedResources", "GET", "/resources/"),
    ("ListProtectedResourcesByBackupVault", "GET", "/backup-vaults/BackupVaultName/resources/"),
    ("DescribeGlobalSettings", "GET", "/global-settings"),
    ("UpdateGlobalSettings", "PUT", "/global-settings"),
];

/// The query parameters that are not filters. A filter's member has the prefix `By`: `state` stands for `ByState`.
const PLAIN_MEMBERS: [&str; 7] = [
    "IncludeDeleted",
    "MaxScheduledRunsPreview",
    "VersionId",
    "NextToken",
    "MaxResults",
    "BackupVaultAccountId",
    "ManagedByAWSBackupOnly",
];

/// The other methods have their members in the query.
fn has_body(method: &str) -> bool {
    matches!(method, "PUT" | "POST")
}

fn is_member(segment: &str) -> bool {
    segment.starts_with(|it: char| it.is_ascii_uppercase())
}

/// A path may lack its last slash (rule 1).
fn segments(path: &str) -> impl Iterator<Item = &str> + Clone {
    path.strip_suffix('/').unwrap_or(path).split('/')
}

fn with_first_letter(name: &str, change: fn(&str) -> String) -> String {
    let (first, rest) = name.split_at_checked(1).unwrap_or_default();
    change(first) + rest
}

fn has_route(name: &str) -> bool {
    ROUTES.iter().any(|it| it.0 == name)
}

/// Whether this name alone means an operation of AWS Backup that Lookback knows. TagResource, say, is DynamoDB's too.
pub fn is_operation(name: &str) -> bool {
    has_route(name) && !OPERATION_NAMES.contains(&name)
}

/// A request for an operation of AWS Backup.
pub fn request(operation: &str, body: &Value) -> Request {
    Request { target: Some(format!("{TARGET_PREFIX}{operation}")), ..Request::of(operation, body) }
}

/// The operation, if this is a [`request`] without further settings.
pub(crate) fn operation(request: &Request) -> Option<&str> {
    let is_plain = request.headers.is_empty() && request.method.is_none() && request.path.is_none();
    let operation = request.target.as_deref()?.strip_prefix(TARGET_PREFIX);
    operation.filter(|it| is_plain && has_route(it))
}

/// The HTTP form of a [`request`]. `None` for any other.
pub fn to_http(request: &Request) -> Option<Request> {
    let operation = operation(request)?;
    let (_, method, template) = ROUTES.into_iter().find(|it| it.0 == operation)?;
    let mut members: Map<String, Value> = serde_json::from_slice(&request.body).unwrap_or_default();
    let encoded = |value: &Value| {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        utf8_percent_encode(&text, ENCODED).to_string()
    };
    let filled = template.split('/').map(|segment| match is_member(segment) {
        true => encoded(&members.remove(segment).unwrap_or_default()),
        false => segment.to_owned(),
    });
    let (mut path, mut body) = (Vec::from_iter(filled).join("/"), Vec::new());
    if has_body(method) {
        body = Value::from(members).to_string().into_bytes();
    } else {
        for (number, (member, value)) in members.iter().enumerate() {
            let name = with_first_letter(member.strip_prefix("By").unwrap_or(member), str::to_ascii_lowercase);
            let (separator, name) = (if number == 0 { '?' } else { '&' }, utf8_percent_encode(&name, ENCODED));
            path += &format!("{separator}{name}={}", encoded(value));
        }
    }
    Some(Request {
        target: None,
        method: Some(method.to_owned()),
        path: Some(path),
        headers: vec![("content-type".to_owned(), Some(CONTENT_TYPE.to_owned()))],
        body: body.into(),
        ..request.clone()
    })
}

/// The operation and the body that an HTTP request stands for. `None` if the route is not known. A body that is no JSON
/// object stays as it is, for the service to reject.
pub fn from_http(method: &str, path: &str, query: &str, body: &[u8]) -> Option<(&'static str, Vec<u8>)> {
    let fits = |template: &str| {
        let mut pairs = segments(template).zip(segments(path));
        segments(template).count() == segments(path).count()
            && pairs.all(|(wanted, given)| wanted == given || (is_member(wanted) && !given.is_empty()))
    };
    let (operation, _, template) = ROUTES.into_iter().find(|it| it.1 == method && fits(it.2))?;
    let mut members = Map::new();
    if !has_body(method) {
        for (name, value) in url::form_urlencoded::parse(query.as_bytes()) {
            let name = with_first_letter(&name, str::to_ascii_uppercase);
            let prefix = if PLAIN_MEMBERS.contains(&name.as_str()) { "" } else { "By" };
            members.insert(format!("{prefix}{name}"), value.into());
        }
    } else if !body.is_empty() {
        match serde_json::from_slice(body) {
            Ok(parsed) => members = parsed,
            Err(_) => return Some((operation, body.to_vec())),
        }
    }
    for (member, given) in segments(template).zip(segments(path)).filter(|it| is_member(it.0)) {
        members.insert(member.to_owned(), percent_decode_str(given).decode_utf8_lossy().into());
    }
    Some((operation, Value::from(members).to_string().into_bytes()))
}

/// Gives a response of AWS Backup the form of DynamoDB's: HTTP 200 with an object, or an error with `__type`.
pub(crate) fn from_response(mut raw: RawAnswer) -> RawAnswer {
    if (200..300).contains(&raw.status) {
        raw.status = 200;
        if raw.body.is_empty() {
            raw.body = b"{}".to_vec();
        }
    } else if let Some((_, name)) = raw.headers.iter().find(|it| it.0 == ERROR_HEADER) {
        let mut members: Map<String, Value> = serde_json::from_slice(&raw.body).unwrap_or_default();
        // A URL may follow the name.
        members.insert("__type".to_owned(), name.split(':').next().into());
        raw.body = Value::from(members).to_string().into_bytes();
    }
    raw
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Answer;

    #[test]
    fn an_arn_is_one_segment_and_a_filter_is_a_parameter() {
        let body = json!({ "ResourceArn": "arn:x:table/orders", "ByCreatedAfter": "2026-01-01T00:00:00+01:00", "MaxResults": "2" });
        let sent = to_http(&request("ListRecoveryPointsByResource", &body)).unwrap();
        let (path, query) = sent.path.as_ref().unwrap().split_once('?').unwrap();
        assert_eq!(path, "/resources/arn%3Ax%3Atable%2Forders/recovery-points/");
        assert!(query.contains("createdAfter=2026") && query.contains("maxResults=2"), "{query}");
        for path in [path, path.trim_end_matches('/')] {
            let (operation, received) = from_http("GET", path, query, b"").unwrap();
            let received: Value = serde_json::from_slice(&received).unwrap();
            assert_eq!((operation, &received), ("ListRecoveryPointsByResource", &body));
        }
    }

    #[test]
    fn an_error_is_named_by_its_header_and_not_by_its_code() {
        let raw = RawAnswer {
            status: 400,
            headers: vec![(ERROR_HEADER.to_owned(), "InvalidRequestException:http://internal/".to_owned())],
            body: br#"{"Code":"ERROR_9101","Message":"no"}"#.to_vec(),
            ..RawAnswer::default()
        };
        assert_eq!(Answer::new(from_response(raw)).outline(), "HTTP 400 InvalidRequestException: no");
    }
}
