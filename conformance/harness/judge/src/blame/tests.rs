//! A few literal operations, what the tables showed, and whose fault the wrong items are.
//!
//! An item is written as its key, the value of `v`, and any further attributes: `a1x` is `{pk: a, v: 1, x: x}`.

use std::sync::Arc;

use lookback_client::{Answer, RawAnswer, Request};
use lookback_findings::finding::Blamed::{LiveTable, MisansweredWrite, Path, Step as Own, Unjudged};
use lookback_findings::finding::RecoveryPath;
use serde_json::json;

use super::reads::{Repeated, StandIn};
use super::trace::{BlamedRead, blames};
use super::*;
use crate::judge::listed::{ListedItems, compare_records};
use crate::tracker::KnownItems;
use crate::tracker::evidence::TableEvidence;
use crate::tracker::readings::Lack;
use crate::tracker::source_scan::SourceScan;

fn items(text: &str) -> Vec<Value> {
    let items = text.split_whitespace().map(|it| {
        let names = ["pk", "v"].into_iter().map(Some).chain([None; 3]);
        let attributes = names.zip(it.chars().map(String::from));
        Value::from_iter(attributes.map(|(name, it)| (name.map_or(it.clone(), String::from), json!({ "S": it }))))
    });
    items.collect()
}

pub fn compared(expected: &str, found: &str) -> ComparedItems {
    let text = r#"{"title": "t", "clauses": ["X-1"], "tables": {"t": {}}, "steps": [{"call": "ListTables"}]}"#;
    let case = lookback_case_format::case::load::parse("own/a", "a.json", text).unwrap();
    let (are, contain, lack) = (items(expected).into(), Value::Null, Value::Null);
    ListedItems { are, contain, lack }.compare(case.program(), &items(found))
}

/// `SCANNED | FOUND BY KEY`, where `?` says that keys could not be looked up.
fn source_scan(text: &str) -> Option<Arc<SourceScan>> {
    let (scanned, by_key) = text.split_once('|').unwrap_or((text, ""));
    let mut source_scan = SourceScan::of_scan(vec!["pk".to_owned()], Ok(items(scanned)));
    source_scan.has_gaps = by_key.contains('?');
    source_scan.add(items(&by_key.replace('?', "")), false);
    Some(source_scan.into())
}

struct Run(TableTracker);

impl Run {
    /// The table `t`, into which these items were put.
    fn with(written: &str) -> Self {
        Self(TableTracker::new("far", true)).call("CreateTable", table("t")).put("t", written)
    }

    fn note(mut self, evidence: TableEvidence) -> Self {
        self.0.follow(&StepId::default(), &evidence);
        self
    }

    fn call(self, operation: &str, input: Value) -> Self {
        let body = json!({
            "BackupDetails": { "BackupArn": input["TableName"] },
            "BackupSummaries": [{ "BackupArn": input["TableName"] }],
            "ExportDescription": { "ExportArn": "export" },
        });
        self.exchange(operation, input, body)
    }

    fn exchange(mut self, operation: &str, input: Value, body: Value) -> Self {
        let answer =
            Answer::new(RawAnswer { status: 200, body: body.to_string().into_bytes(), ..RawAnswer::default() });
        let request = Request::of(operation, &input);
        self = self.note(TableEvidence::Held);
        for state in self.0.states_ended_by(&request) {
            self = self.note(TableEvidence::Ended(state, input["at_s"].as_f64().or(Some(10.0)), false));
        }
        self.note(match operation {
            "PutItem" => TableEvidence::Wrote(request.into(), true),
            _ => TableEvidence::Answered((request, answer).into(), None),
        })
    }

    fn put(self, name: &str, written: &str) -> Self {
        let puts = items(written).into_iter().map(|it| json!({ "TableName": name, "Item": it }));
        puts.fold(self, |run, it| run.call("PutItem", it))
    }

