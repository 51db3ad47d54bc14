//! Reads and compares the inputs (exports and live tables), and assembles the report.

use std::num::NonZero;
use std::sync::atomic::Ordering;

use indicatif::ProgressBar;
use lookback_command::CommandError;
use lookback_formats::laws::KeyNames;

use super::{Extras, Options, Verified};
use crate::compare::{self, ComparisonSetup, DifferenceKind, Differences, Relation};
use crate::compared_inputs::ComparedInputs;
use crate::finding::Findings;
use crate::invariant::Invariant;
use crate::parts::ShardResults;
use crate::repair::{RepairFile, RepairedSide};
use crate::report::{Circumstances, Comparison, ExportRead, ExportReport, Report};
use crate::scan::Scan;
use crate::spill::Spill;
use crate::{keys, lookup};

/// How many threads sort when a table is compared. The Scan takes far longer, and more threads need more memory.
const TABLE_SORT_THREADS: NonZero<usize> = NonZero::<usize>::MIN.saturating_add(1);

/// A verification whose manifests have been loaded.
pub struct Run<'r> {
    pub options: &'r Options,
    /// Further options: the shard, the folder in which sharded jobs save their results (`parts`), and the repair file.
    pub extras: &'r Extras,
    pub inputs: ComparedInputs,
    pub key: Option<KeyNames>,
    /// The invariant to check between the inputs. `None` if each is only validated on its own.
    pub relation: Option<Relation>,
    /// Why the exports are not known to hold their whole table, if a repair is to be written.
    pub repair_doubt: Option<String>,
    pub notes: Vec<String>,
    pub findings: Findings,
    pub progress_bar: &'r ProgressBar,
}

