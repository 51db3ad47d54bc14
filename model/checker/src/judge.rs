//! Checks a history against a contract.
//!
//! First each item is checked for linearizability (`items`). An artefact counts as a read in the interval that the
//! contract permits (`bands`). Failing items are checked again with subsets of their operations to find the cause
//! (`blame`). Then come the rules across items (`shared_instants`, `atomicity`, `serial`, `positions`, `indexes`).
//! Other rules need no search (`requested_time`, `one_content`, `availability`, `duplicates`, `surplus`,
//! `crate::lifecycle`).
//!
//! In JSON and in saved verdicts, `time-in-call`, `time-as-requested` and `consistent-snapshot` are called
//! `anchor-in-call`, `anchor-as-asked` and `common-cut`.

mod applied_twice;
mod atomicity;
mod availability;
/// The intervals in which backups, restores and exports may have read their items.
mod bands;
mod blame;
mod decided;
mod duplicates;
mod indexes;
mod items;
mod live_writes;
mod one_content;
mod positions;
mod requested_time;
mod retry;
mod serial;
mod shared_instants;
mod surplus;

use std::collections::BTreeMap;

pub(crate) use bands::ReadInterval;
pub(crate) use serial::NO_SINGLE_ORDER;

use crate::contract::Contract;
use crate::differences::Differences;
use crate::history::History;
use crate::register::Solver;
use crate::trace::{ExportCounts, READ_DURING_REPLACEMENT, Trace};
use crate::verdict::{Reading, Remark, Rule, RuleCount, Unknown, Verdict, Violation};

/// Settings of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// How many threads check items; the verdict does not depend on it.
    pub threads: usize,
    /// The step limit of one linearizability search. An item is reported as unknown if neither the exhaustive search
    /// nor the three heuristic ones decide it.
    pub steps_max: u64,
    /// How many violations with the same cause get a witness, at least one; the others are only counted.
    pub witnesses_max: usize,
}

impl Default for Options {
    /// One thread, a million steps per search, three witnesses per cause.
    fn default() -> Self {
        Self { threads: 1, steps_max: 1_000_000, witnesses_max: 3 }
    }
}

/// Checks a history against a contract.
pub fn judge(history: &History, contract: &Contract, options: &Options) -> Verdict {
    judge_trace(&Trace::new(history, contract), contract, options)
}

/// Checks a history that has already been converted to a [`Trace`].
pub fn judge_trace(trace: &Trace, contract: &Contract, options: &Options) -> Verdict {
    judge_with_minimal_witnesses(trace, contract, options, usize::MAX)
}

/// Like [`judge_trace`], but only the witnesses of the first `minimal_count` wrong items are minimised with full
/// effort. That can take far longer than the check itself. The other witnesses are valid too, but may be longer.
pub fn judge_with_minimal_witnesses(
    trace: &Trace,
    contract: &Contract,
    options: &Options,
    minimal_count: usize,
) -> Verdict {
    let mut findings = Findings::default();
    let read_intervals = bands::compute_all(trace, contract, &mut findings);
    let context = CheckContext { trace, read_intervals: &read_intervals, options };
    let results = items::judge(&context);
    blame::report_violations(&context, &results.non_linearizable, minimal_count, &mut findings);
    findings.exhausted_searches = results.unknown.len();
    findings.unknowns.extend(results.unknown);
    findings.count_applications(Rule::ItemOrder, trace.items.len() as u64);
    findings.note_reads_outside_documented_interval(&context, &results.outside_documented);
    shared_instants::judge(&context, results.member_instants, &mut findings);
    atomicity::judge(&context, &mut findings);
    serial::judge(&context, &mut findings);
    one_content::judge(&context, &results.non_linearizable, &mut findings);
    positions::judge(&context, &mut findings);
    indexes::judge(&context, &mut findings);
    let mut verdict = findings.into_verdict(trace, contract);
    verdict.decided.artefacts = trace.artefacts.len() as u64;
    verdict.decided.add(results.decided);
    let artefacts = trace.artefacts.iter().zip(&trace.artefact_origins);
    for (index, (artefact, origin)) in (0..).zip(artefacts) {
        let reading = Reading {
            kind: artefact.kind.clone(),
            origin: *origin,
            restored_table: trace.restored_tables.get(&artefact.id).cloned(),
            must_hold_item: results.nonempty_artefacts.contains(&index),
            is_restored_after_deletion: trace.restores_after_deletion.contains(&artefact.id),
            is_inexact: results.outside_documented.contains_key(&index),
        };
        verdict.readings.insert(artefact.id, reading);
    }
    verdict
}

