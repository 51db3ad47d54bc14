//! The invariant: whatever should be recoverable is recovered and compared.
//!
//! It follows from the state alone, so no list of operations can forget what an event might have damaged. Every table and every
//! backup is checked. Instants and the files of exports pile up, so each check takes the latest and a sample of the others.

use lookback_cases::case::ExportStep;
use lookback_cases::program::Action;
use lookback_traffic::rng::SeededRng;
use serde_json::json;

use crate::operation::{Export, Name, Number, Operation, Scope, Source};
use crate::state::{BAND_S, DAY_S, INSTANT_S, PERIOD_S_MIN};
use crate::step::{define, files_of, full_name, merged, pages, variable};
use crate::{Feature, Known, Machine, Path};

/// Shorter than the 90 days for which an export is described.
const EXPORT_AGE_S_MAX: i64 = 80 * DAY_S;
pub(super) const GLOBAL_INDEXES: [&str; 2] = ["index", "index2"];
pub(super) const LOCAL_INDEX: &str = "local";

impl Machine {
    pub(super) fn check_invariant(&mut self, seed: u64, instant_count: usize) {
        let rng = &mut SeededRng::new(seed, 0);
        self.seed = seed;
        self.await_jobs();
        let names = Vec::from_iter(self.state.names.keys().copied());
        let has_past = names.iter().any(|it| self.state.recovery(it).is_some());
        if has_past {
            self.end_period();
        }
        self.check_settings(false);
        self.check_tables();
        for name in &names {
            // A table that has had few states has few to lose.
            let states = self
                .instants(name, INSTANT_S)
                .chunk_by(|one, other| one.1 == other.1)
                .count();
            self.check_past(rng, name, instant_count.min((states + 1) / 3));
        }
        for number in self.state.existing_backups() {
            let overrides = self.any_overrides(rng);
            self.recover(Operation::Restore(Source::Backup(number), None, overrides));
        }
        self.check_listing(rng);
        self.describe_recoveries();
        // After the new exports, which may have damaged them.
        let earlier = Vec::from_iter(0..self.state.exports.len().saturating_sub(1));
        for number in rng.sample(earlier, instant_count) {
            if self.is_described(number) {
                self.read_export(number);
            }
        }
        if has_past && self.state.can_wait(BAND_S) {
            self.save_instant();
            self.wait(BAND_S);
        }
    }

    /// Makes the last writes restorable, with an instant after them that can end the period of an incremental export.
    /// If time is short, the instant is only far enough from the writes for a restore.
    pub(super) fn end_period(&mut self) {
        let period_s = BAND_S + i64::from(self.has(Feature::IncrementalExports)) * PERIOD_S_MIN;
        let wait_s = match self.state.can_wait(period_s + self.state.lag_s()) {
            true => period_s,
            false if self.state.can_wait(2 * INSTANT_S) => INSTANT_S,
            false => return,
        };
        self.wait(wait_s);
        self.save_instant();
        if !self.attempt(&Operation::AwaitRestorable) {
            self.wait(INSTANT_S);
        }
    }

    /// Starts a job if that is possible, and compares its result.
    fn recover(&mut self, job: Operation) -> bool {
        let has_started = self.attempt(&job);
        self.await_jobs();
        has_started
    }

    pub(super) fn is_described(&self, export: Number) -> bool {
        let export = self.state.exports.get(export);
        export.is_some_and(|it| self.state.now.s_max - it.created.s_max < EXPORT_AGE_S_MAX)
    }

    pub(super) fn check_table(&mut self, name: Name, subject: &str, clause: &'static str) {
        self.state.pass(0, 0);
        let table = self.state.existing(name);
        let (definition, contents) = (table.shape.definition.clone(), table.history.present());
        let is_quiet = table
            .history
            .around(self.state.now.s_min, BAND_S)
            .is_certain();
        self.about(subject, clause);
        self.read_table(&full_name(name), &definition, &contents, is_quiet);
    }

    pub(super) fn check_tables(&mut self) {
        for name in Vec::from_iter(self.state.names.keys().copied()) {
            self.check_table(name, "live table", "ITEM-024");
        }
    }

