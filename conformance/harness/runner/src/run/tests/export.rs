//! An export step that only rules items out must still be able to read the export.

use lookback_case_format::case::load;
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use serde_json::{Value, json};

use crate::run::{CaseResult, Options, Verdict, judge_case};

/// Exports a table of one item, runs `damage` on the files, and checks that the export lacks another item.
async fn check_absence_after(damage: &[Value]) -> CaseResult {
    let export = [
        json!({ "call": "UpdateContinuousBackups", "in": {
            "TableName": "${t}", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } } }),
        json!({ "wait_s": 600, "why": "the item is inside the recovery window" }),
        json!({ "call": "ExportTableToPointInTime", "in": { "TableArn": "${t.arn}", "S3Bucket": "${files}" },
            "bind": { "arn": "/ExportDescription/ExportArn" } }),
        json!({ "export": "${arn}", "bind": { "data_key": "/data/0/key", "folder": "/folder" } }),
    ];
    let check = json!({ "export": "${arn}", "lack": [{ "pk": { "S": "late" } }] });
    let case = json!({
        "title": "An export lacks an item", "clauses": ["EXPORT-FULL-009"], "buckets": ["files"],
        "tables": { "t": { "items": [{ "pk": { "S": "a" } }] } },
        "steps": Vec::from_iter(export.iter().chain(damage).chain([&check])),
    });
    let case = load::parse("test/export", "export.json", &case.to_string()).unwrap();
    let model = Model::new(Default::default());
    judge_case(&model, &case, 0, &Options::new()).await.unwrap()
}

fn overwrite(key: &str, text: &str) -> Value {
    json!({ "put": key, "bucket": "${files}", "text": text })
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_export_does_not_prove_that_an_item_is_absent() {
    for (damage, got) in [
        (overwrite("${data_key}", "not gzip"), "cannot be parsed"),
        (overwrite("${folder}manifest-files.json", "not JSON"), "a file manifest that cannot be read"),
    ] {
        let failure = check_absence_after(&[damage]).await.failure.unwrap();
        assert!(lookback_findings::words::summary(&failure).contains(got), "{failure:?}");
        assert_eq!(failure.tier(), Tier::Data);
    }
}

#[tokio::test(start_paused = true)]
async fn a_readable_or_explicitly_empty_export_proves_it() {
    let empty_manifest = overwrite("${folder}manifest-files.json", "\n");
    for damage in [&[][..], &[empty_manifest]] {
        let run = check_absence_after(damage).await;
        assert_eq!(run.verdict, Verdict::Pass, "{run:?}");
    }
}
