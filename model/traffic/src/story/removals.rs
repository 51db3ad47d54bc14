//! One thing after the other is deleted or expires. A store that shares items between its backups, logs and tables may
//! then free or merge too much.

use serde_json::json;

use super::crossing::Path;
use super::recoveries::{BAND, Kept};
use super::survivors::{DELETIONS, ELSEWHERE, ROUNDS, Survivors};
use super::teller::{NEIGHBOUR, TABLE, Teller};

/// Twice this many days are more than a recovery window or the life of a SYSTEM backup, and once is less.
const GAP_DAYS: u64 = 20;

/// The names of the other two tables begin with this one.
const SHORTER: &str = "${case}-";

const OF_ROUNDS: [&str; 4] = ["of the first round", "of the second round", "of the third round", "of the fourth round"];
const EARLY_BACKUP: &str = "the restore of an early backup";
const LATER_BACKUP: &str = "the restore of a later backup";

pub(super) fn plot(path: Path) -> Teller {
    match path {
        Path::Backup => backups(),
        Path::SystemBackup => system_backups(),
        Path::PointInTime | Path::Export | Path::Incremental => history(path),
    }
}

/// It needs no point-in-time recovery, so that a service with backups alone is judged.
fn backups() -> Teller {
    let mut it = Survivors::new(Teller::of_rounds(5, true), Path::Backup);
    let [first, second, third, fourth, fifth] = ROUNDS;
    let [of_first, of_second, of_third, of_fourth] = OF_ROUNDS;
    it.teller().tell(ELSEWHERE, NEIGHBOUR);
    let oldest = it.round(first, of_first);
    let middle = it.round(second, of_second);
    it.keep_copy("the table that was restored from the second backup");
    let merged = it.round(third, of_third);
    let newest = it.round(fourth, of_fourth);
    it.delete_backup(&middle, "a middle backup was deleted");
    it.delete_backup(&newest, "the latest backup was deleted");
    it.round(fifth, "that follows a deleted one");
    let copy = it.keep_copy("a restored table");
    it.delete_backup(&merged, "a second middle backup was deleted");
    if let Some(copy) = copy {
        it.delete_table(&copy, "a restored table was deleted");
    }
    it.teller().create_table(SHORTER);
    it.teller().delete_table(SHORTER);
    it.delete_table(NEIGHBOUR, "tables with similar names were deleted");
    it.delete_table(TABLE, "the table was deleted");
    it.delete_backup(&oldest, "the first backup of a deleted table was deleted");
    it.end()
}

fn history(path: Path) -> Teller {
    let mut it = Survivors::new(Teller::of_rounds(4, true), path);
    let [first, second, third, fourth, _] = ROUNDS;
    let [_, of_second, of_third, of_fourth] = OF_ROUNDS;
    if path == Path::PointInTime {
        it.teller().add_indexes(false);
    }
    it.teller().add_deletions();
    // The short period of one table must not trim the history of another.
    it.teller().specify_recovery(NEIGHBOUR, true, Some(1));
    it.teller().tell(ELSEWHERE, NEIGHBOUR);
    it.crossing.begin();
    it.crossing.tell(first);
    it.back_up(EARLY_BACKUP);
    let old = it.round(second, of_second);
    it.keep_copy("a table that was restored earlier");
    // Otherwise any instant of the wait would do for the old one.
    it.crossing.tell(DELETIONS);
    it.teller().wait_days(GAP_DAYS);
    it.crossing.begin_period();
    it.round(third, of_third);
    let backup = it.back_up(LATER_BACKUP);
    it.delete_backup(&backup, "a backup was deleted");
    if path == Path::PointInTime
        && let Some(copy) = it.keep_copy("a restored table")
    {
        it.delete_table(&copy, "a restored table was deleted");
    }
    it.teller().create_table(SHORTER);
    for (table, is_on) in [(SHORTER, true), (SHORTER, false), (NEIGHBOUR, false)] {
        it.teller().set_recovery(table, is_on);
    }
    it.teller().delete_table(SHORTER);
    it.delete_table(NEIGHBOUR, "tables with similar names lost their history and were deleted");
    it.teller().wait_days(GAP_DAYS);
    it.forget(&old);
    // A service may trim its log only when it is written to.
    it.crossing.begin_period();
    it.round(fourth, of_fourth);
    it.compare_after("the first two rounds had left the recovery window");
    if path == Path::PointInTime {
        it.teller().delete_index(TABLE);
        it.compare_after("an index was deleted");
    }
    it.crossing.set_recovery(false);
    it.crossing.marks.clear();
    it.compare_after("recovery was turned off");
    it.teller().pause(BAND);
    it.crossing.set_recovery(true);
    it.delete_table(TABLE, "the table was deleted with recovery on");
    it.end()
}

