//! A finding names the step that went wrong, and its clause.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_check::report::{Report, RunInfo, TargetReport, causes, terminal};
use lookback_stored_files::expectations::Criteria;
use lookback_stored_files::expectations::standing::Rules;

use crate::mutant::Layer;
use crate::prelude::*;
use crate::{runner, trial};

/// A model whose Scans lack their first `count` items, in the tables whose names end in `suffix`.
fn loses_items(count: usize, suffix: &'static str) -> Layer {
    Layer::Model(Arc::new(move |model, call| {
        let mut reply = model.forward(&call);
        let is_hit = call.is("Scan") && call.table_name().ends_with(suffix);
        if let Some(Value::Array(items)) = reply.body.get_mut("Items").filter(|_| is_hit) {
            items.sort_by_key(Value::to_string);
            items.drain(..items.len().min(count));
        }
        reply
    }))
}

/// A model whose import has lost an item, which is then missing from the backup that is taken before the first write.
fn loses_loaded_item() -> Layer {
    let is_written = AtomicBool::new(false);
    Layer::Model(Arc::new(move |model, call| {
        let mut reply = model.forward(&call);
        let was_written = is_written.fetch_or(call.is("PutItem"), Ordering::Relaxed);
        let table = call.table_name();
        let is_hit = table.ends_with("-before") || (table.ends_with("-copy") && !was_written);
        if let Some(Value::Array(items)) = reply.body.get_mut("Items").filter(|_| is_hit) {
            items.sort_by_key(Value::to_string);
            items.pop();
        }
        reply
    }))
}

/// A model whose index `by-group` is empty, in the tables whose names end in `suffix`.
fn loses_index_entries(suffix: &'static str) -> Layer {
    mutant("", "")
        .when(move |_, call| call.text("IndexName") == "by-group" && call.table_name().ends_with(suffix))
        .sets("/Items", json!([]))
        .layer
}

/// The clause, the cause and the text of the failure of one case.
fn finding(layer: &Layer, id: &str) -> (String, String, String) {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let cases: Vec<&Case> = corpus.cases.iter().filter(|it| it.id == id).collect();
    let target = TargetReport { name: String::new(), url: None, versions: Vec::new(), movable_clock: true };
    let info = RunInfo { target, profile: String::new(), took_s: 0.0, repeat: String::new() };
    let criteria = Criteria::new(corpus, &Rules::default(), Default::default());
    let runs = runner::run(layer, &cases);
    let report = Report::of_results(corpus, &runs, &criteria, info);
    let cause = causes::of(&report.cases).remove(0).title;
    (report.cases[0].clause.clone(), cause, terminal::details_of(&report.cases[0]))
}

/// A model that ignores a member of some requests.
fn ignores(member: &'static str, is_hit: fn(&Call) -> bool) -> Layer {
    Layer::Model(Arc::new(move |model, call| match is_hit(&call) {
        true => model.forward(&call.without(member)),
        false => model.forward(&call),
    }))
}

/// A model whose descriptions of exports do not name their bucket.
fn hides_the_bucket() -> Layer {
    Layer::Model(Arc::new(|model, call| {
        let mut reply = model.forward(&call);
        reply.body.remove_at("/ExportDescription/S3Bucket");
        reply
    }))
}

