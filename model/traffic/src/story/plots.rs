//! The stories of backups, restores and exports. A short one waits for a minute at most, so it runs on a real clock.

use serde_json::{Value, json};

use super::imports;
use super::keys::Cast::{All, Few, Only, Statements};
use super::keys::{Action, SortKey, When};
use super::recoveries::{BAND, Kept, PERIOD, SECONDS};
use super::teller::{Comparison, NEIGHBOUR, TABLE, Teller};
use super::writes::{EXPIRES, TIER, with};

pub(super) const FORMER: When = ("former", "in a former table of the same name");
pub(super) const SUCCESSOR: When = ("successor", "in a later table of the same name");
pub(super) const BEFORE: When = ("before", "before recovery was first turned on");
pub(super) const ONCE: When = ("once", "before recovery was turned off for a while");
pub(super) const OFF: When = ("off", "while recovery was off for a while");
pub(super) const FIRST: When = ("first", "in the first round of writes");
pub(super) const SECOND: When = ("second", "in the second round of writes");
pub(super) const THIRD: When = ("third", "in the third round of writes");
const PARTIQL: When = ("partiql", "through PartiQL");
const CHURN: When = ("often", "in a long run of batches");
pub(super) const SAME_SIZE: When = ("same-size", "in a round that adds and removes no item");
pub(super) const LAST: When = ("last", "in the last round of writes");
const COPY: When = ("copy", "in a restored table");
pub(super) const IMPORTED: When = ("imported", "when the table was created");

impl Teller {
    /// Writes before recovery is on, while it is on, and while it is off again, and leaves it on.
    fn interrupt_recovery(&mut self) {
        self.tell(BEFORE, TABLE);
        self.set_recovery(TABLE, true);
        self.tell(ONCE, TABLE);
        self.pause(BAND);
        self.set_recovery(TABLE, false);
        self.tell(OFF, TABLE);
        self.pause(BAND);
        self.set_recovery(TABLE, true);
    }

    /// Gives the table a predecessor of the same name, which had recovery too.
    fn succeed_former_table(&mut self) {
        self.set_recovery(TABLE, true);
        self.tell(FORMER, TABLE);
        self.delete_table(TABLE);
        self.create_table(TABLE);
    }
}

impl Comparison {
    fn selecting(mut self, is_selected: impl Fn(&Value) -> bool) -> Self {
        let left_out = self.expected.extract_if(.., |_, it| !is_selected(it));
        self.unselected = left_out.map(|(key, _)| key).collect();
        self
    }
}

fn tier_filter() -> Value {
    json!({ "FilterSpecification": {
        "FilterExpression": "#tier = :tier",
        "ExpressionAttributeNames": { "#tier": TIER.0 },
        "ExpressionAttributeValues": { ":tier": { "S": TIER.1 } },
    } })
}

fn has_tier(item: &Value) -> bool {
    item.get(TIER.0) == Some(&json!({ "S": TIER.1 }))
}

/// A backup cannot change once it has been restored, so the writes after that need no wait.
pub(super) fn backup_short() -> Teller {
    let chapters = [(FIRST, All, &[][..]), (LAST, Few, &[FIRST]), (COPY, Few, &[FIRST])];
    let mut it = Teller::new(SortKey::Number, &chapters);
    it.tell(FIRST, TABLE);
    it.pause(BAND);
    let [backup] = it.backups([("backup", TABLE)]);
    let copy = it.restore_backup(&backup, "copy", "the restore of the backup");
    it.tell(LAST, TABLE);
    it.tell(COPY, &copy);
    it.restore_backup(&backup, "again", "the second restore of the backup");
    it
}

