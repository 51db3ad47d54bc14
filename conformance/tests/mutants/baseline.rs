//! Properties of the gate's table, over random sets of mutants. `PROPTEST_RNG_SEED` draws others, and `PROPTEST_CASES`
//! more.

use fastrand::Rng;
use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_findings::finding::Tier;
use lookback_judge::baseline::CheckedRun;

use crate::mutant::Layer;
use crate::prelude::*;
use crate::{cases_citing, runner, trial};

/// The seed of `cargo test`. Others draw pairs that [`MASKS`] lacks, so they only compare each build with itself.
const USUAL_SEED: u64 = 7;

/// The true exceptions in its first 500 sets: the first mutant hides a defect of the second, so that a repair of the
/// first alone looks worse.
const MASKS: [(&str, &str); 4] = [
    ("backup-includes-next-two-minutes", "backup-misses-last-two-minutes"),
    ("conditions-are-ignored", "string-size-counted-in-bytes"),
    ("the-lower-bound-is-exclusive", "time-bounds-are-ignored"),
    ("ttl-never-deletes-items", "ttl-expires-timestamps-over-five-years-old"),
];

const LOSE_ITEMS: [&str; 3] =
    ["backup-holds-only-changed-items", "backup-truncated-to-one-megabyte", "backup-misses-last-two-minutes"];

/// Mutants of one group meet in the same cases.
fn groups() -> [Vec<Mutant>; 6] {
    [
        crate::content::mutants(),
        crate::item_reads::mutants(),
        crate::item_writes::mutants(),
        crate::transactions::mutants(),
        crate::list_backups::mutants(),
        crate::restore::mutants(),
    ]
}

fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |it| it.parse().unwrap())
}

fn take_any<T>(random: &mut Rng, list: &mut Vec<T>) -> T {
    list.swap_remove(random.usize(..list.len()))
}

fn run(mutants: &[Mutant], case: &Case) -> CheckedRun {
    let behaviours = mutants.iter().filter_map(|it| match &it.layer {
        Layer::Model(behaviour) => Some(behaviour.clone()),
        _ => None,
    });
    CheckedRun::new(runner::judge_beside_baseline(&Vec::from_iter(behaviours), case))
}

fn regressions(baseline: &CheckedRun, change: &CheckedRun) -> Vec<String> {
    let worse = change.results.worse_than(&baseline.results, Tier::Wording).into_iter();
    worse
        .map(|it| format!("{}: {}", it.id.position, lookback_findings::words::difference(&it.defects[0].example())))
        .collect()
}

/// Compares a build with itself, and with one that lacks its first mutant, in a case about that mutant.
fn check_set(number: u64, cases: &[Case]) {
    let seed = setting("PROPTEST_RNG_SEED", USUAL_SEED);
    let mut random = Rng::with_seed(seed << 32 | number);
    let mut group = take_any(&mut random, &mut groups().into());
    let mut set = [(); 4].map(|()| take_any(&mut random, &mut group));
    let loses_items = number.is_multiple_of(4);
    if loses_items {
        let mut losing = crate::content::mutants();
        losing.retain(|it| LOSE_ITEMS.contains(&it.name));
        let first = take_any(&mut random, &mut losing);
        match set.iter().position(|it| it.name == first.name) {
            Some(position) => set.swap(0, position),
            None => set[0] = first,
        }
    }
    let case = take_any(&mut random, &mut cases_citing(set[0].clause, cases));
    let [all, again, repaired] = [&set[..], &set, &set[1..]].map(|it| run(it, case));
    let names = set.map(|it| it.name);
    let about = format!("{names:?} in {}", case.id);
    for [one, other] in [[&all, &again], [&again, &all]] {
        assert!(
            one.results.differences(&other.results, Tier::Wording).is_empty() && !one.is_behind(other),
            "equal builds differ: {about}"
        );
    }
    if seed != USUAL_SEED || MASKS.iter().any(|(mask, hidden)| *mask == names[0] && names.contains(hidden)) {
        return;
    }
    let (of_repair, of_mutant) = (regressions(&all, &repaired), regressions(&repaired, &all));
    assert!(
        !loses_items || of_repair.is_empty() || !of_mutant.is_empty(),
        "a loss is only better: {about}: {of_repair:?}"
    );
    assert!(of_repair.is_empty() && !repaired.is_behind(&all), "a repair is worse: {about}: {of_repair:?}");
}

pub fn trials(cases: &'static [Case]) -> impl Iterator<Item = Trial> {
    (0..setting("PROPTEST_CASES", 100)).map(move |it| trial(format!("baseline-set-{it}"), move || check_set(it, cases)))
}
