//! Validates data files: checksums, item counts and every record.

mod invalid_lines;

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use indicatif::ProgressBar;
use lookback_formats::Md5;
use lookback_formats::laws::KeyNames;
use lookback_formats::manifest::UNKNOWN_COUNT;
use lookback_formats::verify::{Digest, ETag, KeyKinds, RecordRules, Shape};
use lookback_protocol::key::KeyType;

use super::finding::{Check, Finding, Findings};
use super::inflate::{FileTotals, LineBatch, is_uncompressed};
use super::manifests::{DataFile, Export};
use super::objects::Object;
use super::pool::{self, FileProcessor};
use super::spill::{IMAGES_BYTES, RecordDigests, RecordPosition, Spill, SpillError, Writer};
use crate::{Cancel, Extras};
use invalid_lines::InvalidLines;
use lookback_command::{CommandError, Shard};
use lookback_protocol::export::ExportRecord;

/// One pass over the data files of several exports (not DynamoDB's Scan operation). `N` is the encoded size of one
/// record's digests.
#[derive(Debug)]
pub struct Scan<'s, const N: usize> {
    exports: &'s [Export],
    /// Export and file indexes. The largest files come first, so that the threads finish at about the same time.
    files: Vec<(usize, usize)>,
    /// How to validate the records of each export.
    rules: Vec<RecordRules>,
    /// The indexes of the exports from which a ProjectionExpression removed the key attributes.
    pub(crate) projected: Vec<usize>,
    /// Whether `RecordPosition::line` stores a change's WriteTimestampMicros instead of its line number.
    pub(crate) stores_write_times: bool,
    /// The index of the first export among all inputs of a comparison.
    first_input_index: u16,
    /// The share of the keys that this job processes.
    shard: Shard,
    cancel: Cancel,
    totals: Vec<Totals>,
    /// By the index into `files`.
    invalid_lines: Mutex<BTreeMap<usize, InvalidLines>>,
    spill: &'s Spill<N>,
    findings: &'s Findings,
    progress_bar: &'s ProgressBar,
}

/// Running totals of one export.
#[derive(Debug, Default)]
pub struct Totals {
    /// The number of records (lines).
    pub records: AtomicU64,
    /// The compressed size.
    pub stored_bytes: AtomicU64,
    /// The decompressed size.
    pub plain_bytes: AtomicU64,
    /// The first type seen for each key attribute, as `KeyType` plus 1; 0 until then.
    key_type_codes: [AtomicU8; 2],
}

impl<'s, const N: usize> Scan<'s, N> {
    /// Prepares a pass over these exports of a table with the given key.
    pub fn new(
        exports: &'s [Export],
        key: Option<&KeyNames>,
        spill: &'s Spill<N>,
        findings: &'s Findings,
        progress_bar: &'s ProgressBar,
    ) -> Self {
        let files = exports.iter().enumerate();
        let files =
            files.flat_map(|(export_index, export)| (0..export.files.len()).map(move |file| (export_index, file)));
        let mut files: Vec<(usize, usize)> = files.collect();
        let listed = |export: usize, file: usize| exports.get(export)?.files.get(file)?.listed.as_ref();
        let size = |(export, file): &(usize, usize)| listed(*export, *file).map_or(0, |it| it.size);
        files.sort_by_key(|file| (std::cmp::Reverse(size(file)), *file));
        progress_bar.set_length(files.iter().map(size).sum());
        let rules = exports.iter().map(|export| RecordRules {
            format: export.format,
            shape: Shape::from(export.kind),
            key: key.cloned(),
            // Only the larger encoding has room for the digests of item images.
            images: N == IMAGES_BYTES,
        });
        Self {
            exports,
            files,
            rules: rules.collect(),
            totals: exports.iter().map(|_| Totals::default()).collect(),
            invalid_lines: Mutex::default(),
            projected: Vec::new(),
            stores_write_times: false,
            first_input_index: 0,
            shard: Shard::default(),
            cancel: Cancel::default(),
            spill,
            findings,
            progress_bar,
        }
    }

    /// Applies the shard and the cancel flag of `extras`, and numbers the exports from `first_input_index`.
    pub(crate) fn for_comparison(mut self, first_input_index: u16, extras: &Extras) -> Self {
        self.files.retain(|(export, file)| extras.read_shard().contains((export + file) as u64));
        Self { first_input_index, shard: extras.key_shard(), cancel: extras.cancel.clone(), ..self }
    }

    /// Reads all files on so many threads.
    ///
    /// # Errors
    /// A file cannot be fetched, or the digests cannot be stored.
    pub fn run(&self, threads: usize) -> Result<(), CommandError> {
        pool::run(self, self.files.len(), threads)?;
        for lines in std::mem::take(&mut *self.invalid_lines()).into_values() {
            lines.report(self.findings);
        }
        Ok(())
    }

