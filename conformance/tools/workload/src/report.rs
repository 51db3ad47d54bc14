//! Checks a recorded run against a *contract*: the guarantees that the service makes.
//!
//! A missing backup is a violation here even under the contract `dynamodb`. `history check` calls it unknown there,
//! because another client may have deleted it. But a soak run owns its tables and backups, and reads a table's recovery
//! status just before it deletes the table.

pub(crate) mod causes;
pub(crate) mod evidence;
mod harm;
mod page;
pub(crate) mod shown;
mod timeline;

use std::collections::BTreeMap;
use std::fmt;

use lookback_checker::conclusion::Conclusion;
use lookback_checker::differences::Differences;
use lookback_checker::history::{Entry, Kinds, Stats};
use lookback_checker::{Contract, Options, Verdict, judge};
use lookback_command::counted;
use lookback_gate::baseline::Comparison;
use lookback_launch::started::Outage;
use lookback_reporting::failure_report::plain;
use lookback_reporting::incidents::Incidents;
use lookback_verdict::failure_report::noun;
use serde::Serialize;
use serde_json::Value;

pub(crate) use self::causes::LIVE_TABLE;
use self::harm::Harm;
use crate::Recorded;
use crate::lacks::{BACKUPS, EXPORTS, PITR};

/// A run with its verdict. `about`, `command` and `took_s` are only displayed, and the caller sets them.
#[derive(Debug)]
#[non_exhaustive]
pub struct Report {
    /// The history and findings of the run.
    pub recorded: Recorded,
    /// The contract that it was checked against.
    pub contract: Contract,
    /// The verdict on the history alone. [`Self::conclusion`] is the outcome of the run.
    pub verdict: Verdict,
    /// Call counts and latencies.
    pub stats: Stats,
    /// A one-line description of the run.
    pub about: String,
    /// The command that repeats the run.
    pub command: String,
    /// The real duration of the run, in seconds.
    pub took_s: f64,
    /// The crash or the failed restart that has ended the run early.
    pub outage: Option<Outage>,
    /// That outage, and whatever else has gone wrong with the service as a whole.
    pub incidents: Incidents,
    compared: causes::Compared,
}

/// The wrong items of one backup, restore or export.
#[derive(Debug, Serialize)]
pub struct WrongItems<'a> {
    /// The id of the backup, restore or export in the history.
    artefact: u64,
    kind: &'a str,
    table: &'a str,
    /// The ExportFormat of its request.
    #[serde(skip_serializing_if = "Option::is_none")]
    format: Option<String>,
    #[serde(skip)]
    is_export: bool,
    #[serde(flatten)]
    counts: Differences,
}

impl fmt::Display for WrongItems<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{} in {} {} of the table {}",
            self.counts,
            noun(self.kind),
            self.artefact,
            plain::names(self.table)
        )?;
        self.format.iter().try_for_each(|format| write!(out, " ({format})"))
    }
}

fn checker_options(steps_max: u64) -> Options {
    Options { threads: std::thread::available_parallelism().map_or(1, usize::from), steps_max, ..Options::default() }
}

impl Report {
    /// Checks a run against a contract, on all cores. `search_steps_max` bounds each search for an order of operations.
    pub fn judge(recorded: Recorded, contract: &Contract, search_steps_max: u64) -> Self {
        let options = checker_options(search_steps_max);
        let mut verdict = judge(&recorded.history, contract, &options);
        verdict.violations.sort_by_key(Harm::of);
        Self {
            contract: contract.clone(),
            verdict,
            stats: Stats::of(&recorded.history),
            about: String::new(),
            command: String::new(),
            took_s: 0.0,
            outage: None,
            incidents: Incidents::default(),
            compared: causes::Compared::default(),
            recorded,
        }
    }

    /// The outcome: the verdict on the history combined with the findings outside it.
    pub fn conclusion(&self) -> Conclusion {
        self.conclusion_in(self.compared.has_expectations)
    }

