//! A seeded simulation of whole comparisons, with builds that lose items and crash, for certain or by chance.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use futures::FutureExt as _;
use lookback_command::CommandError;
use lookback_findings::finding::Tier;
use lookback_gate::baseline::table::{BaselineRow, Damage};
use lookback_gate::baseline::{BaselineStanding, Comparison, Entry};
use lookback_gate::evidence::Evidence;
use lookback_judge::baseline::{CheckId, CheckResults, CheckedResult};
use lookback_reporting::incidents::{Incident, IncidentKind, IncidentLog};

use super::*;

const SAMPLE_COUNT: usize = 20;

/// The run of a sample with one check. It has no result after a time-out.
#[derive(Clone)]
struct Restore(CheckResults<()>);

impl Restore {
    fn losing(keys: Option<Vec<u64>>) -> Self {
        let mut results = CheckResults::default();
        if let Some(keys) = keys {
            let (mut checked, damage) = (CheckedResult::<()>::default(), Damage::Missing);
            for key in keys {
                let row = BaselineRow::Item { depth: 1, damage };
                checked.add(vec![key.to_string()], row, Tier::Data, ());
            }
            results.checks.insert(CheckId::of_step("steps/0"), checked);
        }
        Self(results)
    }
}

impl SampleRun for Restore {
    type Defect = ();

    fn results(&self) -> &CheckResults<()> {
        &self.0
    }

    fn of_case(&self) -> Option<&lookback_judge::baseline::CheckedRun> {
        None
    }

    fn is_behind(&self, other: &Self) -> bool {
        self.was_unavailable() && !other.was_unavailable()
    }

    fn was_unavailable(&self) -> bool {
        self.0.checks.is_empty()
    }

    fn took_s(&self) -> f64 {
        0.1
    }

    fn step_of((): &()) -> Option<usize> {
        Some(0)
    }

    fn is_crash((): &()) -> bool {
        false
    }
}

/// One process of a build, as one sample meets it.
struct Process<'a> {
    random: &'a Cell<u64>,
    log: &'a IncidentLog,
    sample: usize,
    is_first_run: bool,
    /// How many samples it has run before.
    age: usize,
    /// A random number below 1,000 that it keeps.
    luck: u64,
}

fn draw_below(random: &Cell<u64>, bound: u64) -> u64 {
    let next = random.get().wrapping_mul(6_364_136_223_846_793_005);
    random.set(next.wrapping_add(1_442_695_040_888_963_407));
    (random.get() >> 33) % bound
}

impl Process<'_> {
    fn below(&self, bound: u64) -> u64 {
        draw_below(self.random, bound)
    }

    fn has(&self, kind: IncidentKind, operation: &str) {
        self.log.add(Incident {
            operation: Some(operation.to_owned()),
            cases: [self.sample.to_string()].into(),
            ..Incident::new(kind, "it has ended")
        });
    }

    /// Crashes in this share of its runs, and loses nothing.
    fn crashes(&self, percent: u64, operation: &str) -> Option<Vec<u64>> {
        if self.below(100) < percent {
            self.has(IncidentKind::Crash, operation);
        }
        Some(Vec::new())
    }

    fn loses(&self, percent: u64) -> Option<Vec<u64>> {
        let is_due = self.below(100) < percent;
        Some(Vec::from_iter(is_due.then(|| self.below(1_000))))
    }

    /// Aborts at the stop of this share of its processes, and loses nothing.
    fn aborts(&self, percent: u64) -> Option<Vec<u64>> {
        if self.age == 0 && self.luck < 10 * percent {
            self.log.add(Incident::new(IncidentKind::AbortAtStop, "it has aborted"));
        }
        Some(Vec::new())
    }

    /// Loses an item in every sample from some age on.
    fn wears_out(&self) -> Option<Vec<u64>> {
        let is_worn = self.age as u64 >= 4 + self.luck % 16;
        Some(Vec::from_iter(is_worn.then_some(1)))
    }
}

/// Returns the keys that one restore loses; `None` for a time-out.
type Build<'a> = &'a dyn Fn(&Process<'_>) -> Option<Vec<u64>>;

const RIGHT: Build<'static> = &|_| Some(Vec::new());
const LOSES_TWO: Build<'static> = &|_| Some(vec![1, 2]);
const TIMES_OUT: Build<'static> = &|_| None;

struct Simulation<'a> {
    builds: [Build<'a>; 2],
    logs: [IncidentLog; 2],
    random: Cell<u64>,
    is_first_run: Cell<bool>,
}

impl Simulation<'_> {
    fn run(&self, samples: &[usize]) -> Vec<RunPair<Restore>> {
        let lucks = [(); 2].map(|()| draw_below(&self.random, 1_000));
        let pairs = samples.iter().enumerate().map(|(age, sample)| {
            let [baseline, change] = [0, 1].map(|side| {
                Restore::losing(self.builds[side](&Process {
                    random: &self.random,
                    log: &self.logs[side],
                    sample: *sample,
                    is_first_run: self.is_first_run.get(),
                    age,
                    luck: lucks[side],
                }))
            });
            RunPair { sample: sample.to_string(), baseline, change }
        });
        pairs.collect()
    }

    fn run_all(&self) -> Vec<RunPair<Restore>> {
        self.run(&Vec::from_iter(0..SAMPLE_COUNT))
    }
}

