//! The rule of survival: after anything is deleted, expires or is refused, all that is left is brought back and
//! compared.
//!
//! A plot only says what exists and what happens. It cannot forget a survivor, because each event compares them all.

use serde_json::{Value, json};

use super::crossing::{Crossing, Path};
use super::keys::Cast::Only;
use super::keys::{Action, Chapter, Key, Route, SortKey, Way, When};
use super::recoveries::{BAND, Kept};
use super::teller::{Comparison, TABLE, Teller};

/// The rounds of writes between the things that a plot keeps.
pub(super) const ROUNDS: [When; 5] = [
    super::plots::FIRST,
    super::plots::SECOND,
    super::plots::THIRD,
    ("fourth", "in the fourth round of writes"),
    ("fifth", "in the fifth round of writes"),
];
/// After a round that only deletes, a store may take a table for unchanged.
pub(super) const DELETIONS: When = ("deletions", "in a round without other writes");
pub(super) const ELSEWHERE: When = ("neighbour", "in another table");

impl Teller {
    /// A story in which each of the first rounds inserts an item, and replaces and deletes items of the first and of
    /// the previous round. Other items are deleted and come back, or are written in three rounds in a row.
    pub fn of_rounds(count: usize, has_neighbour: bool) -> Self {
        let [first, second, third, fourth, _] = ROUNDS;
        const EARLIER: [&[When]; 4] =
            [&[ROUNDS[0]], &[ROUNDS[0], ROUNDS[1]], &[ROUNDS[0], ROUNDS[2]], &[ROUNDS[0], ROUNDS[3]]];
        let mut chapters: Vec<Chapter> = vec![(first, Only(Action::Insert, 2), &[])];
        for (when, earlier) in ROUNDS.into_iter().take(count).skip(1).zip(EARLIER) {
            chapters.push((when, Only(Action::Insert, 1), &[]));
            chapters.extend([Action::Replace, Action::Delete].map(|it| (when, Only(it, 2), earlier)));
        }
        chapters.extend(has_neighbour.then_some((ELSEWHERE, Only(Action::Insert, 2), &[][..])));
        let mut teller = Self::new(SortKey::Text, &chapters);
        teller.prepared.extend(has_neighbour.then_some("t2"));
        let sequels =
            [(Action::Delete, Action::Insert), (Action::Replace, Action::Delete), (Action::Replace, Action::Replace)];
        for (when, next) in [(second, third), (third, fourth)].into_iter().take(count.saturating_sub(2)) {
            for (action, sequel) in sequels {
                let name = format!("{}/{}/{}", when.0, action.words().0, sequel.words().0);
                teller.keys.push(Key {
                    prepared: Some(first),
                    sequel: Some((next, sequel)),
                    ..Key::new(&name, SortKey::Text.plain(), Way::plain(Route::Batch, action), when)
                });
            }
        }
        teller
    }

    /// Adds the round [`DELETIONS`].
    pub fn add_deletions(&mut self) {
        for number in 0..3 {
            let name = format!("{}/delete/{number}", DELETIONS.0);
            let way = Way::plain(Route::Batch, Action::Delete);
            self.keys.push(Key { prepared: Some(ROUNDS[0]), ..Key::new(&name, self.sort.plain(), way, DELETIONS) });
        }
    }
}

