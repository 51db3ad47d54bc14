//! The plots that are told on every path. Each has a case of its own, so that a service which cannot follow one is
//! still judged by the others.

use serde_json::{Value, json};

use super::crossing::{Crossing, Path};
use super::imports;
use super::keys::Cast::{Basic, Few, Literals, Only};
use super::keys::{Action, Key, SortKey, When};
use super::plots::{BEFORE, FIRST, FORMER, IMPORTED, LAST, OFF, ONCE, SAME_SIZE, SECOND};
use super::recoveries::{BAND, Kept};
use super::teller::{DAY_S, TABLE, Teller};
use super::writes::with;

const LITERALS: When = ("literals", "through PartiQL");
const SOURCE: When = ("source", "in the table that was backed up");
const RESIZED: When = ("resized", "between the change of capacity and the new index");
const BACKFILL: When = ("backfill", "right after the request for a new index");
const REFUSED: When = ("refused", "right after the refused restore");

/// The shortened recovery period.
const PERIOD_DAYS: u64 = 7;
/// The key of the new index, which is text.
const INDEX_KEY: &str = "g";

/// Hard keys before recovery is on and in its log, items that lose attributes, and statements without parameters.
pub(super) fn keys(path: Path) -> Teller {
    let mut teller = Teller::new(SortKey::Text, &[(LITERALS, Literals, &[BEFORE])]);
    teller.add_twins(BEFORE);
    teller.add_twins(FIRST);
    teller.add_false_values(FIRST);
    teller.add_sequels(BEFORE, FIRST, SECOND);
    let mut it = Crossing::new(teller, path);
    it.tell(BEFORE);
    it.begin();
    it.tell(FIRST);
    it.tell(LITERALS);
    it.mark("after the first round of writes");
    it.tell(SECOND);
    it.mark("after the second round of writes");
    it.end("of a table with unusual keys", 0)
}

/// The most common recovery: a deleted table comes back under its own name, and is used again.
pub(super) fn restored(path: Path) -> Teller {
    let chapters =
        [(FORMER, Basic, &[SOURCE][..]), (FIRST, Few, &[SOURCE]), (SAME_SIZE, Only(Action::Replace, 2), &[SOURCE])];
    let mut teller = Teller::new(SortKey::Bytes, &chapters);
    teller.add_twins(SOURCE);
    teller.tell(SOURCE, TABLE);
    teller.pause(BAND);
    let [backup] = teller.backups([("backup", TABLE)]);
    teller.pause(BAND);
    teller.tell(FORMER, TABLE);
    teller.delete_table(TABLE);
    let subject = "the restore of a deleted table under its own name";
    teller.restore_in_place(&backup, TABLE, subject);
    let mut it = Crossing::new(teller, path);
    it.begin();
    it.tell(FIRST);
    if matches!(path, Path::Backup | Path::SystemBackup) {
        // A service may take a table of the same size for unchanged, and reuse this backup.
        it.teller.pause(BAND);
        it.teller.backups([("outdated", TABLE)]);
        it.teller.pause(BAND);
    }
    it.tell(SAME_SIZE);
    it.mark("of a restored table");
    it.end("of a restored table", 0)
}

pub(super) fn imported(path: Path) -> Teller {
    let mut teller = Teller::without_tables(SortKey::Number, &[(FIRST, Few, &[IMPORTED])]);
    teller.add_twins(IMPORTED);
    let table = imports::import_prepared_items(&mut teller, IMPORTED);
    let comparison = teller.comparison("the import", &teller.state(&table));
    teller.compare(json!({ "items": table }), "are", comparison);
    let mut it = Crossing::of_table(teller, path, table);
    it.begin();
    it.tell(FIRST);
    it.mark("of an imported table");
    it.end("of an imported table", 0)
}

/// Hard keys, into the name of a table that has been deleted.
pub(super) fn import_keys() -> Teller {
    let mut it = Teller::without_tables(SortKey::Text, &[(FORMER, Basic, &[])]);
    it.add_twins(IMPORTED);
    let table = "${case}-imported";
    it.create_table(table);
    it.tell(FORMER, table);
    it.delete_table(table);
    let table = imports::import_prepared_items(&mut it, IMPORTED);
    let comparison = it.comparison("the import under a deleted table's name", &it.state(&table));
    it.compare(json!({ "items": table }), "are", comparison);
    it
}