    fn invalid_lines(&self) -> MutexGuard<'_, BTreeMap<usize, InvalidLines>> {
        let lines = self.invalid_lines.lock();
        lines.unwrap_or_else(PoisonError::into_inner)
    }

    /// The totals of each export.
    pub fn totals(&self) -> &[Totals] {
        &self.totals
    }

    /// Resolves an index into `files` to the export's index, the file's index in it, the export and the file.
    fn file_at(&self, file: usize) -> Option<(usize, usize, &Export, &DataFile)> {
        let (export_index, file) = *self.files.get(file)?;
        let export = self.exports.get(export_index)?;
        Some((export_index, file, export, export.files.get(file)?))
    }

    /// The index of an export among all inputs of the comparison.
    fn input_index(&self, export_index: usize) -> usize {
        export_index + usize::from(self.first_input_index)
    }

    /// A finding about a whole file.
    fn finding(&self, file: usize, check: Check, message: String) -> Option<Finding> {
        let (export_index, file, _, data_file) = self.file_at(file)?;
        Some(Finding {
            export: self.input_index(export_index),
            order: file + 1,
            line: None,
            offset: None,
            check,
            object: data_file.shown.clone(),
            what: message,
        })
    }

    fn add_finding(&self, file: usize, check: Check, message: String) {
        if let Some(finding) = self.finding(file, check, message) {
            self.findings.add(finding);
        }
    }

    /// Checks a file's MD5 and ETag against the manifest. With KMS encryption, ETags are not derived from the MD5.
    fn check_digests(&self, file: usize, md5: Md5) {
        let Some((_, _, export, data_file)) = self.file_at(file) else {
            return;
        };
        let entry = &data_file.entry;
        if Md5::from_base64(&entry.md5_checksum).is_some_and(|listed| listed != md5) {
            let message = format!(
                "the file's MD5 is {}, but the manifest's md5Checksum is {}",
                md5.to_base64(),
                entry.md5_checksum
            );
            self.add_finding(file, Check::Checksum, message);
        } else if export.summary.s3_sse_algorithm == "AES256" && ETag::fits(&entry.etag, md5) == Some(false) {
            let message = format!("the listed etag {} does not follow from the bytes", entry.etag);
            self.add_finding(file, Check::Etag, message);
        }
    }

    /// Checks that all records of an export have keys of the same types.
    fn check_key_types(&self, export_index: usize, kinds: KeyKinds) -> Result<(), String> {
        let Some(totals) = self.totals.get(export_index) else {
            return Ok(());
        };
        for (first_type_code, kind) in totals.key_type_codes.iter().zip(kinds) {
            let Some(kind) = kind else { continue };
            let code = kind as u8 + 1;
            let if_unset = |first| (first == 0).then_some(code);
            let update = first_type_code.try_update(Ordering::Relaxed, Ordering::Relaxed, if_unset);
            if let Some(first) = update.err().filter(|first| *first != code) {
                let types = [KeyType::S, KeyType::N, KeyType::B];
                let other = types.into_iter().find(|key_type| *key_type as u8 + 1 == first);
                return Err(format!(
                    "a key attribute has the type {}, and the type {} elsewhere",
                    kind.name(),
                    other.map_or("?", KeyType::name)
                ));
            }
        }
        Ok(())
    }
}

/// Whether a key belongs to a shard. This uses the low bits of its digest, since spill partitions use the high ones.
pub fn is_in_shard(shard: Shard, key: Digest) -> bool {
    shard.contains(key.0 as u64)
}

/// Whether a data file is stored without gzip. A browser may decompress a download and keep its name.
fn is_decompressed(export: &Export, file: &DataFile) -> bool {
    let has_bytes = |file: &&DataFile| file.listed.as_ref().is_some_and(|listed| listed.size > 0);
    if !has_bytes(&file) && !file.path.ends_with(".gz") {
        return true;
    }
    // An empty file has no first byte to inspect, so the export's first non-empty file is inspected instead.
    let sample = std::iter::once(file).chain(&export.files).find(has_bytes);
    let object = sample.and_then(|file| export.objects.open(&file.path).ok().flatten());
    let mut first = [0];
    object.is_some_and(|mut object| object.read_exact(&mut first).is_ok()) && is_uncompressed(&first)
}

impl From<SpillError> for CommandError {
    fn from(error: SpillError) -> Self {
        Self(error.to_string())
    }
}

impl<'s, const N: usize> FileProcessor for Scan<'s, N> {
    // The state of one thread: its buffered writer to the digest store.
    type Own = Writer<'s, N>;

    fn own(&self) -> Self::Own {
        Writer::new(self.spill)
    }

    fn open(&self, file: usize) -> Result<Option<Object>, CommandError> {
        match self.file_at(file) {
            Some((_, _, export, data_file)) if data_file.listed.is_some() => {
                let object = export.objects.open(&data_file.path)?;
                object
                    .map(Some)
                    .ok_or_else(|| CommandError(format!("{} was listed, but is gone now; try again", data_file.shown)))
            }
            // A file that was not listed has a finding already.
            _ => Ok(None),
        }
    }

