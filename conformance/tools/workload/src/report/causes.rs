//! Identifies violations by their *causes*, and sets aside those that `--expectations` lists.
//!
//! A cause is a text of the form `PATH: KIND`. `PATH` is a recovery path, or another part of the service such as the
//! *live table* that clients write to. Users keep causes in files, so a cause is never derived from a message, whose
//! wording may change.
//!
//! These are examples of causes:
//!
//! - Wrong items: `on-demand-backup: wrong items`, whether missing, extra or changed;
//!   `on-demand-backup: duplicate items`.
//! - Another rule: `point-in-time-restore: index-entries`, `live table: read-instant`.
//! - A clause of the control plane: `control plane: SURVIVAL-001`.
//! - A path fails: `system-backup: not listed`, `on-demand-backup: cannot be restored`, `export as ION: no data file`,
//!   `recovery window: never opens`.
//! - A feature is missing: `ion: not offered`.
//! - Restores repeat a defect of the live table: `control plane: TABLE-001`,
//!   `DescribeTable: wrong AttributeDefinitions`, `live table: index-entries`.
//!
//! Expectations do not excuse what was not judged. A lost table, a crash or work that never ends always fails the run.
//! If `live table: item-order` is expected, the outcome is unknown, because the copies of an item cannot be judged
//! while its ordinary reads contradict its writes.
//!
//! One violation can hide another from the checker, so the history is judged again without the recovery paths that are
//! wrong. These still stay hidden:
//!
//! - a second defect with the same path and kind, however many items it affects;
//! - a broken rule across items, such as a torn snapshot, on a path that has wrong items;
//! - what lies behind an expected failure, such as the items of an export without files, and the incremental export
//!   that would follow it;
//! - behind wrong entries of a live index, entries of its copies that are wrong in the same way: missing, extra or
//!   repeated;
//! - behind an expected violation of the live table, further duplicate items, and transactions that fit into no common
//!   order.

use std::collections::{BTreeMap, BTreeSet};

use lookback_checker::differences::Differences;
use lookback_checker::history::Entry;
use lookback_checker::judge;
use lookback_checker::relations::SOURCE_CLAUSE;
use lookback_checker::verdict::{Rule, Source, Violation};
use lookback_formats::Format;
use lookback_gate::causes::{Gate, not_offered};
use lookback_gate::evidence::{Coverage, EXPECTATIONS};
use lookback_gate::release::unlisted;
use lookback_reporting::junit::Status;

use super::{Harm, Report, checker_options};

pub(crate) const LIVE_TABLE: &str = "live table";
pub(crate) const CONTROL_PLANE: &str = "control plane";
pub(crate) const RECOVERY_WINDOW: &str = "recovery window";
/// One kind for missing, extra and changed items, because chance decides which of them a defect produces.
pub(crate) const WRONG_ITEMS: &str = "wrong items";
/// The clause against an item that comes back twice, which [`Differences`] does not count.
const DUPLICATE_CLAUSE: &str = "ITEM-021";

/// The causes that a file of expectations lists.
#[derive(Clone, Debug)]
pub struct Listed {
    pub causes: BTreeSet<String>,
    /// Whether the file is from another release. Any other cause is then not judged, instead of failing the run.
    pub is_outdated: bool,
}

/// What expectations have changed about a report.
#[derive(Debug, Default)]
pub(super) struct Compared {
    /// The causes that were set aside, each with an example.
    pub expected: BTreeMap<String, String>,
    /// The causes of the features that are missing unexpectedly.
    pub withdrawn: Vec<String>,
    /// What an expected violation, or the age of the file, keeps from being judged.
    pub unjudged: Vec<String>,
    pub has_expectations: bool,
}

/// The recovery path of an export, such as `export-at as ION`.
pub(crate) fn export_path(kind: &str, format: &str) -> String {
    format!("{kind} as {format}")
}

/// The recovery path and the wrong items of each artefact (a backup, restore or export that was read), by its id.
pub(super) struct Paths(pub BTreeMap<u64, (String, Differences)>);

impl Paths {
    pub fn of(report: &Report) -> Self {
        let paths = report.artefacts().into_iter().map(|it| {
            let path = match it.is_export {
                true => export_path(it.kind, it.format.as_deref().unwrap_or(Format::DynamoDbJson.name())),
                false => it.kind.to_owned(),
            };
            (it.artefact, (path, it.counts))
        });
        Self(paths.collect())
    }

    /// The cause of an artefact's wrong items, if it has any.
    pub fn causes_of_items(&self, id: u64) -> Vec<String> {
        let wrong = self.0.get(&id).filter(|it| it.1 != Differences::default());
        Vec::from_iter(wrong.map(|(path, _)| format!("{path}: {WRONG_ITEMS}")))
    }

