//! The reference model, which loses one item, one backup or one table, once in all its processes together.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::Response;
use axum::serve::ListenerExt as _;
use lookback_client::transport::Transport;
use lookback_reference::{Answer, Buckets, Service, Settings};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Server};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

/// The file in the working directory whose creation decides which request meets the defect.
pub const STRUCK: &str = "struck";
/// Parts of the names of the operations that write items.
const WRITES: [&str; 5] = ["PutItem", "UpdateItem", "DeleteItem", "WriteItem", "Execute"];
/// How the name of the first backup of a generated program ends. The one case of the promises with such a name has no
/// items.
const FIRST_GENERATED_BACKUP: &str = "-nightly-0";
const SETTINGS: &str = "LOOKBACK_TEST_SERVICE";

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Lost {
    Item,
    Backup,
    Table,
}

/// What a service loses, at a restore from a backup.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Defect {
    pub lost: Lost,
    /// Whether a generated program has to have taken the backup.
    pub is_in_generated_program: bool,
}

/// What one process has restored, and what it has lost.
#[derive(Default)]
struct Damage {
    /// The time and the body of each write of items.
    writes: Vec<(i64, String)>,
    /// The time and the table of each backup, by its ARN.
    backups: BTreeMap<String, (i64, String)>,
    /// The ARNs of those that generated programs have taken.
    generated_backups: BTreeSet<String>,
    /// The ARNs of those that were described as AVAILABLE. Any other is not lost if it cannot be found yet.
    available_backups: BTreeSet<String>,
    /// The restored tables that nobody has scanned yet, each with its restore's request and response.
    unread_tables: BTreeMap<String, (Value, Value)>,
    /// The ARN of the backup, or the name of the table that is gone or has lost the item.
    name: Option<String>,
    item: Value,
}

fn not_found(error: &str) -> Answer {
    response(400, &json!({ "__type": format!("x#{error}"), "message": "not found" }))
}

impl Damage {
    /// Whether a restored table has to have an item. It need not if the item was written within a minute of the backup.
    fn is_certain(&self, item: &Value, (request, response): &(Value, Value)) -> bool {
        let Some((backup_us, table)) = self.backups.get(request["BackupArn"].as_str().unwrap()) else {
            return false;
        };
        let key_name = &response["TableDescription"]["KeySchema"][0]["AttributeName"];
        let key = item[key_name.as_str().unwrap()].to_string();
        !self.writes.iter().any(|(write_us, body)| {
            write_us.abs_diff(*backup_us) <= 60_000_000 && body.contains(table) && body.contains(&key)
        })
    }

