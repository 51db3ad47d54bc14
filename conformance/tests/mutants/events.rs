//! For each event of the scenarios about survival, a slip that strikes at that event and at none before it. The first
//! wrong comparison has to name the event, and the path that has lost the items.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::program::Action;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_findings::finding::RecoveryPath::{self, Backup, Export, Import, Incremental, PointInTime, SystemBackup};
use lookback_runner::run::{CaseResult, Verdict};

use crate::control::{SAMPLE_STRIDE, blamed_paths, case, findings, is_judged, judge, summary};
use crate::evidence::delete;
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::mutant::Layer;
use crate::prelude::*;
use crate::{runner, trial};

const DAY_S: f64 = 86_400.0;
const EXPORT: &str = "ExportTableToPointInTime";

/// Whether a call is the event, before the model gets it.
type Trigger = fn(&mut Model, &Call) -> bool;

/// What a slip does from its event on.
#[derive(Clone, Copy)]
enum Harm {
    /// Each later restore or export of the path lacks items.
    Path,
    /// The table that the call names as its target loses an item.
    Target,
}

/// The position of the backup that a call deletes, and the number of its table's backups.
fn deleted_backup(model: &mut Model, call: &Call) -> Option<(usize, usize)> {
    let table = call.backup_arn().split('/').nth(1)?;
    let backups = call.is("DeleteBackup").then(|| model.backups(table))?;
    let position = backups.iter().position(|it| it["BackupArn"] == call.backup_arn());
    Some((position?, backups.len()))
}

fn deletes_middle_backup(model: &mut Model, call: &Call) -> bool {
    deleted_backup(model, call).is_some_and(|(at, count)| at > 0 && at + 1 < count)
}

fn merges_twice(model: &mut Model, call: &Call) -> bool {
    deletes_middle_backup(model, call) && model.remember_first("merged", json!(call.backup_arn())) != call.backup_arn()
}

fn deletes_latest_backup(model: &mut Model, call: &Call) -> bool {
    deleted_backup(model, call).is_some_and(|(at, count)| at + 1 == count)
}

fn deletes_orphan(model: &mut Model, call: &Call) -> bool {
    let table = call.backup_arn().split('/').nth(1).unwrap_or_default();
    call.is("DeleteBackup") && model.describe_table(table).is_null()
}

fn deletes_copy(model: &mut Model, call: &Call) -> bool {
    call.is("DeleteTable") && !model.restore_request(call.table_name()).is_null()
}

fn deletes_neighbour(_: &mut Model, call: &Call) -> bool {
    call.is("DeleteTable") && call.table_name().ends_with("-t2")
}

fn deletes_source(_: &mut Model, call: &Call) -> bool {
    call.is("DeleteTable") && call.table_name().ends_with("-t")
}

fn names_prefix(_: &mut Model, call: &Call) -> bool {
    call.table_name().ends_with('-')
}

fn repeats_token(model: &mut Model, call: &Call) -> bool {
    let token = call.text("ClientRequestToken");
    !token.is_empty() && model.memory.insert(token.to_owned(), true.into()).is_some()
}

fn disables_recovery(_: &mut Model, call: &Call) -> bool {
    call.sets_pitr_enabled(false) && call.table_name().ends_with("-t")
}

fn ends_time_to_live(_: &mut Model, call: &Call) -> bool {
    call.body["TimeToLiveSpecification"]["Enabled"] == false
}

fn is_older_than<const DAYS: u8>(model: &mut Model, _: &Call) -> bool {
    let born_s = model.remember_first("born", json!(model.now_s()));
    model.now_s() - born_s.as_f64().unwrap() > f64::from(DAYS) * DAY_S
}

fn target(call: &Call) -> &str {
    match call.text("TargetTableName") {
        "" => call.body.text("/TableCreationParameters/TableName"),
        name => name,
    }
}

fn is_refused(model: &mut Model, call: &Call) -> bool {
    !target(call).is_empty() && !model.describe_table(target(call)).is_null()
}

fn is_refused_elsewhere(model: &mut Model, call: &Call) -> bool {
    is_refused(model, call) && target(call).ends_with("-t2")
}

