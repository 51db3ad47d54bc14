//! The runner gathers the evidence that blame needs, and the table of paths gives the true reason.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_check::report::{Outcome, Report, RunInfo, TargetReport, paths, terminal};
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::Explorer;
use lookback_explore::settings::Settings;
use lookback_findings::finding::{Blamed, Finding, Insight, RecoveryPath};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::{Expectations, Standing};

use crate::control::{self, blamed_paths, case, findings, judge, summary};
use crate::data::target::{Defect, damaged_model};
use crate::prelude::*;
use crate::{gate, runner, trial};

const STORY: &str = "data-backup/story-short";
const BULK: &str = "data-backup/complete-when-active-large";

/// Deletes the items of a table that `is_lost` selects by their position.
pub fn delete(model: &mut Model, table: &str, is_lost: fn(usize) -> bool) {
    let schema = model.describe_table(table).list("/KeySchema");
    let names = Vec::from_iter(schema.iter().map(|it| it.text("/AttributeName")));
    let items = model.items(table).into_iter().enumerate();
    for (_, item) in items.filter(|(position, _)| is_lost(*position)) {
        let key = Value::from_iter(names.iter().map(|it| (*it, item[it].clone())));
        model.call("DeleteItem", json!({ "TableName": table, "Key": key }));
    }
}

pub fn report(corpus: &Corpus, results: &[CaseResult]) -> Report {
    let info = RunInfo {
        target: TargetReport { name: "mutant".to_owned(), url: None, versions: Vec::new(), movable_clock: true },
        profile: "smoke".to_owned(),
        took_s: 0.0,
        repeat: String::new(),
    };
    let criteria = gate::criteria_of(corpus, Expectations::default());
    Report::of_results(corpus, results, &criteria, info)
}

/// The cell of the table of paths for these cases.
fn cell(corpus: &Corpus, results: &[CaseResult], name: &str) -> String {
    let table = paths::markdown(&[paths::PathsRow::of_judged(corpus, &report(corpus, results))]);
    let lines = Vec::from_iter(table.lines().map(|it| it.split(" | ")));
    let mut cells = lines[0].clone().zip(lines[2].clone());
    cells.find(|it| it.0 == name).unwrap().1.replace('*', "")
}

fn assert_blames_only(result: &CaseResult, path: RecoveryPath) {
    let mut wrong = findings(result);
    wrong.retain(|it| it.shows_wrong_items());
    let is_of_path = wrong.iter().all(|it| it.blamed == Blamed::Path(path));
    assert!(!wrong.is_empty() && is_of_path, "{}", summary(result));
}

fn a_path_that_damages_its_source_is_blamed(corpus: &Corpus) {
    let before = mutant("", "").on("CreateBackup").handles(|model, call| {
        delete(model, call.table_name(), |position| position == 0);
        model.forward(&call)
    });
    for result in judge(&before, &[case(corpus, STORY), case(corpus, BULK)]) {
        assert_blames_only(&result, RecoveryPath::Backup);
    }
    let after = mutant("", "").on("ExportTableToPointInTime").handles(|model, call| {
        let reply = model.forward(&call);
        let table = call.text("TableArn").rsplit('/').next().unwrap();
        delete(model, table, |position| position == 0);
        reply
    });
    let result = judge(&after, &[case(corpus, "export-full/state-at-a-time")]).remove(0);
    assert_blames_only(&result, RecoveryPath::Export);
    let insight = Insight::ChangedSource("ExportTableToPointInTime".to_owned());
    assert_eq!(findings(&result)[0].insight, Some(insight));
}

