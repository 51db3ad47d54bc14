//! The reference model with one injected defect or legal but unusual behaviour.

use lookback_reference::{Answer, Service};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// A restored table lacks an item.
    ItemLost,
    /// A restored table holds a value that was never written.
    ValueInvented,
    /// A point-in-time restore uses a time ten seconds too early.
    RestoreTooEarly,
    /// Every fifth PutItem without a condition or ReturnValues is acknowledged but not applied.
    WriteLost,
    /// A backup reports a creation time ten minutes too early.
    WrongBackupTime,
    /// CreateBackup is not implemented, which is legal.
    NoBackups,
    /// No restore finds its backup.
    BackupsVanish,
    /// SYSTEM backups are not listed.
    SystemBackupsHidden,
    /// The first restore gets HTTP 500, which is legal.
    RestoresFlaky,
    /// Every page of a Scan ends with the same cursor.
    CursorRepeated,
    /// CreateBackup fails with control characters in the name of its error.
    ControlCharactersInError,
    /// A restore drops everything but lower-case ASCII letters and digits from text keys.
    KeysSanitised,
    /// An export in Ion shows the table five minutes after the requested time.
    IonTooLate,
    /// Every export is written in JSON.
    IonIgnored,
    /// Ion is reported as unsupported, which is legal.
    IonUnsupported,
    /// Point-in-time recovery is rejected with a non-standard error.
    PitrDeclined,
    /// Every restore to a point in time is denied.
    PitrRestoresDenied,
    /// A restored table has no secondary indexes.
    IndexesLost,
    /// A restored index lists its key attributes in reverse order, which is legal.
    IndexKeysReversed,
    /// The records of incremental exports have no old images, although those were requested by default.
    OldImagesLost,
    /// A COMPLETED export does not name its manifest.
    ManifestUnnamed,
    /// The indexes of a restored table cannot be read.
    IndexesUnreadable,
    /// Both ends of the recovery window are always the present.
    WindowNeverOpens,
    /// A table lacks an item if the last restore to a point in time named its time.
    NamedTimeLosesItem,
}

pub fn backend(model: Service, defect: Defect) -> ModifiedBackend {
    let mut trigger_count = 0;
    ModifiedBackend::new(model, move |call| answer(call, defect, &mut trigger_count))
}