impl Run<'_> {
    /// Reads all inputs concurrently, adds the digests of their records to `spill`, and returns the statistics of each.
    fn read<const N: usize>(&mut self, spill: &Spill<N>) -> Result<Vec<ExportReport>, CommandError> {
        let projected = self.find_projected_exports()?;
        let (options, extras, inputs) = (self.options, self.extras, &self.inputs);
        let mut scan = Scan::new(&inputs.exports, self.key.as_ref(), spill, &self.findings, self.progress_bar)
            .for_comparison(inputs.first_export_index(), extras);
        scan.projected = projected;
        // `stores_part` is `Some` in a sharded job, which saves its digests, and `None` in the final run, which loads
        // them.
        let saved_results_folder = extras.parts.as_deref().filter(|_| extras.stores_part().is_none());
        // One job per live table, and one (`None`) for all exports. A final run loads the saved digests instead.
        let read_jobs = inputs.tables().map(Some).chain([None]).filter(|_| saved_results_folder.is_none());
        extras.cancel.in_parallel(read_jobs, |table| match table {
            Some((input_index, table)) => table.read_into(spill, input_index, options.temp_dir.as_deref(), extras),
            None => scan.run(options.threads.get()),
        })?;
        let reports = inputs.exports.iter().zip(scan.totals()).map(|(export, totals)| ExportReport {
            place: export.location(),
            read: Some(ExportRead {
                export_arn: export.summary.export_arn.clone(),
                kind: if export.is_bare() {
                    "full export at an unknown time".to_owned()
                } else {
                    export.kind.to_string()
                },
                format: export.format.name().to_owned(),
                files: export.files.len() as u64,
                records: totals.records.load(Ordering::Relaxed),
                stored_bytes: totals.stored_bytes.load(Ordering::Relaxed),
                plain_bytes: totals.plain_bytes.load(Ordering::Relaxed),
            }),
        });
        let mut reports: Vec<ExportReport> = reports.collect();
        for (input_index, table) in inputs.tables() {
            let read = ExportRead {
                export_arn: table.scan.arn.clone(),
                kind: "table".to_owned(),
                records: table.scan.items_read.load(Ordering::Relaxed),
                ..ExportRead::default()
            };
            let (place, read) = (table.scan.location(), Some(read));
            reports.insert(usize::from(input_index), ExportReport { place, read });
        }
        if let Some(folder) = saved_results_folder {
            let shard_results = ShardResults { folder, inputs, key: self.key.as_ref(), spill };
            shard_results.load_all(&mut reports, &self.findings)?;
        }
        Ok(reports)
    }

    /// Ends a sharded job by saving its digests for the final run. Nothing is saved if a defect was found or some data
    /// could not be verified, so that the final run cannot pass.
    fn save_shard_result<const N: usize>(
        self,
        folder: &std::path::Path,
        spill: &Spill<N>,
        exports: Vec<ExportReport>,
    ) -> Result<Verified, CommandError> {
        let collected_notes = self.findings.take_remarks();
        let (finding_counts, findings) = self.findings.finish();
        let (sound, shard) = (finding_counts.is_empty() && !collected_notes.is_incomplete, self.extras.shard);
        let mut notes = Vec::from_iter(collected_notes.notes);
        if sound {
            ShardResults { folder, inputs: &self.inputs, key: self.key.as_ref(), spill }.save(shard, &exports)?;
            notes.push(format!("part {shard} is stored, and nothing is compared yet: after all jobs, run the same command without --shard"));
        }
        let key = self.key.map(|key| key.iter().map(str::to_owned).collect());
        let report = Report { sound, exports, key, finding_counts, findings, comparison: None, notes };
        Ok(Verified { report, inputs: self.inputs, differing: None, keys: 0, circumstances: Circumstances::default() })
    }

    /// Reads and compares the inputs. `N` is the encoded size of one record's digests.
    pub fn execute<const N: usize>(mut self) -> Result<Verified, CommandError> {
        let folder = self.options.temp_dir.as_deref();
        let spill = Spill::<N>::new(folder);
        let exports = self.read(&spill)?;
        if let Some(folder) = self.extras.stores_part() {
            return self.save_shard_result(folder, &spill, exports);
        }
        self.progress_bar.set_message("comparing");
        let differing = (self.extras.keeps_differences || self.extras.repair.is_some()).then(|| Spill::new(folder));
        let setup = ComparisonSetup {
            inputs: &self.inputs,
            has_key: self.key.is_some(),
            relation: self.relation,
            differing: differing.as_ref(),
        };
        let threads = match self.inputs.tables().next() {
            Some(_) => self.options.threads.min(TABLE_SORT_THREADS),
            None => self.options.threads,
        };
        let differences =
            compare::compare_inputs(setup, &spill, threads, self.options.differences_max, &self.findings)?;
        self.note_undecided(&differences)?;
        let comparison = match self.relation {
            Some(relation) => Some(self.comparison(relation, &differences)?),
            None => None,
        };

        if self.key.is_none() && self.inputs.has_full_export() && self.options.key.is_none() {
            self.notes.push(
                "a full export does not contain its key: give it by --key HASH[,RANGE] to find keys that occur twice, and \
                 to distinguish changed items from new ones"
                    .to_owned(),
            );
        }
        let collected_notes = self.findings.take_remarks();
        self.notes.extend(collected_notes.notes);
        let (finding_counts, findings) = self.findings.finish();
        let holds = comparison.as_ref().is_none_or(|comparison| comparison.holds);
        let is_intact = finding_counts.is_empty() && !collected_notes.is_incomplete;
        if let (Some(path), Some(differing)) = (&self.extras.repair, &differing) {
            // A record that could not be read would turn into the deletion of a good item.
            let is_safe = is_intact && !differences.counts.contains_key(&DifferenceKind::OldImage);
            let file = || RepairFile::create(path, self.repair_doubt.as_deref());
            self.notes.push(match self.key.as_ref().filter(|_| is_safe) {
                Some(key) if self.extras.repair_overwrites => file()?.write(&self.inputs, key, differing)?,
                Some(key) => {
                    let side = RepairedSide::new(&self.inputs, key, folder)?;
                    file()?.write_conditional(side, differing)?
                }
                None => format!("{} was NOT written: the exports are damaged or not fully verified", path.display()),
            });
        }
        let report = Report {
            sound: is_intact && holds,
            exports,
            key: self.key.map(|key| key.iter().map(str::to_owned).collect()),
            finding_counts,
            findings,
            comparison,
            notes: self.notes,
        };
        let are_times_different = matches!(
            self.inputs.exports.as_slice(),
            [first, last] if [first, last].iter().all(|it| !it.kind.is_incremental() && !it.is_bare())
                && first.kind.ends() != last.kind.ends()
        );
        Ok(Verified {
            report,
            circumstances: Circumstances { is_intact, are_times_different },
            inputs: self.inputs,
            differing,
            keys: differences.keys,
        })
    }

    /// Finds the exports from which a ProjectionExpression removed the key attributes. If one is a full export, the
    /// checks that need the key are disabled and the verification cannot pass; in a comparison with a live table, that
    /// is an error.
    fn find_projected_exports(&mut self) -> Result<Vec<usize>, CommandError> {
        let mut projected = Vec::new();
        let Some(key) = self.key.clone() else {
            return Ok(projected);
        };
        let names = key.iter().collect::<Vec<_>>().join(",");
        for (export_index, export) in self.inputs.exports.iter().enumerate() {
            let location = export.location();
            if !keys::is_projected(export, &key)? {
                continue;
            }
            projected.push(export_index);
            let cause =
                format!("no item of {location} has the key {names:?}, as after a ProjectionExpression without it");
            if export.kind.is_incremental() {
                self.findings.note(cause);
                continue;
            }
            if self.inputs.has_table() {
                return Err(CommandError(format!("{cause}; compare the table with an export that has its key")));
            }
            self.key = None;
            let consequence = if !self.inputs.has_incremental_export() {
                "keys that occur twice cannot be found; correct --key or leave it out"
            } else {
                self.relation = None;
                "incremental exports cannot be applied to it"
            };
            self.findings.unverified(&format!("{cause}: {consequence}"));
        }
        Ok(projected)
    }

    /// Adds a note to the report for each kind of item that the comparison could neither accept nor report as a
    /// difference. Uncompared and undecided items also keep the verification from passing; repeated items do not.
    fn note_undecided(&self, differences: &Differences) -> Result<(), CommandError> {
        let (repeated, uncompared) = (differences.repeated, differences.uncompared);
        let undecided = differences.undecided;
        if repeated > 0 {
            self.findings.note(format!(
                "items that equal an earlier one: {repeated}. That is right only if a ProjectionExpression left out the key; \
                 otherwise --key reports them as duplicates"
            ));
        }
        if differences.unread > 0 {
            self.findings.unverified(&format!(
                "keys that could not be compared, because their records may be among those that cannot be read: {}",
                differences.unread
            ));
        }
        if uncompared > 0 {
            self.findings.unverified(&format!("{uncompared} equal items are too many to compare without a key"));
        }
        let first_undecided = differences.undecided_first.into_iter().collect();
        for example in lookup::describe(&self.inputs, self.key.as_ref(), &first_undecided)? {
            self.findings.unverified(&format!(
                "items that vanish without a record: {undecided}, such as {}. They are lost, or were created where periods \
                 overlap and then deleted; periods that adjoin exactly would show which",
                example.key
            ));
        }
        Ok(())
    }

    /// The comparison section of the report: the invariant in words, and the differences that violate it.
    fn comparison(&self, relation: Relation, differences: &Differences) -> Result<Comparison, CommandError> {
        Ok(Comparison {
            law: Invariant::of(relation, &self.inputs).statement(),
            negation: Invariant::of(relation, &self.inputs).negation(),
            holds: differences.counts.is_empty()
                && differences.undecided + differences.uncompared == 0
                && self.findings.unread().is_empty(),
            difference_counts: differences.counts.clone(),
            differences: lookup::describe(&self.inputs, self.key.as_ref(), &differences.kept)?,
        })
    }
}
