//! Reads a DynamoDB or STS call from its HTTP request, identifies the caller and runs the operation.

use std::borrow::Cow;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, CONTENT_TYPE, Caller};
use sha2::{Digest as _, Sha256};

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
    let Some(content_type) = content_type(parts).or(body.is_empty().then_some(CONTENT_TYPE)) else {
        return state.page_not_found_reply().await;
    };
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
    let reply = match caller(parts) {
        Ok(caller) => execute(state, parts, caller, target.map(Cow::into_owned), body).await,
        Err(error) => state.error_reply(StatusCode::BAD_REQUEST, &error).await,
    };
    Reply { content_type, ..reply }
}

/// The media type of the request, which its response repeats, or `None` if DynamoDB does not read that type (WIRE-002).
fn content_type(parts: &Parts) -> Option<&'static str> {
    let Some(text) = header_text(&parts.headers, &header::CONTENT_TYPE) else {
        return Some(CONTENT_TYPE);
    };
    let media_type = text.split(';').next().unwrap_or_default().trim();
    [CONTENT_TYPE, "application/json"].into_iter().find(|it| *it == media_type)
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
    let answer = attempt.answer.unwrap_or(Answer { status: 200, body: Vec::new(), clause: None });
    let host = header_text(&parts.headers, &header::HOST);
    let body = match (endpoints::OPERATION == request.name(), host) {
        (true, Some(host)) => endpoints::with_host(&host, answer.body),
        _ => answer.body,
    };
    let status = StatusCode::from_u16(answer.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    Reply { fault: request.fault.clone(), ..Reply::new(status, CONTENT_TYPE, body, attempt.now_us) }
}

/// Identifies the caller from the Authorization header or, without one, from a presigned URL.
pub(super) fn caller(parts: &Parts) -> Result<Caller, ServiceError> {
    let header = header_text(&parts.headers, &header::AUTHORIZATION);
    let is_presigned = has_parameter(parts, "X-Amz-Algorithm");
    let mut caller = match header {
        Some(_) if is_presigned => {
            return Err(ServiceError::without_message(ErrorCode::InvalidSignatureException));
        }
        Some(header) => Caller::of_authorization(Some(&header))
            .map_err(|error| with_header_details(error, &header, &parts.headers))?,
        None if is_presigned => Caller::of_authorization(presigned_authorization(parts)?.as_deref())?,
        None => Caller::of_authorization(None)?,
    };
    if let Some(Signer(account)) = parts.extensions.get() {
        caller.account.clone_from(account);
    }
    Ok(caller)
}

/// Adds to the error about an incomplete Authorization header that the date is missing too, and the header's hash (AWS
/// record 16.47 in `corpus/records`).
fn with_header_details(mut error: ServiceError, authorization: &str, headers: &HeaderMap) -> ServiceError {
    if error.code == ErrorCode::IncompleteSignatureException {
        let message = error.message.get_or_insert_default();
        if !headers.contains_key("x-amz-date") && !headers.contains_key(header::DATE) {
            message.push_str(" Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.");
        }
        message.push_str(" (Hashed with SHA-256 and encoded with Base64) Authorization=");
        BASE64_STANDARD.encode_string(Sha256::digest(authorization), message);
    }
    error
}

fn has_parameter(parts: &Parts, name: &str) -> bool {
    let mut pairs = parts.uri.query().unwrap_or_default().split('&');
    pairs.any(|pair| pair.split('=').next() == Some(name))
}

/// The Authorization header that a presigned URL stands for (WIRE-011).
fn presigned_authorization(parts: &Parts) -> Result<Option<String>, ServiceError> {
    let lacks = |name: &&str| !has_parameter(parts, name);
    let required = ["X-Amz-Credential", "X-Amz-Signature", "X-Amz-SignedHeaders", "X-Amz-Date"];
    let sentence = |name| format!("AWS query-string parameters must include '{name}'. ");
    let missing: String = required.into_iter().filter(lacks).map(sentence).collect();
    if !missing.is_empty() {
        let text = format!("{missing}Re-examine the query-string parameters.");
        return Err(ServiceError::new(ErrorCode::IncompleteSignatureException, text));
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