impl Survivors {
    /// Deletes [`TABLE`], and keeps its SYSTEM backup. The listing may have earlier ones of the same name.
    pub fn leave_system_backup(&mut self, subject: &'static str) -> Kept {
        let name = self.crossing.next_name("system");
        let (it, since) = (self.teller(), format!("${{{name}_since}}"));
        it.push(json!({ "let": { format!("{name}_since"): "${now}" } }));
        it.pause(BAND);
        let state = it.delete_table(TABLE);
        let summary = json!({ "BackupCreationDateTime": { "$at_least": since } });
        it.push(json!({
            "call": "ListBackups",
            "in": { "TableName": TABLE, "BackupType": "SYSTEM", "TimeRangeLowerBound": since },
            "until": { "body": { "BackupSummaries": { "$contains": [summary] } } },
            "within_s": 300,
            "bind": { &name: "/BackupSummaries/0/BackupArn" },
        }));
        let backup = Kept(format!("${{{name}}}"), state);
        self.tables.retain(|(it, _)| it != TABLE);
        self.backups.push((backup.clone(), subject));
        backup
    }

    pub fn bring_table_back(&mut self, backup: &Kept) {
        let subject = "the restore of a SYSTEM backup under its table's name";
        self.teller().restore_in_place(backup, TABLE, subject);
        self.tables.push((TABLE.to_owned(), "the restored table"));
    }

    fn let_expire(&mut self, backup: &Kept, event: &str) {
        self.teller().wait_days(GAP_DAYS);
        // A service may free an expired backup only when it comes across it.
        let input = json!({ "TableName": TABLE, "BackupType": "SYSTEM" });
        self.teller().push(json!({ "call": "ListBackups", "in": input, "note": event }));
        self.forget(backup);
        self.compare_after(event);
    }
}

fn system_backups() -> Teller {
    let mut it = Survivors::new(Teller::of_rounds(4, false), Path::SystemBackup);
    let [first, second, third, fourth, _] = ROUNDS;
    it.teller().add_deletions();
    it.crossing.begin();
    it.crossing.tell(first);
    it.crossing.tell(second);
    let early = it.back_up(EARLY_BACKUP);
    it.crossing.tell(third);
    let older = it.leave_system_backup("the restore of the first SYSTEM backup");
    it.compare_after("the table was deleted");
    it.delete_backup(&early, "the table's only on-demand backup was deleted");
    it.bring_table_back(&older);
    it.crossing.set_recovery(true);
    it.crossing.tell(fourth);
    it.back_up(LATER_BACKUP);
    it.crossing.tell(DELETIONS);
    it.teller().wait_days(GAP_DAYS);
    let newer = it.leave_system_backup("the restore of the second SYSTEM backup");
    it.compare_after("the restored table was deleted too");
    it.bring_table_back(&newer);
    it.let_expire(&older, "the first SYSTEM backup had expired");
    it.let_expire(&newer, "the second SYSTEM backup had expired");
    it.end()
}