    /// A backup that no listing has is lost to its user. `None` if there is nothing to list.
    pub(super) fn check_listing(&mut self, rng: &mut SeededRng) -> Option<()> {
        let table_of = |number: &Number| {
            let backup = self.state.backups.get(*number).known("a backup");
            (!backup.is_system).then_some(backup.snapshot.table)
        };
        let backups = self.state.existing_backups();
        let table = table_of(&rng.choose(&backups)?)?;
        let name = self.state.tables.get(table).known("a table").name;
        // Tables of one name may or may not share a listing (SURVIVAL-003).
        (self.state.tables.iter().rposition(|it| it.name == name) == Some(table)).then_some(())?;
        let listed = backups.iter().filter(|it| table_of(it) == Some(table));
        let listed =
            Vec::from_iter(listed.map(|it| json!({ "BackupArn": variable("backup", *it) })));
        self.about("listing of backups", "LIST-BACKUPS-001");
        let until = (rng.below(4) == 0).then(|| {
            let number = self.next_number();
            self.push(define(
                "until",
                number,
                json!({ "$add": ["${now}", DAY_S] }),
            ));
            variable("until", number)
        });
        let optional = json!({
            "Limit": (rng.below(4) > 0).then_some(listed.len().div_ceil(2)),
            "BackupType": rng.pick(None, &[None, Some("USER"), Some("ALL")]),
            "TimeRangeUpperBound": until,
        });
        let input = merged(json!({ "TableName": full_name(name) }), optional);
        let paging = [
            "/BackupSummaries",
            "/LastEvaluatedBackupArn",
            "ExclusiveStartBackupArn",
        ];
        let pattern = json!({ "$contains": listed });
        self.push(pages("ListBackups", input, paging, Some(pattern)));
        Some(())
    }

    /// The earliest instants come first, because each job brings them closer to the end of the window.
    pub(super) fn check_past(&mut self, rng: &mut SeededRng, name: Name, count: usize) {
        let Some(recovery) = self.state.recovery(name) else {
            return;
        };
        // On a real clock, writes may have followed the last instant, or there may be none.
        let (last, is_real) = (
            recovery.instants.last().copied(),
            self.state.wait_s_left.is_some(),
        );
        if self.has(Feature::PointInTime) {
            let earlier = self.earlier_instants(rng, name, INSTANT_S, count);
            let mut sources = Vec::from_iter(
                earlier
                    .into_iter()
                    .chain(last)
                    .map(|it| Source::Instant(name, it)),
            );
            if rng.below(2) == 0 {
                sources.pop_if(|_| !is_real);
                sources.push(Source::Latest(name));
            }
            for source in sources {
                let overrides = self.any_overrides(rng);
                self.recover(Operation::Restore(source, None, overrides));
            }
        }
        if self.has(Feature::Exports) {
            let earlier = self.earlier_instants(rng, name, BAND_S, count.div_ceil(2));
            let latest = rng.pick(None, &[last.filter(|_| !is_real)]);
            for instant in earlier.into_iter().map(Some).chain([latest]) {
                let scope = instant.map_or(Scope::Present, Scope::Instant);
                self.recover(Operation::Export(self.any_export(rng, name, scope)));
            }
        }
        if self.has(Feature::IncrementalExports) {
            for export in self.periods(rng, name, count + 1) {
                let is_open_ended = self.has(Feature::OpenPeriods) && rng.chance_per_mille(400);
                let exports = [
                    Export {
                        is_open_ended,
                        ..export
                    },
                    export,
                ];
                if exports
                    .into_iter()
                    .any(|it| self.recover(Operation::Export(it)))
                {
                    let edges = rng.sample(self.instants_amid_writes(name), usize::MAX);
                    edges.into_iter().any(|it| self.export_in_parts(it));
                }
            }
        }
    }