    fn shows(self, name: &str, text: &str) -> Self {
        let state = self.0.state_of(name).unwrap();
        self.note(TableEvidence::Read(state, source_scan(text)))
    }

    fn twin_shows(self, name: &str, text: &str) -> Self {
        let twin = self.0.twin_of(self.0.state_of(name).unwrap());
        self.note(TableEvidence::ReadTwin(twin, source_scan(text)))
    }

    /// Backs a table up between these readings, and restores it.
    fn copy(self, [from, to]: [&str; 2], [before, after]: [&str; 2]) -> Self {
        let run = self.shows(from, before).call("CreateBackup", json!({ "TableName": from }));
        let run = run.call("RestoreTableFromBackup", json!({ "BackupArn": from, "TargetTableName": to }));
        run.shows(from, after).shows(from, after)
    }

    /// Reads a table, and lets its items expire by the attribute `x`.
    fn expire(self, name: &str, before: &str) -> Self {
        let specification = json!({ "Enabled": true, "AttributeName": "x" });
        let input = json!({ "TableName": name, "TimeToLiveSpecification": specification });
        let run = self.shows(name, before).call("UpdateTimeToLive", input);
        let state = run.0.state_of(name).unwrap();
        run.note(TableEvidence::Ended(state, None, true))
    }

    /// Deletes `t` with recovery on, and gets this listing of its SYSTEM backups since then.
    fn delete(self, shown: &str, at_s: u32, arns: &str) -> Self {
        let recovery = json!({ "PointInTimeRecoveryEnabled": true });
        let input = json!({ "TableName": "t", "at_s": at_s, "TimeRangeLowerBound": at_s, "BackupType": "SYSTEM", "PointInTimeRecoverySpecification": recovery });
        let listed = Value::from_iter(arns.split(' ').map(|it| json!({ "BackupArn": it })));
        self.call("UpdateContinuousBackups", input.clone())
            .shows("t", shown)
            .call("DeleteTable", input.clone())
            .exchange("ListBackups", input, json!({ "BackupSummaries": listed }))
    }

    fn import(mut self, expected: &str) -> Self {
        self = self.call("ImportTable", json!({ "TableCreationParameters": table("i") }));
        let state = self.0.fresh_import("i").unwrap();
        let items = KnownItems::Listed(items(expected));
        self.note(TableEvidence::Imported(state, items.into()))
    }

    fn blames(&self, name: &str, expected: &str, found: &str) -> Result<Vec<Blamed>, Lack> {
        let subject = if name == "export" { BlamedRead::Export(name) } else { BlamedRead::Table(name) };
        let items = KnownItems::Listed(items(expected));
        blames(&self.0, subject, &compared(expected, found), Some(&items))
    }
}

fn table(name: &str) -> Value {
    let schema = json!([{ "AttributeName": "pk", "KeyType": "HASH" }]);
    json!({ "TableName": name, "KeySchema": schema, "AttributeDefinitions": [] })
}

#[test]
fn only_the_same_defect_in_the_same_item_acquits_a_path() {
    // What the source showed, what its copy shows, and the blame. The case expects `a1 b1`.
    let rows: [(&str, &str, &[Blamed]); 15] = [
        ("a1 b1", "a1", &[Own]),
        ("a1", "a1", &[LiveTable]),
        ("a1", "", &[Own, LiveTable]),
        ("a1 b0", "a1 b0", &[LiveTable]),
        ("a1 b0", "a1 b2", &[Own]),
        ("a1 b1 c1", "a1 b1 c1 d1", &[Own, LiveTable]),
        ("a1x b1x", "a1x b2x", &[LiveTable, Own]),
        ("a1 b1", "a1 b1 b1", &[Own]),
        ("a1 b1 b1", "a1 b1 b1", &[LiveTable]),
        ("a1 | ?", "a1", &[Unjudged]),
        ("b1 | a1", "a1 | b1", &[LiveTable]),
        ("a1 b1", "a1 | b1", &[Own]),
        ("a1 | b1", "a1", &[Own]),
        ("a1 | b1", "a1 | b1", &[LiveTable]),
        ("a1 | b1", "a1 | ?", &[Unjudged]),
    ];
    for (source, copy, expected) in rows {
        let run = Run::with("a1 b1").copy(["t", "c"], [source; 2]).shows("c", copy);
        let found = copy.split('|').next().unwrap();
        assert_eq!(run.blames("c", "a1 b1", found).unwrap(), expected, "{source}; {copy}");
    }
}

