//! Names the operation of an S3 request by the API model, also one that is not served. The model ages, so it never
//! decides what is.

use std::sync::LazyLock;

use axum::http::request::Parts;
use serde_json::Value;

use super::request::query;

/// What the path of a request names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    Service,
    Bucket,
    Object,
}

pub struct Route {
    pub operation: String,
    method: String,
    resource: Resource,
    parameters: Vec<String>,
}

static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let text = include_str!("../../../../../../corpus/api/routes.json");
    let services: Value = serde_json::from_str(text).unwrap_or_default();
    let routes = services.get("s3").and_then(Value::as_object).into_iter().flatten();
    routes.filter_map(|(name, line)| Route::parse(name, line.as_str()?)).collect()
});

impl Route {
    fn parse(operation: &str, line: &str) -> Option<Self> {
        let (method, uri) = line.split_once(' ')?;
        Some(Self {
            operation: operation.to_owned(),
            method: method.to_owned(),
            resource: match uri.matches('*').count() {
                0 => Resource::Service,
                1 => Resource::Bucket,
                _ => Resource::Object,
            },
            parameters: query(&uri.parse().ok()?).map(|it| it.0.into_owned()).collect(),
        })
    }

    /// The most specific route that fits. A copy has the same one as an upload.
    pub fn of(parts: &Parts, resource: Resource) -> Option<&'static Self> {
        let is_given = |name: &String| query(&parts.uri).any(|it| it.0 == *name);
        let fitting = ROUTES.iter().filter(|it| {
            it.resource == resource && it.method == parts.method.as_str() && it.parameters.iter().all(is_given)
        });
        fitting.max_by_key(|it| it.parameters.len())
    }
}