/// Each of these takes an item from the table, after a backup has had it.
fn blame_follows_what_has_happened_between_two_readings(corpus: &Corpus) {
    let while_idle = mutant("", "").handles(|model, call| {
        let last_s = model.recall("last call").as_f64();
        model.remember("last call", model.now_s());
        if call.is("CreateBackup") {
            model.remember("table", call.table_name());
        } else if last_s.is_some_and(|it| model.now_s() - it > 86_400.0) {
            let table = model.recall("table");
            delete(model, table.text(""), |position| position == 0);
        }
        model.forward(&call)
    });
    let with_backup = mutant("", "").on("DeleteBackup").handles(|model, call| {
        delete(model, call.backup_arn().split('/').nth(1).unwrap(), |position| position == 0);
        model.forward(&call)
    });
    let with_neighbour = mutant("", "").on("DeleteTable").handles(|model, call| {
        if let Some(table) = call.table_name().strip_suffix('2').filter(|it| it.ends_with("-t")) {
            delete(model, table, |position| position == 0);
        }
        model.forward(&call)
    });
    let by_prefix = mutant("", "").on("DeleteTable").handles(|model, call| {
        for table in model.call("ListTables", json!({})).body.list("/TableNames") {
            if table != call.table_name() && table.text("").starts_with(call.table_name()) {
                delete(model, table.text(""), |_| true);
            }
        }
        model.forward(&call)
    });
    let copies_ignore_updates = mutant("", "").on("UpdateItem").on_restored_tables().returns(json!({}));
    let with_refusal = mutant("", "").on("CreateTable").handles(|model, call| {
        if !model.describe_table(call.table_name()).is_null() {
            delete(model, call.table_name(), |position| position == 0);
        }
        model.forward(&call)
    });
    let of_backup = Blamed::Path(RecoveryPath::Backup);
    for (service, id, expected) in [
        (with_refusal, "data-backup/story-refusals", Blamed::LiveTable),
        (by_prefix, "data-backup/story-removals", Blamed::LiveTable),
        (copies_ignore_updates, "data-system-backup/story-time-to-live", Blamed::Path(RecoveryPath::SystemBackup)),
        (while_idle, "data-backup/story-long", Blamed::LiveTable),
        (with_backup, "backup-delete/leaves-the-source-table-alone", of_backup),
        (with_neighbour, "data-backup/story-removals", Blamed::LiveTable),
    ] {
        let result = judge(&service, &[case(corpus, id)]).remove(0);
        // A step that reads a live table names no culprit but itself.
        let mut blames = Vec::from_iter(findings(&result).iter().map(|it| it.blamed));
        blames.retain(|it| *it != Blamed::Step || expected != Blamed::LiveTable);
        blames.dedup();
        assert_eq!(blames, [expected], "{}", summary(&result));
    }
}

/// Makes the restores of SYSTEM backups lose an item, the first `count` times.
fn system_restores_lose_an_item(count: usize) -> Mutant {
    let struck_count = AtomicUsize::new(0);
    mutant("", "").on("Scan").handles(move |model, call| {
        let table = call.table_name();
        let is_of_system = model.restore_request(table).text("/BackupArn").ends_with("-00000000");
        let is_first_scan = model.memory.insert(table.to_owned(), Value::Null).is_none();
        if is_of_system && is_first_scan && struck_count.fetch_add(1, Ordering::Relaxed) < count {
            delete(model, table, |position| position == 0);
        }
        model.forward(&call)
    })
}

fn a_comparison_counts_in_the_row_of_its_own_path(corpus: &Corpus) {
    let failure_reports = ["data-pitr/story-short", "data-system-backup/story-short"].map(|id| case(corpus, id));
    let right = runner::judge(|| runner::model(&crate::model::unmodified()), &failure_reports);
    for (id, count, expected) in [
        ("data-chain/a-minute-after-a-backup-numbers", usize::MAX, "wrong data"),
        ("data-pitr/shared-table-large", 1, "not judged"),
    ] {
        let mut results = judge(&system_restores_lose_an_item(count), &[case(corpus, id)]);
        results.extend(right.clone());
        assert_eq!(cell(corpus, &results, "SYSTEM backup"), expected);
        assert_eq!(cell(corpus, &results, "point in time"), "right data, in part");
    }
}

fn a_first_look_says_whether_a_loss_repeats(corpus: &Corpus) {
    for (count, says_so) in [(1, true), (usize::MAX, false)] {
        let failure_report = case(corpus, "data-system-backup/story-short");
        let result = runner::judge_at_first_look(&system_restores_lose_an_item(count), failure_report);
        assert_blames_only(&result, RecoveryPath::SystemBackup);
        assert_eq!((findings(&result).len(), result.reason.is_some()), (1, says_so));
    }
}

