//! The reference model with one defect in the data that one recovery mechanism (a kind of restore, export or import)
//! returns.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use lookback_client::s3::Buckets;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_formats::{Format, Md5};
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use serde_json::{Value, json};

use crate::hooks::modified_target::{Hooks, ModifiedTarget, gunzip, gzip};

/// A way of corrupting recovered data.
#[derive(Clone, Copy)]
pub enum Defect {
    /// Changes the items of a Scan page or of an export. The second argument is the number of items on earlier pages.
    Items(fn(&mut Vec<Value>, usize)),
    /// Changes the response to a read, given its operation and request.
    Read(fn(&str, &Value, &mut Value)),
    /// Given a write's operation and request, returns `None` to leave it alone, `Some(None)` to
    /// drop it, or `Some(Some(request))` to apply a second request after it. Unlike the other
    /// defects, it acts on the writes to any table, whichever recovery mechanism is selected.
    Write(fn(&str, &Value) -> Option<Option<Value>>),
}

/// The reference model with one data defect in one kind of restore, export or import.
pub fn damaged_model(
    mechanism: &'static str,
    origin: Option<&'static str>,
    defect: Defect,
) -> ModifiedTarget {
    damaged(
        Arc::new(Model::new(Settings::default())),
        mechanism,
        origin,
        defect,
    )
}

/// The same on any target.
pub fn damaged(
    inner: Arc<dyn Target>,
    mechanism: &'static str,
    origin: Option<&'static str>,
    defect: Defect,
) -> ModifiedTarget {
    let damage = Damage {
        mechanism,
        origin,
        defect,
        state: Mutex::default(),
    };
    ModifiedTarget::with_hooks(inner, Arc::new(damage))
}

