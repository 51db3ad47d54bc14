//! TagResource, UntagResource and ListTagsOfResource (clauses `TAG-*` in `corpus/clauses`).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::NoMembers;
use lookback_protocol::wire::tag::{
    ListTagsOfResourceInput, ListTagsOfResourceOutput, Tag, TagResourceInput, UntagResourceInput,
};

use super::next_token::NextTokens;
use super::update_table::in_use_error;
use crate::Throttling;
use crate::arn::{Arn, is_resource_name};
use crate::caller::Caller;
use crate::service::{Call, Service};
use crate::table::Tags;
use crate::tenant::access_denied;

/// The maximum number of tags per table (TAG-002).
const TAGS_MAX: usize = 50;
/// The lengths of a tag's key and value (TAG-002).
const KEY_CHARS: RangeInclusive<usize> = 1..=128;
const VALUE_CHARS: RangeInclusive<usize> = 0..=256;

pub(crate) fn tag_resource(
    service: &mut Service,
    call: &Call<'_>,
    input: &TagResourceInput,
) -> Result<NoMembers, ServiceError> {
    check_arn_prefix(&input.resource_arn)?;
    if input.tags.is_empty() {
        let text = "Atleast one Tag needs to be provided as Input.";
        return Err(ServiceError::validation(text).citing("TAG-006"));
    }
    let serial = service.next_serial();
    let visible_us = call.now_us + service.choices.tag_propagation_us(serial);
    let resource_tags = changeable_tags(service, call, &input.resource_arn)?;
    let tags = merge_and_validate_tags(resource_tags.latest(), &input.tags)?;
    resource_tags.change(call.now_us, visible_us, tags);
    service.schedule_status_change(visible_us);
    Ok(NoMembers {})
}

pub(crate) fn untag_resource(
    service: &mut Service,
    call: &Call<'_>,
    input: &UntagResourceInput,
) -> Result<NoMembers, ServiceError> {
    check_arn_prefix(&input.resource_arn)?;
    if input.tag_keys.is_empty() {
        let text = "Atleast one Tag Key needs to be provided as Input.";
        return Err(ServiceError::validation(text).citing("TAG-006"));
    }
    for key in &input.tag_keys {
        check_tag_length("Key", key, KEY_CHARS)?;
    }
    let serial = service.next_serial();
    let visible_us = call.now_us + service.choices.tag_propagation_us(serial);
    let resource_tags = changeable_tags(service, call, &input.resource_arn)?;
    let mut tags = resource_tags.latest().clone();
    tags.retain(|key, _| !input.tag_keys.contains(key));
    resource_tags.change(call.now_us, visible_us, tags);
    service.schedule_status_change(visible_us);
    Ok(NoMembers {})
}

/// The tags of a resource, unless an earlier change is still under way (AWS record 16.68 in `corpus/records`).
fn changeable_tags<'s>(service: &'s mut Service, call: &Call<'_>, arn: &str) -> Result<&'s mut Tags, ServiceError> {
    let is_limited = service.throttling() == Throttling::Observed;
    let tags = tags_of(service, call, arn, Access::Change)?;
    if is_limited && tags.is_pending(call.now_us) {
        let text = "Subscriber limit exceeded: Table tags are being updated";
        return Err(ServiceError::new(ErrorCode::LimitExceededException, text));
    }
    Ok(tags)
}

pub(crate) fn list_tags_of_resource(
    service: &mut Service,
    call: &Call<'_>,
    input: &ListTagsOfResourceInput,
) -> Result<ListTagsOfResourceOutput, ServiceError> {
    let tokens = NextTokens::new(service.choices.seed, "ListTagsOfResource");
    // What DynamoDB does with a token that it has not issued is not recorded.
    let start = input.next_token.as_deref();
    let start = start.and_then(|token| tokens.decode(token).ok());
    let limit = service.page_size(usize::MAX);
    let resource_tags = tags_of(service, call, &input.resource_arn, Access::Read)?;
    let visible = resource_tags.visible(call.now_us);
    let mut rest = visible.range(start.unwrap_or_default()..);
    let tags = rest.by_ref().take(limit).map(|(key, value)| Tag { key: key.clone(), value: value.clone() });
    Ok(ListTagsOfResourceOutput {
        tags: Some(tags.collect()),
        next_token: rest.next().map(|(key, _)| tokens.encode(key)),
    })
}

impl Service {
    /// The visible tags of each of the caller's tables that has or had some, by its ARN. The tagging service lists
    /// these.
    pub fn tagged_tables(&mut self, now_us: i64, caller: &Caller) -> BTreeMap<String, BTreeMap<String, String>> {
        let now_us = self.advance_to(now_us);
        self.apply_due_changes(caller);
        let tables = self.tenant(caller).tables.values();
        tables
            .filter(|table| table.was_tagged || !table.tags.visible(now_us).is_empty())
            .map(|table| (table.arn.clone(), table.tags.visible(now_us).clone()))
            .collect()
    }
}

