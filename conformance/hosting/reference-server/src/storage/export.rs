//! Writes the files of one export, stage by stage.

use std::io::Write;
use std::num::NonZero;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use lookback_formats::manifest::FileEntry;
use lookback_formats::{ExportPlan, FormatError, Md5, part_etag};
use lookback_protocol::export::ExportRecords;
use lookback_reference::{BegunExport, DueExport, Failure};
use tokio::runtime::Handle;

use super::error::StoreError;
use super::store::Store;
use super::upload::Encryption;

/// For fewer records, starting a thread takes longer than writing them.
const RECORDS_PER_THREAD_MIN: usize = 100;

/// Writes the empty `_started` marker object, which tests that the bucket is writable (EXPORT-FORMAT-004).
///
/// # Errors
/// The export's FailureCode and FailureMessage (EXPORT-FULL-013).
pub fn begin(store: &Store, new_export: &BegunExport, runtime: &Handle) -> Result<(), Failure> {
    // An export's id begins with its start time in milliseconds (VALIDATION-007).
    let id = new_export.arn.rsplit('/').next().unwrap_or_default();
    let started_ms = id.split('-').next().and_then(|it| it.parse::<i64>().ok());
    let writer = ExportWriter {
        store,
        modified_us: started_ms.map(|ms| ms.saturating_mul(1_000)),
        account: account_of_arn(&new_export.arn),
        bucket: &new_export.bucket,
        encryption: None,
        runtime,
    };
    let owner = new_export.bucket_owner.as_deref();
    let marker_key = &new_export.started;
    check_bucket_owner(store, writer.bucket, writer.account, owner)
        .and_then(|()| writer.check_marker_is_absent(marker_key))
        .and_then(|()| writer.put(marker_key, |_| Ok(())).map(drop))
        .map_err(|error| error.failure())
}

/// How much of an export has been written.
#[derive(Debug, Default)]
pub(super) struct Written {
    /// The manifest entries of the first data files.
    entries: Vec<FileEntry>,
    has_manifests: bool,
}

/// Writes all that is left after [`begin`] at once: the data files in parallel and, if all succeed, the manifests.
///
/// # Errors
/// The export's FailureCode and FailureMessage. No manifest is left behind (EXPORT-FULL-013, EXPORT-FORMAT-026).
pub fn write(store: &Store, due_export: &DueExport, runtime: &Handle) -> Result<(), Failure> {
    write_due_stages(store, due_export, &mut Written::default(), i64::MAX, runtime).map(drop)
}

/// Writes the objects that are due at `now_us`. Returns the time of the next stage, unless the export has ended.
///
/// # Errors
/// As for [`write()`].
pub(super) fn write_due_stages(
    store: &Store,
    due_export: &DueExport,
    written: &mut Written,
    now_us: i64,
    runtime: &Handle,
) -> Result<Option<i64>, Failure> {
    let stages = due_export.stages;
    let description = &due_export.description;
    let plan = ExportPlan::new(description, &due_export.key);
    let plan = plan.map_err(|error| Failure::new("UNKNOWN", error.to_string()))?;
    let plan = plan.indenting_ion(due_export.indents_ion);
    let bucket = description.s3_bucket.as_deref().unwrap_or_default();
    let arn = description.export_arn.as_deref().unwrap_or_default();
    // EXPORT-FULL-027.
    let algorithm = match description.s3_sse_algorithm.as_deref() {
        Some("KMS") => "aws:kms",
        _ => "AES256",
    };
    let encryption = (algorithm.to_owned(), description.s3_sse_kms_key_id.clone());
    let writer = ExportWriter {
        store,
        account: account_of_arn(arn),
        encryption: Some(&encryption),
        modified_us: Some(stages.manifests_us),
        bucket,
        runtime,
    };
    let owner = description.s3_bucket_owner.as_deref();
    let file_count = plan.data_files().len();
    let files_us = (0..file_count).map(|number| stages.data_file_us(number, file_count));
    let due_files = written.entries.len()..files_us.clone().filter(|it| *it <= now_us).count();
    let are_manifests_due = !written.has_manifests && stages.manifests_us <= now_us;
    if !due_files.is_empty() || are_manifests_due {
        let entries = check_bucket_owner(store, bucket, writer.account, owner)
            .and_then(|()| writer.write_data_files(&plan, due_export, due_files));
        written.entries.extend(entries.map_err(|error| error.failure())?);
    }
    if are_manifests_due {
        let manifests = writer.write_manifests(&plan, &written.entries);
        manifests.map_err(|error| error.failure())?;
        written.has_manifests = true;
    }
    let mut stages_us = files_us.chain([stages.manifests_us, stages.ends_us]);
    Ok(stages_us.find(|it| *it > now_us))
}

pub(super) fn account_of_arn(arn: &str) -> &str {
    arn.split(':').nth(4).unwrap_or_default()
}

/// Checks that the bucket belongs to the owner that the request names, by default the calling account
/// (EXPORT-FULL-012).
///
/// # Errors
/// The bucket does not exist or has another owner.
pub(super) fn check_bucket_owner(
    store: &Store,
    bucket: &str,
    account: &str,
    requested_owner: Option<&str>,
) -> Result<(), StoreError> {
    let owner = store.bucket(bucket)?.owner;
    match owner {
        Some(owner) if owner != requested_owner.unwrap_or(account) => Err(StoreError::Denied(bucket.to_owned())),
        _ => Ok(()),
    }
}

