//! The reference server behind a proxy that logs every call, and injects faults and delays.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use lookback_client::clock::expiring::SCOPES_PATH;
use lookback_reference::Settings;
use lookback_reference_server::server::{Config, Running};
use serde_json::{Value, json};

use crate::hooks::proxy::{self, Incoming, edit_json, relay};

/// A call that has reached the server. For S3, `operation` is the HTTP method and `text` the path.
#[derive(Debug)]
pub struct Call {
    pub operation: String,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    LoseRequest,
    LoseAnswer,
    ServerError,
    ServerErrorAfterEffect,
    Throttle,
    Deny,
}

/// Chooses the fault of a call from its number and its operation.
type Faults = Box<dyn FnMut(usize, &str) -> Option<Fault> + Send>;

#[derive(Default)]
pub struct Behaviour {
    pub faults: Option<Faults>,
    /// Makes the service one without a movable clock.
    pub hides_clock: bool,
    /// How long a new table is CREATING in real time.
    pub creation: Duration,
    /// Whether such a table can be deleted nevertheless.
    pub deletes_while_creating: bool,
    /// Whether the last page of a Scan or Query has `"LastEvaluatedKey": {}`.
    pub ends_with_empty_cursor: bool,
    pub calls: Vec<Call>,
    count: usize,
    /// Whether the command looks for what could expire, which ends with a move of the clock. Those calls get no number
    /// and no fault.
    is_searching: bool,
    created: BTreeMap<String, Instant>,
}

pub struct Proxy {
    pub url: String,
    pub server: Running,
    behaviour: Arc<Mutex<Behaviour>>,
}

impl Proxy {
    pub async fn start(settings: Settings) -> Self {
        let config = Config { settings, ..Config::default() };
        let behaviour = Arc::default();
        let (server, url) = proxy::start(config, Arc::clone(&behaviour), handle).await;
        Self { url, server, behaviour }
    }

    pub fn behaviour(&self) -> MutexGuard<'_, Behaviour> {
        self.behaviour.lock().unwrap()
    }
}

fn error(status: u16, name: &str, is_s3: bool) -> Response {
    let body = match is_s3 {
        true => format!("<Error><Code>{name}</Code></Error>"),
        false => json!({ "__type": name, "message": "injected" }).to_string(),
    };
    (axum::http::StatusCode::from_u16(status).unwrap(), body).into_response()
}

fn broken_connection() -> Response {
    let failing = futures::stream::once(async { Err::<Vec<u8>, _>(std::io::Error::other("injected")) });
    Body::from_stream(failing).into_response()
}

async fn handle(behaviour: Arc<Mutex<Behaviour>>, request: Incoming) -> Response {
    let (head, target) = (&request.head, request.operation());
    let (is_s3, operation) = (target.is_none(), target.unwrap_or(head.method.as_str()));
    let is_clock = head.uri.path().starts_with("/_lookback/");
    let text = match is_s3 {
        true => head.uri.path().to_owned(),
        false => String::from_utf8_lossy(&request.body).into_owned(),
    };
    let (fault, is_creating, ends_with_empty_cursor) = {
        let mut behaviour = behaviour.lock().unwrap();
        if is_clock && behaviour.hides_clock {
            return error(404, "NotFound", true);
        }
        if is_clock {
            behaviour.is_searching = head.uri.path() == SCOPES_PATH;
        }
        let is_numbered = !is_clock && !behaviour.is_searching;
        behaviour.count += usize::from(is_numbered);
        let number = behaviour.count;
        let fault = behaviour.faults.as_mut().filter(|_| is_numbered).and_then(|it| it(number, operation));
        match fault {
            Some(Fault::LoseRequest) => return broken_connection(),
            Some(Fault::ServerError) => return error(500, "InternalServerError", is_s3),
            Some(Fault::Throttle) => {
                return error(if is_s3 { 503 } else { 400 }, "ThrottlingException", is_s3);
            }
            Some(Fault::Deny) => return error(403, "AccessDenied", is_s3),
            _ => {}
        }
        let mut young = behaviour.created.iter().filter(|(_, at)| at.elapsed() < behaviour.creation);
        let is_creating = young.any(|(quoted_name, _)| text.contains(quoted_name));
        if is_creating && (operation.contains("Item") || matches!(operation, "Query" | "Scan")) {
            return error(400, "ResourceNotFoundException", false);
        }
        if is_creating && operation == "DeleteTable" && !behaviour.deletes_while_creating {
            return error(400, "ResourceInUseException", false);
        }
        if operation == "CreateTable" {
            let name = serde_json::from_str::<Value>(&text).unwrap_or_default()["TableName"].to_string();
            behaviour.created.entry(name).or_insert_with(Instant::now);
        }
        let operation = operation.to_owned();
        behaviour.calls.extend((!is_clock).then_some(Call { operation, text }));
        (fault, is_creating, behaviour.ends_with_empty_cursor)
    };
    let Ok(mut answer) = request.forward(request.headers()).await else {
        return broken_connection();
    };
    let mut edit = |change: fn(&mut Value)| {
        if answer.status == 200 {
            edit_json(&mut answer, change);
        }
    };
    if is_creating && operation == "DescribeTable" {
        edit(|json| json["Table"]["TableStatus"] = json!("CREATING"));
    } else if ends_with_empty_cursor && matches!(operation, "Query" | "Scan") {
        edit(|json| {
            let members = json.as_object_mut().unwrap();
            members.entry("LastEvaluatedKey").or_insert(json!({}));
        });
    }
    match fault {
        Some(Fault::LoseAnswer) => broken_connection(),
        Some(Fault::ServerErrorAfterEffect) => error(500, "InternalServerError", is_s3),
        _ => relay(answer),
    }
}