#[test]
fn the_twin_of_a_copy_lacks_later_writes_although_its_backup_was_listed_as_a_system_backup() {
    let run = Run::with("a1")
        .call("CreateBackup", json!({ "TableName": "t" }))
        .put("t", "a2")
        .call("ListBackups", json!({ "TableName": "t", "BackupType": "SYSTEM" }))
        .call("RestoreTableFromBackup", json!({ "BackupArn": "t", "TargetTableName": "c" }));
    let twin = run.0.twin_of(run.0.state_of("c").unwrap());
    assert_eq!(run.0.recipe(twin, "twin").unwrap().history.len(), 1);
}

#[test]
fn the_source_of_a_system_backup_is_not_guessed_among_namesakes() {
    // Two tables `t` got `a1 b1`. What each showed, the second listing, the restored backup, and the blame for the loss
    // of `b1`.
    for ([first, second], listed, arn, expected) in [
        (["a1 b1", "a1"], "new", "new", LiveTable),
        (["a1 b1", "a1"], "new", "old", Own),
        (["a1", "a1 b1"], "new", "old", LiveTable),
        (["a1", "a1 b1"], "new", "new", Own),
        (["a1 b1", "a1"], "old", "old", Unjudged),
        (["a1", "a1 b1"], "old new", "old", Unjudged),
        (["a1", "a1 b1"], "old new", "new", Own),
        (["a1 b1", "a1 b1"], "old", "old", Own),
    ] {
        let run = Run::with("a1 b1").delete(first, 20, "old");
        let run = run.call("CreateTable", table("t")).put("t", "a1 b1");
        let input = json!({ "BackupArn": arn, "TargetTableName": "c" });
        let run = run.delete(second, 30, listed);
        let run = run.call("RestoreTableFromBackup", input);
        let blames = run.blames("c", "a1 b1", "a1").unwrap();
        assert_eq!(blames, [expected], "{first}; {second}; {listed}; {arn}");
    }
}

#[test]
fn a_path_that_damages_its_source_is_not_acquitted_by_it() {
    let run = Run::with("a1 b1").copy(["t", "c"], ["a1 b1", "a1"]);
    assert_eq!(run.blames("c", "a1 b1", "a1").unwrap(), [Own]);
    let of_backup = [Path(RecoveryPath::Backup)];
    assert_eq!(run.blames("t", "a1 b1", "a1").unwrap(), of_backup);
    assert_eq!(source::changes(&run.0)[0].0[0].blamed, of_backup[0]);
    let run = run.call("ExportTableToPointInTime", json!({ "TableArn": "t" })).shows("t", "a1");
    assert_eq!(run.blames("export", "a1 b1", "a1").unwrap(), of_backup);
}

#[test]
fn an_item_that_expires_in_a_copy_is_the_fault_of_whoever_gave_it_its_time_to_live() {
    // What the source showed, what its copy showed before the expiry, and the blame for the loss of `b1`.
    for (source, copy, expected) in [
        ("a1 b1x", "a1 b1x", LiveTable),
        ("a1 b1", "a1 b1x", Own),
        ("a1 b1x", "a1", Own),
        ("a1 b1y", "a1 b1y", Own),
        ("a1x b1", "a1x b1", Own),
    ] {
        let run = Run::with("a1 b1").copy(["t", "c"], [source; 2]);
        let blames = run.expire("c", copy).shows("c", "a1").blames("c", "a1 b1", "a1");
        assert_eq!(blames.unwrap(), [expected], "{source}; {copy}");
    }
}

