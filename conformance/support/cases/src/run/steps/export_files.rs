//! Reads the manifests and the data files of an export.

use lookback_formats::Md5;
use serde_json::{Value, json};

use super::files::decompress;
use super::shared_prefix::{Destination, export_id, has_file_manifest};
use crate::judge::export_content::{ExportContent, parse_line};
use crate::run::observe::session::{Session, Stop};
use crate::target::buckets::{FetchedObject, ListedObject, S3Error};

impl Session<'_> {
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
    pub(super) async fn read_export(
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
