//! The mutants of the reference model, as the bugs that a plan can name.

use std::fmt;
use std::sync::LazyLock;

use lookback_mutants::mutant::Layer;
use lookback_mutants::{Mutant, simulation};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A mutant that the simulation can run. It is stored as its name.
#[derive(Clone, Copy)]
pub struct ReferenceBug(&'static Entry);

struct Entry {
    mutant: &'static Mutant,
    system_name: String,
    /// Set if `--bugs` runs it: the clause that a finding has to cite.
    cited_clause: Option<&'static str>,
}

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let planted = simulation::planted();
    let entry = |mutant: &'static Mutant| Entry {
        mutant,
        system_name: format!("reference+{}", mutant.name),
        cited_clause: planted
            .iter()
            .find_map(|(name, clause)| (*name == mutant.name).then_some(*clause)),
    };
    // Simulated calls have no HTTP headers or statuses.
    let is_expressible = |mutant: &&Mutant| !matches!(mutant.layer, Layer::Http(_));
    let mutants = lookback_mutants::all().iter().filter(is_expressible);
    mutants.map(entry).collect()
});

impl ReferenceBug {
    pub fn all() -> impl Iterator<Item = Self> {
        ENTRIES.iter().map(Self)
    }

    /// Those that `--bugs` runs, because the simulation has to catch them.
    pub fn planted() -> impl Iterator<Item = Self> {
        Self::all().filter(|bug| bug.0.cited_clause.is_some())
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|bug| bug.name() == name)
    }

    pub fn mutant(self) -> &'static Mutant {
        self.0.mutant
    }

    pub fn name(self) -> &'static str {
        self.0.mutant.name
    }

    /// What is wrong, in a sentence.
    pub fn about(self) -> &'static str {
        self.0.mutant.description
    }

    /// The name of the model with this bug, in histories and campaign results.
    pub fn system_name(self) -> &'static str {
        &self.0.system_name
    }

    /// The id of the contract clause that a violation must cite for the bug to count as caught.
    pub fn clause(self) -> &'static str {
        self.0.cited_clause.unwrap_or(self.0.mutant.clause)
    }
}

impl PartialEq for ReferenceBug {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl Eq for ReferenceBug {}

impl fmt::Debug for ReferenceBug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for ReferenceBug {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for ReferenceBug {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        Self::named(&name).ok_or_else(|| {
            let names = Vec::from_iter(Self::planted().map(Self::name)).join(", ");
            de::Error::custom(format!(
                "no planted bug is called {name:?}: give one of {names}"
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use lookback_sim::{Finding, RunOptions, recovery};

    use super::super::ReferencePlan;
    use super::*;

    #[test]
    fn every_planted_bug_is_a_mutant() {
        for (name, _) in simulation::planted() {
            assert!(ReferenceBug::named(name).is_some(), "{name}");
        }
    }

    /// Otherwise every mutant would be caught for the way in which it is run.
    #[test]
    fn a_mutant_that_changes_nothing_has_no_finding() {
        let builder = lookback_mutants::mutant::mutant("unmodified", "");
        let mutant = builder.handles(|model, call| model.forward(&call));
        let bug = ReferenceBug(Box::leak(Box::new(Entry {
            mutant: Box::leak(Box::new(mutant)),
            system_name: "unmodified".to_owned(),
            cited_clause: None,
        })));
        for seed in 1..=3 {
            let plan = ReferencePlan::new(seed, Some(bug));
            let result = recovery::run(&plan.reference, &plan.scenario, RunOptions::default());
            assert_eq!(Finding::describe(&result), None, "seed {seed}");
        }
    }
}