pub(super) fn backup_long() -> Teller {
    let chapters = [
        (FORMER, Few, &[][..]),
        (FIRST, Few, &[]),
        (SECOND, All, &[FIRST]),
        (LAST, Few, &[FIRST, SECOND]),
        (COPY, Few, &[SECOND]),
        (PARTIQL, Statements, &[FIRST]),
        (SAME_SIZE, Only(Action::Replace, 2), &[FIRST]),
    ];
    let mut it = Teller::new(SortKey::Bytes, &chapters);
    it.tell(FORMER, TABLE);
    it.pause(BAND);
    let [former] = it.backups([("former", TABLE)]);
    it.pause(BAND);
    it.delete_table(TABLE);
    it.create_table(TABLE);
    it.tell(FIRST, TABLE);
    it.pause(BAND);
    let [_, empty] = it.backups([("outdated", TABLE), ("empty", NEIGHBOUR)]);
    it.pause(BAND);
    it.tell(SAME_SIZE, TABLE);
    it.pause(BAND);
    let [first] = it.backups([("first", TABLE)]);
    it.pause(BAND);
    it.tell(SECOND, TABLE);
    it.tell(PARTIQL, TABLE);
    it.pause(BAND);
    let [second, twin, _] = it.backups([("second", TABLE), ("twin", TABLE), ("other", NEIGHBOUR)]);
    it.pause(BAND);
    it.tell(LAST, TABLE);
    it.restore_backup(&first, "first", "the restore of the first backup");
    it.restore_backup(&former, "former", "the restore of a former table's backup");
    for Kept(arn, _) in [first, twin] {
        it.push(json!({
            "call": "DeleteBackup", "in": { "BackupArn": arn },
            "until": { "status": 200 }, "always": { "error": "BackupInUseException" }, "within_s": 300,
        }));
    }
    it.delete_table(TABLE);
    it.wait_days(40);
    let subject = "the restore of a backup that has outlived its table, an earlier backup and one of the same second";
    let copy = it.restore_backup(&second, "second", subject);
    it.create_unlike_table(TABLE);
    it.restore_backup(&former, "unlike", "the restore beside a later table with other keys");
    it.restore_backup(&empty, "empty", "the restore of an empty table's backup");
    it.tell(COPY, &copy);
    it.pause(BAND);
    let [of_copy] = it.backups([("of_copy", copy.as_str())]);
    it.restore_backup(&of_copy, "copy", "the restore of a restored table's backup");
    it
}

pub(super) fn system_backup_short() -> Teller {
    let chapters = [(BEFORE, Few, &[][..]), (FIRST, All, &[BEFORE, FIRST]), (SUCCESSOR, Few, &[])];
    let mut it = Teller::new(SortKey::Text, &chapters);
    it.tell(BEFORE, TABLE);
    it.set_recovery(TABLE, true);
    it.tell(FIRST, TABLE);
    it.pause(BAND);
    let backup = it.delete_with_system_backup(TABLE);
    it.create_table(TABLE);
    it.tell(SUCCESSOR, TABLE);
    it.restore_backup(&backup, "copy", "the restore of the SYSTEM backup");
    it
}

pub(super) fn system_backup_long() -> Teller {
    let chapters = [
        (BEFORE, Few, &[][..]),
        (ONCE, Few, &[BEFORE]),
        (OFF, Few, &[ONCE]),
        (FIRST, Few, &[OFF]),
        (LAST, Few, &[BEFORE, FIRST]),
        (SUCCESSOR, Few, &[]),
        (COPY, Few, &[LAST]),
        (PARTIQL, Statements, &[FIRST]),
    ];
    let mut it = Teller::new(SortKey::Bytes, &chapters);
    it.interrupt_recovery();
    it.tell(FIRST, TABLE);
    it.wait_days(40);
    it.tell(LAST, TABLE);
    it.tell(PARTIQL, TABLE);
    it.pause(BAND);
    let backup = it.delete_with_system_backup(TABLE);
    let copy = it.restore_backup(&backup, "copy", "the restore of the SYSTEM backup");
    it.tell(COPY, &copy);
    it.create_table(TABLE);
    it.set_recovery(TABLE, true);
    it.tell(SUCCESSOR, TABLE);
    it.pause(BAND);
    it.delete_table(TABLE);
    it.create_unlike_table(TABLE);
    it.wait_days(34);
    let subject = "the restore of the SYSTEM backup 34 days after its table's successor was deleted";
    it.restore_backup(&backup, "again", subject);
    it
}

pub(super) fn point_in_time_short() -> Teller {
    let chapters = [
        (FORMER, Few, &[][..]),
        (BEFORE, Few, &[]),
        (FIRST, All, &[BEFORE, FIRST]),
        (SECOND, All, &[BEFORE, FIRST]),
        (COPY, Few, &[BEFORE, FIRST]),
    ];
    let mut it = Teller::new(SortKey::Text, &chapters);
    it.succeed_former_table();
    it.tell(BEFORE, TABLE);
    it.set_recovery(TABLE, true);
    it.set_recovery(NEIGHBOUR, true);
    it.tell(FIRST, TABLE);
    let first = it.instant("first", TABLE, SECONDS);
    it.tell(SECOND, TABLE);
    it.wait_for_lag();
    let copy = it.restore_instant(TABLE, &first, "first", "the restore to an earlier instant");
    it.tell(COPY, &copy);
    it.restore_latest();
    it
}

