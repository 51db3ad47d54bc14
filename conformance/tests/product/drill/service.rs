//! The service under test for `lookback drill`.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{Answer, RawAnswer, Request, Target, Unreachable};
use lookback_drill::{Bucket, Drill, Options, Origin, Plan, Report};
use lookback_in_process::model::Model;
use lookback_reference::{Choices, Settings};
use lookback_reference_server::storage::{Location, Store};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// What the hook does with a request.
pub enum HookAction {
    Forward,
    /// Responds with this error code, without calling the model.
    Reject(&'static str),
    /// Responds with HTTP 403, as AWS Backup denies a request.
    Deny,
    /// Applies the request, and edits the body of its response.
    Edit(fn(&mut Value)),
    /// Applies the request, but returns a timeout.
    LoseResponse,
    /// Applies this other request first, as a concurrent client would.
    ForwardAfter(Request),
}

/// Gets each request's operation and body, and may edit the body.
type Hook = Box<dyn FnMut(&str, &mut Value) -> HookAction + Send>;

/// The reference model with a table `orders`, a bucket in a temporary folder, a request log, and a hook that intercepts
/// requests.
pub struct TestService {
    model: Arc<Model>,
    /// The operation and body of each request received through [`Self::target`].
    pub log: Mutex<Vec<(String, Value)>>,
    hook: Mutex<Hook>,
    folder: TempDir,
}

/// A PutItem, or a DeleteItem if `value` is `None`. Keys and values contain "secret", so that tests can detect them in
/// reports.
pub fn write_request(key: &str, value: Option<u32>) -> Request {
    let id = json!({ "S": format!("secret-{key}") });
    match value {
        Some(value) => Request::of(
            "PutItem",
            &json!({ "TableName": "orders", "Item": { "id": id, "state": { "S": format!("secret-{value}") } } }),
        ),
        None => Request::of("DeleteItem", &json!({ "TableName": "orders", "Key": { "id": id } })),
    }
}

/// Adds `by_s` seconds to a timestamp member of a request, if it is present.
pub fn shift_time(body: &mut Value, member: &str, by_s: f64) {
    if let Some(time) = body.get_mut(member) {
        *time = json!(time.as_f64().unwrap() + by_s);
    }
}

impl TestService {
    /// Creates the table with point-in-time recovery and ten items, then advances the clock by `age_s`.
    pub async fn new(choices: Choices, age_s: f64) -> Arc<Self> {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(&Location::Folder(folder.path().into())).unwrap();
        let model = Model::new(Settings { choices, ..Settings::default() }).with_store(store);
        model.buckets().unwrap().create("drills").await.unwrap();
        // An unrelated object under the export prefix, which a drill must not delete.
        model.buckets().unwrap().put("drills", "nightly/mine", b"kept".to_vec()).await.unwrap();
        let service = Self {
            model: Arc::new(model),
            log: Mutex::default(),
            hook: Mutex::new(Box::new(|_, _| HookAction::Forward)),
            folder,
        };
        let key = |name| json!([{ "AttributeName": name, "KeyType": "HASH" }]);
        let table = json!({
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": key("id"), "DeletionProtectionEnabled": true,
            "AttributeDefinitions": (["id", "state"].map(|name| json!({ "AttributeName": name, "AttributeType": "S" }))),
            "GlobalSecondaryIndexes": [{ "IndexName": "by-state", "KeySchema": key("state"), "Projection": { "ProjectionType": "KEYS_ONLY" } }],
        });
        service.call_ok("CreateTable", table).await;
        service.advance_s(600.0).await;
        let recovery = json!({ "PointInTimeRecoveryEnabled": true });
        service
            .call_ok(
                "UpdateContinuousBackups",
                json!({ "TableName": "orders", "PointInTimeRecoverySpecification": recovery }),
            )
            .await;
        for number in 0..10 {
            service.send(write_request(&number.to_string(), Some(0))).await;
        }
        service.advance_s(age_s).await;
        Arc::new(service)
    }

    /// The model behind the log and the hook.
    pub fn target(self: &Arc<Self>) -> Arc<dyn Target> {
        Arc::new(ModifiedTarget::with_hooks(self.model.clone(), self.clone()))
    }

