//! Splits the reading across sharded jobs. Each job saves the record digests of its data files and Scan segments in a
//! shared folder, and a final run compares them.
//!
//! The folder is given by `--parts`, and messages call a shard's result a "part". Shard K saves `K.digests`, a file of
//! keys per segment, and finally `K.json`. The final run records in `compared.json` which results it has used.

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use lookback_command::{CommandError, Shard};
use lookback_formats::laws::KeyNames;
use lookback_formats::manifest::ManifestTime;
use serde::{Deserialize, Serialize};

use crate::compared_inputs::ComparedInputs;
use crate::finding::Findings;
use crate::report::ExportReport;
use crate::spill::{PARTS, Spill, Writer};

/// The format version. Increase it when the digests or their encoding change.
const VERSION: u32 = 2;
/// The most shards. The limit exists because the final run keeps a file open for each Scan segment of each shard.
const SHARDS_MAX: u64 = 1_000;

/// The content of `K.json`: the metadata of one shard's saved result.
#[derive(Serialize, Deserialize)]
struct ShardMetadata {
    /// A fingerprint of the inputs and options, which all shards must share.
    subject: String,
    /// The index of the shard.
    part: u64,
    /// The number of shards.
    parts: u64,
    /// The number of entries (the encoded digests of one record each) in `K.digests`.
    entries: u64,
    /// When the job finished reading, in microseconds since the Unix epoch.
    #[serde(default)]
    stored_us: i64,
    /// For each input (export or table): records, stored bytes and decompressed bytes.
    totals: Vec<[u64; 3]>,
    /// The input index and the segment number of each Scan segment that the job read.
    segments: Vec<(u16, u32)>,
}

/// Saves and loads the shards' results in the shared folder. `N` is the size of an entry in bytes.
pub struct ShardResults<'p, const N: usize> {
    pub folder: &'p Path,
    pub inputs: &'p ComparedInputs,
    pub key: Option<&'p KeyNames>,
    pub spill: &'p Spill<N>,
}

/// Removes an earlier result of this job, so that a stale result cannot survive a failure.
pub fn clear_shard_result(folder: &Path, shard: Shard) -> Result<(), CommandError> {
    let (shard_index, shard_count) = (shard.index(), shard.count());
    if shard_count > SHARDS_MAX {
        return Err(CommandError(format!("--parts takes at most {SHARDS_MAX} shards")));
    }
    match fs::create_dir_all(folder).and_then(|()| fs::remove_file(folder.join(format!("{shard_index}.json")))) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(cannot_write(folder, &error)),
        _ => Ok(()),
    }
}

fn cannot_write(folder: &Path, error: &io::Error) -> CommandError {
    CommandError(format!("cannot write to {}: {error}; give --parts another folder", folder.display()))
}

