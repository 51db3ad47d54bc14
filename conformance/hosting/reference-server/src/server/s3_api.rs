//! The subset of the S3 API that exports and imports need, served on the same port as DynamoDB.
//!
//! A request is routed here if it has no X-Amz-Target and is signed for `s3`, in a header or in its URL. Buckets are
//! addressed by path (`/bucket/key`). Signatures are **not verified**. A new bucket belongs to the account of the
//! request's access key (see [`lookback_reference::Caller::account_of`]), or to the shared account that
//! [`Accounts`](super::Accounts) assigns to that key.
//!
//! Conditions and checksums are checked as S3 does. An operation, parameter or header that `served` does not declare
//! gets `NotImplemented`, as does a read that needs an earlier version, a replica or a bucket's ACL. A policy's
//! denials, lifecycle rules, archived objects and customers' keys are enforced. Other settings have no effect:
//!
//! - An object's ACL is ignored, and listings show its storage class as STANDARD. Its encryption is reported, but the
//!   bytes stay unencrypted, and an export to another S3 asks for none.
//! - A bucket's other settings are only stored, up to 1 MiB each. `effects` logs those that could decide a recovery.
//! - Object Lock always reads as off, and every object has the version `null`.

mod access;
mod attributes;
mod chunked;
mod conditions;
mod convert;
mod copy;
mod digests;
mod effects;
mod listing;
mod objects;
mod operations;
mod parts;
mod policy;
pub mod request;
mod route;
mod routing;
mod s3_control;
mod served;
mod settings;
mod tags;

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use lookback_reference::Caller;
use s3s::service::{S3Service, S3ServiceBuilder};

use super::tagging::Resources;
use crate::storage::Store;

/// Handles S3 requests.
#[derive(Clone)]
pub struct S3Api {
    service: S3Service,
    settings: Arc<settings::BucketSettings>,
}

impl S3Api {
    /// Serves the buckets of `store`.
    pub fn new(store: Arc<Store>) -> Self {
        let settings = Arc::new(settings::BucketSettings::new(Arc::clone(&store)));
        let operations = operations::Operations::new(store, Arc::clone(&settings));
        Self { service: S3ServiceBuilder::new(operations).build(), settings }
    }

    pub(super) fn tagged_buckets(&self, caller: &Caller) -> Resources {
        self.settings.tagged(caller)
    }

    /// Responds to one request.
    pub async fn answer(&self, request: Request) -> Response {
        let request = match request::strip_signature(request) {
            Ok(request) => request,
            Err(text) => return bad_request(&text),
        };
        routing::answer(&self.service, &self.settings, request).await
    }
}

/// An HTTP 400 response with a plain-text body.
fn bad_request(text: &str) -> Response {
    let mut response = Response::new(Body::from(format!("{text}\n")));
    *response.status_mut() = axum::http::StatusCode::BAD_REQUEST;
    response
}