    fn respond(&mut self, defect: Defect, call: Call<'_>) -> Answer {
        let (now_us, operation, input) = (call.now_us, call.operation, call.input.clone());
        let member = if defect.lost == Lost::Backup { "BackupArn" } else { "TableName" };
        let name = input[member].as_str().unwrap_or_default();
        let answer = call.forward();
        let mut output: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        if WRITES.iter().any(|it| operation.contains(it)) {
            self.writes.push((now_us, input.to_string()));
        }
        if let Some(arn) = output["BackupDetails"]["BackupArn"].as_str() {
            let table = arn.split('/').nth(1).unwrap().to_owned();
            let backup = input["BackupName"].as_str().unwrap();
            if backup.ends_with(FIRST_GENERATED_BACKUP) && self.writes.iter().any(|(_, body)| body.contains(&table)) {
                self.generated_backups.insert(arn.to_owned());
            }
            self.backups.insert(arn.to_owned(), (now_us, table));
        }
        let details = &output["BackupDescription"]["BackupDetails"];
        if details["BackupStatus"] == "AVAILABLE" {
            self.available_backups.insert(details["BackupArn"].as_str().unwrap().to_owned());
        }
        let is_restore = operation == "RestoreTableFromBackup"
            && answer.status == 200
            && (!defect.is_in_generated_program
                || self.generated_backups.contains(input["BackupArn"].as_str().unwrap()));
        if is_restore {
            let table = input["TargetTableName"].as_str().unwrap().to_owned();
            self.unread_tables.insert(table, (input.clone(), output.clone()));
        }
        let mut item = None;
        if operation == "Scan"
            && input["IndexName"].is_null()
            && let Some(items) = output["Items"].as_array()
            && let Some(restore) = self.unread_tables.remove(name)
        {
            let can_be_lost = |it: &&Value| defect.lost == Lost::Table || self.is_certain(it, &restore);
            item = items.iter().find(can_be_lost).cloned();
        }
        let is_due = match defect.lost {
            Lost::Backup => is_restore && self.available_backups.contains(name),
            Lost::Item | Lost::Table => item.is_some(),
        };
        if is_due && File::create_new(STRUCK).is_ok() {
            self.name = Some(name.to_owned());
            self.item = item.unwrap_or_default();
        }
        if self.name.as_deref() != Some(name) || operation.starts_with("Delete") {
            return answer;
        }
        match (defect.lost, output["Items"].as_array_mut()) {
            (Lost::Backup, _) => not_found("BackupNotFoundException"),
            (Lost::Table, _) => not_found("ResourceNotFoundException"),
            (Lost::Item, Some(items)) => {
                items.retain(|it| *it != self.item);
                output["Count"] = json!(items.len());
                response(200, &output)
            }
            (Lost::Item, None) => answer,
        }
    }
}

/// Without a defect, the service is correct.
pub fn backend(defect: Option<Defect>) -> Box<ModifiedBackend> {
    let model = Service::new(Settings::default()).with_buckets(Buckets::Served);
    let mut damage = Damage::default();
    Box::new(ModifiedBackend::new(model, move |call| match defect {
        Some(defect) => damage.respond(defect, call),
        None => call.forward(),
    }))
}

/// The command that starts the service. Unless it `offers_clock`, Lookback has to move the clock of its process.
pub fn command(defect: Option<Defect>, offers_clock: bool) -> String {
    let program = lookback_command::quote(&std::env::current_exe().unwrap().to_string_lossy());
    let settings = json!([defect, offers_clock]);
    format!("{SETTINGS}='{settings}' PORT={{port}} {program} --exact service::serve --ignored --nocapture")
}

#[tokio::test]
#[ignore = "the service that the other tests start"]
async fn serve() {
    let settings = std::env::var(SETTINGS).unwrap();
    let (defect, offers_clock): (Option<Defect>, bool) = serde_json::from_str(&settings).unwrap();
    let address: SocketAddr = format!("127.0.0.1:{}", std::env::var("PORT").unwrap()).parse().unwrap();
    let mut config = Config::default();
    if offers_clock {
        config.listen = address;
        config.clock = ClockKind::Manual;
    }
    let server = Server::start_with(config, backend(defect)).await.unwrap();
    if offers_clock {
        std::future::pending::<()>().await;
    }
    let state = Arc::new((server.url(), Transport::default()));
    let router = axum::Router::new().fallback(forward_all_but_clock).with_state(state);
    let listener = TcpListener::bind(address).await.unwrap();
    axum::serve(listener.tap_io(|it| it.set_nodelay(true).unwrap()), router).await.unwrap();
}

async fn forward_all_but_clock(State(state): State<Arc<(String, Transport)>>, request: Request) -> Response<Body> {
    let (server_url, transport) = &*state;
    let (mut head, body) = request.into_parts();
    if head.uri.path().starts_with("/_lookback") {
        return Response::builder().status(404).body(Body::empty()).unwrap();
    }
    head.uri = format!("{server_url}{}", head.uri).parse().unwrap();
    let body = axum::body::to_bytes(body, usize::MAX).await.unwrap();
    let response = transport.fetch(Request::from_parts(head, body)).await;
    response.unwrap().map(Body::from)
}
