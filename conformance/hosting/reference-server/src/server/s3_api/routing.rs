//! Routes an S3 request to the handler for bucket settings, to the one for S3 Control, or to the `s3s` library.

use axum::body::{Body, Bytes};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use percent_encoding::percent_decode_str;
use s3s::service::S3Service;
use s3s::{HttpRequest, S3Result, s3_error};

use super::access::admit;
use super::convert::not_implemented;
use super::route::{Resource, Route};
use super::s3_control;
use super::served::{Served, undeclared_for_setting};
use super::settings::{BucketSettings, Settings, Subresource};
use crate::server::{body, xml};

/// The size limit for a request body that contains bucket settings.
const DOCUMENT_BYTES_MAX: usize = 1024 * 1024;

pub async fn answer(service: &S3Service, buckets: &BucketSettings, request: HttpRequest) -> Response {
    route(service, buckets, request).await.unwrap_or_else(|error| {
        let body = xml::error(error.code().as_str(), error.message().unwrap_or_default());
        xml::response(error.status_code().unwrap_or(StatusCode::BAD_REQUEST), body)
    })
}

async fn route(service: &S3Service, buckets: &BucketSettings, request: HttpRequest) -> S3Result<Response> {
    let (mut parts, mut body) = request.into_parts();
    if s3_control::is_s3_control(&parts) {
        return Ok(s3_control::answer(buckets, &parts, &read_document(body).await?));
    }
    // `s3s` also decodes the path before it splits it.
    let path = percent_decode_str(parts.uri.path()).decode_utf8_lossy();
    let path = path.strip_prefix('/').unwrap_or_default().to_owned();
    let (bucket, key) = path.split_once('/').unwrap_or((&path, ""));
    let resource = match (bucket, key) {
        ("", "") => Resource::Service,
        (_, "") => Resource::Bucket,
        _ => Resource::Object,
    };
    let (operation, handling) = identify(&parts, resource);
    if let Some(operation) = operation {
        admit(&buckets.store, &parts, operation, (bucket, key)).await?;
    }
    match handling {
        Handling::Refused(what) => {
            return Err(not_implemented(&format!("Lookback does not serve {what} of S3")));
        }
        Handling::Setting(setting) => {
            return buckets.answer(bucket, setting, &parts, &read_document(body).await?);
        }
        Handling::Library if operation == Some("CreateBucket") => {
            let document = read_document(body).await?;
            let settings = Settings::from_create_bucket_body(&document)?;
            parts.extensions.insert(settings);
            body = document.into();
        }
        Handling::Library => {}
    }
    match service.call(HttpRequest::from_parts(parts, body)).await {
        Ok(response) => Ok(response.map(Body::new)),
        Err(error) => {
            tracing::warn!(?error, "a request to S3 could not be answered");
            Err(s3_error!(InvalidRequest, "The request could not be answered"))
        }
    }
}

enum Handling {
    Setting(&'static Subresource),
    Library,
    /// With what is not served, in words.
    Refused(String),
}

/// The name of a request's operation, if that is certain, and who responds.
fn identify(parts: &Parts, resource: Resource) -> (Option<&'static str>, Handling) {
    let named = Route::of(parts, resource).map(|it| it.operation.as_str());
    let setting = Subresource::for_request(parts).filter(|_| resource == Resource::Bucket);
    let refusal = match (named, setting, Served::closest(parts, resource)) {
        (Some(name), Some(setting), _) if !Served::exists(name) => match undeclared_for_setting(parts, setting) {
            None => return (named, Handling::Setting(setting)),
            Some(extra) => format!("{extra} with {name}"),
        },
        (Some(name), ..) if !Served::exists(name) => {
            return (named, Handling::Refused(name.to_owned()));
        }
        (_, _, Some(served)) => match served.undeclared(parts) {
            None => return (Some(served.name), Handling::Library),
            Some(extra) => format!("{extra} with {}", served.name),
        },
        _ => format!("{} {}", parts.method, parts.uri),
    };
    (None, Handling::Refused(refusal))
}

async fn read_document(content: s3s::Body) -> S3Result<Bytes> {
    let read = body::read(Body::new(content), DOCUMENT_BYTES_MAX).await;
    read.map_err(|error| s3_error!(InvalidRequest, "{}", error))
}
