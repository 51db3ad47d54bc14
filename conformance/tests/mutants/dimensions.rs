//! For each dimension of the scenarios, slips that its case blames on the right path, and explains.

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::recovery_paths::RecoveryPath::{self, Backup, Incremental, PointInTime};
use lookback_check::report::{Outcome, terminal};
use lookback_findings::words;

use crate::prelude::*;
use crate::{control, evidence, trial};

/// The slip, the case that catches it, the path that it blames, and a part of its `why`.
type Slip = (Mutant, &'static str, RecoveryPath, &'static str);

fn is_write(call: &Call) -> bool {
    call.is("PutItem UpdateItem DeleteItem BatchWriteItem TransactWriteItems")
}

fn slips_of_the_log() -> Vec<Slip> {
    let loses_padded_keys = mutant("log-loses-keys-with-a-space", "").tells_history(|_, call| {
        Some(call.edited(|body| {
            let tables = body.get_mut("RequestItems").and_then(Value::as_object_mut);
            for requests in tables.into_iter().flat_map(|it| it.values_mut()) {
                requests.retain("", |it| !it.text("/PutRequest/Item/pk/S").ends_with(' '));
            }
        }))
    });
    let keeps_attributes = mutant("log-keeps-removed-attributes", "").tells_history(|_, call| {
        let is_strip = call.text("UpdateExpression") == "REMOVE v, x";
        (!is_strip).then_some(call)
    });
    let ends_at_update = mutant("log-ends-at-a-new-index", "").tells_history(|model, call| {
        let table = model.recall("tables").list("").remove(0);
        let indexes = model.describe_table(table).list("/GlobalSecondaryIndexes");
        indexes.is_empty().then_some(call)
    });
    let ends_at_capacity = mutant("log-ends-at-other-capacity", "").tells_history(|model, call| {
        let name = model.recall("tables").list("").remove(0);
        let table = model.describe_table(name);
        let is_resized = table["ProvisionedThroughput"]["ReadCapacityUnits"] == 100;
        (!(is_write(&call) && is_resized && table["GlobalSecondaryIndexes"].is_null())).then_some(call)
    });
    let restarts = mutant("log-starts-again-at-a-new-period", "").tells_history(|model, call| {
        if call.body["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"].is_number() {
            model.update_pitr(call.table_name(), false);
        }
        Some(call)
    });
    let starts_late = mutant("log-starts-late", "").tells_history(|model, call| {
        if call.is("UpdateContinuousBackups") {
            model.remember("enabled", model.now_s());
        }
        let enabled_s = model.recall("enabled").as_f64();
        let is_early = enabled_s.is_some_and(|it| model.now_s() - it < 4.0);
        (!(is_write(&call) && is_early)).then_some(call)
    });
    let skips = mutant("log-loses-every-thousandth-write", "").tells_history(|model, call| {
        let count = model.recall("batches").as_u64().unwrap_or(0) + 1;
        model.remember("batches", count);
        Some(call.edited(|body| {
            let tables = body.get_mut("RequestItems").and_then(Value::as_object_mut);
            for requests in tables.into_iter().flat_map(|it| it.values_mut()) {
                let requests = requests.as_array_mut().unwrap();
                requests.truncate(requests.len() - usize::from(count.is_multiple_of(40) && count > 50));
            }
        }))
    });
    vec![
        (loses_padded_keys, "data-pitr/story-keys", PointInTime, "2 items are wrong"),
        (keeps_attributes, "data-incremental/story-keys", Incremental, r#"those that have "strip" in"#),
        (ends_at_update, "data-pitr/story-changes", PointInTime, r#""backfill" or"#),
        (ends_at_capacity, "data-pitr/story-changes", PointInTime, "5 items are wrong"),
        (
            restarts,
            "data-pitr/story-changes",
            PointInTime,
            "the service rejects the restore to an instant of 6 days ago",
        ),
        (starts_late, "data-pitr/story-hurried", PointInTime, r#""during" or "enabling""#),
        (skips, "data-pitr/shared-table-many", PointInTime, "one in every 1000 of the writes"),
    ]
}

fn other_slips() -> Vec<Slip> {
    let dies_with_table = mutant("running-backup-dies-with-its-table", "").handles(|model, call| {
        let is_running = |it: &Value| it["BackupStatus"] == "CREATING";
        if call.is("DeleteTable") && model.backups(call.table_name()).iter().any(is_running) {
            model.remember("is lost", true);
        }
        match call.is(RESTORE_FROM_BACKUP) && model.recall("is lost") == true {
            true => Reply::error("BackupNotFoundException", "Backup not found"),
            false => model.forward(&call),
        }
    });
    let keeps_name = mutant("name-of-a-deleted-table-stays-taken", "").handles(|model, call| {
        if call.is("DeleteTable") {
            model.remember(call.table_name(), true);
        }
        match model.recall(call.text("TargetTableName")) == true {
            true => Reply::error("TableAlreadyExistsException", "Table already exists"),
            false => model.forward(&call),
        }
    });
    let starts_late = mutant("period-starts-a-second-late", "").edits_request(|body| {
        if let Some(from) = body.pointer_mut("/IncrementalExportSpecification/ExportFromTime") {
            *from = json!(from.as_f64().unwrap() + 1.0);
        }
    });
    vec![
        (dies_with_table, "data-backup/story-hurried", Backup, "right after the request"),
        (keeps_name, "data-backup/story-restored", Backup, "under its own name"),
        (starts_late, "data-incremental/story-hurried", Incremental, "adjoining"),
    ]
}

pub fn screen(corpus: &Corpus, mutant: &Mutant, ids: &[&str]) -> String {
    let cases = Vec::from_iter(ids.iter().map(|id| control::case(corpus, id)));
    let report = evidence::report(corpus, &control::judge(mutant, &cases));
    terminal::of_run(&report, Default::default(), &Outcome::of(&report), false, false, corpus)
}

fn a_cell_names_what_was_not_judged(corpus: &Corpus) {
    let ids = ["data-backup/story-short", "data-backup/story-changes"];
    let part = corpus.part(|it| ids.contains(&it.id.as_str()));
    let row = |operation| {
        let rejects = mutant("", "").on(operation).rejects("ValidationException");
        let text = screen(&part, &rejects, &ids);
        let mut rows = text.lines().filter_map(|it| it.strip_prefix("  backup "));
        rows.next().unwrap().trim().to_owned()
    };
    assert_eq!(row("ListTables"), "right data");
    assert_eq!(row("UpdateTable"), "right data; not judged: UpdateTable");
}

fn a_later_path_of_a_shared_table_does_not_unsettle_an_earlier_one(corpus: &Corpus) {
    let ids = ["data-backup/story-short", "data-pitr/shared-table-bytes"];
    let part = corpus.part(|it| ids.contains(&it.id.as_str()));
    let rejects = mutant("", "").on("ListBackups").rejects("TableNotFoundException");
    let text = screen(&part, &rejects, &ids);
    assert!(text.contains("  backup              right data"), "{text}");
}

/// A restore to the wrong time leads, although more cases have imports that fail, in two ways.
fn each_bad_row_gets_its_example_first(corpus: &Corpus) {
    let service = mutant("", "").handles(|model, call| match call.operation() {
        "ImportTable" if call.text("InputFormat") == "CSV" => Reply::error("ValidationException", "m"),
        "ImportTable" => Reply::error("ResourceInUseException", "m"),
        "ListBackups" => Reply::ok(json!({ "BackupSummaries": [] })),
        _ if call.has("RestoreDateTime") => {
            model.forward(&call.without("RestoreDateTime").with("UseLatestRestorableTime", true))
        }
        _ => model.forward(&call),
    });
    let ids = [
        "data-import/story-csv",
        "data-import/story-ion",
        "data-import/story-json",
        "data-pitr/story-keys",
        "data-pitr/story-short",
        "data-system-backup/story-short",
    ];
    let text = screen(corpus, &service, &ids);
    let examples = text.lines().filter_map(|it| it.strip_prefix("FAIL  ")?.split(':').next());
    let expected = [ids[4], ids[5], ids[2], ids[0]];
    assert_eq!(Vec::from_iter(examples), expected, "{text}");
}

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let slips = slips_of_the_log().into_iter().chain(other_slips());
    let trials = slips.map(|(mutant, id, path, why)| {
        trial(format!("scenario-explains-{}", mutant.name), move || {
            let result = control::judge(&mutant, &[control::case(corpus, id)]).remove(0);
            let summary = control::summary(&result);
            assert_eq!(control::blamed_paths(&result), [path].into(), "{summary}");
            let mut findings = control::findings(&result);
            // The first comparison may have too few wrong items for a pattern, and only a later one name the cause.
            findings.sort_by_key(|it| !words::names_cause(it));
            let whys = Vec::from_iter(findings.into_iter().filter_map(words::insight));
            assert!(whys.first().is_some_and(|it| it.contains(why)), "{whys:?}: {summary}");
        })
    });
    let of_reports = [
        trial("scenario-is-not-unsettled-by-a-shared-table", || {
            a_later_path_of_a_shared_table_does_not_unsettle_an_earlier_one(corpus)
        }),
        trial("scenario-cell-names-what-was-not-judged", || a_cell_names_what_was_not_judged(corpus)),
        trial("scenario-of-each-bad-row-comes-first", || each_bad_row_gets_its_example_first(corpus)),
    ];
    trials.chain(of_reports).collect()
}
