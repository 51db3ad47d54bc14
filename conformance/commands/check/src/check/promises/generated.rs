//! Wraps generated programs as cases. A *history* is a random program of writes and recoveries. An id encodes all
//! inputs of its program, so `--case` can generate the program again:
//!
//! | id | program |
//! | --- | --- |
//! | `generated/probe-streams` | tests whether the service offers a feature |
//! | `generated/quick-probe-streams` | the same, on a real clock |
//! | `generated/seed-0-history-3` | the fourth history of a seed |
//! | `generated/seed-0-history-3-without-1c0` | the same without some features, which are the bits of that hexadecimal number |
//! | `generated/seed-0-history-3-within-125` | the same for a real clock, with waits of 125 seconds at most |
//! | `generated/seed-0-rates-restores` | the restores in a row of a seed, with the same endings |

use std::collections::BTreeSet;

use lookback_case_format::case::Case;
use lookback_case_format::program::{Action, GENERATED};
use lookback_findings::finding::RecoveryPath;
use lookback_generator::{OrdinaryPlan, RateKind};
use lookback_machine::Feature;

use super::rates::{self, RatePlan};

#[derive(Clone, Debug)]
pub enum Generated {
    Probe(Feature),
    QuickProbe(Feature),
    History(OrdinaryPlan),
    Rates(RatePlan),
}

/// The features that a history may use on this kind of clock.
pub fn features(has_real_clock: bool) -> impl Iterator<Item = Feature> {
    OrdinaryPlan::features().chain(has_real_clock.then_some(Feature::NoLag))
}

/// Whether this is the id of a history.
pub fn is_history(id: &str) -> bool {
    matches!(Generated::of_id(id), Some(Generated::History(_)))
}

fn bit(feature: Feature) -> u64 {
    1 << feature as u64
}

fn name_in_ids(feature: Feature) -> String {
    feature.name().to_lowercase().replace(' ', "-")
}

/// Parses the part of an id after [`GENERATED`] as a history or a rate program. This also accepts spellings that
/// [`Generated::id`] never produces, so the caller compares the ids.
fn planned(name: &str) -> Option<Generated> {
    let value_after = |word: &str| name.split('-').skip_while(|it| *it != word).nth(1);
    let wait_s_max = match value_after("within") {
        Some(seconds) => Some(i64::from(seconds.parse::<u32>().ok()?)),
        None => None,
    };
    let left_out = u64::from_str_radix(value_after("without").unwrap_or("0"), 16).ok()?;
    let is_used = |feature: &Feature| left_out & bit(*feature) == 0;
    let seed = value_after("seed")?.parse().ok()?;
    if let Some(name) = value_after("rates") {
        return Some(Generated::Rates(RatePlan {
            seed,
            kind: RateKind::ALL.into_iter().find(|it| it.name() == name)?,
            features: rates::FEATURES.into_iter().filter(is_used).collect(),
            wait_s_max,
        }));
    }
    let plan = OrdinaryPlan {
        seed,
        number: value_after("history")?.parse().ok()?,
        features: features(wait_s_max.is_some()).filter(is_used).collect(),
        wait_s_max,
    };
    (plan.number < OrdinaryPlan::COUNT).then_some(Generated::History(plan))
}

/// The `-without-…` and `-within-…` suffixes of an id, for a program that has `used` some of `all` features.
fn ending(all: impl IntoIterator<Item = Feature>, used: &BTreeSet<Feature>, wait_s_max: Option<i64>) -> String {
    let mut ending = String::new();
    let left_out = all.into_iter().filter(|it| !used.contains(it));
    if let bits @ 1.. = left_out.map(bit).sum::<u64>() {
        ending += &format!("-without-{bits:x}");
    }
    if let Some(wait_s_max) = wait_s_max {
        ending += &format!("-within-{wait_s_max}");
    }
    ending
}

impl Generated {
    pub fn id(&self) -> String {
        match self {
            Self::Probe(feature) => format!("{GENERATED}probe-{}", name_in_ids(*feature)),
            Self::QuickProbe(feature) => {
                format!("{GENERATED}quick-probe-{}", name_in_ids(*feature))
            }
            Self::History(plan) => {
                let all = features(plan.wait_s_max.is_some());
                let ending = ending(all, &plan.features, plan.wait_s_max);
                format!("{GENERATED}seed-{}-history-{}{ending}", plan.seed, plan.number)
            }
            Self::Rates(plan) => {
                let ending = ending(rates::FEATURES, &plan.features, plan.wait_s_max);
                format!("{GENERATED}seed-{}-rates-{}{ending}", plan.seed, plan.kind.name())
            }
        }
    }

    pub fn of_id(id: &str) -> Option<Self> {
        let planned = planned(id.strip_prefix(GENERATED)?);
        let probes = features(true).flat_map(|it| [Self::Probe(it), Self::QuickProbe(it)]);
        planned.into_iter().chain(probes).find(|it| it.id() == id)
    }

    /// `None` if its plan leaves it nothing to do.
    pub fn case(&self) -> Option<Case> {
        let has_backups = false;
        let (script, title) = match self {
            Self::Probe(feature) => (feature.script(has_backups), title_of_probe(*feature)),
            Self::QuickProbe(feature) => (feature.quick_probe(), title_of_probe(*feature)),
            Self::History(plan) => {
                let title = "Every recovery of a generated history has the right items";
                (plan.script(), title.to_owned())
            }
            Self::Rates(plan) => return plan.case(self.id()),
        };
        if script.program.steps.is_empty() {
            return None;
        }
        let path = script.origins.iter().find_map(|it| it.path);
        let mut program = script.named(self.id());
        for step in &mut program.steps {
            if let Action::Export(export) = step {
                export.by_manifests = true;
            }
        }
        // The first clause gives a case its strength, which must not depend on the step that happens to be the last.
        if let Some(clause) = path.map(RecoveryPath::guarantee_clause) {
            program.clauses.retain(|it| it != clause);
            program.clauses.insert(0, clause.to_owned());
        }
        Some(Case::of_program(program, title))
    }
}

fn title_of_probe(feature: Feature) -> String {
    format!("The service offers {}", feature.name())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_gives_its_program_again() {
        for wait_s_max in [None, Some(125)] {
            let mut features = BTreeSet::from_iter(features(wait_s_max.is_some()));
            features.retain(|it| ![Feature::Exports, Feature::Streams].contains(it));
            let plan = OrdinaryPlan { seed: u64::MAX, number: 1, features, wait_s_max };
            let id = Generated::History(plan.clone()).id();
            let Some(Generated::History(again)) = Generated::of_id(&id) else {
                panic!("{id}");
            };
            assert_eq!(format!("{again:?}"), format!("{plan:?}"));
        }
        let rates = Generated::of_id("generated/seed-3-rates-restores-without-2-within-30");
        assert!(rates.is_some_and(|it| it.case().is_some()));
        let probe = Generated::of_id("generated/probe-global-indexes");
        assert!(matches!(probe, Some(Generated::Probe(Feature::GlobalIndexes))));
    }

    #[test]
    fn no_other_name_is_an_id() {
        for name in [
            "seed-0-history-9999",
            "seed-0-history-1-without-0",
            "seed-0-history-1-within--5",
            "history-1-seed-0",
            "probe-nothing",
            "seed-0-rates-nothing",
            "",
        ] {
            assert!(Generated::of_id(&format!("{GENERATED}{name}")).is_none(), "{name}");
        }
    }
}
