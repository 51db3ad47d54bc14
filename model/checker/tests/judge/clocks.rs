//! Offsets between the service's clock and that of the client that records the history (the recorder), and histories
//! that end early.

use lookback_checker::Contract;
use serde_json::json;

use crate::script::{Script, item, us};

/// Records bounds on the clock offset: the service's time minus the recorder's.
fn add_clock_estimate(script: &mut Script, at_ms: i64, offset_ms_min: i64, offset_ms_max: i64) {
    let estimate = json!({"at_us": us(at_ms), "offset_us_min": us(offset_ms_min), "offset_us_max": us(offset_ms_max)});
    script.line(at_ms, json!({"estimate": estimate}));
}

#[test]
fn snapshot_times_are_converted_to_the_recorders_clock() {
    let passes_with = |offset_ms: i64| {
        let mut script = Script::new();
        add_clock_estimate(&mut script, 0, offset_ms, offset_ms);
        script.put(1_000, 1_010, "a", 1);
        script.put(3_000, 3_010, "a", 2);
        let anchor = json!({"anchor_us": us(502_000)});
        script.artefact(4_000, "snapshot", &[item("a", 1)], anchor);
        script.judge("snapshot").is_pass()
    };
    assert!(passes_with(500_000));
    assert!(!passes_with(498_000));
}

#[test]
fn clock_uncertainty_widens_the_permitted_interval() {
    let passes_with = |offset_ms_min: i64, offset_ms_max: i64| {
        let mut script = Script::new();
        add_clock_estimate(&mut script, 0, offset_ms_min, offset_ms_max);
        script.put(1_000, 1_010, "a", 1);
        script.put(3_000, 3_010, "a", 2);
        script.artefact(4_000, "snapshot", &[item("a", 1)], json!({"anchor_us": us(3_500)}));
        script.judge("snapshot").is_pass()
    };
    assert!(!passes_with(0, 0));
    assert!(passes_with(0, 1_000));
}

#[test]
fn without_a_clock_estimate_a_backup_with_a_unix_time_is_checked_only_if_the_history_uses_unix_time() {
    let verdict_for = |from_ms: i64| {
        let mut script = Script::new();
        script.put(from_ms + 1_000, from_ms + 1_010, "a", 1);
        let input = json!({"TableName": "t", "BackupName": "b"});
        let call = script.call(from_ms + 200_000, from_ms + 200_010, "CreateBackup", input, json!({}));
        let anchor = json!({"anchor_us": us(1_798_000_200_005), "call": call});
        script.artefact(from_ms + 300_000, "on-demand-backup", &[], anchor);
        script.judge("dynamodb")
    };
    assert_eq!(verdict_for(1_798_000_000_000).violations.len(), 1);
    let verdict = verdict_for(0);
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
    assert!(verdict.unknowns[0].reason.contains("no estimate"), "{verdict:#?}");
}

#[test]
fn too_much_clock_uncertainty_makes_the_verdict_unknown() {
    let mut script = Script::new();
    add_clock_estimate(&mut script, 0, 0, 40_000);
    script.put(1_000, 1_010, "a", 1);
    script.artefact(4_000, "snapshot", &[], json!({"anchor_us": us(100_000)}));
    let verdict = script.judge("snapshot");
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
    assert!(verdict.unknowns[0].reason.contains("uncertain by 40 s"), "{verdict:#?}");
}

#[test]
fn the_verdict_is_unknown_if_the_history_breaks_off_before_a_backups_read_interval_ends() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.backup(100_000, &[]);
    let verdict =
        lookback_checker::judge(&script.without_end(), &Contract::dynamodb(), &lookback_checker::Options::default());
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
    assert_eq!(verdict.unknowns.len(), 1);
    assert!(!script.judge("dynamodb").is_pass());
}
