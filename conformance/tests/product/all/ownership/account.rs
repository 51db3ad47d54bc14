//! An account full of other people's tables, backups and buckets, whose names look like Lookback's.

use std::collections::BTreeSet;
use std::time::Duration;

use lookback_case_format::case::TableSpec;
use lookback_client::endpoint::Endpoint;
use lookback_client::{Answer, Caller, Identities, Request, Target};
use lookback_runner::run::Options;
use serde_json::{Value, json};

use super::proxy::Call;

pub struct Account {
    /// The server itself, without the proxy.
    endpoint: Endpoint,
    /// The names of the foreign tables, which are also those of the foreign buckets.
    names: Vec<String>,
    /// Whether the tables have point-in-time recovery.
    has_history: bool,
    /// Everything that existed before the command ran.
    pub foreign: BTreeSet<String>,
}

impl Account {
    pub async fn fill(url: &str, access_key: &str, has_history: bool) -> Self {
        let identities = Identities::new(access_key, "lookback", "us-east-1");
        let endpoint = Endpoint::connect(url, "account", identities, None).await.unwrap();
        // The last name is that of another run, which is still going on.
        let mut names = ["orders", "lb-orders-1", "lb-monitor2-1", "lookback-bench"].map(str::to_owned).to_vec();
        names.push(format!("{}-1-music", Options::new().prefix));
        let mut account = Self { endpoint, names, has_history, foreign: BTreeSet::new() };
        for name in &account.names {
            account.create(name).await;
        }
        account.advance_s(3_600).await;
        account.foreign = account.inventory().await;
        account
    }

    /// Creates a protected table with an item and a backup, and a bucket with an object, all of this name.
    pub async fn create(&self, name: &str) {
        let mut table = serde_json::from_value::<TableSpec>(json!({})).unwrap().create_body(name);
        table["DeletionProtectionEnabled"] = json!(true);
        self.call(Caller::Own, "CreateTable", table).await;
        self.advance_s(60).await;
        let recovery = json!({ "PointInTimeRecoveryEnabled": self.has_history });
        for (operation, member, value) in [
            ("PutItem", "Item", json!({ "pk": { "S": "a" } })),
            ("UpdateContinuousBackups", "PointInTimeRecoverySpecification", recovery),
            ("CreateBackup", "BackupName", json!("lookback-bench")),
        ] {
            self.call(Caller::Own, operation, json!({ "TableName": name, member: value })).await;
        }
        let buckets = self.endpoint.buckets().unwrap();
        buckets.create(name).await.unwrap();
        buckets.put(name, "bench/data", vec![1]).await.unwrap();
    }

    async fn call(&self, caller: Caller, operation: &str, body: Value) -> Value {
        let request = Request { caller, ..Request::of(operation, &body) };
        let answer = Answer::new(self.endpoint.call(&request).await.unwrap());
        assert!(answer.is_ok(), "{operation}: {}", answer.outline());
        answer.json.unwrap()
    }

    async fn advance_s(&self, seconds: u64) {
        self.endpoint.wait(Duration::from_secs(seconds)).await.unwrap();
    }

    /// Every table, USER backup, bucket and object in each account and region that a run uses, once all jobs have
    /// ended.
    pub async fn inventory(&self) -> BTreeSet<String> {
        self.advance_s(7_200).await;
        let mut found = BTreeSet::new();
        for caller in [Caller::Own, Caller::OtherRegion, Caller::OtherAccount] {
            let tables = self.call(caller, "ListTables", json!({})).await;
            let backups = self.call(caller, "ListBackups", json!({})).await;
            let backups = backups["BackupSummaries"].as_array().unwrap().iter().map(|it| &it["BackupArn"]);
            let listed = tables["TableNames"].as_array().unwrap().iter().chain(backups);
            found.extend(listed.map(|it| it.as_str().unwrap().to_owned()));
        }
        let buckets = self.endpoint.buckets().unwrap();
        for bucket in buckets.names().await.unwrap() {
            let objects = buckets.list(&bucket, "").await.unwrap();
            found.extend(objects.iter().map(|it| format!("s3://{bucket}/{}", it.key)));
            found.insert(format!("s3://{bucket}"));
        }
        found
    }

    /// What a command has left.
    pub async fn leftovers(&self) -> Vec<String> {
        let inventory = self.inventory().await;
        let lost: Vec<_> = self.foreign.difference(&inventory).collect();
        assert!(lost.is_empty(), "deleted: {lost:?}");
        inventory.difference(&self.foreign).cloned().collect()
    }

    /// Whether a call could change something foreign. A drill may write below a folder of its own in the user's bucket.
    pub fn is_harmed_by(&self, call: &Call) -> bool {
        let harmless =
            ["Describe", "List", "Get", "BatchGet", "Scan", "Query", "Restore", "Export", "CreateTable", "GET", "HEAD"];
        // `bench` names its own backups like one of the foreign tables.
        let text = call.text.replace("\"BackupName\":\"", "");
        let is_named = |name: &String| {
            let is_object = call.text.strip_prefix(&format!("/{name}"));
            is_object.is_some_and(|key| matches!(key, "" | "/") || (key.starts_with('/') && !key.contains("-drill-")))
                || [format!("\"{name}\""), format!("table/{name}\""), format!("table/{name}/")]
                    .iter()
                    .any(|it| text.contains(it))
        };
        !harmless.iter().any(|verb| call.operation.starts_with(verb)) && self.names.iter().any(is_named)
    }
}
