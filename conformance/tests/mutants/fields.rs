//! Defects in what a recovery says about itself. `explore` has to name the field, and make an ordinary check of it.

use std::collections::BTreeSet;
use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_case_format::case::{Case, load};
use lookback_case_format::program::Program;
use lookback_client::Target;
use lookback_findings::finding::{Finding, Findings};
use lookback_generator::ProgramPlan;
use lookback_in_process::model::Model as ModelTarget;
use lookback_mutants::objects::{edit_data_lines, edit_texts};
use lookback_reference::{Choices, Settings};
use lookback_reproduce::{Limits, NotReproduced, TrackedFailure, reproduce, with_check};
use lookback_runner::run::{CaseResult, Options, Policy, Verdict, judge_program};

use crate::hooks::modified_target::ModifiedTarget;
use crate::model::unmodified;
use crate::mutant::{Layer, MutantBuilder};
use crate::prelude::*;
use crate::programs::case_of;
use crate::{runner, trial};

const ID: &str = "recovery/0";

/// Every kind of recovery once. The table changes after its backup.
fn program() -> Case {
    let (table, gap) = ("${case}-t", json!({ "wait_s": 1000 }));
    let call = |operation, input| json!({ "call": operation, "in": input });
    let bound = |operation, input, name: &str, at| json!({ "call": operation, "in": input, "bind": { name: at } });
    let put = |key, value| {
        call("PutItem", json!({ "TableName": table, "Item": { "pk": { "S": key }, "v": { "S": value } } }))
    };
    let active = |name| json!({ "table": name, "becomes": "ACTIVE" });
    let capacity = |units| json!({ "ReadCapacityUnits": units, "WriteCapacityUnits": units + 1 });
    let keys = json!([{ "AttributeName": "pk", "KeyType": "HASH" }]);
    let definition = |name| json!({ "TableName": name, "KeySchema": keys, "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }], "ProvisionedThroughput": capacity(5) });
    let mut indexed = definition(table);
    indexed["GlobalSecondaryIndexes"] = json!([{ "IndexName": "index", "KeySchema": keys, "Projection": { "ProjectionType": "KEYS_ONLY" }, "ProvisionedThroughput": capacity(2) }]);
    let export = |name, mut input: Value| {
        (input["TableArn"], input["S3Bucket"], input["S3Prefix"]) = ("${arn}".into(), "${files}".into(), "out".into());
        bound("ExportTableToPointInTime", input, name, "/ExportDescription/ExportArn")
    };
    let describe_backup = call("DescribeBackup", json!({ "BackupArn": "${backup}" }));
    let line = json!({ "Item": { "pk": { "S": "a" } } });
    let import = json!({ "ClientToken": "${case}-token", "InputFormat": "DYNAMODB_JSON", "S3BucketSource": { "S3Bucket": "${files}", "S3KeyPrefix": "in/" }, "TableCreationParameters": definition("${case}-imported") });
    let steps = [
        bound("CreateTable", indexed, "arn", "/TableDescription/TableArn"),
        active(table),
        gap.clone(),
        call(
            "UpdateContinuousBackups",
            json!({ "TableName": table, "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": 7 } }),
        ),
        bound(
            "CreateBackup",
            json!({ "TableName": table, "BackupName": "nightly" }),
            "backup",
            "/BackupDetails/BackupArn",
        ),
        gap.clone(),
        describe_backup.clone(),
        call("UpdateTable", json!({ "TableName": table, "ProvisionedThroughput": capacity(8) })),
        gap.clone(),
        json!({ "let": { "from": "${now}" } }),
        put("a", "first"),
        gap.clone(),
        put("a", "last"),
        gap.clone(),
        json!({ "let": { "to": "${now}" } }),
        gap.clone(),
        describe_backup,
        call("DescribeContinuousBackups", json!({ "TableName": table })),
        call("RestoreTableFromBackup", json!({ "BackupArn": "${backup}", "TargetTableName": "${case}-copy" })),
        active("${case}-copy"),
        call(
            "RestoreTableToPointInTime",
            json!({ "SourceTableName": table, "RestoreDateTime": "${to}", "TargetTableName": "${case}-past" }),
        ),
        active("${case}-past"),
        export("full", json!({ "ExportTime": "${to}" })),
        json!({ "export": "${full}" }),
        export(
            "changes",
            json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": { "ExportFromTime": "${from}", "ExportToTime": "${to}" } }),
        ),
        json!({ "export": "${changes}" }),
        json!({ "put": "in/items", "bucket": "${files}", "lines": [line, line] }),
        bound("ImportTable", import, "import", "/ImportTableDescription/ImportArn"),
        json!({ "call": "DescribeImport", "in": { "ImportArn": "${import}" }, "until": { "body": { "ImportTableDescription": { "ImportStatus": "COMPLETED" } } }, "within_s": 3600 }),
        active("${case}-imported"),
        gap.clone(),
        call("ListExports", json!({ "TableArn": "${arn}" })),
        call("ListImports", json!({})),
        call("ListImports", json!({ "TableArn": "${arn}" })),
        json!({ "wait_s": 86_400 }),
        bound("CreateBackup", json!({ "TableName": table, "BackupName": "late" }), "late", "/BackupDetails/BackupArn"),
        gap.clone(),
        call("DescribeBackup", json!({ "BackupArn": "${late}" })),
        call("DeleteTable", json!({ "TableName": table })),
        gap,
        call("ListBackups", json!({ "TableName": table, "BackupType": "ALL" })),
        call("ListBackups", json!({ "TableName": table, "Limit": 1 })),
        call("DeleteBackup", json!({ "BackupArn": "${backup}" })),
        bound(
            "ListBackups",
            json!({ "TableName": table, "BackupType": "SYSTEM" }),
            "system",
            "/BackupSummaries/0/BackupArn",
        ),
        // The table's recovery period is over, so the SYSTEM backup may be gone.
        json!({ "wait_s": 8 * 86_400 }),
        json!({ "call": "DescribeBackup", "in": { "BackupArn": "${system}" }, "observe": true }),
        call("ListBackups", json!({ "TableName": table, "BackupType": "ALL" })),
    ];
    let file = json!({ "title": "Recoveries", "buckets": ["files"], "steps": Vec::from(steps) });
    load::parse(ID, ID, &file.to_string()).unwrap()
}

fn on(operations: &'static str) -> MutantBuilder {
    mutant("", "").on(operations)
}

fn is_of_system_backup(call: &Call) -> bool {
    call.backup_arn().ends_with("-00000000")
}

/// Adds to every number of this name.
fn shifts(operations: &'static str, name: &'static str, by: f64) -> Mutant {
    on(operations).edits_response_objects(move |object| {
        if let Some(value) = object.get(name).and_then(Value::as_f64) {
            object[name] = (value + by).into();
        }
    })
}

fn in_summary(edit: fn(&mut Value)) -> Mutant {
    mutant("", "").edits_export_files(move |objects| {
        edit_texts("manifest-summary.json", move |text| {
            let mut summary = text.parse().unwrap();
            edit(&mut summary);
            summary.to_string()
        })(objects)
    })
}

fn shifts_writes(by_s: i64) -> Mutant {
    mutant("", "").edits_export_files(edit_data_lines(move |line| {
        let mut record: Value = line.parse().unwrap();
        if let Some(time) = record.pointer_mut("/Metadata/WriteTimestampMicros/N") {
            *time = (time.as_str().unwrap().parse::<i64>().unwrap() + by_s * 1_000_000).to_string().into();
        }
        vec![record.to_string()]
    }))
}

/// Only the expiry that the service has reported shows this defect. A literal test would fail a service that lawfully
/// reports and keeps the recovery period, so none is written.
const ENDS_BEFORE_ITS_EXPIRY: &str = "DescribeBackup rejects an ARN that it has described before";

/// Each defect with the title of its finding.
fn defects() -> Vec<(Mutant, &'static str)> {
    let from_live_table = |field: &'static str, live: &'static str| {
        let of_user = on("DescribeBackup").when(|_, call| !is_of_system_backup(call));
        of_user.edits_response(move |model, _, body| {
            let source = &mut body["BackupDescription"]["SourceTableDetails"];
            let table = model.describe_table(source["TableName"].clone());
            *source.pointer_mut(field).unwrap() = match live {
                "" => model.items(table["TableName"].as_str().unwrap()).len().into(),
                _ => table.pointer(live).unwrap().clone(),
            };
        })
    };
    let keeps_id = on("RestoreTableToPointInTime DescribeTable").edits_response(|model, call, body| {
        if call.has("TargetTableName") {
            body["TableDescription"]["TableId"] = model.describe_table(call.text("SourceTableName"))["TableId"].clone();
        }
    });
    let units = "/ProvisionedThroughput/ReadCapacityUnits";
    let keeps_summary = on("RestoreTableFromBackup DescribeTable").edits_response(move |model, call, body| match body
        .pointer("/TableDescription/RestoreSummary")
    {
        Some(summary) => model.remember(call.text("TargetTableName"), summary.clone()),
        None if model.recall(call.table_name()).is_object() => {
            body["Table"]["RestoreSummary"] = model.recall(call.table_name())
        }
        None => {}
    });
    vec![
        (on("DescribeBackup DeleteBackup").sets_each("ItemCount", 0), "DescribeBackup has a wrong ItemCount"),
        (on("DescribeBackup DeleteBackup").sets_each("ItemCount", 2), "DescribeBackup has a wrong ItemCount"),
        (on("ListBackups").ignores("Limit"), "ListBackups has too many BackupSummaries"),
        (from_live_table(units, units), "DescribeBackup has a wrong ProvisionedThroughput/ReadCapacityUnits"),
        (from_live_table("/ItemCount", ""), "DescribeBackup has a wrong ItemCount"),
        (
            on("DescribeBackup").sets_each("ProjectionType", "ALL"),
            "DescribeBackup has a wrong GlobalSecondaryIndexes/Projection/ProjectionType",
        ),
        (
            on("DescribeBackup").hides("/BackupDescription/SourceTableFeatureDetails"),
            "DescribeBackup lacks SourceTableFeatureDetails",
        ),
        (shifts("CreateBackup", "BackupCreationDateTime", -1000.0), "CreateBackup has a wrong BackupCreationDateTime"),
        (shifts("DescribeBackup", "TableCreationDateTime", 1000.0), "DescribeBackup has a wrong TableCreationDateTime"),
        (on("DeleteBackup").sets_each("BackupStatus", "AVAILABLE"), "DeleteBackup has a wrong BackupStatus"),
        (
            on("ListBackups").sets_each("BackupStatus", "CREATING"),
            "ListBackups has a wrong BackupSummaries/BackupStatus",
        ),
        (
            shifts("ListBackups", "BackupExpiryDateTime", -86_400.0),
            "ListBackups has a wrong BackupSummaries/BackupExpiryDateTime",
        ),
        (on("ListBackups").treats_as("BackupType", "ALL", "SYSTEM"), "ListBackups lacks an entry in BackupSummaries"),
        (
            on("DescribeContinuousBackups").sets_each("RecoveryPeriodInDays", 35),
            "DescribeContinuousBackups has a wrong PointInTimeRecoveryDescription/RecoveryPeriodInDays",
        ),
        (
            shifts("DescribeContinuousBackups", "EarliestRestorableDateTime", 200.0),
            "DescribeContinuousBackups has a wrong PointInTimeRecoveryDescription/EarliestRestorableDateTime",
        ),
        (
            shifts("RestoreTableFromBackup", "RestoreDateTime", 30.0),
            "RestoreTableFromBackup has a wrong RestoreSummary/RestoreDateTime",
        ),
        (
            shifts("RestoreTableToPointInTime", "RestoreDateTime", 30.0),
            "RestoreTableToPointInTime has a wrong RestoreSummary/RestoreDateTime",
        ),
        (
            on("RestoreTableFromBackup")
                .sets_each("SourceTableArn", "arn:aws:dynamodb:us-east-1:111122223333:table/other"),
            "RestoreTableFromBackup has a wrong RestoreSummary/SourceTableArn",
        ),
        (keeps_id, "RestoreTableToPointInTime has a wrong TableId"),
        (keeps_summary, "DescribeTable of a restored table has a wrong RestoreSummary/RestoreInProgress"),
        (on("DescribeExport").sets_each("ExportFormat", "ION"), "DescribeExport has a wrong ExportFormat"),
        (on("DescribeExport").sets_each("ItemCount", 7), "DescribeExport has a wrong ItemCount"),
        (
            on("DescribeExport").replaces_in_response("manifest-summary", "manifest-files"),
            "DescribeExport has a wrong ExportManifest",
        ),
        (
            on("DescribeExport").sets("/ExportDescription/FailureCode", "None"),
            "DescribeExport has an extra FailureCode",
        ),
        (shifts("DescribeExport", "EndTime", 3600.0), "DescribeExport has a wrong EndTime"),
        (
            on("ListExports").sets_each("ExportType", "FULL_EXPORT"),
            "ListExports has a wrong ExportSummaries/ExportType",
        ),
        (on("DescribeImport").sets_each("ImportedItemCount", 1), "DescribeImport has a wrong ImportedItemCount"),
        (on("ListImports").ignores("TableArn"), "ListImports has an extra entry in ImportSummaryList"),
        (in_summary(|it| it["itemCount"] = 0.into()), "manifest-summary.json has a wrong itemCount"),
        (in_summary(|it| it["tableArn"] = it["exportArn"].clone()), "manifest-summary.json has a wrong tableArn"),
        (
            in_summary(|it| {
                if it.get("exportTime").is_some() {
                    it["exportTime"] = it["startTime"].clone()
                }
            }),
            "manifest-summary.json has a wrong exportTime",
        ),
        (
            mutant("", "").edits_export_files(edit_texts("manifest-files.json", |it| {
                it.replace("\"itemCount\":1", "\"itemCount\":2")
            })),
            "manifest-files.json has a wrong itemCount",
        ),
        // The time of the first write, and the end of the period.
        (shifts_writes(-1000), "a record of an incremental export has a wrong Metadata/WriteTimestampMicros"),
        (shifts_writes(1000), "a record of an incremental export has a wrong Metadata/WriteTimestampMicros"),
        // The SYSTEM backup has reported 35 days, and ends with the recovery period.
        (
            on("DescribeBackup").when(|_, call| is_of_system_backup(call)).rejects("BackupNotFoundException"),
            ENDS_BEFORE_ITS_EXPIRY,
        ),
    ]
}

fn target_of(defect: &Mutant) -> Arc<dyn Target> {
    match &defect.layer {
        Layer::Model(behaviour) => runner::model(behaviour),
        Layer::ExportFiles(edit) => {
            let mut target = ModifiedTarget::new(runner::model(&unmodified()));
            target.edit_objects = Some(edit.clone());
            Arc::new(target)
        }
        _ => panic!("no defect of a response or a file"),
    }
}

async fn judge(target: Arc<dyn Target>, mut case: Program) -> CaseResult {
    // As in `explore`, the cases that the shrinker tries are not compared.
    case.compares_fields = case.id == ID;
    let options = Options { policy: Policy { compares_fields: true, ..Policy::default() }, ..Options::new() };
    Box::pin(judge_program(&*target, &case, 0, &options)).await.unwrap()
}

/// The first finding of each wrong field.
fn wrong_fields(result: &CaseResult) -> Vec<(&str, &Finding)> {
    assert_eq!(result.verdict, Verdict::Pass, "{:?} {:?}", result.reason, result.failure);
    let mut topics = BTreeSet::new();
    let all = result.check_log.further_findings.iter();
    let first = all.filter_map(|it| Some((it.assertion.as_ref()?, it))).filter(|it| topics.insert(&it.0.topic));
    first.map(|(assertion, it)| (&*assertion.title, it)).collect()
}

async fn is_found_and_checked(defect: Mutant, title: &str) {
    let case = program();
    let result = judge(target_of(&defect), case.program().clone()).await;
    let mut found = wrong_fields(&result);
    // An edit of a file leaves its checksum behind.
    let is_of_files = matches!(defect.layer, Layer::ExportFiles(_));
    found.retain(|it| !(is_of_files && (it.0.ends_with("its MD5") || it.0.ends_with("md5Checksum"))));
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.0)), [title]);
    let failure = TrackedFailure::all_of(&Findings(vec![found[0].1.clone()])).remove(0);
    let (program, failure) = with_check(case.program(), &failure).unwrap();
    let mut file = program.file();
    file["title"] = title.into();
    let case = load::parse("saved/case", "saved/case", &file.to_string()).unwrap();
    assert_eq!(judge(target_of(&defect), case.program().clone()).await.verdict, Verdict::Fail);
    let limits = Limits {
        tries_max: std::env::var("LOOKBACK_SHRINK").map_or(0, |it| it.parse().unwrap()),
        has_movable_clock: true,
        has_forced_clock: false,
        stops: &|| false,
        progress: &|_, _| {},
    };
    let service = |case| async { Some(judge(target_of(&defect), case).await) };
    let test = Box::pin(reproduce(&case, &failure, limits, service)).await;
    if title == ENDS_BEFORE_ITS_EXPIRY {
        return assert_eq!(test.err(), Some(NotReproduced::ByModel));
    }
    let test = test.unwrap();
    if limits.tries_max > 0 {
        println!("{}\n{}", test.title(), test.outline());
    }
    assert!(test.title().starts_with(title), "{}", test.title());
}

