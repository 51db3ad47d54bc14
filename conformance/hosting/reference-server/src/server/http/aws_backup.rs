//! Translates a request for AWS Backup into a call like DynamoDB's, and its response back (rules 1 to 3 in
//! `corpus/aws-backup.md`).

use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use lookback_client::aws_backup::{CONTENT_TYPE, ERROR_HEADER, TARGET_PREFIX, from_http};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::Caller;
use serde_json::{Map, Value};

use super::reply::Reply;
use super::{BODY_BYTES_MAX, State, call};
use crate::server::body::read;
use crate::server::connections::ConnectionDropped;

/// The one operation whose response has no body.
const WITHOUT_CONTENT: &str = "PutRestoreValidationResult";

pub(super) async fn respond(
    state: &State,
    caller: Caller,
    parts: &Parts,
    body: Body,
) -> Result<Response, ConnectionDropped> {
    let (method, path) = (parts.method.as_str(), parts.uri.path());
    let translated = match read(body, BODY_BYTES_MAX).await {
        Ok(body) => from_http(method, path, parts.uri.query().unwrap_or_default(), &body).ok_or_else(|| {
            let text = format!(
                "Lookback does not serve {method} {path:.200} of AWS Backup. It has vaults, plans, recovery points, and backup, \
                 copy and restore jobs (`What is not served` in docs/server.md). Skip or stub this call in tests, or send all of AWS Backup \
                 to another emulator by AWS_ENDPOINT_URL_BACKUP"
            );
            ServiceError::new(ErrorCode::UnknownOperationException, text)
        }),
        Err(error) => Err(ServiceError::serialization(error.to_string())),
    };
    let (operation, mut reply) = match translated {
        Ok((operation, body)) => {
            let target = Some(format!("{TARGET_PREFIX}{operation}"));
            (operation, call::execute(state, parts, caller, target, body.into()).await)
        }
        Err(error) => ("", state.error_reply(StatusCode::BAD_REQUEST, &error).await),
    };
    state.scheduler.lock().await.log_remarks();
    state.deliver(operation, &reply).await?;
    let error = (!reply.status.is_success()).then(|| take_error_name(&mut reply));
    if error.is_none() && operation == WITHOUT_CONTENT {
        (reply.status, reply.body) = (StatusCode::NO_CONTENT, Vec::new());
    }
    reply.content_type = CONTENT_TYPE;
    let mut response = state.to_response(reply);
    if let Some(Ok(name)) = error.as_deref().map(HeaderValue::from_str) {
        response.headers_mut().insert(ERROR_HEADER, name);
    }
    Ok(response)
}

/// Takes `__type` out of the body of an error. Those of injected faults have the form of DynamoDB's so far.
fn take_error_name(reply: &mut Reply) -> String {
    let mut members: Map<String, Value> = serde_json::from_slice(&reply.body).unwrap_or_default();
    let name = members.remove("__type").unwrap_or_default();
    if let Some(message) = members.remove("message") {
        members.insert("Message".to_owned(), message);
    }
    reply.body = Value::from(members).to_string().into_bytes();
    match name.as_str().and_then(|it| it.rsplit('#').next()) {
        Some(name) if !reply.status.is_server_error() => name.to_owned(),
        _ => "ServiceUnavailableException".to_owned(),
    }
}
