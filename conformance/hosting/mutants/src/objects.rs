//! Edits of S3 objects: of any file of an export, and of its records with manifests that match them.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::sync::Arc;

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use lookback_formats::{Format, Md5, part_etag};
use serde_json::{Value, json};

use crate::json::Json;

/// An object in a bucket.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Object {
    pub bytes: Vec<u8>,
    pub etag: String,
}

/// Objects by key.
pub type Objects = BTreeMap<String, Object>;
/// Modifies the objects of a bucket as they are read.
pub type EditObjects = Arc<dyn Fn(&mut Objects) + Send + Sync>;
/// Modifies the text of an object as it is uploaded.
pub type EditUpload = fn(String) -> String;

/// Modifies the text of every object whose key has this suffix.
pub fn edit_texts(suffix: &'static str, change: impl Fn(&str) -> String) -> impl Fn(&mut Objects) {
    move |objects| {
        for (_, object) in objects.iter_mut().filter(|(key, _)| key.ends_with(suffix)) {
            let text = std::str::from_utf8(&object.bytes).unwrap();
            object.bytes = change(text).into_bytes();
        }
    }
}

/// Replaces each line of each data file by any number of lines. The manifests are not updated.
pub fn edit_data_lines(change: impl Fn(&str) -> Vec<String>) -> impl Fn(&mut Objects) {
    move |objects| {
        for (_, object) in objects.iter_mut().filter(|(key, _)| key.ends_with(".gz")) {
            let text = gunzip(&object.bytes);
            let lines: String = text.lines().flat_map(&change).map(|line| line + "\n").collect();
            object.bytes = gzip(lines.as_bytes());
        }
    }
}

pub fn gunzip(bytes: &[u8]) -> String {
    let mut text = String::new();
    MultiGzDecoder::new(bytes).read_to_string(&mut text).unwrap();
    text
}

pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Changes the records of an export, which it gets in DynamoDB JSON whatever their format is.
pub(crate) type EditRecords = Box<dyn FnOnce(&mut Vec<Value>) + Send>;

/// A change to the records of a completed export. A mutant cannot reach the buckets, so their owner applies it.
pub struct ExportEdit {
    /// The export's `ExportDescription`.
    pub(crate) description: Value,
    pub(crate) change: EditRecords,
}

impl ExportEdit {
    pub fn bucket(&self) -> &str {
        self.description.text("/S3Bucket")
    }

    /// What the keys of the export's objects begin with.
    pub fn prefix(&self) -> &str {
        let summary_key = self.description.text("/ExportManifest");
        let mut parts = summary_key.split_inclusive("AWSDynamoDB/");
        parts.next().unwrap_or_default()
    }

    /// Given the objects under [`Self::prefix`], returns the keys and contents of those to overwrite. All records move
    /// into the last data file, and the manifests follow.
    pub fn apply(self, objects: &Objects) -> Vec<(String, Vec<u8>)> {
        let format = Format::from_name(self.description.text("/ExportFormat")).unwrap();
        let summary_key = self.description.text("/ExportManifest");
        let files_key = summary_key.replace("manifest-summary", "manifest-files");
        let manifest = String::from_utf8_lossy(&objects[&files_key].bytes);
        let entries = manifest.lines().map(|it| it.parse::<Value>().unwrap());
        let data_keys = Vec::from_iter(entries.map(|it| it.text("/dataFileS3Key").to_owned()));

        let mut records = Vec::new();
        for key in &data_keys {
            for line in gunzip(&objects[key].bytes).lines() {
                let converted = convert(line, format, Format::DynamoDbJson);
                records.push(serde_json::from_slice(&converted).unwrap());
            }
        }
        (self.change)(&mut records);

        let mut summary: Value = serde_json::from_slice(&objects[summary_key].bytes).unwrap();
        summary["itemCount"] = json!(records.len());
        let (mut written, mut manifest) = (Vec::new(), String::new());
        for key in &data_keys {
            let is_last = Some(key) == data_keys.last();
            let held = if is_last { &records[..] } else { &[] };
            let (bytes, entry) = data_file(key, held, format);
            manifest += &format!("{entry}\n");
            written.push((key.clone(), bytes));
        }
        for (key, text) in [(&*files_key, manifest), (summary_key, summary.to_string())] {
            let checksum = Md5::of(&text).to_base64();
            let checksum_key = format!("{}.md5", key.trim_end_matches(".json"));
            written.push((checksum_key, checksum.into_bytes()));
            written.push((key.to_owned(), text.into_bytes()));
        }
        written
    }
}

/// The content of a data file, and its entry in the manifest.
fn data_file(key: &str, records: &[Value], format: Format) -> (Vec<u8>, Value) {
    let lines = records.iter().map(|record| convert(&record.to_string(), Format::DynamoDbJson, format));
    let bytes = gzip(&Vec::from_iter(lines).concat());
    let md5 = Md5::of(&bytes);
    let entry = json!({ "itemCount": records.len(), "md5Checksum": md5.to_base64(), "etag": part_etag(md5), "dataFileS3Key": key });
    (bytes, entry)
}

fn convert(line: &str, from: Format, to: Format) -> Vec<u8> {
    let mut converted = Vec::new();
    to.write_record(&from.read_record(line.as_bytes()).unwrap(), &mut converted);
    converted
}
