//! The simulation's mutants of backups: they hold the items of a wrong time, or live too short or too long.

use std::collections::BTreeMap;

use crate::catalogue::content::{replace_items, source_table_arn};
use crate::catalogue::system_backups::created_s;
use crate::mutant::MutantBuilder;
use crate::prelude::*;

/// How much too early or too late a SYSTEM backup expires.
const EXPIRY_ERROR_S: f64 = 10.0;
/// The operations by which [`Backups`] follows the backups, and those that name one.
const BACKUP_CALLS: &str =
    "CreateBackup ListBackups DescribeBackup RestoreTableFromBackup DeleteTable UpdateContinuousBackups";
/// The least time between two snapshots of a table, so that a bulk load does not copy it for each write.
const SNAPSHOT_GAP_S: f64 = 0.1;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("backup-before-the-band", "CONSISTENCY-001")
            .does("A backup holds the items of 62 seconds before its request.")
            .restores_another_time(|backup| backup.is_of_user().then_some(-62.0)),
        mutant("backup-after-the-band", "CONSISTENCY-001")
            .does("A backup holds the items of 62 seconds after its request.")
            .restores_another_time(|backup| backup.is_of_user().then_some(62.0)),
        mutant("system-backup-two-seconds-old", "SYSTEM-BACKUP-007")
            .does("A SYSTEM backup lacks the writes of the last two seconds before the deletion.")
            .restores_another_time(|backup| backup.expires_s.is_some().then_some(-2.0)),
        mutant("restores-of-one-backup-differ", "BACKUP-CREATE-017")
            .does("The second restore of a backup holds the items of 30 seconds before its request.")
            .restores_another_time(|backup| (backup.is_of_user() && backup.restore_count == 2).then_some(-30.0)),
        mutant("backups-emptied-with-the-table", "CONSISTENCY-001")
            .does("After a table is deleted, its USER backups restore as empty tables.")
            .restores_nothing(|backup| backup.is_of_user() && backup.is_table_deleted),
        mutant("backup-during-a-backfill-empty", "CONSISTENCY-001")
            .does("A backup that is taken while an index is being filled restores as an empty table.")
            .restores_nothing(|backup| backup.is_of_backfilling_table),
        mutant("backups-deleted-with-the-table", "SURVIVAL-001")
            .does("Deleting a table deletes its USER backups, even those that are in use.")
            .hides_backups(|backup, _| backup.is_of_user() && backup.is_table_deleted),
        mutant("system-backup-expires-early", "SYSTEM-BACKUP-004")
            .does("A SYSTEM backup disappears ten seconds before its expiry.")
            .hides_backups(|backup, now_s| {
                let expires_s = backup.expires_s;
                expires_s.is_some_and(|expires_s| now_s > expires_s - EXPIRY_ERROR_S)
            }),
        mutant("system-backup-gone-after-the-period", "SYSTEM-BACKUP-005")
            .does("A SYSTEM backup that reports 35 days disappears after its table's shorter recovery period.")
            .hides_backups(|backup, now_s| {
                let period_s = backup.period_s;
                period_s.is_some_and(|period_s| now_s > backup.created_s + period_s)
            }),
        mutant("system-backup-expires-late", "SYSTEM-BACKUP-006")
            .does("A SYSTEM backup is still described ten seconds after its expiry.")
            .on("DescribeBackup")
            .handles(describe_after_expiry),
        mutant("system-backup-reports-34-days", "SYSTEM-BACKUP-004")
            .does("A SYSTEM backup is listed with an expiry time that is a day early.")
            .lists_expiry(|_, expires_s| expires_s - DAY_S),
        mutant("system-backup-reports-half-the-period", "SYSTEM-BACKUP-005")
            .does("With a shorter recovery period, a SYSTEM backup is listed with half of its lifetime.")
            .lists_expiry(|backup, expires_s| match backup.period_s {
                Some(period_s) if period_s < 35.0 * DAY_S => backup.created_s.midpoint(expires_s),
                _ => expires_s,
            }),
    ]
}

fn describe_after_expiry(model: &mut Model, call: Call) -> Reply {
    let reply = model.forward(&call);
    if reply.is_ok() {
        model.remember(call.backup_arn(), reply.body.clone());
    }
    let last = model.recall(call.backup_arn());
    let expires_s = last.number("/BackupDescription/BackupDetails/BackupExpiryDateTime");
    let lingers = expires_s.is_some_and(|it| model.now_s() < it + EXPIRY_ERROR_S);
    if lingers && reply.is_error("BackupNotFoundException") {
        return Reply::ok(last);
    }
    reply
}

