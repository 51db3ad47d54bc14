//! The `export` step: waits for an export, reads all its files, and checks them.
//!
//! A missing file does not stop the other checks: a service that writes no manifests may still export the right items.

use std::collections::BTreeSet;

use lookback_client::ledger::Resource;
use lookback_formats::{Format, Md5};
use serde_json::{Value, json};

use super::files::{decompress, into_answer};
use super::shared_prefix::{Destination, export_id, has_file_manifest};
use crate::blame::timeline::Items;
use crate::case::files::ExportStep;
use crate::finding::{Blamed, Finding, Got, Insight, RecoveryPath, StepId, StepKind, Wanted};
use crate::judge::export_content::{ExportContent, parse_line};
use crate::judge::insight;
use crate::judge::listed::{ListedItems, compare_records};
use crate::judge::wrong::Compared;
use crate::run::Answer;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::{Session, Stop};
use crate::target::Request;
use crate::target::buckets::{FetchedObject, ListedObject, S3Error};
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
        if content.has_other_format {
            self.record_other_format(arn);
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
            let blames = self.blame_export(arn, compared, items.as_ref()).await;
            let list = step
                .are
                .as_ref()
                .or(step.changes.as_ref())
                .and_then(Value::as_array);
            let insight = insight::of_files(&export_document)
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
                });
            differences.extend(self.findings_of(compared, &blames, insight));
        }
        if !differences.is_empty() {
            self.replace_last_answer(&into_answer(export_document));
            return Err(self.fail(differences));
        }
        let unread = unread.map(|difference| (difference, into_answer(export_document.clone())));
        self.check_s3_data(export_document, step.expect.as_ref(), &step.bind)
            .await?;
        // An empty list or `lack` would otherwise hold for an export that could not be read.
        match unread {
            Some((difference, answer)) => {
                self.replace_last_answer(&answer);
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

    /// The export's folder, unless it has no file manifest and the folder of `ExportManifest` has one: users look there.
    fn folder_of_manifests<'f>(
        &self,
        description: &'f Value,
        folder: &'f str,
        listed: &[ListedObject],
    ) -> &'f str {
        let summary_key = description.get("ExportManifest").and_then(Value::as_str);
        let named = summary_key
            .and_then(|it| it.strip_suffix("manifest-summary.json"))
            .unwrap_or(folder);
        let is_elsewhere = !has_file_manifest(listed, folder) && has_file_manifest(listed, named);
        match self.attempt.tape.flag("follows_manifest", is_elsewhere) {
            true => named,
            false => folder,
        }
    }

    /// Reads the manifests and data files, and returns the JSON document that the step's `expect` and `bind` refer to.
    async fn read_export(
        &mut self,
        arn: &str,
        description: &Value,
        content: &mut ExportContent,
    ) -> Result<Value, Stop> {
        let destination = Destination::of(description);
        let (id, root) = (export_id(arn), destination.root.as_str());
        let folder = format!("{root}{id}/");
        let listed = self.list_destination(&destination).await?;
        let manifest_folder = self.folder_of_manifests(description, &folder, &listed);
        let mut reader = ExportReader {
            session: self,
            bucket: &destination.bucket,
            inconsistencies: Inconsistencies::default(),
        };
        let summary = reader.manifest(manifest_folder, "manifest-summary").await?;
        let files = reader.manifest(manifest_folder, "manifest-files").await?;
        // `summary` and `files` each hold the S3 key and the text of a manifest.
        let entries = files.as_ref().map(|files| {
            files
                .1
                .lines()
                .map(parse_manifest_entry)
                .collect::<Vec<_>>()
        });
        let manifest_keys = entries
            .iter()
            .flatten()
            .filter_map(|entry| entry.get("dataFileS3Key")?.as_str());
        let mut keys: Vec<String> = manifest_keys.map(str::to_owned).collect();
        if entries.is_none() {
            let files = reader
                .session
                .unlisted_data_files(arn, &destination, &listed)?;
            keys = files.into_iter().map(|it| it.key).collect();
        }
        let mut data_files = Vec::new();
        for key in keys {
            let expected = entries
                .iter()
                .flatten()
                .find(|entry| entry.get("dataFileS3Key").and_then(Value::as_str) == Some(&key));
            if let Some(object) = reader.data_file(&key, expected, content).await? {
                data_files.push(object);
            }
        }
        let inconsistencies = reader.inconsistencies.to_json();
        let normalise_key = |key: &str| key.replace(root, "").replace(id, "ID");
        let sum = |list: &[Value], member: &str| -> Value {
            list.iter()
                .filter_map(|entry| entry.get(member)?.as_u64())
                .sum::<u64>()
                .into()
        };
        let parsed = summary
            .as_ref()
            .and_then(|(_, text)| serde_json::from_str::<Value>(text).ok());
        Ok(json!({
            "id": id, "folder": folder, "root": root, "description": description,
            "keys": listed.iter().map(|object| normalise_key(&object.key)).collect::<Vec<_>>(),
            "summary": parsed, "summary_text": summary.map(|(_, text)| text),
            "files": entries, "files_text": files.map(|(_, text)| text),
            "data": data_files, "items": content.items, "records": content.records, "lines": content.lines,
            // The item count according to DescribeExport, the summary, the file manifest, and the data files themselves.
            "sums": {
                "described": description.get("ItemCount"),
                "summary": parsed.as_ref().and_then(|parsed| parsed.get("itemCount")),
                "files": entries.as_ref().map(|entries| sum(entries, "itemCount")),
                "data": sum(&data_files, "items"),
            },
            "wrong": inconsistencies,
        }))
    }
}

