//! A client that does not wait. Within the minute around a backup or an export much is uncertain, so these plots
//! compare only what is not: old items, and writes that precede a deletion or lie far from the instant that is asked
//! for.

use serde_json::{Value, json};

use super::crossing::Path;
use super::keys::Cast::{Basic, Few};
use super::keys::{SortKey, When};
use super::plots::{FIRST, LAST, SECOND, SUCCESSOR, THIRD};
use super::recoveries::{BAND, Kept, SECONDS};
use super::teller::{TABLE, Teller};

const JUST_BEFORE: When = ("just-before", "right before recovery was turned on");
const ENABLING: When = ("enabling", "right after recovery was turned on");
const AT_THE_END: When = ("at-the-end", "right before DeleteTable");
const DURING: When = ("during", "right after the request");
const BEFORE_EDGE: When = ("before-edge", "right before the end of a period");
const AFTER_EDGE: When = ("after-edge", "right after the start of a period");

const HOUR_S: u64 = 3600;

pub(super) fn plot(path: Path) -> Teller {
    match path {
        Path::Backup => backup(),
        Path::SystemBackup => system_backup(),
        Path::PointInTime | Path::Export => instant(path),
        Path::Incremental => periods(),
    }
}

impl Teller {
    /// Sends a request at once, and again for as long as it gets an error that DynamoDB may return at that moment.
    fn insist(&mut self, call: &str, input: Value, errors: &[&str], why: &str) {
        self.push(json!({
            "call": call, "in": input, "note": why,
            "until": { "status": 200 }, "always": { "error": errors }, "within_s": 1800,
        }));
    }

    fn write_while_enabling(&mut self) {
        self.tell(JUST_BEFORE, TABLE);
        self.set_recovery(TABLE, true);
        self.tell(ENABLING, TABLE);
    }
}

fn backup() -> Teller {
    let mut it = Teller::new(SortKey::Number, &[(FIRST, Few, &[])]);
    it.tell(FIRST, TABLE);
    it.pause(BAND);
    let Kept(arn, state) = it.request_backup("backup", TABLE);
    let table = json!({ "TableName": TABLE });
    it.insist("DeleteTable", table, &["ResourceInUseException"], "Beside the backup");
    let busy = ["BackupInUseException", "TableAlreadyExistsException", "TableInUseException"];
    let restore = json!({ "BackupArn": arn, "TargetTableName": TABLE });
    let subject = "the restore of a backup whose table was deleted right after the request";
    it.insist("RestoreTableFromBackup", restore, &busy, subject);
    let backup = json!({ "BackupArn": arn });
    it.insist("DeleteBackup", backup, &["BackupInUseException"], "Beside the restore");
    let subject = "the restore of a backup whose table, and then itself, was deleted right after the request";
    it.check_copy(TABLE, &state, subject);
    it
}

fn system_backup() -> Teller {
    let chapters = [
        (JUST_BEFORE, Basic, &[][..]),
        (ENABLING, Basic, &[JUST_BEFORE]),
        (AT_THE_END, Few, &[JUST_BEFORE, ENABLING]),
        (SUCCESSOR, Basic, &[]),
    ];
    let mut it = Teller::new(SortKey::Number, &chapters);
    it.write_while_enabling();
    it.wait(600, "So that only the last writes are recent");
    it.tell(AT_THE_END, TABLE);
    let state = it.request_deletion(TABLE);
    let definition = it.definition(TABLE);
    it.insist("CreateTable", definition, &["ResourceInUseException"], "Beside the deletion");
    it.await_table(TABLE, "ACTIVE");
    it.tell(SUCCESSOR, TABLE);
    let backup = it.find_system_backup(TABLE, state);
    let subject = "the restore of the SYSTEM backup of a table that was written to until its deletion";
    it.restore_backup(&backup, "copy", subject);
    it
}

