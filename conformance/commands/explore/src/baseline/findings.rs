//! Compares two runs of one [`Sample`], one from each build, and describes each difference as a [`Discrepancy`]. The search, the
//! reruns and the shrinker all use this.
//!
//! A *check* is one judged result, such as the response to a step, and a [`Tier`] is the severity of a wrong one. The comparison has a
//! direction: `change.discrepancies(baseline, …)` finds regressions, and `baseline.discrepancies(change, …)` finds improvements.
//! Wherever a function takes a `tier`, it ignores defects that are less severe than that.

use lookback_cases::baseline::cause::Cause;
use lookback_cases::baseline::{CheckId, Defect, Results};
use lookback_cases::finding::{RecoveryPath, Tier, mask_volatile};
use lookback_cases::knowledge::rule_of_finding;
use lookback_cases::{story, words};
use lookback_gate::baseline::{Badness, Sides, Standing};
use lookback_reporting::story::Event;

use super::accept;
use super::build::{Run, Sample};
use super::suspect::FirstRuns;
use crate::draw::Drawn;
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::{Difference, ProgramResult, WrongPart};
use crate::report::truncate;

/// A check that one run gets wrong in places where the other run does not.
#[derive(Clone)]
pub(super) struct Discrepancy {
    /// How the report classifies it: `Worse`, unless the user has accepted it or the runs cannot be compared there.
    pub standing: Standing,
    /// `None` if the discrepancy is only that the run ended without a verdict, earlier than the other run.
    pub check: Option<CheckId>,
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
    /// Whether the other run has made the same check. It is false if that run never reached it.
    pub is_compared: bool,
    /// For an item program, the first wrong place.
    pub difference: Option<Difference>,
}

impl Discrepancy {
    /// Whether a check is wrong. Otherwise the run has only ended early.
    pub fn is_of_check(&self) -> bool {
        self.check.is_some()
    }

    /// A discrepancy that is tied to no check yet, and is named after its title.
    fn new(title: String, expected: &str, found: &str) -> Self {
        Self {
            standing: Standing::Worse,
            check: None,
            step: None,
            tier: Tier::Behaviour,
            name: Cause::Title(title.clone(), None).name(),
            headline: title.clone(),
            title,
            place: String::new(),
            clause: None,
            sides: Sides {
                expected: truncate(expected),
                baseline: String::new(),
                change: truncate(found),
            },
            is_compared: true,
            events: Vec::new(),
            difference: None,
        }
    }

    /// For a run that has ended without a verdict, for this reason, where the other went on.
    fn of_early_end(why: &str) -> Self {
        let title = "a program ends without a verdict, and only on the change";
        let mut discrepancy = Self::new(title.to_owned(), "a verdict on every step", why);
        "it gets further".clone_into(&mut discrepancy.sides.baseline);
        discrepancy
    }

    /// Describes a defect of a recovery program or a saved case. The caller fills in the check, and the result of the other run.
    fn of_case(defect: &Defect) -> Self {
        let finding = defect.example();
        let clause_of_path = finding.recovery_path().map(RecoveryPath::guarantee_clause);
        let clause = finding.clause.as_deref().or(clause_of_path);
        let title = words::cause(&finding);
        // The name for `--accept` comes from the cause that `check` would give the finding.
        let lost_check = None;
        let cause = Cause::of(
            &finding,
            lost_check,
            mask_volatile(&title),
            clause.unwrap_or_default(),
        );
        let expected = story::expected(&finding);
        Self {
            step: finding.step.index,
            headline: story::title(&finding),
            events: story::events(&finding),
            clause: rule_of_finding(&finding, &[]).map(str::to_owned),
            name: cause.name(),
            place: truncate(&words::step(&finding)),
            ..Self::new(title, &expected, &words::got(&finding))
        }
    }

    /// Like [`Self::of_case`], for a wrong part of a response in an item program.
    fn of_items(part: &WrongPart) -> Self {
        let difference = &part.difference;
        let cause = &difference.cause;
        let title = match cause.kind {
            Kind::Body => format!("{} differs at {}", cause.operation, cause.at),
            _ => cause.to_string(),
        };
        let mut discrepancy = Self {
            step: Some(difference.step),
            headline: cause.heading(),
            events: cause.events(&difference.request),
            place: truncate(&format!("{} {}", cause.operation, difference.request)),
            clause: cause.rule(&difference.request).map(str::to_owned),
            difference: Some(difference.clone()),
            ..Self::new(title, &difference.expected, &difference.found)
        };
        if let Some(cause_in_check) = accept::cause_of(part) {
            discrepancy.name = cause_in_check.name();
        }
        discrepancy
    }
}

/// One discrepancy for each check that `run` gets wrong in a place where `other` does not. `D` is the type of a defect, which differs
/// between cases and item programs.
fn discrepancies_between<D>(
    run: &Results<D>,
    other: &Results<D>,
    tier: Tier,
    describe: fn(&D) -> Discrepancy,
) -> Vec<Discrepancy> {
    let mut discrepancies = Vec::new();
    for difference in run.differences(other, tier) {
        let Some(defect) = difference.defects.first() else {
            continue;
        };
        let mut discrepancy = Discrepancy {
            standing: difference.standing,
            check: Some(difference.id.clone()),
            tier: difference.tier,
            is_compared: difference.other.is_some(),
            ..describe(defect)
        };
        discrepancy.sides.baseline = match difference.other {
            None => "not reached".to_owned(),
            Some(checked) => match checked.defects().first() {
                None => "as expected".to_owned(),
                Some(defect) => format!("wrong in other places: {}", describe(defect).headline),
            },
        };
        discrepancies.push(discrepancy);
    }
    discrepancies
}

