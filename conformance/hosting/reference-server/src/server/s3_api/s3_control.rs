//! The tag operations of S3 Control, which Terraform's AWS provider uses for buckets. They are signed for `s3`.

use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use s3s::{S3Result, s3_error};

use super::convert::not_implemented;
use super::request::query;
use super::served::undeclared;
use super::settings::BucketSettings;
use super::tags::{BUCKET_TAGS_MAX, Tags, tag_set, validate};
use crate::server::{other_services, xml};
use crate::storage::keys::percent_decoded;

pub fn is_s3_control(parts: &Parts) -> bool {
    parts.uri.path().starts_with("/v20180820/") && parts.headers.contains_key("x-amz-account-id")
}

pub fn answer(buckets: &BucketSettings, parts: &Parts, body: &[u8]) -> Response {
    let extra = undeclared(parts, &[&["tagKeys", "x-id"]], &[&["x-amz-account-id"]]);
    let result = match (tagged_bucket(parts), extra) {
        (Some(_), Some(extra)) => Err(not_implemented(&format!("Lookback does not serve {extra} of S3 Control"))),
        (Some(bucket), None) => {
            buckets.with(&bucket, |settings| tag_operation(&mut settings.tags, parts, body)).flatten()
        }
        (None, _) => {
            let operation = format!("{} {}", parts.method, parts.uri.path());
            Err(s3_error!(NotImplemented, "{}", other_services::message("S3 Control", &operation)))
        }
    };
    result.unwrap_or_else(|error| {
        let body = xml::error_response(error.code().as_str(), error.message().unwrap_or_default());
        xml::response(error.status_code().unwrap_or(StatusCode::BAD_REQUEST), body)
    })
}

/// The bucket in the resource ARN of a tag operation, or `None` for any other request.
fn tagged_bucket(parts: &Parts) -> Option<String> {
    let arn = String::from_utf8(percent_decoded(parts.uri.path().strip_prefix("/v20180820/tags/")?)).ok()?;
    Some(arn.split_once(":s3:::")?.1.to_owned())
}

/// ListTagsForResource, TagResource or UntagResource.
fn tag_operation(tags: &mut Tags, parts: &Parts, body: &[u8]) -> S3Result<Response> {
    match parts.method {
        Method::GET => {
            let body = xml::element("ListTagsForResourceResult", |out| out.list("Tags", "Tag", &tag_set(tags.clone())));
            return Ok(xml::response(StatusCode::OK, body));
        }
        Method::POST => {
            let added = xml::parse(body, |input| {
                input.named_element("TagResourceRequest", |input| {
                    input.named_element("Tags", |input| input.list_content("Tag"))
                })
            })?;
            let mut merged = tags.clone();
            merged.extend(validate(added, BUCKET_TAGS_MAX)?);
            *tags = validate(tag_set(merged), BUCKET_TAGS_MAX)?;
        }
        Method::DELETE => {
            for (_, key) in query(&parts.uri).filter(|(name, _)| name == "tagKeys") {
                tags.remove(&*key);
            }
        }
        _ => return Err(s3_error!(MethodNotAllowed)),
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}
