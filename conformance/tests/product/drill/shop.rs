//! The model with a table `orders`, a bucket in a folder, a log of calls, and a hook that can change them.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_client::s3::Buckets;
use lookback_client::{Answer, Description, RawAnswer, Request, Target, Unreachable};
use lookback_conformance::target::model::Model;
use lookback_drill::{Bucket, Drill, Options, Origin, Plan, Report};
use lookback_reference::{Choices, Settings};
use lookback_server::storage::{Location, Store};
use serde_json::{Value, json};
use tempfile::TempDir;

/// What happens to a call.
pub enum Fate {
    Answered,
    Rejected(&'static str),
    AnswerLost,
    /// This request to the model comes first.
    After(Request),
}

type Hook = Box<dyn FnMut(&str, &mut Value) -> Fate + Send>;

pub struct Shop {
    pub model: Model,
    pub log: Mutex<Vec<(String, Value)>>,
    hook: Mutex<Hook>,
    folder: TempDir,
}

/// A put, or without a value a delete.
pub fn write(key: &str, value: Option<u32>) -> Request {
    let id = json!({ "S": format!("secret-{key}") });
    match value {
        Some(value) => Request::of(
            "PutItem",
            &json!({ "TableName": "orders", "Item": { "id": id, "state": { "S": format!("secret-{value}") } } }),
        ),
        None => Request::of(
            "DeleteItem",
            &json!({ "TableName": "orders", "Key": { "id": id } }),
        ),
    }
}

impl Shop {
    /// Ten items, written `age_s` ago.
    pub async fn open(choices: Choices, age_s: f64) -> Arc<Self> {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(&Location::Folder(folder.path().into())).unwrap();
        let model = Model::new(Settings {
            choices,
            ..Settings::default()
        })
        .with_store(store);
        model.buckets().unwrap().create("drills").await.unwrap();
        model
            .buckets()
            .unwrap()
            .put("drills", "nightly/mine", b"kept".to_vec())
            .await
            .unwrap();
        let shop = Self {
            model,
            log: Mutex::default(),
            hook: Mutex::new(Box::new(|_, _| Fate::Answered)),
            folder,
        };
        let key = |name| json!([{ "AttributeName": name, "KeyType": "HASH" }]);
        let table = json!({
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": key("id"), "DeletionProtectionEnabled": true,
            "AttributeDefinitions": (["id", "state"].map(|name| json!({ "AttributeName": name, "AttributeType": "S" }))),
            "GlobalSecondaryIndexes": [{ "IndexName": "by-state", "KeySchema": key("state"), "Projection": { "ProjectionType": "KEYS_ONLY" } }],
        });
        shop.ask("CreateTable", table).await;
        shop.pass(600.0).await;
        let recovery = json!({ "PointInTimeRecoveryEnabled": true });
        shop.ask(
            "UpdateContinuousBackups",
            json!({ "TableName": "orders", "PointInTimeRecoverySpecification": recovery }),
        )
        .await;
        for number in 0..10 {
            shop.send(write(&number.to_string(), Some(0))).await;
        }
        shop.pass(age_s).await;
        Arc::new(shop)
    }

    pub async fn send(&self, request: Request) -> Value {
        let answer = Answer::new(self.model.call(&request).await.unwrap());
        assert!(answer.is_ok(), "{}", answer.shown());
        answer.json.unwrap()
    }

    pub async fn ask(&self, operation: &str, body: Value) -> Value {
        self.send(Request::of(operation, &body)).await
    }

    pub async fn pass(&self, seconds: f64) {
        self.model
            .wait(Duration::from_secs_f64(seconds))
            .await
            .unwrap();
    }

    pub async fn this_instant(&self) -> Origin {
        Origin::At((self.model.now().await.unwrap() * 1e6) as i64)
    }

    pub async fn backup(&self) -> Origin {
        let created = self
            .ask(
                "CreateBackup",
                json!({ "TableName": "orders", "BackupName": "nightly" }),
            )
            .await;
        Origin::Backup(
            created["BackupDetails"]["BackupArn"]
                .as_str()
                .unwrap()
                .to_owned(),
        )
    }

    pub fn hook(&self, hook: impl FnMut(&str, &mut Value) -> Fate + Send + 'static) {
        *self.hook.lock().unwrap() = Box::new(hook);
    }

    /// A drill with the bucket.
    pub fn options(&self, origin: Origin) -> Options {
        let mut bucket: Bucket = "drills/nightly".parse().unwrap();
        bucket.root = self.folder.path().join("drills").display().to_string();
        let heartbeat_period = Duration::from_millis(100);
        Options {
            table: Some("orders".to_owned()),
            origin,
            bucket: Some(bucket),
            heartbeat_period,
            ..Options::default()
        }
    }

    pub async fn planned(self: &Arc<Self>, options: Options) -> Drill {
        Drill::new(Plan::new(self.clone(), options).await.unwrap())
    }

    pub async fn drill(self: &Arc<Self>, options: Options) -> Report {
        let drill = self.planned(options).await;
        let mut report = drill.run(std::future::pending()).await;
        drill.clean_up(&mut report).await;
        report
    }

    /// Whether only the shop's own table and object exist, once everything pending has ended.
    pub async fn is_clean(&self) -> bool {
        self.pass(3_600.0).await;
        let objects = self
            .model
            .buckets()
            .unwrap()
            .list("drills", "")
            .await
            .unwrap();
        objects
            .iter()
            .map(|object| &object.key)
            .eq(["nightly/mine"])
            && self.ask("ListTables", json!({})).await["TableNames"] == json!(["orders"])
    }
}

impl Target for Shop {
    fn describe(&self) -> &Description {
        self.model.describe()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async {
            let mut body: Value = serde_json::from_slice(&request.body).unwrap();
            self.log
                .lock()
                .unwrap()
                .push((request.operation.clone(), body.clone()));
            let fate = self.hook.lock().unwrap()(&request.operation, &mut body);
            // As on a network, an interrupt can arrive during any call.
            tokio::task::yield_now().await;
            let request = Request::of(&request.operation, &body);
            match fate {
                Fate::Answered => self.model.call(&request).await,
                Fate::Rejected(error) => Ok(RawAnswer {
                    status: 400,
                    body: json!({ "__type": error, "message": "<b>no</b>" })
                        .to_string()
                        .into(),
                    ..RawAnswer::default()
                }),
                Fate::AnswerLost => self
                    .model
                    .call(&request)
                    .await
                    .and(Err(Unreachable::Timeout(1))),
                Fate::After(first) => self
                    .model
                    .call(&first)
                    .await
                    .and(self.model.call(&request).await),
            }
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.model.wait(time)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        self.model.now()
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.model.buckets()
    }
}
