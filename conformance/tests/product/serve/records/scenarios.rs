//! Demands of the typical model exactly what the records say about durations, absent fields and files.

mod captured;
mod limits;
mod recordings;
mod uncited;

use std::io::Read as _;
use std::ops::RangeInclusive;
use std::time::Duration;

use lookback_client::{Answer, Caller, Request, Target};
use lookback_in_process::model::Model;
use serde_json::{Value, json};

const BUCKET: &str = "files";

struct Service {
    model: Model,
    caller: Caller,
    /// The records that were demanded so far.
    shown: Vec<&'static str>,
    wrong: Vec<String>,
}

fn definition(name: &str) -> Value {
    json!({
        "TableName": name, "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
    })
}

fn table(name: &str) -> Value {
    json!({ "TableName": name })
}

fn recovery(name: &str, is_enabled: bool) -> Value {
    json!({ "TableName": name, "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": is_enabled } })
}

/// The names of an object's fields, in alphabetical order.
fn fields(object: &Value) -> String {
    let mut names = Vec::from_iter(object.as_object().unwrap().keys().map(String::as_str));
    names.sort_unstable();
    names.join(" ")
}

fn has(text: &'static str) -> impl Fn(&Value) -> bool {
    move |response| response.to_string().contains(text)
}

impl Service {
    async fn send(&self, operation: &str, input: &Value) -> Value {
        let request = Request { caller: self.caller, ..Request::of(operation, input) };
        let answer = Answer::new(self.model.call(&request).await.unwrap());
        answer.json.unwrap_or_default()
    }

    /// The only field of a successful response.
    async fn call(&self, operation: &str, input: Value) -> Value {
        let response = self.send(operation, &input).await;
        assert_eq!(response.get("__type"), None, "{operation}: {response}");
        let mut values = response.as_object().into_iter().flatten();
        values.next().map_or(Value::Null, |it| it.1.clone())
    }

    async fn wait(&self, seconds: f64) {
        let time = Duration::from_secs_f64(seconds);
        self.model.wait(time).await.unwrap();
    }

    /// The seconds until a response meets a condition, to a tenth of a second or a percent.
    async fn until(&self, operation: &str, input: Value, holds: impl Fn(&Value) -> bool) -> f64 {
        let mut waited_s = 0.0;
        while !holds(&self.send(operation, &input).await) {
            assert!(waited_s < 3_600.0, "{operation} {input}");
            let pause_s = f64::max(0.1, waited_s / 100.0);
            self.wait(pause_s).await;
            waited_s += pause_s;
        }
        waited_s
    }

    fn shows<T: PartialEq<U> + std::fmt::Debug, U: std::fmt::Debug>(&mut self, ids: &'static str, got: T, recorded: U) {
        if got != recorded {
            self.wrong.push(format!("{ids}: {got:?}, not {recorded:?}"));
        }
        self.shown.extend(ids.split(' '));
    }

    fn takes(&mut self, ids: &'static str, got_s: f64, recorded_s: RangeInclusive<f64>) {
        if !recorded_s.contains(&got_s) {
            self.wrong.push(format!("{ids}: {got_s} s, not {recorded_s:?}"));
        }
        self.shown.extend(ids.split(' '));
    }

    /// Creates a table with recovery and so many items, and returns its ARN.
    async fn create(&self, name: &str, count: usize) -> Value {
        let created = self.call("CreateTable", definition(name)).await;
        self.wait(10.0).await;
        for key in 0..count {
            let item = json!({ "pk": { "S": key.to_string() } });
            let put = json!({ "TableName": name, "Item": item });
            self.call("PutItem", put).await;
        }
        self.wait(2.0).await;
        self.call("UpdateContinuousBackups", recovery(name, true)).await;
        created["TableArn"].clone()
    }

    async fn back_up(&self, name: &str) -> Value {
        let request = json!({ "TableName": name, "BackupName": "nightly" });
        let arn = self.call("CreateBackup", request).await["BackupArn"].take();
        self.wait(1.0).await;
        json!({ "BackupArn": arn })
    }

