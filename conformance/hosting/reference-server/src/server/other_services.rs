//! Rejects requests to other AWS services, which arrive here when a program sets one endpoint for all of them.
//!
//! An SDK shows an error's message only if the response uses the service's own protocol.

use axum::body::Body;
use axum::http::StatusCode;
use axum::http::header::AsHeaderName;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};

use super::body::read;
use super::s3_api::request::credential;
use super::{control, operation, xml};

const ERROR_CODE: &str = "UnknownOperationException";
/// The largest request body that is read. The body is only needed to find the operation's name.
const BODY_BYTES_MAX: usize = 1024 * 1024;
/// Service and operation names are truncated to this length in the error message.
const NAME_CHARS_MAX: usize = 200;

fn header_text(parts: &Parts, name: impl AsHeaderName) -> Option<&str> {
    parts.headers.get(name)?.to_str().ok()
}

/// The service that a request is signed for, unless it is DynamoDB or STS.
pub fn service(parts: &Parts) -> Option<String> {
    let target = header_text(parts, operation::TARGET_HEADER);
    if target.is_some_and(|target| target.starts_with("DynamoDB")) || parts.uri.path().starts_with(control::PREFIX) {
        return None;
    }
    let credential = credential(parts)?;
    let (_, service) = credential.strip_suffix("/aws4_request")?.rsplit_once('/')?;
    (!matches!(service, "dynamodb" | "sts")).then(|| service.to_owned())
}

/// The Action of a request in the query protocol.
pub fn action(form: &[u8]) -> Option<String> {
    let (_, action) = url::form_urlencoded::parse(form).find(|(name, _)| name == "Action")?;
    Some(action.into_owned())
}

/// The error message for an unsupported operation, including a workaround.
pub fn message(service: &str, operation: &str) -> String {
    format!(
        "Lookback does not serve {operation:.NAME_CHARS_MAX$} of {service:.NAME_CHARS_MAX$}. Stub this call, or set \
         AWS_ENDPOINT_URL to another emulator such as moto, and keep Lookback in AWS_ENDPOINT_URL_DYNAMODB, _S3, _STS, _BACKUP and \
         _RESOURCE_GROUPS_TAGGING_API (`Beside moto` in docs/server.md)"
    )
}

/// The error response for a request to `service`.
pub async fn reject(service: &str, parts: &Parts, body: Body) -> Response {
    let action = action(&read(body, BODY_BYTES_MAX).await.unwrap_or_default());
    if service == "s3" {
        let text = "This server does not serve S3, because --s3 names another endpoint: send S3 requests there";
        return xml::response(StatusCode::NOT_IMPLEMENTED, xml::error("NotImplemented", text));
    }
    let path = parts.uri.path();
    let target = header_text(parts, operation::TARGET_HEADER);
    let status = StatusCode::BAD_REQUEST;
    if let Some(protocol @ "rpc-v2-cbor") = header_text(parts, "smithy-protocol") {
        let text = message(service, path.rsplit('/').next().unwrap_or_default());
        let headers = [("content-type", "application/cbor"), ("smithy-protocol", protocol)];
        return (status, headers, cbor_error(&text)).into_response();
    }
    let uses_xml = (target.is_none() && action.is_some()) || matches!(service, "route53" | "cloudfront");
    // A REST request has no name other than its method and path.
    let name = target.map(|_| operation::name(target).to_owned()).or(action);
    let text = message(service, &name.unwrap_or_else(|| format!("{} {path}", parts.method)));
    if service == "ec2" {
        xml::response(status, format!("<Response><Errors>{}</Errors></Response>", xml::error(ERROR_CODE, &text)))
    } else if uses_xml {
        xml::response(status, xml::error_response(ERROR_CODE, &text))
    } else {
        let body = serde_json::json!({"__type": ERROR_CODE, "message": text}).to_string();
        (status, [("content-type", "application/json"), ("x-amzn-errortype", ERROR_CODE)], body).into_response()
    }
}

/// An error as a CBOR map (RFC 8949).
fn cbor_error(message: &str) -> Vec<u8> {
    const MAP_OF_TWO: u8 = 0xa2;
    const TEXT_WITH_U32_LENGTH: u8 = 0x7a;
    let mut bytes = vec![MAP_OF_TWO];
    for text in ["__type", ERROR_CODE, "message", message] {
        bytes.push(TEXT_WITH_U32_LENGTH);
        bytes.extend((text.len() as u32).to_be_bytes());
        bytes.extend(text.bytes());
    }
    bytes
}
