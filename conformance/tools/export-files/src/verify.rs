//! The entry points and options of a verification, which checks exports and compares them with each other or with a
//! live table.

mod run;

use std::num::NonZero;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use indicatif::ProgressBar;
use lookback_client::Target;
use lookback_formats::laws::KeyNames;
use lookback_formats::manifest::{ManifestTime, UNKNOWN_COUNT};
use object_store::aws::AwsCredentialProvider;
use tokio::runtime::Handle;

use crate::compare::Relation;
use crate::compared_inputs::ComparedInputs;
use crate::extent::Extent;
use crate::finding::Findings;
use crate::inputs::Loader;
use crate::place::S3;
use crate::repair::{self, RepairFile};
use crate::report::{Circumstances, ExportReport, Report};
use crate::spill::{IMAGES_BYTES, PLAIN_BYTES, Spill};
use crate::table::TableScan;
use crate::{Cancel, currency, keys, parts, periods};
use lookback_command::{CommandError, Shard};
use run::Run;

/// The inputs and limits that every verification needs. Optional features are in [`Extras`].
#[derive(Clone, Debug)]
pub struct Options {
    /// The location of the export to verify: a folder, an `s3://` URL, or a live table in [`Extras::tables`].
    pub export: String,
    /// The locations of incremental exports to apply to `export`, in any order.
    pub incrementals: Vec<String>,
    /// The location of the export or live table to compare the result with.
    pub against: Option<String>,
    /// The names of the key attributes.
    pub key: Option<KeyNames>,
    /// The maximum number of differences that the report lists. All are counted.
    pub differences_max: usize,
    /// The maximum number of findings (defects of an export) that the report lists. All are counted.
    pub findings_max: usize,
    /// The number of worker threads.
    pub threads: NonZero<usize>,
    /// The folder for temporary files; by default the system's.
    pub temp_dir: Option<PathBuf>,
    /// S3 connection settings.
    pub s3: S3,
}

/// The optional features of [`verify_with`]. The default, which [`verify`] uses, turns all of them off.
#[derive(Clone, Default)]
pub struct Extras {
    /// A provider that refreshes the credentials for S3.
    pub credentials: Option<AwsCredentialProvider>,
    /// The live tables that [`Options`] may refer to, each by its [location](TableScan::location).
    pub tables: Vec<TableScan>,
    /// This job's share of the work: of the keys or, if `parts` is set, of the data files and Scan segments.
    pub shard: Shard,
    /// A shared folder for splitting a verification across jobs. A job with a `shard` reads its share of the data and
    /// saves the record digests here, without comparing them. A final run without a shard loads and compares all saved
    /// digests.
    pub parts: Option<PathBuf>,
    /// The file for the put and delete requests that would bring [`Options::against`] to the expected state.
    ///
    /// An export with a filter or a projection lacks data, which a repair would delete, so such an export is an error.
    /// Only DescribeExport reveals this. Without its answer or [`Self::is_unfiltered`], the file is written only if it
    /// deletes no item and removes no attribute.
    pub repair: Option<PathBuf>,
    /// Whether to keep the digests of all differing items, which [`Verified::classify_differences`] needs. Ignored if
    /// `repair` is set.
    pub keeps_differences: bool,
    /// Ends the verification early.
    pub cancel: Cancel,
    /// Whether even the first request to S3 is retried through an outage. Otherwise S3 has to respond once first, so
    /// that a wrong endpoint fails fast.
    pub is_patient: bool,
    /// Exports that end before this instant are too old (`--max-age`). The export of [`Options::against`] is not
    /// checked.
    pub end_min: Option<ManifestTime>,
    /// With `end_min`: exports that end after this instant are dated in the future.
    pub end_max: Option<ManifestTime>,
    /// Whether the requests of `repair` have no conditions. Otherwise each fails if its item has changed since the
    /// comparison.
    pub repair_overwrites: bool,
    /// The service that describes the exports before a repair, if no table is compared.
    pub export_service: Option<Arc<dyn Target>>,
    /// Whether the user vouches that the exports have no filter and no projection.
    pub is_unfiltered: bool,
}