    async fn new_table(&mut self) {
        self.call("CreateTable", definition("new")).await;
        let is_found = |it: &Value| !has("TableNotFoundException")(it);
        let found_s = self.until("DescribeContinuousBackups", table("new"), is_found).await;
        self.takes("3.1", found_s, 0.1..=3.1);
        self.until("DescribeTable", table("new"), has("ACTIVE")).await;
        let request = json!({ "TableName": "new", "BackupName": "nightly" });
        for (operation, input) in [("CreateBackup", request), ("UpdateContinuousBackups", recovery("new", true))] {
            let response = self.send(operation, &input).await;
            self.shows("1.13 3.9", has("Backups are being enabled")(&response), true);
        }
        let enabled_s = self.until("DescribeContinuousBackups", table("new"), has("\"ENABLED")).await;
        self.takes("1.13 3.1 3.9", enabled_s, 2.0..=6.0);
        let described = self.call("DescribeContinuousBackups", table("new")).await;
        let off = json!({ "PointInTimeRecoveryStatus": "DISABLED" });
        self.shows("3.2", &described["PointInTimeRecoveryDescription"], &off);
    }

    async fn backups(&mut self) {
        self.create("music", 1).await;
        let request = json!({ "TableName": "music", "BackupName": "nightly" });
        let sent_s = self.model.now().await.unwrap();
        let details = self.call("CreateBackup", request.clone()).await;
        let names = "BackupArn BackupCreationDateTime BackupName BackupSizeBytes BackupStatus BackupType";
        self.shows("1.1 1.3", fields(&details), names);
        let created_s = details["BackupCreationDateTime"].as_f64().unwrap();
        self.takes("1.3", created_s - sent_s, 0.0..=0.049);
        self.wait(0.05).await;
        let backup = json!({ "BackupArn": details["BackupArn"] });
        let described = self.call("DescribeBackup", backup).await;
        self.shows("1.4", &described["BackupDetails"]["BackupStatus"], "AVAILABLE");
        self.shows("1.5 1.7 1.8", &described["SourceTableFeatureDetails"], &json!({}));
        let source = &described["SourceTableDetails"];
        let names = "BillingMode ItemCount KeySchema ProvisionedThroughput TableArn TableCreationDateTime TableId TableName TableSizeBytes";
        self.shows("1.6 1.8", fields(source), names);
        let sizes = [&details["BackupSizeBytes"], &source["ItemCount"], &source["TableSizeBytes"]];
        self.shows("1.9", sizes, [0; 3].each_ref().map(|it| json!(it)).each_ref());
        let names = "BackupArn BackupCreationDateTime BackupName BackupSizeBytes BackupStatus BackupType TableArn TableId TableName";
        let listed = self.call("ListBackups", table("music")).await;
        self.shows("1.22", fields(&listed[0]), names);
        for _ in 0..60 {
            self.call("CreateBackup", request.clone()).await;
        }
        self.shown.push("1.14");

        let limits = json!({ "TableName": "music", "OnDemandThroughput": { "MaxReadRequestUnits": 9 } });
        self.call("UpdateTable", limits).await;
        for (wait_s, is_recorded) in [(5.0, false), (300.0, true)] {
            self.wait(wait_s).await;
            let described = self.call("DescribeBackup", self.back_up("music").await).await;
            self.shows("1.10", has("OnDemandThroughput")(&described), is_recorded);
        }
    }

    async fn deletion(&mut self) {
        self.create("gone", 1).await;
        self.call("DeleteTable", table("gone")).await;
        let is_gone = has("TableNotFoundException");
        let grace_s = self.until("DescribeContinuousBackups", table("gone"), is_gone).await;
        self.takes("2.17", grace_s, 1.0..=1.6);
        let described = self.call("DescribeTable", table("gone")).await;
        self.shows("S20", has("KeySchema")(&described), false);
        let is_gone = has("ResourceNotFoundException");
        let gone_s = grace_s + self.until("DescribeTable", table("gone"), is_gone).await;
        self.takes("S20", gone_s, 5.0..=10.0);
        let system = json!({ "TableName": "gone", "BackupType": "SYSTEM" });
        let listed_s = gone_s + self.until("ListBackups", system, has("SYSTEM")).await;
        self.takes("1.26", listed_s, 7.8..=10.0);

        for (name, is_enabled) in [("switched-off", false), ("switched-on", true)] {
            self.create(name, 0).await;
            self.call("UpdateContinuousBackups", recovery(name, !is_enabled)).await;
            self.call("DeleteTable", table(name)).await;
            self.wait(0.9).await;
            self.call("UpdateContinuousBackups", recovery(name, is_enabled)).await;
            self.wait(60.0).await;
            let listed = self.call("ListBackups", json!({ "TableName": name, "BackupType": "ALL" })).await;
            self.shows("1.28", has("SYSTEM")(&listed), is_enabled);
        }
    }