fn a_scan_that_ends_early_hides_no_loss(corpus: &Corpus) {
    for loses_items in [true, false] {
        let service = mutant("", "").on("Scan BatchGetItem").handles(move |model, call| {
            if call.is("BatchGetItem") {
                return Reply::ok(json!({ "Responses": {} }));
            }
            if loses_items && !model.restore_request(call.table_name()).is_null() {
                delete(model, call.table_name(), |position| position >= 3);
            }
            let mut reply = model.forward(&call.with("Limit", 3));
            reply.body.remove_at("/LastEvaluatedKey");
            reply
        });
        for result in judge(&service, &[case(corpus, STORY), case(corpus, BULK)]) {
            assert_eq!(control::is_suspected(&result), loses_items, "{}", summary(&result));
            assert_eq!(blamed_paths(&result).len(), usize::from(loses_items));
        }
    }
}

fn a_value_that_varies_is_no_fault_of_a_path(corpus: &Corpus) {
    for (operations, member) in [("Scan", "/Items"), ("PutItem", "/Item")] {
        let stamps = mutant("", "").on(operations).handles(move |model, call| {
            let stamp = json!({ "N": model.now_s().to_string() });
            let mut reply = model.forward(&call.edited(|it| {
                it.pointer_mut(member).into_iter().for_each(|it| it["_at"] = stamp.clone());
            }));
            for item in reply.body.children_mut(member) {
                item["_at"] = stamp.clone();
            }
            reply
        });
        let ids = ["data-backup/story-long", "data-import/story-json", "data-backup/restores-numbers"];
        for result in judge(&stamps, &ids.map(|id| case(corpus, id))) {
            assert!(blamed_paths(&result).is_empty(), "{}", summary(&result));
        }
    }
}

/// No twin repeats a loss that happens once, so only a control that is read in time explains it.
fn findings_do_not_depend_on_earlier_cases(corpus: &Corpus) {
    let update = json!({ "TableName": "${t}", "Key": { "pk": { "S": "a" } } });
    let own = control::restores(json!({ "call": "UpdateItem", "in": update }));
    let loses_once = mutant("", "").on("UpdateItem").handles(|model, call| {
        match model.remember_first("table", json!(call.table_name())) == call.table_name() {
            true => Reply::ok(json!({})),
            false => model.forward(&call),
        }
    });
    let facts = |results: Vec<CaseResult>| {
        let findings = findings(results.iter().find(|it| it.id == own.id).unwrap());
        Vec::from_iter(findings.iter().map(|it| (it.step.clone(), it.kind.clone(), it.blamed)))
    };
    let alone = facts(judge(&loses_once, &[&own]));
    assert_eq!(alone[0].2, Blamed::LiveTable);
    assert_eq!(facts(judge(&loses_once, &[case(corpus, STORY), &own])), alone);
}

fn bulk_data_is_read_only_after_wrong_items(corpus: &Corpus) {
    let strict = mutant("", "").handles(|model, call| {
        let is_control = call.is("Scan") && call.table_name().ends_with("-t");
        assert!(!is_control && !call.table_name().contains("-live-"));
        model.forward(&call)
    });
    assert_eq!(judge(&strict, &[case(corpus, BULK)])[0].verdict, Verdict::Pass);
}

fn wrong_items_that_are_not_repeated_still_fail(corpus: &Corpus) {
    let has_struck = AtomicBool::new(false);
    let once = mutant("", "").on("CreateBackup").handles(move |model, call| {
        if !has_struck.swap(true, Ordering::Relaxed) {
            delete(model, call.table_name(), |position| position == 0);
        }
        model.forward(&call)
    });
    let mut results = judge(&once, &[case(corpus, BULK)]);
    assert_eq!(results[0].verdict, Verdict::Fail);
    assert_eq!(findings(&results[0])[0].blamed, Blamed::Unjudged);
    results.extend(runner::judge(|| runner::model(&crate::model::unmodified()), &[case(corpus, STORY)]));
    assert_eq!(cell(corpus, &results[1..], "backup"), "right data, in part");
    assert_eq!(cell(corpus, &results, "backup"), "not judged");
}

