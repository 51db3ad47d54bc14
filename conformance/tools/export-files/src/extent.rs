//! Finds out whether exports hold their whole table. Their files do not show a filter or a projection, but
//! DescribeExport does (EXPORT-FULL-023).
//!
//! The request goes to the service of the compared table. If only exports are compared, it goes to `--endpoint`; for
//! exports in S3, that defaults to `AWS_ENDPOINT_URL`, and to AWS only if the bucket is on AWS.

use std::time::Duration;

use lookback_client::{Answer, Target};
use serde_json::{Value, json};

use crate::manifests::Export;
use crate::table::send_within;

/// How much of their table some exports hold.
#[derive(Clone, Debug)]
pub enum Extent {
    /// Every item with every attribute.
    Whole,
    /// An export has a filter or a projection. The text says which.
    Part(String),
    /// An export could not be described, for this reason.
    Unknown(String),
}

impl Extent {
    /// Asks `service` about each export.
    pub(crate) async fn of(exports: &[Export], service: Option<&dyn Target>) -> Self {
        let mut extent = Self::Whole;
        // An export without manifests has no ARN, and is never fully verified.
        for export in exports.iter().filter(|it| !it.is_bare()) {
            let Some(service) = service else {
                return Self::Unknown("no --endpoint was given for DescribeExport".to_owned());
            };
            let request = json!({ "ExportArn": export.summary.export_arn });
            let answer = match send_within(Duration::ZERO, service, "DescribeExport", &request).await {
                Ok(raw) => Answer::new(raw),
                Err(error) => return Self::Unknown(error.0),
            };
            match Self::described(export, &answer) {
                Self::Whole => {}
                part @ Self::Part(_) => return part,
                // DynamoDB forgets an export after 90 days, and may still know the later ones.
                unknown @ Self::Unknown(_) => extent = unknown,
            }
        }
        extent
    }

    fn described(export: &Export, answer: &Answer) -> Self {
        let location = export.location();
        if !answer.is_ok() {
            let error = answer.outline();
            return Self::Unknown(format!("DescribeExport of {location} failed ({error})"));
        }
        let member = |path: &str| answer.at(&format!("/ExportDescription/{path}"));
        if member("ExportArn").and_then(Value::as_str) != Some(&export.summary.export_arn) {
            return Self::Unknown(format!("DescribeExport does not describe {location}"));
        }
        let has = |name: &str| {
            let expression = member(&format!("FilterSpecification/{name}"));
            expression.and_then(Value::as_str).is_some_and(|it| !it.is_empty())
        };
        let has_filter = has("FilterExpression") || has("KeyConditionExpression");
        let restriction = match (has_filter, has("ProjectionExpression")) {
            (false, false) => return Self::Whole,
            (true, false) => "a filter",
            (false, true) => "a projection",
            (true, true) => "a filter and a projection",
        };
        Self::Part(format!("{location} was exported with {restriction}, so it holds only part of its table"))
    }
}