impl<const N: usize> ShardResults<'_, N> {
    /// A text that identifies the inputs, the key attributes and the format, so that results of different runs are not
    /// mixed.
    fn fingerprint(&self) -> String {
        let exports = Vec::from_iter(self.inputs.exports.iter().map(|it| &it.summary.export_arn));
        let scans = self.inputs.tables().map(|(index, it)| (index, &it.scan));
        let tables = Vec::from_iter(scans.map(|(index, it)| (index, &it.name, &it.id, it.segments)));
        let key = self.key.map(|key| Vec::from_iter(key.iter()));
        serde_json::json!([VERSION, N, exports, tables, key]).to_string()
    }

    fn keys_path(&self, input_index: u16, segment: u32) -> PathBuf {
        self.folder.join(format!("side-{input_index}-segment-{segment}.keys"))
    }

    /// Saves this shard's digests, table keys and totals.
    pub fn save(&self, shard: Shard, reports: &[ExportReport]) -> Result<(), CommandError> {
        let (part, parts) = (shard.index(), shard.count());
        let totals = reports
            .iter()
            .filter_map(|it| it.read.as_ref())
            .map(|it| [it.records, it.stored_bytes, it.plain_bytes])
            .collect();
        // `PARTS` is the number of partitions of the digest store (`spill`), not the number of shards.
        let entries = (0..PARTS).map(|partition| self.spill.entries(partition)).sum();
        self.write(ShardMetadata {
            subject: self.fingerprint(),
            part,
            parts,
            entries,
            stored_us: SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_micros() as i64),
            totals,
            segments: Vec::new(),
        })
        .map_err(|error| cannot_write(self.folder, &error))
    }

    fn write(&self, mut metadata: ShardMetadata) -> io::Result<()> {
        let mut digests = File::create(self.folder.join(format!("{}.digests", metadata.part)))?;
        for partition in 0..PARTS {
            self.spill
                .drain(partition, |batch| Ok(digests.write_all(batch.as_flattened())?))
                .map_err(|error| error.0)?;
        }
        digests.sync_all()?;
        for (input_index, table) in self.inputs.tables() {
            for (segment, keys) in table.key_files().iter_mut() {
                keys.rewind()?;
                let mut saved = File::create(self.keys_path(input_index, *segment))?;
                io::copy(keys, &mut saved)?;
                metadata.segments.push((input_index, *segment));
            }
        }
        let path = self.folder.join(format!("{}.json", metadata.part));
        lookback_command::replace(&path, &serde_json::to_vec(&metadata)?).map(drop)
    }

    /// Loads the digests of every shard, and adds their totals to `reports`. Notes when a live table was read, and
    /// keeps the run from passing if no job has run for it.
    pub fn load_all(&self, reports: &mut [ExportReport], findings: &Findings) -> Result<(), CommandError> {
        let (mut shard_count, mut stored_us) = (None, Vec::new());
        for shard_index in 0..SHARDS_MAX {
            let metadata = self.read(shard_index, shard_count).map_err(|error| {
                CommandError(format!("part {shard_index} in {} cannot be used: {error}; run the same command with --shard {shard_index}/N, where N is at least 2", self.folder.display()))
            })?;
            let reads = reports.iter_mut().filter_map(|it| it.read.as_mut());
            for (read, [records, stored_bytes, plain_bytes]) in reads.zip(metadata.totals) {
                read.records = read.records.saturating_add(records);
                read.stored_bytes = read.stored_bytes.saturating_add(stored_bytes);
                read.plain_bytes = read.plain_bytes.saturating_add(plain_bytes);
            }
            stored_us.push(metadata.stored_us);
            if *shard_count.insert(metadata.parts) == shard_index + 1 {
                break;
            }
        }
        if let Some((first_us, last_us)) = stored_us.iter().min().zip(stored_us.iter().max())
            && self.inputs.has_table()
        {
            findings.note(format!(
                "this run has not read the table: the jobs stored their parts between {} and {}",
                ManifestTime(*first_us),
                ManifestTime(*last_us)
            ));
        }
        self.check_freshness(&stored_us, findings)
    }

    /// Keeps a stale result from standing in for a job that did not run: some shard must have run since the last
    /// comparison, and every shard if there is a live table, which changes. Records `stored_us`, the time at which each
    /// shard saved its result, in `compared.json`.
    fn check_freshness(&self, stored_us: &[i64], findings: &Findings) -> Result<(), CommandError> {
        let path = self.folder.join("compared.json");
        let earlier = lookback_command::read(&path).and_then(|text| Ok(serde_json::from_str(&text)?));
        let earlier_us: Vec<i64> = match earlier {
            Ok(earlier_us) => earlier_us,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                return Err(CommandError(format!(
                    "{} cannot be read: {error}; delete it and run all jobs again",
                    path.display()
                )));
            }
        };
        if earlier_us == stored_us {
            findings.unverified(&format!(
                "no job has stored a part since the last comparison; run the jobs, or delete {} to accept the old parts",
                path.display()
            ));
            return Ok(());
        }
        let mut pairs = earlier_us.iter().zip(stored_us);
        if let Some(shard_index) = pairs.position(|(earlier_us, stored_us)| earlier_us == stored_us)
            && self.inputs.has_table()
        {
            return Err(CommandError(format!(
                "part {shard_index} in {} belongs to an earlier comparison, and others are newer; run all jobs again",
                self.folder.display()
            )));
        }
        // Exports do not change, so their parts may be compared in a folder that this run cannot write to.
        let written = lookback_command::write(&path, &serde_json::json!(stored_us).to_string());
        written.or_else(|error| if self.inputs.has_table() { Err(error) } else { Ok(()) })
    }

    /// Validates and loads one shard's result. `shard_count` comes from the results loaded so far.
    fn read(&self, shard_index: u64, shard_count: Option<u64>) -> io::Result<ShardMetadata> {
        let metadata: ShardMetadata =
            serde_json::from_str(&lookback_command::read(&self.folder.join(format!("{shard_index}.json")))?)?;
        if metadata.subject != self.fingerprint()
            || metadata.part != shard_index
            || !(2..=SHARDS_MAX).contains(&metadata.parts)
            || shard_count.is_some_and(|shard_count| shard_count != metadata.parts)
        {
            return Err(io::Error::other("it was made from other inputs or options"));
        }
        let digests = File::open(self.folder.join(format!("{shard_index}.digests")))?;
        if metadata.entries.checked_mul(N as u64) != Some(digests.metadata()?.len()) {
            return Err(io::Error::other("its file of digests has the wrong size"));
        }
        let (mut digests, mut writer, mut entry) =
            (BufReader::with_capacity(1 << 20, digests), Writer::new(self.spill), [0; N]);
        for _ in 0..metadata.entries {
            digests.read_exact(&mut entry)?;
            writer.put(entry).map_err(io::Error::other)?;
        }
        writer.finish().map_err(io::Error::other)?;
        for (input_index, segment) in &metadata.segments {
            if let Some(table) = self.inputs.table(*input_index) {
                let keys = File::open(self.keys_path(*input_index, *segment))?;
                table.key_files().insert(*segment, keys);
            }
        }
        Ok(metadata)
    }
}