fn the_gate_sees_a_path_turn_wrong_beside_a_known_defect(corpus: &Corpus) {
    let cases = [case(corpus, "data-backup/complete-when-active-bytes")];
    let run = |damages: bool| {
        let service = mutant("", "").on("Scan").handles(move |model, call| {
            let is_copy = !model.restore_request(call.table_name()).is_null();
            let mut reply = model.forward(&call);
            for item in reply.body["Items"].as_array_mut().unwrap() {
                item["_version"] = json!({ "N": "1" });
                if damages && is_copy {
                    item["_damage"] = json!({ "N": "1" });
                }
            }
            reply
        });
        judge(&service, &cases)
    };
    let (mut file, before) = (Expectations::default(), run(false));
    file.record(&before, &corpus.cases, &corpus.ids(), "mutant", "2026-01-01");
    let criteria = gate::criteria_of(corpus, serde_json::from_str(&file.text()).unwrap());
    assert_eq!(criteria.standing_of(&before[0]), Standing::Expected);
    assert_eq!(criteria.standing_of(&run(true)[0]), Standing::Unexpected);
}

fn a_restore_that_always_gets_http_500_returns_no_data(corpus: &Corpus) {
    let crashes = mutant("", "").on("RestoreTableFromBackup").handles(|model, call| match model.forward(&call) {
        reply if reply.is_ok() => Reply { status: 500, ..Reply::error("InternalServerError", "m") },
        reply => reply,
    });
    let results = judge(&crashes, &[case(corpus, STORY)]);
    assert_eq!(cell(corpus, &results, "backup"), "no data");
}

fn a_rejection_on_weak_evidence_is_no_wrong_data(corpus: &Corpus) {
    let rejects = mutant("", "").with_members("GlobalSecondaryIndexOverride").rejects("ValidationException");
    let results = judge(&rejects, &[case(corpus, "pitr-restore/index-can-be-renamed")]);
    assert_eq!(cell(corpus, &results, "point in time"), "not judged");
}

fn a_rejected_write_explains_no_other_loss(corpus: &Corpus) {
    let service = mutant("", "").handles(|model, call| match call.operation() {
        _ if call.has("AttributeUpdates") => Reply::error("ValidationException", "m"),
        "DeleteItem" => Reply::ok(json!({})),
        _ => model.forward(&call),
    });
    let results = judge(&service, &[case(corpus, "data-backup/story-long")]);
    assert_eq!(cell(corpus, &results, "live table"), "wrong data");
}

fn errors_of_statements_are_rejections(corpus: &Corpus) {
    let service = mutant("", "").on("BatchExecuteStatement").handles(|_, call| {
        let error = json!({ "Error": { "Code": "ValidationError", "Message": "not understood" } });
        Reply::ok(json!({ "Responses": vec![error; call.body.list("/Statements").len()] }))
    });
    let results = judge(&service, &[case(corpus, "data-backup/story-long")]);
    assert!(summary(&results[0]).contains("ValidationError: not understood"));
    assert_eq!(cell(corpus, &results, "live table"), "wrong responses");
    assert_eq!(cell(corpus, &results, "backup"), "right data, in part");
}

/// The service rejects each statement with SET, and acknowledges the others without any effect.
fn a_rejected_statement_hides_no_other(corpus: &Corpus) {
    let service = mutant("", "").on("ExecuteStatement").handles(|_, call| {
        match call.text("Statement").to_uppercase().contains(" SET ") {
            true => Reply::error("ValidationException", "not understood"),
            false => Reply::ok(json!({ "Items": [] })),
        }
    });
    let results = ["write", "select"].map(|place| {
        let case = case(corpus, &format!("item/valid-partiql-{place}"));
        judge(&service, &[case]).remove(0)
    });
    let steps_where = |result, holds: fn(&Finding) -> bool| {
        let findings = findings(result).into_iter().filter(|it| holds(it));
        Vec::from_iter(findings.filter_map(|it| it.step.index))
    };
    let rejected = steps_where(&results[0], Finding::is_wrong_rejection);
    let wrong = steps_where(&results[0], Finding::shows_wrong_items);
    assert!(rejected.len() > 30, "{}", summary(&results[0]));
    assert!(wrong.iter().max() > rejected.iter().min());
    assert!(rejected.iter().all(|it| !wrong.contains(&(it + 1))));
    assert!(steps_where(&results[1], Finding::shows_wrong_items).len() > 100);
}

