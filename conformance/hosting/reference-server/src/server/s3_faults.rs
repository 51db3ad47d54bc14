//! Injects faults into S3 calls.

use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use http_body_util::BodyExt;
use lookback_faults::Fault;

use super::connections::ConnectionDropped;
use super::s3_api::S3Api;
use super::xml;

/// What a request addresses.
#[derive(Clone, Copy, PartialEq)]
enum Resource {
    Service,
    Bucket,
    Object,
    /// An object, with the header `x-amz-copy-source`.
    Copy,
}

/// The operations into which faults can be injected: name, method, resource and identifying query parameter.
const OPERATIONS: [(&str, &str, Resource, Option<&str>); 20] = [
    ("ListBuckets", "GET", Resource::Service, None),
    ("CreateBucket", "PUT", Resource::Bucket, None),
    ("HeadBucket", "HEAD", Resource::Bucket, None),
    ("DeleteBucket", "DELETE", Resource::Bucket, None),
    ("GetBucketLocation", "GET", Resource::Bucket, Some("location")),
    ("GetBucketTagging", "GET", Resource::Bucket, Some("tagging")),
    ("PutBucketTagging", "PUT", Resource::Bucket, Some("tagging")),
    ("DeleteBucketTagging", "DELETE", Resource::Bucket, Some("tagging")),
    ("ListObjects", "GET", Resource::Bucket, None),
    ("ListObjectsV2", "GET", Resource::Bucket, Some("list-type")),
    ("DeleteObjects", "POST", Resource::Bucket, Some("delete")),
    ("GetObject", "GET", Resource::Object, None),
    ("HeadObject", "HEAD", Resource::Object, None),
    ("PutObject", "PUT", Resource::Object, None),
    ("CopyObject", "PUT", Resource::Copy, None),
    ("DeleteObject", "DELETE", Resource::Object, None),
    ("CreateMultipartUpload", "POST", Resource::Object, Some("uploads")),
    ("UploadPart", "PUT", Resource::Object, Some("uploadId")),
    ("CompleteMultipartUpload", "POST", Resource::Object, Some("uploadId")),
    ("AbortMultipartUpload", "DELETE", Resource::Object, Some("uploadId")),
];

/// Whether faults can be injected into the S3 operation with this name.
pub fn is_operation(name: &str) -> bool {
    OPERATIONS.iter().any(|operation| operation.0 == name)
}

/// The operation of an S3 request, if faults can be injected into it. Needed because `s3s` does not expose its router.
pub fn operation(parts: &Parts) -> Option<&'static str> {
    let path = parts.uri.path().strip_prefix('/')?;
    let resource = match path.split_once('/').unwrap_or((path, "")) {
        ("", _) => Resource::Service,
        (_, "") => Resource::Bucket,
        _ if parts.headers.contains_key("x-amz-copy-source") => Resource::Copy,
        _ => Resource::Object,
    };
    // A subresource such as `?acl` is a parameter without a value. These listing parameters can be empty too.
    let listing_parameters = ["prefix", "delimiter", "marker", "start-after", "continuation-token"];
    let query = parts.uri.query().unwrap_or_default();
    let parameter = url::form_urlencoded::parse(query.as_bytes()).find_map(|(name, value)| {
        let is_subresource = value.is_empty() && !listing_parameters.contains(&&*name);
        (is_subresource || name == "uploadId" || name == "list-type").then_some(name)
    });
    let wanted = (parts.method.as_str(), resource, parameter.as_deref());
    OPERATIONS
        .into_iter()
        .find_map(|(name, method, resource, parameter)| ((method, resource, parameter) == wanted).then_some(name))
}

/// Responds to a request, injecting `fault` if there is one.
pub async fn answer(s3: &S3Api, request: Request, fault: Option<Fault>) -> Result<Response, ConnectionDropped> {
    let response = match fault {
        None => return Ok(s3.answer(request).await),
        Some(Fault::LoseRequest) => return Err(ConnectionDropped),
        Some(Fault::ShortPage) => s3.answer(with_page_of_one(request)).await,
        Some(Fault::Throttle) => {
            reject(request, StatusCode::SERVICE_UNAVAILABLE, "SlowDown", "Please reduce your request rate.").await
        }
        Some(Fault::ServerError) => {
            let message = "We encountered an internal error. Please try again.";
            reject(request, StatusCode::INTERNAL_SERVER_ERROR, "InternalError", message).await
        }
        Some(fault) => {
            let response = s3.answer(request).await;
            if fault.breaks_connection() {
                return Err(ConnectionDropped);
            }
            tokio::time::sleep(fault.delay()).await;
            response
        }
    };
    Ok(response)
}

/// Makes a listing ask for one key. Other requests stay as they are.
fn with_page_of_one(request: Request) -> Request {
    let (mut parts, body) = request.into_parts();
    if operation(&parts).is_some_and(|name| Fault::ShortPage.affects(name)) {
        let query = parts.uri.query().unwrap_or_default().split('&');
        let kept = query.filter(|pair| !pair.is_empty() && !pair.starts_with("max-keys="));
        let query = Vec::from_iter(kept.chain(["max-keys=1"])).join("&");
        if let Ok(uri) = format!("{}?{query}", parts.uri.path()).parse() {
            parts.uri = uri;
        }
    }
    Request::from_parts(parts, body)
}

async fn reject(request: Request, status: StatusCode, code: &str, message: &str) -> Response {
    // If the request body were left unread, the client would see a broken connection instead of the error.
    let mut upload = request.into_body();
    while let Some(Ok(_)) = upload.frame().await {}
    xml::response(status, xml::error(code, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_map_to_their_sdk_operation_names() {
        for (method, uri, expected) in [
            ("GET", "/", Some("ListBuckets")),
            ("PUT", "/b/", Some("CreateBucket")),
            ("GET", "/b?prefix=&list-type=2", Some("ListObjectsV2")),
            ("GET", "/b?prefix=", Some("ListObjects")),
            ("GET", "/b?tagging=", Some("GetBucketTagging")),
            ("GET", "/b/a/c?x-id=GetObject", Some("GetObject")),
            ("PUT", "/b/k?partNumber=1&uploadId=u", Some("UploadPart")),
            ("GET", "/b?versioning", None),
        ] {
            let request = Request::builder().method(method).uri(uri).body(());
            assert_eq!(operation(&request.unwrap().into_parts().0), expected, "{uri}");
        }
    }
}