fn has_defect<D>(results: &Results<D>, tier: Tier) -> bool {
    // Every defect is a difference from a run that has no results.
    !results.differences(&Results::default(), tier).is_empty()
}

impl ProgramResult {
    /// Why some calls of the item program have no verdict, if that is so.
    fn why_unjudged(&self) -> Option<&str> {
        match &self.timed_out {
            Some(why) => Some(why),
            None if self.indeterminate > 0 => Some("a call was throttled, or the service was gone"),
            None => None,
        }
    }
}

impl Run {
    /// Whether it has a defect of this tier or a more severe one.
    pub fn has_defect(&self, tier: Tier) -> bool {
        match self {
            Self::Case(run) => has_defect(&run.results, tier),
            Self::Items(run) => has_defect(&run.results, tier),
        }
    }

    /// Whether a time-out, a throttle or the like has ended it.
    pub fn is_indeterminate(&self) -> bool {
        match self {
            Self::Case(run) => run.is_indeterminate(),
            Self::Items(run) => run.why_unjudged().is_some(),
        }
    }

    /// Why this run ended earlier than the other. `None` if it did not, or if a defect ended it.
    pub(crate) fn why_ended_before(&self, other: &Self) -> Option<String> {
        match (self, other) {
            (Self::Case(run), Self::Case(other)) => run.is_behind(other).then(|| run.why_ended()),
            (Self::Items(run), Self::Items(other)) => {
                if run.results.has_come_as_far_as(&other.results) {
                    return None;
                }
                run.why_unjudged().map(str::to_owned)
            }
            _ => None,
        }
    }

    /// What this run gets wrong and the other does not, the most severe and then the earliest first.
    pub(crate) fn discrepancies(&self, other: &Self, tier: Tier) -> Vec<Discrepancy> {
        let mut discrepancies = match (self, other) {
            (Self::Case(run), Self::Case(other)) => {
                discrepancies_between(&run.results, &other.results, tier, Discrepancy::of_case)
            }
            (Self::Items(run), Self::Items(other)) => {
                discrepancies_between(&run.results, &other.results, tier, Discrepancy::of_items)
            }
            _ => Vec::new(),
        };
        discrepancies.sort_by_key(|discrepancy| (discrepancy.tier, discrepancy.step));
        // Report an early end only if there is no regression, which would be more informative.
        let is_worse = discrepancies
            .iter()
            .any(|it| it.standing == Standing::Worse);
        if !is_worse && let Some(why) = self.why_ended_before(other) {
            discrepancies.push(Discrepancy::of_early_end(&why));
        }
        discrepancies
    }

    /// How badly this rerun fails the check of a discrepancy, not counting what the baseline got wrong in `first_runs`, the runs that
    /// showed the discrepancy. Returns `None` if the rerun did not judge that check.
    pub fn badness(
        &self,
        discrepancy: &Discrepancy,
        first_runs: &FirstRuns,
        tier: Tier,
    ) -> Option<Badness> {
        let Some(check) = &discrepancy.check else {
            // The discrepancy is an early end, so the only question is whether the rerun has ended early too.
            let has_ended_early = self.why_ended_before(&first_runs.on_baseline).is_some();
            return Some(Badness::of(has_ended_early));
        };
        match (self, &first_runs.on_baseline, &first_runs.on_change) {
            (Self::Case(rerun), Self::Case(baseline), Self::Case(change)) => {
                let first_results = [&baseline.results, &change.results];
                rerun.results.badness_beyond(check, first_results, tier)
            }
            (Self::Items(rerun), Self::Items(baseline), Self::Items(change)) => {
                let first_results = [&baseline.results, &change.results];
                rerun.results.badness_beyond(check, first_results, tier)
            }
            // Runs of one sample are always of one kind.
            _ => None,
        }
    }

    /// How many checks that count as coverage were judged in both runs. For a recovery program those are the comparisons of recovered
    /// items, and for an item program its calls after the creation of the tables. A saved case has none.
    pub(crate) fn count_of_common_checks(&self, other: &Self, sample: &Sample) -> u64 {
        let count = match (self, other, sample) {
            (Self::Case(run), Self::Case(other), Sample::Recovery { drawn, .. }) => {
                checks_of_recovered_items(drawn)
                    .iter()
                    .filter(|check| run.results.is_comparable(check, &other.results))
                    .count()
            }
            (Self::Items(run), Self::Items(other), Sample::Items(program)) => {
                let checks = run.results.checks.keys();
                let common = checks.filter(|check| other.results.checks.contains_key(check));
                common.count().saturating_sub(program.tables.len())
            }
            _ => 0,
        };
        count as u64
    }
}

/// The checks of a program that compare recovered items. A check is left out if a result without items may pass it, because a service
/// that loses everything would pass it too.
fn checks_of_recovered_items(program: &Drawn) -> Vec<CheckId> {
    let mut checks = Vec::new();
    for (index, origin) in program.origins().enumerate() {
        if origin.compares_items && !origin.may_be_empty {
            checks.push(CheckId::of_step(format!("steps/{index}")));
        }
    }
    checks
}
