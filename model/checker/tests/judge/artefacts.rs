//! Artefacts, and the interval in which each may read its items.
//!
//! Times are in milliseconds unless marked otherwise.

use lookback_checker::contract::Grade;
use serde_json::json;

use crate::script::{Script, item, key, us};

#[test]
fn a_backup_with_every_earlier_write_passes() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.backup(100_000, &[item("a", 1)]);
    script.assert_passes("dynamodb");
}

#[test]
fn a_write_acknowledged_over_a_minute_before_a_backup_must_be_included() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.put(1_000, 1_010, "b", 1);
    script.backup(62_210, &[item("a", 1)]);
    let summaries = script.violations("dynamodb");
    assert_eq!(
        summaries,
        [
            r#"An acknowledged write is missing from on demand backup 1. t {"pk":{"S":"b"}}: {"v":{"N":"1"}} was acknowledged at +1.010 s, 61.2 s before its point in time, and is missing: on demand backup 1 shows no item."#
        ]
    );
}

#[test]
fn a_write_within_a_minute_of_a_backup_may_be_included_or_not() {
    for observed in [vec![item("a", 1)], vec![]] {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.backup(60_000, &observed);
        script.assert_passes("dynamodb");
    }
}

#[test]
fn a_write_begun_over_a_minute_after_a_backup_must_be_excluded() {
    let mut script = Script::new();
    script.backup(10_000, &[item("a", 1)]);
    script.put(75_000, 75_010, "a", 1);
    let summaries = script.violations("dynamodb");
    assert!(summaries[0].contains("was written only at +75.000 s, 65 s after its point in time"), "{summaries:?}");
}

#[test]
fn a_deleted_item_must_not_come_back() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.delete(2_000, 2_010, "a");
    script.backup(100_000, &[item("a", 1)]);
    let summaries = script.violations("dynamodb");
    assert!(summaries[0].contains("the deletion was acknowledged"), "{summaries:?}");
}

#[test]
fn each_item_of_a_backup_may_be_read_at_a_different_instant() {
    let mut script = Script::new();
    script.put(50_000, 50_010, "a", 1);
    script.put(55_000, 55_010, "b", 1);
    script.backup(60_000, &[item("b", 1)]);
    script.assert_passes("dynamodb");
}

#[test]
fn the_items_of_a_snapshot_are_read_at_one_instant() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.put(2_000, 2_010, "b", 1);
    script.snapshot(1_500, &[item("b", 1)]);
    assert!(!script.violations("snapshot").is_empty());
}

#[test]
fn a_restore_that_contradicts_only_reads_breaks_an_inferred_rule_not_a_documented_one() {
    let mut script = Script::new();
    script.put(50_000, 70_000, "a", 1);
    // A reader saw the first value before the second write began ...
    script.get(51_000, 51_010, "a", Some(1));
    script.put(60_000, 90_000, "a", 2);
    script.get(61_000, 61_010, "a", Some(2));
    script.get(69_000, 69_010, "a", Some(2));
    // ... and the restore, whose read interval ends later, shows the first value again.
    let contract = narrowed_contract("point-in-time-restore");
    script.artefact(100_000, "point-in-time-restore", &[item("a", 1)], json!({"anchor_us": us(65_000)}));
    let verdict = script.judge_with_contract(&contract);
    assert_eq!(verdict.violations.len(), 1, "{verdict:#?}");
    assert_eq!(verdict.violations[0].grade, Grade::Inference);
    // Checked against the writes alone, without the reads, the restore is legal.
    let mut writes_only = contract.clone();
    for guarantees in writes_only.artefacts.values_mut() {
        guarantees.joint = lookback_checker::contract::Joint::No;
    }
    assert!(script.judge_with_contract(&writes_only).is_pass());
}

/// A restore of an empty table, with the requested time and the one that the service reported.
fn restore_script(requested_ms: i64, reported_ms: i64) -> Script {
    let mut script = Script::new();
    let request = json!({
        "SourceTableName": "t", "TargetTableName": "r", "RestoreDateTime": requested_ms as f64 / 1e3,
    });
    let call = script.call(80_000, 80_010, "RestoreTableToPointInTime", request, json!({}));
    let members = json!({"anchor_us": us(reported_ms), "call": call});
    script.artefact(90_000, "point-in-time-restore", &[], members);
    script
}