/// All that has to stay as it is. The marks of the crossing are part of it.
pub(super) struct Survivors {
    pub crossing: Crossing,
    /// Backups beside the marks, each with what its restore is called.
    pub backups: Vec<(Kept, &'static str)>,
    /// Each with what it is called.
    pub tables: Vec<(String, &'static str)>,
    /// The ARN of an export whose files stay (SURVIVAL-011).
    files: Option<(String, Comparison)>,
}

impl Survivors {
    pub fn new(teller: Teller, path: Path) -> Self {
        Self {
            crossing: Crossing::new(teller, path),
            backups: Vec::new(),
            tables: vec![(TABLE.to_owned(), "the table")],
            files: None,
        }
    }

    pub fn teller(&mut self) -> &mut Teller {
        &mut self.crossing.teller
    }

    /// Takes a backup of [`TABLE`] that is no mark.
    pub fn back_up(&mut self, subject: &'static str) -> Kept {
        let name = self.crossing.next_name("backup");
        let it = self.teller();
        it.pause(BAND);
        let [backup] = it.backups([(name.as_str(), TABLE)]);
        it.pause(BAND);
        self.backups.push((backup.clone(), subject));
        backup
    }

    /// Brings back the latest mark, and keeps its table or its files. Returns the name of that table.
    pub fn keep_copy(&mut self, called: &'static str) -> Option<String> {
        let mark = self.crossing.marks.last()?.clone();
        let name = self.crossing.bring_back(vec![mark], "").pop()?;
        if matches!(self.crossing.path, Path::Export | Path::Incremental) {
            let comparison = self.teller().comparisons.last()?.clone();
            self.files = Some((name, comparison));
            return None;
        }
        self.tables.push((name.clone(), called));
        Some(name)
    }

    /// Takes note that a backup or an instant is gone.
    pub fn forget(&mut self, Kept(name, _): &Kept) {
        self.crossing.marks.retain(|it| it.kept.0 != *name);
        self.backups.retain(|(it, _)| it.0 != *name);
    }

    pub fn delete_backup(&mut self, backup: &Kept, event: &str) {
        self.teller().push(json!({
            "call": "DeleteBackup", "in": { "BackupArn": backup.0 }, "note": event,
            "until": { "status": 200 }, "always": { "error": "BackupInUseException" }, "within_s": 300,
        }));
        self.forget(backup);
        self.compare_after(event);
    }

    /// The instants of [`TABLE`] end with it (SURVIVAL-007).
    pub fn delete_table(&mut self, table: &str, event: &str) {
        self.teller().delete_table(table);
        self.tables.retain(|(it, _)| it != table);
        if table == TABLE && self.crossing.path != Path::Backup {
            self.crossing.marks.clear();
        }
        self.compare_after(event);
    }

    /// Sends a request that has to be rejected.
    pub fn refuse(&mut self, call: &str, input: Value, event: &str) {
        let step = json!({ "call": call, "in": input, "expect": { "status": 400 }, "note": event });
        self.teller().push(step);
        self.compare_after(event);
    }

    /// Compares every survivor. `event` ends "after".
    pub fn compare_after(&mut self, event: &str) {
        let occasion = format!(", after {event}");
        for (table, called) in self.tables.clone() {
            let it = self.teller();
            let comparison = it.comparison(&format!("{called}{occasion}"), &it.state(&table));
            it.compare(json!({ "items": table }), "are", comparison);
        }
        if let Some((arn, mut comparison)) = self.files.clone() {
            comparison.subject = format!("the files of an earlier export{occasion}");
            self.teller().check_exports(vec![(arn, comparison)]);
        }
        let marks = self.crossing.marks.clone();
        self.crossing.bring_back(marks, &occasion);
        for (backup, subject) in self.backups.clone() {
            let name = self.crossing.next_name("copy");
            let (it, subject) = (self.teller(), format!("{subject}{occasion}"));
            let copy = it.restore_backup(&backup, &name, &subject);
            it.check_indexes(&copy, &subject);
        }
    }

    /// Writes a round, and keeps the state after it on the path.
    pub fn round(&mut self, when: When, label: &'static str) -> Kept {
        self.crossing.tell(when);
        self.crossing.mark(label);
        let mark = self.crossing.marks.last().map(|it| it.kept.clone());
        mark.unwrap_or_else(|| Kept(String::new(), self.teller().state(TABLE)))
    }

    pub fn end(self) -> Teller {
        self.crossing.teller
    }
}
