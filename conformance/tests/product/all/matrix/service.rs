//! The reference model with one total failure.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_in_process::model::Model;
use lookback_reference::{Answer, Buckets, Service, Settings};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::ways::Row;
use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::hooks::modified_target::ModifiedTarget;
use crate::running_clock;

const SLOW_RESTORE_US: i64 = 40_000_000;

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
                return if answer.status == 200 { response(200, &nothing) } else { answer };
            }
            (Self::EmptyExports, "ExportTableToPointInTime" | "DescribeExport") => {
                if call.operation != "DescribeExport" {
                    let filter = json!({ "FilterExpression": "attribute_exists(no_such_attribute)" });
                    call.input["FilterSpecification"] = filter;
                }
                // Only the files show the loss.
                let answer = call.forward_input();
                let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
                let description = body.get_mut("ExportDescription").and_then(Value::as_object_mut);
                description.map(|it| it.remove("FilterSpecification"));
                return response(answer.status, &body);
            }
            _ => {}
        }
        call.forward()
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
    let (model, mut emptied) = (Service::new(settings).with_buckets(Buckets::Served), BTreeSet::new());
    let backend = Box::new(ModifiedBackend::new(model, move |call| match lacking == Some(call.operation) {
        true => response(400, &json!({ "__type": "x#UnknownOperationException" })),
        false => defect.respond(&mut emptied, call),
    }));
    if row.is_persistent {
        let config = Config { clock: ClockKind::Manual, ..Config::default() };
        // This server stands for the disk of the process that is killed.
        let disk = Server::start_with(config, backend).await.unwrap();
        let command = crate::all::started::service::command("protocol");
        let command = format!("MODEL_URL={} {command}", disk.url());
        servers.push(disk);
        return (true, command);
    }
    let model = Model::with(backend);
    let service = match row.has_real_clock {
        true => running_clock::real(model),
        false => ModifiedTarget::new(Arc::new(model)),
    };
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let url = format!("{}/{}", crate::closed_port::url(), COUNT.fetch_add(1, Ordering::Relaxed));
    lookback_setup::setup::serve_in_process(&url, Arc::new(service));
    (false, url)
}
