//! TagResource, UntagResource and ListTagsOfResource (clauses `TAG-*` in `corpus/clauses`).

use std::collections::BTreeMap;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::NoMembers;
use lookback_protocol::wire::tag::{
    ListTagsOfResourceInput, ListTagsOfResourceOutput, Tag, TagResourceInput, UntagResourceInput,
};

use super::next_token::NextTokens;
use super::update_table::in_use_error;
use crate::arn::Arn;
use crate::caller::Caller;
use crate::service::{Call, Service};
use crate::table::Tags;
use crate::tenant::access_denied;

/// The maximum number of tags per table (TAG-002).
const TAGS_MAX: usize = 50;

pub(crate) fn tag_resource(
    service: &mut Service,
    call: &Call<'_>,
    input: &TagResourceInput,
) -> Result<NoMembers, ServiceError> {
    if input.tags.is_empty() {
        // TAG-006. No record has the message.
        return Err(ServiceError::validation("Tags must hold at least one tag").citing("TAG-006"));
    }
    let serial = service.next_serial();
    let visible_us = call.now_us + service.choices.tag_propagation_us(serial);
    let resource_tags = tags_of(service, call, &input.resource_arn, Access::Change)?;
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
    let serial = service.next_serial();
    let visible_us = call.now_us + service.choices.tag_propagation_us(serial);
    let resource_tags = tags_of(service, call, &input.resource_arn, Access::Change)?;
    let mut tags = resource_tags.latest().clone();
    tags.retain(|key, _| !input.tag_keys.contains(key));
    resource_tags.change(call.now_us, visible_us, tags);
    service.schedule_status_change(visible_us);
    Ok(NoMembers {})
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
    let tags = rest.by_ref().take(limit).map(|(key, value)| Tag {
        key: key.clone(),
        value: value.clone(),
    });
    Ok(ListTagsOfResourceOutput {
        tags: Some(tags.collect()),
        next_token: rest.next().map(|(key, _)| tokens.encode(key)),
    })
}

impl Service {
    /// The visible tags of each of the caller's tables that has or had some, by its ARN. The tagging service lists these.
    pub fn tagged_tables(
        &mut self,
        now_us: i64,
        caller: &Caller,
    ) -> BTreeMap<String, BTreeMap<String, String>> {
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
        for (field, text) in [("Key", &tag.key), ("Value", &tag.value)] {
            if !text.chars().all(is_tag_character) {
                return Err(ServiceError::validation(format!(
                    "The Tag {field} provided is invalid, {field}: {text}"
                ))
                .citing("TAG-004"));
            }
        }
        if tag.key.to_ascii_lowercase().starts_with("aws:") {
            return Err(ServiceError::validation(format!(
                "Tag Key cannot be prefixed with aws:, Key: {}",
                tag.key
            ))
            .citing("TAG-002"));
        }
        tags.insert(tag.key.clone(), tag.value.clone());
    }
    if tags.len() > TAGS_MAX {
        return Err(ServiceError::validation(
            "Number of Tags exceed the current limit for the provided ResourceArn",
        )
        .citing("TAG-002"));
    }
    Ok(tags)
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
    let taggable = |arn: &Arn<'_>| {
        matches!(arn.child, None | Some(("stream", _))) && arn.service == "dynamodb"
    };
    let arn = Arn::parse(resource).filter(taggable);
    let Some(arn) = arn else {
        return Err(ServiceError::invalid_parameter(format_args!(
            "Provided Arn is not a DynamoDB resource arn: {resource}"
        )));
    };
    if arn.account != call.caller.account {
        return Err(access_denied());
    }
    if arn.region != call.caller.region {
        return Err(invalid_resource_arn(resource));
    }
    let table = service
        .tenant(call.caller)
        .table_for_tagging(arn.table, call.now_us)?;
    if arn.child.is_none() {
        // The tags of the stream can still be changed then (TAG-005).
        if access == Access::Change && table.deletion.is_some() {
            return Err(in_use_error(&format!(
                "Table is being deleted: {}",
                arn.table
            )));
        }
        table.was_tagged |= access == Access::Change && !table.tags.latest().is_empty();
        Ok(&mut table.tags)
    } else if table.stream_arn().as_deref() == Some(resource) {
        Ok(&mut table.stream_tags)
    } else {
        Err(stream_not_found(resource))
    }
}

pub(super) fn check_arn_prefix(resource: &str) -> Result<(), ServiceError> {
    if !resource.starts_with("arn:") {
        return Err(ServiceError::invalid_parameter(format_args!(
            "ARNs must start with 'arn:': {resource}"
        )));
    }
    Ok(())
}

pub(super) fn invalid_resource_arn(resource: &str) -> ServiceError {
    ServiceError::invalid_parameter(format_args!("Invalid resource Arn: {resource}"))
}

pub(super) fn stream_not_found(resource: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::ResourceNotFoundException,
        format!("Requested resource not found: ResourceArn: {resource} not found"),
    )
}