/// The input of all rules.
#[derive(Clone, Copy)]
struct CheckContext<'a> {
    trace: &'a Trace,
    /// The permitted read interval of each backup, restore or export; `None` if it is not checked by time.
    read_intervals: &'a [Option<ReadInterval<'a>>],
    options: &'a Options,
}

impl CheckContext<'_> {
    fn solver(&self) -> Solver {
        Solver::new(self.options.steps_max)
    }
}

/// What the rules have found so far.
#[derive(Default)]
struct Findings {
    violations: Vec<Violation>,
    /// The number of items whose search reached its step limit.
    exhausted_searches: usize,
    /// The parts of the history that could not be checked.
    unknowns: Vec<Unknown>,
    /// Observations that are not violations.
    remarks: Vec<Remark>,
    /// The counts of wrong items, by the id of their backup, restore or export.
    differences: BTreeMap<u64, Differences>,
    /// How often each rule was applied.
    application_counts: BTreeMap<Rule, u64>,
}

impl Findings {
    fn count_applications(&mut self, rule: Rule, times: u64) {
        *self.application_counts.entry(rule).or_default() += times;
    }

    /// Records that `rule` could not be checked for `subject`, the name of an item, a backup or some calls.
    fn add_unknown(&mut self, rule: Rule, subject: String, reason: String) {
        self.unknowns.push(Unknown { rule, subject, reason });
    }

    /// Adds a note, which is not a violation, for items that were read outside the interval that the service documents
    /// but inside the wider one that the contract tolerates. `outside_documented` counts them by the index of their
    /// backup, restore or export.
    fn note_reads_outside_documented_interval(
        &mut self,
        context: &CheckContext<'_>,
        outside_documented: &BTreeMap<u32, u64>,
    ) {
        for (artefact_index, item_count) in outside_documented {
            if let Some(traced_artefact) = context.trace.artefacts.get(*artefact_index as usize) {
                self.remarks.push(Remark {
                    rule: Rule::ItemOrder,
                    subject: crate::witness::artefact_name(traced_artefact),
                    text: format!(
                        "{item_count} of its items are of another time than the requested one, but within the tolerance"
                    ),
                });
            }
        }
    }

    /// Drops the violations that a write with unknown effects may explain, applies the remaining rules that need no
    /// search, and builds the verdict.
    fn into_verdict(mut self, trace: &Trace, contract: &Contract) -> Verdict {
        self.violations.retain(|violation| !trace.unknown_write_may_explain(violation));
        self.violations.extend(availability::judge(trace, contract));
        self.violations.extend(duplicates::judge(trace));
        self.violations.extend(surplus::judge(trace));
        self.violations.extend(crate::lifecycle::judge(trace, contract));
        self.violations.sort_by_key(|violation| violation.grade);
        self.unknowns.extend(trace.unknown_write_entries());
        // Calls that could not be checked make the verdict unknown, except for reads while their table was replaced.
        for (reason, times) in &trace.unread {
            if reason != READ_DURING_REPLACEMENT {
                let calls = if *times == 1 { "call" } else { "calls" };
                self.add_unknown(Rule::ItemOrder, format!("{times} {calls}"), reason.clone());
                continue;
            }
            self.remarks.push(Remark {
                rule: Rule::ItemOrder,
                subject: format!("{times} times"),
                text: format!("not judged: {reason}"),
            });
        }
        // Unlike an unread restore, this is not unknown: a failed or filtered export has no content that could be
        // recorded.
        let ExportCounts { accepted, unread } = trace.export_counts;
        if unread > 0 {
            self.remarks.push(Remark {
                rule: Rule::ItemOrder,
                subject: format!("{unread} of {accepted} accepted exports"),
                text: "not judged: not read; write an `artefact` line for each export".to_owned(),
            });
        }
        if let Some(offset_us) = trace.clock.inferred_offset_us {
            self.remarks.push(Remark {
                rule: Rule::AnchorInCall,
                subject: "the service's clock".to_owned(),
                text: format!(
                    "is taken to be {} {}, as its responses show; write `estimate` lines to have that judged",
                    crate::witness::format_duration(offset_us),
                    if offset_us < 0 { "behind" } else { "ahead" }
                ),
            });
        }
        Verdict {
            violations: self.violations,
            exhausted_searches: self.exhausted_searches,
            unknowns: self.unknowns,
            remarks: self.remarks,
            differences: self.differences,
            rules: self
                .application_counts
                .into_iter()
                .filter(|(_, times)| *times > 0)
                .map(|(rule, times)| RuleCount { rule, times })
                .collect(),
            ..Verdict::default()
        }
    }
}
