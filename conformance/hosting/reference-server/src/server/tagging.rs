//! GetResources of the Resource Groups Tagging API, for this server's tables and buckets. Tools such as Cloud Custodian
//! read all tags through it, and another emulator would tell them that there are none.
//!
//! It lists those that have or had tags. A request that names the resources of another service is rejected, so that
//! they do not look untagged.

use std::collections::BTreeMap;

use axum::http::request::Parts;
use lookback_reference::Caller;
use serde::Deserialize;
use serde_json::{Value, json};

use super::s3_api::request::signing_caller;

/// The media type of the service's responses.
pub const CONTENT_TYPE: &str = "application/x-amz-json-1.1";
const TARGET: &str = "ResourceGroupsTaggingAPI_20170126.GetResources";
const PAGE_MAX: usize = 100;
/// The services whose resources live here, and their types.
const RESOURCE_TYPES: [(&str, &str); 2] = [("dynamodb", "table"), ("s3", "bucket")];

/// The tags of resources, by their ARNs.
pub type Resources = BTreeMap<String, BTreeMap<String, String>>;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Request {
    pagination_token: String,
    tag_filters: Vec<TagFilter>,
    resources_per_page: Option<usize>,
    tags_per_page: Option<usize>,
    resource_type_filters: Vec<String>,
    #[serde(rename = "ResourceARNList")]
    resource_arn_list: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct TagFilter {
    key: String,
    /// Without values, any will do.
    #[serde(default)]
    values: Vec<String>,
}

/// The caller, if the request is a GetResources.
pub fn caller(parts: &Parts) -> Option<Caller> {
    if parts.headers.get(super::operation::TARGET_HEADER)? != TARGET {
        return None;
    }
    signing_caller(parts)
}

fn service_of(arn: &str) -> &str {
    arn.split(':').nth(2).unwrap_or(arn)
}

/// The response, or the message of an InvalidParameterException.
pub fn get_resources(body: &[u8], resources: &Resources) -> Result<Value, String> {
    let request: Request = serde_json::from_slice(body).map_err(|error| error.to_string())?;
    request.check()?;
    let mut found =
        resources.iter().filter(|(arn, tags)| **arn > request.pagination_token && request.selects(arn, tags));
    let page_size = request.resources_per_page.unwrap_or(PAGE_MAX);
    let page = Vec::from_iter(found.by_ref().take(page_size));
    let token = found.next().and(page.last()).map_or("", |(arn, _)| arn);
    let mappings = page.iter().map(|(arn, tags)| {
        let tags = tags.iter().map(|(key, value)| json!({"Key": key, "Value": value}));
        json!({"ResourceARN": arn, "Tags": Vec::from_iter(tags)})
    });
    Ok(json!({"PaginationToken": token, "ResourceTagMappingList": Vec::from_iter(mappings)}))
}

impl Request {
    fn check(&self) -> Result<(), String> {
        if !(1..=PAGE_MAX).contains(&self.resources_per_page.unwrap_or(1)) {
            return Err(format!("ResourcesPerPage must be from 1 to {PAGE_MAX}"));
        }
        let others = [
            ("TagFilters", !self.tag_filters.is_empty()),
            ("ResourceTypeFilters", !self.resource_type_filters.is_empty()),
            ("ResourcesPerPage", self.resources_per_page.is_some()),
            ("TagsPerPage", self.tags_per_page.is_some()),
            ("PaginationToken", !self.pagination_token.is_empty()),
        ];
        if !self.resource_arn_list.is_empty()
            && let Some((other, _)) = others.iter().find(|it| it.1)
        {
            return Err(format!("ResourceARNList cannot be combined with {other}: leave out one of them"));
        }
        if self.resource_arn_list.len() > PAGE_MAX {
            return Err(format!("ResourceARNList may have at most {PAGE_MAX} ARNs"));
        }
        let types = self.resource_type_filters.iter();
        let mut services =
            types.filter_map(|it| it.split(':').next()).chain(self.resource_arn_list.iter().map(|arn| service_of(arn)));
        // An empty list would claim that those resources have no tags.
        match services.find(|service| RESOURCE_TYPES.iter().all(|(ours, _)| ours != service)) {
            Some(service) => Err(format!(
                "Lookback lists the tags of its tables and buckets, not those of {service:.200}. Stub this call, or give its \
                 client the endpoint of the emulator that has those resources"
            )),
            None => Ok(()),
        }
    }

    fn selects(&self, arn: &str, tags: &BTreeMap<String, String>) -> bool {
        let is_of_type = |filter: &String| match filter.split_once(':') {
            Some(named) => named.0 == service_of(arn) && RESOURCE_TYPES.contains(&named),
            None => filter == service_of(arn),
        };
        let has_tag = |filter: &TagFilter| {
            let value = tags.get(&filter.key);
            value.is_some_and(|value| filter.values.is_empty() || filter.values.contains(value))
        };
        let (types, arns) = (&self.resource_type_filters, &self.resource_arn_list);
        (types.is_empty() || types.iter().any(is_of_type))
            && (arns.is_empty() || arns.iter().any(|it| it == arn))
            && self.tag_filters.iter().all(has_tag)
    }
}
