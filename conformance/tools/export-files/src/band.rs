//! Classifies the keys in which a restored table differs from a full export of the same instant.
//!
//! A restore may read each item at any instant of an allowed time window, the *band*. Suppose that a key has `v1` in
//! the export of 12:00:00 and `v2` in the restored table. The difference is:
//!
//! - *explained* if the source table had `v2` at some sampled instant of the window;
//! - *undecided* if not, but the key was written within the window, so that it may have had `v2` between two samples;
//! - a *violation* if the key was last written before the window.
//!
//! Incremental exports show the source table's state at the sample instants, in and around the window. Because an
//! export period lasts at least 15 minutes, the periods cannot run from one sample instant to the next: they all share
//! one end, the base time, and have a sample instant at the other.
//!
//! A change that is undone within a period may leave no record (EXPORT-INCR-015, -018). So a difference without a
//! record is only a violation if the table shows no sign of such changes.
//!
//! Records are compared by digest: `old` and `new` are the digests of a record's images, `spot` is the record's
//! position, and `spot.export` is the index of its input.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use indicatif::ProgressBar;
use lookback_command::CommandError;
use lookback_formats::manifest::{ExportKind, View};
use lookback_formats::verify::Digest;
use tokio::runtime::Handle;

use crate::compared_inputs::ComparedInputs;
use crate::finding::Findings;
use crate::inputs::Loader;
use crate::lookup::{self, Difference};
use crate::scan::Scan;
use crate::spill::RecordDigests;
use crate::tally::{Expiry, Tally};
use crate::{Extras, Options, Verified};

/// The index of the first incremental export among the compared inputs. The full export is 0 and the table is 1.
const FIRST_INCREMENTAL: u16 = 2;

/// The time window in which a restore may read items, and the incremental exports that sample the table around it.
/// Instants are microseconds since the Unix epoch.
#[derive(Clone, Debug)]
pub struct RestoreWindow {
    /// The instants at which the restore may have read an item. Both ends must be among the instants in `samples`.
    pub instants_us: RangeInclusive<i64>,
    /// The start or end time that all export periods share.
    pub base_us: i64,
    /// The sample instants, each with the location of the incremental export between it and `base_us`.
    pub samples: Vec<(i64, String)>,
}

/// Optional rules that make more keys undecided.
#[derive(Debug, Default)]
pub struct Refinements {
    /// A narrower window for counting a key as explained. A key that only the rest of the window explains is undecided.
    pub proving_us: Option<RangeInclusive<i64>>,
    /// The table's time to live. A missing item whose expiry time has passed is undecided.
    pub expiry: Option<Expiry>,
}

/// The differing keys, counted by classification.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct DifferenceClassification {
    /// Keys whose restored state is one that the table had within the allowed time window.
    pub explained: u64,
    /// Keys that may have had the restored state between two sample instants.
    pub undecided: u64,
    /// Keys whose restored state is wrong: no write within the allowed time window can explain it.
    pub violations: u64,
    /// How many of the violations are inferred only from the absence of a change record.
    pub unrecorded: u64,
    /// The first violations, or else the first undecided keys.
    pub examples: Vec<Difference>,
    /// How many of the undecided keys are explained outside [`Refinements::proving_us`].
    pub explained_outside: u64,
    /// How many of the undecided keys are missing items that have expired by [`Refinements::expiry`].
    pub expired: u64,
}

/// Provisional counts. Keys without a change record are classified at the end, from evidence across the whole table.
#[derive(Default)]
struct Tallies {
    explained: Tally,
    undecided: Tally,
    explained_outside: u64,
    violations: Tally,
    /// Keys without a change record whose item should not exist.
    unrecorded_absent: Tally,
    /// Keys without a change record whose item should exist.
    unrecorded_present: Tally,
    /// Keys without a change record whose item only the full export has. That export also reads within a time window,
    /// and may have caught a short-lived item.
    unrecorded_missing: Tally,
    /// Whether any key has a change record in a shorter period but none in a longer one that contains it.
    has_lost_records: bool,
    /// Whether items may have been created and deleted between two sample instants.
    may_hide_items: bool,
    /// Whether a change to an existing item was undone and lost its record.
    may_hide_changes: bool,
}

struct Classifier<'j> {
    window: &'j RestoreWindow,
    /// The indexes of the exports whose sample instants are within the allowed window, shortest period first.
    exports_in_window: Vec<u16>,
    /// The exports whose sample instants are within [`Refinements::proving_us`]; by default, all of
    /// `exports_in_window`.
    proving_exports: Vec<u16>,
    examples_max: usize,
    has_expiry: bool,
    tallies: Tallies,
}

