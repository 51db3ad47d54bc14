//! Checks the files of an export against its manifests, and against what was asked for.
//!
//! An `export` step sums up all files in one JSON *document*, with fields such as `/summary`, `/files` and `/data`.

use lookback_client::s3::FetchedObject;
use lookback_files::limits::Exceeded;
use lookback_findings::finding::{Blamed, Finding, Got, Insight, RecoveryPath, Wanted};
use lookback_findings::gzip::decompress;
use lookback_findings::json::Json;
use lookback_formats::{Format, Md5};
use serde_json::{Value, json};

use super::export_content::{ExportContent, parse_line};
use super::insight;

/// Inconsistencies between the manifests and the data files.
#[derive(Default, serde::Serialize)]
pub struct Inconsistencies {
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
    /// Verifies the checksum file of a manifest (EXPORT-FORMAT-018), and returns its text.
    pub fn manifest(&mut self, name: &str, bytes: &[u8], checksum: Option<FetchedObject>) -> String {
        let stated = checksum.map(|it| String::from_utf8_lossy(&it.bytes).trim().to_owned());
        if stated != Some(Md5::of(bytes).to_base64()) {
            let stated = stated.as_deref().unwrap_or("no checksum");
            self.checksums.push(format!("{name}: {stated}"));
        }
        String::from_utf8_lossy(bytes).into_owned()
    }

    /// Parses a data file into `content`, and compares it with its manifest entry `expected`. Returns the file's
    /// properties, such as its size and item count; `None` if it is missing.
    pub fn data_file(
        &mut self,
        key: &str,
        object: Option<FetchedObject>,
        expected: Option<&Value>,
        content: &mut ExportContent,
    ) -> Result<Option<Value>, Exceeded> {
        let Some(object) = object else {
            self.lines.push(format!("{key}: there is no such object"));
            return Ok(None);
        };
        let md5 = Md5::of(&object.bytes).to_base64();
        let mut count = 0_u64;
        match decompress(&object.bytes)?.map(String::from_utf8) {
            Ok(Ok(text)) => {
                for line in text.split_inclusive('\n') {
                    count += 1;
                    if let Err(why) = parse_line(key, line, content) {
                        self.lines.push(format!("{key}, line {count}: {why}"));
                    }
                }
            }
            Ok(Err(error)) => self.lines.push(format!("{key}: {error}")),
            Err(error) => self.lines.push(format!("{key}: {error}")),
        }
        if let Some(expected) = expected {
            let manifest_value = |field: &str| expected.get(field).cloned().unwrap_or(Value::Null);
            if manifest_value("md5Checksum") != json!(md5) {
                self.md5s.push(key.to_owned());
            }
            if manifest_value("etag") != json!(object.etag) {
                self.etags.push(key.to_owned());
            }
            if manifest_value("itemCount") != json!(count) {
                self.counts.push(key.to_owned());
            }
        }
        let gzip = object.bytes.starts_with(&[0x1f, 0x8b]);
        Ok(Some(
            json!({ "key": key, "items": count, "md5": md5, "etag": object.etag, "size": object.bytes.len(), "gzip": gzip }),
        ))
    }
}

/// The broken link in the chain from DescribeExport, through the summary manifest, to the manifest of the data files.
#[derive(Clone, Copy)]
pub enum DeadEnd {
    UnnamedSummary,
    MissingSummary,
    UnnamedFileManifest,
    MissingFileManifest,
}

impl DeadEnd {
    pub fn finding(self) -> Finding {
        let got = match self {
            Self::UnnamedSummary => "no ExportManifest",
            Self::MissingSummary => "no manifest at its ExportManifest",
            Self::UnnamedFileManifest => "no manifestFilesS3Key in its manifest",
            Self::MissingFileManifest => "no manifest at its manifestFilesS3Key",
        };
        let got = Got::Phrase(got.to_owned());
        Finding { clause: Some("EXPORT-FORMAT-025".to_owned()), ..Finding::at("/manifests", Wanted::Manifests, got) }
    }
}

/// The format that an export request has asked for. The files are judged by it, whatever their names suggest.
pub fn requested_format(asked: &Value) -> Format {
    match asked.text("ExportFormat") {
        Some("ION") => Format::Ion,
        _ => Format::DynamoDbJson,
    }
}

