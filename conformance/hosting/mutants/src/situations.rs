//! For each situation, a defect that no other situation on the same path brings out.
//!
//! Most of them return a *stale* backup: the items of the table's previous one. That shows only because a crossing
//! gives the same keys other values before, during and after its situation.

use lookback_traffic::recovery::situation::{Pair, Path, Situation};

use crate::catalogue::content::{restore_current_state, restore_from};
use crate::prelude::*;

/// The changes that a bounded log keeps.
const LOG_CHANGES_MAX: usize = 5_000;
/// The changes in a full BatchWriteItem.
const BATCH_CHANGES: usize = 25;

const WRITES: &str = "PutItem UpdateItem DeleteItem BatchWriteItem";

pub(crate) fn mutants() -> Vec<Mutant> {
    let situations = Situation::TOPICS.iter().flat_map(|(_, all)| all.iter());
    situations.map(|it| mutant_of(*it).1).collect()
}

/// The defect of a situation, and the pair that must catch it.
pub fn mutant_of(situation: Situation) -> (Pair, Mutant) {
    use Situation::*;
    let (path, mutant) = match situation {
        WrittenDuringJob => stale_after("stale-after-write-during-a-restore", |model, call, _| {
            call.is(WRITES) && model.has_running_restore(|_, _| true)
        }),
        Neighbour => stale_after("stale-after-deletion-of-a-neighbour", |model, call, _| {
            call.is("DeleteTable") && model.caller() == &home(model) && model.backups(call.table_name()).len() == 1
        }),
        NameReused => stale_after("stale-after-deletion-without-a-backup", |model, call, _| {
            call.is("DeleteTable") && model.caller() == &home(model) && model.backups(call.table_name()).is_empty()
        }),
        SourceReplaced => (
            Path::Backup,
            mutant("successor-is-restored-instead", "CONSISTENCY-001")
                .does("A backup whose table was replaced restores the new table.")
                .on(RESTORE_FROM_BACKUP)
                .when(|model, call| {
                    let source = model.describe_backup(call.backup_arn())["SourceTableDetails"].take();
                    let present = model.describe_table(source.text("/TableName"));
                    present.is_object() && present["TableId"] != source["TableId"]
                })
                .handles(restore_current_state),
        ),
        RecoveredBefore => stale_after("stale-after-third-restore", |model, call, _| {
            let restores = model.recall("restores").list("");
            restores.iter().filter(|it| *it == call.backup_arn()).count() == 2 && call.is(RESTORE_FROM_BACKUP)
        }),
        RequestRepeated => stale_after("stale-after-repeated-restore", |model, call, _| {
            model.restore_request(call.text("TargetTableName")).is_object()
        }),
        BackupRunning => stale_after("stale-after-restore-beside-a-backup", |_, call, previous| {
            call.is(RESTORE_FROM_BACKUP) && previous.is("CreateBackup")
        }),
        RestoreRunning => stale_after("stale-after-backup-beside-a-restore", |_, call, previous| {
            call.is("CreateBackup") && previous.is(RESTORE_FROM_BACKUP)
        }),
        EarlierBackupDeleted => stale_after("stale-after-deletion-of-a-backup", |_, call, _| call.is("DeleteBackup")),
        ManyBackups => stale_after("stale-after-tenth-backup", |model, call, _| {
            call.is("CreateBackup") && model.recall("backups").list("").len() == 10
        }),
        ExportRunning => stale_after("stale-after-backup-beside-an-export", |_, call, previous| {
            call.is("CreateBackup") && previous.is("ExportTableToPointInTime")
        }),
        ImportRunning => stale_after("stale-after-backup-beside-an-import", |_, call, previous| {
            call.is("CreateBackup") && previous.is("ImportTable")
        }),
        IndexBackfilling => stale_after("stale-after-backup-during-a-backfill", |_, call, previous| {
            call.is("CreateBackup") && previous.has("GlobalSecondaryIndexUpdates")
        }),
        WrittenDuringBackfill => stale_after("stale-after-write-during-a-backfill", |_, call, previous| {
            call.is(WRITES) && previous.has("GlobalSecondaryIndexUpdates")
        }),
        IndexDeleted => stale_after("stale-after-deletion-of-an-original-index", |model, call, _| {
            let update = &call.body["GlobalSecondaryIndexUpdates"][0];
            let first = update
                .is_object()
                .then(|| model.remember_first(format!("first index update of {}", call.table_name()), update.clone()));
            first.is_some_and(|it| it["Delete"].is_object())
        }),
        TableUpdating => stale_after("stale-after-backup-during-an-update", |_, call, previous| {
            call.is("CreateBackup") && previous.has("StreamSpecification")
        }),
        OtherRegion => stale_after("stale-after-write-in-another-region", |model, call, _| {
            call.is(WRITES) && home(model).region != model.caller().region
        }),
        OtherAccount => stale_after("stale-after-write-in-another-account", |model, call, _| {
            call.is(WRITES) && home(model).account != model.caller().account
        }),
        LowCapacity => stale_after("stale-after-change-of-capacity", |_, call, _| {
            call.is("UpdateTable") && call.has("ProvisionedThroughput")
        }),
        RecoveryEnabledAgain => stale_after("stale-after-gap-in-recovery", |_, call, _| call.sets_pitr_enabled(false)),
        PeriodChanged => stale_after("stale-after-shorter-period", |_, call, _| {
            call.body["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] == 7
        }),
        ItemsExpired => stale_after("stale-after-expiry", |_, call, _| call.is("UpdateTimeToLive")),
        ManyChanges => (
            Path::PointInTime,
            mutant("log-keeps-5000-changes", "CONSISTENCY-001")
                .does("A restore reaches back 5,000 changes at most.")
                .handles(keep_a_bounded_log),
        ),
        TokenReplayed => (
            Path::PointInTime,
            mutant("replayed-transaction-is-logged", "CONSISTENCY-001")
                .does("A transaction that is repeated with its token is applied again in a restore.")
                .handles(log_replayed_transactions),
        ),
        EndOfRetention => (
            Path::PointInTime,
            mutant("oldest-day-is-gone", "CONSISTENCY-001")
                .does("A restore to the 35th day has the items of the 34th.")
                .when(|model, call| {
                    let at_s = call.body.number("/RestoreDateTime");
                    at_s.is_some_and(|at_s| model.now_s() - at_s > 34.0 * 86_400.0)
                })
                .handles(|model, call| {
                    let at_s = model.now_s() - 34.0 * 86_400.0;
                    model.forward(&call.with("RestoreDateTime", at_s))
                }),
        ),
        ShortestPeriod => loses_old_images("shortest-period-has-no-old-images", 900.0),
        LongestPeriod => loses_old_images("longest-period-has-no-old-images", 86_400.0),
    };
    (Pair { situation, path }, mutant)
}

/// The caller of the first request.
fn home(model: &Model) -> lookback_reference::Caller {
    let home = model.recall("home");
    lookback_reference::Caller::new(home.text("/0"), home.text("/1"))
}

/// Once a call meets the condition, which also gets the call before it, each further backup of a table repeats its
/// previous one.
fn stale_after(name: &'static str, condition: fn(&mut Model, &Call, &Call) -> bool) -> (Path, Mutant) {
    let builder =
        mutant(name, "CONSISTENCY-001").does("After one situation, each backup repeats the previous one of its table.");
    let mutant = builder.handles(move |model, call| {
        let caller = json!([model.caller().account, model.caller().region]);
        model.remember_first("home", caller);
        let previous = model.recall("previous call");
        if condition(model, &call, &Call::of(previous.text("/0"), &previous[1])) {
            model.remember("is stale", true);
        }
        // A job's call may be prepared by a look at its table.
        if !call.is("DescribeTable") {
            model.remember("previous call", json!([call.operation(), call.body]));
        }
        if call.is(RESTORE_FROM_BACKUP) {
            model.append_remembered("restores", json!(call.backup_arn()));
            if let Some(substitute_arn) = model.recall(call.backup_arn()).as_str() {
                return restore_from(model, &call, substitute_arn);
            }
        }
        let reply = model.forward(&call);
        if call.is("CreateBackup") && reply.is_ok() {
            let arn = reply.body.text("/BackupDetails/BackupArn");
            if model.recall("is stale") == true {
                let previous_arn = model.recall(call.table_name());
                model.remember(arn, previous_arn);
            }
            model.remember(call.table_name(), arn);
            model.append_remembered("backups", json!(arn));
        }
        reply
    });
    (Path::Backup, mutant)
}

fn loses_old_images(name: &'static str, period_s: f64) -> (Path, Mutant) {
    let builder = mutant(name, "EXPORT-INCR-013").does("An incremental export of one length has no old images.");
    let mutant = builder.edits_request(move |body| {
        let time_s = |end| body.number(&format!("/IncrementalExportSpecification/Export{end}Time"));
        if time_s("From").zip(time_s("To")).is_some_and(|(from_s, to_s)| (to_s - from_s - period_s).abs() < 0.01) {
            body.put("/IncrementalExportSpecification/ExportViewType", "NEW_IMAGE");
        }
    });
    (Path::Incremental, mutant)
}

fn log_replayed_transactions(model: &mut Model, call: Call) -> Reply {
    if call.has("ClientRequestToken") {
        let token = call.text("ClientRequestToken");
        if model.recall(token) == true {
            let table = call.body.text("/TransactItems/0/Put/TableName");
            model.remember(table, call.without("ClientRequestToken").body);
        }
        model.remember(token, true);
    }
    let restore = model.restore_request(call.table_name());
    let source = restore.text("/SourceTableName");
    if call.is("Scan")
        && let Some(transaction) = model.memory.remove(source)
    {
        let replay = Call::of("TransactWriteItems", &transaction);
        model.forward(&replay.rewritten(|text| text.replace(source, call.table_name())));
    }
    model.forward(&call)
}

fn keep_a_bounded_log(model: &mut Model, call: Call) -> Reply {
    if call.is("BatchWriteItem") {
        model.append_remembered("batches", json!(model.now_s()));
    }
    if call.is(RESTORE_TO_TIME)
        && let Some(oldest_s) = model.recall("batches").list("").iter().rev().nth(LOG_CHANGES_MAX / BATCH_CHANGES)
        && oldest_s.as_f64() > call.body["RestoreDateTime"].as_f64()
    {
        return model.forward(&call.with("RestoreDateTime", oldest_s.clone()));
    }
    model.forward(&call)
}