/// `trigger_count`: for `WriteLost`, the number of eligible puts so far; for `RestoresFlaky`, 1 once the first restore
/// has failed; for `NamedTimeLosesItem`, 1 after a restore that named its time.
fn answer(mut call: Call<'_>, defect: Defect, trigger_count: &mut u64) -> Answer {
    let (operation, input) = (call.operation, &mut call.input);
    let is_restored_table = input["TableName"].as_str().is_some_and(|name| name.ends_with("-restored"));
    let is_ion = input["ExportFormat"] == "ION";
    match (defect, operation) {
        (Defect::PitrDeclined, "UpdateContinuousBackups") => {
            return error_response(400, "NotInThisEditionException");
        }
        (Defect::PitrRestoresDenied, "RestoreTableToPointInTime") => {
            return error_response(400, "AccessDeniedException");
        }
        (Defect::IonUnsupported, _) if is_ion => {
            return error_response(400, "UnsupportedOperationException");
        }
        (Defect::IonIgnored, _) if is_ion => {
            input["ExportFormat"] = "DYNAMODB_JSON".into();
            return call.forward_input();
        }
        (Defect::IonTooLate, _) if is_ion => {
            if let Some(time_s) = input["ExportTime"].as_f64() {
                input["ExportTime"] = (time_s + 300.0).into();
                let mut answer = call.forward_input();
                edit_response(&mut answer, |output| output["ExportDescription"]["ExportTime"] = time_s.into());
                return answer;
            }
        }
        (Defect::OldImagesLost, _) if input["ExportType"] == "INCREMENTAL_EXPORT" => {
            input["IncrementalExportSpecification"]["ExportViewType"] = "NEW_IMAGE".into();
            return call.forward_input();
        }
        (Defect::IndexesUnreadable, "Scan") if is_restored_table && input["IndexName"].is_string() => {
            return error_response(400, "ValidationException");
        }
        (Defect::NoBackups, "CreateBackup") => {
            return error_response(400, "UnknownOperationException");
        }
        (Defect::ControlCharactersInError, "CreateBackup") => {
            return error_response(400, "Odd\u{1b}[31m\u{fffe}\n::warning::x");
        }
        (Defect::BackupsVanish, "RestoreTableFromBackup") => {
            return error_response(400, "BackupNotFoundException");
        }
        (Defect::RestoresFlaky, "RestoreTableFromBackup") if *trigger_count == 0 => {
            *trigger_count = 1;
            return error_response(500, "InternalServerError");
        }
        (Defect::RestoreTooEarly, "RestoreTableToPointInTime") => {
            if let Some(time_s) = input["RestoreDateTime"].as_f64() {
                input["RestoreDateTime"] = (time_s - 10.0).into();
                let mut answer = call.forward_input();
                edit_response(&mut answer, |output| {
                    output["TableDescription"]["RestoreSummary"]["RestoreDateTime"] = time_s.into();
                });
                return answer;
            }
        }
        (Defect::NamedTimeLosesItem, "RestoreTableToPointInTime") => {
            *trigger_count = input.get("RestoreDateTime").is_some().into();
        }
        (Defect::NamedTimeLosesItem, "Scan")
            if *trigger_count == 1 && input["TableName"].as_str().is_some_and(|it| it.ends_with("-past")) =>
        {
            let mut answer = call.forward();
            edit_response(&mut answer, |output| {
                output["Items"].as_array_mut().and_then(Vec::pop);
            });
            return answer;
        }
        (Defect::WriteLost, "PutItem")
            if input.get("ConditionExpression").is_none() && input.get("ReturnValues").is_none() =>
        {
            *trigger_count += 1;
            if trigger_count.is_multiple_of(5) {
                return response(200, &json!({}));
            }
        }
        _ => {}
    }
    let now_s = call.now_us / 1_000_000;
    let mut answer = call.forward();
    match (defect, operation) {
        (Defect::WindowNeverOpens, "DescribeContinuousBackups") => edit_response(&mut answer, |output| {
            for end in ["Earliest", "Latest"] {
                let pointer =
                    format!("/ContinuousBackupsDescription/PointInTimeRecoveryDescription/{end}RestorableDateTime");
                if let Some(time) = output.pointer_mut(&pointer) {
                    *time = now_s.into();
                }
            }
        }),
        (Defect::KeysSanitised, "Scan") if is_restored_table => edit_response(&mut answer, |output| {
            for item in output["Items"].as_array_mut().unwrap() {
                if let Some(Value::String(key)) = item.pointer_mut("/pk/S") {
                    key.retain(|character| matches!(character, 'a'..='z' | '0'..='9'));
                }
            }
        }),
        (Defect::IndexesLost, "DescribeTable") if is_restored_table => edit_response(&mut answer, |output| {
            let table = output["Table"].as_object_mut().unwrap();
            table.retain(|member, _| !member.ends_with("SecondaryIndexes"));
        }),
        (Defect::IndexKeysReversed, "DescribeTable") if is_restored_table => edit_response(&mut answer, |output| {
            if let Some(keys) = output.pointer_mut("/Table/LocalSecondaryIndexes/0/KeySchema") {
                keys.as_array_mut().unwrap().reverse();
            }
        }),
        (Defect::ItemLost, "Scan") if is_restored_table => edit_response(&mut answer, |output| {
            output["Items"].as_array_mut().and_then(Vec::pop);
        }),
        (Defect::ValueInvented, "Scan") if is_restored_table => edit_response(&mut answer, |output| {
            if let Some(item) = output["Items"].get_mut(0) {
                item["v"] = json!({ "S": "never written" });
            }
        }),
        (Defect::SystemBackupsHidden, "ListBackups") => edit_response(&mut answer, |output| {
            output["BackupSummaries"].as_array_mut().unwrap().retain(|it| it["BackupType"] != "SYSTEM");
        }),
        (Defect::ManifestUnnamed, "DescribeExport") => edit_response(&mut answer, |output| {
            output["ExportDescription"]["ExportManifest"].take();
        }),
        (Defect::CursorRepeated, "Scan") => edit_response(&mut answer, |output| {
            output["LastEvaluatedKey"] = json!({ "pk": { "S": "k0" } });
        }),
        (Defect::WrongBackupTime, "CreateBackup") => edit_response(&mut answer, |output| {
            let created = &mut output["BackupDetails"]["BackupCreationDateTime"];
            if let Some(time_s) = created.as_f64() {
                *created = (time_s - 600.0).into();
            }
        }),
        _ => {}
    }
    answer
}

fn error_response(status: u16, name: &str) -> Answer {
    response(status, &json!({ "__type": format!("com.amazon.coral.service#{name}") }))
}

/// Changes the JSON body of a successful response. Errors are left alone.
fn edit_response(answer: &mut Answer, change: impl FnOnce(&mut Value)) {
    if answer.status == 200 {
        let mut output: Value = serde_json::from_slice(&answer.body).unwrap();
        change(&mut output);
        answer.body = output.to_string().into_bytes();
    }
}