    async fn short_period(&mut self) {
        self.create("one-day", 0).await;
        let mut request = recovery("one-day", true);
        request["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] = 1.into();
        self.call("UpdateContinuousBackups", request).await;
        self.call("DeleteTable", table("one-day")).await;
        self.wait(60.0).await;
        let system = json!({ "TableName": "one-day", "BackupType": "SYSTEM" });
        let listed = self.call("ListBackups", system).await;
        let [created_s, expiry_s] =
            ["BackupCreationDateTime", "BackupExpiryDateTime"].map(|it| listed[0][it].as_f64().unwrap());
        self.takes("6.2.7", expiry_s - created_s, 86_399.999..=86_400.001);
    }

    async fn window(&mut self) {
        self.create("window", 0).await;
        let latest =
            json!({ "SourceTableName": "window", "TargetTableName": "at-once", "UseLatestRestorableTime": true });
        self.call("RestoreTableToPointInTime", latest).await;
        self.shown.push("3.5");
        for (wait_s, length_s) in [(0.0, 0.0..=0.0), (296.0, 0.0..=0.0), (15.0, 11.0..=12.0)] {
            self.wait(wait_s).await;
            let described = self.call("DescribeContinuousBackups", table("window")).await;
            let [earliest_s, latest_s] = ["EarliestRestorableDateTime", "LatestRestorableDateTime"]
                .map(|it| described["PointInTimeRecoveryDescription"][it].as_f64().unwrap());
            self.shows("3.4", earliest_s.fract(), 0.0);
            self.takes("3.4 S9 12.16", latest_s - earliest_s, length_s);
        }
    }

    async fn rounding(&mut self) {
        let arn = self.create("rounded", 0).await;
        let mut request = recovery("rounded", true);
        request["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] = 7.into();
        let first = self.call("UpdateContinuousBackups", request).await;
        self.wait(5.0).await;
        let again = self.call("UpdateContinuousBackups", recovery("rounded", true)).await;
        self.shows("19.7", &again, &first);
        let window = &first["PointInTimeRecoveryDescription"];
        let earliest_s = window["EarliestRestorableDateTime"].as_f64().unwrap();
        let offset_ms = |time: &Value| Some(((time.as_f64()? - earliest_s) * 1e4).round() / 10.0);
        for (offset_s, recorded_ms) in
            [(-0.0004, Some(0.0)), (0.0006, Some(1.0)), (0.1004, Some(100.0)), (-0.0006, None)]
        {
            let request = json!({ "SourceTableArn": arn, "TargetTableName": format!("at{offset_s}"), "RestoreDateTime": earliest_s + offset_s });
            let response = self.send("RestoreTableToPointInTime", &request).await;
            let time = &response["TableDescription"]["RestoreSummary"]["RestoreDateTime"];
            self.shows("S15", offset_ms(time), recorded_ms);
        }
        let request = json!({ "TableArn": arn, "S3Bucket": "elsewhere", "ExportTime": earliest_s + 4.0006 });
        let export = self.call("ExportTableToPointInTime", request).await;
        self.shows("19.11", offset_ms(&export["ExportTime"]), Some(4_001.0));
    }

    async fn restores(&mut self) {
        let arn = self.create("source", 3).await;
        let mut request = self.back_up("source").await;
        request["TargetTableName"] = "copy".into();
        let started = self.call("RestoreTableFromBackup", request).await;
        for absent in [
            "NumberOfDecreasesToday",
            "LastUpdateToPayPerRequestDateTime",
            "DeletionProtectionEnabled",
            "WarmThroughput",
        ] {
            self.shows("19.20 20.5 10.22", has(absent)(&started).then_some(absent), None);
        }
        let is_found = has("Backups are being enabled");
        let found_s = self.until("UpdateContinuousBackups", recovery("copy", true), is_found).await;
        self.takes("19.1", found_s, 8.9..=22.0);
        let active_s = found_s + self.until("DescribeTable", table("copy"), has("ACTIVE")).await;
        self.takes("2.27 S8", active_s, 190.0..=258.0);
        let described = self.call("DescribeTable", table("copy")).await;
        self.shows("2.2", described.get("RestoreSummary"), None);

        self.caller = Caller::OtherRegion;
        let request = json!({ "SourceTableArn": arn, "TargetTableName": "far", "UseLatestRestorableTime": true, "SSESpecificationOverride": {} });
        self.call("RestoreTableToPointInTime", request).await;
        let active_s = self.until("DescribeTable", table("far"), has("ACTIVE")).await;
        self.takes("2.27", active_s, 252.0..=767.0);
        self.caller = Caller::Own;

        for number in 1..=51 {
            let request = json!({ "SourceTableArn": arn, "TargetTableName": format!("copy-{number}"), "UseLatestRestorableTime": true });
            let response = self.send("RestoreTableToPointInTime", &request).await;
            self.shows("2.26", has("Only 50 restore operations")(&response), number == 51);
        }
    }

    /// The first and the last description of an export, its duration, and the text of each data file.
    async fn export(&self, mut request: Value) -> (Value, Value, f64, Vec<String>) {
        request["S3Bucket"] = BUCKET.into();
        let first = self.call("ExportTableToPointInTime", request).await;
        let export = json!({ "ExportArn": first["ExportArn"] });
        let has_ended = |it: &Value| !has("IN_PROGRESS")(it);
        let took_s = self.until("DescribeExport", export.clone(), has_ended).await;
        let id = first["ExportArn"].as_str().unwrap().rsplit('/').next().unwrap();
        let (s3, mut files) = (self.model.buckets().unwrap(), Vec::new());
        for object in s3.list(BUCKET, &format!("AWSDynamoDB/{id}/data/")).await.unwrap() {
            let (bytes, mut text) = (s3.get(BUCKET, &object.key).await.unwrap().bytes, String::new());
            flate2::read::GzDecoder::new(&*bytes).read_to_string(&mut text).unwrap();
            files.push(text);
        }
        (first, self.call("DescribeExport", export).await, took_s, files)
    }

    async fn exports(&mut self) {
        let arn = self.create("three", 3).await;
        let (first, last, took_s, files) = self.export(json!({ "TableArn": arn })).await;
        let names = "ClientToken DestinationType ExportArn ExportFormat ExportStatus ExportTime S3Bucket S3SseAlgorithm StartTime TableArn TableId";
        self.shows("4.7 4.8 4.9 4.24", fields(&first), names);
        let mut added = last.clone();
        (added.as_object_mut().unwrap()).retain(|name, _| first.get(name).is_none());
        self.shows("4.7", fields(&added), "BilledSizeBytes EndTime ExportManifest ItemCount");
        self.takes("4.23 12.20", took_s, 706.0..=740.0);
        self.shows("4.14", &last["BilledSizeBytes"], &json!(0));
        let objects = self.model.buckets().unwrap().list(BUCKET, "").await.unwrap();
        self.shows("4.11", (objects.len(), files.iter().any(String::is_empty)), (9, true));
        let listed = self.call("ListExports", json!({ "TableArn": arn })).await;
        self.shows("4.21 16.30", fields(&listed[0]), "DestinationType ExportArn ExportStatus ExportType");

        let (_, denied, ..) = self.export(json!({ "TableArn": arn, "S3BucketOwner": "999999999999" })).await;
        let absent = ["EndTime", "ItemCount", "ExportManifest"].map(|it| denied.get(it));
        self.shows("4.25", (&denied["FailureCode"], absent), (&json!("S3AccessDenied"), [None; 3]));

        let arn = self.create("empty", 0).await;
        let from_s = self.model.now().await.unwrap().ceil() + 30.0;
        let (_, _, took_s, files) = self.export(json!({ "TableArn": arn })).await;
        self.takes("4.23", took_s, 125.0..=155.0);
        self.shows("4.14", files, [""; 4]);
        self.wait(967.0 - took_s).await;
        let period = json!({ "ExportFromTime": from_s });
        let request =
            json!({ "TableArn": arn, "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period });
        let (_, last, ..) = self.export(request).await;
        let billed = (&last["BilledSizeBytes"], last.get("ExportTime"));
        self.shows("4.19", billed, (&json!(10_000_000), None));

        let arn = self.create("many", 1_219).await;
        let (.., files) = self.export(json!({ "TableArn": arn, "ExportFormat": "ION" })).await;
        let text = files.concat();
        let count = |start| text.lines().filter(|it| it.starts_with(start)).count();
        let (indented, others) = (count(" $ion_1_0 "), count("$ion_1_0 "));
        self.shows("4.26", (indented + others, (10..=30).contains(&others)), (1_219, true));
    }

    /// What no case demands of an emulator, because it is only wording, or no SDK sends it.
    async fn edges(&mut self) {
        let mut limited = definition("limited");
        limited["OnDemandThroughput"] = json!({ "MaxReadRequestUnits": 7, "MaxWriteRequestUnits": 8 });
        limited["GlobalSecondaryIndexes"] = json!([{ "IndexName": "keys", "KeySchema": limited["KeySchema"], "Projection": { "ProjectionType": "ALL" } }]);
        self.call("CreateTable", limited).await;
        self.wait(600.0).await;
        let arn = self.back_up("limited").await["BackupArn"].take();
        let period = |days: f64| json!({ "TableName": "limited", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": days } });
        let (restore, update) = ("RestoreTableToPointInTime", "UpdateContinuousBackups");
        for (id, operation, request, recorded) in [
            (
                "19.12",
                restore,
                json!({ "SourceTableName": "limited", "TargetTableName": "x" }),
                "TableName must be at least 3 characters long",
            ),
            ("19.12", "DescribeContinuousBackups", table(""), "2 validation errors detected"),
            ("19.13", update, period(-1.5), "Value '-1'"),
            ("19.13", update, period(1e20), "Value '2147483647'"),
            (
                "19.14",
                restore,
                json!({ "SourceTableName": "source", "TargetTableName": "yes", "UseLatestRestorableTime": "y" }),
                "CREATING",
            ),
            ("19.17", "DescribeBackup", json!({ "BackupArn": format!("{}\n", arn.as_str().unwrap()) }), "AVAILABLE"),
            ("19.18", restore, json!({ "TargetTableName": "x" }), "The parameter 'TableName' is required"),
            (
                "19.19",
                "RestoreTableFromBackup",
                json!({ "BackupArn": arn, "TargetTableName": "one-limit", "OnDemandThroughputOverride": { "MaxReadRequestUnits": 9 } }),
                r#""MaxWriteRequestUnits":8"#,
            ),
        ] {
            let response = self.send(operation, &request).await;
            let unexpected = (!has(recorded)(&response)).then_some(response);
            self.shows(id, unexpected, None);
        }
        let described = self.call("DescribeBackup", json!({ "BackupArn": arn })).await;
        let index = &described["SourceTableFeatureDetails"]["GlobalSecondaryIndexes"][0];
        let none = json!({ "ReadCapacityUnits": 0, "WriteCapacityUnits": 0 });
        self.shows("20.11", &index["ProvisionedThroughput"], &none);
    }

    async fn imports(&mut self) {
        let line = r#"{"Item":{"pk":{"S":"a"},"n":{"N":"７"}}}"#.into();
        let s3 = self.model.buckets().unwrap();
        s3.put(BUCKET, "in/a", line).await.unwrap();
        let request = json!({
            "S3BucketSource": { "S3Bucket": BUCKET, "S3KeyPrefix": "in/" }, "InputFormat": "DYNAMODB_JSON",
            "ClientToken": "once", "TableCreationParameters": definition("imported"),
        });
        let import = json!({ "ImportArn": self.call("ImportTable", request).await["ImportArn"] });
        let found_s = self.until("DescribeTable", table("imported"), has("CREATING")).await;
        self.takes("5.8", found_s, 25.0..=35.0);
        self.until("DescribeTable", table("imported"), has("ACTIVE")).await;
        let ended_s = self.until("DescribeImport", import, has("COMPLETED")).await;
        self.takes("5.8", ended_s, 4.0..=8.0);
        let items = self.send("Scan", &table("imported")).await;
        self.shows("19.15", &items["Items"][0]["n"]["N"], "7");
        let listed = self.call("ListImports", json!({})).await;
        let names =
            "CloudWatchLogGroupArn EndTime ImportArn ImportStatus InputFormat S3BucketSource StartTime TableArn";
        self.shows("20.1", fields(&listed[0]), names);
        self.shows("20.1", fields(&listed[0]["S3BucketSource"]), "S3Bucket");
    }
}

/// Returns the ids of the records that it has demanded, and how the model differs from them.
pub async fn run_all() -> (Vec<&'static str>, Vec<String>) {
    let mut service = Service { model: super::typical(), caller: Caller::Own, shown: Vec::new(), wrong: Vec::new() };
    service.model.buckets().unwrap().create(BUCKET).await.unwrap();
    service.new_table().await;
    service.backups().await;
    service.deletion().await;
    service.short_period().await;
    service.window().await;
    service.rounding().await;
    service.wait(3_600.0).await;
    service.restores().await;
    service.exports().await;
    service.edges().await;
    service.imports().await;
    service.captures().await;
    service.uncited().await;
    service.recordings().await;
    service.limits().await;
    (service.shown, service.wrong)
}