/// Things happen to the table that change no item and end no history.
pub(super) fn changes(path: Path) -> Teller {
    let chapters = [
        (OFF, Only(Action::Delete, 4), &[ONCE][..]),
        (FIRST, Basic, &[]),
        (SECOND, Basic, &[FIRST]),
        (RESIZED, Basic, &[FIRST, SECOND]),
        (BACKFILL, Basic, &[FIRST, RESIZED]),
        (REFUSED, Basic, &[FIRST, BACKFILL]),
        (LAST, Basic, &[FIRST, REFUSED]),
    ];
    let mut teller = Teller::new(SortKey::Text, &chapters);
    for key in teller.keys.iter_mut().take(2) {
        key.sequel = Some((FIRST, Action::Touch));
    }
    teller.add_misfits();
    let mut it = Crossing::new(teller, path);
    it.set_recovery(true);
    it.tell(ONCE);
    it.teller.pause(BAND);
    it.set_recovery(false);
    it.tell(OFF);
    it.teller.pause(BAND);
    it.begin();
    it.tell(FIRST);
    it.mark("of a table that had been emptied");
    it.recover();

    // These items are then older than the shortened period.
    it.teller.wait_days(PERIOD_DAYS + 3);
    it.begin_period();
    it.tell(SECOND);
    it.mark("from before a change of capacity");
    it.teller.change_capacity();
    it.tell(RESIZED);
    it.mark("from before a new index");
    it.teller.request_index();
    it.tell(BACKFILL);
    it.teller.await_index();
    it.mark("from before a refused restore onto the table");
    it.refuse_restores();
    it.tell(REFUSED);
    if path == Path::Backup {
        it.mark("of a table with a new index");
        it.tell(LAST);
        return it.end("", 0);
    }
    it.mark("of 6 days ago, in a recovery period that was then shortened to 7 days");
    it.teller.shorten_period();
    let why = "The instants so far are now in the last day of the period";
    it.teller.wait((PERIOD_DAYS - 1) * DAY_S + 3600, why);
    it.tell(LAST);
    // A SYSTEM backup may expire after that period (SYSTEM-BACKUP-005).
    it.end("in the last day of its table's recovery period", PERIOD_DAYS - 1)
}

impl Crossing {
    fn refuse_restores(&mut self) {
        let backup = self.last_backup().cloned().unwrap_or_else(|| {
            let [backup] = self.teller.backups([("refused", TABLE)]);
            backup
        });
        let Kept(arn, _) = backup;
        let mut requests = vec![("RestoreTableFromBackup", json!({ "BackupArn": arn }))];
        if self.path == Path::PointInTime {
            let input = json!({ "SourceTableName": TABLE, "UseLatestRestorableTime": true });
            requests.push(("RestoreTableToPointInTime", input));
        }
        for (call, input) in requests {
            let input = with(&input, json!({ "TargetTableName": TABLE }));
            let step = json!({ "call": call, "in": input, "expect": { "status": 400 } });
            self.teller.push(step);
        }
        self.teller.note_event(
            "before a restore onto their table was refused",
            "after a restore onto their table was refused",
        );
    }
}

fn throughput() -> Value {
    json!({ "ReadCapacityUnits": 100, "WriteCapacityUnits": 100 })
}

impl Teller {
    /// Values that a programming language takes for false, each as a whole attribute.
    fn add_false_values(&mut self, when: When) {
        let values = [
            json!({ "BOOL": false }),
            json!({ "N": "0" }),
            json!({ "S": "" }),
            json!({ "B": "" }),
            json!({ "L": [] }),
            json!({ "M": {} }),
        ];
        for (number, held) in values.into_iter().enumerate() {
            self.keys.push(Key {
                held,
                facts: vec!["have an attribute that is false, zero or empty"],
                ..Key::kept(&format!("{}/false/{number}", when.0), self.sort.plain(), when)
            });
        }
    }

    /// An index leaves out the items that it cannot hold, and they stay in the table.
    fn add_misfits(&mut self) {
        let misfits = [
            ("fit", "fit the new index", json!({ "S": "a" })),
            ("number", "do not fit the new index", json!({ "N": "1" })),
            ("list", "do not fit the new index", json!({ "L": [] })),
            ("empty", "do not fit the new index", json!({ "S": "" })),
        ];
        for (word, fact, value) in misfits {
            let name = format!("{}/index/{word}", SECOND.0);
            self.keys.push(Key {
                further: json!({ INDEX_KEY: value }),
                facts: vec![fact],
                ..Key::kept(&name, self.sort.plain(), SECOND)
            });
        }
    }

    fn update_table(&mut self, members: Value) {
        let input = with(&members, json!({ "TableName": TABLE }));
        self.push(json!({ "call": "UpdateTable", "in": input }));
    }

    fn change_capacity(&mut self) {
        self.update_table(json!({ "BillingMode": "PROVISIONED", "ProvisionedThroughput": throughput() }));
        self.await_table(TABLE, "ACTIVE");
        self.note_event("before the capacity was changed", "after the capacity was changed");
    }

    fn request_index(&mut self) {
        let text = |name| json!({ "AttributeName": name, "AttributeType": "S" });
        self.update_table(json!({
            "AttributeDefinitions": [text("pk"), text("sk"), text(INDEX_KEY)],
            "GlobalSecondaryIndexUpdates": [{ "Create": {
                "IndexName": "by-g",
                "KeySchema": [{ "AttributeName": INDEX_KEY, "KeyType": "HASH" }],
                "Projection": { "ProjectionType": "KEYS_ONLY" },
                "ProvisionedThroughput": throughput(),
            } }],
        }));
        self.note_event("before an index was added", "after an index was added");
    }

    fn await_index(&mut self) {
        let table = json!({ "TableStatus": "ACTIVE", "GlobalSecondaryIndexes": [{ "IndexStatus": "ACTIVE" }] });
        self.push(json!({
            "call": "DescribeTable", "in": { "TableName": TABLE },
            "until": { "body": { "Table": table } }, "within_s": 1800,
        }));
    }

    fn shorten_period(&mut self) {
        let specification = json!({ "PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": PERIOD_DAYS });
        self.push(json!({
            "call": "UpdateContinuousBackups",
            "in": { "TableName": TABLE, "PointInTimeRecoverySpecification": specification },
        }));
        self.note_event("before the recovery period was shortened", "after the recovery period was shortened");
    }
}