pub(super) fn point_in_time_long() -> Teller {
    let chapters = [
        (BEFORE, Few, &[][..]),
        (ONCE, Few, &[BEFORE]),
        (OFF, Few, &[ONCE]),
        (FIRST, Few, &[OFF]),
        (SECOND, All, &[BEFORE, FIRST]),
        (CHURN, Only(Action::Churn, 4), &[SECOND]),
        (LAST, Few, &[FIRST, SECOND]),
        (COPY, Few, &[FIRST]),
        (PARTIQL, Statements, &[FIRST]),
    ];
    let mut it = Teller::new(SortKey::Number, &chapters);
    it.interrupt_recovery();
    it.tell(FIRST, TABLE);
    it.wait_days(40);
    it.set_recovery(NEIGHBOUR, true);
    let empty = it.instant("empty", NEIGHBOUR, SECONDS);
    let first = it.instant("first", TABLE, SECONDS);
    it.tell(SECOND, TABLE);
    it.tell(PARTIQL, TABLE);
    let second = it.instant("second", TABLE, SECONDS);
    // A long history may be trimmed by the wrong end of the window.
    it.wait_for_lag();
    it.tell(CHURN, TABLE);
    // Turning on what is on must not start the history again (PITR-CFG-006).
    it.set_recovery(TABLE, true);
    it.wait_days(34);
    it.tell(LAST, TABLE);
    it.wait_for_lag();
    let subject = "the restore to an instant of 34 days ago";
    let copy = it.restore_instant(TABLE, &first, "first", subject);
    it.restore_instant(TABLE, &second, "second", subject);
    it.restore_instant(NEIGHBOUR, &empty, "empty", "the restore to an instant without items");
    it.set_recovery(&copy, true);
    let restored = it.instant("restored", &copy, SECONDS);
    it.tell(COPY, &copy);
    it.wait_for_lag();
    it.restore_instant(&copy, &restored, "copy", "the restore of a restored table");
    it
}

pub(super) fn point_in_time_expiry() -> Teller {
    let chapters = [
        (BEFORE, Only(Action::Expire, 3), &[][..]),
        (FIRST, Only(Action::Expire, 3), &[]),
        (SECOND, Few, &[BEFORE, FIRST]),
    ];
    let mut it = Teller::new(SortKey::Text, &chapters);
    let specification = json!({ "AttributeName": EXPIRES, "Enabled": true });
    it.push(
        json!({ "call": "UpdateTimeToLive", "in": { "TableName": TABLE, "TimeToLiveSpecification": specification } }),
    );
    it.push(json!({ "let": { "later": { "$add": ["${now}", 3600] } } }));
    it.push(json!({ "let": { "expiry": { "$first": ["${later}.", "."] } } }));
    it.tell(BEFORE, TABLE);
    it.set_recovery(TABLE, true);
    it.tell(FIRST, TABLE);
    it.wait_days(7);
    let expired = it.instant("expired", TABLE, SECONDS);
    it.tell(SECOND, TABLE);
    it.wait_for_lag();
    let subject = "the restore to an instant after the expiry";
    it.restore_instant(TABLE, &expired, "copy", subject);
    it
}

pub(super) fn imported_table() -> Teller {
    let chapters = [(FIRST, Few, &[IMPORTED][..]), (LAST, Few, &[IMPORTED])];
    let mut it = Teller::without_tables(SortKey::Text, &chapters);
    let table = imports::import_prepared_items(&mut it, IMPORTED);
    let comparison = it.comparison("the import", &it.state(&table));
    it.compare(json!({ "items": table }), "are", comparison);
    it.set_recovery(&table, true);
    it.tell(FIRST, &table);
    let first = it.instant("first", &table, BAND);
    let [backup] = it.backups([("backup", table.as_str())]);
    it.pause(BAND);
    it.tell(LAST, &table);
    it.wait_for_lag();
    it.restore_instant(&table, &first, "first", "the restore of an imported table");
    let subject = "the restore of an imported table's backup";
    it.restore_backup(&backup, "copy", subject);
    it
}

pub(super) fn export_short() -> Teller {
    let chapters = [(BEFORE, Few, &[][..]), (FIRST, All, &[BEFORE, FIRST])];
    let mut it = Teller::new(SortKey::Number, &chapters);
    it.tell(BEFORE, TABLE);
    it.set_recovery(TABLE, true);
    it.tell(FIRST, TABLE);
    it.pause(BAND);
    for format in ["DYNAMODB_JSON", "ION"] {
        let comparison = it.comparison(&format!("the export as {format}"), &it.state(TABLE));
        it.exports(vec![(json!({ "ExportFormat": format }), comparison)]);
    }
    it
}

pub(super) fn export_long() -> Teller {
    let chapters = [
        (FORMER, Few, &[][..]),
        (BEFORE, Few, &[]),
        (ONCE, Few, &[BEFORE]),
        (OFF, Few, &[ONCE]),
        (FIRST, Few, &[OFF]),
        (LAST, Few, &[BEFORE, FIRST]),
        (PARTIQL, Statements, &[OFF]),
    ];
    let mut it = Teller::new(SortKey::Bytes, &chapters);
    it.prepared.push("t2");
    it.set_recovery(NEIGHBOUR, true);
    it.succeed_former_table();
    it.interrupt_recovery();
    it.tell(FIRST, TABLE);
    it.tell(PARTIQL, TABLE);
    it.wait_days(40);
    let first = it.instant("first", TABLE, BAND);
    it.tell(LAST, TABLE);
    it.wait_days(34);
    let earlier = it.comparison("the export of an instant of 34 days ago", &first.1);
    let present = it.comparison("the export of the present", &it.state(TABLE));
    it.exports(vec![
        (json!({ "ExportTime": first.0 }), earlier),
        (json!({ "ExportType": "FULL_EXPORT" }), present),
        (json!({ "TableArn": "${t2.arn}" }), it.comparison("the export of an empty table", &it.state(NEIGHBOUR))),
    ]);
    it
}