/// Defects of one call, in cases that are about something else.
fn trials_of_other_calls() -> Vec<Trial> {
    let token_case = "data-backup/situation-token";
    let rows = [
        (
            "token",
            // The case first asks, by a transaction with a condition, whether tokens are offered at all.
            ignores("ClientRequestToken", |call| !call.body.to_string().contains("ConditionExpression")),
            token_case,
            "ITEM-019",
            "TransactWriteItems ignores its ClientRequestToken",
        ),
        (
            "condition",
            ignores("ConditionExpression", |call| call.is("PutItem")),
            token_case,
            "ITEM-014",
            "PutItem succeeds, but has to fail its condition",
        ),
        (
            "earlier-restore",
            Layer::Model(Arc::new(|model, call| match call.is(RESTORE_TO_TIME) {
                true => model.forward(&call.without("RestoreDateTime").with("UseLatestRestorableTime", true)),
                false => model.forward(&call),
            })),
            "pitr-restore/backup-of-a-restored-table",
            "PITR-RESTORE-011",
            "point in time: wrong items",
        ),
        (
            "restore-of-a-changed-import",
            Layer::Model(Arc::new(|model, call| match call.is(RESTORE_TO_TIME) {
                true => model.forward(&call.without("RestoreDateTime").with("UseLatestRestorableTime", true)),
                false => model.forward(&call),
            })),
            "data-chain/after-an-import-documents",
            "PITR-RESTORE-011",
            "point in time: wrong items",
        ),
        (
            "import-that-is-changed-later",
            loses_loaded_item(),
            "data-chain/after-an-import-documents",
            "IMPORT-016",
            "import: wrong items",
        ),
        (
            "unreadable-index",
            Layer::Model(Arc::new(|model, call| match call.is("Scan") && call.has("IndexName") {
                true => model.forward(&call.with("Limit", 0)),
                false => model.forward(&call),
            })),
            "data-backup/restores-numbers",
            "ITEM-024",
            "live table: a valid Scan of an index is rejected with HTTP 400 ValidationException",
        ),
        (
            "bucket",
            hides_the_bucket(),
            "data-export/json-numbers",
            "EXPORT-API-008",
            "DescribeExport lacks /ExportDescription/S3Bucket",
        ),
    ];
    Vec::from_iter(rows.map(|(name, layer, id, clause, cause)| {
        trial(format!("blame-{name}"), move || {
            let (found_clause, found_cause, text) = finding(&layer, id);
            assert_eq!((&*found_clause, &*found_cause), (clause, cause), "{text}");
            let operation = match cause.contains(':') {
                true => "Scan",
                false => cause.split(' ').next().unwrap(),
            };
            assert!(text.contains(&format!("request   {operation} {{")), "{text}");
        })
    }))
}

/// A service that deletes items which expired long ago is found out by a case that waits for its timer, and by no
/// other.
fn the_timer_decides_nothing() {
    let reaps_too_much = Layer::Model(Arc::new(|model, call| {
        let mut reply = model.forward(&call);
        if let Some(Value::Array(items)) = reply.body.get_mut("Items") {
            items.retain(|item| item["expires_s"]["N"] != "0");
        }
        reply
    }));
    let corpus = lookback_case_format::corpus::shared().unwrap();
    for (name, fails) in [("a-minute-after-re-creation", false), ("after-expiry", true)] {
        let id = format!("data-chain/{name}-numbers");
        let case = corpus.cases.iter().find(|it| it.id == id).unwrap();
        let run = runner::run(&reaps_too_much, &[case]).remove(0);
        assert_eq!(run.failure.is_some(), fails, "{run:#?}");
    }
}

pub fn trials() -> Vec<Trial> {
    let (live, chain) = ("live table: wrong items", "data-chain/a-minute-after-a-backup-numbers");
    let rows = [
        ("source", "", "data-backup/restores-twice-numbers", "ITEM-024", live),
        ("deleted-source", "", "data-system-backup/holds-the-last-writes-numbers", "ITEM-024", live),
        ("listed-items", "", "restore/all-items", "ITEM-024", live),
        ("point-in-time", "-latest", chain, "PITR-RESTORE-011", "point in time: wrong items"),
        ("backup", "-backup", chain, "BACKUP-CREATE-008", "backup: wrong items"),
    ];
    // Where no item comes back, a new live table gets only one batch of them, unless it returns none either.
    let empty_tables = [("import", "-copy", "import: wrong items"), ("live-table", "", live)];
    let empty_tables = empty_tables.map(|(name, suffix, cause)| {
        trial(format!("blame-empty-{name}"), move || {
            let id = "data-import/complete-from-json-bytes";
            let (_, found_cause, text) = finding(&loses_items(usize::MAX, suffix), id);
            assert_eq!(found_cause, cause, "{text}");
        })
    });
    // The control repeats only the reads that differed.
    let wrong_indexes = [("backup", "-copy", "backup: "), ("live-table", "", "live table: ")];
    let wrong_indexes = wrong_indexes.map(|(name, suffix, cause)| {
        trial(format!("blame-index-of-{name}"), move || {
            let (_, found_cause, text) = finding(&loses_index_entries(suffix), "data-backup/restores-numbers");
            assert!(found_cause.starts_with(cause) && text.contains("by-group"), "{found_cause}\n{text}");
        })
    });
    let rows = rows.map(|(name, suffix, id, clause, cause)| {
        trial(format!("blame-{name}"), move || {
            let (found_clause, found_cause, text) = finding(&loses_items(1, suffix), id);
            assert_eq!((&*found_clause, &*found_cause), (clause, cause), "{text}");
            assert!(text.contains("request   Scan {"), "{text}");
        })
    });
    rows.into_iter()
        .chain(empty_tables)
        .chain(wrong_indexes)
        .chain(trials_of_other_calls())
        .chain([trial("blame-no-timer-in-a-case-that-does-not-wait", the_timer_decides_nothing)])
        .collect()
}