impl Repeater<Restore> for Simulation<'_> {
    async fn turns_max(&self) -> usize {
        4
    }

    async fn repeat(&self, turns: &[Vec<Job>]) -> Result<Vec<Vec<RunPair<Restore>>>, CommandError> {
        let samples = |jobs: &[Job]| Vec::from_iter(jobs.iter().map(|it| it.sample.parse().unwrap()));
        Ok(turns.iter().map(|it| self.run(&samples(it))).collect())
    }

    async fn repeat_whole_run(
        &self,
        _suspected: &[&str],
        on_pair: impl FnMut(RunPair<Restore>),
    ) -> Result<bool, CommandError> {
        self.run_all().into_iter().for_each(on_pair);
        Ok(true)
    }

    async fn stop(&self) {}

    fn is_interrupted(&self) -> bool {
        false
    }
}

/// The result of a comparison.
struct Gate {
    status: u8,
    has_seen_a_defect: bool,
}

/// Unless it lists all regressions, it forgets its samples as `explore` does.
fn gate(builds: [Build<'_>; 2], listing: Listing, accepted: &[&str], seed: u64) -> Gate {
    let simulation = Simulation {
        builds,
        logs: Default::default(),
        random: Cell::new(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15)),
        is_first_run: Cell::new(true),
    };
    let driver = Driver::<Restore>::new(Rules {
        tier: Tier::Wording,
        accepted: accepted.iter().map(|it| it.to_string()).collect(),
        name_of: &|_| Some("a loss".to_owned()),
        does_harm: &|_, _| true,
        listing,
    });
    let mut has_lost = false;
    for pair in simulation.run_all() {
        has_lost |= !pair.worse(Tier::Data).is_empty();
        let sample = pair.sample.clone();
        driver.add(pair);
        let mut suspects = driver.suspects();
        if listing != Listing::All && !suspects.needs(&sample) {
            suspects.forget(&sample);
        }
    }
    simulation.is_first_run.set(false);
    let [baseline, change] = &simulation.logs;
    let logs = Logs { baseline, change };
    let deciding = async {
        driver.decide_beside(&simulation, async { Ok(()) }).await?;
        driver.decide_incidents(&simulation, logs).await
    };
    // The turns wait once for the end of the search.
    let mut deciding = Box::pin(deciding);
    let decided = (0..2).find_map(|_| deciding.as_mut().now_or_never());
    decided.unwrap().unwrap();

    let suspects = driver.suspects();
    let early_ends = (0..SAMPLE_COUNT).filter_map(|it| suspects.early_end(&it.to_string()));
    let standings = suspects.sightings().into_iter().map(|it| it.standing);
    let standings: BTreeSet<BaselineStanding> = standings.chain(early_ends).collect();
    let mut evidence = Evidence::default();
    evidence.add_judged("samples", true);
    evidence.add_incidents(suspects.incidents(logs));
    let comparison =
        Comparison { entries: standings.into_iter().map(|it| Entry::new(it, "")).collect(), ..Comparison::default() };
    Gate {
        status: comparison.resting_on(evidence).exit_status(),
        has_seen_a_defect: has_lost || !change.incidents().is_empty(),
    }
}

/// How many comparisons that have seen a defect of the change end with each exit status. Half of them are those of
/// `explore`.
fn statuses(baseline: Build<'_>, change: Build<'_>, seed_count: u64) -> BTreeMap<u8, u64> {
    let mut counts = BTreeMap::new();
    for seed in 0..seed_count {
        let listing = [Listing::All, Listing::First][seed as usize % 2];
        let gate = gate([baseline, change], listing, &[], seed);
        if gate.has_seen_a_defect {
            *counts.entry(gate.status).or_default() += 1;
        }
    }
    counts
}

fn count_of(statuses: &BTreeMap<u8, u64>, status: u8) -> u64 {
    statuses.get(&status).copied().unwrap_or(0)
}

/// Behaves in one way in the first run, and in another later.
fn changing<'a>(first: Build<'a>, later: Build<'a>) -> impl Fn(&Process<'_>) -> Option<Vec<u64>> + 'a {
    move |it| {
        if it.is_first_run { first(it) } else { later(it) }
    }
}

