//! Compares two runs of one sample (a program or saved case), one from each build, and describes their differences as losses. The
//! search, the reruns and the shrinker all use this.
//!
//! A *check* is one judged result, such as the response to a step. A *loss* is a check that one run gets wrong where the other does
//! not. A *tier* is a severity: data, behaviour or wording.

use lookback_cases::baseline::cause::Cause;
use lookback_cases::baseline::{CheckId, Defect, Results};
use lookback_cases::finding::{RecoveryPath, mask_volatile};
use lookback_cases::tier::Tier;
use lookback_cases::words;
use lookback_gate::baseline::{Badness, Sides, Standing};
use lookback_gate::story::Event;

use super::accept;
use super::build::{Run, Sample};
use super::suspect::Sent;
use crate::draw::Drawn;
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::{Difference, ProgramResult, WrongPart};
use crate::report::truncate;

/// A check that one run gets wrong in places where the other run does not. It need not be a loss of data.
#[derive(Clone)]
pub(super) struct Loss {
    pub standing: Standing,
    /// `None` if the loss is only that the run ended without a verdict, earlier than the other run.
    pub check: Option<CheckId>,
    /// The index of the step in its case or item program.
    pub step: Option<usize>,
    pub tier: Tier,
    pub title: String,
    /// The name by which `--accept` refers to this loss.
    pub name: String,
    /// A description of the step, for the report.
    pub place: String,
    pub clause: Option<String>,
    pub sides: Sides,
    /// The calls that lead to the defect.
    pub events: Vec<Event>,
    /// Whether the other run has a result of the check.
    pub is_compared: bool,
    /// For an item program, the first wrong place.
    pub difference: Option<Difference>,
}

impl Loss {
    fn new(title: String, place: &str, expected: &str, found: &str) -> Self {
        Self {
            standing: Standing::Worse,
            check: None,
            step: None,
            tier: Tier::Behaviour,
            name: Cause::Title(title.clone(), None).name(),
            title,
            place: truncate(place),
            clause: None,
            sides: Sides {
                expected: truncate(expected),
                baseline: "it gets further".to_owned(),
                change: truncate(found),
            },
            is_compared: true,
            events: Vec::new(),
            difference: None,
        }
    }

    fn of_case(defect: &Defect) -> Self {
        let finding = defect.example();
        let clause_of_path = finding.recovery_path().map(RecoveryPath::guarantee_clause);
        let clause = finding.clause.as_deref().or(clause_of_path);
        let title = words::cause(&finding);
        let cause = Cause::of(
            &finding,
            None,
            mask_volatile(&title),
            clause.unwrap_or_default(),
        );
        let expected = words::wanted_at_place(&finding);
        Self {
            step: finding.step.index,
            events: lookback_cases::story::events(&finding),
            clause: clause.map(str::to_owned),
            name: cause.name(),
            ..Self::new(
                title,
                &words::step(&finding),
                &expected,
                &words::got(&finding),
            )
        }
    }

    fn of_items(part: &WrongPart) -> Self {
        let difference = &part.difference;
        let cause = &difference.cause;
        let title = match cause.kind {
            Kind::Body => format!("{} differs at {}", cause.operation, cause.at),
            _ => cause.to_string(),
        };
        let place = format!("{} {}", cause.operation, difference.request);
        let loss = Self::new(title, &place, &difference.expected, &difference.found);
        Self {
            step: Some(difference.step),
            difference: Some(difference.clone()),
            name: accept::cause_of(part).map_or(loss.name, |it| it.name()),
            ..loss
        }
    }
}