    /// `is_gate` means that the run is compared with expectations or a baseline. The question is then only whether the
    /// service has got worse, so a service without any recovery path can pass on its reads and writes alone.
    fn conclusion_in(&self, is_gate: bool) -> Conclusion {
        let needs_recovery = !is_gate || !evidence::offers_no_recovery(&self.recorded.notes.coverage);
        let Recorded { notes, lost: lost_tables, interrupted, .. } = &self.recorded;
        let mut conclusion = Conclusion::of_store(&self.verdict, needs_recovery);
        let Conclusion { violated, unjudged, .. } = &mut conclusion;
        let history_violation_count = violated.len();
        let failure_count: u32 = notes.contradictions.values().sum();
        match failure_count {
            0 => {}
            1 => violated.push("1 backup, restore, export or read failed".to_owned()),
            count => violated.push(format!("{count} backups, restores, exports or reads failed")),
        }
        violated.extend(lost_tables.iter().map(|table| format!("{table} is gone, though it was never deleted")));
        if self.worst_outside_history().is_some() {
            violated.rotate_left(history_violation_count);
        }
        violated.extend_from_slice(&self.compared.withdrawn);
        unjudged.extend_from_slice(&self.compared.unjudged);
        let incomplete_checks: u32 = notes.oddities.values().sum();
        if incomplete_checks > 0 {
            let checks = counted(incomplete_checks, "check");
            unjudged.push(format!("{checks} could not be completed"));
        }
        let missing = notes.coverage.iter().filter(|it| it.1.is_missing());
        // An incomplete check is the usual reason.
        unjudged.extend((missing.filter(|_| incomplete_checks == 0)).map(|it| format!("no {} was judged", it.0)));
        if needs_recovery && self.stats.artefacts.is_empty() {
            unjudged.push("no backup, restore or export was read".to_owned());
        } else if needs_recovery && self.stats.artefact_items == 0 {
            unjudged.push("no backup, restore or export held an item".to_owned());
        }
        violated.splice(..0, self.incidents.failures());
        if *interrupted && self.incidents.outage_count() == 0 {
            unjudged.push("the run was interrupted".to_owned());
        }
        conclusion
    }

    /// The backups, restores and exports that have wrong items, in the order in which they were read.
    pub fn wrong_items(&self) -> Vec<WrongItems<'_>> {
        let mut artefacts = self.artefacts();
        artefacts.retain(|it| self.verdict.differences.contains_key(&it.artefact));
        artefacts
    }

    /// Like [`Self::wrong_items`], with the artefacts whose counts are zero.
    fn artefacts(&self) -> Vec<WrongItems<'_>> {
        let mut formats = BTreeMap::new();
        let (mut kinds, mut artefacts) = (Kinds::default(), Vec::new());
        for entry in &self.recorded.history.entries {
            match entry {
                Entry::Call(call) if call.op == "ExportTableToPointInTime" => {
                    kinds.add(call);
                    let input: Value = serde_json::from_str(call.input.get()).unwrap_or_default();
                    let format = input.get("ExportFormat").and_then(Value::as_str);
                    formats.insert(call.id, format.map(str::to_owned));
                }
                Entry::Artefact(artefact) => {
                    let counts = self.verdict.differences.get(&artefact.id);
                    let format = artefact.call.and_then(|id| formats.get(&id));
                    artefacts.push(WrongItems {
                        artefact: artefact.id,
                        kind: kinds.of(artefact),
                        table: &artefact.table,
                        format: format.cloned().flatten(),
                        is_export: format.is_some(),
                        counts: counts.copied().unwrap_or_default(),
                    });
                }
                _ => {}
            }
        }
        artefacts
    }

    /// If some checks could not be completed, suggests `--lacks` for each feature whose every use was rejected.
    pub fn hints(&self) -> Vec<String> {
        let notes = &self.recorded.notes;
        let features = [
            ("CreateBackup", BACKUPS),
            ("UpdateContinuousBackups", PITR),
            ("RestoreTableToPointInTime", PITR),
            ("ExportTableToPointInTime", EXPORTS),
        ];
        let rejected = features.into_iter().filter(|(operation, _)| {
            let calls = self.stats.operations.get(*operation);
            !notes.oddities.is_empty()
                && !notes.lacks.contains(*operation)
                && calls.is_some_and(|calls| calls.answered == 0 && !calls.refused.is_empty())
        });
        rejected
            .map(|(operation, feature)| {
                format!("every {operation} was rejected; if the service does not offer it, add --lacks {feature}")
            })
            .collect()
    }

    /// The report as a self-contained page. `history_file` is where the history was saved.
    pub fn html(&self, history_file: Option<&str>) -> String {
        page::render(self, history_file, None)
    }

    /// Like [`Self::html`], below the comparison with a baseline.
    pub fn html_below(&self, comparison: &Comparison, history_file: Option<&str>) -> String {
        page::render(self, history_file, Some(comparison))
    }
}
