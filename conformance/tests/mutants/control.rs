//! The live table is the control: its defects make no path wrong or unjudged, and hide no defect of a path.

use std::collections::BTreeSet;

use libtest_mimic::Trial;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Corpus;
use lookback_case_format::recovery_paths;
use lookback_check::report::paths::{self, PathsRow};
use lookback_findings::finding::{Blamed, Finding, Findings, Got, Kind, RecoveryPath, Tier, Wanted};
use lookback_findings::words;
use lookback_mutants::objects::{Objects, gzip};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::{Expectations, KnownDifferences};

use crate::live_tables::{LIVE_TABLES, beside, habits, of_the_live_table};
use crate::model::unmodified;
use crate::mutant::Layer;
use crate::prelude::*;
use crate::{runner, trial};

/// Of the costly combinations, every test run tries one in this many, and the nightly run all.
pub const SAMPLE_STRIDE: usize = 7;

/// The habits that every test run tries on all listed items.
const LISTED_SAMPLE: [&str; 4] =
    ["no-binary-set", "no-consistent-scan", "deletions-are-dropped", "reads-add-an-attribute"];

/// For each path, a case that writes and reads in every way.
const CASES: [&str; 8] = [
    "data-backup/restores-numbers",
    "data-system-backup/restores-documents",
    "data-pitr/each-instant-numbers",
    "data-export/json-numbers",
    "data-incremental/periods-numbers",
    "data-import/json-numbers",
    "data-chain/a-minute-after-writes-that-differ",
    "data-chain/import-of-an-export-as-json-numbers",
];

/// Whether a path is blamed, or at least not acquitted.
pub fn is_suspected(result: &CaseResult) -> bool {
    let mut findings = findings(result).into_iter();
    !blamed_paths(result).is_empty() || findings.any(|it| it.blamed == Blamed::Unjudged)
}

pub fn findings(result: &CaseResult) -> Vec<&Finding> {
    result.failure.iter().flat_map(Findings::counted).collect()
}

/// The paths that are blamed for wrong data.
pub fn blamed_paths(result: &CaseResult) -> BTreeSet<RecoveryPath> {
    let data = findings(result).into_iter();
    let data = data.filter(|it| it.tier() == Some(Tier::Data));
    data.filter_map(Finding::recovery_path).collect()
}

/// Whether a path has returned wrong data, as opposed to none, or to changing its source.
pub fn returns_wrong_data(result: &CaseResult) -> bool {
    let changes_source = |it: &&Finding| it.step.label.starts_with("items of the source after");
    !findings(result).iter().any(changes_source)
        && findings(result)
            .iter()
            .any(|it| it.recovery_path().is_some() && it.tier() == Some(Tier::Data) && it.kind != Kind::NotReturned)
}

/// A mutant that makes a path wrong is not acquitted by any defect of the live table.
pub fn assert_path_stays_blamed(mutant: &Mutant, cases: &[Case], runs: &[CaseResult]) {
    let mut results = runs.iter();
    // A mutant of items changes the copies too, in a way that depends on which writes have succeeded.
    let is_of_a_path = !mutant.clause.starts_with("ITEM-");
    // The closing check of the live tables is made only in a case that has not failed, so a defect of the live table
    // hides what it finds.
    let is_closing_check = |it: &&Finding| it.step.label == "items of the source";
    let wrong =
        results.find(|it| is_of_a_path && !blamed_paths(it).is_empty() && !findings(it).iter().all(is_closing_check));
    if let (Layer::Model(behaviour), Some(alone)) = (&mutant.layer, wrong) {
        let case = cases.iter().find(|it| it.id == alone.id).unwrap();
        for (name, defect) in LIVE_TABLES {
            let behaviour = beside(defect, behaviour);
            let result = runner::judge(|| runner::model(&behaviour), &[case]).remove(0);
            let are_its_paths = blamed_paths(&result).is_subset(&blamed_paths(alone));
            assert!(is_suspected(&result) && are_its_paths, "{name}: {}", summary(&result));
        }
    }
}

