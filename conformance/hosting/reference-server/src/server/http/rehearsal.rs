//! The routes by which a command tells `lookback rehearse` about its tests. Any other server only responds.
//!
//! | request | response |
//! |---|---|
//! | `POST /_lookback/faults/start`, `/stop` or `/test` | that of `GET /_lookback/faults` |
//! | `POST /_lookback/server` with `{"test": NAME}`, and perhaps `accounts` | `{"endpoint": URL}` of an empty server, or `null` for this one |
//! | `DELETE /_lookback/server` at that URL | `{}`, and that server stops |

use axum::body::Body;
use axum::http::{Method, StatusCode};
use serde::Deserialize;
use serde_json::json;

use super::State;
use super::reply::{Reply, json_reply};
use crate::server::accounts::{Accounts, account_number};
use crate::server::body::read;
use crate::server::{control, faults};

const SERVER_PATH: &str = "/_lookback/server";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ServerRequest {
    test: String,
    /// The fixture's options, so that its test has the same accounts as outside a rehearsal.
    accounts: Option<FixtureAccounts>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FixtureAccounts {
    account: Option<String>,
    single_account: bool,
}

/// Returns `None` for any other path.
pub(super) async fn handle(state: &State, method: &Method, path: &str, body: Body) -> Option<Reply> {
    if path != SERVER_PATH {
        let (_, mark) = faults::MARK_PATHS.into_iter().find(|(it, _)| *it == path)?;
        if method != Method::POST {
            return Some(state.wrong_method_reply("POST").await);
        }
        if let Some(session) = &state.session {
            session.mark(mark);
        }
        return Some(state.faults_reply(|plan| Ok(faults::show(plan))).await);
    }
    let (status, body) = match *method {
        Method::POST => match start_server(state, body).await {
            Ok(url) => (StatusCode::OK, json!({ "endpoint": url }).to_string()),
            Err(text) => (StatusCode::BAD_REQUEST, control::error_body(&text)),
        },
        Method::DELETE => {
            if let Some(session) = &state.session {
                session.stop_test_server();
            }
            (StatusCode::OK, "{}".to_owned())
        }
        _ => return Some(state.wrong_method_reply("POST, DELETE").await),
    };
    Some(json_reply(status, body, state.now_us().await))
}

async fn start_server(state: &State, body: Body) -> Result<Option<String>, String> {
    let body = read(body, faults::BODY_BYTES_MAX).await;
    let request: ServerRequest = serde_json::from_slice(&body.map_err(|it| it.to_string())?)
        .map_err(|error| format!("{error}: send {{\"test\": NAME}}"))?;
    let Some(session) = &state.session else {
        return Ok(None);
    };
    let mut accounts = None;
    if let Some(given) = request.accounts {
        accounts = Some(Accounts {
            account: given.account.as_deref().map(account_number).transpose()?,
            single_account: given.single_account,
            is_default: false,
        });
    }
    let started = session.start_test_server(&request.test, accounts).await;
    started.map_err(|error| error.to_string())
}