    fn read(&self, bytes: u64) {
        self.progress_bar.inc(bytes);
    }

    fn lines(&self, writer: &mut Self::Own, file: usize, batch: &LineBatch) -> Result<(), CommandError> {
        let Some((export_index, file_index, ..)) = self.file_at(file) else {
            return Ok(());
        };
        let Some(rules) = self.rules.get(export_index) else {
            return Ok(());
        };
        let scan = match self.projected.contains(&export_index) {
            true => RecordRules::scan_projected,
            false => RecordRules::scan,
        };
        let mut offset = batch.offset;
        self.cancel.check()?;
        for (line, bytes) in batch.numbered_lines() {
            let text = bytes.strip_suffix(b"\n").unwrap_or(bytes);
            let scanned = scan(rules, text).and_then(|scanned| {
                self.check_key_types(export_index, scanned.kinds)?;
                Ok(scanned)
            });
            match scanned {
                Ok(scanned) if !is_in_shard(self.shard, scanned.key) => {}
                Ok(scanned) => writer.put(
                    RecordDigests {
                        key: scanned.key,
                        spot: RecordPosition {
                            export: export_index as u16 + self.first_input_index,
                            file: file_index as u32,
                            line: match self.stores_write_times.then(|| rules.format.read_record(text)) {
                                Some(Ok(ExportRecord::Change(change))) => change.write_timestamp_us.cast_unsigned(),
                                _ => line,
                            },
                        },
                        old: scanned.old,
                        new: scanned.new,
                    }
                    .to_bytes(),
                )?,
                Err(message) => {
                    if let Some(mut finding) = self.finding(file, Check::Record, message) {
                        (finding.line, finding.offset) = (Some(line), Some(offset));
                        self.findings.mark_unread(finding.export, None);
                        let mut invalid_lines = self.invalid_lines();
                        let of_file = invalid_lines.entry(file).or_default();
                        of_file.add(finding, self.findings);
                    }
                }
            }
            offset += bytes.len() as u64;
        }
        Ok(())
    }

    fn ended(&self, file: usize, file_totals: FileTotals) {
        let Some((export_index, file_index, export, data_file)) = self.file_at(file) else {
            return;
        };
        if let Some(totals) = self.totals.get(export_index) {
            let add = |total: &AtomicU64, amount| total.fetch_add(amount, Ordering::Relaxed);
            add(&totals.records, file_totals.lines);
            add(&totals.stored_bytes, file_totals.stored_bytes);
            add(&totals.plain_bytes, file_totals.plain_bytes);
        }
        let is_decompressed = file_totals.stored_bytes == file_totals.plain_bytes && is_decompressed(export, data_file);
        if !is_decompressed {
            self.check_digests(file, file_totals.md5);
        } else if Md5::from_base64(&data_file.entry.md5_checksum) == Some(file_totals.md5) {
            let message = "was exported without gzip".to_owned();
            self.add_finding(file, Check::Compression, message);
        } else if !export.is_bare() {
            self.findings.unverified(&format!(
                "data files of {} were decompressed, and their MD5s are those of the gzip files. Records and counts were \
                 checked, but a changed value would not show: verify the original files",
                export.location()
            ));
        }
        let is_empty_text = is_decompressed && file_totals.stored_bytes == 0;
        let (input_index, listed_count) = (self.input_index(export_index), data_file.entry.item_count);
        let mut miscount = None;
        if let Some(damage) = file_totals.damage.filter(|_| !is_empty_text) {
            self.findings.mark_unread(input_index, Some(file_index as u32));
            if let Some(mut finding) = self.finding(file, Check::Compression, damage.what) {
                (finding.line, finding.offset) = (Some(damage.line), damage.offset);
                self.findings.add(finding);
            }
        } else if file_totals.lines != listed_count && listed_count != UNKNOWN_COUNT {
            if file_totals.lines < listed_count {
                self.findings.mark_unread(input_index, None);
            }
            let message = format!("there are {} lines, and the listed itemCount is {listed_count}", file_totals.lines);
            miscount = self.finding(file, Check::Count, message);
        }
        let mut invalid_lines = self.invalid_lines();
        let of_file = invalid_lines.entry(file).or_default();
        (of_file.file_lines, of_file.miscount) = (file_totals.lines, miscount);
    }

    fn broken(&self, file: usize, error: &std::io::Error) -> CommandError {
        let object = self.file_at(file).map_or("", |(.., data_file)| data_file.shown.as_str());
        CommandError(match error.kind() {
            std::io::ErrorKind::FileTooLarge => format!("{object}: {error}"),
            _ => format!("reading {object} broke off: {error}; try again"),
        })
    }

    fn finish(&self, writer: Self::Own) -> Result<(), CommandError> {
        Ok(writer.finish()?)
    }
}
