//! Recognises S3 requests and strips their signatures.

use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, Uri, header};
use http_body_util::BodyExt;
use lookback_reference::Caller;
use s3s::Body;

use super::chunked;
use super::digests::Trailers;
use crate::server::control;
use crate::server::operation::TARGET_HEADER;

const DECODED_LENGTH: HeaderName = HeaderName::from_static("x-amz-decoded-content-length");
const CONTENT_SHA256: HeaderName = HeaderName::from_static("x-amz-content-sha256");

/// The account that signed a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signer(pub String);

/// The region that a request was signed for. Signature Version 2 has none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SignedRegion(pub String);

/// Whether this is an S3 request.
pub fn is_s3(parts: &Parts) -> bool {
    let path = parts.uri.path();
    if parts.headers.contains_key(TARGET_HEADER) || path.starts_with(control::PREFIX) {
        return false;
    }
    credential(parts).is_some_and(|credential| credential.ends_with("/s3/aws4_request"))
        || sigv2_access_key(parts).is_some()
}

/// The decoded parameters of a URL.
pub(super) fn query(uri: &Uri) -> url::form_urlencoded::Parse<'_> {
    url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes())
}

pub(super) fn parameter(uri: &Uri, name: &str) -> Option<String> {
    query(uri).find_map(|it| (it.0 == name).then(|| it.1.into_owned()))
}

/// The access key of a Signature Version 2 request. Only S3 accepts these, and boto3 uses them for presigned URLs.
fn sigv2_access_key(parts: &Parts) -> Option<String> {
    let header = parts.headers.get(header::AUTHORIZATION);
    let header = header.and_then(|value| value.to_str().ok()?.strip_prefix("AWS "));
    if let Some((key, _)) = header.and_then(|text| text.split_once(':')) {
        return Some(key.to_owned());
    }
    let mut pairs = parts.uri.query().unwrap_or_default().split('&');
    let key = pairs.find_map(|pair| pair.strip_prefix("AWSAccessKeyId="))?;
    Some(key.to_owned())
}

/// `<access key>/<date>/<region>/<service>/aws4_request`, from the header or from a presigned URL.
pub fn credential(parts: &Parts) -> Option<String> {
    let header = parts.headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let in_header = header.and_then(|text| {
        let fields = text.split([',', ' ']);
        fields.map(str::trim).find_map(|word| word.strip_prefix("Credential="))
    });
    let query = parts.uri.query().unwrap_or_default();
    let in_query = query.split('&').find_map(|pair| pair.strip_prefix("X-Amz-Credential="));
    in_header.or(in_query).map(|text| text.replace("%2F", "/").replace("%2f", "/"))
}

/// The access key of a signed request.
pub(crate) fn access_key(parts: &Parts) -> Option<String> {
    // The access key precedes the credential's last four fields, and may itself contain slashes.
    let key = credential(parts).and_then(|text| Some(text.rsplitn(5, '/').nth(4)?.to_owned()));
    key.or_else(|| sigv2_access_key(parts))
}

/// The account that the server has assigned to a request, or else that of its access key.
pub(crate) fn signing_account(parts: &Parts) -> Option<String> {
    match parts.extensions.get() {
        Some(Signer(account)) => Some(account.clone()),
        None => access_key(parts).map(|key| Caller::account_of(&key)),
    }
}

/// The account and the region that a request is signed for.
pub(crate) fn signing_caller(parts: &Parts) -> Option<Caller> {
    let credential = credential(parts)?;
    let region = credential.rsplit('/').nth(2)?;
    Some(Caller::new(signing_account(parts)?, region))
}

/// Removes the signature, without verifying it, and decodes an `aws-chunked` body.
///
/// # Errors
/// The resulting URL is invalid.
pub(crate) fn strip_signature(request: Request) -> Result<axum::http::Request<Body>, String> {
    let (mut parts, body) = request.into_parts();
    let credential = credential(&parts);
    // Split <access key>/<date>/<region>/<service>/aws4_request from the right: the key may contain slashes.
    let fields: Vec<&str> = credential.iter().flat_map(|text| text.rsplitn(5, '/')).collect();
    if let Some(region) = fields.get(2) {
        parts.extensions.insert(SignedRegion((*region).to_owned()));
    }
    if let Some(account) = signing_account(&parts) {
        parts.extensions.insert(Signer(account));
    }
    parts.headers.remove(header::AUTHORIZATION);
    parts.headers.remove("x-amz-security-token");
    parts.uri = without_signature_parameters(&parts.uri)?;
    let sha256 = parts.headers.remove(CONTENT_SHA256);
    let chunked = sha256.is_some_and(|value| value.as_bytes().starts_with(b"STREAMING-"));
    let body = if chunked {
        let length = parts.headers.remove(DECODED_LENGTH);
        parts.headers.insert(header::CONTENT_LENGTH, length.unwrap_or(HeaderValue::from_static("0")));
        remove_chunked_encoding(&mut parts);
        let trailers = Trailers::default();
        parts.extensions.insert(trailers.clone());
        Body::http_body_unsync(chunked::decoded(body.into_data_stream(), trailers))
    } else {
        Body::http_body_unsync(body.map_err(|error| Box::new(error) as s3s::StdError))
    };
    Ok(axum::http::Request::from_parts(parts, body))
}