fn instant(path: Path) -> Teller {
    let chapters =
        [(JUST_BEFORE, Basic, &[][..]), (ENABLING, Few, &[JUST_BEFORE]), (DURING, Few, &[JUST_BEFORE, ENABLING])];
    let mut it = Teller::new(SortKey::Number, &chapters);
    it.write_while_enabling();
    let margin = if path == Path::Export { BAND } else { SECONDS };
    let Kept(time, state) = it.instant("early", TABLE, margin);
    it.wait_for_lag();
    if path == Path::Export {
        let comparison = it.comparison("the export of an instant soon after the enabling", &state);
        let started = it.start_exports(vec![(json!({ "ExportTime": time }), comparison)]);
        it.tell(DURING, TABLE);
        it.check_exports(started);
        return it;
    }
    let restores = [
        (
            "early",
            json!({ "SourceTableName": TABLE, "RestoreDateTime": time }),
            "the restore to an instant soon after the enabling",
        ),
        (
            "latest",
            json!({ "SourceTableName": TABLE, "UseLatestRestorableTime": true }),
            "the restore to the latest restorable time, beside another restore",
        ),
    ];
    let copies = restores.map(|(name, input, subject)| {
        let copy = format!("${{case}}-{name}");
        it.start_restore("RestoreTableToPointInTime", input, &copy, &state, subject);
        (copy, subject)
    });
    it.tell(DURING, TABLE);
    for (copy, subject) in copies {
        it.check_copy(&copy, &state, subject);
    }
    it
}

/// Two periods of 23 hours overlap, so one of them has writes on both sides of midnight. The first is also cut in two,
/// in the midst of writes. Either part may get those, but the parts have to add up to the whole (CONSISTENCY-007).
fn periods() -> Teller {
    let chapters = [
        (JUST_BEFORE, Basic, &[][..]),
        (ENABLING, Basic, &[JUST_BEFORE]),
        (FIRST, Basic, &[JUST_BEFORE, ENABLING]),
        (BEFORE_EDGE, Basic, &[ENABLING, FIRST]),
        (AFTER_EDGE, Basic, &[ENABLING, BEFORE_EDGE]),
        (SECOND, Basic, &[FIRST, AFTER_EDGE]),
        (THIRD, Basic, &[SECOND]),
        (LAST, Basic, &[THIRD]),
    ];
    let mut it = Teller::new(SortKey::Number, &chapters);
    it.write_while_enabling();
    it.pause(BAND);
    let start = it.instant("start", TABLE, BAND);
    it.tell(FIRST, TABLE);
    it.wait(12 * HOUR_S, "Half a day");
    let middle = it.instant("middle", TABLE, BAND);
    it.tell(BEFORE_EDGE, TABLE);
    it.push(json!({ "let": { "edge": "${now}" } }));
    let edge = Kept("${edge}".to_owned(), it.state(TABLE));
    it.tell(AFTER_EDGE, TABLE);
    it.wait(11 * HOUR_S, "To the end of the first period");
    it.tell(SECOND, TABLE);
    let end = it.instant("end", TABLE, BAND);
    it.wait(12 * HOUR_S, "To the end of the second period");
    it.tell(THIRD, TABLE);
    let later = it.instant("later", TABLE, BAND);
    it.wait_for_lag();
    let whole = [(&start, &end, "first"), (&middle, &later, "second")].map(|(from, to, which)| {
        let (members, mut comparison) = it.period(from, to, None);
        comparison.subject = format!("the {which} incremental export of 23 hours");
        (members, comparison)
    });
    let started = it.start_exports(whole.into());
    it.tell(LAST, TABLE);
    let first = started.first().map(|(arn, _)| arn.clone());
    it.check_exports(started);
    for (name, from, to) in [("until_edge", &start, &edge), ("from_edge", &edge, &end)] {
        let (members, _) = it.period(from, to, None);
        it.start_export(name, &members, "the incremental export of an adjoining period");
        let bind = json!({ format!("{name}_records"): "/records" });
        it.push(json!({ "export": format!("${{{name}}}"), "bind": bind }));
    }
    let parts = ["${until_edge_records}", "${from_edge_records}"];
    it.push(json!({ "let": { "joined": { "$compose": parts } } }));
    let subject = "two adjoining incremental exports, which together lack writes of their edge, or have wrong ones";
    it.push(json!({ "export": first, "changes": "${joined}", "note": subject }));
    it
}
