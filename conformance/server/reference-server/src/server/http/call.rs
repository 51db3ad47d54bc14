//! Reads a DynamoDB or STS call from its HTTP request, identifies the caller and runs the operation.

use std::borrow::Cow;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, CONTENT_TYPE, Caller};

use super::reply::Reply;
use super::{BODY_BYTES_MAX, State};
use crate::server::body::{ReadError, read};
use crate::server::compressed::{self, DecompressError};
use crate::server::operation::{self, OperationRequest, TARGET_HEADER};
use crate::server::s3_api::request::{Signer, credential};
use crate::server::{endpoints, sts};

/// Sent by clients that move the clock themselves: `Describe*` returns the current status without waiting.
const NO_WAIT_HEADER: HeaderName = HeaderName::from_static("x-lookback-at-once");

/// Responds to `POST /`: a DynamoDB or STS operation.
pub(super) async fn handle_operation(state: &State, parts: &Parts, body: Body) -> Reply {
    let body = match read(body, BODY_BYTES_MAX).await {
        Ok(body) => body,
        Err(ReadError::TooLarge(_)) => return state.too_large_reply().await,
        Err(error @ ReadError::Broken(_)) => {
            let error = ServiceError::serialization(error.to_string());
            return state.error_reply(StatusCode::BAD_REQUEST, &error).await;
        }
    };
    let target = header_text(&parts.headers, &TARGET_HEADER);
    // DynamoDB names the operation in a header, STS in the body.
    if let Some(account) = target.is_none().then(|| sts::account(parts)).flatten() {
        let assumed = sts::role::assume(&body, &state.accounts, state.now_us().await);
        let (status, body) = assumed.unwrap_or_else(|| sts::answer(&account, &body));
        let now_us = state.now_us().await;
        return Reply::new(status, sts::CONTENT_TYPE, body.into_bytes(), now_us);
    }
    let encoding = header_text(&parts.headers, &header::CONTENT_ENCODING);
    let body = match compressed::decompress(encoding.as_deref(), body, BODY_BYTES_MAX) {
        Ok(body) => body,
        Err(DecompressError::TooLarge) => return state.too_large_reply().await,
        Err(DecompressError::InvalidEncoding) => {
            let encoding = encoding.unwrap_or_default();
            tracing::info!(%encoding, "a body is neither valid gzip nor valid deflate: DynamoDB returns HTTP 500, too");
            return state.internal_error_reply().await;
        }
    };
    let caller = match caller(parts) {
        Ok(caller) => caller,
        Err(error) => return state.error_reply(StatusCode::BAD_REQUEST, &error).await,
    };
    execute(state, parts, caller, target.map(Cow::into_owned), body).await
}

/// Runs an operation of DynamoDB or AWS Backup, with the fault that is due.
pub(super) async fn execute(
    state: &State,
    parts: &Parts,
    caller: Caller,
    target: Option<String>,
    body: Bytes,
) -> Reply {
    let name = operation::name(target.as_deref());
    state.scopes.note(name, &caller);
    let fault = state.next_fault(name, &caller, &body);
    let session = state.session.as_ref();
    let signed = session.and_then(|_| parts.headers.get("x-amz-date")?.to_str().ok());
    let (fault, jump_us_max) = state.before_call(name, &body, fault, signed).await;
    let request = OperationRequest {
        caller,
        target,
        body,
        fault,
        jump_us_max,
        stops_at_active: session.is_some_and(|it| it.stops_at_active()),
        shows_unready_index: session.is_some_and(|it| !it.is_client_insisting()),
        skips_waiting: parts.headers.contains_key(NO_WAIT_HEADER),
    };
    let Some(attempt) = request.execute(&state.scheduler, state.clock_kind).await else {
        tracing::error!("an operation failed inside the server; this is a defect of Lookback");
        return state.internal_error_reply().await;
    };
    // There is no response only if an injected fault kept the request from the model.
    let answer = attempt.answer.unwrap_or(Answer {
        status: 200,
        body: Vec::new(),
        clause: None,
    });
    let host = header_text(&parts.headers, &header::HOST);
    let body = match (endpoints::OPERATION == request.name(), host) {
        (true, Some(host)) => endpoints::with_host(&host, answer.body),
        _ => answer.body,
    };
    let status = StatusCode::from_u16(answer.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    Reply {
        fault: request.fault.clone(),
        ..Reply::new(status, CONTENT_TYPE, body, attempt.now_us)
    }
}

/// Identifies the caller from the Authorization header or, without one, from a presigned URL.
pub(super) fn caller(parts: &Parts) -> Result<Caller, ServiceError> {
    let header = header_text(&parts.headers, &header::AUTHORIZATION);
    let header = match header {
        Some(header) => Some(header),
        None => presigned_authorization(parts)?.map(Cow::Owned),
    };
    let mut caller = Caller::of_authorization(header.as_deref())?;
    if let Some(Signer(account)) = parts.extensions.get() {
        caller.account.clone_from(account);
    }
    Ok(caller)
}

/// The Authorization header that a presigned URL stands for. A URL without X-Amz-Algorithm is not signed (WIRE-011).
fn presigned_authorization(parts: &Parts) -> Result<Option<String>, ServiceError> {
    let pairs = parts.uri.query().unwrap_or_default().split('&');
    let lacks = |name: &&str| {
        !pairs
            .clone()
            .any(|pair| pair.split('=').next() == Some(name))
    };
    if lacks(&"X-Amz-Algorithm") {
        return Ok(None);
    }
    let required = [
        "X-Amz-Credential",
        "X-Amz-Signature",
        "X-Amz-SignedHeaders",
        "X-Amz-Date",
    ];
    let sentence = |name| format!("AWS query-string parameters must include '{name}'. ");
    let missing: String = required.into_iter().filter(lacks).map(sentence).collect();
    if !missing.is_empty() {
        let text = format!("{missing}Re-examine the query-string parameters.");
        return Err(ServiceError::new(
            ErrorCode::IncompleteSignatureException,
            text,
        ));
    }
    let header = |scope| format!("AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=, Signature=");
    Ok(credential(parts).map(header))
}

/// A header's text. Invalid UTF-8 is replaced, and later validation rejects it.
fn header_text<'h>(headers: &'h HeaderMap, name: &HeaderName) -> Option<Cow<'h, str>> {
    let value = headers.get(name)?;
    // Strict validation is faster than the lossy conversion.
    let bytes = value.as_bytes();
    Some(std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed))
}
