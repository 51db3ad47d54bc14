//! Compares the record digests that were spilled to disk, key by key, to find duplicate keys and differences between
//! exports.
//!
//! The inputs (exports and live tables) are numbered in order. Sorting brings all records of one key together. For
//! example, a key has item A in a full export, the change A to B in an incremental export, and item C in a later full
//! export. *Applying* the incremental export gives B, so C is a difference. [`Relation`] says what must hold.

mod agreement;
mod difference;
mod relation;

use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;

use lookback_formats::laws::Mismatch;
use lookback_formats::manifest::ExportKind;
use lookback_formats::verify::Digest;

use super::finding::{Check, Finding, Findings, Unread};
use super::manifests::Export;
use super::overlap::{self, Continuity};
use super::spill::{IMAGES_BYTES, PARTS, PartitionContent, RecordDigests, RecordPosition, Spill, SpillError};
use crate::compared_inputs::ComparedInputs;
use agreement::{Agreement, Disagreement};
use relation::Image;

pub use difference::{DifferenceKind, Differences, ImagePosition, KeyDifference, Side};
pub use relation::Relation;

/// How many bytes of encoded record digests (entries) are sorted at once, by all threads together.
const SORTED_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Compares all spilled records, on `threads` threads.
///
/// # Errors
/// Reading or repartitioning a spill file failed.
pub fn compare<const N: usize>(
    exports: &[Export],
    relation: Option<Relation>,
    spill: &Spill<N>,
    threads: NonZero<usize>,
    differences_max: usize,
    findings: &Findings,
) -> Result<Differences, SpillError> {
    let setup = ComparisonSetup { inputs: &ComparedInputs::of(exports), has_key: true, relation, differing: None };
    compare_inputs(setup, spill, threads, differences_max, findings)
}

/// The exports and tables to compare, and how to compare them.
pub(crate) struct ComparisonSetup<'s> {
    pub inputs: &'s ComparedInputs,
    /// Whether the key attributes are known. If not, full exports are compared as multisets of items, since a
    /// projection can make items equal.
    pub has_key: bool,
    pub relation: Option<Relation>,
    /// Receives the expected and the actual image of every key whose final state differs.
    pub differing: Option<&'s Spill<IMAGES_BYTES>>,
}

/// Like [`compare`], but the inputs may include live tables.
pub(crate) fn compare_inputs<const N: usize>(
    setup: ComparisonSetup<'_>,
    spill: &Spill<N>,
    threads: NonZero<usize>,
    differences_max: usize,
    findings: &Findings,
) -> Result<Differences, SpillError> {
    let (inputs, relation) = (setup.inputs, setup.relation);
    let kinds = inputs.kinds();
    let continuities = overlap::classify_periods(&kinds);
    let comparison = Comparison {
        has_key: setup.has_key,
        agreement: relation.and_then(|_| Agreement::of(&kinds, &continuities)),
        continuities,
        kinds,
        inputs,
        differing: setup.differing,
        spill_error: OnceLock::new(),
        relation,
        entries_max: SORTED_BYTES_MAX / N as u64 / threads.get() as u64,
        differences_max,
        findings,
        unread: findings.unread(),
        differences: Mutex::default(),
    };
    let next_partition = AtomicUsize::new(0);
    let worker = || -> Result<(), SpillError> {
        loop {
            let partition = next_partition.fetch_add(1, Ordering::Relaxed);
            if partition >= PARTS {
                return Ok(());
            }
            comparison.compare_partition(spill, partition)?;
        }
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..threads.get()).map(|_| scope.spawn(worker)).collect();
        let panicked = |_| SpillError::from(std::io::Error::other("a thread ended early"));
        (threads.into_iter()).try_for_each(|thread| thread.join().map_err(panicked)?)
    })?;
    comparison.spill_error.into_inner().map_or(Ok(()), Err)?;
    let differences = comparison.differences.into_inner();
    Ok(differences.unwrap_or_else(PoisonError::into_inner))
}

struct Comparison<'c> {
    has_key: bool,
    /// For each input, how its period relates to those before it.
    continuities: Vec<Continuity>,
    /// Checks the redundant exports, whose periods other exports cover. `None` if there are none.
    agreement: Option<Agreement>,
    inputs: &'c ComparedInputs,
    /// The export type of each input.
    kinds: Vec<ExportKind>,
    /// Receives the expected and the actual image of every key whose final state differs.
    differing: Option<&'c Spill<IMAGES_BYTES>>,
    /// The first failure to write to `differing`.
    spill_error: OnceLock<SpillError>,
    relation: Option<Relation>,
    /// The most entries that one thread sorts in memory.
    entries_max: u64,
    differences_max: usize,
    findings: &'c Findings,
    unread: Unread,
    differences: Mutex<Differences>,
}

