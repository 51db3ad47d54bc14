//! The programs of the state machine as cases. An id says all that its program depends on, so `--case` can draw it again:
//!
//! | id | program |
//! | --- | --- |
//! | `generated/probe-streams` | tests whether the service offers a feature |
//! | `generated/quick-probe-streams` | the same, on a real clock |
//! | `generated/seed-0-history-3` | the fourth history of a seed |
//! | `generated/seed-0-history-3-without-1c0` | the same without some features, which are the bits of that hexadecimal number |
//! | `generated/seed-0-history-3-within-125` | the same for a real clock, with waits of 125 seconds at most |

use std::collections::BTreeSet;

use lookback_cases::case::Case;
use lookback_cases::finding::RecoveryPath;
use lookback_cases::program::GENERATED;
use lookback_machine::{Feature, OrdinaryPlan};

#[derive(Clone, Debug)]
pub enum Generated {
    Probe(Feature),
    QuickProbe(Feature),
    History(OrdinaryPlan),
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

/// The plan that the part of an id after [`GENERATED`] stands for, unless that has a spelling of its own.
fn plan_of(name: &str) -> Option<OrdinaryPlan> {
    let value_after = |word: &str| name.split('-').skip_while(|it| *it != word).nth(1);
    let wait_s_max = match value_after("within") {
        Some(seconds) => Some(i64::from(seconds.parse::<u32>().ok()?)),
        None => None,
    };
    let left_out = u64::from_str_radix(value_after("without").unwrap_or("0"), 16).ok()?;
    let all = features(wait_s_max.is_some());
    let plan = OrdinaryPlan {
        seed: value_after("seed")?.parse().ok()?,
        number: value_after("history")?.parse().ok()?,
        features: BTreeSet::from_iter(all.filter(|it| left_out & bit(*it) == 0)),
        wait_s_max,
    };
    (plan.number < OrdinaryPlan::COUNT).then_some(plan)
}

impl Generated {
    pub fn id(&self) -> String {
        let plan = match self {
            Self::Probe(feature) => return format!("{GENERATED}probe-{}", name_in_ids(*feature)),
            Self::QuickProbe(feature) => {
                return format!("{GENERATED}quick-probe-{}", name_in_ids(*feature));
            }
            Self::History(plan) => plan,
        };
        let mut id = format!("{GENERATED}seed-{}-history-{}", plan.seed, plan.number);
        let left_out = features(plan.wait_s_max.is_some()).filter(|it| !plan.features.contains(it));
        if let bits @ 1.. = left_out.map(bit).sum::<u64>() {
            id += &format!("-without-{bits:x}");
        }
        if let Some(wait_s_max) = plan.wait_s_max {
            id += &format!("-within-{wait_s_max}");
        }
        id
    }

    pub fn of_id(id: &str) -> Option<Self> {
        let history = plan_of(id.strip_prefix(GENERATED)?).map(Self::History);
        let probes = features(true).flat_map(|it| [Self::Probe(it), Self::QuickProbe(it)]);
        history.into_iter().chain(probes).find(|it| it.id() == id)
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
        };
        if script.program.steps.is_empty() {
            return None;
        }
        let mut program = script.named(self.id());
        // The first clause gives a case its strength, which must not depend on the step that happens to be the last.
        let path = script.origins.iter().find_map(|it| it.path);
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
            let plan = OrdinaryPlan {
                seed: u64::MAX,
                number: 1,
                features,
                wait_s_max,
            };
            let id = Generated::History(plan.clone()).id();
            let Some(Generated::History(again)) = Generated::of_id(&id) else {
                panic!("{id}");
            };
            assert_eq!(format!("{again:?}"), format!("{plan:?}"));
        }
        let probe = Generated::of_id("generated/probe-global-indexes");
        assert!(matches!(
            probe,
            Some(Generated::Probe(Feature::GlobalIndexes))
        ));
    }

    #[test]
    fn no_other_name_is_an_id() {
        for name in [
            "seed-0-history-9999",
            "seed-0-history-1-without-0",
            "seed-0-history-1-within--5",
            "history-1-seed-0",
            "probe-nothing",
            "",
        ] {
            assert!(
                Generated::of_id(&format!("{GENERATED}{name}")).is_none(),
                "{name}"
            );
        }
    }
}