#[test]
fn equal_builds_are_called_worse_less_than_once_in_a_thousand_gates_whatever_their_defect() {
    let (mut gate_count, mut worse_count) = (0, 0);
    for percent in [1, 4, 20, 50, 90] {
        let builds: [Build<'_>; 4] =
            [&|it| it.crashes(percent, "DeleteBackup"), &|it| it.aborts(percent), &|it| it.loses(percent), &|it| {
                it.wears_out()
            }];
        for (number, build) in builds.into_iter().enumerate() {
            for seed in 0..200 {
                let listing = [Listing::All, Listing::First][seed as usize % 2];
                let seed = 10_000 * percent + 1_000 * number as u64 + seed;
                worse_count += u64::from(gate([build; 2], listing, &[], seed).status == 1);
                gate_count += 1;
            }
        }
    }
    assert!(1_000 * worse_count < gate_count, "{worse_count} of {gate_count}");
}

#[test]
fn equal_builds_that_crash_now_and_then_nearly_always_pass() {
    let build: Build<'_> = &|it| it.crashes(4, "DeleteBackup");
    let statuses = statuses(build, build, 400);
    assert_eq!(count_of(&statuses, 1), 0, "{statuses:?}");
    assert!(count_of(&statuses, 0) > 20 * count_of(&statuses, 3), "{statuses:?}");
}

#[test]
fn a_defect_that_only_the_change_has_never_passes_however_rare_it_is() {
    for percent in [1, 4, 20, 100] {
        let changes: [Build<'_>; 3] =
            [&|it| it.crashes(percent, "DeleteBackup"), &|it| it.aborts(percent), &|it| it.loses(percent)];
        for (number, change) in changes.into_iter().enumerate() {
            let statuses = statuses(RIGHT, change, 200);
            let about = format!("defect {number} at {percent} %: {statuses:?}");
            assert!(!statuses.is_empty() && count_of(&statuses, 0) == 0, "{about}");
            assert!(percent < 100 || count_of(&statuses, 3) == 0, "{about}");
        }
    }
}

#[test]
fn a_new_crash_at_one_request_in_25_is_nearly_always_proven() {
    let statuses = statuses(RIGHT, &|it| it.crashes(4, "DeleteBackup"), 200);
    assert!(count_of(&statuses, 1) > 10 * count_of(&statuses, 3), "{statuses:?}");
}

#[test]
fn a_known_crash_hides_no_other() {
    let in_sample = |it: &Process<'_>, sample, operation| it.crashes(100 * u64::from(it.sample == sample), operation);
    let known: Build<'_> = &|it| in_sample(it, 0, "Query");
    let more: Build<'_> = &|it| known(it).and(in_sample(it, 1, "Query"));
    let other: Build<'_> = &|it| known(it).and(in_sample(it, 1, "Scan"));
    let other_once: Build<'_> = &changing(other, known);
    for (change, accepted, status) in
        [(known, &[][..], 0), (more, &[], 1), (other, &[], 1), (other, &["1"], 0), (other_once, &[], 3)]
    {
        assert_eq!(gate([known, change], Listing::All, accepted, 0).status, status);
    }
}

#[test]
fn a_new_loss_is_worse_whatever_else_is_lost() {
    let pairs: [(Build<'_>, Build<'_>); 5] = [
        (RIGHT, &|it| it.loses(33)),
        (RIGHT, &|it| it.wears_out()),
        (LOSES_TWO, &|_| Some(vec![1, 3, 4])),
        (LOSES_TWO, &|it| Some([vec![1, 2], it.loses(33)?].concat())),
        (&|it| it.loses(33), &|it| Some([vec![1_001], it.loses(33)?].concat())),
    ];
    for (number, (baseline, change)) in pairs.into_iter().enumerate() {
        assert_eq!(statuses(baseline, change, 6), [(1, 6)].into(), "{number}");
    }
}

#[test]
fn equal_builds_that_often_lose_items_pass() {
    let loses_half: Build<'_> = &|it| Some((0..40).filter(|_| it.below(2) == 0).collect());
    let builds: [Build<'_>; 2] = [&|it| it.loses(33), loses_half];
    for build in builds {
        assert_eq!(statuses(build, build, 6), [(0, 6)].into());
    }
}

#[test]
fn neither_a_time_out_nor_one_loss_decides_anything() {
    for ([first, later], change, status) in [
        ([TIMES_OUT, RIGHT], [LOSES_TWO; 2], 1),
        ([TIMES_OUT, RIGHT], [LOSES_TWO, RIGHT], 3),
        ([TIMES_OUT; 2], [LOSES_TWO; 2], 3),
        ([RIGHT; 2], [LOSES_TWO, RIGHT], 3),
        ([RIGHT; 2], [TIMES_OUT, RIGHT], 0),
        ([RIGHT; 2], [TIMES_OUT, LOSES_TWO], 1),
        ([RIGHT; 2], [TIMES_OUT; 2], 3),
    ] {
        let builds: [Build<'_>; 2] = [&changing(first, later), &changing(change[0], change[1])];
        for listing in [Listing::All, Listing::EachCause, Listing::First] {
            assert_eq!(gate(builds, listing, &[], 0).status, status, "{listing:?}");
        }
    }
}