impl Comparison<'_> {
    fn compare_partition<const N: usize>(&self, spill: &Spill<N>, partition: usize) -> Result<(), SpillError> {
        match spill.take(partition, self.entries_max)? {
            PartitionContent::Sorted(entries) => self.compare_entries(&entries),
            PartitionContent::Parted(subpartitions) => {
                for partition in 0..PARTS {
                    self.compare_partition(&subpartitions, partition)?;
                }
            }
            PartitionContent::OneKey { entries, left_out } if self.are_keyless_items(&entries) => {
                let count = entries.len() as u64 + left_out;
                match self.relation {
                    Some(_) => self.differences().uncompared += count,
                    None => self.differences().repeated += count.saturating_sub(1),
                }
            }
            PartitionContent::OneKey { entries, left_out } => {
                self.compare_entries(&entries);
                self.findings.count(Check::Duplicate, left_out);
            }
        }
        Ok(())
    }

    fn compare_entries<const N: usize>(&self, entries: &[[u8; N]]) {
        // An entry begins with the 16 bytes of its key digest.
        let key = |entry: &[u8; N]| entry.first_chunk::<16>().copied();
        let mut keys = 0;
        for key_entries in entries.chunk_by(|left, right| key(left) == key(right)) {
            self.compare_key(key_entries);
            keys += 1;
        }
        self.differences().keys += keys;
    }

    /// Checks all records of one key, which are ordered by export, file and line.
    fn compare_key<const N: usize>(&self, entries: &[[u8; N]]) {
        let is_single_record = entries.len() == 1;
        if is_single_record && self.relation.is_none() {
            return;
        }
        if self.is_unchanged(entries) {
            return;
        }
        if self.are_keyless_items(entries) {
            return self.pair_equal_items(entries);
        }
        let mut records: Vec<RecordDigests> = Vec::with_capacity(entries.len());
        for entry in entries.iter().map(RecordDigests::from_bytes) {
            match records.last() {
                Some(first) if first.spot.export == entry.spot.export => {
                    self.report_duplicate(first.spot, entry.spot);
                }
                _ => records.push(entry),
            }
        }
        if let Some(disagreement) = self.agreement.as_ref().and_then(|it| it.check(&records))
            && self.is_fully_read(&records, |_| true)
        {
            self.report_disagreement(&disagreement);
        }
        records.retain(|entry| self.is_applied(usize::from(entry.spot.export)));
        self.check_relation(&records);
    }

    /// Whether the input takes part in the relation. An export whose period other exports cover does not.
    fn is_applied(&self, input_index: usize) -> bool {
        self.continuities.get(input_index) != Some(&Continuity::Redundant)
    }

    /// Whether the state of this key is known in each relevant input. For an export that could not be read in full,
    /// that takes a record from an undamaged file: the absence of a record proves nothing.
    fn is_fully_read(&self, records: &[RecordDigests], is_relevant: impl Fn(usize) -> bool) -> bool {
        let mut unread = self.unread.iter().filter(|(input, _)| is_relevant(**input));
        unread.all(|(input, garbled_files)| {
            let mut positions = records.iter().map(|it| it.spot);
            positions.any(|it| usize::from(it.export) == *input && !garbled_files.contains(&it.file))
        })
    }

    /// Whether only the first and the last input have a record of this key, and their items are equal. This is the
    /// usual case.
    fn is_unchanged<const N: usize>(&self, entries: &[[u8; N]]) -> bool {
        let ([first, last], Some(Relation::LaterFull)) = (entries, self.relation) else {
            return false;
        };
        let (first, last) = (RecordDigests::from_bytes(first), RecordDigests::from_bytes(last));
        first.spot.export == 0 && usize::from(last.spot.export) + 1 == self.kinds.len() && first.new == last.new
    }

    /// Whether these entries stand for items that have no key to tell them apart.
    fn are_keyless_items<const N: usize>(&self, entries: &[[u8; N]]) -> bool {
        let export = |entry| self.kinds.get(usize::from(RecordDigests::from_bytes(entry).spot.export));
        !self.has_key && entries.iter().filter_map(export).all(|kind| !kind.is_incremental())
    }

    /// Equal items are paired off between the first and the last export; those left over are differences.
    fn pair_equal_items<const N: usize>(&self, entries: &[[u8; N]]) {
        let (first, last) =
            entries.split_at(entries.partition_point(|entry| RecordDigests::from_bytes(entry).spot.export == 0));
        let repeated = first.len().saturating_sub(1) + last.len().saturating_sub(1);
        if repeated > 0 {
            self.differences().repeated += repeated as u64;
        }
        for entry in first.iter().skip(last.len()).chain(last.iter().skip(first.len())) {
            self.check_relation(&[RecordDigests::from_bytes(entry)]);
        }
    }

    /// Checks the relation for one key, of which each export has at most one record.
    fn check_relation(&self, records: &[RecordDigests]) {
        let has_record = |input_index| records.iter().any(|entry| usize::from(entry.spot.export) == input_index);
        if let (Some(relation), Some(first)) = (self.relation, records.first()) {
            for mismatch in relation.mismatches(&self.kinds, &self.continuities, records) {
                if self.inputs.ends_with_incremental_export && !matches!(mismatch, Mismatch::OldImage { .. }) {
                    continue;
                }
                if !self.is_fully_read(records, |input| self.is_applied(input)) {
                    self.differences().unread += 1;
                    return;
                }
                let is_undecided = overlap::may_explain(&self.continuities, &mismatch, has_record);
                self.record_difference(first.key, mismatch, is_undecided);
            }
        }
    }

    fn report_duplicate(&self, first: RecordPosition, duplicate: RecordPosition) {
        let location_of = |position| self.inputs.location_of(position);
        let is_file = self.inputs.table(duplicate.export).is_none();
        let first_location =
            if first.file == duplicate.file { "line".to_owned() } else { format!("{} line", location_of(first)) };
        self.findings.add(Finding {
            export: usize::from(duplicate.export),
            order: duplicate.file as usize + 1,
            line: is_file.then_some(duplicate.line),
            offset: None,
            check: Check::Duplicate,
            object: location_of(duplicate),
            what: if is_file {
                format!("has the key of {first_location} {}", first.line)
            } else {
                "a Scan returns one key twice".to_owned()
            },
        });
    }

    fn report_disagreement(&self, disagreement: &Disagreement) {
        let (at, record) = (disagreement.at, disagreement.record);
        let [first, second] = disagreement.exports.map(|index| {
            let export = self.inputs.export(index as u16);
            export.map_or_else(String::new, Export::location)
        });
        self.findings.note(
            "exports of one period disagree, as they do if one has a filter or a projection: move that one away, or name the \
             others by --incremental"
                .to_owned(),
        );
        self.findings.add(Finding {
            export: usize::from(record.export),
            order: record.file as usize + 1,
            line: Some(record.line),
            offset: None,
            check: Check::Record,
            object: self.inputs.location_of(record),
            what: format!("two exports disagree about this item as of {at}: {first} and {second}"),
        });
    }

    fn differences(&self) -> MutexGuard<'_, Differences> {
        self.differences.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn record_difference(&self, key: Digest, mismatch: Mismatch<Image>, is_undecided: bool) {
        let position = |image: Image| (image.position, image.side);
        let (kind, expected, found) = match mismatch {
            Mismatch::Missing { expected } => (DifferenceKind::Missing, Some(expected), None),
            Mismatch::Unexpected { found } => (DifferenceKind::Unexpected, None, Some(found)),
            Mismatch::Differs { expected, found } => (DifferenceKind::Differs, Some(expected), Some(found)),
            Mismatch::OldImage { expected, told: old_image, .. } => (DifferenceKind::OldImage, expected, old_image),
        };
        if let Some(differing) = self.differing.filter(|_| kind != DifferenceKind::OldImage) {
            for image in expected.into_iter().chain(found) {
                let record = RecordDigests::of_item(key, image.position, image.digest);
                if let Err(error) = differing.put(record.to_bytes()) {
                    self.spill_error.get_or_init(|| error);
                }
            }
        }
        let difference = KeyDifference { key, kind, expected: expected.map(position), found: found.map(position) };
        if is_undecided {
            self.differences().add_undecided(difference);
        } else {
            self.differences().add(difference, self.differences_max);
        }
    }
}