#[test]
fn a_restore_that_reports_another_time_than_requested_is_a_violation() {
    let summaries = restore_script(20_000, 80_000).violations("dynamodb");
    assert_eq!(summaries.len(), 1, "{summaries:?}");
    assert!(summaries[0].contains("60 s after the one"), "{summaries:?}");
    assert_eq!(restore_script(20_000, 5_000).violations("dynamodb").len(), 1);
}

#[test]
fn a_restore_that_reports_the_requested_time_passes() {
    restore_script(20_000, 20_000).assert_passes("dynamodb");
    // The documentation specifies times in whole seconds.
    restore_script(20_400, 20_000).assert_passes("dynamodb");
}

#[test]
fn a_restore_to_the_latest_time_may_report_any_time() {
    let mut script = Script::new();
    let request = json!({
        "SourceTableName": "t", "TargetTableName": "r", "UseLatestRestorableTime": true,
    });
    let call = script.call(80_000, 80_010, "RestoreTableToPointInTime", request, json!({}));
    let members = json!({"anchor_us": us(20_000), "call": call});
    script.artefact(90_000, "point-in-time-restore", &[], members);
    script.assert_passes("dynamodb");
}

/// DynamoDB's contract, with the permitted read interval of one kind of backup or restore narrowed to a second on
/// either side of the point in time that it represents.
fn narrowed_contract(kind: &str) -> lookback_checker::Contract {
    let mut contract = lookback_checker::Contract::dynamodb();
    let guarantees = contract.artefacts.get_mut(kind).unwrap();
    guarantees.band_us = lookback_checker::contract::TimeMargins::both(1_000_000);
    guarantees.sure_us = None;
    contract
}

#[test]
fn two_snapshots_that_are_legal_alone_can_contradict_each_other() {
    let mut script = Script::new();
    script.put(1_000, 100_000, "a", 1);
    script.put(1_000, 100_000, "a", 2);
    script.snapshot(20_000, &[item("a", 1)]);
    script.snapshot(40_000, &[item("a", 2)]);
    script.assert_passes("snapshot");
    script.snapshot(60_000, &[item("a", 1)]);
    let verdict = script.judge("snapshot");
    assert_eq!(verdict.violations.len(), 1, "{verdict:#?}");
    // Each value is written only once, so the first value cannot come back.
    assert_eq!(verdict.violations[0].witness.facts.len(), 3, "{verdict:#?}");
}

#[test]
fn a_creation_time_outside_its_call_is_a_violation() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    let input = json!({"TableName": "t", "BackupName": "b"});
    let call = script.call(100_000, 100_010, "CreateBackup", input, json!({}));
    let members = json!({"anchor_us": us(90_000), "call": call});
    script.artefact(101_000, "on-demand-backup", &[item("a", 1)], members);
    let summaries = script.violations("dynamodb");
    assert!(summaries[0].contains("10 s before the call"), "{summaries:?}");
}

#[test]
fn a_system_backup_holds_what_was_acknowledged_before_the_deletion() {
    for (observed, is_legal) in [(vec![item("a", 2)], true), (vec![item("a", 1)], false)] {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.put(2_000, 2_010, "a", 2);
        let call = script.call(3_000, 3_010, "DeleteTable", json!({"TableName": "t"}), json!({}));
        script.artefact(9_000, "system-backup", &observed, json!({"call": call}));
        assert_eq!(script.judge("dynamodb").is_pass(), is_legal);
    }
}

#[test]
fn a_system_backup_may_or_may_not_hold_a_write_concurrent_with_the_table_deletion() {
    for observed in [1, 2] {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.put(2_990, 3_005, "a", 2);
        let call = script.call(3_000, 3_010, "DeleteTable", json!({"TableName": "t"}), json!({}));
        script.artefact(9_000, "system-backup", &[item("a", observed)], json!({"call": call}));
        script.assert_passes("dynamodb");
    }
}

