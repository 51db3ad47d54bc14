//! Builds whose restores lose items, for certain or by chance.

use lookback_cases::finding::{
    Blamed, Finding, Findings, Got, Kind, Mismatch, Place, Read, RecoveryPath, StepId, StepKind,
    Wanted, WrongPart,
};
use lookback_cases::run::Verdict;
use lookback_cases::verdict::Trail;
use lookback_cases::verdict::trail::{Check, Ending};

use super::*;

/// Draws a number below its argument.
type Draw<'a> = &'a mut dyn FnMut(u64) -> u64;
/// The keys that one restore loses; `None` for a time-out.
type Build = fn(Draw<'_>) -> Option<Vec<u64>>;

const RIGHT: Build = |_| Some(Vec::new());
const LOSES_TWO: Build = |_| Some(vec![1, 2]);
const LOSES_ANY_AT_TIMES: Build = |draw| Some(Vec::from_iter((draw(3) == 0).then(|| draw(1_000))));
const LOSES_HALF: Build = |draw| Some((0..40).filter(|_| draw(2) == 0).collect());

fn result(id: &str, lost: Option<Vec<u64>>) -> CaseResult {
    let position = "steps/0".to_owned();
    let parts = lost.iter().flatten().map(|key| WrongPart {
        key: Some(key.to_string()),
        within: Vec::new(),
        damage: lookback_cases::finding::Damage::Missing,
        wanted: Wanted::Items,
        got: Got::Nothing,
    });
    let finding = Finding {
        step: StepId {
            position: position.clone(),
            index: Some(0),
            label: String::new(),
            kind: StepKind::Items { reads_index: false },
        },
        kind: Kind::Generated {
            mismatch: Mismatch::Missing,
            count: 1,
            count_blamed_elsewhere: 0,
            expected_count: 1_000,
        },
        blamed: Blamed::Path(RecoveryPath::Backup),
        parts: parts.collect(),
        ..Finding::new(Place::Read(Read::default()), Wanted::Items, Got::Nothing)
    };
    let is_right = finding.parts.is_empty();
    CaseResult {
        id: id.to_owned(),
        verdict: match (&lost, is_right) {
            (None, _) => Verdict::Indeterminate,
            (_, true) => Verdict::Pass,
            (_, false) => Verdict::Fail,
        },
        reason: lost.is_none().then(|| "time-out".to_owned()),
        failure: (!is_right).then(|| Findings(vec![finding])),
        observed: Vec::new(),
        leftovers: Vec::new(),
        took_s: 0.1,
        trail: Trail {
            checks: lost
                .iter()
                .map(|_| (CheckId::of_step(&position), Check::default()))
                .collect(),
            ending: lost.is_none().then_some(Ending::Indeterminate),
            ..Trail::default()
        },
    }
}

/// The most important standing among 20 cases. Each build behaves in one way in the first run, and in another later.
fn standing(baseline: [Build; 2], change: [Build; 2], seed: u64) -> Option<Standing> {
    let mut state = seed;
    let mut draw = |bound: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    };
    let mut run = |builds: [Build; 2], ids: &[String]| {
        builds.map(|build| BuildRun {
            results: Vec::from_iter(ids.iter().map(|id| result(id, build(&mut draw)))),
            crash_count: 0,
        })
    };
    let (all, later) = (
        Vec::from_iter((0..20).map(|it| it.to_string())),
        [baseline[1], change[1]],
    );
    let mut suspects = Suspects::new(
        Tier::Wording,
        &[],
        &|_| None,
        run([baseline[0], change[0]], &all),
    );
    let unanswered = Vec::from_iter(suspects.unanswered_ids().into_iter().map(str::to_owned));
    suspects.note_answers(run(later, &unanswered));
    while let Some(turn) = suspects.trial.next_turns(1, true).pop() {
        let ids = match turn.scope {
            Scope::Alone => suspects.ids_of(&turn),
            Scope::WholeRun => all.clone(),
        };
        suspects.note_turn(&turn, run(later, &ids));
    }
    let unfinished = all
        .into_iter()
        .filter_map(|id| suspects.trial.standing(&Suspect::Unfinished(id)));
    let standings = suspects.sightings().into_iter().map(|it| it.standing);
    standings
        .filter(|it| *it != Standing::Better)
        .chain(unfinished)
        .min()
}