/// The finding for an export that has ignored ExportFormat. The source table cannot cause that, so the export is
/// blamed.
pub fn other_format(asked: Option<&Value>) -> Finding {
    let period = asked.and_then(|it| it.get("IncrementalExportSpecification"));
    Finding {
        blamed: Blamed::Path(period.map_or(RecoveryPath::Export, |_| RecoveryPath::Incremental)),
        ..Finding::at("", Wanted::ReadableFiles, Got::OtherFormat)
    }
}

/// Overwrites the bucket and the prefix in an export's description with those of the request, because the files must be
/// there. Returns a finding for each that was different.
pub fn correct_destination(asked: Option<&Value>, description: &mut Value) -> Vec<Finding> {
    let mut differences = Vec::new();
    for field in ["S3Bucket", "S3Prefix"] {
        let text = |value: &Value| Some(value.text(field)?.to_owned());
        let folder = |text: &str| text.trim_end_matches('/').to_owned();
        let Some(asked) = asked.and_then(text) else {
            continue;
        };
        if folder(&text(description).unwrap_or_default()) != folder(&asked) {
            let expected = Wanted::Words(format!("{asked:?}, as in the request"));
            let at = format!("/ExportDescription/{field}");
            differences.push(Finding::at(&at, expected, Got::of(description.get(field))));
            description.set(field, asked);
        }
    }
    // A resumed case no longer has its request.
    let has_bucket = description.get("S3Bucket").is_some_and(Value::is_string);
    if !has_bucket {
        let at = "/ExportDescription/S3Bucket";
        differences.push(Finding::at(at, Wanted::words("the bucket"), Got::Nothing));
    }
    for it in &mut differences {
        it.clause = Some("EXPORT-API-008".to_owned());
    }
    differences
}

/// A kind of file of an export, as JSON pointers into the step's document.
struct ExportFile {
    name: &'static str,
    /// The document has a value at this pointer only if there is such a file.
    proof: &'static str,
    /// The beginnings of the pointers that are about its content.
    contents: &'static [&'static str],
}

static EXPORT_FILES: [ExportFile; 3] = [
    ExportFile { name: "/summary", proof: "/summary_text", contents: &["/summary", "/times", "/sums/summary"] },
    ExportFile { name: "/files", proof: "/files_text", contents: &["/files", "/sums/files"] },
    ExportFile { name: "/data", proof: "/data/0", contents: &["/data", "/lines", "/sums/data", "/encryption"] },
];

/// The kinds of file that an export has not written.
pub struct AbsentFiles(Vec<&'static ExportFile>);

impl AbsentFiles {
    pub fn of(document: &Value) -> Self {
        let is_absent = |it: &&ExportFile| document.pointer(it.proof).is_none_or(Value::is_null);
        Self(EXPORT_FILES.iter().filter(is_absent).collect())
    }

    /// If a finding is about the content of an absent file, makes the failure report say that the file is missing.
    pub fn explain(&self, finding: &mut Finding) {
        let pointer = finding.pointer().unwrap_or_default();
        let is_about_file = |file: &&&ExportFile| file.contents.iter().any(|it| pointer.starts_with(it));
        if let Some(file) = self.0.iter().find(is_about_file) {
            let absence = Finding::at(file.name, Wanted::words("to exist"), Got::Nothing);
            finding.plainer = Some(absence.into());
        }
    }
}

/// A difference if part of the export's content could not be read.
pub fn unread_content(document: &Value) -> Option<Finding> {
    let insight = insight::of_files(document)?;
    let got = match insight {
        Insight::NoDataFile => Got::NoDataFile,
        Insight::UnreadableManifest(_) => Got::UnreadableManifest,
        _ => Got::UnreadableFile,
    };
    Some(Finding { insight: Some(insight), ..Finding::at("/items", Wanted::ReadableFiles, got) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_findings::finding::StepKind;

    #[test]
    fn what_is_wrong_in_an_absent_file_is_told_as_its_absence() {
        let document = json!({ "summary_text": null, "files_text": "", "data": [] });
        for (pointer, title) in [
            ("/sums/summary", "an export has no manifest-summary.json"),
            ("/lines/0", "an export has no data file"),
            ("/files/0/etag", "manifest-files.json has no etag"),
        ] {
            let mut finding = Finding::at(pointer, Wanted::words("a value"), Got::Nothing);
            finding.step.kind = StepKind::Export;
            AbsentFiles::of(&document).explain(&mut finding);
            assert_eq!(lookback_findings::failure_report::title(&finding), title);
        }
    }
}
