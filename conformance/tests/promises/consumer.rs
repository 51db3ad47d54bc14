//! A promise is judged as its consumer sees it: an export through its manifests, and a path on what the service offers.

use lookback_check::report::promises::Answer;
use lookback_findings::finding::Verdict;
use lookback_findings::words;
use lookback_mutants::objects::{Objects, edit_texts};

use crate::prelude::*;
use crate::profile::*;

const SHORT_EXPORT: &str = "export-full/never-a-later-put";
const UNKNOWN: &str = "UnknownOperationException";

fn with_files(edit: impl Fn(&mut Objects) + Send + Sync + 'static) -> Mutant {
    mutant("files", "").edits_export_files(edit)
}

fn without_object(name: &'static str) -> Mutant {
    with_files(move |objects| objects.retain(|key, _| !key.ends_with(name)))
}

fn causes(service: &Mutant, id: &str) -> Vec<String> {
    let failure = run(service, &[id], Clock::Movable).remove(0).failure;
    let findings = failure.iter().flat_map(|it| it.counted());
    findings.map(words::cause).collect()
}

fn verdict(service: &Mutant, id: &str) -> Verdict {
    run(service, &[id], Clock::Movable).remove(0).verdict
}

#[test]
fn an_export_is_broken_wherever_the_way_through_its_manifests_ends() {
    let summary = |change: fn(&str) -> String| with_files(edit_texts("manifest-summary.json", change));
    let files = |change: fn(&str) -> String| with_files(edit_texts("manifest-files.json", change));
    for (service, reason) in [
        (mutant("unnamed", "").hides("/ExportDescription/ExportManifest"), "no ExportManifest"),
        (without_object("manifest-summary.json"), "no manifest at its ExportManifest"),
        (summary(|_| "{".to_owned()), "no manifestFilesS3Key"),
        (summary(|it| it.replace("manifest-files", "files")), "no manifest at its manifestFilesS3Key"),
        (without_object("manifest-files.json"), "no manifest at its manifestFilesS3Key"),
        (files(|it| it.replace("/data/", "/")), "cannot be read"),
        (files(|_| String::new()), "lacks 1 item"),
    ] {
        let cell = cell(&row(&service, EXPORTS, Clock::Real));
        assert!(cell.starts_with("broken") && cell.contains(reason), "{cell}");
    }
}

#[test]
fn manifests_may_be_wherever_they_are_said_to_be() {
    let service = with_files(|objects| {
        edit_texts("manifest-summary.json", |it| it.replace("manifest-files", "list"))(objects);
        for (key, object) in std::mem::take(objects) {
            objects.insert(key.replace("manifest-files", "list"), object);
        }
        objects.retain(|key, _| !key.ends_with("_started"));
    });
    assert_eq!(causes(&service, SHORT_EXPORT), [""; 0]);
}

#[test]
fn the_items_of_an_export_without_manifests_are_still_compared() {
    let service = with_files(|objects| {
        objects.retain(|key, _| key.ends_with(".gz"));
        lookback_mutants::objects::edit_data_lines(|it| vec![it.replace("before", "other")])(objects);
    });
    let causes = causes(&service, SHORT_EXPORT).join("\n");
    assert!(causes.contains("full export: wrong items"), "{causes}");
    assert!(causes.contains("no manifest at its ExportManifest"), "{causes}");
}

/// A service whose tables always have point-in-time recovery, and which has no operation to change that.
fn without_switch(edit_export: fn(&mut Value)) -> Mutant {
    mutant("no-switch", "").handles(move |model, call| {
        if call.is("UpdateContinuousBackups") {
            return Reply::error(UNKNOWN, "no");
        }
        if call.is(EXPORT) {
            return model.forward(&call.edited(edit_export));
        }
        let reply = model.forward(&call);
        if call.is("CreateTable") {
            model.advance(30.0);
            let on = json!({ "PointInTimeRecoveryEnabled": true });
            let input = json!({ "TableName": call.text("TableName"), "PointInTimeRecoverySpecification": on });
            model.call("UpdateContinuousBackups", input);
        }
        reply
    })
}

#[test]
fn exports_are_judged_without_update_continuous_backups() {
    let ids = ["export-full/a-minute-on-both-sides", "export-full/only-within-the-window"];
    let runs = run(&without_switch(|_| {}), &ids, Clock::Movable);
    let verdicts = Vec::from_iter(runs.iter().map(|it| it.verdict));
    assert_eq!(verdicts, [Verdict::Pass, Verdict::Unsupported]);

    let stale = without_switch(|it| drop(it.as_object_mut().unwrap().remove("ExportTime")));
    assert_eq!(row(&stale, EXPORTS, Clock::Real).answer, Answer::Broken);
}

#[test]
fn a_refusal_that_follows_from_a_missing_call_breaks_nothing() {
    let service = mutant("never-on", "").on("UpdateContinuousBackups").rejects(UNKNOWN);
    let rows = rows(&run(&service, &[SHORT_EXPORT], Clock::Movable));
    assert_eq!(cell(&rows[EXPORTS]), "not offered: no UpdateContinuousBackups");
}

#[test]
fn a_history_gets_past_the_calls_that_only_accompany_its_path() {
    for (operations, id) in [
        ("ListBackups DeleteBackup TransactWriteItems", "survival/ordinary-history"),
        ("CreateBackup UpdateTable DescribeContinuousBackups", "pitr-restore/ordinary-history-over-weeks"),
    ] {
        let service = mutant("lacks", "").on(operations).rejects(UNKNOWN);
        assert_eq!(verdict(&service, id), Verdict::Pass, "{operations}");
    }
}

#[test]
fn a_service_without_indexes_is_judged_without_them() {
    let service = mutant("no-indexes", "").handles(|model, call| match call.has("GlobalSecondaryIndexes") {
        true => Reply::error("ValidationException", "no"),
        false => model.forward(&call),
    });
    let row = row(&service, MINUTE, Clock::Real);
    assert_eq!(cell(&row), "kept");
    assert!(row.seen.iter().any(|it| it.contains("CreateTable")), "{row:?}");
    assert!(row.left_out.iter().any(|it| it.contains("indexes")), "{row:?}");
}
