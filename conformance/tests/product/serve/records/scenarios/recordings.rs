//! One example of each rule that was learnt from AWS's recordings or from recent measurements, and that no case
//! demands. The replay of the recordings has all the others, but needs AWS's files.

use futures::future::join_all;
use lookback_client::Target as _;
use serde_json::{Value, json};

use super::uncited::with;
use super::{BUCKET, Service, definition, has, recovery, table};

fn keys(hash: &str, range: &str) -> Value {
    json!([{ "AttributeName": hash, "KeyType": "HASH" }, { "AttributeName": range, "KeyType": "RANGE" }])
}

fn policy(arn: &Value, more: Value) -> Value {
    let statement = with(json!({ "Effect": "Deny", "Resource": arn }), more);
    json!({ "ResourceArn": arn, "Policy": json!({ "Statement": [statement] }).to_string() })
}

impl Service {
    pub(super) async fn recordings(&mut self) {
        self.wait(3_600.0).await;
        self.recorded_words().await;
        self.recorded_indexes().await;
        self.recorded_conflicts().await;
        self.recorded_window().await;
    }

    async fn recorded_words(&mut self) {
        let arn = self.create("words", 3).await;
        let on_table = |more| with(table("words"), more);
        let backup =
            |region| format!("arn:aws:dynamodb:{region}:111122223333:table/words/backup/01700000000000-0123abcd");
        let restore_to =
            |time: f64| json!({ "SourceTableName": "words", "TargetTableName": "never", "RestoreDateTime": time });
        let key = json!({ "pk": { "S": "0" } });
        #[rustfmt::skip]
        let rows = [
            ("23.2", "DeleteItem", json!({}), "Value null at 'key' failed to satisfy constraint: Member must not be null; Value null at 'tableName'"),
            ("23.4", "Scan", on_table(json!({ "FilterExpression": "a = :v", "ExpressionAttributeValues": { ":v": {} } })), "supported datatypes for key :v"),
            ("23.5", "GetItem", on_table(json!({ "Key": key, "ProjectionExpression": "pk, size" })), r#""Item":{"pk""#),
            ("23.6", "BatchGetItem", json!({ "RequestItems": { "words": { "Keys": [{ "pk": { "NULL": true } }] } } }), "contains a null AttributeValue"),
            ("23.8", "Scan", on_table(json!({ "ExclusiveStartKey": { "other": { "S": "a" } } })), "The provided starting key is invalid"),
            ("23.9", "UpdateTable", on_table(json!({ "OnDemandThroughput": { "MaxReadRequestUnits": -1 } })), r#""MaxReadRequestUnits":-1"#),
            ("23.10", "PutResourcePolicy", policy(&arn, json!({ "NotPrincipal": { "AWS": "*" }, "Action": "dynamodb:Scan" })), "Has prohibited field NotPrincipal"),
            ("23.11", "ExportTableToPointInTime", json!({ "TableArn": arn, "S3Bucket": BUCKET, "ClientToken": null }), "Value null at 'clientToken'"),
            ("24.6", "PutResourcePolicy", policy(&arn, json!({ "Principal": "*", "Action": "dynamodb:*" })), "will not allow you to update the resource policy"),
            ("24.1", "UpdateItem", on_table(json!({ "Key": key, "UpdateExpression": "SET v = :v", "ExpressionAttributeValues": { ":v": { "S": "x".repeat(409_596) } }, "ReturnValues": "ALL_OLD" })), "Attributes"),
            ("11.2", "PutItem", json!({ "TableName": "", "Item": key, "ReturnValues": "INVALID" }), "1 validation error detected: Value at 'TableName'"),
            ("19.16", "RestoreTableToPointInTime", restore_to(253_402_300_800.0), "'+10000-01-01T00:00:00Z'"),
            ("19.16", "RestoreTableToPointInTime", restore_to(1e17), "'+292278994-08-17T07:12:55.807Z'"),
            ("20.9", "RestoreTableFromBackup", json!({ "BackupArn": backup("nowhere"), "TargetTableName": "never" }), "must be provided for cross-region restores"),
            ("20.10", "RestoreTableFromBackup", json!({ "BackupArn": "x".repeat(40), "TargetTableName": "never", "BillingModeOverride": "FREE" }), "Invalid Backup ARN"),
        ];
        for (id, operation, request, recorded) in rows {
            self.mentions(id, (operation, request), recorded).await;
        }
        let deep = (0..32).fold(json!({ "S": "a" }), |inner, _| json!({ "M": { "k": inner } }));
        let update = json!({ "Key": { "pk": { "S": "1" } }, "UpdateExpression": "REMOVE a", "ConditionExpression": "v <> :v", "ExpressionAttributeValues": { ":v": deep } });
        let response = self.send("UpdateItem", &on_table(update)).await;
        self.shows("24.2", response, json!({}));

        // The MD5 hashes of `Outliers0`, `Outliers1` and `Outliers2` begin with 92, 48 and 29.
        let scan = on_table(json!({ "ProjectionExpression": "pk" }));
        let items = self.send("Scan", &scan).await["Items"].take();
        self.shows("23.7", items, json!(["2", "1", "0"].map(|it| json!({ "pk": { "S": it } }))));

        let scans = json!({ "Principal": "*", "Action": "dynamodb:Scan" });
        self.call("PutResourcePolicy", policy(&arn, scans)).await;
        self.wait(300.0).await;
        self.call("DeleteResourcePolicy", json!({ "ResourceArn": arn })).await;
        let denied_s = self.until("Scan", scan, has("Items")).await;
        self.takes("24.7", denied_s, 221.0..=239.0);
    }

    async fn recorded_indexes(&mut self) {
        let attributes = ["pk", "sk", "rank", "genre"].map(|it| json!({ "AttributeName": it, "AttributeType": "S" }));
        let index = |name, keys| json!([{ "IndexName": name, "KeySchema": keys, "Projection": { "ProjectionType": "KEYS_ONLY" } }]);
        let more = json!({
            "AttributeDefinitions": attributes, "KeySchema": keys("pk", "sk"),
            "LocalSecondaryIndexes": index("local", keys("pk", "rank")), "GlobalSecondaryIndexes": index("global", keys("genre", "sk")),
        });
        self.call("CreateTable", with(definition("indexed"), more)).await;
        let is_active = |it: &Value| it["Table"]["TableStatus"] == "ACTIVE";
        let creation_s = self.until("DescribeTable", table("indexed"), is_active).await;
        self.takes("20.13", creation_s, 14.0..=22.0);

        let on_table = |more| with(table("indexed"), more);
        let item = json!({ "pk": { "S": "a" }, "sk": { "S": "a" }, "rank": { "S": "a" }, "v": { "S": "a" } });
        self.call("PutItem", on_table(json!({ "Item": item }))).await;
        let scan = json!({ "IndexName": "local", "ConsistentRead": true, "Select": "ALL_ATTRIBUTES", "FilterExpression": "attribute_exists(v)" });
        self.mentions("24.3", ("Scan", on_table(scan)), r#""Count":1"#).await;

        let delete = json!({ "GlobalSecondaryIndexUpdates": [{ "Delete": { "IndexName": "global" } }] });
        let described = self.call("UpdateTable", on_table(delete)).await;
        let shown = ["KeySchema", "Projection"].map(|it| described["GlobalSecondaryIndexes"][0].get(it));
        self.shows("24.4", (shown, has("genre")(&described)), ([None; 2], false));
    }

    /// These records only set bounds. `all::stand_in::as_recorded` goes to their ends.
    async fn recorded_conflicts(&mut self) {
        self.create("taken", 0).await;
        let backup = self.back_up("taken").await;
        let restore = with(backup.clone(), json!({ "TargetTableName": "taken" }));
        self.mentions("12.10", ("RestoreTableFromBackup", restore.clone()), "Table already exists: taken").await;
        self.call("DeleteTable", table("taken")).await;
        self.until("DescribeTable", table("taken"), has("ResourceNotFound")).await;
        self.mentions("12.10", ("RestoreTableFromBackup", restore), "CREATING").await;
        self.mentions("12.9", ("DeleteBackup", backup.clone()), "Backup is being used to restore table").await;
        self.until("DescribeTable", table("taken"), has("ACTIVE")).await;
        self.mentions("12.9", ("DeleteBackup", backup), "DELETED").await;

        let put_unless = |own: &str, other: &str| {
            let check = json!({ "TableName": "taken", "Key": { "pk": { "S": other } }, "ConditionExpression": "attribute_not_exists(pk)" });
            let put = json!({ "TableName": "taken", "Item": { "pk": { "S": own } } });
            json!({ "TransactItems": [{ "ConditionCheck": check }, { "Put": put }] })
        };
        let requests = [put_unless("a", "b"), put_unless("b", "a")];
        let responses = join_all(requests.iter().map(|it| self.send("TransactWriteItems", it))).await;
        let done = responses.iter().filter(|it| it.get("__type").is_none());
        self.shows("15.37", done.count(), 1);
    }

    async fn recorded_window(&mut self) {
        self.create("rewound", 0).await;
        self.call("UpdateContinuousBackups", recovery("rewound", false)).await;
        let now_s = self.model.now().await.unwrap();
        self.wait(now_s.ceil() - now_s + 0.3).await;
        let put = with(table("rewound"), json!({ "Item": { "pk": { "S": "a" } } }));
        self.call("PutItem", put).await;
        let described = self.call("UpdateContinuousBackups", recovery("rewound", true)).await;
        let earliest = &described["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"];
        let restore =
            json!({ "SourceTableName": "rewound", "TargetTableName": "earliest", "RestoreDateTime": earliest });
        self.call("RestoreTableToPointInTime", restore).await;
        self.wait(600.0).await;
        self.mentions("24.8", ("Scan", table("earliest")), r#""Count":0"#).await;

        let deleted_s = self.model.now().await.unwrap();
        self.call("DeleteTable", table("rewound")).await;
        self.wait(60.0).await;
        let listed = self.call("ListBackups", with(table("rewound"), json!({ "BackupType": "SYSTEM" }))).await;
        let created_s = listed[0]["BackupCreationDateTime"].as_f64().unwrap();
        self.takes("21.17", created_s - deleted_s, 2.2..=3.3);

        // Only the default choices let a table be ready within the second of its creation.
        self.model = lookback_in_process::model::Model::new(Default::default());
        self.wait(0.2).await;
        let created = self.call("CreateTable", definition("quick")).await;
        self.wait(0.1).await;
        let described = self.call("UpdateContinuousBackups", recovery("quick", true)).await;
        let earliest = &described["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"];
        self.shows("24.5", earliest.as_f64() >= created["CreationDateTime"].as_f64(), true);
    }
}
