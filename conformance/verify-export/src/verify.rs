//! One verification, from its options to its report.

use std::num::NonZero;
use std::path::PathBuf;
use std::sync::atomic::Ordering;

use indicatif::ProgressBar;
use lookback_formats::laws::KeyNames;
use lookback_formats::manifest::{ExportKind, View};
use object_store::aws::AwsCredentialProvider;
use tokio::runtime::Handle;

use super::compare::{self, Differences, Relation};
use super::finding::Findings;
use super::manifests::{self, Export};
use super::objects::Objects;
use super::place::{ExportLocation, S3};
use super::pool;
use super::report::{Comparison, ExportRead, ExportReport, Report};
use super::scan::Scan;
use super::spill::{IMAGES_BYTES, PLAIN_BYTES, Spill};
use crate::overlap::{self, Join};
use crate::{keys, locate, lookup};
use lookback_command::CommandError;

/// Instants that a user gave in whole seconds may differ from those of a manifest by as much.
const TOLERANCE_US: i64 = lookback_protocol::time::SECOND_US;

/// The inputs and limits of a verification.
#[derive(Clone, Debug)]
pub struct Options {
    /// The export.
    pub export: String,
    /// Incremental exports, in any order.
    pub incrementals: Vec<String>,
    /// A later export, or another one, to compare with.
    pub against: Option<String>,
    /// The names of the key attributes.
    pub key: Option<KeyNames>,
    /// How many differences are kept.
    pub differences_max: usize,
    /// How many findings are kept.
    pub findings_max: usize,
    /// How many threads read.
    pub threads: NonZero<usize>,
    /// The folder for temporary files; by default the system's.
    pub temp_dir: Option<PathBuf>,
    /// S3 connection settings.
    pub s3: S3,
}

/// Verifies exports. This blocks, so call it outside the runtime's worker threads. `bar` shows the stored bytes read.
///
/// # Errors
/// An export cannot be found or read, or the exports cannot be compared with each other.
pub fn verify(
    options: &Options,
    runtime: &Handle,
    bar: &ProgressBar,
) -> Result<Report, CommandError> {
    verify_as(options, None, runtime, bar)
}

/// Like [`verify`], with a provider that refreshes credentials.
///
/// # Errors
/// As for [`verify`].
pub fn verify_as(
    options: &Options,
    provider: Option<&AwsCredentialProvider>,
    runtime: &Handle,
    bar: &ProgressBar,
) -> Result<Report, CommandError> {
    let findings = Findings::new(options.findings_max);
    let mut names = vec![&options.export];
    names.extend(&options.incrementals);
    names.extend(&options.against);
    let mut exports = Vec::new();
    let mut locations = Vec::new();
    for (number, name) in names.iter().enumerate() {
        let objects = located(
            name,
            ExportLocation::candidates(name, &options.s3, provider)?,
            runtime,
        )?;
        let place = objects.shown(&objects.place.folder);
        let export = manifests::load(number, objects, name, &findings)?;
        locations.push(
            export
                .as_ref()
                .map_or(place, |export| export.objects.shown(&export.folder)),
        );
        exports.push(export);
    }
    let readable: Option<Vec<Export>> = exports.into_iter().collect();
    let Some(mut exports) = readable else {
        return Ok(unreadable(locations, findings));
    };
    let mut notes = Vec::new();
    let law = match options.against {
        Some(_) => {
            sort_by_period(&mut exports, &mut locations);
            let law = Relation::of(&exports).map_err(CommandError)?;
            notes.extend(check_periods(&exports, law)?);
            Some(law)
        }
        None => None,
    };
    let key = match &options.key {
        Some(key) => Some(key.clone()),
        None => keys::inferred(&exports)?,
    };
    let run = Run {
        options,
        exports,
        locations,
        key,
        law,
        notes,
        findings,
        bar,
    };
    match law {
        Some(_) => run.execute::<IMAGES_BYTES>(),
        None => run.execute::<PLAIN_BYTES>(),
    }
}

struct Run<'r> {
    options: &'r Options,
    exports: Vec<Export>,
    locations: Vec<String>,
    key: Option<KeyNames>,
    law: Option<Relation>,
    notes: Vec<String>,
    findings: Findings,
    bar: &'r ProgressBar,
}