#[test]
fn a_twin_decides_about_an_item_that_is_repeated_after_an_expiry() {
    for (twin, expected) in [("b1 b1", LiveTable), ("b1", Own)] {
        let run = Run::with("a1x b1").copy(["t", "c"], ["a1x a1x b1"; 2]);
        let run = run.expire("c", "a1x a1x b1").shows("c", "b1 b1");
        let blames = run.twin_shows("c", twin).blames("c", "b1", "b1 b1");
        assert_eq!(blames.unwrap(), [expected], "{twin}");
    }
}

#[test]
fn a_change_beside_another_job_is_not_judged() {
    let run = Run::with("a1 b1").shows("t", "a1 b1").call("UpdateTable", json!({ "TableName": "t" }));
    let run = run.copy(["t", "c"], ["a1"; 2]);
    assert_eq!(run.blames("c", "a1 b1", "a1").unwrap(), [Unjudged]);
}

#[test]
fn a_late_write_and_a_single_wrong_read_are_no_change_by_a_path() {
    let late = Run::with("a1 b1").copy(["t", "c"], ["a1", "a1 b1"]);
    let handed = Run::with("a1 b1").shows("t", "a1 b1").call("CreateBackup", json!({ "TableName": "t" }));
    for run in [late, handed.shows("t", "a1").shows("t", "a1 b1")] {
        assert_eq!(source::changes(&run.0), []);
    }
}

#[test]
fn a_wrong_reading_of_a_live_table_is_found_although_the_next_is_right() {
    use lookback_findings::finding::Mismatch::{Changed, Extra, Missing, Repeated};
    let update = json!({ "TableName": "t", "Key": items("b")[0] });
    for (first, expected) in [
        ("a1 b2", None),
        ("b2 | ?", None),
        ("b2 | a1", Some(Missing)),
        ("b2", Some(Missing)),
        ("a0 b2", Some(Changed)),
        ("a1 b1", Some(Changed)),
        ("a1 b2 c1", Some(Extra)),
        ("a1 a1 b2", Some(Repeated)),
    ] {
        let update = Request::of("UpdateItem", &update).into();
        let run = Run::with("a1 b1").note(TableEvidence::Wrote(update, true));
        let findings = live::wrong_reading(&run.copy(["t", "c"], [first, "a1 b2"]).0);
        let mismatch = findings.map(|it| match (&it.0[0].kind, it.0[0].blamed) {
            (Kind::Generated { mismatch, .. }, LiveTable) => *mismatch,
            other => panic!("{other:?}"),
        });
        assert_eq!(mismatch, expected, "{first}");
    }
}

#[test]
fn a_write_that_may_have_lost_a_race_or_repeats_a_token_promises_no_value() {
    let put = json!({ "TableName": "t", "Item": items("a2")[0] });
    let transaction = json!({ "TransactItems": [{ "Put": put }], "ClientRequestToken": "x" });
    for (operation, input, index, is_wrong) in
        [("PutItem", &put, 0, true), ("PutItem", &put, 1, false), ("TransactWriteItems", &transaction, 0, false)]
    {
        let mut run = Run::with("a1");
        run.0.overlapping_steps.insert(1);
        let step = StepId { index: Some(index), ..StepId::default() };
        let write = TableEvidence::Wrote(Request::of(operation, input).into(), true);
        run.0.follow(&step, &write);
        let findings = live::wrong_reading(&run.shows("t", "a1").0);
        assert_eq!(findings.is_some(), is_wrong, "{operation} at {index}");
    }
}

#[test]
fn a_late_control_can_blame_a_path_but_not_acquit_it() {
    let mut run = Run::with("a1 b1");
    run.0.reads_first = false;
    let run = run.copy(["t", "c"], ["a1"; 2]);
    assert_eq!(run.blames("c", "a1 b1", "").unwrap(), [Own, Unjudged]);
    assert_eq!(run.blames("unknown", "a1", "").unwrap(), [Unjudged]);
}