fn a_row_names_only_its_own_reasons(corpus: &Corpus) {
    let service: crate::model::Behaviour = Arc::new(|model, call| match call.operation() {
        _ if call.has("AttributeUpdates") || call.has("IncrementalExportSpecification") => {
            Reply::error("ValidationException", "m")
        }
        "DescribeExport" => Reply::error("ThrottlingException", "m"),
        _ => model.forward(&call),
    });
    let groups = ["data-incremental/periods-", "data-export/story-short"];
    let cases = corpus.cases.iter().filter(|it| groups.iter().any(|group| it.id.starts_with(group)));
    let cases = Vec::from_iter(cases.filter(|it| !it.has_bulk_data()));
    let report = report(corpus, &runner::judge(|| runner::model(&service), &cases));
    let text = terminal::of_run(&report, Default::default(), &Outcome::of(&report), false, false, corpus);
    let (live, paths) = text.split_once("\n  backup ").unwrap();
    assert!(live.contains("UpdateItem") && !live.contains("Export"), "{text}");
    let export = paths.split("full export").nth(1).unwrap();
    assert!(export.lines().nth(1).unwrap().contains("ThrottlingException"), "{text}");
}

fn explore_blames_the_restore_of_a_table_that_is_used_on(_: &Corpus) {
    let mut settings = Settings::default();
    (settings.seed, settings.steps, settings.keeps_going) = (7, 150, true);
    settings.has_small_data = true;
    settings.gate.judges_whole_programs = true;
    let loses_an_item = Defect::Items(|items, _| drop(items.pop()));
    let target = Arc::new(move || Arc::new(damaged_model("backup", None, loses_an_item)) as _);

    let mut summary = RecoverySummary::default();
    crate::runner::runtime().block_on(Explorer::new(target, settings).explore(&mut summary));
    let causes = Vec::from_iter(summary.findings.iter().map(|it| &it.cause));
    assert_eq!(causes, ["backup: missing items"]);
}

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    type Check = fn(&Corpus);
    let checks: [(&str, Check); 17] = [
        ("between-readings", blame_follows_what_has_happened_between_two_readings),
        ("own-row", a_comparison_counts_in_the_row_of_its_own_path),
        ("repetition", a_first_look_says_whether_a_loss_repeats),
        ("damaged-source", a_path_that_damages_its_source_is_blamed),
        ("short-scan", a_scan_that_ends_early_hides_no_loss),
        ("varying-value", a_value_that_varies_is_no_fault_of_a_path),
        ("order-of-cases", findings_do_not_depend_on_earlier_cases),
        ("right-bulk-data", bulk_data_is_read_only_after_wrong_items),
        ("unrepeated-loss", wrong_items_that_are_not_repeated_still_fail),
        ("new-blame", the_gate_sees_a_path_turn_wrong_beside_a_known_defect),
        ("http-500", a_restore_that_always_gets_http_500_returns_no_data),
        ("weak-rejection", a_rejection_on_weak_evidence_is_no_wrong_data),
        ("rejected-write", a_rejected_write_explains_no_other_loss),
        ("rejected-statement", a_rejected_statement_hides_no_other),
        ("statements", errors_of_statements_are_rejections),
        ("explore", explore_blames_the_restore_of_a_table_that_is_used_on),
        ("rows", a_row_names_only_its_own_reasons),
    ];
    Vec::from_iter(checks.map(|(name, check)| trial(format!("evidence-{name}"), move || check(corpus))))
}