/// Nothing is reported of a service that is slow, late and approximate wherever it may be.
async fn any_legal_service_passes() {
    let drawn = case_of(&ProgramPlan::new(7, 1, true).script(), ID);
    let calls = drawn.source().to_string();
    for operation in ["DescribeContinuousBackups", "ListExports", "ListImports"] {
        assert!(calls.contains(operation), "{operation}");
    }
    let rows = [
        (Choices::exact(), program()),
        (Choices { keeps_system_backups_35_days: true, ..Choices::exact() }, program()),
        (Choices::typical(), drawn.clone()),
        (Choices::adversarial(1), drawn),
    ];
    for (choices, case) in rows {
        let settings = Settings { choices, ..Settings::default() };
        let result = judge(Arc::new(ModelTarget::new(settings)), case.program().clone()).await;
        assert_eq!(wrong_fields(&result), []);
    }
}

/// An emulator may finish its jobs at once, round its times, and spell out defaults.
async fn an_unusual_service_passes() {
    let unusual = mutant("", "").edits_response(|_, call, body| {
        body.for_each_object(&|it: &mut Value| {
            let times = it.as_object_mut().unwrap().iter_mut().filter(|it| it.0.ends_with("Time"));
            times.for_each(|(_, it)| *it = it.as_f64().unwrap().floor().into());
        });
        if call.is("CreateBackup") {
            body["BackupDetails"]["BackupStatus"] = "AVAILABLE".into();
        }
        if let Some(features) = body.pointer_mut("/BackupDescription/SourceTableFeatureDetails") {
            features["LocalSecondaryIndexes"] = json!([]);
            features["StreamDescription"] = json!({ "StreamEnabled": false });
            features["TimeToLiveDescription"] = json!({ "TimeToLiveStatus": "DISABLED" });
        }
    });
    assert_eq!(wrong_fields(&judge(target_of(&unusual), program().program().clone()).await), []);
}

