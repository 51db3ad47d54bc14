//! Compares two runs of one sample.

use lookback_cases::baseline::{Address, Examined, Seen};
use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;
use lookback_cases::words;
use lookback_gate::baseline::Sides;

use super::build::{Run, Sample};
use crate::difference::Kind;
use crate::execute::{Difference, ProgramResult};
use crate::report::truncate;

/// What the baseline's side says if it has what was expected.
const RIGHT: &str = "as expected";

/// One thing that a run gets wrong, and another right.
#[derive(Clone)]
pub(super) struct Loss {
    /// It is empty if the run was not judged as far as the other.
    pub address: Address,
    /// The index of the step in its case or item program.
    pub step: Option<usize>,
    pub tier: Tier,
    pub title: String,
    /// The step in words.
    pub place: String,
    pub clause: Option<String>,
    pub sides: Sides,
}

fn title(difference: &Difference) -> String {
    let cause = &difference.cause;
    match cause.kind {
        Kind::Body => format!("{} differs at {}", cause.operation, cause.at),
        _ => cause.to_string(),
    }
}

impl ProgramResult {
    fn shows(&self, address: &[String]) -> Seen {
        let mut wholes = (1..address.len()).filter_map(|length| address.get(..length));
        if self.wrong_parts.contains_key(address) {
            Seen::Wrong
        } else if wholes.any(|it| self.wrong_parts.contains_key(it))
            || !address.get(..2).is_some_and(|it| self.judged.contains(it))
        {
            Seen::Unreached
        } else {
            Seen::Right
        }
    }

    fn why_unjudged(&self) -> Option<&str> {
        let throttled =
            (self.indeterminate > 0).then_some("a call was throttled, or the service was gone");
        self.timed_out.as_deref().or(throttled)
    }

    fn parts_seen_as<'a>(
        &'a self,
        seen: Seen,
        other: &'a Self,
        tier: Tier,
    ) -> impl Iterator<Item = (&'a Address, &'a Difference)> {
        let parts = self.wrong_parts.iter();
        parts.filter(move |(address, it)| it.cause.tier() <= tier && other.shows(address) == seen)
    }
}

fn losses_of_case(run: &Examined, other: &Examined, tier: Tier) -> Vec<Loss> {
    let losses = run.worse_than(other, tier).map(|(address, defect)| {
        let finding = defect.example();
        let lesser = other.below(address).next().map(|it| it.example());
        let path = finding.recovery_path();
        Loss {
            address: address.clone(),
            step: finding.step.index,
            tier: finding.tier().unwrap_or(tier),
            title: words::cause(&finding),
            place: truncate(&words::step(&finding)),
            clause: (finding.clause.clone()).or(path.map(|it| it.guarantee_clause().to_owned())),
            sides: Sides {
                expected: truncate(&words::wanted_at_place(&finding)),
                baseline: lesser.map_or(RIGHT.to_owned(), |it| {
                    truncate(&format!("a lesser defect: {}", words::difference(&it)))
                }),
                change: truncate(&words::got(&finding)),
            },
        }
    });
    losses.collect()
}

fn losses_of_items(run: &ProgramResult, other: &ProgramResult, tier: Tier) -> Vec<Loss> {
    let losses = run.parts_seen_as(Seen::Right, other, tier);
    let losses = losses.map(|(address, difference)| {
        let mut below = other.wrong_parts.iter();
        let lesser = below.find(|(it, _)| it.starts_with(address));
        Loss {
            address: address.clone(),
            step: Some(difference.step),
            tier: difference.cause.tier(),
            title: title(difference),
            place: truncate(&format!(
                "{} {}",
                difference.cause.operation, difference.request
            )),
            clause: None,
            sides: Sides {
                expected: truncate(&difference.expected),
                baseline: lesser.map_or(RIGHT.to_owned(), |(_, it)| {
                    truncate(&format!("a lesser defect: {}", title(it)))
                }),
                change: truncate(&difference.found),
            },
        }
    });
    losses.collect()
}

impl Run {
    /// Whether it was judged to its end, and has no defect of this tier or a more severe one.
    pub fn passes(&self, tier: Tier) -> bool {
        match self {
            Self::Case(it) => {
                it.run.verdict == Verdict::Pass && it.defects_up_to(tier).count() == 0
            }
            Self::Items(it) => {
                let mut parts = it.wrong_parts.values();
                it.why_unjudged().is_none() && parts.all(|it| it.cause.tier() > tier)
            }
        }
    }

    /// What this run gets wrong and the other right, the most severe and then the earliest first.
    pub fn losses(&self, other: &Self, tier: Tier) -> Vec<Loss> {
        let (mut losses, why_unjudged) = match (self, other) {
            (Self::Case(run), Self::Case(other)) => {
                (losses_of_case(run, other, tier), run.unjudged_beside(other))
            }
            (Self::Items(run), Self::Items(other)) => {
                let is_behind = !other.judged.is_subset(&run.judged);
                let why = run.why_unjudged().filter(|_| is_behind);
                (losses_of_items(run, other, tier), why)
            }
            _ => (Vec::new(), None),
        };
        losses.sort_by_key(|it| (it.tier, it.step));
        // A defect that ends the run says more than that it has ended.
        let why_unjudged = why_unjudged.filter(|_| losses.is_empty());
        losses.extend(why_unjudged.map(|why| Loss {
            address: Vec::new(),
            step: None,
            tier: Tier::Behaviour,
            title: "a program ends without a verdict, and only on the change".to_owned(),
            place: String::new(),
            clause: None,
            sides: Sides {
                expected: "a verdict on every step".to_owned(),
                baseline: "it gets further".to_owned(),
                change: truncate(why),
            },
        }));
        losses
    }

    /// The tiers and titles of the defects at places that the baseline has never reached.
    pub fn newly_visible(&self, baseline: &Self, tier: Tier) -> Vec<(Tier, String)> {
        match (self, baseline) {
            (Self::Case(run), Self::Case(baseline)) => run
                .defects_up_to(tier)
                .filter(|(address, it)| baseline.shows(run, address, it) == Seen::Unreached)
                .filter_map(|(_, it)| Some((it.finding.tier()?, words::cause(&it.finding))))
                .collect(),
            (Self::Items(run), Self::Items(baseline)) => run
                .parts_seen_as(Seen::Unreached, baseline, tier)
                .map(|(_, it)| (it.cause.tier(), title(it)))
                .collect(),
            _ => Vec::new(),
        }
    }

    /// How many recoveries, or calls after the creation of the tables, both runs were judged on.
    pub fn compared_with(&self, other: &Self, sample: &Sample) -> u64 {
        let count = match (self, other, sample) {
            (Self::Case(run), Self::Case(other), Sample::Case { program, .. }) => {
                let origins = program.iter().flat_map(|it| it.1.origins()).enumerate();
                let recoveries = origins.filter(|(_, it)| it.compares_items && !it.may_be_empty);
                let positions = recoveries.map(|(index, _)| format!("steps/{index}"));
                positions
                    .filter(|at| {
                        [run, other]
                            .iter()
                            .all(|it| it.run.trail.steps.contains_key(at))
                    })
                    .count()
            }
            (Self::Items(run), Self::Items(other), Sample::Items { program, .. }) => {
                let common = run.judged.intersection(&other.judged).count();
                common.saturating_sub(program.tables.len())
            }
            _ => 0,
        };
        count as u64
    }
}
