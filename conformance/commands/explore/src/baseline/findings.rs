//! Describes each difference between the runs of one [`Sample`] as a [`Discrepancy`], and words that as an entry of the
//! report.
//!
//! A *check* is one judged result, such as the response to a step, and a [`Tier`] is the severity of a wrong one.

use lookback_case_format::corpus::Strength;
use lookback_case_format::knowledge::{self, Weight, rule_of_finding};
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::execute::{DifferingPart, DifferingStep};
use lookback_engine::baseline::{EARLY_END, RunPair, SampleRun as _, Sighting, Suspect, Suspects};
use lookback_findings::finding::{RecoveryPath, Tier, mask_volatile};
use lookback_findings::{failure_report, words};
use lookback_gate::baseline::{BaselineStanding, Entry, Sides};
use lookback_judge::baseline::cause::DefectCause;
use lookback_judge::baseline::{self, CheckId};
use lookback_reporting::failure_report::Event;

use super::accept;
use super::build::{Defect, Sample, SampleResult};
use crate::generate::GeneratedProgram;
use crate::report::truncate;

/// A check that one run gets wrong in places where the other run does not, or the early end of a run.
pub(super) struct Discrepancy {
    /// The index of the step in its case or item program.
    pub step: Option<usize>,
    pub tier: Tier,
    /// What is wrong, in the terse wording of a cause, such as "GetItem differs at /Item".
    pub title: String,
    /// The same in plain words, such as "GetItem returns wrong items". Reports show it in place of the title.
    pub headline: String,
    /// The name by which `--accept` refers to this discrepancy.
    pub name: String,
    /// A description of the step, for the report.
    pub place: String,
    /// The id of the rule of DynamoDB that it violates.
    pub clause: Option<String>,
    /// What was expected, and what each run has returned. The run with the defect is always in `change`.
    pub sides: Sides,
    /// The calls that lead to the defect.
    pub events: Vec<Event>,
    /// For an item program, the first wrong place.
    pub difference: Option<DifferingStep>,
}

impl Discrepancy {
    /// A discrepancy that is tied to no check yet, and is named after its title.
    fn new(title: String, expected: &str, found: &str) -> Self {
        Self {
            step: None,
            tier: Tier::Behaviour,
            name: DefectCause::Title(title.clone(), None).name(),
            headline: title.clone(),
            title,
            place: String::new(),
            clause: None,
            sides: Sides { expected: truncate(expected), baseline: String::new(), change: truncate(found) },
            events: Vec::new(),
            difference: None,
        }
    }

    /// For a run that has ended without a verdict, for this reason, where the other went on.
    fn of_early_end(why: &str) -> Self {
        let mut discrepancy = Self::new(EARLY_END.to_owned(), "a verdict on every step", why);
        discrepancy.sides.baseline = "it gets further".to_owned();
        discrepancy
    }

    /// Describes a defect of a recovery program or a saved case.
    fn of_case(defect: &baseline::RunDefect) -> Self {
        let finding = defect.example();
        let clause_of_path = finding.recovery_path().map(RecoveryPath::guarantee_clause);
        let clause = finding.clause.as_deref().or(clause_of_path);
        let title = words::cause(&finding);
        // The name for `--accept` comes from the cause that `check` would give the finding.
        let lost_check = None;
        let cause = DefectCause::of(&finding, lost_check, mask_volatile(&title), clause.unwrap_or_default());
        let expected = failure_report::expected(&finding);
        Self {
            step: finding.step.index,
            headline: failure_report::title(&finding),
            events: failure_report::events(&finding),
            clause: rule_of_finding(&finding, &[]).map(str::to_owned),
            name: cause.name(),
            place: truncate(&words::step(&finding)),
            ..Self::new(title, &expected, &words::got(&finding))
        }
    }

    /// Like [`Self::of_case`], for a wrong part of a response in an item program.
    fn of_items(part: &DifferingPart) -> Self {
        let difference = &part.difference;
        let cause = &difference.cause;
        let title = match cause.kind {
            DifferenceKind::Body => format!("{} differs at {}", cause.operation, cause.at),
            _ => cause.to_string(),
        };
        let mut discrepancy = Self {
            step: Some(difference.step),
            headline: cause.heading(),
            events: cause.events(&difference.request),
            place: truncate(&format!("{} {}", cause.operation, difference.request)),
            clause: cause.rule(&difference.request, difference.clause).map(str::to_owned),
            difference: Some(difference.clone()),
            ..Self::new(title, &difference.expected, &difference.found)
        };
        if let Some(cause_in_check) = accept::cause_of(part) {
            discrepancy.name = cause_in_check.name();
        }
        discrepancy
    }