#[test]
fn a_log_prefix_may_disagree_with_reads_but_must_have_no_gap() {
    let mut script = Script::new();
    script.put(1_000, 5_000, "a", 1);
    script.get(1_500, 1_600, "a", Some(1));
    script.snapshot(2_000, &[]);
    script.assert_passes("log-prefix");
    assert!(!script.judge("snapshot").is_pass());
    let mut gap = Script::new();
    gap.put(1_000, 1_010, "a", 1);
    gap.put(1_020, 1_030, "b", 1);
    gap.snapshot(1_025, &[item("b", 1)]);
    assert!(!gap.judge("log-prefix").is_pass());
}

#[test]
fn a_snapshot_at_a_log_position_holds_exactly_the_writes_up_to_it() {
    let mut script = Script::new();
    for (position, value) in [(10, 1), (20, 2), (30, 3)] {
        let input = json!({"TableName": "t", "Item": item("a", value)});
        let id = 700 + position;
        let at_us = us(position);
        script.line(position, json!({"call": {"id": id, "at_us": at_us, "op": "PutItem", "in": input}}));
        script.line(position, json!({"return": {"id": id, "at_us": at_us, "out": {}, "position": position}}));
    }
    let mut contract = lookback_checker::Contract::log_prefix();
    contract.artefacts.get_mut("snapshot").unwrap().anchor = lookback_checker::contract::Anchor::Position;
    script.artefact(100, "snapshot", &[item("a", 2)], json!({"position": 25}));
    assert!(script.judge_with_contract(&contract).is_pass());
    script.artefact(101, "snapshot", &[item("a", 2)], json!({"position": 19}));
    let verdict = script.judge_with_contract(&contract);
    assert_eq!(verdict.violations.len(), 1, "{verdict:#?}");
}

#[test]
fn an_sql_statement_reads_all_items_at_one_instant_of_its_call() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    let call = script.call(2_000, 3_000, "ExportTableToPointInTime", json!({}), json!({}));
    script.put(2_400, 2_500, "a", 2);
    script.put(2_600, 2_700, "b", 1);
    script.artefact(4_000, "snapshot", &[item("a", 2), item("b", 1)], json!({"call": call}));
    script.assert_passes("statement");
    script.artefact(4_001, "snapshot", &[item("a", 1), item("b", 1)], json!({"call": call}));
    let summaries = script.violations("statement");
    assert!(summaries[0].contains("cannot have been read at one instant"), "{summaries:?}");
}

#[test]
fn a_backup_kind_that_the_contract_does_not_cover_makes_the_verdict_unknown() {
    let mut script = Script::new();
    script.artefact(10, "photograph", &[], json!({"anchor_us": 10}));
    let verdict = script.judge("dynamodb");
    assert!(verdict.violations.is_empty());
    assert_eq!(verdict.unknowns.len(), 1);
}

#[test]
fn the_indexes_of_a_restored_table_are_compared_with_its_items() {
    let index = |items: serde_json::Value, global: bool, settled: bool| {
        json!({"indexes": [{
            "name": "by-v", "global": global, "settled": settled, "items": items,
            "key_schema": [{"AttributeName": "v", "KeyType": "HASH"}],
            "attribute_definitions": [{"AttributeName": "v", "AttributeType": "N"}],
            "projection": {"ProjectionType": "ALL"},
        }], "anchor_us": us(2_000)})
    };
    let verdict_for = |members: serde_json::Value| {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.artefact(3_000, "snapshot", &[item("a", 1)], members);
        script.judge("snapshot")
    };
    assert!(verdict_for(index(json!([item("a", 1)]), false, true)).is_pass());
    let missing_entry = verdict_for(index(json!([]), false, false));
    assert!(missing_entry.violations[0].witness.summary.contains("lacks"), "{missing_entry:#?}");
    // A global index that has not settled may lag, so a difference is inconclusive. Without a difference it passes.
    let outcome_if_unsettled = |items| {
        let verdict = verdict_for(index(items, true, false));
        lookback_checker::conclusion::Conclusion::of(&verdict).word()
    };
    assert_eq!(outcome_if_unsettled(json!([])), "unknown");
    assert_eq!(outcome_if_unsettled(json!([item("a", 1)])), "pass");
    assert!(!verdict_for(index(json!([item("a", 2)]), true, true)).is_pass());
}

