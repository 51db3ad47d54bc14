//! Another client writes while a request of the path waits for its response. Its writes are acknowledged, so whatever
//! is kept later has them. What is kept in their midst may or may not, and is compared with itself.

use serde_json::json;

use super::crossing::{Crossing, Path};
use super::keys::Cast::Only;
use super::keys::{Action, Key, Route, SortKey, Way, When};
use super::plots::BEFORE;
use super::recoveries::{BAND, Kept, PERIOD, SECONDS};
use super::teller::{TABLE, Teller};
use super::writes::with;

const ENABLING: When = ("enabling", "while recovery was being turned on");
const REQUEST: When = ("request", "while a backup or an export was being requested");
const RESTORE: When = ("restore", "while a restore was being requested");
const BEFORE_INSTANT: When = ("before-instant", "right before the instant of a restore");
const AFTER_INSTANT: When = ("after-instant", "right after the instant of a restore");
const LATER: When = ("later", "in a later round of writes");

/// How often each of three actions occurs beside one request. The writes are spread over its first half second.
const TURNS: usize = 3;

pub(super) fn plot(path: Path) -> Teller {
    let mut teller = Teller::new(SortKey::Number, &[(BEFORE, Only(Action::Insert, 3), &[])]);
    let rounds: &[When] = match path {
        Path::Backup => &[REQUEST],
        Path::SystemBackup => &[ENABLING],
        Path::PointInTime => &[ENABLING, RESTORE, BEFORE_INSTANT, AFTER_INSTANT],
        Path::Export | Path::Incremental => &[ENABLING, REQUEST],
    };
    rounds.iter().for_each(|it| teller.add_single_writes(*it));
    // An export has no indexes, and it is not known whether a SYSTEM backup has (SYSTEM-BACKUP-011).
    if matches!(path, Path::Backup | Path::PointInTime) {
        teller.add_indexes(true);
    }
    teller.tell(BEFORE, TABLE);
    teller.pause(BAND);
    if path != Path::Backup {
        teller.set_recovery(TABLE, true);
        teller.tell_meanwhile(ENABLING, TABLE);
    }
    let mut it = Crossing::new(teller, path);
    match path {
        Path::Backup => it.teller.back_up_amid_writes(),
        Path::SystemBackup => {}
        Path::PointInTime => {
            it.teller.restore_amid_writes();
            it.teller.restore_between_writes();
        }
        Path::Export | Path::Incremental => it.export_amid_writes(),
    }
    it.mark("after the writes of another client");
    it.end("after the writes of another client", 0)
}

impl Teller {
    fn add_single_writes(&mut self, when: When) {
        for turn in 0..TURNS {
            for action in [Action::Replace, Action::Delete, Action::Insert] {
                let name = format!("{}/{}/{turn}", when.0, action.words().0);
                self.keys.push(Key {
                    prepared: (action != Action::Insert).then_some(BEFORE),
                    sequel: (when == ENABLING).then_some((LATER, Action::Replace)),
                    ..Key::new(&name, self.sort.plain(), Way::plain(Route::Single, action), when)
                });
            }
        }
    }

    fn back_up_amid_writes(&mut self) {
        let Kept(arn, before) = self.request_backup("amid", TABLE);
        self.tell_meanwhile(REQUEST, TABLE);
        self.await_backup(&arn);
        let (copy, subject) = ("${case}-amid", "the restore of a backup from the midst of writes");
        let input = json!({ "BackupArn": arn });
        self.start_restore("RestoreTableFromBackup", input, copy, &before, subject);
        self.check_open_copy(copy, [&before, &self.state(TABLE)], subject);
    }

    /// The latest restorable time may lie before, between or after the writes that overlap with its request.
    fn restore_amid_writes(&mut self) {
        self.pause(BAND);
        self.wait_for_lag();
        let before = self.state(TABLE);
        let (copy, subject) = ("${case}-amid", "the restore to the latest time, in the midst of writes");
        let input = json!({ "SourceTableName": TABLE, "UseLatestRestorableTime": true });
        self.start_restore("RestoreTableToPointInTime", input, copy, &before, subject);
        self.tell_meanwhile(RESTORE, TABLE);
        self.check_open_copy(copy, [&before, &self.state(TABLE)], subject);
    }

    /// A point in time has the resolution of a second, so the writes around it may be on either side.
    fn restore_between_writes(&mut self) {
        self.pause(SECONDS);
        let before = self.state(TABLE);
        self.tell(BEFORE_INSTANT, TABLE);
        self.push(json!({ "let": { "between": "${now}" } }));
        self.tell(AFTER_INSTANT, TABLE);
        self.wait_for_lag();
        let (copy, subject) = ("${case}-between", "the restore to an instant between two writes");
        let input = json!({ "SourceTableName": TABLE, "RestoreDateTime": "${between}" });
        self.start_restore("RestoreTableToPointInTime", input, copy, &before, subject);
        self.check_open_copy(copy, [&before, &self.state(TABLE)], subject);
    }
}

impl Crossing {
    /// The old images of the first period show what the history has of the writes beside the enabling.
    ///
    /// The writes beside the request stay open in that export: a service that ignores the requested time has them only
    /// when they win a race. Other stories show that defect in every run.
    fn export_amid_writes(&mut self) {
        let it = &mut self.teller;
        it.pause(BAND);
        let start = it.instant("early", TABLE, BAND);
        if self.path == Path::Incremental {
            it.tell(LATER, TABLE);
        }
        it.pause(PERIOD);
        let end = it.instant("before", TABLE, BAND);
        self.begin_period();
        let it = &mut self.teller;
        it.wait_for_lag();
        let subject = self.path.subject("before the writes beside its request");
        let demand = if self.path == Path::Incremental {
            let (members, mut comparison) = it.period(&start, &end, None);
            comparison.subject = self.path.subject("after the writes beside the enabling");
            let records = comparison.expected.values();
            let keys = Vec::from_iter(records.map(|it| json!({ "keys": it.get("keys") })));
            it.exports(vec![(members.clone(), comparison)]);
            it.start_export("amid", &members, &subject);
            it.tell_meanwhile(REQUEST, TABLE);
            json!({ "expect": { "body": { "records": { "$contains": keys } } } })
        } else {
            it.start_export("amid", &json!({ "ExportTime": end.0 }), &subject);
            it.tell_meanwhile(REQUEST, TABLE);
            it.common_to([&end.1, &it.state(TABLE)])
        };
        it.push(with(&json!({ "export": "${amid}", "note": subject }), demand));
    }
}