impl Extras {
    /// The folder in which to save this shard's digests. `None` unless this is a sharded job that leaves the comparison
    /// to a final run (see [`Self::parts`]).
    pub fn stores_part(&self) -> Option<&PathBuf> {
        self.parts.as_ref().filter(|_| self.shard != Shard::default())
    }

    /// Which data files and Scan segments to read: all of them, unless this job saves its digests for a final run.
    pub(crate) fn read_shard(&self) -> Shard {
        self.stores_part().map(|_| self.shard).unwrap_or_default()
    }

    /// Which keys to process: all of them if the work is split by file, otherwise those in `shard`.
    pub(crate) fn key_shard(&self) -> Shard {
        self.stores_part().map_or(self.shard, |_| Shard::default())
    }
}

/// A finished verification.
pub struct Verified {
    /// The findings and the result of the comparison.
    pub report: Report,
    /// How many distinct keys were compared.
    pub keys: u64,
    /// What the summary line needs to distinguish damage from later writes.
    pub circumstances: Circumstances,
    /// The exports and live tables that were read.
    pub(crate) inputs: ComparedInputs,
    /// The digests of the items that differ, if [`Extras::keeps_differences`] is set.
    pub(crate) differing: Option<Spill<IMAGES_BYTES>>,
}

impl Verified {
    /// The instant up to which the exports show their table.
    pub fn last_export_us(&self) -> Option<i64> {
        let ManifestTime(end_us) = self.inputs.exports.iter().map(|it| it.kind.ends()).max()?;
        Some(end_us)
    }

    /// The TableId in the manifest of the first export.
    pub fn table_id(&self) -> Option<&str> {
        Some(&self.inputs.exports.first()?.summary.table_id)
    }

    /// Asks `service` whether the exports hold their whole table.
    pub async fn extent(&self, service: &dyn Target) -> Extent {
        Extent::of(&self.inputs.exports, Some(service)).await
    }
}

/// Verifies exports. This blocks, so call it outside the runtime's worker threads. `progress_bar` shows the stored
/// bytes read.
///
/// # Errors
/// An export cannot be found or read, or the exports cannot be compared with each other.
pub fn verify(options: &Options, runtime: &Handle, progress_bar: &ProgressBar) -> Result<Report, CommandError> {
    verify_as(options, None, runtime, progress_bar)
}

/// Like [`verify`], with a provider that refreshes credentials.
///
/// # Errors
/// As for [`verify`].
pub(crate) fn verify_as(
    options: &Options,
    provider: Option<&AwsCredentialProvider>,
    runtime: &Handle,
    progress_bar: &ProgressBar,
) -> Result<Report, CommandError> {
    let extras = Extras { credentials: provider.cloned(), ..Extras::default() };
    Ok(verify_with(options, &extras, runtime, progress_bar)?.report)
}

