//! Gives the defects to the catalogue and to `explore`.

use std::sync::LazyLock;

use crate::defect::{self, Change, Defect};
use crate::failure_reports::hides_culprit;
use crate::judge::{Judge, Verdict, in_parallel};
use crate::log::Log;
use crate::trial;

/// The sample has the cases about the members of item operations, and the item programs of so many steps.
const SAMPLED_CASES: &str = "item-";
const SAMPLED_STEPS: &str = "200";
/// It has one in so many of the defects that those cases meet, and whose rules they cite or that the table excuses.
const SAMPLE_STEP: u32 = 8;

static CATALOGUE: LazyLock<Judge> = LazyLock::new(|| Judge::new(trial::cases(false, |_| true)));

/// The groups of cases that run with restarts. Each restart repeats all earlier calls, so the others would take too
/// long.
const RESTARTED_GROUPS: [&str; 10] = [
    "members/",
    "backup-",
    "export-api/",
    "kinesis/",
    "policy/",
    "restore/",
    "pitr-restore/",
    "survival/",
    "tag/",
    "ttl/",
];

static PERSISTENT_CATALOGUE: LazyLock<Judge> = LazyLock::new(|| {
    let is_restarted = |id: &str| RESTARTED_GROUPS.iter().any(|group| id.starts_with(group));
    Judge::new(trial::cases(true, |case| is_restarted(&case.id)))
});

static EXPLORE: LazyLock<Judge> = LazyLock::new(|| {
    let mut trials = trial::recovery_programs(false);
    trials.extend(trial::item_programs(&[]));
    Judge::new(trials)
});

static PERSISTENT_EXPLORE: LazyLock<Judge> = LazyLock::new(|| Judge::new(trial::recovery_programs(true)));

/// What has become of a defect.
pub struct Outcome {
    pub defect: Defect,
    pub catalogue: Verdict,
    pub explore: Verdict,
}

impl Outcome {
    /// Whether the failure report of either judge does not show the culprit.
    pub fn has_unclear_report(&self) -> bool {
        hides_culprit(&self.defect, &self.catalogue) || hides_culprit(&self.defect, &self.explore)
    }
}

/// The catalogue and `explore`, as they have to run to find a defect.
pub fn judges(defect: &Defect) -> [&'static LazyLock<Judge>; 2] {
    match defect.change {
        Change::Forgets => [&PERSISTENT_CATALOGUE, &PERSISTENT_EXPLORE],
        _ => [&CATALOGUE, &EXPLORE],
    }
}

fn verdict_of_catalogue(defect: &Defect) -> Verdict {
    let [catalogue, _] = judges(defect);
    catalogue.verdict(defect)
}

fn verdict_of_explore(defect: &Defect) -> Verdict {
    let [_, explore] = judges(defect);
    // Its programs are judged by the table, so they need not run.
    if defect.is_excused() && explore.meets(defect) {
        return Verdict::Missed;
    }
    explore.verdict(defect)
}

/// The outcomes of these defects. For all of them, this takes minutes.
pub fn outcomes(defects: &[Defect]) -> Vec<Outcome> {
    let log = Log::open();
    in_parallel(defects, |defect| Outcome {
        defect: defect.clone(),
        catalogue: log.verdict(format!("catalogue {defect}"), || verdict_of_catalogue(defect)),
        explore: log.verdict(format!("explore {defect}"), || verdict_of_explore(defect)),
    })
}

/// The outcomes of a few defects with a few cases and item programs. The whole commands find more.
pub fn sample() -> Vec<Outcome> {
    let prefix = format!("{}{SAMPLED_CASES}", trial::BROAD_GROUP);
    let cases = trial::cases(false, |case| case.id.starts_with(&prefix));
    let is_cited = |rule| cases.iter().any(|it| it.cites(rule));
    let mut defects = defect::all();
    defects.retain(|it| it.is_one_in(SAMPLE_STEP) && it.ruling().rule().is_none_or(is_cited));

    let catalogue = Judge::new(cases);
    let explore = Judge::new(trial::item_programs(&["--steps", SAMPLED_STEPS]));
    defects.retain(|it| catalogue.meets(it));
    in_parallel(&defects, |defect| Outcome {
        defect: defect.clone(),
        catalogue: catalogue.verdict(defect),
        explore: explore.verdict(defect),
    })
}
