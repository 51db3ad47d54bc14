//! The reference model with one total failure.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use lookback_conformance::server::clock::ClockKind;
use lookback_conformance::server::{Config, Running, Server};
use lookback_conformance::target::model::Model;
use lookback_conformance::target::{RawAnswer, Request, Target, Unreachable};
use lookback_reference::{Answer, Buckets, Service, Settings};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::ways::Row;
use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::hooks::modified_target::{Hooks, ModifiedTarget};

const SLOW_RESTORE_US: i64 = 40_000_000;
/// What a call takes on a real clock. A load sends no more calls than fit.
const LATENCY: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Defect {
    None,
    EmptyRestores,
    EmptyExports,
    EmptyImports,
    StoresNothing,
}

impl Defect {
    /// The paths that it strikes, of those that every command takes.
    pub fn paths(self) -> &'static [&'static str] {
        match self {
            Self::EmptyRestores => &["backup", "point in time"],
            Self::EmptyExports => &["full export"],
            Self::EmptyImports => &["import"],
            Self::None | Self::StoresNothing => &["restarts"],
        }
    }

    pub fn cases(self) -> &'static [&'static str] {
        match self {
            Self::None | Self::EmptyRestores => &["restore/all-items"],
            Self::EmptyExports => &["data-export/story-short"],
            Self::EmptyImports | Self::StoresNothing => &["data-import/story-json"],
        }
    }

    /// An operation that the tests of the struck path use, although the path works without it.
    pub fn operation_in_the_way(self) -> &'static str {
        match self {
            Self::EmptyExports => "DescribeExport",
            Self::EmptyImports => "DescribeImport",
            _ => "ListBackups",
        }
    }

    /// `emptied` has the tables that a broken path has created.
    fn respond(self, emptied: &mut BTreeSet<String>, mut call: Call<'_>) -> Answer {
        let name = |it: &Value| it.as_str().unwrap_or_default().to_owned();
        let table = name(&call.input["TableName"]);
        match (self, call.operation) {
            (Self::EmptyRestores, "RestoreTableFromBackup" | "RestoreTableToPointInTime") => {
                emptied.insert(name(&call.input["TargetTableName"]));
            }
            (Self::EmptyImports, "ImportTable") => {
                emptied.insert(name(&call.input["TableCreationParameters"]["TableName"]));
            }
            (_, "CreateTable") => drop(emptied.remove(&table)),
            (_, "Scan" | "Query") if emptied.contains(&table) => {
                let answer = call.forward();
                let nothing = json!({ "Items": [], "Count": 0, "ScannedCount": 0 });
                return if answer.status == 200 {
                    response(200, &nothing)
                } else {
                    answer
                };
            }
            (Self::EmptyExports, "ExportTableToPointInTime" | "DescribeExport") => {
                if call.operation != "DescribeExport" {
                    let filter =
                        json!({ "FilterExpression": "attribute_exists(no_such_attribute)" });
                    call.input["FilterSpecification"] = filter;
                }
                // Only the files show the loss.
                let answer = call.forward_input();
                let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
                let description = body
                    .get_mut("ExportDescription")
                    .and_then(Value::as_object_mut);
                description.map(|it| it.remove("FilterSpecification"));
                return response(answer.status, &body);
            }
            _ => {}
        }
        call.forward()
    }
}

/// A clock that cannot be moved, and follows the runtime's virtual time.
struct RealClock(Mutex<Instant>);

impl RealClock {
    async fn pass(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        tokio::time::sleep(time).await;
        let mut last = self.0.lock().await;
        let passed = last.elapsed();
        *last += passed;
        inner.wait(passed).await
    }
}

#[async_trait]
impl Hooks for RealClock {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        self.pass(inner, LATENCY).await?;
        // The model has added a millisecond for this call by itself.
        *self.0.lock().await += Duration::from_millis(1);
        inner.call(request).await
    }

    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        self.pass(inner, time).await
    }

    async fn now(&self, inner: &dyn Target) -> Result<f64, Unreachable> {
        self.pass(inner, Duration::ZERO).await?;
        inner.now().await
    }
}

/// Starts a service, and returns whether its address is a command rather than a URL, and that address.
pub async fn start(row: &Row, defect: Defect, servers: &mut Vec<Running>) -> (bool, String) {
    if defect == Defect::StoresNothing {
        return (true, crate::all::started::service::command("protocol"));
    }
    let mut settings = Settings::default();
    if row.is_slow {
        settings.choices.exact_restore_us = SLOW_RESTORE_US;
    }
    let lacking = (row.lacks_an_operation).then(|| row.defect.operation_in_the_way());
    let (model, mut emptied) = (
        Service::new(settings).with_buckets(Buckets::Served),
        BTreeSet::new(),
    );
    let backend = Box::new(ModifiedBackend::new(model, move |call| {
        match lacking == Some(call.operation) {
            true => response(400, &json!({ "__type": "x#UnknownOperationException" })),
            false => defect.respond(&mut emptied, call),
        }
    }));
    if row.is_persistent {
        let config = Config {
            clock: ClockKind::Manual,
            ..Config::default()
        };
        // This server stands for the disk of the process that is killed.
        let disk = Server::start_with(config, backend).await.unwrap();
        let command = crate::all::started::service::command("protocol");
        let command = format!("MODEL_URL={} {command}", disk.url());
        servers.push(disk);
        return (true, command);
    }
    let mut service = ModifiedTarget::new(Arc::new(Model::with(backend)));
    if row.has_real_clock {
        service.hooks = Arc::new(RealClock(Instant::now().into()));
        service.description.movable_clock = false;
        (service.description.lacks).insert(lookback_client::Need::MovableClock);
    }
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let url = format!(
        "{}/{}",
        crate::closed_port::url(),
        COUNT.fetch_add(1, Ordering::Relaxed)
    );
    lookback_service::setup::serve_in_process(&url, Arc::new(service));
    (false, url)
}
