//! A request that is rejected changes nothing. Each names items that differ from those of its target, so that a service
//! which does the work before it looks at the name cannot pass.

use serde_json::json;

use super::crossing::Path;
use super::imports;
use super::recoveries::Kept;
use super::survivors::{ELSEWHERE, ROUNDS, Survivors};
use super::teller::{NEIGHBOUR, TABLE, Teller};
use super::writes::with;

pub(super) fn of_restores(path: Path) -> Teller {
    let mut it = Survivors::new(Teller::of_rounds(if path == Path::PointInTime { 4 } else { 2 }, true), path);
    let [first, second, ..] = ROUNDS;
    if path == Path::PointInTime {
        it.teller().set_recovery(NEIGHBOUR, true);
    }
    it.teller().tell(ELSEWHERE, NEIGHBOUR);
    it.tables.push((NEIGHBOUR.to_owned(), "the other table"));
    it.crossing.begin();
    let earlier = it.round(first, "of the first round");
    it.crossing.tell(second);
    let (call, input) = match path {
        Path::PointInTime => {
            it.teller().wait_for_lag();
            let input = json!({ "SourceTableName": TABLE, "RestoreDateTime": earlier.0 });
            ("RestoreTableToPointInTime", input)
        }
        _ => ("RestoreTableFromBackup", json!({ "BackupArn": earlier.0 })),
    };
    for (target, event) in
        [(TABLE, "a restore onto its own table was refused"), (NEIGHBOUR, "a restore onto another table was refused")]
    {
        it.refuse(call, with(&input, json!({ "TargetTableName": target })), event);
    }
    // The history must not have the refused items either.
    it.crossing.mark("of the second round");
    if let (Path::PointInTime, Some(mark)) = (path, it.crossing.marks.last().cloned()) {
        let occasion = ", after restores onto both tables were refused";
        let kept = Kept(mark.kept.0.clone(), it.teller().state(NEIGHBOUR));
        it.crossing.bring_back(vec![mark], occasion);
        let subject = format!("the restore of the other table{occasion}");
        it.teller().restore_instant(NEIGHBOUR, &kept, "other", &subject);
    }
    let definition = it.teller().definition(TABLE);
    it.refuse("CreateTable", definition, "a CreateTable of its name was refused");
    if path == Path::PointInTime {
        it.refuse_settings_and_repeat_transaction();
    }
    it.end()
}

impl Survivors {
    /// Two more requests without effect. A log that takes note of them shows it only after further writes.
    fn refuse_settings_and_repeat_transaction(&mut self) {
        let [_, _, third, fourth, _] = ROUNDS;
        let specification = json!({ "PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": 36 });
        let input = json!({ "TableName": TABLE, "PointInTimeRecoverySpecification": specification });
        let event = "a recovery period of 36 days was refused";
        self.teller().push(
            json!({ "call": "UpdateContinuousBackups", "in": input, "expect": { "status": 400 }, "note": event }),
        );
        self.round(third, "of the third round");
        self.compare_after(event);

        let it = self.teller();
        let items = it.items(&it.state(TABLE)).into_values();
        let puts = Vec::from_iter(items.map(|item| json!({ "Put": { "TableName": TABLE, "Item": item } })));
        let transaction =
            json!({ "call": "TransactWriteItems", "in": { "TransactItems": puts, "ClientRequestToken": "${case}" } });
        it.push(transaction.clone());
        it.tell(fourth, TABLE);
        it.push(transaction);
        self.crossing.mark("of the fourth round");
        self.compare_after("a transaction was repeated with its token");
    }
}

pub(super) fn of_system_backup() -> Teller {
    let mut it = Survivors::new(Teller::of_rounds(1, true), Path::SystemBackup);
    let [first, ..] = ROUNDS;
    // The successor takes the place of another table.
    it.teller().prepared.pop();
    it.crossing.begin();
    it.crossing.tell(first);
    let backup = it.leave_system_backup("the restore of the SYSTEM backup");
    it.teller().create_table(TABLE);
    it.teller().tell(ELSEWHERE, TABLE);
    it.tables.push((TABLE.to_owned(), "the table's successor"));
    let input = json!({ "BackupArn": backup.0, "TargetTableName": TABLE });
    let event = "a restore onto the table's successor was refused";
    it.refuse("RestoreTableFromBackup", input, event);
    it.refuse("DeleteBackup", json!({ "BackupArn": backup.0 }), "its deletion was refused");
    it.end()
}

pub(super) fn of_import() -> Teller {
    let mut it = Survivors::new(Teller::of_rounds(2, false), Path::Backup);
    let [first, second, ..] = ROUNDS;
    it.crossing.tell(first);
    it.crossing.tell(second);
    imports::refuse_import(it.teller(), "t");
    it.compare_after("an import under its name was refused");
    it.end()
}
