//! Stores record digests, partitioned by key digest: in memory up to a limit, then in temporary files.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

mod record;

pub(crate) use record::IMAGES_BYTES;
pub use record::{PLAIN_BYTES, RecordDigests, RecordPosition};

use lookback_command::CommandError;
use record::take;

/// The number of partitions per level, small enough for any limit on open files.
pub(crate) const PARTS: usize = 64;
/// The number of digest bits that select a partition.
const PARTITION_BITS: u32 = 6;
/// The memory of one partition before it spills to a file: 64 MiB for all partitions together.
const PARTITION_MEMORY_BYTES: usize = 1024 * 1024;
/// The size of a thread's buffer for one partition.
const WRITE_BUFFER_BYTES: usize = 8 * 1024;

/// A store of `N`-byte entries (encoded [`RecordDigests`]), partitioned by key digest, that overflows from memory to
/// temporary files.
#[derive(Debug)]
pub struct Spill<const N: usize> {
    folder: Option<PathBuf>,
    /// How often the entries have been repartitioned. It selects the digest bits that choose a partition.
    level: u32,
    partitions: Vec<Mutex<Partition>>,
}

#[derive(Debug, Default)]
struct Partition {
    memory: Vec<u8>,
    file: Option<File>,
    entries: u64,
}

/// Writing or reading a spill file failed.
#[derive(Debug, thiserror::Error)]
#[error("cannot write temporary files: {0}; name a folder with more room by --temp-dir")]
pub struct SpillError(#[from] pub(crate) io::Error);

impl<const N: usize> Spill<N> {
    /// An empty store that spills to `folder`, by default the system's temporary folder. The files are unnamed, so they
    /// disappear however the process ends.
    pub fn new(folder: Option<&Path>) -> Self {
        Self::with_level(folder, 0)
    }

    fn with_level(folder: Option<&Path>, level: u32) -> Self {
        Self {
            folder: folder.map(Path::to_path_buf),
            level,
            partitions: (0..PARTS).map(|_| Mutex::default()).collect(),
        }
    }

    fn lock_partition(&self, partition_index: usize) -> Option<MutexGuard<'_, Partition>> {
        let partition = self.partitions.get(partition_index)?;
        Some(partition.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn partition_of(&self, entry: &[u8; N]) -> usize {
        let mut rest = entry.as_slice();
        let key = u128::from_be_bytes(take(&mut rest));
        let shift = 128_u32.saturating_sub(PARTITION_BITS * (self.level + 1));
        (key >> shift) as usize % PARTS
    }

    fn append(&self, partition_index: usize, entries: &[u8]) -> Result<(), SpillError> {
        let Some(mut partition) = self.lock_partition(partition_index) else {
            return Ok(());
        };
        partition.entries += (entries.len() / N) as u64;
        // A full write buffer means a large input. Growing step by step would copy the entries and touch twice the
        // memory.
        if partition.memory.capacity() == 0 && entries.len() >= WRITE_BUFFER_BYTES {
            partition.memory.reserve_exact(PARTITION_MEMORY_BYTES);
        }
        partition.memory.extend_from_slice(entries);
        if partition.memory.len() < PARTITION_MEMORY_BYTES {
            return Ok(());
        }
        let Partition { memory, file, .. } = &mut *partition;
        let file = match file {
            Some(file) => file,
            None => file.insert(temporary_file(self.folder.as_deref())?),
        };
        file.write_all(memory)?;
        memory.clear();
        Ok(())
    }

    /// Adds one entry without a [`Writer`].
    pub(crate) fn put(&self, entry: [u8; N]) -> Result<(), SpillError> {
        self.append(self.partition_of(&entry), &entry)
    }

    /// Empties the store, passing the records of each key in the order of their positions.
    pub(crate) fn for_each_key(
        &self,
        visit: &mut impl FnMut(&[RecordDigests]) -> Result<(), CommandError>,
    ) -> Result<(), CommandError> {
        for partition_index in 0..PARTS {
            match self.take(partition_index, (PARTS * PARTITION_MEMORY_BYTES / N) as u64)? {
                PartitionContent::Parted(subpartitions) => subpartitions.for_each_key(visit)?,
                PartitionContent::Sorted(entries) | PartitionContent::OneKey { entries, .. } => {
                    // An entry begins with the 16 bytes of its key digest.
                    for key_entries in entries.chunk_by(|left, right| left.first_chunk::<16>() == right.first_chunk()) {
                        let records = key_entries.iter().map(RecordDigests::from_bytes);
                        visit(&Vec::from_iter(records))?;
                    }
                }
            }
        }
        Ok(())
    }

    /// The number of entries in a partition.
    pub fn entries(&self, partition_index: usize) -> u64 {
        self.lock_partition(partition_index).map_or(0, |partition| partition.entries)
    }

    /// Empties a partition, passing its entries to `visit_batch` in batches.
    pub(crate) fn drain(
        &self,
        partition_index: usize,
        mut visit_batch: impl FnMut(&[[u8; N]]) -> Result<(), SpillError>,
    ) -> Result<(), SpillError> {
        let Some(mut partition) = self.lock_partition(partition_index) else {
            return Ok(());
        };
        let Partition { memory, file, .. } = std::mem::take(&mut *partition);
        drop(partition);
        if let Some(mut file) = file {
            file.seek(SeekFrom::Start(0))?;
            let (mut buffer, batch_bytes) = (Vec::with_capacity(N * 1024), N as u64 * 1024);
            while (&file).take(batch_bytes).read_to_end(&mut buffer)? >= N {
                visit_batch(buffer.as_chunks::<N>().0)?;
                buffer.clear();
            }
        }
        visit_batch(memory.as_chunks::<N>().0)
    }

    /// Removes and sorts a partition. One with more than `entries_max` entries is partitioned further instead.
    ///
    /// # Errors
    /// Reading or writing a spill file failed.
    pub fn take(&self, partition_index: usize, entries_max: u64) -> Result<PartitionContent<N>, SpillError> {
        let entries = self.entries(partition_index);
        if entries <= entries_max {
            let mut sorted = Vec::with_capacity(entries as usize);
            self.drain(partition_index, |batch| {
                sorted.extend_from_slice(batch);
                Ok(())
            })?;
            // Sorts in byte order, but compares the first 8 bytes as one integer, which decides most comparisons.
            let head = |entry: &[u8; N]| entry.first_chunk().map_or(0, |head| u64::from_be_bytes(*head));
            sorted.sort_unstable_by(|left, right| head(left).cmp(&head(right)).then_with(|| left.cmp(right)));
            return Ok(PartitionContent::Sorted(sorted));
        }
        let subpartitions = Self::with_level(self.folder.as_deref(), self.level + 1);
        let is_deepest_level = PARTITION_BITS * (self.level + 2) > 48;
        if is_deepest_level {
            // So many entries can only share a 48-bit digest prefix if they have the same key, so splitting further is
            // useless.
            let mut kept = Vec::new();
            self.drain(partition_index, |batch| {
                let remaining_capacity = (entries_max as usize).saturating_sub(kept.len());
                kept.extend(batch.iter().take(remaining_capacity));
                Ok(())
            })?;
            kept.sort_unstable();
            return Ok(PartitionContent::OneKey { left_out: entries - kept.len() as u64, entries: kept });
        }
        let mut writer = Writer::new(&subpartitions);
        self.drain(partition_index, |batch| batch.iter().try_for_each(|entry| writer.put(*entry)))?;
        writer.finish()?;
        Ok(PartitionContent::Parted(subpartitions))
    }
}

/// The content of a partition.
#[derive(Debug)]
pub enum PartitionContent<const N: usize> {
    /// All entries, sorted.
    Sorted(Vec<[u8; N]>),
    /// Subpartitions, because the entries do not fit into memory.
    Parted(Spill<N>),
    /// More entries with the same key than fit into memory.
    OneKey {
        /// The entries that fit, sorted.
        entries: Vec<[u8; N]>,
        /// How many more there are.
        left_out: u64,
    },
}

/// An unnamed file in `folder`, by default in the system's temporary folder.
pub(crate) fn temporary_file(folder: Option<&Path>) -> Result<File, SpillError> {
    Ok(folder.map_or_else(tempfile::tempfile, tempfile::tempfile_in)?)
}

/// One thread's buffered writer to a [`Spill`].
#[derive(Debug)]
pub struct Writer<'s, const N: usize> {
    spill: &'s Spill<N>,
    /// One buffer for each partition.
    buffers: Vec<Vec<u8>>,
}

impl<'s, const N: usize> Writer<'s, N> {
    /// A writer with empty buffers.
    pub fn new(spill: &'s Spill<N>) -> Self {
        Self { spill, buffers: vec![Vec::new(); PARTS] }
    }

    /// Adds an entry.
    ///
    /// # Errors
    /// Writing the spill file failed.
    pub fn put(&mut self, entry: [u8; N]) -> Result<(), SpillError> {
        let partition_index = self.spill.partition_of(&entry);
        if let Some(buffer) = self.buffers.get_mut(partition_index) {
            buffer.extend_from_slice(&entry);
            if buffer.len() >= WRITE_BUFFER_BYTES {
                self.spill.append(partition_index, buffer)?;
                buffer.clear();
            }
        }
        Ok(())
    }

    /// Flushes the buffers.
    ///
    /// # Errors
    /// Writing the spill file failed.
    pub fn finish(self) -> Result<(), SpillError> {
        for (partition_index, buffer) in self.buffers.iter().enumerate() {
            if !buffer.is_empty() {
                self.spill.append(partition_index, buffer)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use lookback_formats::verify::Digest;

    use super::*;

    fn record(key: u128, line: u64) -> RecordDigests {
        let position = RecordPosition { export: 3, file: 70_000, line };
        RecordDigests { key: Digest(key), spot: position, old: None, new: Some(Digest(u128::MAX)) }
    }

    /// Collects all entries into `found`, and returns how many were left out. `PLAIN_BYTES` is the size of an entry
    /// without image digests.
    fn collect_all(spill: &Spill<PLAIN_BYTES>, entries_max: u64, found: &mut Vec<RecordDigests>) -> u64 {
        let mut left_out_sum = 0;
        for partition_index in 0..PARTS {
            match spill.take(partition_index, entries_max).unwrap() {
                PartitionContent::Sorted(entries) => {
                    assert!(entries.is_sorted());
                    found.extend(entries.iter().map(RecordDigests::from_bytes));
                }
                PartitionContent::Parted(subpartitions) => {
                    left_out_sum += collect_all(&subpartitions, entries_max, found)
                }
                PartitionContent::OneKey { entries, left_out } => {
                    found.extend(entries.iter().map(RecordDigests::from_bytes));
                    left_out_sum += left_out;
                }
            }
        }
        left_out_sum
    }

    #[test]
    fn no_entry_is_lost_by_spilling_and_repartitioning() {
        let spill = Spill::<PLAIN_BYTES>::new(None);
        let mut writer = Writer::new(&spill);
        // All entries start in one partition, and exceed both its memory and `entries_max`.
        let count = 100_000_u64;
        for n in 0..count {
            let entry = record(u128::from(n) << 90, n).to_bytes();
            writer.put(entry).unwrap();
        }
        writer.finish().unwrap();
        let mut found = Vec::new();
        assert_eq!(collect_all(&spill, 500, &mut found), 0);
        let mut lines: Vec<u64> = found.iter().map(|record| record.spot.line).collect();
        lines.sort_unstable();
        assert_eq!(lines, (0..count).collect::<Vec<_>>());
    }

    #[test]
    fn excess_entries_of_one_key_are_counted() {
        let spill = Spill::<PLAIN_BYTES>::new(None);
        let mut writer = Writer::new(&spill);
        for n in 0..1_000 {
            writer.put(record(5, n).to_bytes()).unwrap();
        }
        writer.finish().unwrap();
        let mut found = Vec::new();
        assert_eq!(collect_all(&spill, 10, &mut found), 990);
        assert_eq!(found.len(), 10);
    }
}
