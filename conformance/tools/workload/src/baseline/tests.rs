use lookback_gate::baseline::{BaselineStanding, Comparison};

use super::*;

const BACKUP: &str = "on-demand-backup";
const RESTORE: &str = "point-in-time-restore";

/// A run that has judged these paths, and has found wrong items on those that are marked.
fn run(paths: &[(&str, bool)]) -> Shown {
    let mut shown = Shown::default();
    shown.features.insert("PutItem".to_owned());
    for (path, is_wrong) in paths {
        shown.paths.insert(path.to_string(), 1);
        let defect = Defect { is_grave: true, needs: [path.to_string()].into(), ..Defect::default() };
        let cause = format!("{path}: wrong items");
        shown.defects.extend(is_wrong.then_some((cause, defect)));
    }
    shown
}

/// The exit status, the number of turns, and the standings other than `LeftOut`. Pair 0 is the first one.
fn gate(pair: impl Fn(usize) -> [Shown; 2]) -> (u8, usize, Vec<BaselineStanding>) {
    let mut trial = Suspects::new(pair(0));
    while let Some(turn) = trial.next_turn() {
        trial.note_turn(&turn, &pair(trial.turn_count + 1));
    }
    let comparison = Comparison { entries: trial.entries(), ..Comparison::default() }.resting_on(trial.evidence());
    let standings = comparison.entries.iter().map(|it| it.standing);
    let standings = standings.filter(|it| *it != BaselineStanding::LeftOut).collect();
    (comparison.exit_status(), trial.turn_count, standings)
}

fn backups(wrong: [bool; 2]) -> [Shown; 2] {
    wrong.map(|it| run(&[(BACKUP, it)]))
}

#[test]
fn the_same_defect_and_a_repair_pass_without_a_turn() {
    assert_eq!(gate(|_| backups([true, true])), (0, 0, vec![]));
    assert_eq!(gate(|_| backups([true, false])), (0, 0, vec![BaselineStanding::Better]));
}

#[test]
fn a_regression_is_worse_even_in_one_run_of_three() {
    let worse = vec![BaselineStanding::Worse];
    assert_eq!(gate(|_| backups([false, true])), (1, 6, worse.clone()));
    let (status, _, standings) = gate(|turn| backups([false, turn % 3 == 0]));
    assert_eq!((status, standings), (1, worse));
}

#[test]
fn what_both_show_at_times_passes_and_wrong_data_that_stays_undecided_does_not() {
    let unsteady = gate(|turn| backups([turn == 3, turn != 3]));
    assert_eq!(unsteady, (0, 3, vec![BaselineStanding::Unsteady]));
    let once = gate(|turn| backups([false, turn == 0]));
    assert_eq!(once, (3, 9, vec![BaselineStanding::Undecided]));
}

#[test]
fn what_the_baseline_never_reached_is_newly_visible() {
    let pair = |_| [run(&[(BACKUP, false)]), run(&[(BACKUP, false), (RESTORE, true)])];
    assert_eq!(gate(pair), (0, 0, vec![BaselineStanding::NewlyVisible]));
}

#[test]
fn a_path_that_the_change_no_longer_shows_is_not_judged() {
    let both = || run(&[(BACKUP, false), (RESTORE, false)]);
    let lost = gate(|_| [both(), run(&[(BACKUP, false)])]);
    assert_eq!(lost, (3, 6, vec![BaselineStanding::Undecided]));
    let lucky = gate(|turn| match turn {
        0 => [both(), run(&[(BACKUP, false)])],
        _ => backups([false, false]),
    });
    assert_eq!(lucky, (0, 4, vec![]));
    let after_a_miss = |is_wrong| {
        gate(|turn| match turn {
            0 => [both(), run(&[(BACKUP, false)])],
            _ => [both(), run(&[(BACKUP, false), (RESTORE, is_wrong)])],
        })
    };
    assert_eq!(after_a_miss(false), (0, 5, vec![]));
    assert_eq!(after_a_miss(true).0, 1);
}

#[test]
fn a_path_without_a_verdict_on_the_baseline_hides_no_wrong_items() {
    let pair = |is_wrong| {
        let baseline = Shown { unjudged: vec!["a time-out".to_owned()], ..run(&[(BACKUP, false)]) };
        [baseline, run(&[(BACKUP, false), (RESTORE, is_wrong)])]
    };
    assert_eq!((gate(|_| pair(true)).0, gate(|_| pair(false)).0), (3, 0));
}

#[test]
fn a_gate_that_has_compared_nothing_does_not_pass() {
    assert_eq!(gate(|_| [run(&[]), run(&[(BACKUP, false)])]).0, 3);
    assert_eq!(gate(|_| [run(&[]), run(&[])]).0, 3);
}

#[test]
fn checks_that_only_the_change_leaves_incomplete_do_not_pass() {
    let pair = |is_incomplete: [bool; 2]| {
        is_incomplete.map(|it| Shown {
            unjudged: Vec::from_iter(it.then(|| "a time-out".to_owned())),
            ..run(&[(BACKUP, false)])
        })
    };
    assert_eq!(gate(|_| pair([false, true])).0, 3);
    assert_eq!(gate(|turn| pair([false, turn == 0])).0, 0);
    assert_eq!(gate(|_| pair([true, true])).0, 0);
}
