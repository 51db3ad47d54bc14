//! A durable service: the model, with a log of its requests that it replays when it is started again. A defect edits
//! that log.
//!
//! The log has no files, so the service offers neither exports nor imports across a restart.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use lookback_client::fault::{Cut, Shutdown};
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model;
use lookback_reference::{Buckets, Caller, Choices, Service, Settings};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::json::Json as _;

/// The operation that restarts it, so that a written test can do so too.
pub const RESTART: &str = "Restart";
/// The header by which a target in this process says that its client has left.
const LEFT: &str = "ClientHasLeft";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    None,
    /// It is correct: a job that is still in progress is forgotten.
    DropsRunningJobs,
    KeepsNothing,
    /// It does not store the last request of this operation.
    Forgets(&'static str),
    /// It stores no request of this operation.
    ForgetsAll(&'static str),
    /// It stores the requests of this operation without the field at this JSON pointer.
    ForgetsField {
        operation: &'static str,
        path: &'static str,
    },
    ForgetsTokens,
    /// The table that was last created stays CREATING, after a restart or after its client has left.
    StrandsTables,
    /// After a restart, its indexes have an item too many.
    TearsIndexes,
    /// It refuses the next connection after a client has left.
    Crashes,
    /// This needs no restart.
    IgnoresTokens,
}

struct Entry {
    now_us: i64,
    caller: Caller,
    operation: String,
    input: Value,
    is_running: bool,
}

impl Defect {
    fn recover(self, log: &mut Vec<Entry>) {
        match self {
            Self::KeepsNothing => log.clear(),
            Self::DropsRunningJobs => drop(log.pop_if(|it| it.is_running)),
            Self::Forgets(operation) => {
                let last = log.iter().rposition(|it| it.operation == operation);
                last.into_iter().for_each(|it| drop(log.remove(it)));
            }
            Self::ForgetsAll(operation) => log.retain(|it| it.operation != operation),
            Self::ForgetsField { operation, path } => {
                for entry in log.iter_mut().filter(|it| it.operation == operation) {
                    entry.input.remove_at(path);
                }
            }
            Self::ForgetsTokens => {
                for (number, entry) in log.iter_mut().enumerate() {
                    renew_tokens(&mut entry.input, number);
                }
            }
            _ => {}
        }
    }
}

/// Makes each token one that the model has not seen. Without any, it would reject an export.
fn renew_tokens(input: &mut Value, number: usize) {
    let members = input.as_object_mut().unwrap().iter_mut();
    for (_, token) in members.filter(|(name, _)| name.starts_with("Client")) {
        *token = json!(format!("new-{number}"));
    }
}

pub fn backend(defect: Defect, choices: Choices) -> ModifiedBackend {
    let new = move || {
        let choices = choices.clone();
        Service::new(Settings { choices, ..Settings::default() }).with_buckets(Buckets::Served)
    };
    let (mut log, mut stranded, mut is_torn) = (Vec::<Entry>::new(), Value::Null, false);
    ModifiedBackend::new(new(), move |mut call: Call<'_>| {
        let created = |it: &Entry| it.input.get("TargetTableName").or(it.input.get("TableName")).cloned();
        if [RESTART, LEFT].contains(&call.operation) {
            let running = log.last().filter(|it| it.is_running && defect == Defect::StrandsTables);
            stranded = running.and_then(created).unwrap_or(stranded.take());
        }
        if call.operation == RESTART {
            defect.recover(&mut log);
            (*call.model, is_torn) = (new(), defect == Defect::TearsIndexes);
            for it in &log {
                let (target, body) = (format!("DynamoDB_20120810.{}", it.operation), it.input.to_string());
                call.model.answer(it.now_us, &it.caller, Some(&target), body.as_bytes());
            }
            return response(200, &json!({}));
        }
        if defect == Defect::IgnoresTokens && call.input.is_object() {
            renew_tokens(&mut call.input, log.len());
        }
        let mut entry = Entry {
            now_us: call.now_us,
            caller: call.caller.clone(),
            operation: call.operation.to_owned(),
            input: call.input.clone(),
            is_running: false,
        };
        let answer = call.forward_input();
        // The response to a change of tags has no body.
        let mut output: Value = serde_json::from_slice(&answer.body).unwrap_or(json!({}));
        let status =
            ["/TableDescription/TableStatus", "/BackupDetails/BackupStatus"].iter().find_map(|it| output.pointer(it));
        entry.is_running = status.is_some_and(|it| it.as_str().unwrap().ends_with("ING"));
        if let Some(table) = output.get_mut("Table").filter(|it| it["TableName"] == stranded) {
            table["TableStatus"] = json!("CREATING");
        }
        if let Some(Value::Array(items)) = output.get_mut("Items")
            && is_torn
            && entry.input.get("IndexName").is_some()
        {
            items.push(json!({ "pk": { "S": "torn" }, "g": { "S": "torn" } }));
        }
        log.push(entry);
        response(answer.status, &output)
    })
}

/// The service in this process.
pub struct Durable(Model, Defect, AtomicBool);

pub fn target(defect: Defect, choices: Choices) -> Arc<dyn Target> {
    let model = Model::with(Box::new(backend(defect, choices)));
    Arc::new(Durable(model, defect, AtomicBool::new(false)))
}

/// A service that keeps its whole state at a restart, of which the backend learns by the operation [`RESTART`].
pub fn without_log(backend: ModifiedBackend) -> Arc<dyn Target> {
    let model = Model::with(Box::new(backend));
    Arc::new(Durable(model, Defect::None, AtomicBool::new(false)))
}

impl Durable {
    async fn tell(&self, event: &str) {
        Target::call(&self.0, &Request::of(event, &json!({}))).await.unwrap();
    }
}

impl Wrapper for Durable {
    fn inner(&self) -> &dyn Target {
        &self.0
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let crashes = self.1 == Defect::Crashes && request.cut.is_some();
            if self.2.swap(crashes, Ordering::Relaxed) {
                return Err(Unreachable::Refused("it has crashed".to_owned()));
            }
            let answer = self.inner().call(request).await;
            if request.cut == Some(Cut::BeforeResponse) {
                self.tell(LEFT).await;
            }
            answer
        })
    }

    fn stop_and_start(&self, _: Shutdown) -> Option<Pending<'_, (), String>> {
        Some(Box::pin(async {
            self.tell(RESTART).await;
            Ok(())
        }))
    }
}

lookback_client::target_from_wrapper!(Durable);