fn creates_again(model: &mut Model, call: &Call) -> bool {
    call.is("CreateTable") && !model.describe_table(call.table_name()).is_null()
}

/// The scenario, the end of the event's name, the slip, and the path that it harms.
#[rustfmt::skip]
const SLIPS: [(&str, &str, Trigger, Harm, RecoveryPath); 45] = [
    ("backup/story-removals", "a middle backup was deleted", deletes_middle_backup, Harm::Path, Backup),
    ("backup/story-removals", "the latest backup was deleted", deletes_latest_backup, Harm::Path, Backup),
    ("backup/story-removals", "a second middle backup was deleted", merges_twice, Harm::Path, Backup),
    ("backup/story-removals", "a restored table was deleted", deletes_copy, Harm::Path, Backup),
    ("backup/story-removals", "similar names were deleted", deletes_neighbour, Harm::Path, Backup),
    ("backup/story-removals", "similar names were deleted", names_prefix, Harm::Path, Backup),
    ("backup/story-removals", "the table was deleted", deletes_source, Harm::Path, Backup),
    ("backup/story-removals", "of a deleted table was deleted", deletes_orphan, Harm::Path, Backup),
    ("backup/story-refusals", "onto its own table was refused", is_refused, Harm::Target, Backup),
    ("backup/story-refusals", "onto another table was refused", is_refused_elsewhere, Harm::Target, Backup),
    ("backup/story-refusals", "of its name was refused", creates_again, Harm::Path, Backup),
    ("pitr/story-removals", "a backup was deleted", deletes_latest_backup, Harm::Path, PointInTime),
    ("pitr/story-removals", "a restored table was deleted", deletes_copy, Harm::Path, PointInTime),
    ("pitr/story-removals", "their history and were deleted", deletes_neighbour, Harm::Path, PointInTime),
    ("pitr/story-removals", "had left the recovery window", is_older_than::<35>, Harm::Path, PointInTime),
    ("pitr/story-removals", "an index was deleted", |_, call| call.is("UpdateTable"), Harm::Path, PointInTime),
    ("pitr/story-removals", "recovery was turned off", disables_recovery, Harm::Path, Backup),
    ("pitr/story-removals", "deleted with recovery on", deletes_source, Harm::Path, Backup),
    ("pitr/story-refusals", "onto its own table was refused", is_refused, Harm::Target, PointInTime),
    ("pitr/story-refusals", "onto another table was refused", is_refused_elsewhere, Harm::Target, PointInTime),
    ("pitr/story-refusals", "of its name was refused", creates_again, Harm::Path, PointInTime),
    ("pitr/story-removals", "their history and were deleted", |model, call| names_prefix(model, call) && call.sets_pitr_enabled(false), Harm::Path, PointInTime),
    ("pitr/story-refusals", "36 days was refused", |_, call| call.body["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] == 36, Harm::Path, PointInTime),
    ("pitr/story-refusals", "repeated with its token", repeats_token, Harm::Path, PointInTime),
    ("system-backup/story-refusals", "its deletion was refused", |_, call| call.is("DeleteBackup"), Harm::Path, SystemBackup),
    ("system-backup/story-time-to-live", "time to live was turned off", ends_time_to_live, Harm::Path, SystemBackup),
    ("export/story-removals", "a backup was deleted", deletes_latest_backup, Harm::Path, Export),
    ("export/story-removals", "their history and were deleted", deletes_neighbour, Harm::Path, Export),
    ("export/story-removals", "had left the recovery window", is_older_than::<35>, Harm::Path, Export),
    ("incremental/story-removals", "a backup was deleted", deletes_latest_backup, Harm::Path, Incremental),
    ("incremental/story-removals", "their history and were deleted", deletes_neighbour, Harm::Path, Incremental),
    ("incremental/story-removals", "had left the recovery window", is_older_than::<35>, Harm::Path, Incremental),
    ("system-backup/story-removals", "the table was deleted", deletes_source, Harm::Path, Backup),
    ("system-backup/story-removals", "on-demand backup was deleted", deletes_orphan, Harm::Path, SystemBackup),
    ("system-backup/story-removals", "was deleted too", deletes_copy, Harm::Path, SystemBackup),
    ("system-backup/story-removals", "first SYSTEM backup had expired", is_older_than::<35>, Harm::Path, SystemBackup),
    ("system-backup/story-removals", "second SYSTEM backup had expired", is_older_than::<55>, Harm::Path, Backup),
    ("system-backup/story-refusals", "successor was refused", is_refused, Harm::Target, SystemBackup),
    ("import/story-refusals", "under its name was refused", is_refused, Harm::Target, Import),
    ("system-backup/story-time-to-live", "of the deleted table had passed", is_older_than::<5>, Harm::Path, SystemBackup),
    ("pitr/story-time-to-live", "time to live was turned off", ends_time_to_live, Harm::Path, PointInTime),
    ("export/story-time-to-live", "items had expired", is_older_than::<5>, Harm::Path, Export),
    ("export/story-overlap", "beside its request", |_, call| call.text("S3Prefix") == "amid", Harm::Path, Export),
    ("incremental/story-overlap", "beside its request", |_, call| call.text("S3Prefix") == "amid", Harm::Path, Incremental),
    ("pitr/story-refusals", "other table, after restores onto both tables were refused", |_, call| call.text("SourceTableName").ends_with("-t2"), Harm::Path, PointInTime),
];

fn path_of(model: &mut Model, call: &Call) -> Option<RecoveryPath> {
    Some(match call.operation() {
        RESTORE_FROM_BACKUP => match model.describe_backup(call.backup_arn()).text("/BackupDetails/BackupType") {
            "SYSTEM" => SystemBackup,
            _ => Backup,
        },
        RESTORE_TO_TIME => PointInTime,
        EXPORT if call.has("IncrementalExportSpecification") => Incremental,
        EXPORT => Export,
        _ => return None,
    })
}

fn slip(trigger: Trigger, harm: Harm, path: RecoveryPath) -> Mutant {
    mutant("", "").handles(move |model, mut call| {
        match (trigger(model, &call), harm) {
            (true, Harm::Target) => delete(model, target(&call), |position| position == 0),
            (true, Harm::Path) => model.remember("has struck", true),
            (false, _) => {}
        }
        if model.recall("has struck") == true && path_of(model, &call) == Some(path) {
            model.remember(call.text("TargetTableName"), "is harmed");
            if matches!(path, Export | Incremental) {
                let filter = json!({ "FilterExpression": "attribute_not_exists(v)" });
                call = call.with("FilterSpecification", filter);
            }
        }
        if call.is("Scan") && model.memory.remove(call.table_name()).is_some() {
            delete(model, call.table_name(), |position| position == 0);
        }
        model.forward(&call)
    })
}

/// Asserts that only `path` is blamed, and that the note of the first wrong comparison ends with `event`.
fn assert_first_loss(corpus: &Corpus, result: &CaseResult, event: &str, path: RecoveryPath) {
    assert_eq!(blamed_paths(result), [path].into(), "{}", summary(result));
    let wrong = findings(result).into_iter().filter(|it| it.shows_wrong_items());
    let mut steps = Vec::from_iter(wrong.map(|it| {
        assert!(!it.blamed.is_live_table(), "{}", summary(result));
        it.step.index.unwrap()
    }));
    steps.sort_unstable();
    let mut notes = steps.iter().filter_map(|it| match &case(corpus, &result.id).steps[*it] {
        Action::Items(step) => step.note.as_deref(),
        Action::Export(step) => step.note.as_deref(),
        _ => None,
    });
    let note = notes.next().unwrap();
    assert!(note.ends_with(event), "{note}");
}

/// Answers some operations 50 ms after they have taken effect, and says when one is under way.
struct Slow(&'static str, Arc<AtomicBool>);

#[async_trait]
impl Hooks for Slow {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let answer = inner.call(request).await;
        if split_list(self.0).any(|it| it == request.operation.name()) {
            self.1.store(true, Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(50)).await;
            self.1.store(false, Ordering::Relaxed);
        }
        answer
    }
}

/// Runs a scenario on a service whose history `loses` the writes that arrive during a slow operation.
fn beside_slow(corpus: &Corpus, id: &str, operations: &'static str, loses: bool) -> CaseResult {
    let is_busy = Arc::new(AtomicBool::new(false));
    let hooks = Arc::new(Slow(operations, is_busy.clone()));
    let forgets = mutant("", "").tells_history(move |_, call| (!is_busy.load(Ordering::Relaxed)).then_some(call));
    let behaviour = match forgets.layer {
        Layer::Model(behaviour) if loses => behaviour,
        _ => crate::model::unmodified(),
    };
    let target = || Arc::new(ModifiedTarget::with_hooks(runner::model(&behaviour), hooks.clone())) as _;
    runner::judge(target, &[case(corpus, id)]).remove(0)
}

fn a_second_client_meets_each_request(corpus: &Corpus) {
    for (path, operation, event) in [
        (PointInTime, "UpdateContinuousBackups", "in the midst of writes"),
        (PointInTime, RESTORE_TO_TIME, "between two writes"),
        (Export, EXPORT, "of another client"),
        (Incremental, "UpdateContinuousBackups", "beside the enabling"),
    ] {
        let id = format!("{}/story-overlap", path.group());
        assert_first_loss(corpus, &beside_slow(corpus, &id, operation, true), event, path);
    }
}

fn a_slow_service_passes_beside_a_second_client(corpus: &Corpus) {
    let operations = "UpdateContinuousBackups CreateBackup RestoreTableToPointInTime ExportTableToPointInTime";
    for path in [Backup, SystemBackup, PointInTime, Export, Incremental] {
        let result = beside_slow(corpus, &format!("{}/story-overlap", path.group()), operations, false);
        assert_eq!(result.verdict, Verdict::Pass, "{}", summary(&result));
    }
}

/// Lets the writes of a second client overtake the request for an export.
struct Overtaken;

#[async_trait]
impl Hooks for Overtaken {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        if request.operation == EXPORT.into() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        inner.call(request).await
    }
}

/// A service that always exports the present has one verdict, whichever client wins. Otherwise its gate turns red by
/// chance.
fn no_race_decides_a_verdict(corpus: &Corpus) {
    let service = mutant("", "").on(EXPORT).handles(|model, call| {
        let call = call.without("ExportTime").edited(|it| {
            if let Some(Value::Object(period)) = it.get_mut("IncrementalExportSpecification") {
                period.remove("ExportToTime");
            }
        });
        model.forward_after(600.0, &call)
    });
    let Layer::Model(behaviour) = &service.layer else { unreachable!() };
    let overtaken = || {
        let hooks = Arc::new(Overtaken);
        Arc::new(ModifiedTarget::with_hooks(runner::model(behaviour), hooks)) as _
    };
    let verdicts = |runs: Vec<CaseResult>| Vec::from_iter(runs.iter().map(|it| it.verdict));
    let failure_reports = [Export, Incremental].map(|it| case(corpus, &format!("{}/story-overlap", it.group())));
    assert_eq!(verdicts(runner::judge(overtaken, &failure_reports)), verdicts(judge(&service, &failure_reports)));
}

/// The same stale entry is the path's fault in a copy alone, and the live table's if every table has it.
fn a_copy_has_to_agree_with_itself(corpus: &Corpus) {
    let has_ghost = |is_in_every_table: bool| {
        mutant("", "").on("Scan").handles(move |model, call| {
            let mut reply = model.forward(&call);
            if call.has("IndexName") && (is_in_every_table || !call.table_name().contains("-live-")) {
                let ghost = json!({ "pk": { "S": "twice/ghost" }, "sk": { "N": "1" }, "v": { "N": "0" } });
                reply.body["Items"].as_array_mut().unwrap().push(ghost);
            }
            reply
        })
    };
    let hides_items = mutant("", "")
        .when(|_, call| call.is("GetItem") && call.table_name().ends_with("-amid"))
        .handles(|_, _| Reply::ok(json!({})));
    for (service, id, paths) in [
        (has_ghost(false), "data-import/story-duplicates", &[Import][..]),
        (has_ghost(true), "data-import/story-duplicates", &[]),
        (has_ghost(false), "data-backup/story-overlap", &[Backup]),
        (hides_items, "data-pitr/story-overlap", &[PointInTime]),
    ] {
        let result = judge(&service, &[case(corpus, id)]).remove(0);
        assert_eq!(result.verdict, Verdict::Fail);
        assert!(blamed_paths(&result).iter().eq(paths), "{}", summary(&result));
    }
}

fn logs_no_expiry() -> Mutant {
    mutant("", "").tells_history(|_, call| (!call.is("UpdateTimeToLive")).then_some(call))
}

fn ignores_time_to_live() -> Mutant {
    mutant("", "")
        .on("UpdateTimeToLive")
        .handles(|_, call| Reply::ok(json!({ "TimeToLiveSpecification": call.body["TimeToLiveSpecification"] })))
}

fn expired_items_stay_away(corpus: &Corpus) {
    for path in [PointInTime, Export, Incremental] {
        let id = format!("{}/story-time-to-live", path.group());
        let result = judge(&logs_no_expiry(), &[case(corpus, &id)]).remove(0);
        assert!(blamed_paths(&result).contains(&path), "{}", summary(&result));
    }
}

fn a_service_without_expiry_is_not_judged(corpus: &Corpus) {
    let ids = ["data-backup/story-short", "data-backup/story-time-to-live"];
    let part = corpus.part(|it| ids.contains(&it.id.as_str()));
    let text = crate::dimensions::screen(&part, &ignores_time_to_live(), &ids);
    assert!(text.contains("right data; not judged: time to live"), "{text}");
}

fn expiry_is_seen_without_get_item(corpus: &Corpus) {
    let failure_report = case(corpus, "data-pitr/story-time-to-live");
    for (service, expires) in [(logs_no_expiry(), true), (ignores_time_to_live(), false)] {
        let Layer::Model(behaviour) = service.layer else {
            panic!("no mutant of the model");
        };
        let rejects = mutant("", "").handles(move |model, call| match call.is("GetItem") {
            true => Reply::error("ValidationException", "not understood"),
            false => behaviour(model, call),
        });
        let result = judge(&rejects, &[failure_report]).remove(0);
        assert_eq!(
            (is_judged(&result), blamed_paths(&result).contains(&PointInTime)),
            (expires, expires),
            "{result:#?}"
        );
    }
}

fn later_writes_excuse_no_loss_of_a_copy_that_expires_items(corpus: &Corpus) {
    let loses = mutant("", "").handles(|model, call| {
        if call.is(RESTORE_FROM_BACKUP) && target(&call).ends_with("-t") {
            model.remember(target(&call), "is harmed");
        }
        if call.is("Scan") && model.memory.remove(call.table_name()).is_some() {
            delete(model, call.table_name(), |_| true);
        }
        model.forward(&call)
    });
    let failure_report = case(corpus, "data-system-backup/story-time-to-live");
    let result = judge(&loses, &[failure_report]).remove(0);
    assert_eq!(blamed_paths(&result), [SystemBackup].into());
    for finding in findings(&result) {
        assert!(!finding.blamed.is_live_table(), "{finding:#?}");
    }
}

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let slips = SLIPS.into_iter().enumerate();
    let slips = slips.map(|(number, (failure_report, event, trigger, harm, path))| {
        let check = move || {
            let failure_report = case(corpus, &format!("data-{failure_report}"));
            let result = judge(&slip(trigger, harm, path), &[failure_report]).remove(0);
            assert_first_loss(corpus, &result, event, path);
        };
        trial(format!("event-{number}-of-{failure_report}"), check).with_ignored_flag(number % SAMPLE_STRIDE != 0)
    });
    type Check = fn(&Corpus);
    let checks: [(&str, Check); 8] = [
        ("second-client", a_second_client_meets_each_request),
        ("slow-answers", a_slow_service_passes_beside_a_second_client),
        ("race", no_race_decides_a_verdict),
        ("open-result", a_copy_has_to_agree_with_itself),
        ("expiry", expired_items_stay_away),
        ("no-expiry", a_service_without_expiry_is_not_judged),
        ("expiry-without-get-item", expiry_is_seen_without_get_item),
        ("expiry-in-a-written-copy", later_writes_excuse_no_loss_of_a_copy_that_expires_items),
    ];
    let checks = checks.map(|(name, check)| trial(format!("event-{name}"), move || check(corpus)));
    slips.chain(checks).collect()
}