    pub fn of_defect(defect: &Defect) -> Self {
        match defect {
            Defect::OfCase(defect) => Self::of_case(defect),
            Defect::OfItems(part) => Self::of_items(part),
        }
    }

    /// Describes the most severe defect of a difference, and the result of the other run.
    pub fn of(sighting: &Sighting<'_, SampleResult>) -> Option<Self> {
        let difference = &sighting.difference;
        let mut discrepancy = Self::of_defect(difference.defects.first()?);
        discrepancy.tier = difference.tier;
        let runs = sighting.other.of_case().zip(sighting.wrong.of_case());
        let response = match (runs, difference.defects.first()?) {
            (Some((other, wrong)), Defect::OfCase(defect)) => other.response_beside(wrong, &defect.example()),
            _ => None,
        };
        discrepancy.sides.baseline = match difference.other {
            Some(_) if let Some(response) = response => truncate(&response),
            None => format!("not reached: {}", sighting.other.why_ended()),
            Some(checked) => match checked.defects().first() {
                None => "as expected".to_owned(),
                Some(defect) => format!("wrong in other places: {}", Self::of_defect(defect).headline),
            },
        };
        Some(discrepancy)
    }

    /// `saved_case` is the id of its sample, if that is one. `evidence` says how often it has recurred, if it was a
    /// suspect.
    fn entry(self, standing: BaselineStanding, saved_case: Option<&str>, evidence: Option<String>) -> Entry {
        let mut sides = self.sides;
        // An improvement is a defect of the baseline, so its two sides are reversed.
        if standing == BaselineStanding::Better {
            std::mem::swap(&mut sides.baseline, &mut sides.change);
        }
        let clause = self.clause.as_deref().and_then(knowledge::clause);
        let keeps_from_passing = matches!(standing, BaselineStanding::Worse | BaselineStanding::Undecided);
        let facts = [
            ("case", saved_case.map(str::to_owned)),
            ("step", Some(self.place).filter(|it| !it.is_empty())),
            ("clause", clause.map(|it| it.citation())),
            ("evidence", evidence),
            ("accept", keeps_from_passing.then(|| format!("--accept {}", self.name))),
        ];
        let facts = facts.into_iter();
        Entry {
            facts: facts.filter_map(|(label, text)| Some((label.to_owned(), text?))).collect(),
            headline: Some(self.headline),
            sides: Some(sides),
            events: self.events,
            ..Entry::new(standing, self.title)
        }
    }
}

/// The name by which `--accept` covers all differences with the cause of this one.
pub(super) fn name_of(sighting: &Sighting<'_, SampleResult>) -> Option<String> {
    Some(Discrepancy::of_defect(sighting.difference.defects.first()?).name)
}

/// Whether a defect fails the gate if the baseline lacks it. Any defect of a saved case does, because the user has kept
/// that case.
pub(super) fn does_harm(sighting: &Sighting<'_, SampleResult>, defect: &Defect) -> bool {
    match defect {
        Defect::OfCase(_) if is_saved(sighting.wrong, sighting.sample) => true,
        Defect::OfCase(defect) => {
            let (rule, weight) = rule_and_weight(defect);
            defect.does_harm(rule, weight)
        }
        Defect::OfItems(part) => {
            let DifferingStep { cause, request, .. } = &part.difference;
            let is_of_harmful_kind = match cause.kind {
                DifferenceKind::Unanswered => return true,
                DifferenceKind::Refused => true,
                DifferenceKind::Accepted => cause.accepts_forbidden_write(),
                _ => cause.tier() == Tier::Data,
            };
            is_of_harmful_kind && cause.weight(request).is_firm()
        }
    }
}

fn rule_and_weight(defect: &baseline::RunDefect) -> (Option<&str>, Weight) {
    let rule = rule_of_finding(&defect.finding, &[]);
    let clause = rule.and_then(knowledge::clause);
    let strength = clause.map_or(Strength::Documented, |it| it.strength);
    let weight = Weight::of(&[&defect.finding], rule.unwrap_or_default(), strength);
    (rule, weight)
}

