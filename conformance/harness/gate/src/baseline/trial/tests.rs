use super::*;

/// The number of wrong places of a build in one turn, given the scope and a random number below 100.
type Build = fn(Scope, u64) -> usize;

const RIGHT: Build = |_, _| 0;
const WRONG: Build = |_, _| 1;
const WRONG_AT_TIMES: Build = |_, draw| usize::from(draw < 33);

struct Ended {
    standings: Vec<BaselineStanding>,
    /// The turns of suspects alone, and those of the whole run.
    turn_counts: [usize; 2],
    round_count: usize,
    /// The turns of the last suspect, which is the slowest.
    slowest_turn_count: usize,
}

fn tried(charge: Charge, builds: [Build; 2], suspect_count: usize, seed: u64) -> Ended {
    let mut state = seed;
    let mut draw = || {
        state = (state.wrapping_mul(6_364_136_223_846_793_005)).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % 100
    };
    let (mut trial, mut turn_counts, mut round_count) = (Trial::default(), [0; 2], 0);
    (0..suspect_count).for_each(|key| trial.raise(key, charge, Scope::Alone));
    while let turns @ [_, ..] = &trial.next_turns(8, true)[..] {
        round_count += 1;
        for Turn { scope, suspects } in turns {
            turn_counts[*scope as usize] += 1;
            for key in suspects {
                let pair = builds.map(|build| Badness([build(*scope, draw()), 0, 0]));
                trial.note(key, *scope, Some(pair));
            }
        }
    }
    Ended {
        standings: Vec::from_iter((0..suspect_count).map(|it| trial.standing(&it).unwrap())),
        turn_counts,
        round_count,
        slowest_turn_count: trial.suspects[&(suspect_count - 1)].turns.tried,
    }
}

#[test]
fn steady_regressions_take_one_round_of_six_turns_and_are_all_listed() {
    let ended = tried(Charge::Defect, [RIGHT, WRONG], 500, 0);
    assert_eq!(ended.standings, [BaselineStanding::Worse; 500]);
    assert_eq!((ended.round_count, ended.turn_counts), (1, [6, 0]));
}

/// The probability that the turns of equal builds become a proof, if each turn is one of these with its probability.
fn exact_risk(risk: f64, outcomes: [([usize; 2], f64); 3]) -> f64 {
    // A turn that favours the change ends the suspect, so it is left out.
    let (mut open, mut proven) = (vec![(Turns::default(), 1.0)], 0.0);
    for _ in 0..TURNS_MAX {
        let mut next = BTreeMap::new();
        for ((mut turns, before), (pair, share)) in open.iter().flat_map(|it| outcomes.map(|outcome| (*it, outcome))) {
            turns.note(Some(pair.map(|it| Badness([it, 0, 0]))));
            match turns.are_proof(risk) {
                true => proven += before * share,
                false => next.entry((turns.worse, turns.is_steady())).or_insert((turns, 0.0)).1 += before * share,
            }
        }
        open = next.into_values().collect();
    }
    proven
}

#[test]
fn equal_builds_are_called_worse_less_than_once_in_a_thousand_trials() {
    let mut trial = Trial::default();
    for (key, scope) in (0..40).zip([Scope::Alone, Scope::WholeRun].into_iter().cycle()) {
        trial.raise(key, Charge::Grave, scope);
    }
    assert!(trial.suspects.values().map(Suspect::risk).sum::<f64>() < 0.001);
    for risk in trial.suspects.values().take(6).map(Suspect::risk) {
        for wrong in (1..20).map(|it| f64::from(it) / 20.0) {
            let right = 1.0 - wrong;
            // Two wrong runs are equally bad, or else the change's is the worse in half of the turns.
            for both_wrong in [([1, 1], wrong * wrong), ([1, 2], wrong * wrong / 2.0)] {
                let outcomes = [([0, 0], right * right), ([0, 1], right * wrong), both_wrong];
                assert!(exact_risk(risk, outcomes) <= risk, "{risk} {wrong}");
            }
        }
    }
}

#[test]
fn a_regression_by_chance_is_worse_and_so_is_a_steady_one_beside_chance() {
    let pairs: [[Build; 2]; 2] =
        [[RIGHT, |_, draw| usize::from(draw < 60)], [WRONG_AT_TIMES, |scope, draw| 1 + WRONG_AT_TIMES(scope, draw)]];
    for (pair, seed) in pairs.into_iter().flat_map(|it| (0..20).map(move |seed| (it, seed))) {
        assert_eq!(tried(Charge::Grave, pair, 1, seed).standings, [BaselineStanding::Worse]);
    }
}

#[test]
fn a_regression_by_chance_in_many_cases_is_proven_on_the_quickest() {
    for seed in 0..20 {
        let ended = tried(Charge::Grave, [RIGHT, WRONG_AT_TIMES], 18, seed);
        assert!(ended.standings.contains(&BaselineStanding::Worse), "{seed}");
        assert_eq!(ended.turn_counts[Scope::WholeRun as usize], 0, "{seed}");
        assert!(ended.slowest_turn_count <= 11, "{seed}: {}", ended.slowest_turn_count);
    }
}

#[test]
fn what_shows_only_in_the_whole_run_is_worse() {
    let worn: Build = |scope, _| usize::from(scope == Scope::WholeRun);
    let ended = tried(Charge::Defect, [RIGHT, worn], 50, 0);
    assert_eq!(ended.standings, [BaselineStanding::Worse; 50]);
    assert_eq!(ended.turn_counts[1], 7);
}

#[test]
fn what_never_recurs_is_dropped_only_after_a_whole_run_and_never_if_it_is_grave() {
    for (charge, standing) in [
        (Charge::Defect, BaselineStanding::Unsteady),
        (Charge::NoVerdict, BaselineStanding::Unsteady),
        (Charge::Grave, BaselineStanding::Undecided),
    ] {
        let ended = tried(charge, [RIGHT; 2], 3, 0);
        assert_eq!((ended.standings, ended.turn_counts[1]), (vec![standing; 3], 1));
    }
}

#[test]
fn what_the_baseline_shows_too_passes_without_a_whole_run() {
    let ended = tried(Charge::Grave, [WRONG; 2], 1, 0);
    assert_eq!((ended.standings, ended.turn_counts[1]), (vec![BaselineStanding::Unsteady], 0));
}

#[test]
fn slow_is_not_wrong() {
    let ended = tried(Charge::NoVerdict, [RIGHT, WRONG], 2, 0);
    assert_eq!(ended.standings, [BaselineStanding::Undecided; 2]);
}

#[test]
fn a_suspect_that_is_never_judged_again_does_not_pass() {
    let mut trial = Trial::default();
    trial.raise((), Charge::Defect, Scope::Alone);
    while let Some(turn) = trial.next_turns(1, true).pop() {
        trial.note(&(), turn.scope, None);
    }
    assert_eq!(trial.standing(&()), Some(BaselineStanding::Undecided));
}

#[test]
fn a_suspect_recurs_unless_it_is_rare_or_shows_on_the_baseline() {
    let (right, worse, both) = ([false; 2], [false, true], [true; 2]);
    for (turns, recurs) in [
        (&[][..], false),
        (&[worse], true),
        (&[right, right, worse], true),
        (&[worse, right, right, right], false),
        (&[worse, worse, both], false),
    ] {
        let mut trial = Trial::default();
        trial.raise(0, Charge::Grave, Scope::Alone);
        for pair in turns {
            trial.note(&0, Scope::Alone, Some(pair.map(Badness::of)));
        }
        assert_eq!(trial.recurs_often(&0), recurs, "{turns:?}");
    }
}
