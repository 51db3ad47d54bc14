//! Parallel Scans. One segment shows no absence, because the service decides which items belong to it. All segments
//! together are a read of the whole table, from the first request to the last response.
//!
//! No request names the Scan that it belongs to, so the segments are grouped by their order in time.

use std::collections::{BTreeMap, BTreeSet};

use super::builder::{Builder, RangeRead};
use super::duplicates::DuplicateSource;
use super::restores::CallSummary;

/// The parameters `Segment` and `TotalSegments` of a parallel Scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Segment {
    number: usize,
    total: usize,
}

impl Segment {
    /// `None` unless the number is that of one of the segments.
    pub fn new(number: Option<impl TryInto<usize>>, total: impl TryInto<usize>) -> Option<Self> {
        let (number, total) = (number?.try_into().ok()?, total.try_into().ok()?);
        (number < total).then_some(Self { number, total })
    }
}

/// All pages of one segment.
#[derive(Debug)]
pub(super) struct SegmentRead {
    number: usize,
    range_read: RangeRead,
    last_page: CallSummary,
}

/// The segments that were read to their end, in that order. The key is the id of the table name, the number of tables
/// that were created under it, and `TotalSegments`.
pub(super) type SegmentReads = BTreeMap<(u32, usize, usize), Vec<SegmentRead>>;

impl Builder {
    /// Keeps a segment whose last page was read, until the other segments are known.
    pub(super) fn add_segment_read(
        &mut self,
        Segment { number, total }: Segment,
        range_read: RangeRead,
        last_page: CallSummary,
    ) {
        let name_id = range_read.name_id;
        let group = (name_id, self.tables.creation_count(name_id), total);
        let read = SegmentRead { number, range_read, last_page };
        self.segment_reads.entry(group).or_default().push(read);
    }

    /// Adds a read of the whole table for each complete parallel Scan.
    pub(super) fn join_segments(&mut self) {
        for ((.., total), reads) in std::mem::take(&mut self.segment_reads) {
            if are_consecutive_scans(&reads, total) {
                for scan in reads.chunks(total) {
                    self.record_key_in_two_segments(scan);
                    self.range_reads.extend(union(scan));
                }
            } else if has_every_segment(&reads, total) {
                // Whichever segments belong together, a key that none returned is missing from each Scan.
                self.range_reads.extend(union(&reads));
                self.skip_unchecked(
                    "parallel Scans of one table overlap, or repeat or omit a segment, so their segments cannot be grouped",
                );
            }
        }
    }

    /// Records the first key that two segments of one Scan returned.
    fn record_key_in_two_segments(&mut self, scan: &[SegmentRead]) {
        let starts_us = scan.iter().map(|it| it.range_read.earliest_state_us());
        let from_us = starts_us.min().unwrap_or(i64::MIN);
        let mut seen = BTreeSet::new();
        for read in scan {
            let mut keys = read.range_read.returned_keys.iter();
            if let Some(key) = keys.find(|key| !seen.insert(**key)) {
                let last = read.last_page.clone();
                let found_in = DuplicateSource::Pages { last, from_us };
                return self.record_duplicate(read.range_read.name_id, *key, found_in);
            }
        }
    }
}

fn has_every_segment(reads: &[SegmentRead], total: usize) -> bool {
    let numbers: BTreeSet<usize> = reads.iter().map(|read| read.number).collect();
    numbers.len() == total
}

/// Whether the reads form complete Scans, each of which begins after the previous one has ended.
fn are_consecutive_scans(reads: &[SegmentRead], total: usize) -> bool {
    let mut previous_end_us = i64::MIN;
    reads.chunks(total).all(|scan| {
        let range_reads = || scan.iter().map(|read| &read.range_read);
        let follows_previous = range_reads().all(|read| read.lo_us >= previous_end_us);
        previous_end_us = range_reads().fold(i64::MIN, |end_us, read| end_us.max(read.hi_us));
        follows_previous && has_every_segment(scan, total)
    })
}

/// One read that spans these reads and returns all their keys.
fn union(reads: &[SegmentRead]) -> Option<RangeRead> {
    let range_reads = || reads.iter().map(|read| &read.range_read);
    let first = range_reads().min_by_key(|read| read.lo_us)?;
    let keys: BTreeSet<&u32> = range_reads().flat_map(|read| &read.returned_keys).collect();
    Some(RangeRead {
        hi_us: range_reads().map(|read| read.hi_us).max()?,
        is_eventually_consistent: range_reads().any(|read| read.is_eventually_consistent),
        returned_keys: keys.into_iter().copied().collect(),
        range: None,
        ..*first
    })
}
