//! Reads the files of a completed export, as a client of S3 does.

use std::rc::Rc;

use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::{Format, Md5, RecordReader};
use lookback_protocol::export::ExportRecord;
use lookback_protocol::time::SECOND_US;

use crate::Store;
use crate::runtime::sleep_us;

/// A store may let the reads of its clients fail.
const READ_ATTEMPTS: usize = 100;

/// What was expected of a file, and what was found.
type Mismatch = [String; 2];

/// The records of the export whose summary has the key `manifest`.
pub(super) async fn read(store: &Rc<dyn Store>, manifest: &str) -> Result<Vec<ExportRecord>, Mismatch> {
    let summary = Summary::read(&object(store, manifest).await?).map_err(unreadable(manifest))?;
    let format = Format::from_name(&summary.output_format);
    let format = format.ok_or_else(|| unreadable(manifest)("an unknown outputFormat"))?;
    let list = &summary.manifest_files_s3_key;
    let files = FileEntry::read_all(&object(store, list).await?).map_err(unreadable(list))?;
    let mut records = Vec::new();
    for file in files {
        let key = &file.data_file_s3_key;
        let bytes = object(store, key).await?;
        let checksum = Md5::of(&bytes).to_base64();
        if checksum != file.md5_checksum {
            return Err([
                format!("{key} with the MD5 {}, as the manifest says", file.md5_checksum),
                format!("{} bytes with the MD5 {checksum}", bytes.len()),
            ]);
        }
        for record in RecordReader::new(&*bytes, format) {
            records.push(record.map_err(unreadable(key))?);
        }
    }
    if records.len() as u64 != summary.item_count {
        let expected = format!("{} records, as the summary says", summary.item_count);
        return Err([expected, format!("{} records", records.len())]);
    }
    Ok(records)
}

async fn object(store: &Rc<dyn Store>, key: &str) -> Result<Rc<[u8]>, Mismatch> {
    for _ in 0..READ_ATTEMPTS {
        if let Some(bytes) = Rc::clone(store).object(key.to_owned()).await {
            return Ok(bytes);
        }
        sleep_us(SECOND_US).await;
    }
    Err([format!("the object {key}"), "no such object".to_owned()])
}

fn unreadable<E: std::fmt::Display>(key: &str) -> impl Fn(E) -> Mismatch {
    move |error| [format!("a well-formed {key}"), error.to_string()]
}