impl Verified {
    /// Classifies the differences between a full export and a table, which [`Extras::keeps_differences`] has kept. This
    /// blocks.
    ///
    /// # Errors
    /// An incremental export cannot be read or verified, is damaged, or is of another period.
    pub fn classify_differences(
        self,
        window: RestoreWindow,
        options: &Options,
        extras: &Extras,
        runtime: &Handle,
    ) -> Result<DifferenceClassification, CommandError> {
        self.classify_refined(window, Refinements::default(), options, extras, runtime)
    }

    /// As [`Self::classify_differences`], with refinements.
    pub fn classify_refined(
        self,
        mut window: RestoreWindow,
        refinements: Refinements,
        options: &Options,
        extras: &Extras,
        runtime: &Handle,
    ) -> Result<DifferenceClassification, CommandError> {
        let (Some(differing), Some(table), [_]) =
            (&self.differing, &self.inputs.last_table, self.inputs.exports.as_slice())
        else {
            return Err(CommandError("only the differences between one export and a table can be judged".to_owned()));
        };
        window.samples.sort_by_key(|(sample_us, _)| sample_us.abs_diff(window.base_us));
        let (findings, bar, key) = (Findings::new(1), ProgressBar::hidden(), Some(&table.scan.key));
        let loader = Loader { options, extras, runtime, findings: &findings };
        let mut exports = Vec::new();
        for (sample_us, location) in &window.samples {
            let period = (window.base_us.min(*sample_us), window.base_us.max(*sample_us));
            let export = loader.load_single(location)?.filter(|export| {
                matches!(export.kind, ExportKind::Incremental { from, to, view: View::NewAndOldImages } if (from.0, to.0) == period)
            });
            exports.push(
                export.ok_or_else(|| {
                    CommandError(format!("{location} is not the incremental export that was requested"))
                })?,
            );
        }
        let mut scan = Scan::new(&exports, key, differing, &findings, &bar).for_comparison(FIRST_INCREMENTAL, extras);
        scan.stores_write_times = true;
        scan.run(options.threads.get())?;
        let remarks = findings.take_remarks();
        if let Some(finding) = findings.finish().1.first() {
            return Err(CommandError(format!("{} is damaged ({})", finding.object, finding.check.name())));
        }
        if remarks.is_incomplete {
            return Err(CommandError(Vec::from_iter(remarks.notes).join("; ")));
        }
        let exports_in = |instants_us: &RangeInclusive<i64>| {
            let numbered = (FIRST_INCREMENTAL..).zip(&window.samples);
            let within = numbered.filter(|(_, (sample_us, _))| instants_us.contains(sample_us));
            within.map(|(number, _)| number).collect()
        };
        let proving_us = refinements.proving_us.as_ref();
        let mut classifier = Classifier {
            window: &window,
            exports_in_window: exports_in(&window.instants_us),
            proving_exports: exports_in(proving_us.unwrap_or(&window.instants_us)),
            examples_max: options.differences_max,
            has_expiry: refinements.expiry.is_some(),
            tallies: Tallies::default(),
        };
        differing.for_each_key(&mut |records| {
            classifier.classify_key(records);
            Ok(())
        })?;
        let expiry = refinements.expiry.as_ref();
        classifier.tallies.finish(&self.inputs, expiry, options)
    }

    /// Classifies the differences between exports and a table if no write may explain them: each is a violation, unless
    /// it is a missing item that has expired. This blocks.
    ///
    /// # Errors
    /// A data file or the table cannot be read.
    pub fn classify_without_window(
        self,
        expiry: Option<&Expiry>,
        options: &Options,
    ) -> Result<DifferenceClassification, CommandError> {
        let (Some(differing), Some((table_index, _))) = (&self.differing, self.inputs.tables().last()) else {
            return Err(CommandError("only the differences from a table can be judged".to_owned()));
        };
        let mut tallies = Tallies::default();
        differing.for_each_key(&mut |records| {
            let expected = records.iter().find(|it| it.spot.export != table_index);
            let found = records.iter().find(|it| it.spot.export == table_index);
            let violations = &mut tallies.violations;
            match expected.filter(|_| found.is_none() && expiry.is_some()) {
                Some(missing) => violations.unless_expired.insert(missing.spot),
                None => violations.add(expected, found, options.differences_max),
            }
            Ok(())
        })?;
        tallies.finish(&self.inputs, expiry, options)
    }
}

