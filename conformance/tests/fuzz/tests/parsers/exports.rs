//! Fuzzes export verification. The parts of an input are an export's `manifest-summary.json`, its
//! `manifest-files.json`, then each data file's lines. `$MD5` and `$ETAG` in line n of `manifest-files.json` are
//! replaced with those of data file n.

use std::fs;
use std::io::Write;
use std::num::NonZero;
use std::path::Path;
use std::sync::LazyLock;

use flate2::Compression;
use flate2::write::GzEncoder;
use indicatif::ProgressBar;
use lookback_export_files::place::S3;
use lookback_export_files::{Options, Report, verify};
use lookback_formats::{Md5, part_etag};
use lookback_verify_export::text;
use tokio::runtime::Runtime;

use crate::SEPARATOR;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().unwrap());

pub fn check(input: &[u8]) {
    let Ok(input) = std::str::from_utf8(input) else {
        return;
    };
    let mut parts = input.split(SEPARATOR);
    let (Some(summary), Some(manifest_template)) = (parts.next(), parts.next()) else {
        return;
    };
    let folder = tempfile::tempdir().unwrap();
    let write_file = |name: &str, bytes: &[u8]| fs::write(folder.path().join(name), bytes).unwrap();
    fs::create_dir(folder.path().join("data")).unwrap();
    let mut file_manifest = String::new();
    for (number, line) in manifest_template.lines().enumerate() {
        let gzipped = gzip_compress(parts.next().unwrap_or_default());
        let md5 = Md5::of(&gzipped);
        let line = line.replace("$MD5", &md5.to_base64());
        file_manifest.push_str(&line.replace("$ETAG", &part_etag(md5)));
        file_manifest.push('\n');
        let format = if line.contains(".ion.gz") { "ion" } else { "json" };
        write_file(&format!("data/{number}.{format}.gz"), &gzipped);
    }
    for (stem, bytes) in [("manifest-summary", summary), ("manifest-files", &file_manifest)] {
        write_file(&format!("{stem}.json"), bytes.as_bytes());
        write_file(&format!("{stem}.md5"), Md5::of(bytes).to_base64().as_bytes());
    }
    let report = verify_folder(folder.path(), None);
    if report.is_some_and(|report| report.sound) {
        // Such an export must equal itself.
        let compared = verify_folder(folder.path(), Some(folder.path()));
        assert!(compared.is_none_or(|report| report.sound));
    }
}

/// Verifies an export, and compares it with the export `against`, if given. `None` if the verification could not run.
fn verify_folder(export: &Path, against: Option<&Path>) -> Option<Report> {
    let options = Options {
        export: export.display().to_string(),
        incrementals: Vec::new(),
        against: against.map(|folder| folder.display().to_string()),
        key: None,
        differences_max: 3,
        findings_max: 3,
        threads: NonZero::<usize>::MIN,
        temp_dir: None,
        s3: S3::default(),
    };
    let report = verify(&options, RUNTIME.handle(), &ProgressBar::hidden()).ok()?;
    assert!(!text::text(&report).is_empty());
    report.json();
    Some(report)
}

fn gzip_compress(lines: &str) -> Vec<u8> {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(lines.as_bytes()).unwrap();
    gzip.finish().unwrap()
}