/// Removes `aws-chunked` from Content-Encoding.
fn remove_chunked_encoding(parts: &mut Parts) {
    let text = parts.headers.get(header::CONTENT_ENCODING).and_then(|value| value.to_str().ok());
    let rest = text.unwrap_or_default().split(',').map(str::trim);
    let rest: Vec<&str> = rest.filter(|encoding| !encoding.is_empty() && *encoding != "aws-chunked").collect();
    match HeaderValue::from_str(&rest.join(",")) {
        Ok(value) if !rest.is_empty() => {
            parts.headers.insert(header::CONTENT_ENCODING, value);
        }
        _ => {
            parts.headers.remove(header::CONTENT_ENCODING);
        }
    }
}

/// The URL without its presigning parameters.
fn without_signature_parameters(uri: &Uri) -> Result<Uri, String> {
    let Some(query) = uri.query() else {
        return Ok(uri.clone());
    };
    let sigv4_parameters =
        ["Algorithm", "Credential", "Date", "Expires", "SignedHeaders", "Signature", "Security-Token"];
    let sigv2_parameters = ["AWSAccessKeyId", "Signature", "Expires", "x-amz-security-token"];
    let is_kept = |pair: &&str| {
        let name = pair.split('=').next().unwrap_or_default();
        let sigv4_name = name.strip_prefix("X-Amz-");
        !sigv2_parameters.contains(&name) && sigv4_name.is_none_or(|name| !sigv4_parameters.contains(&name))
    };
    let rest: Vec<&str> = query.split('&').filter(is_kept).collect();
    let text = match rest.as_slice() {
        [] => uri.path().to_owned(),
        rest => format!("{}?{}", uri.path(), rest.join("&")),
    };
    text.parse().map_err(|error| format!("invalid S3 URL: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(path: &str, headers: &[(&str, &str)]) -> Parts {
        let mut request = axum::http::Request::get(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        request.body(()).unwrap().into_parts().0
    }

    fn signed_for(service: &str) -> String {
        format!("AWS4-HMAC-SHA256 Credential=k/20260101/us-east-1/{service}/aws4_request, Signature=00")
    }

    #[test]
    fn requests_signed_for_s3_are_recognised() {
        let s3 = signed_for("s3");
        for path in ["/", "/bucket", "/bucket/a/b?x-id=GetObject"] {
            assert!(is_s3(&parts(path, &[("authorization", &s3)])), "{path}");
        }
        for path in [
            "/b?X-Amz-Credential=k%2F20260101%2Fus-east-1%2Fs3%2Faws4_request",
            "/b/key?AWSAccessKeyId=k&Signature=a%2Bb%3D&Expires=1767225600",
        ] {
            assert!(is_s3(&parts(path, &[])), "{path}");
        }
        assert!(is_s3(&parts("/b", &[("authorization", "AWS k:c2lnbmVk")])));
    }

    #[test]
    fn other_requests_are_not_routed_to_s3() {
        let (dynamodb, s3) = (signed_for("dynamodb"), signed_for("s3"));
        for (path, headers) in [
            ("/", &[][..]),
            ("/bucket/key", &[]),
            ("/", &[("authorization", dynamodb.as_str())]),
            ("/x", &[("authorization", dynamodb.as_str())]),
            ("/x", &[("x-amz-target", "DynamoDB_20120810.ListTables")]),
            ("/", &[("x-amz-target", "y"), ("authorization", s3.as_str())]),
            ("/_lookback/clock", &[]),
        ] {
            assert!(!is_s3(&parts(path, headers)), "{path} {headers:?}");
        }
    }

    #[test]
    fn only_signature_parameters_are_removed_from_a_url() {
        let uri = "/b?list-type=2&X-Amz-Date=1&prefix=a%2Fb&X-Amz-Signature=00";
        assert_eq!(without_signature_parameters(&uri.parse().unwrap()).unwrap(), "/b?list-type=2&prefix=a%2Fb");
        for uri in ["/b?X-Amz-Date=1", "/b?AWSAccessKeyId=k&Signature=00&Expires=1"] {
            assert_eq!(without_signature_parameters(&uri.parse().unwrap()).unwrap(), "/b", "{uri}");
        }
    }
}