/// What the calls so far have shown about a backup.
#[derive(Default)]
struct Backup {
    created_s: f64,
    /// Set for a SYSTEM backup.
    expires_s: Option<f64>,
    /// The recovery period of a SYSTEM backup's table, if one was set.
    period_s: Option<f64>,
    is_table_deleted: bool,
    is_of_backfilling_table: bool,
    restore_count: u32,
}

impl Backup {
    fn is_of_user(&self) -> bool {
        self.expires_s.is_none()
    }
}

/// Follows the backups. A SYSTEM backup is known once it has been listed.
#[derive(Default)]
struct Backups {
    by_arn: BTreeMap<String, Backup>,
    /// The recovery period that was last set, by the table's ARN.
    periods_s: BTreeMap<String, f64>,
    /// The recovery periods of deleted tables, by their ids.
    deleted_periods_s: BTreeMap<String, f64>,
}

impl Backups {
    /// Forwards a call, and learns from it.
    fn forward(&mut self, model: &mut Model, call: &Call) -> Reply {
        let reply = model.forward(call);
        if !reply.is_ok() {
            return reply;
        }
        match call.operation() {
            "CreateBackup" => self.note_creation(model, call, &reply.body),
            "ListBackups" => self.note_system_backups(&reply.body),
            "DeleteTable" => self.note_deletion(&reply.body["TableDescription"]),
            "UpdateContinuousBackups" => {
                let pointer = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";
                if let Some(days) = call.body.number(pointer) {
                    let table_arn = table_arn(model, call.table_name());
                    self.periods_s.insert(table_arn, days * DAY_S);
                }
            }
            RESTORE_FROM_BACKUP => {
                if let Some(backup) = self.by_arn.get_mut(call.backup_arn()) {
                    backup.restore_count += 1;
                }
            }
            _ => {}
        }
        reply
    }

    fn note_creation(&mut self, model: &mut Model, call: &Call, body: &Value) {
        let table = model.describe_table(call.table_name());
        let indexes = table.list("/GlobalSecondaryIndexes");
        let backup = Backup {
            created_s: model.now_s(),
            is_of_backfilling_table: indexes.iter().any(|it| it["IndexStatus"] == "CREATING"),
            ..Backup::default()
        };
        let arn = body.text("/BackupDetails/BackupArn");
        self.by_arn.insert(arn.to_owned(), backup);
    }

    fn note_system_backups(&mut self, listing: &Value) {
        for summary in listing.list("/BackupSummaries") {
            let Some(expires_s) = summary.number("/BackupExpiryDateTime") else {
                continue;
            };
            let arn = summary.text("/BackupArn");
            let period_s = self.deleted_periods_s.get(summary.text("/TableId"));
            self.by_arn.entry(arn.to_owned()).or_insert(Backup {
                created_s: created_s(arn).unwrap_or_default(),
                expires_s: Some(expires_s),
                period_s: period_s.copied(),
                ..Backup::default()
            });
        }
    }

    fn note_deletion(&mut self, table: &Value) {
        let table_arn = table.text("/TableArn");
        if let Some(period_s) = self.periods_s.remove(table_arn) {
            let id = table.text("/TableId").to_owned();
            self.deleted_periods_s.insert(id, period_s);
        }
        for (arn, backup) in &mut self.by_arn {
            backup.is_table_deleted |= source_table_arn(arn) == table_arn;
        }
    }
}

/// The ARN of a table of the caller, which is given by its name or its ARN.
fn table_arn(model: &Model, table: &str) -> String {
    if table.starts_with("arn:") {
        return table.to_owned();
    }
    let (region, account) = (&model.caller().region, &model.caller().account);
    format!("arn:aws:dynamodb:{region}:{account}:table/{table}")
}

/// The state of a mutant whose restores have wrong items. All tables are named by their ARNs.
#[derive(Default)]
struct WrongRestores {
    backups: Backups,
    /// For each table: times of writes, each with the items just before it.
    snapshots: BTreeMap<String, Vec<(f64, Vec<Value>)>>,
    /// For each restored table: the items that replace its own before its first Scan.
    replacements: BTreeMap<String, Vec<Value>>,
}