pub(super) fn export_filter() -> Teller {
    let mut it = Teller::new(SortKey::Text, &[(FIRST, Few, &[])]);
    it.has_filter = true;
    it.set_recovery(TABLE, true);
    it.tell(FIRST, TABLE);
    it.pause(BAND);
    let state = it.state(TABLE);
    let filtered = it.comparison("the export with a FilterExpression", &state);
    it.exports(vec![(tier_filter(), filtered.selecting(has_tier))]);

    let mut projected = it.comparison("the export with a ProjectionExpression", &state);
    for item in projected.expected.values_mut() {
        *item = with(item, json!({ "x": null, "doc": null, TIER.0: null }));
    }
    let projection = json!({ "FilterSpecification": { "ProjectionExpression": "pk, sk, v" } });
    it.exports(vec![(projection, projected)]);

    let partition = it.comparison("the export with a KeyConditionExpression", &state);
    let key = partition.expected.values().find_map(|it| it.get("pk"));
    let key = key.cloned();
    let condition = json!({ "FilterSpecification": { "KeyConditionExpression": "pk = :pk", "ExpressionAttributeValues": { ":pk": key } } });
    let partition = partition.selecting(|item| item.get("pk") == key.as_ref());
    it.exports(vec![(condition, partition)]);
    it
}

pub(super) fn incremental() -> Teller {
    let chapters = [
        (FORMER, Few, &[][..]),
        (BEFORE, Few, &[]),
        (FIRST, Few, &[BEFORE]),
        (SECOND, All, &[BEFORE, FIRST, SECOND]),
        (THIRD, Few, &[FIRST, SECOND]),
        (LAST, Few, &[SECOND, THIRD]),
        (PARTIQL, Statements, &[FIRST]),
    ];
    let mut it = Teller::new(SortKey::Text, &chapters);
    it.succeed_former_table();
    it.tell(BEFORE, TABLE);
    it.set_recovery(TABLE, true);
    it.tell(FIRST, TABLE);
    // The old images are then older than the recovery window.
    it.wait_days(40);
    let start = it.instant("start", TABLE, BAND);
    it.push(json!({ "let": { "quiet": { "$add": [start.0, -86_400] } } }));
    let quiet = Kept("${quiet}".to_owned(), start.1.clone());
    it.tell(SECOND, TABLE);
    it.tell(PARTIQL, TABLE);
    it.pause(PERIOD);
    let middle = it.instant("middle", TABLE, BAND);
    it.tell(THIRD, TABLE);
    it.pause(PERIOD);
    let end = it.instant("end", TABLE, BAND);
    it.tell(LAST, TABLE);
    it.wait_for_lag();
    it.exports(vec![it.period(&start, &middle, None), it.period(&start, &end, Some("NEW_IMAGE"))]);
    let (members, mut comparison) = it.period(&middle, &end, Some("NEW_AND_OLD_IMAGES"));
    comparison.subject.push_str(" as ION");
    let members = with(&members, json!({ "ExportFormat": "ION" }));
    let (of_nothing, mut nothing) = it.period(&quiet, &start, None);
    nothing.subject.push_str(" of the longest period, without writes");
    it.exports(vec![(members, comparison), (of_nothing, nothing)]);
    it
}

pub(super) fn incremental_filter() -> Teller {
    let mut it = Teller::new(SortKey::Text, &[(FIRST, Few, &[BEFORE])]);
    it.has_filter = true;
    it.tell(BEFORE, TABLE);
    it.set_recovery(TABLE, true);
    it.pause(BAND);
    let start = it.instant("start", TABLE, BAND);
    it.tell(FIRST, TABLE);
    it.pause(PERIOD);
    let end = it.instant("end", TABLE, BAND);
    it.wait_for_lag();
    let (members, mut comparison) = it.period(&start, &end, None);
    comparison.subject.push_str(" and a FilterExpression");
    // The filter sees the latest image (EXPORT-INCR-027).
    let matches = |record: &Value| record.get("new").or(record.get("old")).is_some_and(has_tier);
    let members = with(&members, tier_filter());
    it.exports(vec![(members, comparison.selecting(matches))]);
    it
}
