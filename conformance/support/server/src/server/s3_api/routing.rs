//! Routes an S3 request to the handler for bucket settings, to the one for S3 Control, or to the `s3s` library.

use axum::body::{Body, Bytes};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use s3s::service::S3Service;
use s3s::{HttpRequest, HttpResponse, S3Error, S3Result, s3_error};

use super::access::admit;
use super::convert::to_s3_error;
use super::objects::check_version;
use super::request::query;
use super::route::Route;
use super::s3_control;
use super::settings::{BucketSettings, Settings, Subresource};
use crate::server::{body, xml};

/// The size limit for a request body that contains bucket settings.
const DOCUMENT_BYTES_MAX: usize = 1024 * 1024;

pub async fn answer(
    service: &S3Service,
    buckets: &BucketSettings,
    request: HttpRequest,
) -> Response {
    route(service, buckets, request)
        .await
        .unwrap_or_else(|error| {
            let body = xml::error(error.code().as_str(), error.message().unwrap_or_default());
            xml::response(error.status_code().unwrap_or(StatusCode::BAD_REQUEST), body)
        })
}

async fn route(
    service: &S3Service,
    buckets: &BucketSettings,
    request: HttpRequest,
) -> S3Result<Response> {
    let (mut parts, mut body) = request.into_parts();
    if s3_control::is_s3_control(&parts) {
        return Ok(s3_control::answer(
            buckets,
            &parts,
            &read_document(body).await?,
        ));
    }
    let path = parts.uri.path().strip_prefix('/').unwrap_or_default();
    let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
    let route = Route::of(&parts, bucket, key);
    if let Some(route) = route {
        admit(&buckets.store, &parts, &route.operation, bucket, key)
            .await
            .map_err(to_s3_error)?;
    }
    if bucket.is_empty() || !key.is_empty() {
        let version = query(&parts.uri).find_map(|(name, id)| (name == "versionId").then_some(id));
        check_version(version.as_deref())?;
    } else if let Some(subresource) = Subresource::for_request(&parts) {
        let document = read_document(body).await?;
        return buckets.answer(bucket, subresource, &parts, &document);
    } else if parts.method == Method::PUT && query(&parts.uri).all(|(name, _)| name == "x-id") {
        // This is CreateBucket. `x-id` is only the operation name, which some SDKs add.
        let document = read_document(body).await?;
        parts
            .extensions
            .insert(Settings::from_create_bucket_body(&document)?);
        body = document.into();
    }
    if let Some(route) = route.filter(|it| !it.is_for_library()) {
        return Err(not_served(&route.operation));
    }
    match service.call(HttpRequest::from_parts(parts, body)).await {
        Ok(response) => match unimplemented_operation(&response) {
            Some(name) => Err(not_served(&name)),
            None => Ok(response.map(Body::new)),
        },
        Err(error) => {
            tracing::warn!(?error, "a request to S3 could not be answered");
            Err(s3_error!(
                InvalidRequest,
                "The request could not be answered"
            ))
        }
    }
}

fn not_served(operation: &str) -> S3Error {
    s3_error!(
        NotImplemented,
        "Lookback does not serve {} of S3. Skip this call in tests, or keep the buckets in another S3 emulator: \
         lookback serve --s3 URL",
        operation
    )
}

async fn read_document(content: s3s::Body) -> S3Result<Bytes> {
    let read = body::read(Body::new(content), DOCUMENT_BYTES_MAX).await;
    read.map_err(|error| s3_error!(InvalidRequest, "{}", error))
}

/// The operation's name, if the response is the "not implemented" error of a default `s3s` handler.
fn unimplemented_operation(response: &HttpResponse) -> Option<String> {
    if response.status() != StatusCode::NOT_IMPLEMENTED {
        return None;
    }
    let bytes = response.body().bytes()?;
    let (_, message) = std::str::from_utf8(&bytes).ok()?.split_once("<Message>")?;
    Some(message.split_once(" is not implemented")?.0.to_owned())
}