/// Only a mutant of items or of their expiry changes what the live table holds.
pub fn assert_live_table_is_not_blamed(mutant: &Mutant, runs: &[CaseResult]) {
    if mutant.clause.starts_with("ITEM-") || mutant.clause.starts_with("TTL-") {
        return;
    }
    for result in runs {
        let is_blamed = findings(result).iter().any(|it| it.blamed.is_live_table() && it.tier() == Some(Tier::Data));
        assert!(!is_blamed, "the live table is blamed: {}", summary(result));
    }
}

pub fn case<'c>(corpus: &'c Corpus, id: &str) -> &'c Case {
    corpus.cases.iter().find(|it| it.id == id).expect(id)
}

pub fn judge(mutant: &Mutant, cases: &[&Case]) -> Vec<CaseResult> {
    let Layer::Model(behaviour) = &mutant.layer else {
        panic!("{} is no mutant of the model", mutant.name);
    };
    runner::judge(|| runner::model(behaviour), cases)
}

pub fn is_judged(result: &CaseResult) -> bool {
    matches!(result.verdict, Verdict::Pass | Verdict::Fail)
        && findings(result).iter().all(|it| it.tier().is_some() && it.blamed != Blamed::Unjudged)
}

pub fn summary(result: &CaseResult) -> String {
    let text = result.failure.as_ref().map(words::summary);
    let text = text.or(result.reason.clone().map(|it| it.text)).unwrap_or_default();
    format!("{} blames {:?}: {text}", result.id, blamed_paths(result))
}

fn assert_paths_are_right(result: &CaseResult) {
    assert!(is_judged(result) && blamed_paths(result).is_empty(), "{}", summary(result));
    if let Some(findings) = &result.failure {
        assert_identity_is_in_the_data(findings);
    }
}

/// Neither other words nor the way through the stored form change what a failure is known by.
fn assert_identity_is_in_the_data(findings: &Findings) {
    let mut reworded = findings.clone();
    for finding in &mut reworded.0 {
        if let Wanted::Words(text) = &mut finding.wanted {
            *text = "HTTP 200 to succeed (ITEM-001)".to_owned();
        }
        match &mut finding.got {
            Got::Words(text) => *text = "nothing (9 missing, 9 expected in all) [id 0]".to_owned(),
            Got::Reply(reply) => reply.message = Some("another message".to_owned()),
            _ => {}
        }
        (finding.request, finding.response) = (None, None);
    }
    let read_back = Findings::from(&findings.into());
    let facts = |it: &Findings| {
        let each = it.counted().into_iter().map(|it| (it.tier(), it.blamed, it.shows_wrong_items()));
        (KnownDifferences::of(it), it.tier(), Vec::from_iter(each))
    };
    assert_eq!(facts(&reworded), facts(findings));
    assert_eq!(facts(&read_back), facts(findings));
}

fn own_case(steps: Value) -> Case {
    let case = json!({ "title": "t", "clauses": ["BACKUP-CREATE-008"], "tables": { "t": {} }, "steps": steps });
    load::parse("file/own", "own.json", &case.to_string()).unwrap()
}

