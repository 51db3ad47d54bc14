//! The records about backups, restores, exports and imports.

use lookback_reference::Throttling;
use serde_json::{Value, json};

use super::{Application, Call, Memory, NO_CHANGE, Reply};

fn restore() -> Value {
    json!(["RestoreTableFromBackup", { "BackupArn": "${backup}", "TargetTableName": "copy" }])
}

fn describe_copy() -> Value {
    json!(["DescribeTable", { "TableName": "copy" }])
}

pub const ALL: &[Application] = &[
    Application {
        records: &["1.24", "4.22", "18.7", "21.37", "21.38", "21.39"],
        settings: |settings| settings.throttling = Throttling::Observed,
        occasion: || json!([{ "times": 20, "call": ["ListBackups", {}] }]),
        ..NO_CHANGE
    },
    // Many connections only get more calls through, which accuses nobody. Their throttles have a second message.
    Application {
        records: &["21.40"],
        settings: |settings| settings.throttling = Throttling::Observed,
        after: blame_the_control_plane,
        occasion: || json!([{ "times": 20, "call": ["ListBackups", {}] }]),
        ..NO_CHANGE
    },
    Application {
        records: &["12.9"],
        settings: |settings| settings.choices.typical_restore_us = 790_000_000,
        occasion: || json!([restore(), 600, describe_copy()]),
        ..NO_CHANGE
    },
    Application {
        records: &["21.24"],
        settings: |settings| settings.choices.typical_target_found_us = 43_000_000,
        occasion: || json!([restore(), 36, ["DescribeContinuousBackups", { "TableName": "copy" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["2.2b"],
        after: keep_the_restore_summary,
        occasion: || json!([restore(), 300, describe_copy()]),
        ..NO_CHANGE
    },
    Application {
        records: &["2.24"],
        after: reject_a_restore_that_runs,
        occasion: || {
            let mut restore = restore();
            restore[1]["OnDemandThroughputOverride"] = json!({});
            json!([restore])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["2.28"],
        after: fill_indexes_after_their_table,
        occasion: || json!([restore(), 300, describe_copy()]),
        ..NO_CHANGE
    },
    Application {
        records: &["21.30"],
        after: reorder_attribute_definitions,
        occasion: || json!([restore(), describe_copy(), describe_copy()]),
        ..NO_CHANGE
    },
    Application {
        records: &["12.10"],
        before: keep_the_name_of_a_deleted_table,
        occasion: || {
            let restore = json!({ "BackupArn": "${backup}", "TargetTableName": "music" });
            json!([["DeleteTable", { "TableName": "music" }], 30, ["RestoreTableFromBackup", restore]])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["12.15"],
        after: note_enabling,
        before: reject_a_restore_to_a_new_window,
        occasion: || {
            let switch = |is_on| json!(["UpdateContinuousBackups", { "TableName": "music", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": is_on } }]);
            let restore =
                json!({ "SourceTableName": "music", "TargetTableName": "copy", "RestoreDateTime": "${earliest}" });
            json!([switch(false), switch(true), 60, ["RestoreTableToPointInTime", restore]])
        },
        ..NO_CHANGE
    },
    Application {
        records: &["4.4"],
        before: reject_an_export_of_a_second_ago,
        occasion: || json!([["ExportTableToPointInTime", { "TableArn": "${arn}", "S3Bucket": "files", "ExportTime": "${a second ago}" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["4.8b"],
        after: name_the_type_of_an_export,
        occasion: || json!([["ExportTableToPointInTime", { "TableArn": "${arn}", "S3Bucket": "files" }]]),
        ..NO_CHANGE
    },
    Application {
        records: &["5.1"],
        after: fail_early_without_a_bucket,
        occasion: || {
            let table = super::tests::definition("imported");
            let import = json!({ "S3BucketSource": { "S3Bucket": "absent" }, "InputFormat": "CSV", "ClientToken": "once", "TableCreationParameters": table });
            json!([["ImportTable", import], 7, ["ListImports", {}]])
        },
        ..NO_CHANGE
    },
];

fn blame_the_control_plane(_: &Call, memory: &mut Memory, reply: &mut Reply) {
    if reply.message() == "Rate exceeded" {
        let note = memory.note("throttles".to_owned());
        let count = note.as_u64().unwrap_or(0);
        *note = json!(count + 1);
        if count.is_multiple_of(3) {
            reply.body["message"] = json!("The rate of control plane requests made by this account is too high");
        }
    }
}

fn keep_the_restore_summary(_: &Call, memory: &mut Memory, reply: &mut Reply) {
    let Some(table) = reply.table() else { return };
    let kept = memory.note(format!("restore summary of {}", table["TableId"]));
    if let Some(summary) = table.get("RestoreSummary") {
        *kept = summary.clone();
    } else if table["TableStatus"] == "ACTIVE" && !kept.is_null() {
        table["RestoreSummary"] = kept.clone();
        table["RestoreSummary"]["RestoreInProgress"] = json!(false);
    }
}

fn reject_a_restore_that_runs(call: &Call, _: &mut Memory, reply: &mut Reply) {
    if call.is("RestoreTableFromBackup") && call.input["OnDemandThroughputOverride"] == json!({}) && reply.status == 200
    {
        let [table, backup] = ["TargetTableName", "BackupArn"].map(|it| call.input[it].as_str().unwrap());
        let message = format!("Table: {table} is already being restored from backup: {backup}");
        *reply = Reply::error("TableInUseException", &message);
    }
}

/// The record has no duration. Half a minute outlasts the first polls.
fn fill_indexes_after_their_table(call: &Call, memory: &mut Memory, reply: &mut Reply) {
    let Some(table) = reply.table() else { return };
    let active_s = memory.note(format!("end of the restore of {}", table["TableId"]));
    if call.request.operation.name().starts_with("RestoreTable") {
        *active_s = json!("not seen yet");
    }
    if table["TableStatus"] == "ACTIVE" && active_s.is_string() {
        *active_s = json!(call.now_s);
    }
    if active_s.as_f64().is_some_and(|it| call.now_s < it + 30.0)
        && let Some(Value::Array(indexes)) = table.get_mut("GlobalSecondaryIndexes")
    {
        for index in indexes {
            index["IndexStatus"] = json!("CREATING");
            index["Backfilling"] = json!(true);
        }
    }
}

fn reorder_attribute_definitions(_: &Call, memory: &mut Memory, reply: &mut Reply) {
    if let Some(table) = reply.table()
        && table["RestoreSummary"]["RestoreInProgress"] == true
    {
        let is_reversed = memory.note(format!("order of {}", table["TableId"]));
        *is_reversed = json!(*is_reversed != true);
        if *is_reversed == true
            && let Some(Value::Array(definitions)) = table.get_mut("AttributeDefinitions")
        {
            definitions.reverse();
        }
    }
}

fn keep_the_name_of_a_deleted_table(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    let is_kept = call.is("RestoreTableFromBackup") && memory.is_within(60.0, "DeleteTable", call);
    is_kept.then(|| {
        let table = call.input["TargetTableName"].as_str().unwrap_or_default();
        let message = format!("Table already exists: {table}");
        Reply::error("TableAlreadyExistsException", &message)
    })
}

fn note_enabling(call: &Call, memory: &mut Memory, reply: &mut Reply) {
    if call.is("UpdateContinuousBackups") && reply.status == 200 {
        let window = &reply.body["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"];
        *memory.note(format!("window of {}", call.table())) = window["EarliestRestorableDateTime"].clone();
    }
}

fn reject_a_restore_to_a_new_window(call: &mut Call, memory: &mut Memory) -> Option<Reply> {
    let source = call.table_key(call.input["SourceTableName"].as_str()?);
    let earliest_s = memory.note(format!("window of {source}")).as_f64()?;
    let is_to_earliest = (call.input["RestoreDateTime"].as_f64()? - earliest_s).abs() < 0.001;
    let message = "Point in time recovery is not enabled for table";
    (is_to_earliest && call.now_s < earliest_s + 90.0)
        .then(|| Reply::error("PointInTimeRecoveryUnavailableException", message))
}

fn reject_an_export_of_a_second_ago(call: &mut Call, _: &mut Memory) -> Option<Reply> {
    let age_s = call.now_s - call.input["ExportTime"].as_f64()?;
    let message = "Point in Time Recovery is not available for specified export time";
    (1.0..2.0).contains(&age_s).then(|| Reply::error("InvalidExportTimeException", message))
}

fn name_the_type_of_an_export(call: &Call, _: &mut Memory, reply: &mut Reply) {
    if call.is("ExportTableToPointInTime")
        && let Some(Value::Object(export)) = reply.body.get_mut("ExportDescription")
    {
        export.entry("ExportType").or_insert(json!("FULL_EXPORT"));
    }
}

fn fail_early_without_a_bucket(call: &Call, memory: &mut Memory, reply: &mut Reply) {
    let imports = match &mut reply.body {
        Value::Object(fields) if call.request.operation.name().contains("Import") => fields.values_mut(),
        _ => return,
    };
    let imports = imports.flat_map(|it| match it {
        Value::Array(summaries) => summaries.as_mut_slice(),
        description => std::slice::from_mut(description),
    });
    for import in imports {
        let end_s = memory.note(format!("end of {}", import["ImportArn"]));
        if call.is_bucket_missing && end_s.is_null() && import.is_object() {
            *end_s = json!(import["StartTime"].as_f64().map(|it| it + 6.0));
        }
        if end_s.as_f64().is_some_and(|it| it <= call.now_s) {
            import["ImportStatus"] = json!("FAILED");
            import["EndTime"] = end_s.clone();
            if !call.is("ListImports") && import.get("FailureCode").is_none() {
                import["FailureCode"] = json!("S3NoSuchBucket");
                import["FailureMessage"] = json!("The specified bucket does not exist");
                import["ProcessedSizeBytes"] = json!(0);
            }
        }
    }
}
