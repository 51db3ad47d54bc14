//! `check`, `explore` and `soak` on a started service whose work takes real time.
//!
//! These tests wait for minutes. Tests start in the order of their names, so here they overlap with all others.

use crate::all::started::{assert_pass, run, service};

#[test]
fn explore_and_soak_accuse_no_correct_service() {
    for traits in ["threads lag=0", "threads lag=480"] {
        let command = service::command(traits);
        let ran = run("explore", &command, "--focus recovery --seed 7 --steps 10 --small-data");
        assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
        let ran = run("soak", &command, "--seed 7 --seconds 20 --clients 2 --profile steady");
        // 3: something was not judged, which depends on the machine's load.
        assert!(matches!(ran.status, Some(0 | 3)), "{}{}", ran.out, ran.err);
        assert!(ran.out.contains("dynamodb-exclusive"), "{}", ran.out);
    }
}

#[test]
fn soak_gives_a_thread_real_time_to_read_a_backup() {
    let options = "--seed 7 --seconds 150 --clients 1 --profile steady --lacks pitr";
    let ran = run("soak", &service::command("late-backups"), options);
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
}

#[test]
fn backups_may_be_unavailable_for_real_seconds() {
    assert_pass("unavailable", &["restore/all-items", "pitr-restore/across-regions"]);
    let command = service::command("unavailable");
    let ran = run("explore", &command, "--focus recovery --seed 7 --steps 10 --small-data");
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
    let ran = run("soak", &command, "--seed 7 --seconds 20 --clients 1 --profile steady");
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
}

#[test]
fn on_a_real_clock_smoke_spares_only_a_wrong_path_its_generated_data() {
    let options = "--lacks movable-clock --profile smoke --filter backup-create/* --filter data-backup/*-bytes";
    std::thread::scope(|scope| {
        for (traits, status, is_spared) in [("", 0, false), ("empty-restores", 1, true)] {
            scope.spawn(move || {
                let ran = run("check", &service::command(traits), options);
                let spared = ran.out.contains("1 case of paths that were already wrong");
                assert_eq!((ran.status, spared), (Some(status), is_spared), "{}{}", ran.out, ran.err);
            });
        }
    });
}

#[test]
fn a_service_that_is_said_to_persist_and_does_not_is_found_out() {
    let ran = run("soak", &service::command(""), "--seed 7 --seconds 20 --clients 2 --faults --persistent");
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
    assert!(!ran.out.contains("raise --max-wait"), "{}", ran.out);
}