impl WrongRestores {
    /// Forwards a call. If that restores a backup, `wrong_items` gets its ARN, and may say what the new table holds
    /// instead.
    fn forward(
        &mut self,
        model: &mut Model,
        call: &Call,
        wrong_items: impl FnOnce(&Self, &str) -> Option<Vec<Value>>,
    ) -> Reply {
        let table = call.table_name();
        if call.is("Scan")
            && let Some(items) = self.replacements.remove(&table_arn(model, table))
        {
            let right_items = model.items(table);
            replace_items(model, table, &right_items, &items);
        }
        let reply = self.backups.forward(model, call);
        if call.is(RESTORE_FROM_BACKUP)
            && reply.is_ok()
            && let Some(items) = wrong_items(self, call.backup_arn())
        {
            let target = table_arn(model, call.text("TargetTableName"));
            self.replacements.insert(target, items);
        }
        reply
    }

    fn take_snapshots(&mut self, model: &mut Model, call: &Call) {
        let now_s = model.now_s();
        for table in changed_tables(call) {
            let snapshots = self.snapshots.entry(table_arn(model, &table)).or_default();
            let last_s = snapshots.last().map(|(at_s, _)| *at_s);
            if last_s.is_none_or(|last_s| now_s - last_s >= SNAPSHOT_GAP_S) {
                snapshots.push((now_s, model.items(&table)));
            }
        }
    }

    /// The items that a backup's table had at a time. `None` if they have not changed since.
    fn items_at(&self, backup_arn: &str, time_s: f64) -> Option<Vec<Value>> {
        let snapshots = self.snapshots.get(source_table_arn(backup_arn))?;
        let (_, items) = snapshots.iter().find(|(at_s, _)| *at_s > time_s)?;
        Some(items.clone())
    }
}

fn changed_tables(call: &Call) -> Vec<String> {
    match call.operation() {
        "PutItem" | "UpdateItem" | "DeleteItem" | "DeleteTable" => {
            vec![call.table_name().to_owned()]
        }
        "BatchWriteItem" => {
            let tables = call.body["RequestItems"].as_object().into_iter();
            tables.flat_map(|it| it.keys().cloned()).collect()
        }
        "TransactWriteItems" => {
            let actions = call.body.list("/TransactItems").into_iter();
            let writes = actions.flat_map(|action| action.list(""));
            writes.map(|it| it.text("/TableName").to_owned()).collect()
        }
        _ => Vec::new(),
    }
}

impl MutantBuilder {
    /// A restore has the items of so many seconds after the creation of its backup, if `shift_s` gives a number.
    fn restores_another_time(self, shift_s: fn(&Backup) -> Option<f64>) -> Mutant {
        self.handles_with_state(move |state: &mut WrongRestores, model, call| {
            state.take_snapshots(model, &call);
            state.forward(model, &call, |state, arn| {
                let backup = state.backups.by_arn.get(arn)?;
                state.items_at(arn, backup.created_s + shift_s(backup)?)
            })
        })
    }

    /// The restores of the selected backups are empty.
    fn restores_nothing(self, is_selected: fn(&Backup) -> bool) -> Mutant {
        self.on("CreateBackup DeleteTable RestoreTableFromBackup Scan").handles_with_state(
            move |state: &mut WrongRestores, model, call| {
                state.forward(model, &call, |state, arn| is_selected(state.backups.by_arn.get(arn)?).then(Vec::new))
            },
        )
    }

    /// A backup is not found while `is_hidden` holds for it and the present time.
    fn hides_backups(self, is_hidden: fn(&Backup, f64) -> bool) -> Mutant {
        self.on(BACKUP_CALLS).handles_with_state(move |backups: &mut Backups, model, call| {
            let now_s = model.now_s();
            let hides = |backups: &Backups, arn: &str| {
                let backup = backups.by_arn.get(arn);
                backup.is_some_and(|backup| is_hidden(backup, now_s))
            };
            if hides(backups, call.backup_arn()) {
                return Reply::error("BackupNotFoundException", "Backup not found");
            }
            let mut reply = backups.forward(model, &call);
            let is_shown = |summary: &Value| !hides(backups, summary.text("/BackupArn"));
            reply.body.retain("/BackupSummaries", is_shown);
            reply
        })
    }

    /// ListBackups shows what `reported_s` makes of the expiry time of a SYSTEM backup.
    fn lists_expiry(self, reported_s: fn(&Backup, f64) -> f64) -> Mutant {
        self.on(BACKUP_CALLS).handles_with_state(move |backups: &mut Backups, model, call| {
            let mut reply = backups.forward(model, &call);
            for summary in reply.body.children_mut("/BackupSummaries") {
                if let Some(expires_s) = summary.number("/BackupExpiryDateTime")
                    && let Some(backup) = backups.by_arn.get(summary.text("/BackupArn"))
                {
                    summary.put("/BackupExpiryDateTime", reported_s(backup, expires_s));
                }
            }
            reply
        })
    }
}
