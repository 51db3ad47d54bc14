//! The `export` step: waits for an export, reads all its files, and checks them.
//!
//! A missing file does not stop the other checks: a service that writes no manifests may still export the right items.

use std::collections::BTreeSet;

use lookback_client::ledger::Resource;
use lookback_formats::Format;
use serde_json::{Value, json};

use super::files::into_answer;
use super::shared_prefix::Destination;
use crate::blame::{self, indirect, trace::Subject};
use crate::case::files::ExportStep;
use crate::finding::{Blamed, Finding, Got, Insight, RecoveryPath, StepId, StepKind, Wanted};
use crate::judge::export_content::ExportContent;
use crate::judge::insight;
use crate::judge::listed::{ListedItems, compare_records};
use crate::judge::wrong::Compared;
use crate::run::Answer;
use crate::run::observe::assembled::Assembled;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::{Session, Stop};
use crate::target::Request;
use crate::target::buckets::S3Error;
use crate::transcript::Items;
use crate::verdict::reason::NOT_SHOWN;

/// The default time limit for the export to complete (`within_s`), in seconds.
pub const EXPORT_WITHIN_S: f64 = 1800.0;

/// How S3 names the encryption by a KMS key.
const KMS: &str = "aws:kms";

impl Session<'_> {
    pub(in crate::run) async fn run_export(&mut self, step: &ExportStep) -> Result<(), Stop> {
        let arn = self.text(&step.export).await?;
        let mut outcome = self.check_export(step, &arn).await;
        if let Err(Stop::Fail(findings)) = &mut outcome
            && self.is_separated(&arn)
        {
            findings
                .0
                .iter_mut()
                .for_each(|it| it.is_of_separated_export = true);
        }
        outcome
    }

    async fn check_export(&mut self, step: &ExportStep, arn: &str) -> Result<(), Stop> {
        let within_s = self
            .quantity(step.within_s.as_ref(), EXPORT_WITHIN_S)
            .await?;
        let mut description = self.wait_until_completed(arn, within_s).await?;
        self.correct_destination(arn, &mut description)?;
        // Only the recordings of release 0.2.0 have these requests.
        if self.attempt.tape.flag("awaits_neighbours", false) {
            let destination = Destination::of(&description);
            self.wait_for_neighbours(arn, &destination, within_s)
                .await?;
        }
        let (check, generated) = self.export_check(step).await?.unzip();
        let mut content = ExportContent {
            check,
            format: self.requested_format(arn),
            ..ExportContent::default()
        };
        let mut export_document = self.read_export(arn, &description, &mut content).await?;
        let is_readable = insight::of_files(&export_document).is_none();
        if content.has_other_format {
            self.record_other_format(arn);
        } else if !is_readable {
            let position = self.step_id().position;
            self.trail.unread_exports.insert(position);
        }
        let expected_body = step.expect.as_ref().and_then(|it| it.body.as_ref());
        if expected_body.is_some_and(|it| it.get("encryption").is_some()) {
            self.add_encryption(&mut export_document).await?;
        }
        // Generated data reports unreadable files itself.
        let is_listed = content.check.is_none() && step.lists().next().is_some();
        let unread = unread_content(&export_document).filter(|_| is_listed);
        let comparisons = match content.check {
            Some(check) => {
                let unreadable = export_document
                    .pointer("/wrong/lines")
                    .and_then(Value::as_array);
                let unreadable = unreadable.into_iter().flatten().filter_map(Value::as_str);
                vec![(check.finish(unreadable), generated)]
            }
            None => self.compare_listed_export(step, &export_document).await?,
        };
        // A resumed case no longer knows the exports that it started earlier.
        let was_resumed = self
            .options
            .keeper
            .as_ref()
            .is_some_and(|it| it.was_continued(&self.case.id));
        let may_have_foreign_files = was_resumed || !self.attempt.plan.separates_exports;
        let mut differences = Vec::new();
        for (compared, items) in comparisons.iter().filter(|(it, _)| !it.wrongs.is_empty()) {
            let mut blames = self
                .blames(Subject::Export(arn), compared, items.as_ref())
                .await;
            let expects_read = step.lists().any(|(_, list)| list.is_string());
            let transcript = self.controls.transcript.as_ref().filter(|_| expects_read);
            let of_earlier_read = transcript.and_then(|it| {
                let index = self.step_path.first().copied().unwrap_or(0);
                let reads = indirect::earlier_reads(it, self.case, index, &self.bindings);
                indirect::beside_earlier_reads(it, arn, &reads, compared, &mut blames)
            });
            let list = step
                .are
                .as_ref()
                .or(step.changes.as_ref())
                .and_then(Value::as_array);
            let insight = insight::of_files(&export_document)
                .or(insight::of_joined(self.case, step).filter(|_| of_earlier_read.is_some()))
                .or(of_earlier_read)
                .or_else(|| {
                    insight::of_neighbours(&export_document, compared)
                        .filter(|_| may_have_foreign_files)
                })
                .or_else(|| {
                    insight::of_story(
                        step.note.as_deref(),
                        list.map(Vec::as_slice),
                        compared,
                        &blames,
                    )
                })
                .or_else(|| match items {
                    Some(Items::Generated(dataset)) => {
                        insight::of_generated(dataset, compared, &blames)
                    }
                    _ => None,
                });
            differences.extend(blame::findings(self.step_id(), compared, &blames, insight));
        }
        if !differences.is_empty() {
            self.replace_last_answer(&Assembled::Files.marked(into_answer(export_document)));
            return Err(self.fail(differences));
        }
        let unread = unread.map(|difference| (difference, into_answer(export_document.clone())));
        let mut checked = self
            .check_s3_data(export_document, step.expect.as_ref(), &step.bind)
            .await;
        if let (Err(Stop::Fail(findings)), true) = (&mut checked, is_readable) {
            indirect::of_pattern(self.controls.transcript.as_ref(), arn, findings);
        }
        checked?;
        // An empty list or `lack` would otherwise hold for an export that could not be read.
        match unread {
            Some((difference, answer)) => {
                self.replace_last_answer(&Assembled::Files.marked(answer));
                Err(self.fail(vec![difference]))
            }
            None => Ok(()),
        }
    }

    /// A service that ignores the format has not written what was asked for, whatever it calls its files.
    fn requested_format(&self, arn: &str) -> Option<Format> {
        let request: Value = serde_json::from_slice(&self.export_requests.get(arn)?.body).ok()?;
        match request.get("ExportFormat").and_then(Value::as_str) {
            Some("ION") => Some(Format::Ion),
            _ => Some(Format::DynamoDbJson),
        }
    }

    /// No live table explains the format of a file.
    fn record_other_format(&mut self, arn: &str) {
        let request = self.export_requests.get(arn);
        let request = request.and_then(|it| serde_json::from_slice::<Value>(&it.body).ok());
        let path =
            match request.is_some_and(|it| it.get("IncrementalExportSpecification").is_some()) {
                true => RecoveryPath::Incremental,
                false => RecoveryPath::Export,
            };
        let finding = Finding {
            blamed: Blamed::Path(path),
            ..Finding::at("", Wanted::ReadableFiles, Got::OtherFormat)
        };
        self.record_mismatch(self.findings(vec![finding]));
    }

    /// Makes a description name the bucket and the prefix that the export was asked to write to, because its files must be
    /// there. Where it names others, that is a mismatch of DescribeExport.
    fn correct_destination(&mut self, arn: &str, description: &mut Value) -> Result<(), Stop> {
        let request = self.export_requests.get(arn);
        let asked = request.and_then(|it| serde_json::from_slice::<Value>(&it.body).ok());
        let mut differences = Vec::new();
        for member in ["S3Bucket", "S3Prefix"] {
            let text = |value: &Value| Some(value.get(member)?.as_str()?.to_owned());
            let folder = |text: &str| text.trim_end_matches('/').to_owned();
            let Some(asked) = asked.as_ref().and_then(text) else {
                continue;
            };
            if folder(&text(description).unwrap_or_default()) != folder(&asked) {
                let expected = Wanted::Words(format!("{asked:?}, as in the request"));
                let at = format!("/ExportDescription/{member}");
                differences.push(Finding::at(&at, expected, Got::of(description.get(member))));
                if let Some(members) = description.as_object_mut() {
                    members.insert(member.to_owned(), asked.into());
                }
            }
        }
        // A resumed case no longer has its request.
        let has_bucket = description.get("S3Bucket").is_some_and(Value::is_string);
        if !has_bucket {
            let at = "/ExportDescription/S3Bucket";
            differences.push(Finding::at(at, Wanted::words("the bucket"), Got::Nothing));
        }
        if differences.is_empty() {
            return Ok(());
        }
        differences
            .iter_mut()
            .for_each(|it| it.clause = Some("EXPORT-API-008".to_owned()));
        let label = "DescribeExport".to_owned();
        let step = StepId {
            kind: StepKind::Call(label.clone()),
            label,
            ..self.step_id()
        };
        let findings = self.findings(differences).in_step(&step);
        if !has_bucket || self.case.unspecified.is_some() {
            return Err(Stop::Fail(findings));
        }
        self.record_mismatch(findings);
        Ok(())
    }

    /// Compares an export with the items and change records that the step lists explicitly.
    async fn compare_listed_export(
        &mut self,
        step: &ExportStep,
        export_document: &Value,
    ) -> Result<Vec<(Compared, Option<Items>)>, Stop> {
        let expected = ListedItems {
            are: self.value(&json!(step.are)).await?,
            contain: self.value(&json!(step.contain)).await?,
            lack: self.value(&json!(step.lack)).await?,
        };
        let items = export_document.get("items").and_then(Value::as_array);
        let items = items.cloned().unwrap_or_default();
        let listed = expected.expected().cloned().map(Items::Listed);
        let mut comparisons = vec![(expected.compare(self.case, &items), listed)];
        if let Some(changes) = &step.changes {
            let changes = self.value(changes).await?;
            comparisons.push((
                compare_records(&changes, export_document.get("records")),
                None,
            ));
        }
        Ok(comparisons)
    }

    /// Adds the distinct kinds of encryption that S3 reports for the manifests and data files; null stands for none.
    async fn add_encryption(&self, export_document: &mut Value) -> Result<(), Stop> {
        let (s3, text) = (self.buckets()?, |at| {
            let value = export_document.pointer(at);
            value.and_then(Value::as_str).unwrap_or_default()
        });
        let (bucket, folder) = (text("/description/S3Bucket"), text("/folder"));
        let data_files = export_document.get("data").and_then(Value::as_array);
        let data_keys = data_files
            .into_iter()
            .flatten()
            .filter_map(|it| it.get("key")?.as_str());
        let manifests = ["summary", "files"].map(|name| format!("{folder}manifest-{name}.json"));
        let mut kinds = BTreeSet::new();
        for key in data_keys.chain(manifests.iter().map(String::as_str)) {
            match s3.encryption(bucket, key).await {
                Err(S3Error::Missing(_)) => {}
                kind => drop(kinds.insert(kind.map_err(|error| self.s3_error(error))?)),
            }
        }
        // An S3 that ignores encryption, or gives every object the same, says nothing about what the export asked of it.
        if !kinds.contains(&Some(KMS.to_owned())) && text("/description/S3SseAlgorithm") == "KMS"
            || kinds.contains(&None)
        {
            let is_own = self.created.owns(&Resource::Bucket(bucket.to_owned()));
            let put = s3.put_encrypted(bucket, "probe", Vec::new(), Some("alias/aws/s3"));
            if !is_own
                || put.await.is_err()
                || s3.encryption(bucket, "probe").await != Ok(Some(KMS.to_owned()))
            {
                return Err(Stop::StateNotReached(format!(
                    "{NOT_SHOWN}this S3 does not report the encryption that a client asks for"
                )));
            }
        }
        if let Some(members) = export_document.as_object_mut() {
            members.insert("encryption".to_owned(), json!(kinds));
        }
        Ok(())
    }

    /// Polls until the export is COMPLETED, and returns its description.
    pub(super) async fn wait_until_completed(
        &mut self,
        arn: &str,
        within_s: f64,
    ) -> Result<Value, Stop> {
        let request = Request {
            caller: self
                .export_requests
                .get(arn)
                .map(|it| it.caller)
                .unwrap_or_default(),
            ..Request::of("DescribeExport", &json!({ "ExportArn": arn }))
        };
        let mut poll = Poll::new(self, within_s, None);
        loop {
            let answer: Answer = self.send(request.clone(), |_| false).await?;
            self.check_supported(&request, &answer)?;
            let description = answer.at("/ExportDescription");
            let status = description.and_then(|it| it.get("ExportStatus")?.as_str());
            let pointer = "/ExportDescription/ExportStatus";
            let got = status.map_or_else(|| (&answer).into(), |it| Got::Status(it.to_owned()));
            let difference = Finding::at(pointer, Wanted::Status("COMPLETED".to_owned()), got);
            match (status, description) {
                (Some("COMPLETED"), Some(description)) => return Ok(description.clone()),
                (Some("IN_PROGRESS"), _) => {}
                _ => return Err(self.fail(vec![difference])),
            }
            if !poll.pause(self).await? {
                return Err(poll.timed_out(self.fail(vec![difference])));
            }
        }
    }
}

/// A difference if part of the export's content could not be read.
fn unread_content(export_document: &Value) -> Option<Finding> {
    let insight = insight::of_files(export_document)?;
    let got = match insight {
        Insight::NoDataFile => Got::NoDataFile,
        Insight::UnreadableManifest(_) => Got::UnreadableManifest,
        _ => Got::UnreadableFile,
    };
    Some(Finding {
        insight: Some(insight),
        ..Finding::at("/items", Wanted::ReadableFiles, got)
    })
}