#[test]
fn a_loss_is_the_fault_of_the_first_path_that_has_it() {
    let run = Run::with("").import("a1 b1 c1").copy(["i", "c"], ["a1 b1"; 2]);
    assert!(matches!(run.blames("c", "a1 b1 c1", "a1"), Err(Lack::Twin(_))));
    let blames = run.twin_shows("i", "a1 b1 c1").blames("c", "a1 b1 c1", "a1");
    assert_eq!(blames.unwrap(), [Own, Path(RecoveryPath::Import)]);
}

#[test]
fn a_twin_whose_writes_are_wrong_explains_no_lost_import() {
    let run = Run::with("").import("a1").put("i", "b1").twin_shows("i", "a1x b1x");
    assert_eq!(run.blames("i", "a1 b1", "b1x").unwrap(), [Own, LiveTable]);
}

#[test]
fn a_rejected_write_explains_only_its_own_item() {
    let last = json!({ "TableName": "t", "Item": items("c1")[0] });
    let blames = Run::with("a1 b1 c1")
        .note(TableEvidence::Misanswered(Request::of("PutItem", &last).into()))
        .copy(["t", "c"], ["a1"; 2])
        .blames("c", "a1 b1 c1", "a1");
    assert_eq!(blames.unwrap(), [LiveTable, MisansweredWrite]);
}

#[test]
fn a_record_has_to_tell_how_the_live_table_changed() {
    let record = |key: Value, old, new| json!([{ "keys": key, "old": items(old)[0], "new": items(new)[0] }]);
    let of_a = |old, new| record(items("a").remove(0), old, new);
    // What the table showed at the end, the records, and the blame. The case expects a change from `a1` to `a2`.
    let rows: [(&str, Value, &[Blamed]); 6] = [
        ("a2", json!([]), &[Own]),
        ("a1", json!([]), &[LiveTable]),
        ("a3", of_a("a1", "a3"), &[LiveTable]),
        ("a3", of_a("a0", "a3"), &[Own]),
        ("a2x", of_a("a1", "a3"), &[Own]),
        ("a2", record(json!({}), "a1", "a2"), &[Own, Own]),
    ];
    for (end, found, expected) in rows {
        let recovery =
            json!({ "TableName": "t", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
        let run = Run::with("a1").call("UpdateContinuousBackups", recovery);
        let run = run.shows("t", "a1").put("t", "a2");
        let run = run.shows("t", end).call("CreateBackup", json!({ "TableName": "t" })).shows("t", end);
        let period =
            json!({ "TableArn": "t", "IncrementalExportSpecification": { "ExportFromTime": 5, "ExportToTime": 20 } });
        let run = run.call("ExportTableToPointInTime", period).shows("t", end);
        let compared = compare_records(&of_a("a1", "a2"), Some(&found));
        let blames = blames(&run.0, BlamedRead::Export("export"), &compared, None);
        assert_eq!(blames.unwrap(), expected, "{end}; {found}");
    }
}

#[test]
fn only_a_twin_acquits_a_path_of_a_wrong_index() {
    let run = Run::with("a1 b1").copy(["t", "c"], ["a1 b1"; 2]);
    let (wrong, right) = ([compared("a1 b1", "a1")], [compared("a1 b1", "a1 b1")]);
    for (shown, expected) in [
        (vec![], Unjudged),
        (vec![(StandIn::Twin, &wrong)], LiveTable),
        (vec![(StandIn::Twin, &right), (StandIn::Refilled, &wrong)], Own),
        (vec![(StandIn::Source, &wrong), (StandIn::Twin, &right)], Unjudged),
    ] {
        let mut repeated = Repeated::new(run.0.state_of("c"), &wrong, |_| false);
        shown.iter().for_each(|(stand_in, it)| repeated.note(*stand_in, *it));
        assert_eq!(repeated.blames(Some(&run.0)), [[expected]]);
    }
}