    /// The recovery paths in a violation's witness, which is the set of recorded facts that contradict each other.
    pub fn in_witness(&self, violation: &Violation) -> BTreeSet<&str> {
        let artefacts = artefact_ids(violation).filter_map(|id| self.0.get(&id));
        artefacts.map(|(path, _)| path.as_str()).collect()
    }

    /// The artefacts on these paths.
    fn ids_on(&self, paths: &BTreeSet<&str>) -> BTreeSet<u64> {
        let artefacts = self.0.iter().filter(|(_, it)| paths.contains(it.0.as_str()));
        artefacts.map(|(id, _)| *id).collect()
    }

    /// The causes of a violation: at least one.
    pub fn causes(&self, violation: &Violation) -> Vec<String> {
        let paths = self.in_witness(violation);
        let is_duplicate = violation.clauses == [DUPLICATE_CLAUSE];
        let is_wrong_data = Harm::of(violation) == Harm::WrongData;
        if is_hidden_by_wrong_items(violation) {
            // A recovery path that returns wrong items also breaks rules across items and artefacts, but chance decides
            // which rules. So use the stable cause, the wrong items.
            for ids in [artefact_ids(violation).collect(), self.ids_on(&paths)] {
                let causes = Vec::from_iter(ids.into_iter().flat_map(|id| self.causes_of_items(id)));
                if !causes.is_empty() {
                    return causes;
                }
            }
        }
        let kind = match violation.rule {
            _ if is_duplicate => "duplicate items".to_owned(),
            _ if clauses_of_copies(violation).is_some() => SOURCE_CLAUSE.to_owned(),
            // Each of these rules has many clauses.
            Rule::ItemOrder | Rule::ControlPlane if paths.is_empty() && !violation.clauses.is_empty() => {
                violation.clauses.join(", ")
            }
            rule => rule.name().to_owned(),
        };
        match (paths.is_empty(), is_wrong_data) {
            (true, true) => vec![format!("{LIVE_TABLE}: {kind}")],
            (true, false) => vec![format!("{CONTROL_PLANE}: {kind}")],
            _ => paths.iter().map(|path| format!("{path}: {kind}")).collect(),
        }
    }
}

/// Whether the violation gets the cause `wrong items` if its recovery path also has wrong items.
pub(super) fn is_hidden_by_wrong_items(violation: &Violation) -> bool {
    Harm::of(violation) == Harm::WrongData
        && violation.clauses != [DUPLICATE_CLAUSE]
        && violation.rule != Rule::IndexEntries
}

/// If the violation is a wrong description of a live table, the clauses that restores break by repeating it.
fn clauses_of_copies(violation: &Violation) -> Option<&[String]> {
    let (first, others) = violation.clauses.split_first()?;
    (first == SOURCE_CLAUSE).then_some(others)
}

fn artefact_ids(violation: &Violation) -> impl Iterator<Item = u64> {
    violation.witness.facts.iter().filter_map(|fact| match fact.source {
        Source::Artefact(id) => Some(id),
        _ => None,
    })
}

impl Report {
    /// Adds the violations that others have hidden. The checker reports only the first of some kinds, and orders
    /// transactions only if it has found nothing else. So the history is judged again without the artefacts of the
    /// wrong recovery paths.
    pub fn judge_remaining_paths(&mut self, search_steps_max: u64) {
        let paths = Paths::of(self);
        let mut history = self.recorded.history.clone();
        loop {
            let found = &self.verdict.violations;
            let wrong = paths.ids_on(&found.iter().flat_map(|it| paths.in_witness(it)).collect());
            let length = history.entries.len();
            // Keep a restore that overwrites its source table, because it explains the reads after it.
            let is_in_place = |kind: &str| self.contract.promise(kind).is_some_and(|it| it.in_place);
            history.entries.retain(|entry| match entry {
                Entry::Artefact(it) => !wrong.contains(&it.id) || is_in_place(&it.kind),
                _ => true,
            });
            if history.entries.len() == length {
                return self.verdict.violations.sort_by_key(Harm::of);
            }
            let causes = BTreeSet::from_iter(found.iter().flat_map(|it| paths.causes(it)));
            let mut rest = judge(&history, &self.contract, &checker_options(search_steps_max));
            rest.violations.retain(|it| paths.causes(it).iter().any(|it| !causes.contains(it)));
            self.verdict.violations.append(&mut rest.violations);
            // Any other unknown repeats one of the first verdict, or concerns an artefact that was taken out.
            rest.unknowns.retain(|it| it.rule == Rule::TransactionInstant && !self.verdict.unknowns.contains(it));
            self.verdict.unknowns.append(&mut rest.unknowns);
        }
    }

    /// The causes of the violations, each with an example.
    pub(super) fn violated_causes(&self) -> BTreeMap<String, String> {
        let (paths, mut examples) = (Paths::of(self), BTreeMap::new());
        let mut add = |causes: Vec<String>, example: &str| {
            for cause in causes {
                examples.entry(cause).or_insert_with(|| example.to_owned());
            }
        };
        for wrong in self.wrong_items() {
            add(paths.causes_of_items(wrong.artefact), &wrong.to_string());
        }
        for violation in &self.verdict.violations {
            add(paths.causes(violation), &violation.witness.summary);
        }
        for (message, causes) in &self.recorded.notes.causes {
            add(causes.iter().cloned().collect(), message);
        }
        examples
    }

