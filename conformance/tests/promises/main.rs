//! "Kept" is earned: a defect on any side of a promise turns its row of `--profile promises` to "broken", and nothing
//! else does.
//!
//! These are a few of them. `conformance/tests/mutants/kept.rs` has all.
#![cfg(test)]
#![allow(dead_code, unused_imports, reason = "the slow tier uses the rest of its modules")]

mod consumer;
mod generated;
#[path = "../hooks/mod.rs"]
mod hooks;
mod limits;
#[path = "../mutants/model.rs"]
mod model;
mod profile;
mod rates;
mod timeline;

use lookback_allocator as _;
use lookback_check::report::promises::{Answer, add_throttles, demand_limits};
use lookback_check::report::{Outcome, terminal};
use lookback_mutants::{mutant, prelude, promises as defects};

use limits::{Algorithm, DOCUMENTED, Limited};
use prelude::*;
use profile::*;

/// The cases of a row that come before the ordinary history.
fn short_cases(index: usize) -> Vec<&'static str> {
    let ids = sample([index]).into_iter();
    ids.take_while(|it| !it.contains("/ordinary-history")).collect()
}

fn generated_cell(name: &str, clock: Clock) -> String {
    let mutant = generated::all().into_iter().find(|it| it.name == name).unwrap();
    cell(&row(&mutant, mutant.row, clock))
}

#[test]
fn a_backup_that_later_updates_change_is_broken_on_a_real_clock() {
    let cell = generated_cell("backup-LaterWriteIsKept-UpdateItem-SET", Clock::Real);
    assert_eq!(cell, "broken: later writes are in it");
}

#[test]
fn deleted_items_that_return_break_recovery() {
    let cell = generated_cell("point-in-time-WriteIsLost-DeleteItem", Clock::Movable);
    assert_eq!(cell, "broken: deleted items return");
}

#[test]
fn rounded_numbers_break_exports() {
    let cell = generated_cell("export-ValueIsChanged-N", Clock::Movable);
    assert_eq!(cell, "broken: long numbers and fractions are wrong");
}

#[test]
fn the_row_of_the_rates_says_what_it_saw() {
    for (limits, expected) in [
        (&[][..], "kept: has no limits"),
        (&DOCUMENTED, "kept: enforces the limits"),
        (&[("CreateBackup", 30.0)], "broken: CreateBackup is throttled below 50 calls a second"),
    ] {
        let service = Limited::new(Algorithm::Bucket, limits);
        assert_eq!(cell(&row(&service, RATES, Clock::Real)), expected);
    }
}

#[test]
fn a_strict_run_demands_the_limits() {
    for (limits, expected) in [(&[][..], "broken: has no limits"), (&DOCUMENTED, "kept: enforces the limits")] {
        let service = Limited::new(Algorithm::Bucket, limits);
        let runs = run(&service, &sample([RATES]), Clock::Real);
        let mut rows = rows(&runs);
        demand_limits(&mut rows, &report(&runs));
        assert_eq!(cell(&rows[RATES]), expected);
    }
}

#[test]
fn a_service_that_refuses_the_second_of_two_calls_in_a_row_breaks_the_rates() {
    for (operation, rate) in DOCUMENTED {
        let service = Limited::new(Algorithm::Spacing, &[(operation, rate)]);
        let cell = cell(&row(&service, RATES, Clock::Real));
        let reason = format!("{operation} is throttled below {rate} calls a second");
        assert!(cell.starts_with("broken") && cell.ends_with(&reason), "{cell}");
    }
}

#[test]
fn throttles_of_a_service_that_others_may_use_neither_break_nor_keep_the_rates() {
    let service = || {
        let mut target = Limited::new(Algorithm::Bucket, &[("CreateBackup", 25.0)]).start();
        // The model runs in this process, and its address is only a description.
        target.description.url = Some("https://shared.invalid".to_owned());
        target
    };
    let options = options();
    let runs = run_with(&service, &sample([RATES]), Clock::Real, &options);
    let mut rows = rows(&runs);
    add_throttles(&mut rows, &options.throttles());
    assert_eq!(rows[RATES].answer, Answer::NotJudged);
}

#[test]
fn the_paths_without_a_promise_catch_a_lost_item() {
    for (defect, id) in defects::of_other_paths().iter().zip([INCREMENTAL_CASE, IMPORT_CASE]) {
        let failure = run(defect, &[id], Clock::Movable).remove(0).failure;
        assert!(failure.is_some_and(|it| it.has_wrong_items()), "{id}");
    }
}

#[test]
fn a_mutant_of_each_path_gets_a_short_story() {
    let of_promises = [
        (MINUTE, "restore-copies-live-table"),
        (SYSTEM_BACKUP, "system-backup-is-not-made"),
        (RECOVERY, "restore-takes-the-present"),
        (EXPORTS, "export-of-an-earlier-time-is-over-a-minute-early"),
    ];
    let of_promises =
        of_promises.map(|(index, name)| (lookback_mutants::named(name).unwrap().clone(), short_cases(index)));
    let others = defects::of_other_paths().into_iter().zip([vec![INCREMENTAL_CASE], vec![IMPORT_CASE]]);
    let failure_reports = of_promises.into_iter().chain(others).map(|(defect, ids)| {
        let mut runs = run(&defect, &ids, Clock::Movable);
        runs.retain(|it| it.failure.is_some());
        let (report, layout) = (report(&runs[..1]), Default::default());
        let text = terminal::of_run(&report, layout, &Outcome::of(&report), false, false, &CORPUS);
        let failure_report = text.split("\n\n").find(|it| it.starts_with("FAIL")).unwrap();
        assert!(failure_report.lines().count() <= 15, "{failure_report}");
        format!("{}:\n{failure_report}\n\n", defect.name)
    });
    insta::assert_snapshot!(String::from_iter(failure_reports));
}
