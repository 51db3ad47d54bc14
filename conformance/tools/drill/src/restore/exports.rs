//! Requests exports of the source table, and waits for them.

use lookback_command::CommandError;
use serde_json::{Value, json};

use super::work::{EXPORT, Work};
use crate::json::{JsonPointerExt, seconds, with_member};
use crate::options::Bucket;
use crate::plan::{Plan, RecoveryWindow};
use crate::service::{require_success, unless_over_quota};

/// Waits until an instant can be exported, and returns the point-in-time recovery window as it then is.
pub async fn wait_until_exportable(work: &Work, instant_us: i64) -> Result<RecoveryWindow, CommandError> {
    let (service, table) = (&work.plan.service, &work.plan.table);
    service
        .poll("the latest restorable time to advance", async || {
            let window = RecoveryWindow::of(service, table)
                .await?
                .ok_or_else(|| CommandError(format!("point-in-time recovery of {table} was turned off")))?;
            Ok((window.latest_us >= instant_us).then_some(window))
        })
        .await
}

/// Starts a full export as of the restored instant, and returns its ARN.
pub async fn start_full(work: &Work, bucket: &Bucket) -> Result<String, CommandError> {
    wait_until_exportable(work, work.plan.instant_us).await?;
    let members = json!({ "ExportTime": seconds(work.plan.instant_us) });
    start(work, bucket, 0, members).await
}

/// Starts an incremental export of the period between two instants, either of which may be the earlier. Returns its
/// ARN.
pub async fn start_incremental(
    work: &Work,
    bucket: &Bucket,
    base_us: i64,
    sample_us: i64,
) -> Result<String, CommandError> {
    let period = json!({
        "ExportFromTime": seconds(base_us.min(sample_us)),
        "ExportToTime": seconds(base_us.max(sample_us)),
        "ExportViewType": "NEW_AND_OLD_IMAGES",
    });
    let members = json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period });
    start(work, bucket, sample_us, members).await
}

/// Starts an export and returns its ARN. `token_suffix` makes its ClientToken unique within the drill; `time_members`
/// are the request members that select its time or period.
async fn start(work: &Work, bucket: &Bucket, token_suffix: i64, time_members: Value) -> Result<String, CommandError> {
    let (plan, state) = (&work.plan, work.plan.checkpoint.get());
    // A retry must not start a second export, which the clean-up would not wait for.
    let token = format!("{}-{}-{token_suffix}", plan.name(), state.round);
    if let Some(arn) = state.exports.get(&token) {
        return Ok(arn.clone());
    }
    let (prefix, kms_key) = (format!("{}{}", bucket.prefix, plan.name()), plan.options.export_kms_key.as_deref());
    let members = [
        ("TableArn", Some(plan.source_description.text("/TableArn"))),
        ("S3Bucket", Some(&bucket.name)),
        ("S3BucketOwner", plan.options.bucket_owner.as_deref()),
        ("S3Prefix", Some(&prefix)),
        ("S3SseAlgorithm", kms_key.map(|_| "KMS")),
        ("S3SseKmsKeyId", kms_key),
        ("ExportFormat", Some("DYNAMODB_JSON")),
        ("ClientToken", Some(&token)),
    ];
    let request = members
        .into_iter()
        .filter_map(|(member, value)| Some((member, value?)))
        .fold(time_members, |request, (member, value)| with_member(request, member, value));
    let attempt = async || work.request_export(bucket, request.clone()).await.map(unless_over_quota);
    let answer = plan.service.poll("the account's quota to allow an export", attempt).await?;
    let arn = require_success(EXPORT, answer)?.text("/ExportDescription/ExportArn").to_owned();
    plan.checkpoint.save(|state| drop(state.exports.insert(token, arn.clone())))?;
    Ok(arn)
}

/// Waits until an export has completed, and returns the location of its manifest.
pub async fn wait_for_location(plan: &Plan, bucket: &Bucket, arn: &str) -> Result<String, CommandError> {
    let finished = async || {
        let request = json!({ "ExportArn": arn });
        let response = plan.service.call("DescribeExport", request).await?;
        let export = response.at("/ExportDescription");
        Ok((export.text("/ExportStatus") != "IN_PROGRESS").then(|| export.clone()))
    };
    let export = plan.service.poll("an export", finished).await?;
    if export.text("/ExportStatus") == "FAILED" {
        plan.checkpoint.save(|state| state.round = state.round.wrapping_add(1))?;
    }
    match (export.text("/ExportStatus"), export.text("/ExportManifest")) {
        ("COMPLETED", "") => Err(CommandError(
            "the service's export has no manifest; leave out --bucket to compare with the live table".to_owned(),
        )),
        ("COMPLETED", manifest) => Ok(format!("{}/{manifest}", bucket.root)),
        (status, _) => Err(CommandError(format!(
            "the export is {status} ({}: {}); check the permissions on the bucket (docs/tools/drill.md). One of another account needs --bucket-owner",
            export.text("/FailureCode"),
            export.text("/FailureMessage")
        ))),
    }
}