fn standings(baseline: Build, change: Build) -> BTreeSet<Option<Standing>> {
    (0..5)
        .map(|seed| standing([baseline; 2], [change; 2], seed))
        .collect()
}

#[test]
fn a_build_is_not_worse_than_itself() {
    assert_eq!(standings(LOSES_TWO, LOSES_TWO), [None].into());
    for build in [LOSES_ANY_AT_TIMES, LOSES_HALF] {
        assert!(
            standings(build, build)
                .iter()
                .all(|it| *it > Some(Standing::Undecided))
        );
    }
}

#[test]
fn a_new_loss_is_worse_whatever_else_is_lost() {
    let pairs: [(Build, Build); 4] = [
        (RIGHT, LOSES_ANY_AT_TIMES),
        (LOSES_TWO, |_| Some(vec![1, 3, 4])),
        (LOSES_TWO, |draw| {
            Some([vec![1, 2], LOSES_ANY_AT_TIMES(draw)?].concat())
        }),
        (LOSES_ANY_AT_TIMES, |draw| {
            Some([vec![1_001], LOSES_ANY_AT_TIMES(draw)?].concat())
        }),
    ];
    for (number, (baseline, change)) in pairs.into_iter().enumerate() {
        assert_eq!(
            standings(baseline, change),
            [Some(Standing::Worse)].into(),
            "{number}"
        );
    }
}

#[test]
fn wrong_data_that_never_shows_again_is_undecided() {
    assert_eq!(
        standing([RIGHT; 2], [LOSES_TWO, RIGHT], 0),
        Some(Standing::Undecided)
    );
}

#[test]
fn a_time_out_decides_nothing() {
    const TIMES_OUT: Build = |_| None;
    for (baseline, change, expected) in [
        ([TIMES_OUT, RIGHT], [LOSES_TWO; 2], Some(Standing::Worse)),
        ([TIMES_OUT; 2], [LOSES_TWO; 2], Some(Standing::Undecided)),
        ([RIGHT; 2], [TIMES_OUT, RIGHT], Some(Standing::Unsteady)),
        ([RIGHT; 2], [TIMES_OUT, LOSES_TWO], Some(Standing::Worse)),
        ([RIGHT; 2], [TIMES_OUT; 2], Some(Standing::Undecided)),
    ] {
        assert_eq!(standing(baseline, change, 0), expected);
    }
}

#[test]
fn a_crash_that_no_case_repeats_is_never_passed_over() {
    let runs = |crash_counts: [usize; 2]| {
        crash_counts.map(|crash_count| BuildRun {
            results: Vec::new(),
            crash_count,
        })
    };
    for (later, expected) in [
        ([0, 1], Standing::Worse),
        ([0, 0], Standing::Undecided),
        ([1, 1], Standing::Unsteady),
    ] {
        let mut suspects = Suspects::new(Tier::Data, &[], &|_| None, runs([0, 1]));
        while let Some(turn) = suspects.trial.next_turns(1, true).pop() {
            suspects.note_turn(&turn, runs(later));
        }
        assert_eq!(suspects.trial.standing(&Suspect::Crashes), Some(expected));
    }
}

#[test]
fn a_crash_counts_only_at_a_request_that_the_baseline_was_sent() {
    for (sent_to_baseline, is_suspect) in [("steps/1", true), ("steps/0", false)] {
        let run = |position: &str, crash_count| {
            let mut result = result("a", Some(Vec::new()));
            result
                .trail
                .calls
                .note("TagResource", position.to_owned(), false);
            result.trail.calls.fatal = (crash_count > 0).then(|| "TagResource".to_owned());
            BuildRun {
                results: vec![result],
                crash_count,
            }
        };
        let runs = [run(sent_to_baseline, 0), run("steps/1", CRASHES_PER_CASE)];
        let suspects = Suspects::new(Tier::Data, &[], &|_| None, runs);
        assert_eq!(suspects.trial.has(&Suspect::Crashes), is_suspect);
    }
}
