//! A service that answers as DynamoDB was recorded to, also where `--choices typical` does not.
//!
//! Each record with the field `not_followed` or `contradicted_by` has an [`Application`] here, which changes the
//! server's settings or its answers. So has a record that only sets a bound, to which the server does not go. The
//! catalogue and `explore` have to pass the result, so such a record cannot make Lookback accuse DynamoDB.

mod recovery;
mod tables_and_items;
mod tests;
mod wording;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use async_trait::async_trait;
use lookback_client::s3::S3Error;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_reference::{Choices, Settings};
use serde_json::{Value, json};

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// What DynamoDB does according to some records, as a change of the typical server.
struct Application {
    records: &'static [&'static str],
    settings: fn(&mut Settings),
    /// May change the request, or reply in place of the server.
    before: fn(&mut Call, &mut Memory) -> Option<Reply>,
    after: fn(&Call, &mut Memory, &mut Reply),
    /// Steps on which the change shows, in the notation of `tests::transcript`.
    occasion: fn() -> Value,
}

const NO_CHANGE: Application =
    Application { records: &[], settings: |_| {}, before: |_, _| None, after: |_, _, _| {}, occasion: || json!([]) };

fn applications() -> Vec<&'static Application> {
    let lists = [recovery::ALL, tables_and_items::ALL, wording::ALL];
    lists.into_iter().flatten().collect()
}

struct Call {
    request: Request,
    /// The request's body, which is null if it is not JSON.
    input: Value,
    now_s: f64,
    /// Whether it is an import from a bucket that does not exist.
    is_bucket_missing: bool,
    /// Lives until the call has ended, or was given up.
    in_flight: Arc<()>,
}

impl Call {
    fn is(&self, operation: &str) -> bool {
        self.request.operation == operation.into()
    }

    /// Identifies a table, given by its name or its ARN, among those of all callers.
    fn table_key(&self, table: &str) -> String {
        let name = table.rsplit('/').next().unwrap();
        format!("{:?}/{name}", self.request.caller)
    }

    /// The key of the table that the request makes, or else names.
    fn table(&self) -> String {
        let fields = ["TargetTableName", "TableName", "ResourceArn"];
        let table = fields.iter().find_map(|it| self.input[it].as_str());
        self.table_key(table.unwrap_or_default())
    }
}

#[derive(Clone, PartialEq)]
struct Reply {
    status: u16,
    body: Value,
}

impl Reply {
    fn error(name: &str, message: &str) -> Self {
        let namespace = match name {
            "ValidationException" => "com.amazon.coral.validate",
            _ => "com.amazonaws.dynamodb.v20120810",
        };
        Self { status: 400, body: json!({ "__type": format!("{namespace}#{name}"), "message": message }) }
    }

    fn message(&self) -> &str {
        self.body["message"].as_str().unwrap_or_default()
    }

    /// The description of a table that the body has.
    fn table(&mut self) -> Option<&mut Value> {
        let mut fields = self.body.as_object_mut()?.iter_mut();
        let field = fields.find(|it| ["Table", "TableDescription"].contains(&it.0.as_str()));
        field.map(|it| it.1)
    }
}

/// What the earlier calls have shown. The service sends no requests of its own to DynamoDB, since a rehearsal counts
/// them.
#[derive(Default)]
struct Memory {
    /// When each operation has last succeeded, for each table.
    accepted_s: BTreeMap<(String, String), f64>,
    /// The last description of each table.
    tables: BTreeMap<String, Value>,
    /// The items of the transactions that are in flight.
    locked_items: Vec<(Weak<()>, String)>,
    /// Whatever else an application needs, under a name of its own.
    notes: BTreeMap<String, Value>,
}

impl Memory {
    /// Whether an operation has succeeded on the table of a call within the last `seconds`.
    fn is_within(&self, seconds: f64, operation: &str, call: &Call) -> bool {
        let accepted_s = self.accepted_s.get(&(operation.to_owned(), call.table()));
        accepted_s.is_some_and(|it| call.now_s < it + seconds)
    }

    fn note(&mut self, name: String) -> &mut Value {
        self.notes.entry(name).or_default()
    }

    fn take_in(&mut self, call: &Call, reply: &mut Reply) {
        if reply.status == 200 {
            let key = (call.request.operation.to_string(), call.table());
            self.accepted_s.insert(key, call.now_s);
        }
        if let Some(table) = reply.table() {
            self.tables.insert(call.table(), table.clone());
        }
    }
}

struct AsRecorded {
    applications: Vec<&'static Application>,
    memory: Mutex<Memory>,
}

async fn is_bucket_missing(inner: &dyn Target, input: &Value) -> bool {
    let source = &input["S3BucketSource"];
    let (Some(bucket), Some(s3)) = (source["S3Bucket"].as_str(), inner.buckets()) else {
        return false;
    };
    let prefix = source["S3KeyPrefix"].as_str().unwrap_or_default();
    matches!(s3.list(bucket, prefix).await, Err(S3Error::Missing(_)))
}

#[async_trait]
impl Hooks for AsRecorded {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let input: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let mut call = Call {
            request: request.clone(),
            input: input.clone(),
            now_s: inner.now().await?,
            is_bucket_missing: is_bucket_missing(inner, &input).await,
            in_flight: Arc::default(),
        };
        let own_reply = {
            let mut memory = self.memory.lock().unwrap();
            let mut applications = self.applications.iter();
            applications.find_map(|it| (it.before)(&mut call, &mut memory))
        };
        if let Some(Reply { status, body }) = own_reply {
            return Ok(RawAnswer {
                status,
                headers: Vec::new(),
                body: body.to_string().into_bytes(),
                latency: Default::default(),
                is_within_rate: false,
                clause: None,
            });
        }
        if call.input != input {
            call.request.body = call.input.to_string().into();
        }
        if call.is("TransactWriteItems") {
            // The model in this process answers at once, so no other call could meet the transaction.
            tokio::task::yield_now().await;
        }
        let mut answer = inner.call(&call.request).await?;
        // No record changes a page of items, and to parse each would double the cost of a run.
        if answer.status == 200 && (call.is("Scan") || call.is("Query")) {
            return Ok(answer);
        }
        let original = Reply { status: answer.status, body: serde_json::from_slice(&answer.body).unwrap_or_default() };
        let (mut reply, mut memory) = (original.clone(), self.memory.lock().unwrap());
        for application in &self.applications {
            (application.after)(&call, &mut memory, &mut reply);
        }
        memory.take_in(&call, &mut reply);
        if reply != original {
            answer.status = reply.status;
            answer.body = reply.body.to_string().into_bytes();
            let is_of_body = |name: &str| ["content-length", "x-amz-crc32"].contains(&name);
            answer.headers.retain(|it| !is_of_body(&it.0));
        }
        Ok(answer)
    }
}

fn settings_with(applications: &[&Application]) -> Settings {
    let mut settings = Settings { choices: Choices::typical(), ..Settings::default() };
    for application in applications {
        (application.settings)(&mut settings);
    }
    settings
}

fn wrap_with(applications: Vec<&'static Application>, server: Arc<dyn Target>) -> Arc<dyn Target> {
    let hooks = AsRecorded { applications, memory: Mutex::default() };
    Arc::new(ModifiedTarget::with_hooks(server, Arc::new(hooks)))
}

/// The settings of the server that [`wrap`] takes.
pub fn settings() -> Settings {
    settings_with(&applications())
}

/// Applies all records to the answers of a server.
pub fn wrap(server: Arc<dyn Target>) -> Arc<dyn Target> {
    wrap_with(applications(), server)
}