impl Run<'_> {
    fn execute<const N: usize>(mut self) -> Result<Report, CommandError> {
        let spill = Spill::<N>::new(self.options.temp_dir.as_deref());
        let projected = self.projected()?;
        let threads = self.options.threads;
        let mut scan = Scan::new(
            &self.exports,
            self.key.as_ref(),
            &spill,
            &self.findings,
            self.bar,
        );
        scan.projected = projected;
        pool::run(&scan, scan.files(), threads.get())?;
        let statistics = self
            .exports
            .iter()
            .zip(scan.totals())
            .map(|(export, totals)| ExportRead {
                export_arn: export.summary.export_arn.clone(),
                kind: export.kind.to_string(),
                format: export.format.name().to_owned(),
                files: export.files.len() as u64,
                records: totals.records.load(Ordering::Relaxed),
                stored_bytes: totals.stored_bytes.load(Ordering::Relaxed),
                plain_bytes: totals.plain_bytes.load(Ordering::Relaxed),
            });
        let statistics: Vec<ExportRead> = statistics.collect();
        drop(scan);
        self.bar.set_message("comparing");
        let differences = compare::compare_by(
            self.key.is_some(),
            &self.exports,
            self.law,
            &spill,
            threads,
            self.options.differences_max,
            &self.findings,
        )?;
        self.note_undecided(&differences)?;
        let comparison = match self.law {
            Some(law) => Some(self.comparison(law, &differences)?),
            None => None,
        };
        let full = self
            .exports
            .iter()
            .any(|export| !export.kind.is_incremental());
        if self.key.is_none() && full && self.options.key.is_none() {
            self.notes.push(
                "a full export does not contain its key: give it by --key HASH[,RANGE] to find keys that occur twice, and \
                 to distinguish changed items from new ones"
                    .to_owned(),
            );
        }
        let remarks = self.findings.take_remarks();
        self.notes.extend(remarks.notes);
        let (finding_counts, findings) = self.findings.finish();
        let holds = comparison.as_ref().is_none_or(|one| one.holds);
        let exports = self.locations.into_iter().zip(statistics);
        Ok(Report {
            sound: finding_counts.is_empty() && holds && !remarks.is_incomplete,
            exports: exports
                .map(|(place, read)| ExportReport {
                    place,
                    read: Some(read),
                })
                .collect(),
            key: self.key.map(|key| key.iter().map(str::to_owned).collect()),
            finding_counts,
            findings,
            comparison,
            notes: self.notes,
        })
    }

    /// Finds the exports whose images lack the key, and gives up the checks that need it.
    fn projected(&mut self) -> Result<Vec<usize>, CommandError> {
        let mut projected = Vec::new();
        let Some(key) = self.key.clone() else {
            return Ok(projected);
        };
        let names = key.iter().collect::<Vec<_>>().join(",");
        for (number, (export, place)) in self.exports.iter().zip(&self.locations).enumerate() {
            if !keys::is_projected(export, &key)? {
                continue;
            }
            projected.push(number);
            let cause = format!(
                "no item of {place} has the key {names:?}, as after a ProjectionExpression without it"
            );
            if export.kind.is_incremental() {
                self.findings.note(cause);
                continue;
            }
            self.key = None;
            let consequence = if self.options.incrementals.is_empty() {
                "keys that occur twice cannot be found; correct --key or leave it out"
            } else {
                self.law = None;
                "incremental exports cannot be applied to it"
            };
            self.findings.unverified(&format!("{cause}: {consequence}"));
        }
        Ok(projected)
    }

    /// Notes what the comparison could not decide.
    fn note_undecided(&self, differences: &Differences) -> Result<(), CommandError> {
        let Differences {
            repeated,
            uncompared,
            undecided,
            ..
        } = *differences;
        if repeated > 0 {
            self.findings.note(format!(
                "items that equal an earlier one: {repeated}. That is right only if a ProjectionExpression left out the key; \
                 otherwise --key reports them as duplicates"
            ));
        }
        if uncompared > 0 {
            self.findings.unverified(&format!(
                "{uncompared} equal items are too many to compare without a key"
            ));
        }
        let first = differences.undecided_first.into_iter().collect();
        for example in lookup::describe_differences(&self.exports, self.key.as_ref(), &first)? {
            self.findings.unverified(&format!(
                "items that vanish without a record: {undecided}, such as {}. They are lost, or were created where periods \
                 overlap and then deleted; periods that adjoin exactly would show which",
                example.key
            ));
        }
        Ok(())
    }

    fn comparison(
        &self,
        law: Relation,
        differences: &Differences,
    ) -> Result<Comparison, CommandError> {
        let between = self.exports.len().saturating_sub(2);
        let law = match (law, between) {
            (Relation::LaterFull, 0) => "both full exports hold the same items".to_owned(),
            (Relation::LaterFull, 1) => {
                "the first full export with the incremental one applied equals the last one"
                    .to_owned()
            }
            (Relation::LaterFull, _) => format!(
                "the first full export with {between} incremental ones applied equals the last one"
            ),
            (Relation::Composed(View::NewAndOldImages), _) => {
                "the incremental exports add up to the last one".to_owned()
            }
            (Relation::Composed(View::NewImage), _) => {
                "the incremental exports do not contradict the last one".to_owned()
            }
        };
        Ok(Comparison {
            law,
            holds: differences.counts.is_empty()
                && differences.undecided + differences.uncompared == 0,
            difference_counts: differences.counts.clone(),
            differences: lookup::describe_differences(
                &self.exports,
                self.key.as_ref(),
                &differences.kept,
            )?,
        })
    }
}

