//! The planted bugs of the reference model, as a plan can name them: mutants, and defects of the process around the
//! model.

#[cfg(test)]
#[cfg(feature = "slow")]
mod fault_tests;

use std::fmt;
use std::sync::LazyLock;

use lookback_mutants::mutant::Layer;
use lookback_mutants::{Mutant, faults, simulation};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A bug that the simulation can run. It is stored as its name.
#[derive(Clone, Copy)]
pub struct ReferenceBug(&'static Entry);

struct Entry {
    name: &'static str,
    about: &'static str,
    defect: Defect,
    system_name: String,
    catch: Catch,
}

#[derive(Clone, Copy)]
enum Defect {
    Mutant(&'static Mutant),
    Transfers(TransferBug),
}

/// What counts as catching a bug.
#[derive(Clone, Copy, PartialEq)]
enum Catch {
    /// A finding that cites this clause. `--bugs` runs the bug only if it is planted; other tests catch the rest.
    Clause { id: &'static str, is_planted: bool },
    /// Any finding: the bug does nothing until a fault strikes, and its damage depends on what that fault meets.
    AfterFault,
}

/// A defect in the handling of exports and imports, which only a fault reveals.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TransferBug {
    RestartForgetsUploads,
    RestartCompletesUploads,
    RestartRepeatsImports,
    SecondCrashLosesAJob,
    LateTimerIsDropped,
    EarlyTimerIsDropped,
    FailedUploadIsIgnored,
    UnreadableObjectIsSkipped,
    S3CallsHaveNoTimeout,
    RetryKeepsHalfAnObject,
}

#[rustfmt::skip]
const TRANSFER_BUGS: [(TransferBug, &str, &str); 10] = [
    (TransferBug::RestartForgetsUploads, "restart-forgets-a-running-export",
        "A restart does not take up an export that was uploading its files."),
    (TransferBug::RestartCompletesUploads, "restart-completes-a-partial-export",
        "A restart marks an export that was uploading its files as COMPLETED."),
    (TransferBug::RestartRepeatsImports, "restart-repeats-an-import",
        "A restart reads an import from its first object again, and keeps the counts so far."),
    (TransferBug::SecondCrashLosesAJob, "second-crash-loses-a-job",
        "A restart takes its jobs out of the durable queue before they are done."),
    (TransferBug::LateTimerIsDropped, "late-timer-is-dropped",
        "The timer of an export or an import is skipped if it fires more than 15 seconds late."),
    (TransferBug::EarlyTimerIsDropped, "early-timer-is-dropped",
        "The timer of an export or an import is set again only if it fires at least a whole second early."),
    (TransferBug::FailedUploadIsIgnored, "export-ignores-a-failed-upload",
        "An export is COMPLETED although one of its uploads has failed."),
    (TransferBug::UnreadableObjectIsSkipped, "import-skips-an-unreadable-object",
        "An import takes an error of GetObject for a missing object, and goes on."),
    (TransferBug::S3CallsHaveNoTimeout, "s3-calls-have-no-timeout",
        "An export or an import waits for S3 without a limit."),
    (TransferBug::RetryKeepsHalfAnObject, "retried-upload-keeps-half-an-object",
        "An upload is not repeated if its key exists, even if the object is incomplete."),
];

impl Entry {
    fn new(name: &'static str, about: &'static str, defect: Defect, catch: Catch) -> Self {
        let system_name = format!("reference+{name}");
        Self { name, about, defect, system_name, catch }
    }

    fn of_mutant(mutant: &'static Mutant, catch: Catch) -> Self {
        Self::new(mutant.name, mutant.description, Defect::Mutant(mutant), catch)
    }
}

static FAULT_MUTANTS: LazyLock<Vec<Mutant>> = LazyLock::new(faults::mutants);

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let planted = simulation::planted();
    let entry = |mutant: &'static Mutant| {
        let cited = planted.iter().find_map(|(name, clause)| (*name == mutant.name).then_some(*clause));
        let (id, is_planted) = (cited.unwrap_or(mutant.clause), cited.is_some());
        Entry::of_mutant(mutant, Catch::Clause { id, is_planted })
    };
    // Simulated calls have no HTTP headers or statuses.
    let is_expressible = |mutant: &&Mutant| !matches!(mutant.layer, Layer::Http(_));
    let mutants = lookback_mutants::all().iter().filter(is_expressible).map(entry);
    let of_faults = FAULT_MUTANTS.iter().map(|it| Entry::of_mutant(it, Catch::AfterFault));
    let of_transfers =
        TRANSFER_BUGS.map(|(bug, name, about)| Entry::new(name, about, Defect::Transfers(bug), Catch::AfterFault));
    mutants.chain(of_faults).chain(of_transfers).collect()
});

impl ReferenceBug {
    pub fn all() -> impl Iterator<Item = Self> {
        ENTRIES.iter().map(Self)
    }

    /// Those that `--bugs` runs, because the simulation has to catch them.
    pub fn planted() -> impl Iterator<Item = Self> {
        Self::all().filter(|bug| !matches!(bug.0.catch, Catch::Clause { is_planted: false, .. }))
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|bug| bug.name() == name)
    }

    pub fn mutant(self) -> Option<&'static Mutant> {
        match self.0.defect {
            Defect::Mutant(mutant) => Some(mutant),
            Defect::Transfers(_) => None,
        }
    }

    pub fn of_transfers(self) -> Option<TransferBug> {
        match self.0.defect {
            Defect::Mutant(_) => None,
            Defect::Transfers(bug) => Some(bug),
        }
    }

    pub fn name(self) -> &'static str {
        self.0.name
    }

    /// What is wrong, in a sentence.
    pub fn about(self) -> &'static str {
        self.0.about
    }

    /// The name of the model with this bug, in histories and campaign results.
    pub fn system_name(self) -> &'static str {
        &self.0.system_name
    }

    /// The id of the clause that a finding must cite for the bug to count as caught. `None` for a bug that needs a
    /// fault.
    pub fn clause(self) -> Option<&'static str> {
        match self.0.catch {
            Catch::Clause { id, .. } => Some(id),
            Catch::AfterFault => None,
        }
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
            de::Error::custom(format!("no planted bug is called {name:?}: give one of {names}"))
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
        let entry = Entry::of_mutant(Box::leak(Box::new(mutant)), Catch::AfterFault);
        let bug = ReferenceBug(Box::leak(Box::new(entry)));
        for seed in 1..=3 {
            let plan = ReferencePlan::new(seed, Some(bug));
            let result = recovery::run(&plan.reference, &plan.scenario, RunOptions::default());
            assert_eq!(Finding::describe(&result), None, "seed {seed}");
        }
    }
}
