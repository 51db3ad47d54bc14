//! Loads a *bare* export: a full export whose manifests are missing, unusable or *short*. Short manifests, which other
//! tools write, have file names and item counts but no ARNs. The records of a bare export are checked and compared, but
//! the verification never passes, because nothing proves that the files are unchanged.

use lookback_command::CommandError;
use lookback_formats::Format;
use lookback_formats::manifest::{ExportKind, FileEntry, ManifestTime, Summary, UNKNOWN_COUNT};
use lookback_protocol::export::ExportRecord;
use serde::Deserialize;
use serde_json::Value;

use super::{DataFile, Export, FILES, ManifestLoader, STARTED_MARKER, SUMMARY_MANIFEST};
use crate::{keys, reformatted};

/// A line of a short manifest-files.json.
#[derive(Deserialize)]
struct ShortEntry {
    #[serde(rename = "itemCount")]
    item_count: u64,
    #[serde(rename = "dataFileS3Key")]
    key: String,
    #[serde(default, rename = "md5Checksum")]
    md5_checksum: String,
}

/// The format of a data file with this name.
pub(crate) fn data_file_format(name: &str) -> Option<Format> {
    let formats = [Format::DynamoDbJson, Format::Ion];
    formats.into_iter().find(|it| name.ends_with(it.suffix()))
}

impl Export {
    /// Whether the export has none of DynamoDB's manifests, so that its table and its time are unknown.
    pub(crate) fn is_bare(&self) -> bool {
        self.summary.export_arn.is_empty() && self.summary.table_arn.is_empty()
    }
}

impl ManifestLoader<'_> {
    /// Returns `None` if the folder has DynamoDB's own metadata files, manifests that are not valid short ones, or no
    /// data.
    pub(super) fn load_bare(&self) -> Result<Option<Export>, CommandError> {
        let has = |name: &str| self.listed.contains_key(&self.path(name));
        let (found, what) = if has(SUMMARY_MANIFEST) {
            (self.read_short_manifests()?, "only short manifests")
        } else if has(STARTED_MARKER) || has(FILES) {
            return Ok(None);
        } else {
            (self.unlisted_entries(), "no manifests")
        };
        let Some((format, entries)) = found else {
            return Ok(None);
        };
        let export = self.bare_export(format, entries);
        let location = self.objects.shown(self.folder);
        if has_changes(&export)? {
            return Err(CommandError(format!(
                "{location} has data files of incremental exports, whose periods only their manifests tell; give the folder above"
            )));
        }
        self.check_unlisted_files(&export.files);
        self.note_bare(what);
        Ok(Some(export))
    }

    /// Loads the data files of a finished export whose manifests have been reported as unusable. Returns `None` for an
    /// incremental export.
    pub(super) fn load_despite_manifests(&self) -> Result<Option<Export>, CommandError> {
        let is_finished = self.listed.contains_key(&self.path(SUMMARY_MANIFEST));
        let Some((format, entries)) = self.unlisted_entries().filter(|_| is_finished) else {
            return Ok(None);
        };
        let export = self.bare_export(format, entries);
        if has_changes(&export)? {
            return Ok(None);
        }
        self.note_bare("manifests that cannot be used");
        Ok(Some(export))
    }

    /// Says what cannot be verified of an export that has `what` in place of DynamoDB's manifests.
    fn note_bare(&self, what: &str) {
        let location = self.objects.shown(self.folder);
        self.findings.unverified(&format!(
            "{location} has {what}, so its table and its time are unknown. Its records were read, but only a comparison can \
             show a changed value or a lost file"
        ));
    }

    fn read_short_manifests(&self) -> Result<Option<(Format, Vec<ShortEntry>)>, CommandError> {
        let read = |name: &str| {
            let bytes = self.objects.read_manifest(&self.path(name))?;
            Ok::<_, CommandError>(reformatted::compact(&bytes.unwrap_or_default(), true))
        };
        let summary: Value = serde_json::from_slice(&read(SUMMARY_MANIFEST)?).unwrap_or_default();
        let format = summary.get("outputFormat").and_then(Value::as_str);
        let is_short = summary.get("exportArn").or(summary.get("tableArn")).is_none();
        let Some(format) = format.and_then(Format::from_name).filter(|_| is_short) else {
            return Ok(None);
        };
        let lines = read(FILES)?;
        let entries = serde_json::Deserializer::from_slice(&lines).into_iter();
        let entries: Result<Vec<ShortEntry>, _> = entries.collect();
        let Some(entries) = entries.ok().filter(|entries| !entries.is_empty()) else {
            return Ok(None);
        };
        let items: u128 = entries.iter().map(|it| u128::from(it.item_count)).sum();
        let stated = summary.get("itemCount").and_then(Value::as_u64);
        if let Some(stated) = stated.filter(|stated| u128::from(*stated) != items) {
            self.report_total(items, stated);
        }
        Ok(Some((format, entries)))
    }

    /// An entry for each data file in the folder that has the format of the first.
    fn unlisted_entries(&self) -> Option<(Format, Vec<ShortEntry>)> {
        let format = self.listed.keys().find_map(|it| data_file_format(it))?;
        let paths = self.listed.keys();
        let entries = paths.filter(|path| path.ends_with(format.suffix())).map(|path| ShortEntry {
            item_count: UNKNOWN_COUNT,
            key: path.clone(),
            md5_checksum: String::new(),
        });
        Some((format, entries.collect()))
    }

    fn bare_export(&self, format: Format, entries: Vec<ShortEntry>) -> Export {
        let data_file = |(order, entry): (usize, ShortEntry)| {
            let path = if self.listed.contains_key(&entry.key) {
                entry.key.clone()
            } else {
                let name = entry.key.rsplit('/').next().unwrap_or_default();
                self.data_path(&self.path("data"), name, &self.listed)
            };
            let (listed, shown) = (self.listed.get(&path).cloned(), self.objects.shown(&path));
            if listed.is_none() {
                self.report_missing(order, &shown);
            }
            let entry = FileEntry {
                item_count: entry.item_count,
                md5_checksum: entry.md5_checksum,
                etag: String::new(),
                data_file_s3_key: entry.key,
            };
            DataFile { path, shown, entry, listed }
        };
        Export {
            number: self.number,
            objects: self.objects.clone(),
            folder: self.folder.to_owned(),
            summary: unknown_summary(format),
            kind: ExportKind::Full { at: ManifestTime(0) },
            format,
            files: (1..).zip(entries).map(data_file).collect(),
        }
    }
}

/// Whether the first record is one of an incremental export.
fn has_changes(export: &Export) -> Result<bool, CommandError> {
    let is_change = |record| Some(matches!(record, ExportRecord::Change(_)));
    Ok(keys::find_map(export, is_change)? == Some(true))
}

fn unknown_summary(format: Format) -> Summary {
    Summary {
        version: String::new(),
        export_arn: String::new(),
        start_time: ManifestTime(0),
        end_time: ManifestTime(0),
        table_arn: String::new(),
        table_id: String::new(),
        export_time: None,
        export_from_time: None,
        export_to_time: None,
        s3_bucket: String::new(),
        s3_prefix: None,
        s3_sse_algorithm: String::new(),
        s3_sse_kms_key_id: None,
        manifest_files_s3_key: String::new(),
        billed_size_bytes: 0,
        item_count: UNKNOWN_COUNT,
        output_format: format.name().to_owned(),
        output_view: None,
        export_type: None,
    }
}