/// Validates the added tags and returns the combined set (TAG-002).
pub(crate) fn merge_and_validate_tags(
    existing: &BTreeMap<String, String>,
    added: &[Tag],
) -> Result<BTreeMap<String, String>, ServiceError> {
    let mut tags = existing.clone();
    let mut keys = std::collections::BTreeSet::new();
    for tag in added {
        if !keys.insert(&tag.key) {
            return Err(ServiceError::invalid_parameter(format_args!(
                "Duplicate tag keys are not allowed: {}",
                tag.key
            )));
        }
        for (field, text, length) in [("Key", &tag.key, KEY_CHARS), ("Value", &tag.value, VALUE_CHARS)] {
            check_tag_length(field, text, length)?;
            if !text.chars().all(is_tag_character) {
                return Err(invalid_tag(field, text).citing("TAG-004"));
            }
        }
        if tag.key.to_ascii_lowercase().starts_with("aws:") {
            return Err(ServiceError::validation(format!("Tag Key cannot be prefixed with aws:, Key: {}", tag.key))
                .citing("TAG-002"));
        }
        tags.insert(tag.key.clone(), tag.value.clone());
    }
    if tags.len() > TAGS_MAX {
        return Err(ServiceError::validation("Number of Tags exceed the current limit for the provided ResourceArn")
            .citing("TAG-002"));
    }
    Ok(tags)
}

fn check_tag_length(field: &str, text: &str, length: RangeInclusive<usize>) -> Result<(), ServiceError> {
    match length.contains(&text.encode_utf16().count()) {
        true => Ok(()),
        false => Err(invalid_tag(field, text).citing("TAG-002")),
    }
}

fn invalid_tag(field: &str, text: &str) -> ServiceError {
    ServiceError::validation(format!("The Tag {field} provided is invalid, {field}: {text}"))
}

/// Unicode letters, digits and spaces, and some punctuation (TAG-004).
fn is_tag_character(character: char) -> bool {
    character.is_alphanumeric() || character.is_whitespace() || "+-=._:/@".contains(character)
}

#[derive(Clone, Copy, PartialEq)]
enum Access {
    Read,
    Change,
}

/// The tags of a table or of its stream, by ARN; backups have none (ERRORS-018).
fn tags_of<'a>(
    service: &'a mut Service,
    call: &Call<'_>,
    resource: &str,
    access: Access,
) -> Result<&'a mut Tags, ServiceError> {
    check_arn_prefix(resource)?;
    let taggable = |arn: &Arn<'_>| matches!(arn.child, None | Some(("stream", _))) && arn.service == "dynamodb";
    let arn = Arn::parse(resource).filter(taggable);
    let Some(arn) = arn else {
        return Err(ServiceError::invalid_parameter(format_args!(
            "Provided Arn is not a DynamoDB resource arn: {resource}"
        )));
    };
    if arn.account != call.caller.account {
        return Err(access_denied());
    }
    if arn.region != call.caller.region || !is_resource_name(arn.table) {
        return Err(ServiceError::validation(format!(
            "Invalid TableArn: Invalid ResourceArn provided as input {resource}"
        )));
    }
    let tenant = service.tenant(call.caller);
    if !tenant.tables.contains_key(arn.table) {
        return Err(arn_not_found(resource));
    }
    let table = tenant.table_for_tagging(arn.table, call.now_us)?;
    if arn.child.is_none() {
        // The tags of the stream can still be changed then (TAG-005).
        if access == Access::Change && table.deletion.is_some() {
            return Err(in_use_error(&format!("Table is being deleted: {}", arn.table)));
        }
        table.was_tagged |= access == Access::Change && !table.tags.latest().is_empty();
        Ok(&mut table.tags)
    } else if table.stream_arn().as_deref() == Some(resource) {
        Ok(&mut table.stream_tags)
    } else {
        Err(arn_not_found(resource))
    }
}

pub(super) fn check_arn_prefix(resource: &str) -> Result<(), ServiceError> {
    if !resource.starts_with("arn:") {
        return Err(ServiceError::invalid_parameter(format_args!("ARNs must start with 'arn:': {resource}")));
    }
    Ok(())
}

pub(super) fn invalid_resource_arn(resource: &str) -> ServiceError {
    ServiceError::invalid_parameter(format_args!("Invalid resource Arn: {resource}"))
}

pub(super) fn arn_not_found(resource: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::ResourceNotFoundException,
        format!("Requested resource not found: ResourceArn: {resource} not found"),
    )
}