/// The report for the case that some export's manifests are unusable.
fn unreadable(locations: Vec<String>, findings: Findings) -> Report {
    let (finding_counts, findings) = findings.finish();
    Report {
        sound: false,
        exports: locations
            .into_iter()
            .map(|place| ExportReport { place, read: None })
            .collect(),
        key: None,
        finding_counts,
        findings,
        comparison: None,
        notes: vec!["without manifests that can be used no data file was read".to_owned()],
    }
}

/// Puts the exports between the first and the last one into the order of their periods.
fn sort_by_period(exports: &mut [Export], locations: &mut [String]) {
    let last = exports.len().saturating_sub(1);
    let mut pairs: Vec<(Export, String)> = exports
        .iter()
        .cloned()
        .zip(locations.iter().cloned())
        .collect();
    if let Some(between) = pairs.get_mut(1..last) {
        between.sort_by_key(|(export, _)| export.kind.ends());
    }
    for ((export, place), (target, target_place)) in
        pairs.into_iter().zip(exports.iter_mut().zip(locations))
    {
        *target = export;
        *target_place = place;
    }
}

/// Checks that the periods cover the time from the first export to the last without a gap. Returns notes for the report.
fn check_periods(exports: &[Export], law: Relation) -> Result<Vec<String>, CommandError> {
    let mut notes = Vec::new();
    let (Some(first), Some(last)) = (exports.first(), exports.last()) else {
        return Ok(notes);
    };
    let between = exports.get(1..exports.len() - 1).unwrap_or_default();
    if law == Relation::LaterFull && between.is_empty() {
        if first.kind.ends() != last.kind.ends() {
            notes.push(format!(
                "the exports are of {} and of {}: what was written between them makes them differ",
                first.kind.ends(),
                last.kind.ends()
            ));
        }
        return Ok(notes);
    }
    let mut reached = first.kind.ends();
    for (export, join) in between
        .iter()
        .zip(overlap::joins(exports).into_iter().skip(1))
    {
        let ExportKind::Incremental { from, to, .. } = export.kind else {
            continue;
        };
        match join {
            Join::Adjoins => {}
            Join::Overlaps => notes.push(format!("periods overlap from {from} to {reached}: the old images of {from} are not compared")),
            Join::Redundant => {
                notes.push(format!("other exports cover {from} to {to}: the export of that period is checked, but not applied"));
                continue;
            }
        }
        if from.0 > reached.0.saturating_add(TOLERANCE_US) {
            return Err(gap(reached, from));
        }
        reached = reached.max(to);
    }
    let end = last.kind.ends();
    if (end.0 - reached.0).abs() > TOLERANCE_US {
        return Err(if end > reached {
            gap(reached, end)
        } else {
            CommandError(format!(
                "the incremental exports end at {reached}, after the last export, which is of {end}: leave out what is \
                 later"
            ))
        });
    }
    if end != reached {
        notes.push(format!(
            "the incremental exports end at {reached}, and the last export is of {end}: what was written in this \
             second may differ"
        ));
    }
    if let (
        Relation::Composed(_),
        ExportKind::Incremental { from, .. },
        ExportKind::Incremental { from: whole, .. },
    ) = (law, first.kind, last.kind)
        && from != whole
    {
        return Err(CommandError(format!(
            "the first export begins at {from}, and the last one at {whole}: they must begin at the same instant"
        )));
    }
    let of_one_table = exports
        .iter()
        .all(|export| export.summary.table_id == first.summary.table_id);
    if !of_one_table {
        notes.push("the exports are not all of the same table".to_owned());
    }
    Ok(notes)
}

fn gap(
    from: lookback_formats::manifest::ManifestTime,
    to: lookback_formats::manifest::ManifestTime,
) -> CommandError {
    CommandError(format!(
        "no export covers {from} to {to}: give the incremental export of that period by --incremental"
    ))
}

/// The first of these locations that has an export, narrowed to the export's folder.
fn located(
    name: &str,
    locations: Vec<ExportLocation>,
    runtime: &Handle,
) -> Result<Objects, CommandError> {
    for place in locations {
        let mut objects = Objects {
            place,
            runtime: runtime.clone(),
        };
        if let Some(folder) = locate::find(&objects, name)? {
            objects.place.folder = folder;
            return Ok(objects);
        }
    }
    Err(locate::not_found(name))
}