/// A difference if part of the export's content could not be read.
fn unread_content(export_document: &Value) -> Option<Finding> {
    let insight = insight::of_files(export_document)?;
    let got = match insight {
        Insight::NoDataFile => Got::NoDataFile,
        _ => Got::UnreadableFile,
    };
    Some(Finding {
        insight: Some(insight),
        ..Finding::at("/items", Wanted::ReadableFiles, got)
    })
}

/// Inconsistencies between the manifests and the data files.
#[derive(Default)]
struct Inconsistencies {
    /// The manifests whose checksum file is missing or wrong.
    checksums: Vec<String>,
    /// The data files whose MD5 differs from the manifest's.
    md5s: Vec<String>,
    /// The data files whose ETag differs from the manifest's.
    etags: Vec<String>,
    /// The data files whose item count differs from the manifest's.
    counts: Vec<String>,
    /// A message for each data file or line that is missing or cannot be parsed.
    lines: Vec<String>,
}

impl Inconsistencies {
    fn to_json(&self) -> Value {
        json!({ "checksums": self.checksums, "md5s": self.md5s, "etags": self.etags, "counts": self.counts, "lines": self.lines })
    }
}

/// Reads the objects of one export.
struct ExportReader<'s, 'a> {
    session: &'s mut Session<'a>,
    bucket: &'s str,
    inconsistencies: Inconsistencies,
}

impl ExportReader<'_, '_> {
    async fn fetch(&self, key: &str) -> Result<Option<FetchedObject>, Stop> {
        match self.session.buckets()?.get(self.bucket, key).await {
            Ok(object) => Ok(Some(object)),
            Err(S3Error::Missing(_)) => Ok(None),
            Err(error) => Err(self.session.s3_error(error)),
        }
    }

    /// Returns the key and the text of a manifest, and verifies its checksum file (EXPORT-FORMAT-018).
    async fn manifest(
        &mut self,
        folder: &str,
        name: &str,
    ) -> Result<Option<(String, String)>, Stop> {
        let key = format!("{folder}{name}.json");
        let Some(object) = self.fetch(&key).await? else {
            return Ok(None);
        };
        let checksum_file = match self.fetch(&format!("{folder}{name}.md5")).await? {
            Some(checksum_file) => Some(checksum_file),
            // The Developer Guide uses this name (EXPORT-FORMAT-003).
            None => self.fetch(&format!("{folder}{name}.checksum")).await?,
        };
        let expected = checksum_file.map(|checksum_file| {
            String::from_utf8_lossy(&checksum_file.bytes)
                .trim()
                .to_owned()
        });
        if expected != Some(Md5::of(&object.bytes).to_base64()) {
            self.inconsistencies.checksums.push(format!(
                "{name}: {}",
                expected.unwrap_or_else(|| "no checksum".to_owned())
            ));
        }
        Ok(Some((
            key,
            String::from_utf8_lossy(&object.bytes).into_owned(),
        )))
    }

    /// Parses a data file into `content`, and compares it with its manifest entry `expected`. Returns the file's properties, such
    /// as its size and item count; `None` if it is missing.
    async fn data_file(
        &mut self,
        key: &str,
        expected: Option<&Value>,
        content: &mut ExportContent,
    ) -> Result<Option<Value>, Stop> {
        let Some(object) = self.fetch(key).await? else {
            self.inconsistencies
                .lines
                .push(format!("{key}: there is no such object"));
            return Ok(None);
        };
        let md5 = Md5::of(&object.bytes).to_base64();
        let mut count = 0_u64;
        match decompress(&object.bytes).map(String::from_utf8) {
            Ok(Ok(text)) => {
                for line in text.split_inclusive('\n') {
                    count += 1;
                    if let Err(why) = parse_line(key, line, content) {
                        self.inconsistencies
                            .lines
                            .push(format!("{key}, line {count}: {why}"));
                    }
                }
            }
            Ok(Err(error)) => self.inconsistencies.lines.push(format!("{key}: {error}")),
            Err(error) => self.inconsistencies.lines.push(format!("{key}: {error}")),
        }
        if let Some(expected) = expected {
            let manifest_value =
                |member: &str| expected.get(member).cloned().unwrap_or(Value::Null);
            if manifest_value("md5Checksum") != json!(md5) {
                self.inconsistencies.md5s.push(key.to_owned());
            }
            if manifest_value("etag") != json!(object.etag) {
                self.inconsistencies.etags.push(key.to_owned());
            }
            if manifest_value("itemCount") != json!(count) {
                self.inconsistencies.counts.push(key.to_owned());
            }
        }
        let gzip = object.bytes.starts_with(&[0x1f, 0x8b]);
        Ok(Some(
            json!({ "key": key, "items": count, "md5": md5, "etag": object.etag, "size": object.bytes.len(), "gzip": gzip }),
        ))
    }
}

/// Parses a line of manifest-files.json. Invalid JSON is kept as a string.
fn parse_manifest_entry(line: &str) -> Value {
    serde_json::from_str(line).unwrap_or_else(|_| Value::from(line))
}
