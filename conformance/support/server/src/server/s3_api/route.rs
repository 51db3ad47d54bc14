//! Names the operation of an S3 request by the API model.

use std::sync::LazyLock;

use axum::http::request::Parts;
use serde_json::Value;

use super::request::query;

/// The identifying parameters of the operations that `s3s` gets. It skips one that it does not know, and would take a newer
/// operation for DeleteBucket or PutObject.
const LIBRARY_PARAMETERS: [&str; 9] = [
    "acl",
    "delete",
    "list-type",
    "location",
    "partNumber",
    "tagging",
    "uploadId",
    "uploads",
    "versions",
];

pub struct Route {
    pub operation: String,
    method: String,
    /// 0 for the service, 1 for a bucket, and 2 for an object.
    depth: usize,
    parameters: Vec<String>,
}

static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let text = include_str!("../../../../../../corpus/api/routes.json");
    let services: Value = serde_json::from_str(text).unwrap_or_default();
    let routes = services
        .get("s3")
        .and_then(Value::as_object)
        .into_iter()
        .flatten();
    routes
        .filter_map(|(name, line)| Route::parse(name, line.as_str()?))
        .collect()
});

impl Route {
    fn parse(operation: &str, line: &str) -> Option<Self> {
        let (method, uri) = line.split_once(' ')?;
        Some(Self {
            operation: operation.to_owned(),
            method: method.to_owned(),
            depth: uri.matches('*').count(),
            parameters: query(&uri.parse().ok()?)
                .map(|it| it.0.into_owned())
                .collect(),
        })
    }

    /// The most specific route that fits. A copy has the same one as an upload.
    pub fn of(parts: &Parts, bucket: &str, key: &str) -> Option<&'static Self> {
        let depth = [bucket, key].iter().filter(|it| !it.is_empty()).count();
        let is_given = |name: &String| query(&parts.uri).any(|it| it.0 == *name);
        let fitting = ROUTES.iter().filter(|it| {
            it.depth == depth
                && it.method == parts.method.as_str()
                && it.parameters.iter().all(is_given)
        });
        fitting.max_by_key(|it| it.parameters.len())
    }

    pub fn is_for_library(&self) -> bool {
        self.parameters
            .iter()
            .all(|it| LIBRARY_PARAMETERS.contains(&it.as_str()))
    }
}