/// Like [`verify`], with tables, a shard or a repair file.
///
/// # Errors
/// As for [`verify`], or a table cannot be read.
pub fn verify_with(
    options: &Options,
    extras: &Extras,
    runtime: &Handle,
    progress_bar: &ProgressBar,
) -> Result<Verified, CommandError> {
    if let Some(folder) = extras.stores_part() {
        parts::clear_shard_result(folder, extras.shard)?;
    }
    let findings = Findings::new(options.findings_max);
    let loaded = Loader { options, extras, runtime, findings: &findings }.load_all()?;
    let mut inputs = match loaded {
        Ok(inputs) => inputs,
        // Unusable manifests are a result of the verification, not an error, so the report still lists every export.
        Err(locations) => {
            return Ok(Verified {
                report: unreadable_report(locations, options.key.as_ref(), findings),
                inputs: ComparedInputs::default(),
                differing: None,
                keys: 0,
                circumstances: Circumstances::default(),
            });
        }
    };
    let is_against_export = options.against.is_some() && inputs.last_table.is_none();
    let (relation, mut notes) = periods::sort_and_choose_comparison(&mut inputs, options.against.is_some(), &findings)?;
    let key = keys::resolve(&inputs, options.key.as_ref())?;
    // Why the exports may not hold their whole table, in which case the repair must not delete anything.
    let mut repair_doubt = None;
    if let Some(path) = &extras.repair {
        // There is no relation if there is nothing to compare, or if the periods of the exports have a gap, which also
        // adds a finding. A gap is no usage error: the report shows it, and says that no file was written.
        let has_gap = relation.is_none() && !findings.is_empty();
        if !has_gap && (key.is_none() || relation != Some(Relation::LaterFull) || inputs.ends_with_incremental_export) {
            return Err(CommandError(
                "--repair needs a table or a full export as --against, and the key: between full exports, give --key"
                    .to_owned(),
            ));
        }
        // Fails now rather than after the comparison.
        RepairFile::create(path, None)?;
        if !has_gap {
            // Fails if an export is known to have a filter or a projection.
            repair_doubt = repair::admit(&inputs, extras, runtime)?;
        }
    }
    if let Some(end_min) = extras.end_min {
        // `--max-age` asks whether the chain is current. The export of `--against` is no part of the chain.
        let chain = match inputs.exports.split_last() {
            Some((_, chain)) if is_against_export => chain,
            _ => &inputs.exports,
        };
        currency::check_age(chain, (end_min, extras.end_max), &findings)?;
    }
    // For the progress display, the export's count helps: a table's ItemCount is hours old, and is 0 for a new table.
    if let Some(full) = inputs.exports.first().filter(|it| it.summary.item_count != UNKNOWN_COUNT) {
        for (_, table) in inputs.tables() {
            let estimate = &table.scan.items_estimate;
            estimate.fetch_max(full.summary.item_count, Ordering::Relaxed);
        }
    }
    if extras.key_shard() != Shard::default() {
        notes.push(format!(
            "only the keys of shard {} were compared: the whole is sound if every shard is",
            extras.shard
        ));
    }
    let run = Run { options, extras, inputs, key, relation, repair_doubt, notes, findings, progress_bar };
    // A comparison needs the digests of the item images; validating exports on their own needs only those of the keys.
    let mut verified = match relation {
        Some(_) => run.execute::<IMAGES_BYTES>(),
        None => run.execute::<PLAIN_BYTES>(),
    }?;
    if extras.repair.is_some() {
        verified.differing = None;
    }
    Ok(verified)
}

/// Checks that the exports exist and that their manifests are intact, without reading data. This blocks.
///
/// # Errors
/// An export cannot be found or read, or its manifests are damaged.
pub fn check_manifests(options: &Options, extras: &Extras, runtime: &Handle) -> Result<(), CommandError> {
    // Only the first defect is reported.
    let findings = Findings::new(1);
    let loaded = Loader { options, extras, runtime, findings: &findings }.load_all()?;
    // If manifests are unusable, `findings` already says why.
    if let Ok(mut inputs) = loaded {
        if let Some(bare) = inputs.exports.iter().find(|export| export.is_bare()) {
            return Err(CommandError(format!("{} lacks DynamoDB's manifests; give an intact export", bare.location())));
        }
        periods::sort_and_choose_comparison(&mut inputs, options.against.is_some(), &findings)?;
    }
    let remarks = findings.take_remarks();
    let (_counts, listed) = findings.finish();
    match listed.first() {
        Some(finding) => Err(CommandError(format!("{}: {}; give an intact export", finding.object, finding.what))),
        None if remarks.is_incomplete => Err(CommandError(Vec::from_iter(remarks.notes).join("; "))),
        None => Ok(()),
    }
}

/// The failing (not `sound`) report for the case that some export's manifests are unusable.
fn unreadable_report(locations: Vec<String>, key: Option<&KeyNames>, findings: Findings) -> Report {
    let (finding_counts, findings) = findings.finish();
    let unread = |place| ExportReport { place, read: None };
    Report {
        sound: false,
        exports: locations.into_iter().map(unread).collect(),
        key: key.map(|key| key.iter().map(str::to_owned).collect()),
        finding_counts,
        findings,
        comparison: None,
        notes: vec!["without manifests that can be used no data file was read".to_owned()],
    }
}