/// Whether the evidence shows that no correct service has this defect.
pub(super) fn is_firm(defect: &Defect) -> bool {
    match defect {
        Defect::OfCase(defect) => rule_and_weight(defect).1.is_firm(),
        Defect::OfItems(part) => {
            let DifferingStep { cause, request, .. } = &part.difference;
            cause.kind == DifferenceKind::Unanswered || cause.weight(request).is_firm()
        }
    }
}

/// For each check, the headline of a firm defect that both runs have, in `tier` or a more severe one.
pub(super) fn headlines_in_common(pair: &RunPair<SampleResult>, tier: Tier) -> Vec<String> {
    let checks = pair.change.results.checks.iter();
    let defects = checks.filter_map(|(id, own)| {
        let other = pair.baseline.results.checks.get(id)?;
        own.in_common(other, tier).find(|it| is_firm(it) && !is_missing_operation(it))
    });
    Vec::from_iter(defects.map(|it| Discrepancy::of_defect(it).headline))
}

/// A service is not wrong for lacking an operation, although that is a difference beside one that has it.
fn is_missing_operation(defect: &Defect) -> bool {
    let Defect::OfCase(defect) = defect else { return false };
    defect
        .finding
        .got
        .reply()
        .is_some_and(|it| it.status == 501 || it.error.as_deref() == Some("UnknownOperationException"))
}

/// Only a saved case has the same id in the runner as in the comparison.
fn is_saved(run: &SampleResult, sample: &str) -> bool {
    run.case_result().is_some_and(|it| it.id == sample)
}

/// An entry for each difference in the sample of this `first` pair, with its tier. Earlier steps come first.
pub(super) fn entries_of(suspects: &Suspects<'_, SampleResult>, first: &RunPair<SampleResult>) -> Vec<(Tier, Entry)> {
    let id = first.sample.as_str();
    let is_saved = is_saved(&first.change, id);
    let trial = suspects.trial();
    let mut entries = Vec::new();
    let mut add = |discrepancy: Discrepancy, standing: BaselineStanding, suspect: Suspect| {
        let was_tried = trial.has(&suspect) && standing != BaselineStanding::Better;
        let evidence = was_tried.then(|| trial.evidence(&suspect));
        let tier = discrepancy.tier;
        let entry = discrepancy.entry(standing, is_saved.then_some(id), evidence);
        entries.push((tier, entry));
    };

    let mut described = Vec::new();
    for sighting in suspects.sightings_in(id) {
        if let Some(discrepancy) = Discrepancy::of(&sighting) {
            described.push((discrepancy, sighting));
        }
    }
    described.sort_by_key(|(discrepancy, _)| discrepancy.step);
    for (discrepancy, sighting) in described {
        add(discrepancy, sighting.standing, sighting.suspect());
    }
    if let Some(standing) = suspects.early_end(id) {
        let discrepancy = Discrepancy::of_early_end(&first.change.why_ended());
        add(discrepancy, standing, Suspect::EarlyEnd(id.to_owned()));
    }
    entries
}

/// How many checks that count as coverage were judged in both runs. For a recovery program those are the comparisons of
/// recovered items, and for an item program its calls after the creation of the tables. A saved case has none.
pub(super) fn count_of_common_checks(pair: &RunPair<SampleResult>, sample: &Sample) -> u64 {
    let baseline = &pair.baseline.results;
    let change = &pair.change.results;
    let count = match sample {
        Sample::Saved(_) => 0,
        Sample::Recovery { generated, .. } => {
            let checks = checks_of_recovered_items(generated).into_iter();
            checks.filter(|it| change.is_comparable(it, baseline)).count()
        }
        Sample::Items(program) => {
            let common = change.checks.keys().filter(|it| baseline.checks.contains_key(it));
            common.count().saturating_sub(program.tables.len())
        }
    };
    count as u64
}

/// The checks of a program that compare recovered items. A check is left out if a result without items may pass it,
/// because a service that loses everything would pass it too.
fn checks_of_recovered_items(program: &GeneratedProgram) -> Vec<CheckId> {
    let mut checks = Vec::new();
    for (index, origin) in program.origins().enumerate() {
        if origin.compares_items && !origin.may_be_empty {
            checks.push(CheckId::of_step(format!("steps/{index}")));
        }
    }
    checks
}
