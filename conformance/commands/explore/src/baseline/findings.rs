//! Compares two runs of one sample.

use lookback_cases::baseline::cause::Cause;
use lookback_cases::baseline::{CheckId, Defect, Results};
use lookback_cases::finding::mask_volatile;
use lookback_cases::tier::Tier;
use lookback_cases::words;
use lookback_gate::baseline::{Badness, Sides, Standing};

use lookback_gate::story::Event;

use super::accept;
use super::build::{Run, Sample};
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::{Difference, ProgramResult, WrongPart};
use crate::report::truncate;

/// One result that a run gets wrong in places where another does not.
#[derive(Clone)]
pub(super) struct Loss {
    pub standing: Standing,
    /// `None` if the run was not judged as far as the other.
    pub check: Option<CheckId>,
    /// The index of the step in its case or item program.
    pub step: Option<usize>,
    pub tier: Tier,
    pub title: String,
    /// What `--accept` calls it.
    pub name: String,
    /// The step in words.
    pub place: String,
    pub clause: Option<String>,
    pub sides: Sides,
    pub events: Vec<Event>,
    /// Whether the other run has a result of the check.
    pub is_compared: bool,
    /// For an item program, the first wrong place.
    pub difference: Option<Difference>,
}

impl Loss {
    fn new(title: String, place: &str, [expected, found]: [&str; 2]) -> Self {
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
        let path = finding.recovery_path();
        let sides = [&words::wanted_at_place(&finding), &words::got(&finding)];
        let clause = (finding.clause.as_deref()).or(path.map(|it| it.guarantee_clause()));
        let title = words::cause(&finding);
        let masked = mask_volatile(&title);
        let cause = Cause::of(&finding, None, masked, clause.unwrap_or_default());
        Self {
            step: finding.step.index,
            events: lookback_cases::story::events(&finding),
            clause: clause.map(str::to_owned),
            name: cause.name(),
            ..Self::new(title, &words::step(&finding), sides.map(String::as_str))
        }
    }

    fn of_items(part: &WrongPart) -> Self {
        let (difference, cause) = (&part.difference, &part.difference.cause);
        let title = match cause.kind {
            Kind::Body => format!("{} differs at {}", cause.operation, cause.at),
            _ => cause.to_string(),
        };
        let place = format!("{} {}", cause.operation, difference.request);
        let loss = Self::new(title, &place, [&difference.expected, &difference.found]);
        Self {
            step: Some(difference.step),
            difference: Some(difference.clone()),
            name: accept::cause_of(part).map_or(loss.name, |it| it.name()),
            ..loss
        }
    }
}

fn losses_of<D>([run, other]: [&Results<D>; 2], tier: Tier, loss_of: fn(&D) -> Loss) -> Vec<Loss> {
    let losses = run.differences(other, tier).into_iter().filter_map(|it| {
        let mut loss = loss_of(it.defects.first()?);
        let of_other = it
            .other
            .and_then(|it| it.defects().first().map(|it| loss_of(it).title));
        loss.sides.baseline = match (it.other, of_other) {
            (None, _) => "not reached".to_owned(),
            (_, None) => "as expected".to_owned(),
            (_, Some(title)) => format!("wrong in other places: {title}"),
        };
        Some(Loss {
            standing: it.standing,
            check: Some(it.id.clone()),
            tier: it.tier,
            is_compared: it.other.is_some(),
            ..loss
        })
    });
    losses.collect()
}

impl ProgramResult {
    fn why_unjudged(&self) -> Option<&str> {
        let throttled =
            (self.indeterminate > 0).then_some("a call was throttled, or the service was gone");
        self.timed_out.as_deref().or(throttled)
    }
}

impl Run {
    /// Whether it has a defect of this tier or a more severe one.
    pub fn has_defect(&self, tier: Tier) -> bool {
        match self {
            Self::Case(it) => !it.results.differences(&Results::default(), tier).is_empty(),
            Self::Items(it) => !it.results.differences(&Results::default(), tier).is_empty(),
        }
    }

    /// Whether a time-out, a throttle or the like has ended it.
    pub fn is_indeterminate(&self) -> bool {
        match self {
            Self::Case(it) => it.is_indeterminate(),
            Self::Items(it) => it.why_unjudged().is_some(),
        }
    }

    /// Why it lacks results that the other run has, unless a defect is the reason.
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
                losses_of([&run.results, &other.results], tier, Loss::of_case)
            }
            (Self::Items(run), Self::Items(other)) => {
                losses_of([&run.results, &other.results], tier, Loss::of_items)
            }
            _ => Vec::new(),
        };
        losses.sort_by_key(|it| (it.tier, it.step));
        // A defect that ends the run says more than that it has ended.
        let is_worse = losses.iter().any(|it| it.standing == Standing::Worse);
        losses.extend(self.why_behind(other).filter(|_| !is_worse).map(|why| {
            let title = "a program ends without a verdict, and only on the change";
            Loss::new(title.to_owned(), "", ["a verdict on every step", &why])
        }));
        losses
    }

    /// How bad this repetition is in what `loss` is about. `first` has the runs that have shown it, the baseline's first.
    pub fn badness(&self, loss: &Loss, first: &[Self; 2], tier: Tier) -> Option<Badness> {
        match (&loss.check, self, first) {
            (None, ..) => Some(Badness::of(self.why_behind(&first[0]).is_some())),
            (Some(id), Self::Case(run), [Self::Case(baseline), Self::Case(change)]) => {
                (run.results).badness_beyond(id, [&baseline.results, &change.results], tier)
            }
            (Some(id), Self::Items(run), [Self::Items(baseline), Self::Items(change)]) => {
                (run.results).badness_beyond(id, [&baseline.results, &change.results], tier)
            }
            _ => None,
        }
    }

    /// How many recoveries, or calls after the creation of the tables, both runs were judged on.
    pub fn compared_with(&self, other: &Self, sample: &Sample) -> u64 {
        let count = match (self, other, sample) {
            (Self::Case(run), Self::Case(other), Sample::Case { program, .. }) => {
                let origins = program.iter().flat_map(|it| it.origins()).enumerate();
                let recoveries = origins.filter(|(_, it)| it.compares_items && !it.may_be_empty);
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
