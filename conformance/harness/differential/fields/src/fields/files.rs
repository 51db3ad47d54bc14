//! Compares the manifests of an export with those of the reference model, and with the export's data files.
//!
//! The input is the *document* of a test's `export` step: a JSON value in which the runner has collected the export's
//! description, its manifests and records, and the checksums and counts that do not match.

use lookback_client::Operation::DescribeExport;
use lookback_findings::finding::{Finding, Got};
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::NotCompared::{self, *};
use serde_json::{Value, json};

use super::classes::sections_of;
use super::compare::DescribedCall;
use super::report::finding;
use super::{Assertion, Differences, FieldComparison, Shadow};
use crate::fields::LiveService;

const SUMMARY: &str = "manifest-summary.json";
const FILES: &str = "manifest-files.json";

/// The valid times of a manifest-summary.json, in seconds.
pub fn times_of(summary: Option<&Value>) -> Value {
    let fields = summary.and_then(Value::as_object).into_iter().flatten();
    let times = fields.filter(|it| it.0.ends_with("Time")).filter_map(|(name, it)| {
        let time: jiff::Timestamp = it.as_str()?.parse().ok()?;
        Some((name.clone(), time.as_millisecond() as f64 / 1e3))
    });
    times.collect()
}

fn with_seconds(summary: &Value) -> Value {
    let mut converted = summary.clone();
    for (name, value) in summary.fields("").filter(|it| it.0.ends_with("Time")) {
        // A manifest's times are text (EXPORT-FORMAT-016). A number is turned into a string here, so that it does not
        // pass for a converted time.
        let as_text = value.is_number().then(|| value.to_string().into());
        if let Some(time) = times_of(Some(summary)).get(name).cloned().or(as_text) {
            converted.set(name, time);
        }
    }
    converted
}

/// The findings for missing manifests, and for the mismatches that the runner has found between the manifests and the
/// S3 objects that they describe.
fn of_objects(step: usize, document: &Value) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut report = |title: &str, clause, wanted: &str, got, pointer: &str, pattern| {
        let assertion = Assertion {
            topic: title.to_owned(),
            title: title.to_owned(),
            step,
            is_of_files: true,
            pattern,
            ..Assertion::default()
        };
        found.push(finding(pointer, clause, wanted.to_owned(), got, assertion));
    };
    for (file, root, kind) in [(SUMMARY, "summary", "object"), (FILES, "files", "array")] {
        if !document.has(root) {
            let (title, clause) = (format!("an export lacks {file}"), "EXPORT-FORMAT-002");
            let (pointer, pattern) = (format!("/{root}"), json!({ root: { "$type": kind } }));
            report(&title, clause, "the file", Got::Nothing, &pointer, pattern);
        }
    }
    for (section, _) in sections_of(FILES) {
        for (field, kind) in [("itemCount", "counts"), ("md5Checksum", "md5s"), ("etag", "etags")] {
            let pointer = format!("/wrong/{kind}");
            if let (Some(row), [key, ..]) = (section.row(field), document.list(&pointer)) {
                let entry = document.list("files").iter().find(|it| it.get("dataFileS3Key") == Some(key));
                let (wanted, got) =
                    (format!("that of the data file {key}"), Got::of(entry.and_then(|it| it.get(field))));
                let pattern = json!({ "wrong": { kind: [] } });
                let title = format!("{FILES} has a wrong {field}");
                report(&title, row.clause, &wanted, got, &pointer, pattern);
            }
        }
    }
    if let [first, ..] = document.list("/wrong/checksums") {
        let (title, clause) = ("a manifest has no file with its MD5", "EXPORT-FORMAT-018");
        let (wanted, got) = ("the MD5 in base64", Got::of(Some(first)));
        let pattern = json!({ "wrong": { "checksums": [] } });
        report(title, clause, wanted, got, "/wrong/checksums", pattern);
    }
    found
}

impl Shadow {
    /// Runs all comparisons on the `document` of an `export` step whose files could be read.
    pub async fn compare_files(
        &mut self,
        service: &dyn LiveService,
        step: usize,
        arn: &str,
        document: &Value,
    ) -> Vec<FieldComparison> {
        let of_model = self.compare_with_model(service, step, arn, document).await;
        let mut all = vec![Ok(of_objects(step, document))];
        all.extend(of_model.unwrap_or_else(|why| vec![Err(why)]));
        all.into_iter().map(|it| self.conclude(it)).collect()
    }

    /// The model's description of an export, and its summary.
    async fn export_of_model(&self, input: &Value) -> Option<(Value, Value)> {
        let mut response = self.ask_with_model_arns(DescribeExport, input).await?;
        let model = response.unset("ExportDescription")?;
        let (bucket, key) = (model.text("S3Bucket")?, model.text("ExportManifest")?);
        let summary = self.read_object(bucket, key).await?;
        Some((model, summary))
    }

    /// Compares the export's description and summary with the model's. The times of an incremental export's records are
    /// a second comparison.
    async fn compare_with_model(
        &mut self,
        service: &dyn LiveService,
        step: usize,
        arn: &str,
        document: &Value,
    ) -> Result<Vec<Differences>, NotCompared> {
        let input = json!({ "ExportArn": self.memory.arns.get(arn).ok_or(UnknownToModel)? });
        let (model, summary) = &self.export_of_model(&input).await.ok_or(UnknownToModel)?;
        let shown = document.get("description").ok_or(UnusableResponse)?;
        let (line_count, mut found) = (document.pointer("/sums/data"), Vec::new());
        let call = DescribedCall {
            line_count,
            ..DescribedCall::new(DescribeExport, &input, step, self.note_time(service).await?)
        };
        let counts =
            [model, shown].map(|it| json!({ "ItemCount": it.get("ItemCount").unwrap_or(line_count.unwrap_or(it)) }));
        for (section, _) in sections_of(call.operation.name()) {
            let mut walk = self.walk(call, section, &["description"], [model, shown], &mut found);
            walk.compare(counts.first(), counts.last());
        }
        // That the summary is missing is a finding of `of_objects`.
        for (section, root) in sections_of(SUMMARY).take(1).filter(|it| document.has(it.1)) {
            let [of_model, of_service] = [Some(summary), document.get(root)].map(|it| it.map(with_seconds));
            let mut walk = self.walk(call, section, &[root], [model, shown], &mut found);
            walk.call.name = SUMMARY;
            walk.compare(of_model.as_ref(), of_service.as_ref());
        }
        let (records, latency_s) = (document.list("records"), self.memory.latency_s);
        let times = || self.writes.first_wrong_time(step, model, records, latency_s);
        let times = (!records.is_empty()).then(times);
        Ok([Ok(found)].into_iter().chain(times).collect())
    }
}
