//! A service whose clock the test moves between invocations of `lookback`.

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use lookback_client::clock::{self, MovableClock};
use lookback_client::endpoint::Endpoint;
use lookback_client::{Identities, Request, Target};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, Service as Model, Settings};
use lookback_reference_server::server::Running;
use lookback_runner::run::Answer as ParsedAnswer;
use serde_json::{Value, json};

use crate::hang::wait_until;
use crate::hooks::modified_backend::{Call, ModifiedBackend};

/// State shared between the test and the server.
#[derive(Default)]
struct Shared {
    requests: AtomicU64,
    /// The number of the request at which the client is killed; 0 for none.
    kill_at: AtomicU64,
    /// The client's process id; 0 between invocations.
    client_pid: AtomicU32,
    /// Makes every RestoreTableFromBackup fail with BackupNotFoundException.
    loses_backups: AtomicBool,
    /// Makes ListBackups return nothing.
    hides_backups: AtomicBool,
}

impl Shared {
    /// Waits for the client's process id: its first requests may arrive before the test has stored it.
    fn client_pid(&self) -> u32 {
        let client_pid = || self.client_pid.load(Ordering::SeqCst);
        wait_until(|| client_pid() != 0);
        client_pid()
    }

    /// Counts the request, and kills the client or fails a restore if that was asked for.
    fn answer(&self, mut call: Call<'_>) -> Answer {
        let number = 1 + self.requests.fetch_add(1, Ordering::SeqCst);
        if number == self.kill_at.load(Ordering::SeqCst) {
            kill(self.client_pid());
        }
        if call.operation == "RestoreTableFromBackup" && self.loses_backups.load(Ordering::SeqCst) {
            let error = ServiceError::new(ErrorCode::BackupNotFoundException, "Backup not found");
            return Answer::of_error(&error);
        }
        if call.operation == "ListBackups" && self.hides_backups.load(Ordering::SeqCst) {
            call.input["TableName"] = "another".into();
            return call.forward_input();
        }
        call.forward()
    }
}

fn kill(client_pid: u32) {
    let args = format!("kill -s KILL {client_pid}");
    let sent = std::process::Command::new("sh").args(["-c", &args]).status();
    assert!(sent.unwrap().success());
}

/// A running reference server, with controls for its clock and for fault injection.
pub struct Service {
    server: Running,
    shared: Arc<Shared>,
    clock: MovableClock,
    endpoint: Endpoint,
    /// The access key of the next invocations, unless that is the usual one.
    access_key: Mutex<Option<&'static str>>,
}

impl Service {
    pub async fn start() -> Self {
        let shared = Arc::new(Shared::default());
        let (model, hook) = (Model::new(Settings::default()), shared.clone());
        let backend = ModifiedBackend::new(model, move |call| hook.answer(call));
        let server = backend.serve_without_background_work(None).await;
        let url = server.url();
        let clock = MovableClock::probe(&format!("{url}{}", clock::PATH)).await.unwrap();
        let endpoint = Endpoint::connect(&url, "test", Identities::default(), None).await.unwrap();
        Self { server, shared, clock, endpoint, access_key: Mutex::default() }
    }

    pub fn use_access_key(&self, key: Option<&'static str>) {
        *self.access_key.lock().unwrap() = key;
    }

    pub fn access_key(&self) -> Option<&'static str> {
        *self.access_key.lock().unwrap()
    }

    pub fn url(&self) -> String {
        self.server.url()
    }

    /// Makes every later RestoreTableFromBackup fail with BackupNotFoundException.
    pub fn fail_restores(&self) {
        self.shared.loses_backups.store(true, Ordering::SeqCst);
    }

    pub fn hide_backups(&self, are_hidden: bool) {
        self.shared.hides_backups.store(are_hidden, Ordering::SeqCst);
    }

    /// The number of requests received so far.
    pub fn requests(&self) -> u64 {
        self.shared.requests.load(Ordering::SeqCst)
    }

    /// Kills the client at its `number`th request from now, before it gets the response.
    pub fn kill_at(&self, number: u64) {
        self.shared.kill_at.store(self.requests() + number, Ordering::SeqCst);
    }

    /// Sets the client's process id; 0 after it has ended.
    pub fn set_client_pid(&self, client_pid: u32) {
        self.shared.client_pid.store(client_pid, Ordering::SeqCst);
    }

    /// Advances the clock to this time, in seconds since the Unix epoch.
    pub async fn advance_to(&self, instant_s: f64) {
        let remaining_s = instant_s - self.clock.now().await.unwrap();
        self.advance_s(remaining_s.max(0.0)).await;
    }

    /// Advances the clock.
    pub async fn advance_s(&self, seconds: f64) {
        self.clock.advance(seconds).await.unwrap();
    }

    /// The names of the tables.
    pub async fn tables(&self) -> Vec<String> {
        let tables = self.request("ListTables", json!({})).await;
        strings(tables.at("/TableNames").unwrap())
    }

    /// The ARNs of the USER backups.
    pub async fn backups(&self) -> Vec<String> {
        let backups = self.request("ListBackups", json!({ "BackupType": "USER" })).await;
        let summaries = backups.at("/BackupSummaries").unwrap().as_array().unwrap();
        summaries.iter().map(|backup| backup["BackupArn"].to_string()).collect()
    }

    pub async fn delete_table(&self, table: &str) {
        self.request("DeleteTable", json!({ "TableName": table })).await;
    }

    async fn request(&self, operation: &str, body: Value) -> ParsedAnswer {
        ParsedAnswer::new(self.endpoint.call(&Request::of(operation, &body)).await.unwrap())
    }
}

pub fn strings(list: &Value) -> Vec<String> {
    let list = list.as_array().unwrap().iter();
    list.map(|text| text.as_str().unwrap().to_owned()).collect()
}