#[test]
fn writes_without_a_log_position_apply_anywhere_but_at_most_once() {
    let passes_with = |observed: i64| {
        let mut script = Script::new();
        let add = json!({
            "TableName": "t", "Key": {"pk": {"S": "a"}}, "UpdateExpression": "ADD v :one",
            "ExpressionAttributeValues": {":one": {"N": "1"}},
        });
        for at_ms in [10, 20] {
            script.timed_out(at_ms, at_ms + 5, "UpdateItem", add.clone());
        }
        script.artefact(100, "snapshot", &[item("a", observed)], json!({"position": 1}));
        let mut contract = lookback_checker::Contract::log_prefix();
        contract.artefacts.get_mut("snapshot").unwrap().anchor = lookback_checker::contract::Anchor::Position;
        script.judge_with_contract(&contract).is_pass()
    };
    assert!(passes_with(1));
    assert!(passes_with(2));
    assert!(!passes_with(3));
}

#[test]
fn databases_that_share_a_log_are_restored_to_one_instant() {
    let mut script = Script::new();
    script.table("u", 0, &[]);
    let put_into_u = json!({"TableName": "u", "Item": item("b", 1)});
    script.put(1_000, 1_010, "a", 1);
    script.call(2_000, 2_010, "PutItem", put_into_u, json!({}));
    let call = script.call(900, 3_000, "restore", json!({}), json!({}));
    // The restored `u` holds the second write, but the restored `t` is missing the first.
    let members = json!({"call": call, "group": 7});
    script.artefact(4_000, "restore-point", &[], members.clone());
    let mut members_for_u = members;
    members_for_u["table"] = json!("u");
    script.artefact(4_000, "restore-point", &[item("b", 1)], members_for_u);
    let summaries = script.violations("postgresql");
    assert!(summaries[0].contains("cannot have been read at one instant"), "{summaries:?}");
}

#[test]
fn a_restore_may_hold_a_write_before_reads_see_it_in_postgresql_but_not_in_a_snapshot_store() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.put(2_000, 2_500, "a", 2);
    script.get(2_300, 2_310, "a", Some(1));
    let anchor = json!({"anchor_us": 2_200_000});
    script.artefact(3_000, "point-in-time-restore", &[item("a", 2)], anchor);
    script.assert_passes("postgresql");
    let summaries = script.violations("snapshot");
    assert!(summaries[0].contains("was not there yet for a later read"), "{summaries:?}");
}

#[test]
fn an_update_with_all_new_does_not_hide_a_torn_snapshot() {
    let mut script = Script::new();
    let update = json!({
        "TableName": "t", "Key": key("a"), "UpdateExpression": "SET v = v + :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}}, "ReturnValues": "ALL_NEW",
    });
    script.put(1_000, 1_010, "a", 1);
    script.put(1_020, 1_030, "b", 1);
    let response = json!({"Attributes": item("a", 2)});
    script.call(2_000, 2_010, "UpdateItem", update, response);
    script.put(3_000, 3_010, "b", 2);
    let call = script.call(900, 4_000, "dump", json!({}), json!({}));
    // The new `b` with the old `a`.
    let observed = [item("a", 1), item("b", 2)];
    script.artefact(5_000, "export", &observed, json!({"call": call}));
    let summaries = script.violations("postgresql");
    assert!(summaries[0].contains("cannot have been read at one instant"), "{summaries:?}");
}

#[test]
fn restores_from_one_log_must_agree_on_the_write_order() {
    for (second_restore_items, is_legal) in [(vec![item("a", 1)], true), (vec![], false)] {
        let mut script = Script::new();
        // The write may take effect before, between or after the two times. If one restore holds it, the later one must
        // too.
        script.put(1_000, 9_000, "a", 1);
        for (anchor_ms, observed) in [(2_000, vec![item("a", 1)]), (3_000, second_restore_items)] {
            let anchor = json!({"anchor_us": us(anchor_ms)});
            script.artefact(10_000, "point-in-time-restore", &observed, anchor);
        }
        let verdict = script.judge("postgresql");
        assert_eq!(verdict.is_pass(), is_legal, "{verdict:#?}");
        if let Some(violation) = verdict.violations.first() {
            let counterexample = &violation.witness;
            assert!(counterexample.summary.contains("older than what was read before"), "{counterexample:#?}");
            assert_eq!(violation.grade, Grade::Documented);
        }
    }
}