    /// Sends a request directly to the model, bypassing the log and the hook. Asserts success and returns the response
    /// body.
    pub async fn send(&self, request: Request) -> Value {
        let answer = Answer::new(self.model.call(&request).await.unwrap());
        assert!(answer.is_ok(), "{}", answer.shown());
        answer.json.unwrap()
    }

    /// Like [`Self::send`], given an operation and a body.
    pub async fn call_ok(&self, operation: &str, body: Value) -> Value {
        self.send(Request::of(operation, &body)).await
    }

    pub async fn advance_s(&self, seconds: f64) {
        self.model.wait(Duration::from_secs_f64(seconds)).await.unwrap();
    }

    /// The current time, as a point to restore to.
    pub async fn restore_point_now(&self) -> Origin {
        Origin::At((self.model.now().await.unwrap() * 1e6) as i64)
    }

    /// Creates an on-demand backup, as a source to restore from.
    pub async fn backup(&self) -> Origin {
        let created = self.call_ok("CreateBackup", json!({ "TableName": "orders", "BackupName": "nightly" })).await;
        Origin::Backup(created["BackupDetails"]["BackupArn"].as_str().unwrap().to_owned())
    }

    pub async fn delete_table(&self, name: &str) {
        for operation in ["UpdateTable", "DeleteTable"] {
            let table = json!({ "TableName": name, "DeletionProtectionEnabled": false });
            self.call_ok(operation, table).await;
            self.advance_s(600.0).await;
        }
    }

    pub fn set_hook(&self, hook: impl FnMut(&str, &mut Value) -> HookAction + Send + 'static) {
        *self.hook.lock().unwrap() = Box::new(hook);
    }

    /// Options for a drill that restores from `origin` and compares the copy with exports in the bucket.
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

    pub async fn plan_drill(self: &Arc<Self>, options: Options) -> Drill {
        Drill::new(Plan::new(self.target(), options).await.unwrap())
    }

    /// Plans and runs a drill, and cleans up after it.
    pub async fn drill(self: &Arc<Self>, options: Options) -> Report {
        let drill = self.plan_drill(options).await;
        let mut report = drill.run(std::future::pending()).await;
        drill.clean_up(&mut report).await;
        report
    }

    /// Lets pending work finish, and returns whether only the initial table and S3 object remain.
    pub async fn is_clean(&self) -> bool {
        self.advance_s(3_600.0).await;
        let objects = self.model.buckets().unwrap().list("drills", "").await.unwrap();
        objects.iter().map(|object| &object.key).eq(["nightly/mine"])
            && self.call_ok("ListTables", json!({})).await["TableNames"] == json!(["orders"])
    }
}

#[async_trait]
impl Hooks for TestService {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut body: Value = serde_json::from_slice(&request.body).unwrap();
        let operation = &request.operation;
        self.log.lock().unwrap().push((operation.clone().to_string(), body.clone()));
        let hook_action = self.hook.lock().unwrap()(operation.name(), &mut body);
        // As on a network, an interrupt can arrive during any call.
        tokio::task::yield_now().await;
        let request = Request { body: body.to_string().into(), ..request.clone() };
        match hook_action {
            HookAction::Forward => inner.call(&request).await,
            HookAction::Reject(error) => Ok(RawAnswer {
                status: 400,
                body: json!({ "__type": error, "message": "<b>no</b>" }).to_string().into(),
                ..RawAnswer::default()
            }),
            HookAction::Deny => Ok(RawAnswer {
                status: 403,
                body: br#"{"__type":"AccessDeniedException"}"#.to_vec(),
                ..RawAnswer::default()
            }),
            HookAction::Edit(edit) => {
                let mut response = inner.call(&request).await?;
                let mut body = serde_json::from_slice(&response.body).unwrap();
                edit(&mut body);
                response.body = body.to_string().into();
                Ok(response)
            }
            HookAction::LoseResponse => inner.call(&request).await.and(Err(Unreachable::Timeout(1))),
            HookAction::ForwardAfter(other) => inner.call(&other).await.and(inner.call(&request).await),
        }
    }
}