/// Writes an item in this way, backs the table up, changes it, and expects the item in the copy.
pub fn restores(write: Value) -> Case {
    let item = json!({ "pk": { "S": "a" } });
    own_case(json!([
        { "call": "PutItem", "in": { "TableName": "${t}", "Item": { "pk": { "S": "b" } } } },
        write,
        { "wait_s": 61 },
        { "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "nightly" }, "bind": { "arn": "/BackupDetails/BackupArn" } },
        { "wait_s": 3600 },
        { "call": "PutItem", "in": { "TableName": "${t}", "Item": { "pk": { "S": "c" } } } },
        { "call": "RestoreTableFromBackup", "in": { "BackupArn": "${arn}", "TargetTableName": "${case}-copy" } },
        { "table": "${case}-copy", "becomes": "ACTIVE", "within_s": 3600 },
        { "items": "${case}-copy", "are": [item, { "pk": { "S": "b" } }] }
    ]))
}

/// The model does not know PartiQL, so only the control can say whose fault the loss of an inserted item is.
fn a_statement_is_judged_by_the_control() {
    let statement = json!({ "Statement": "INSERT INTO \"${t}\" VALUE {'pk':'a'}" });
    let case = restores(json!({ "call": "ExecuteStatement", "in": statement }));
    let blames = |is_stored: bool, is_restored: bool| {
        let service = mutant("", "").handles(move |model, call| {
            if call.is("ExecuteStatement") {
                let table = call.text("Statement").split('"').nth(1).unwrap();
                let input = json!({ "TableName": table, "Item": { "pk": { "S": "a" } } });
                return if is_stored { model.call("PutItem", input) } else { Reply::ok(json!({})) };
            }
            let mut reply = model.forward(&call);
            if let Some(Value::Array(items)) = reply.body.get_mut("Items") {
                items.retain(|it| is_restored || !call.table_name().ends_with("-copy") || it["pk"]["S"] != "a");
            }
            reply
        });
        let result = judge(&service, &[&case]).remove(0);
        assert_eq!(result.verdict == Verdict::Pass, is_stored && is_restored, "{result:#?}");
        Vec::from_iter(findings(&result).iter().map(|it| it.blamed))
    };
    assert_eq!(blames(true, true), []);
    assert_eq!(blames(true, false), [Blamed::Path(RecoveryPath::Backup)]);
    assert_eq!(blames(false, true), [Blamed::LiveTable]);
}

fn an_empty_control_proves_nothing() {
    let put = json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": { "pk": { "S": "a" } } } });
    let blind = mutant("", "").on("Scan").sets("/Items", json!([]));
    let result = judge(&blind, &[&restores(put.clone())]).remove(0);
    assert!(findings(&result).iter().any(|it| it.kind == Kind::NotCompared), "{result:#?}");
    let right = runner::judge(|| runner::model(&unmodified()), &[&restores(put)]);
    assert_eq!(right[0].verdict, Verdict::Pass);
}

/// An export that ignores a member of its request holds just what the live table showed, and is wrong all the same.
fn an_ignored_member_is_the_exports_fault(corpus: &Corpus) {
    for (member, id) in
        [("FilterSpecification", "data-export/story-filter"), ("ExportFormat", "data-export/ion-numbers")]
    {
        let ignores = mutant("", "").handles(move |model, call| model.forward(&call.without(member)));
        let result = judge(&ignores, &[case(corpus, id)]).remove(0);
        assert_eq!(blamed_paths(&result), [RecoveryPath::Export].into(), "{result:#?}");
        assert!(findings(&result).iter().all(|it| it.blamed != Blamed::LiveTable), "{result:#?}");
    }
}

/// An update inside an item that an import has lost is rightly rejected.
fn a_write_to_a_lost_item_is_not_the_live_tables(corpus: &Corpus) {
    let case = case(corpus, "data-chain/story-imported");
    let loses_documents =
        Layer::ImportSources(|text| text.split_inclusive('\n').filter(|it| !it.contains("nested/")).collect());
    let mut file = Expectations::default();
    file.record(&runner::run(&loses_documents, &[case]), &corpus.cases, &corpus.ids(), "mutant", "2026-01-01");
    assert!(file.text().contains("UpdateItem"), "{:?}", file.differences);
    let table = paths::markdown(&[PathsRow::of_expectations(corpus, &file)]);
    let live_cell = table.lines().last().unwrap().split(" | ").nth(1).unwrap();
    assert!(!live_cell.contains("wrong"), "{table}");
}

/// Items that are past their time may be deleted as soon as time to live is enabled.
fn a_later_expiry_explains_no_loss(corpus: &Corpus) {
    let case = case(corpus, "restored-settings/point-in-time-expired-items-stay");
    let mut mutants = crate::recovery::mutants().into_iter();
    let mutant = mutants.find(|it| it.name == "pitr-restore-copies-live-table");
    let result = judge(&mutant.unwrap(), &[case]).remove(0);
    assert_eq!(blamed_paths(&result), [RecoveryPath::PointInTime].into(), "{}", summary(&result));
}

/// A right export that is compared with a wrong read agrees with the live table, which is right too.
fn a_wrong_read_is_blamed_on_its_own_path(corpus: &Corpus) {
    let shortens_periods = mutant("", "").edits_request(|it| {
        if let Some(period) = it.get_mut("IncrementalExportSpecification") {
            period["ExportFromTime"] = json!(period["ExportToTime"].as_f64().unwrap() - 900.0);
        }
    });
    let restores_latest = mutant("", "")
        .on("RestoreTableToPointInTime")
        .handles(|model, call| model.forward(&call.without("RestoreDateTime").with("UseLatestRestorableTime", true)));
    let first_export_has_more = |objects: &mut Objects| {
        let is_full = |key: &str| key.ends_with(".gz") && !key.contains("AWSDynamoDB/data/");
        if let Some((_, file)) = objects.iter_mut().find(|it| is_full(it.0)) {
            file.bytes.extend(gzip(b"{\"Item\":{\"pk\":{\"S\":\"stray\"}}}\n"));
        }
    };
    let adds_an_item = mutant("", "").edits_export_files(first_export_has_more);
    let applied = "export-incr/full-and-incremental-are-the-later-full";
    for (mutant, id, path) in [
        (&shortens_periods, applied, RecoveryPath::Incremental),
        (&adds_an_item, applied, RecoveryPath::Export),
        (&restores_latest, "export-full/restore-and-export-agree", RecoveryPath::PointInTime),
    ] {
        let result = runner::run(&mutant.layer, &[case(corpus, id)]).remove(0);
        let blamed = BTreeSet::from_iter(findings(&result).iter().map(|it| it.blamed));
        assert_eq!(blamed, [Blamed::Path(path)].into(), "{}", summary(&result));
    }
}

fn a_listing_that_ignores_its_time_makes_no_backup_wrong(corpus: &Corpus) {
    let lists_all = mutant("", "").ignores("TimeRangeLowerBound");
    let result = judge(&lists_all, &[case(corpus, "data-system-backup/outlives-its-neighbours-text")]).remove(0);
    assert_eq!(result.verdict, Verdict::Fail);
    assert_paths_are_right(&result);
}

fn a_filter_is_applied_to_the_control(corpus: &Corpus) {
    let cases = ["data-export/story-filter", "data-incremental/story-filter"].map(|id| case(corpus, id));
    for operation in ["DeleteItem", "PutItem", "TransactWriteItems"] {
        let drops = mutant("", "").on(operation).handles(|_, _| Reply::ok(json!({})));
        judge(&drops, &cases).iter().for_each(|it| assert_eq!(blamed_paths(it), [].into(), "{it:#?}"));
    }
}

/// No case with listed items blames a path, and every scenario is told to its end.
fn listed_items_blame_no_path(corpus: &Corpus, mutant: &Mutant) {
    let cases = Vec::from_iter(corpus.cases.iter().filter(|it| {
        recovery_paths::tier_of(it) == Tier::Data
            && !recovery_paths::all_of(it).is_empty()
            && (it.kind().is_fixed() || !it.has_generated_data())
    }));
    let mut results = judge(mutant, &cases);
    results.retain(|it| {
        // Where nothing expires, a verdict on what happens afterwards would be wrong.
        let can_be_told = !(mutant.name == "ttl-never-deletes-items" && it.id.ends_with("/story-time-to-live"));
        !blamed_paths(it).is_empty() || (case(corpus, &it.id).kind().is_fixed() && is_judged(it) != can_be_told)
    });
    let lines = Vec::from_iter(results.iter().map(summary));
    assert!(lines.is_empty(), "{}", lines.join("\n"));
}

/// A restore that returns the items of another backup is not excused by the live table that once held them.
fn a_confused_arn_is_the_paths_fault(corpus: &Corpus) {
    let overwrites = mutant("", "").handles(|model, call| {
        if call.is("RestoreTableFromBackup") {
            return model.forward(&call.with("BackupArn", model.recall("last")));
        }
        let mut reply = model.forward(&call);
        if let Some(arn) = reply.body.pointer_mut("/BackupDetails/BackupArn") {
            model.remember("last", arn.clone());
            *arn = model.remember_first("first", arn.clone());
        }
        reply
    });
    let lists_user_backups = mutant("", "").ignores("BackupType");
    let item = json!({ "pk": { "S": "a" } });
    let recovery = json!({ "PointInTimeRecoveryEnabled": true });
    let restores_system_backup = own_case(json!([
        { "call": "UpdateContinuousBackups", "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": recovery } },
        { "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "nightly" } },
        { "wait_s": 3600 },
        { "call": "PutItem", "in": { "TableName": "${t}", "Item": item } },
        { "call": "DeleteTable", "in": { "TableName": "${t}" } },
        { "wait_s": 3600 },
        { "call": "ListBackups", "in": { "TableName": "${t}", "BackupType": "SYSTEM" }, "bind": { "arn": "/BackupSummaries/0/BackupArn" } },
        { "call": "RestoreTableFromBackup", "in": { "BackupArn": "${arn}", "TargetTableName": "${case}-copy" } },
        { "table": "${case}-copy", "becomes": "ACTIVE", "within_s": 3600 },
        { "items": "${case}-copy", "are": [item] }
    ]));
    for (mutant, case) in [
        (overwrites, case(corpus, "data-backup/outlives-its-neighbours-text")),
        (lists_user_backups, &restores_system_backup),
    ] {
        let result = judge(&mutant, &[case]).remove(0);
        let blames_live = findings(&result).iter().any(|it| it.blamed == Blamed::LiveTable);
        assert!(!blames_live && !blamed_paths(&result).is_empty(), "{}", summary(&result));
    }
}

/// A rejection is a wrong response of the live table, and neither a loss of data nor a gap in a path.
fn a_rejection_stands_in_the_live_row_alone(corpus: &Corpus) {
    let ids = ["data-chain/overlapping-restores", "data-chain/story-imported"];
    let part = corpus.part(|it| ids.contains(&it.id.as_str()));
    for operation in ["UpdateTable", "DeleteItem"] {
        let rejects = mutant("", "").on(operation).rejects("ValidationException");
        let runs = runner::run(&rejects.layer, &Vec::from_iter(&part.cases));
        let mut file = Expectations::default();
        file.record(&runs, &part.cases, &part.ids(), "mutant", "2026-01-01");
        let table = paths::markdown(&[PathsRow::of_expectations(&part, &file)]);
        assert!(table.contains("| wrong responses |") && table.ends_with("| right data |\n"), "{table}");
    }
}

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let mut trials = vec![
        trial("control-has-rejections-in-its-own-row", || a_rejection_stands_in_the_live_row_alone(corpus)),
        trial("control-excuses-no-confused-arn", || a_confused_arn_is_the_paths_fault(corpus)),
        trial("control-precedes-an-expiry", || a_later_expiry_explains_no_loss(corpus)),
        trial("control-is-filtered-like-its-export", || a_filter_is_applied_to_the_control(corpus)),
        trial("control-is-not-blamed-for-a-wrong-read", || a_wrong_read_is_blamed_on_its_own_path(corpus)),
        trial("control-blames-no-path-for-a-listing", || a_listing_that_ignores_its_time_makes_no_backup_wrong(corpus)),
        trial("control-blames-no-write-to-a-lost-item", || a_write_to_a_lost_item_is_not_the_live_tables(corpus)),
        trial("control-judges-a-statement", a_statement_is_judged_by_the_control),
        trial("control-that-is-empty-proves-nothing", an_empty_control_proves_nothing),
        trial("control-excuses-no-ignored-member", || an_ignored_member_is_the_exports_fault(corpus)),
    ];
    for (number, mutant) in habits().into_iter().chain(of_the_live_table()).enumerate() {
        let (name, copy) = (format!("control-{}-in-listed-items", mutant.name), mutant.clone());
        let listed = trial(name, move || listed_items_blame_no_path(corpus, &copy));
        // This one applies a write long after it has acknowledged it, so its history is wrong too.
        if mutant.name != "reads-lag-a-write-behind" {
            trials.push(listed.with_ignored_flag(!LISTED_SAMPLE.contains(&mutant.name)));
        }
        let mutant_name = mutant.name;
        for (position, id) in CASES.into_iter().enumerate() {
            let (name, mutant) = (format!("control-{}-in-{id}", mutant.name), mutant.clone());
            let trial = trial(name, move || assert_paths_are_right(&judge(&mutant, &[case(corpus, id)])[0]));
            // Only a lost write leaves a record without one of its images.
            let lacks_images = mutant_name == "batches-drop-a-write" && id.contains("incremental");
            let is_sampled = lacks_images || (number + position) % SAMPLE_STRIDE == 0;
            trials.push(trial.with_ignored_flag(!is_sampled));
        }
    }
    trials
}