impl Classifier<'_> {
    /// The item's state at the shared end of the periods, and at the sample instant of this record's export.
    fn base_and_sample_states(&self, change: &RecordDigests) -> (Option<Digest>, Option<Digest>) {
        if self.window.base_us < *self.window.instants_us.start() {
            (change.old, change.new)
        } else {
            (change.new, change.old)
        }
    }

    /// Counts one key in its class. `records` has the key's records from the full export, the table and the incremental
    /// exports.
    fn classify_key(&mut self, records: &[RecordDigests]) {
        let record = |input_index: u16| records.iter().find(|record| record.spot.export == input_index);
        let (exported, restored) = (record(0), record(1));
        let first_record = records.iter().find(|record| record.spot.export >= FIRST_INCREMENTAL);
        let base_state =
            first_record.map_or(exported.and_then(|it| it.new), |change| self.base_and_sample_states(change).0);
        let states_in = |exports: &[u16]| {
            BTreeSet::from_iter(exports.iter().map(|input_index| {
                record(*input_index).map_or(base_state, |change| self.base_and_sample_states(change).1)
            }))
        };
        let window_states = states_in(&self.exports_in_window);
        let restored_state = restored.and_then(|it| it.new);
        let is_proved = states_in(&self.proving_exports).contains(&restored_state);
        // With `Scan::stores_write_times`, `line` holds the time of the write instead of a line number.
        let mut last_writes_us =
            self.exports_in_window.iter().filter_map(|input_index| Some(record(*input_index)?.spot.line.cast_signed()));
        let is_written_in_window =
            window_states.len() > 1 || last_writes_us.any(|at_us| at_us >= *self.window.instants_us.start());
        // A longer period covers every write of a shorter one.
        let end = FIRST_INCREMENTAL + self.window.samples.len() as u16;
        let has_lost_record = first_record.is_some_and(|first_record| {
            (first_record.spot.export..end).any(|input_index| record(input_index).is_none())
        });
        let tallies = &mut self.tallies;
        tallies.has_lost_records |= has_lost_record;
        tallies.may_hide_items |= is_written_in_window || has_lost_record;
        tallies.may_hide_changes |= has_lost_record && base_state.is_some();

        if exported.is_none() && restored.is_none() {
            return;
        }
        let expirable = exported.filter(|_| restored.is_none() && self.has_expiry);
        // The exported item has the right expiry time only if the source table had that same item within the window.
        let is_expiry_unknown = expirable.is_some_and(|it| !window_states.contains(&it.new));
        let is_excused = window_states.contains(&restored_state) || is_written_in_window;
        let tally = if is_proved {
            &mut tallies.explained
        } else if window_states.contains(&restored_state) {
            tallies.explained_outside += 1;
            &mut tallies.undecided
        } else if is_written_in_window || is_expiry_unknown {
            &mut tallies.undecided
        } else if self.exports_in_window.last().is_some_and(|input_index| record(*input_index).is_some()) {
            // The longest period covers the whole window, and its record shows that the last write precedes the window.
            &mut tallies.violations
        } else if first_record.is_none() && restored.is_none() {
            &mut tallies.unrecorded_missing
        } else if base_state.is_some() {
            &mut tallies.unrecorded_present
        } else {
            &mut tallies.unrecorded_absent
        };
        match expirable.filter(|_| !is_excused && !is_expiry_unknown) {
            Some(missing) => tally.unless_expired.insert(missing.spot),
            None => tally.add(exported, restored, self.examples_max),
        }
    }
}

impl Tallies {
    /// Classifies the missing items that may have expired and the keys without a change record, and describes the
    /// examples.
    fn finish(
        mut self,
        inputs: &ComparedInputs,
        expiry: Option<&Expiry>,
        options: &Options,
    ) -> Result<DifferenceClassification, CommandError> {
        let mut expired = Tally::default();
        if let Some(expiry) = expiry {
            for tally in [
                &mut self.violations,
                &mut self.unrecorded_absent,
                &mut self.unrecorded_missing,
                &mut self.unrecorded_present,
            ] {
                tally.separate_expired(&mut expired, expiry, inputs, options.differences_max)?;
            }
        }
        let (recorded_violations, expired_count) = (self.violations.count, expired.count);
        for (tally, is_undecided) in [
            (self.unrecorded_absent, self.may_hide_items),
            (self.unrecorded_missing, self.has_lost_records),
            (self.unrecorded_present, self.may_hide_changes),
            (expired, true),
        ] {
            match is_undecided {
                true => self.undecided.absorb(tally),
                false => self.violations.absorb(tally),
            }
        }
        let shown = match self.violations.count {
            0 => &self.undecided,
            _ => &self.violations,
        };
        let examples = shown.examples.iter().copied().take(options.differences_max);
        let key = inputs.last_table.as_ref().map(|table| &table.scan.key);
        Ok(DifferenceClassification {
            explained: self.explained.count,
            undecided: self.undecided.count,
            violations: self.violations.count,
            unrecorded: self.violations.count - recorded_violations,
            explained_outside: self.explained_outside,
            expired: expired_count,
            examples: lookup::describe(inputs, key, &examples.collect())?,
        })
    }
}