struct Damage {
    /// The affected kind of restore, export or import, such as `pitr` or `export-ion`.
    mechanism: &'static str,
    /// If set, the defect affects only source tables that were created in this way, such as `backup`.
    origin: Option<&'static str>,
    defect: Defect,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// For each table, how it was created.
    origins: BTreeMap<String, String>,
    /// The affected tables and exports, with the number of items that were read so far.
    affected: BTreeMap<String, usize>,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Damage {
    /// Records the table or export that a successful request created, and whether the defect
    /// affects it.
    fn track(&self, operation: &str, request: &Value, answer: &Value) {
        let state = &mut *self.state.lock().unwrap();
        let format = |member| {
            text(&request[member])
                .trim_start_matches("DYNAMODB_")
                .to_lowercase()
        };
        let (target_table, export_arn) = (
            &request["TargetTableName"],
            &answer["ExportDescription"]["ExportArn"],
        );
        let (mechanism, name) = match operation {
            "CreateTable" if state.origins.contains_key(text(&request["TableName"])) => {
                ("re-creation".to_owned(), &request["TableName"])
            }
            "CreateTable" => ("creation".to_owned(), &request["TableName"]),
            // The ARN of a SYSTEM backup ends in eight zeros.
            "RestoreTableFromBackup" if text(&request["BackupArn"]).ends_with("-00000000") => {
                ("system-backup".to_owned(), target_table)
            }
            "RestoreTableFromBackup" => ("backup".to_owned(), target_table),
            "RestoreTableToPointInTime" => ("pitr".to_owned(), target_table),
            "ImportTable" => (
                format!("import-{}", format("InputFormat")),
                &request["TableCreationParameters"]["TableName"],
            ),
            "ExportTableToPointInTime" if request["ExportType"].is_null() => {
                (format!("export-{}", format("ExportFormat")), export_arn)
            }
            "ExportTableToPointInTime" => (
                format!("incremental-{}", format("ExportFormat")),
                export_arn,
            ),
            _ => return,
        };
        // A request has only one of these members. In an ARN, the table name follows the first slash.
        let source = ["BackupArn", "TableArn", "SourceTableName"]
            .map(|member| text(&request[member]))
            .concat();
        let origin = state
            .origins
            .get(source.split('/').nth(1).unwrap_or(&source));
        if mechanism == self.mechanism
            && (self.origin.is_none() || self.origin == origin.map(String::as_str))
        {
            state.affected.insert(text(name).to_owned(), 0);
        }
        state.origins.insert(text(name).to_owned(), mechanism);
    }

    /// Applies the defect to the response of a read. Returns whether it applied.
    fn damage_read(&self, operation: &str, request: &Value, answer: &mut Value) -> bool {
        let mut state = self.state.lock().unwrap();
        match (
            state.affected.get_mut(text(&request["TableName"])),
            self.defect,
        ) {
            (Some(items_read), Defect::Items(change))
                if operation == "Scan" && request["IndexName"].is_null() =>
            {
                let preceding_count = if request["ExclusiveStartKey"].is_null() {
                    0
                } else {
                    *items_read
                };
                let items = answer["Items"].as_array_mut().unwrap();
                *items_read = preceding_count + items.len();
                change(items, preceding_count);
            }
            (Some(_), Defect::Read(change)) => change(operation, request, answer),
            _ => return false,
        }
        true
    }

    /// Rewrites a completed export as one data file, with a matching file manifest.
    async fn damage_export(
        &self,
        s3: &dyn Buckets,
        export: &Value,
        change: fn(&mut Vec<Value>, usize),
    ) {
        let bucket = text(&export["S3Bucket"]);
        let format = Format::from_name(text(&export["ExportFormat"])).unwrap();
        let convert = |line: &str, from: Format, to: Format| {
            let mut converted = Vec::new();
            to.write_record(&from.read_record(line.as_bytes()).unwrap(), &mut converted);
            converted
        };
        let manifest_key = text(&export["ExportManifest"]).replace("summary", "files");
        let manifest =
            String::from_utf8(s3.get(bucket, &manifest_key).await.unwrap().bytes).unwrap();
        let (mut records, mut data_key) = (Vec::<Value>::new(), String::new());
        for entry in manifest.lines() {
            data_key =
                text(&serde_json::from_str::<Value>(entry).unwrap()["dataFileS3Key"]).to_owned();
            let lines = gunzip(&s3.get(bucket, &data_key).await.unwrap().bytes);
            records.extend(lines.lines().map(|line| {
                serde_json::from_slice::<Value>(&convert(line, format, Format::DynamoDbJson))
                    .unwrap()
            }));
        }
        // The member of a record that holds the item. Records without it, which are deletions, are copied unchanged.
        let member = if self.mechanism.starts_with("export") {
            "Item"
        } else {
            "NewImage"
        };
        let (mut records, mut output_records): (Vec<_>, Vec<_>) = records
            .into_iter()
            .partition(|record| record.get(member).is_some());
        let mut items: Vec<Value> = records
            .iter_mut()
            .map(|record| record[member].take())
            .collect();
        // `change` may drop or reorder items, so each gets a temporary attribute with the index of its record.
        for (position, item) in items.iter_mut().enumerate() {
            item["position"] = json!({ "S": position });
        }
        change(&mut items, 0);
        for mut item in items {
            let position = item.as_object_mut().unwrap().remove("position").unwrap()["S"]
                .as_u64()
                .unwrap();
            let mut record = records[position as usize].take();
            record[member] = item;
            output_records.push(record);
        }
        let lines: Vec<Vec<u8>> = output_records
            .iter()
            .map(|record| convert(&record.to_string(), Format::DynamoDbJson, format))
            .collect();
        let bytes = gzip(&lines.concat());
        let entry = json!({ "itemCount": output_records.len(), "md5Checksum": Md5::of(&bytes).to_base64(), "dataFileS3Key": data_key });
        s3.put(bucket, &data_key, bytes).await.unwrap();
        s3.put(bucket, &manifest_key, format!("{entry}\n").into_bytes())
            .await
            .unwrap();
    }
}

#[async_trait]
impl Hooks for Damage {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let operation = request.operation.as_str();
        if operation.starts_with("Batch") {
            return inner.call(request).await;
        }
        let input: Value = str::from_utf8(&request.body).unwrap().parse().unwrap();
        if let Defect::Write(intercept) = self.defect
            && let Some(extra_write) = intercept(operation, &input)
        {
            let Some(extra_write) = extra_write else {
                return Ok(RawAnswer {
                    status: 200,
                    body: b"{}".to_vec(),
                    ..RawAnswer::default()
                });
            };
            let answer = inner.call(request).await;
            inner.call(&Request::of(operation, &extra_write)).await?;
            return answer;
        }
        let mut answer = inner.call(request).await?;
        if answer.status != 200 || answer.body.is_empty() {
            return Ok(answer);
        }
        let mut output: Value = str::from_utf8(&answer.body).unwrap().parse().unwrap();
        self.track(operation, &input, &output);
        if self.damage_read(operation, &input, &mut output) {
            answer.body = output.to_string().into_bytes();
        }
        let export = &output["ExportDescription"];
        let should_damage_export = export["ExportStatus"] == "COMPLETED"
            && self
                .state
                .lock()
                .unwrap()
                .affected
                .remove(text(&export["ExportArn"]))
                .is_some();
        if let (true, Defect::Items(change)) = (should_damage_export, self.defect) {
            self.damage_export(inner.buckets().unwrap(), export, change)
                .await;
        }
        Ok(answer)
    }
}