/// Writes the objects of one export to its bucket.
#[derive(Clone, Copy)]
struct ExportWriter<'a> {
    store: &'a Store,
    /// When the objects were due. The clock may have been moved far beyond that before they are written.
    modified_us: Option<i64>,
    account: &'a str,
    bucket: &'a str,
    encryption: Option<&'a Encryption>,
    runtime: &'a Handle,
}

impl ExportWriter<'_> {
    /// Fails if the `_started` marker exists. This avoids overwriting an earlier export with the same id that the
    /// server did not see at start-up, such as one at an S3 endpoint.
    fn check_marker_is_absent(&self, marker_key: &str) -> Result<(), StoreError> {
        match self.runtime.block_on(self.store.head(self.bucket, marker_key)) {
            Ok(_) => Err(StoreError::Broken(format!(
                "{marker_key} belongs to an export of an earlier run; use another S3Prefix or another --start"
            ))),
            // The credentials may be write-only. Any other problem also fails the following write.
            Err(_) => Ok(()),
        }
    }

    /// Writes one object atomically. Returns the result of `write` and the object's MD5.
    fn put<T>(
        &self,
        key: &str,
        write: impl FnOnce(&mut dyn Write) -> std::io::Result<T>,
    ) -> Result<(T, Md5), StoreError> {
        self.store.authorize_transfer(self.account, "PutObject", self.bucket, key)?;
        let mut upload = self.store.upload(self.bucket, key)?.blocking(self.runtime.clone());
        upload.upload.modified_us = self.modified_us;
        upload.upload.encryption = self.encryption.cloned();
        match write(&mut upload) {
            Ok(written) => {
                let mut digest = Md5::of("");
                // Export objects have the ETag of a one-part multipart upload, whatever their size (EXPORT-FORMAT-010).
                let etag = |md5| {
                    digest = md5;
                    part_etag(md5)
                };
                let completion = self.store.complete_upload(self.bucket, key, upload.upload, etag);
                self.runtime.block_on(completion)?;
                Ok((written, digest))
            }
            Err(error) => {
                self.runtime.block_on(upload.upload.abort());
                Err(StoreError::of_write(self.bucket, key, error))
            }
        }
    }

    /// Writes one data file and returns its manifest entry.
    fn write_data_file(
        &self,
        plan: &ExportPlan,
        due_export: &DueExport,
        number: usize,
        range: Range<usize>,
    ) -> Result<FileEntry, StoreError> {
        let to_error = |error: FormatError| StoreError::Broken(error.to_string());
        let key = plan.data_files().get(number).map_or("", String::as_str);
        let records = due_export.within(range);
        let writer =
            Self { modified_us: Some(due_export.stages.data_file_us(number, plan.data_files().len())), ..*self };
        let (count, md5) = writer.put(key, |out| plan.write_data_file(records, out))?;
        plan.entry(number, count, md5).map_err(to_error)
    }

    /// Writes the data files with these numbers, on up to one thread per core.
    fn write_data_files(
        &self,
        plan: &ExportPlan,
        due_export: &DueExport,
        numbers: Range<usize>,
    ) -> Result<Vec<FileEntry>, StoreError> {
        // One range of record indexes for each data file.
        let ranges = plan.parts(due_export);
        let next_file_number = AtomicUsize::new(numbers.start);
        let thread_count = match numbers.len().min(due_export.count() / RECORDS_PER_THREAD_MIN) {
            0 | 1 => 1,
            useful => useful.min(thread::available_parallelism().map_or(1, NonZero::get)),
        };
        let write_remaining = || {
            let mut written = Vec::new();
            loop {
                let number = next_file_number.fetch_add(1, Ordering::Relaxed);
                let Some(range) = ranges.get(number).filter(|_| number < numbers.end) else {
                    return Ok(written);
                };
                let entry = self.write_data_file(plan, due_export, number, range.clone())?;
                written.push((number, entry));
            }
        };
        let written: Vec<Result<Vec<(usize, FileEntry)>, StoreError>> = thread::scope(|scope| {
            let others = Vec::from_iter((1..thread_count).map(|_| scope.spawn(write_remaining)));
            let own = write_remaining();
            let to_error = || Err(StoreError::Broken("a data file was not written".to_owned()));
            others.into_iter().map(|worker| worker.join().unwrap_or_else(|_| to_error())).chain([own]).collect()
        });
        let mut entries = Vec::new();
        for worker_entries in written {
            entries.extend(worker_entries?);
        }
        entries.sort_by_key(|(number, _)| *number);
        Ok(entries.into_iter().map(|(_, entry)| entry).collect())
    }

    /// Writes the manifests, and removes all of them if one fails.
    fn write_manifests(&self, plan: &ExportPlan, entries: &[FileEntry]) -> Result<(), StoreError> {
        let manifests = plan.manifests(entries);
        let manifests = manifests.map_err(|error| StoreError::Broken(error.to_string()))?;
        for (key, bytes) in &manifests {
            if let Err(error) = self.put(key, |out| out.write_all(bytes)) {
                for (key, _) in &manifests {
                    // Best effort: the store has just failed.
                    let _ = self.runtime.block_on(self.store.delete(self.bucket, key));
                }
                return Err(error);
            }
        }
        Ok(())
    }
}