/// One loss for each check in which `run` differs from `other`. `loss_of` converts a defect of a case, or of an item program, to a
/// loss.
fn losses_of<D>(
    run: &Results<D>,
    other: &Results<D>,
    tier: Tier,
    loss_of: fn(&D) -> Loss,
) -> Vec<Loss> {
    let mut losses = Vec::new();
    for difference in run.differences(other, tier) {
        let Some(defect) = difference.defects.first() else {
            continue;
        };
        let mut loss = Loss {
            standing: difference.standing,
            check: Some(difference.id.clone()),
            tier: difference.tier,
            is_compared: difference.other.is_some(),
            ..loss_of(defect)
        };
        loss.sides.baseline = match difference.other {
            None => "not reached".to_owned(),
            Some(checked) => match checked.defects().first() {
                None => "as expected".to_owned(),
                Some(defect) => format!("wrong in other places: {}", loss_of(defect).title),
            },
        };
        losses.push(loss);
    }
    losses
}

impl ProgramResult {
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
            Self::Case(run) => !run
                .results
                .differences(&Results::default(), tier)
                .is_empty(),
            Self::Items(run) => !run
                .results
                .differences(&Results::default(), tier)
                .is_empty(),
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
    pub fn why_behind(&self, other: &Self) -> Option<String> {
        match (self, other) {
            (Self::Case(run), Self::Case(other)) => run.is_behind(other).then(|| run.why_ended()),
            (Self::Items(run), Self::Items(other)) => {
                let is_behind = !run.results.has_come_as_far_as(&other.results);
                run.why_unjudged().filter(|_| is_behind).map(str::to_owned)
            }
            _ => None,
        }
    }

    /// What this run gets wrong and the other does not, the most severe and then the earliest first.
    pub fn losses(&self, other: &Self, tier: Tier) -> Vec<Loss> {
        let mut losses = match (self, other) {
            (Self::Case(run), Self::Case(other)) => {
                losses_of(&run.results, &other.results, tier, Loss::of_case)
            }
            (Self::Items(run), Self::Items(other)) => {
                losses_of(&run.results, &other.results, tier, Loss::of_items)
            }
            _ => Vec::new(),
        };
        losses.sort_by_key(|it| (it.tier, it.step));
        // Report an early end only if there is no regression, which would be more informative.
        let is_worse = losses.iter().any(|it| it.standing == Standing::Worse);
        if !is_worse && let Some(why) = self.why_behind(other) {
            let title = "a program ends without a verdict, and only on the change";
            losses.push(Loss::new(
                title.to_owned(),
                "",
                "a verdict on every step",
                &why,
            ));
        }
        losses
    }

    /// How badly this rerun fails the check of `loss`, beyond the baseline's first run. `first` holds the original runs that showed the
    /// loss. Returns `None` if the rerun did not judge that check.
    pub fn badness(&self, loss: &Loss, first: &Sent, tier: Tier) -> Option<Badness> {
        let Some(check) = &loss.check else {
            let lacks_verdict = self.why_behind(&first.on_baseline).is_some();
            return Some(Badness::of(lacks_verdict));
        };
        match (self, &first.on_baseline, &first.on_change) {
            (Self::Case(run), Self::Case(baseline), Self::Case(change)) => run
                .results
                .badness_beyond(check, [&baseline.results, &change.results], tier),
            (Self::Items(run), Self::Items(baseline), Self::Items(change)) => run
                .results
                .badness_beyond(check, [&baseline.results, &change.results], tier),
            _ => None,
        }
    }

    /// How many recoveries, or calls after the creation of the tables, both runs were judged on.
    pub fn compared_with(&self, other: &Self, sample: &Sample) -> u64 {
        let count = match (self, other, sample) {
            (Self::Case(run), Self::Case(other), Sample::Case { program, .. }) => {
                let origins = program.iter().flat_map(Drawn::origins).enumerate();
                let recoveries =
                    origins.filter(|(_, origin)| origin.compares_items && !origin.may_be_empty);
                let checks =
                    recoveries.map(|(index, _)| CheckId::of_step(format!("steps/{index}")));
                checks
                    .filter(|it| run.results.is_comparable(it, &other.results))
                    .count()
            }
            (Self::Items(run), Self::Items(other), Sample::Items { program, .. }) => {
                let checks = run.results.checks.keys();
                let common = checks.filter(|it| other.results.checks.contains_key(it));
                common.count().saturating_sub(program.tables.len())
            }
            _ => 0,
        };
        count as u64
    }
}