    /// Exports the period of the latest export again, in two parts, if that is possible. Either may get the writes around the instant
    /// at which they meet, but together they have to equal the whole (CONSISTENCY-007).
    fn export_in_parts(&mut self, edge: Number) -> bool {
        let number = self.state.exports.len() - 1;
        let whole = self.state.export(number).request;
        let (
            Scope::Period {
                from,
                to,
                has_old_images: true,
            },
            None,
        ) = (whole.scope, whole.filter)
        else {
            return false;
        };
        let parts = [(from, edge), (edge, to)].map(|(from, to)| {
            self.state.period(whole.table, from, to)?;
            let scope = Scope::Period {
                from,
                to,
                has_old_images: true,
            };
            let part = Export {
                scope,
                is_open_ended: false,
                ..whole
            };
            self.state
                .records(part)
                .is_none()
                .then_some(Operation::Export(part))
        });
        let [Some(first), Some(second)] = parts else {
            return false;
        };
        if !(self.attempt(&first) && self.attempt(&second)) {
            return false;
        }
        self.await_jobs();
        let parts = [1, 2].map(|it| variable("records", number + it));
        self.about_path(
            Path::Incremental,
            "adjoining incremental exports",
            "CONSISTENCY-007",
        );
        self.origin.first_read = self.state.export(number).first_read;
        self.push(define("joined", number, json!({ "$compose": parts })));
        let changes = Some(variable("joined", number).into());
        self.compare(
            Action::Export(ExportStep {
                changes,
                ..files_of(number)
            }),
            false,
        );
        true
    }

    /// The recoverable instants of a table, each with the number of writes before and after the tolerance around it.
    fn instants(&self, name: Name, tolerance_s: i64) -> Vec<(Number, [usize; 2])> {
        let counted = (0..self.state.instants.len()).filter_map(|number| {
            let (at_s, history) = (
                self.state.recoverable(name, number)?.s_min,
                &self.state.table(name)?.history,
            );
            Some((
                number,
                [at_s - tolerance_s, at_s + tolerance_s - 1].map(|it| history.write_count(it)),
            ))
        });
        counted.collect()
    }

    fn instants_amid_writes(&self, name: Name) -> Vec<Number> {
        let instants = self.instants(name, 1).into_iter();
        instants
            .filter(|(_, [before, after])| before != after)
            .map(|it| it.0)
            .collect()
    }

    /// Instants at which the table was in different states, none of which is the latest. Those without a write nearby say most.
    pub(super) fn earlier_instants(
        &self,
        rng: &mut SeededRng,
        name: Name,
        tolerance_s: i64,
        count: usize,
    ) -> Vec<Number> {
        let instants = self.instants(name, tolerance_s);
        let states = instants
            .chunk_by(|one, other| one.1 == other.1)
            .rev()
            .skip(1);
        let states = Vec::from_iter(states.filter_map(|it| rng.choose(it)));
        let mut states = rng.sample(states, usize::MAX);
        states.sort_by_cached_key(|(_, [before, after])| {
            (before != after || *before == 0) && rng.below(5) > 0
        });
        let mut numbers = Vec::from_iter(states.into_iter().take(count).map(|it| it.0));
        numbers.sort_unstable();
        numbers
    }

    /// Incremental exports of different writes: the longest that ends last, and a sample of the others.
    pub(super) fn periods(&self, rng: &mut SeededRng, name: Name, count: usize) -> Vec<Export> {
        let mut instants = self.instants(name, BAND_S);
        instants.retain(|(_, [before, after])| before == after);
        let pairs = instants
            .iter()
            .rev()
            .flat_map(|to| instants.iter().map(move |from| (*from, *to)));
        let mut pairs = pairs
            .filter(|(from, to)| from.1 != to.1 && self.state.period(name, from.0, to.0).is_some());
        let (longest, mut seen) = (pairs.next(), std::collections::BTreeSet::new());
        let pairs = longest
            .into_iter()
            .chain(rng.sample(pairs.collect(), usize::MAX));
        let exports = pairs
            .filter(|(from, to)| seen.insert((from.1, to.1)))
            .filter_map(|((from, _), (to, _))| {
                let views = [rng.below(4) > 0, true];
                let exports = views.map(|has_old_images| {
                    self.any_export(
                        rng,
                        name,
                        Scope::Period {
                            from,
                            to,
                            has_old_images,
                        },
                    )
                });
                exports
                    .into_iter()
                    .find(|it| self.state.records(*it).is_some())
            });
        exports.take(count).collect()
    }
}