/// No record says how soon a backup has new settings, what invalid CSV counts as, or that a manifest ends with its
/// export.
async fn what_has_no_evidence_passes() {
    let mut source = program().source().into_owned();
    let steps = source["steps"].as_array_mut().unwrap();
    let update = steps.iter().position(|it| it["call"] == "UpdateTable").unwrap();
    let backup = json!({ "call": "CreateBackup", "in": { "TableName": "${case}-t", "BackupName": "early" }, "bind": { "early": "/BackupDetails/BackupArn" } });
    let describe = json!({ "call": "DescribeBackup", "in": { "BackupArn": "${early}" } });
    steps.splice(update + 1..=update, [json!({ "wait_s": 5 }), backup, json!({ "wait_s": 5 }), describe]);
    let text = source.to_string().replace("DYNAMODB_JSON", "CSV").replace("COMPLETED", "FAILED");
    let case = load::parse(ID, ID, &text).unwrap();
    let lagging = mutant("", "").edits_response(|_, _, body| {
        if body["BackupDescription"]["BackupDetails"]["BackupName"] == "early" {
            body.put("/BackupDescription/SourceTableDetails/ProvisionedThroughput/ReadCapacityUnits", 5);
        }
        if body["ImportTableDescription"]["ImportStatus"] == "FAILED" {
            body.put("/ImportTableDescription/ErrorCount", 9);
        }
        if let Some(end_s) = body.number("/ExportDescription/EndTime") {
            body.put("/ExportDescription/EndTime", end_s + 2.0);
        }
    });
    let result = judge(target_of(&lagging), case.program().clone()).await;
    assert_eq!(wrong_fields(&result), []);
}

pub fn trials() -> Vec<Trial> {
    let trials = defects().into_iter().enumerate().map(|(number, (defect, title))| {
        let field = title.rsplit([' ', '/']).next().unwrap();
        trial(format!("fields-{number:02}-{field}"), move || {
            runner::runtime().block_on(is_found_and_checked(defect, title))
        })
    });
    let passing = [
        trial("fields-legal", || runner::runtime().block_on(any_legal_service_passes())),
        trial("fields-without-evidence", || runner::runtime().block_on(what_has_no_evidence_passes())),
        trial("fields-unusual", || runner::runtime().block_on(an_unusual_service_passes())),
    ];
    trials.chain(passing).collect()
}
