//! Proves each kind of fault by the planted bugs that it reveals, and writes `sim/faults.md`.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::PathBuf;

use lookback_sim::recovery::{self, FaultKind, Faults};
use lookback_sim::shrink::Budget;
use lookback_sim::{Finding, RunOptions};

use super::ReferenceBug;
use crate::simulate::interrupt::Interrupt;
use crate::simulate::pool;
use crate::simulate::reference::ReferencePlan;

/// A bug has to be caught within this many seeds, and to pass as many without faults.
const SEEDS: u64 = 200;
/// A bug counts as out of the reach of some kinds of fault if it passes this many seeds with them.
const SEEDS_OF_OTHER_KINDS: u64 = 100;
/// The default of `--shrink-runs`.
const SHRINK_RUNS: u32 = 400;

fn bugs() -> Vec<ReferenceBug> {
    Vec::from_iter(ReferenceBug::planted().filter(|bug| bug.clause().is_none()))
}

fn table_path() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../faults.md")
}

fn finding(plan: &ReferencePlan) -> Option<Finding> {
    let result = recovery::run(&plan.reference, &plan.scenario, RunOptions::default());
    Finding::all(&result).into_iter().next()
}

/// The first of these seeds that has a finding without the faults of the kinds `off`.
fn first_failure(
    bug: ReferenceBug,
    seeds: impl Iterator<Item = u64>,
    off: &[FaultKind],
) -> Option<(ReferencePlan, Finding)> {
    let mut plans = seeds.map(|seed| ReferencePlan::new(seed, Some(bug)));
    plans.find_map(|mut plan| {
        plan.scenario.faults.retain(|kind| !off.contains(&kind));
        finding(&plan).map(|finding| (plan, finding))
    })
}

/// The kinds of the faults that remain after shrinking.
fn needed_faults(plan: &ReferencePlan, finding: &Finding) -> Vec<FaultKind> {
    let budget = Budget { runs_max: SHRINK_RUNS, go_on: &mut |_, size| size.faults > 1 };
    match recovery::shrink(&plan.reference, &plan.scenario, finding, budget).scenario.faults {
        Faults::Listed(faults) => faults.iter().map(|it| it.kind).collect(),
        Faults::PerMille(_) => panic!("{:?} makes the simulation panic", plan.reference.bug),
    }
}

struct Row {
    seed: u64,
    /// The faults of the first shrunk run, then those of one without the kind of its last fault, and so on until the
    /// bug passes.
    catchers: Vec<Vec<FaultKind>>,
}

fn measure(bug: ReferenceBug) -> Result<Row, String> {
    if let Some((plan, finding)) = first_failure(bug, 1..=SEEDS, &FaultKind::ALL) {
        return Err(format!("seed {} has a finding without faults: {finding}", plan.scenario.seed));
    }
    let mut failure = first_failure(bug, 1..=SEEDS, &[]);
    let seed = failure.as_ref().ok_or("it is not caught")?.0.scenario.seed;
    let (mut catchers, mut off) = (Vec::new(), Vec::new());
    while let Some((plan, finding)) = failure {
        let needed = needed_faults(&plan, &finding);
        let ([last] | [_, last]) = needed[..] else {
            return Err(format!("seed {} shrinks to {needed:?}", plan.scenario.seed));
        };
        off.push(last);
        catchers.push(needed);
        failure = first_failure(bug, 1..=SEEDS_OF_OTHER_KINDS, &off);
    }
    Ok(Row { seed, catchers })
}

#[test]
#[ignore = "takes half a CPU hour"]
fn each_kind_of_fault_has_a_bug_that_only_it_reveals() {
    let mut table = format!(
        "# Which fault catches which bug\n\n\
         Each of these planted bugs of the reference model passes seeds 1 to {SEEDS} without faults. The second column has the faults of its first\n\
         failing seed, after shrinking. With the last kind of each alternative switched off and all others on, it passes seeds 1 to {SEEDS_OF_OTHER_KINDS}.\n\
         [A test](command/src/simulate/reference/bugs/fault_tests.rs) writes this page.\n\n\
         | `--bug` | caught by | first seed | what is wrong |\n| --- | --- | --: | --- |\n"
    );
    let (mut unproven, mut problems) = (BTreeSet::from(FaultKind::ALL), Vec::new());
    let cores = std::thread::available_parallelism().unwrap().get();
    let add_row = |_: &_, bug: &ReferenceBug, row: Result<Row, String>| {
        match row {
            Ok(Row { seed, catchers }) => {
                if let [only] = &catchers[..] {
                    unproven.remove(only.last().unwrap());
                }
                let names = |kinds: &Vec<FaultKind>| {
                    Vec::from_iter(kinds.iter().map(|it| format!("`{}`", it.name()))).join(" and ")
                };
                let catchers = Vec::from_iter(catchers.iter().map(names)).join(", or ");
                let row = format!("| `{}` | {catchers} | {seed} | {} |", bug.name(), bug.about());
                eprintln!("{row}");
                writeln!(table, "{row}").unwrap();
            }
            Err(why) => problems.push(format!("{}: {why}", bug.name())),
        }
        Ok(true)
    };
    pool::run_in_order(cores, &bugs(), "bugs", &Interrupt::default(), |bug| measure(*bug), add_row).unwrap();
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        std::fs::write(table_path(), &table).unwrap();
    }
    assert_eq!(problems, [""; 0]);
    assert_eq!(unproven, BTreeSet::new(), "no bug needs these kinds");
    let is_current = table == std::fs::read_to_string(table_path()).unwrap();
    assert!(is_current, "sim/faults.md is stale: run this test with LOOKBACK_UPDATE_DOCS=1");
}

/// The table's seed is tried first, so this is quick while the table is current.
#[test]
fn each_bug_is_caught_by_a_seed_that_passes_without_its_faults() {
    let table = std::fs::read_to_string(table_path()).unwrap();
    for bug in bugs() {
        let row = table.lines().find(|it| it.starts_with(&format!("| `{}` ", bug.name())));
        let known_seed = row.and_then(|it| it.split('|').nth(3)?.trim().parse().ok());
        let (mut plan, found) = first_failure(bug, known_seed.into_iter().chain(1..=SEEDS), &[])
            .unwrap_or_else(|| panic!("{bug:?} is not caught"));
        let is_throttling = matches!(&found, Finding::Violation { rule, .. } if rule.starts_with("RATE-"));
        assert_eq!(is_throttling, bug.name().starts_with("rate-"), "{bug:?} is caught for another defect: {found}");
        plan.scenario.faults = Faults::default();
        assert_eq!(finding(&plan), None, "{bug:?}");
    }
}

#[test]
fn the_list_of_the_faults_that_have_struck_gives_the_same_run() {
    let mut kinds = BTreeSet::new();
    for seed in 1..=12 {
        let mut plan = ReferencePlan::new(seed, None);
        let run = |plan: &ReferencePlan| recovery::run(&plan.reference, &plan.scenario, RunOptions::default()).unwrap();
        let drawn = run(&plan);
        kinds.extend(drawn.struck.iter().map(|it| it.kind));
        plan.scenario.faults = Faults::Listed(drawn.struck);
        assert_eq!(plan.scenario.validate(), Ok(()));
        assert_eq!(run(&plan).logged.digest, drawn.logged.digest, "seed {seed}");
    }
    assert_eq!(kinds, BTreeSet::from(FaultKind::ALL));
}