    fn missing_feature_causes(&self) -> impl Iterator<Item = String> {
        self.recorded.notes.lacks.iter().map(|it| not_offered(it))
    }

    /// The causes that expectations can list. A lost table has none, because the run then skips its final recoveries.
    pub fn causes(&self) -> BTreeSet<String> {
        let violated = self.violated_causes().into_keys();
        violated.chain(self.missing_feature_causes()).collect()
    }

    /// The causes that were set aside, each with an example.
    pub fn expected(&self) -> &BTreeMap<String, String> {
        &self.compared.expected
    }

    /// The end of the verdict's sentence, which would otherwise deny the expected violations.
    pub fn not_counted(&self) -> String {
        match self.expected().len() {
            0 => String::new(),
            count => format!("; not counted: {}", lookback_command::counted(count, "expected cause")),
        }
    }

    /// Adds the results to `gate`. If there are expectations, it first takes out the violations whose causes are all
    /// `listed`, so that the outcome and every report are about the others.
    pub fn compare(&mut self, listed: Option<&Listed>, gate: &mut Gate<'_>) {
        let (paths, causes) = (Paths::of(self), self.violated_causes());
        let status = |cause: &String| match listed {
            Some(listed) if listed.causes.contains(cause) => Status::Expected,
            Some(listed) if listed.is_outdated => Status::NotJudged,
            _ => Status::Unexpected,
        };
        for table in &self.recorded.lost {
            let cause = format!("{LIVE_TABLE}: lost");
            gate.add("violations", &cause, Status::Unexpected, table);
        }
        for (cause, example) in causes {
            let details = format!("{example}\n{}", self.command);
            gate.add("violations", &cause, status(&cause), &details);
            if status(&cause) == Status::Expected {
                self.compared.expected.insert(cause, example);
            }
        }
        for cause in Vec::from_iter(self.missing_feature_causes()) {
            // Without expectations, nothing says that the service ever had the feature.
            let status = listed.map_or(Status::Expected, |_| status(&cause));
            gate.add("features", &cause, status, "");
            if status == Status::Unexpected {
                self.compared.withdrawn.push(cause);
            }
        }
        let (mut excused, mut unsettled) = (self.causes(), self.causes());
        excused.retain(|it| status(it) != Status::Unexpected);
        unsettled.retain(|it| status(it) == Status::NotJudged);
        if listed.is_some() {
            self.set_aside(&paths, &excused);
            self.compared.has_expectations = true;
            self.accept_known_gaps();
        }
        let conclusion = self.conclusion();
        let details = Vec::from_iter(self.recorded.notes.oddities.keys().cloned()).join("\n");
        for reason in &conclusion.unjudged {
            gate.add("run", reason, Status::NotJudged, &details);
        }
        // `gate` has these already, each under its own name.
        let unsettled = unsettled.iter().map(|it| unlisted(it));
        self.compared.unjudged.extend(unsettled);
        if self.recorded.interrupted || !self.recorded.lost.is_empty() {
            gate.set_incomplete("the run did not take every path");
        }
    }

    /// Excuses the recovery paths that were not judged, if the expectations list every missing operation and all checks
    /// were completed.
    fn accept_known_gaps(&mut self) {
        let notes = &mut self.recorded.notes;
        if self.compared.withdrawn.is_empty() && notes.oddities.is_empty() {
            let missing = notes.coverage.values_mut().filter(|it| it.is_missing());
            missing.for_each(|it| *it = Coverage::left_out(EXPECTATIONS));
        }
    }

    fn set_aside(&mut self, paths: &Paths, expected: &BTreeSet<String>) {
        let has_new = |causes: Vec<String>| causes.iter().any(|it| !expected.contains(it));
        let (verdict, notes) = (&mut self.verdict, &mut self.recorded.notes);
        // The checker does not judge the copies of an item whose ordinary reads contradict its writes.
        let live_cause = format!("{LIVE_TABLE}: {}", Rule::ItemOrder.name());
        let live = verdict.violations.iter().filter(|it| paths.causes(it).contains(&live_cause));
        if let count @ 1.. = live.map(|it| 1 + it.also).sum::<u64>() {
            let items = lookback_command::counted(count, "item");
            self.compared
                .unjudged
                .push(format!("the copies of {items} were not judged, because the live table is wrong"));
        }
        verdict.violations.retain(|it| has_new(paths.causes(it)));
        verdict.differences.retain(|id, _| has_new(paths.causes_of_items(*id)));
        notes.contradictions.retain(|message, _| notes.causes.get(message).is_none_or(|it| !it.is_subset(expected)));
    }
}
