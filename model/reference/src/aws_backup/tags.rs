//! The tags of vaults, plans and recovery points (rules 8, 21 and 63).

use std::collections::BTreeMap;

use serde_json::json;

use super::error::Error;
use super::input::Input;
use super::{Reply, arn, plan};
use crate::service::{Call, Service};

pub(super) type Tags = BTreeMap<String, String>;

const COUNT_MAX: usize = 50;
const KEY_CHARS_MAX: usize = 128;
const VALUE_CHARS_MAX: usize = 256;

fn checked(tags: Tags) -> Result<Tags, Error> {
    let is_valid = |(key, value): (&String, &String)| {
        (1..=KEY_CHARS_MAX).contains(&key.chars().count()) && value.chars().count() <= VALUE_CHARS_MAX
    };
    match tags.len() <= COUNT_MAX && tags.iter().all(is_valid) {
        true => Ok(tags),
        false => Err(Error::invalid_value(format!(
            "A resource has at most {COUNT_MAX} tags, with keys of 1 to {KEY_CHARS_MAX} and values of up to {VALUE_CHARS_MAX} characters"
        ))),
    }
}

/// The tags in this member of a request.
pub(super) fn parse(input: &Input, member: &str) -> Result<Tags, Error> {
    checked(input.map(member, "a map of strings", |it| it.as_str().map(str::to_owned))?)
}

/// The tags of the resource that a request names.
fn of<'s>(service: &'s mut Service, call: &Call<'_>, input: &Input) -> Result<&'s mut Tags, Error> {
    let (resource, holdings) = (input.text("ResourceArn")?, service.aws_backup.of(call.caller));
    let own_name = |kind: &str| resource.strip_prefix(&arn(call.caller, kind, ""));
    if let Some(name) = own_name("backup-vault") {
        Ok(&mut holdings.vaults.get_mut(name).ok_or_else(Error::access_denied)?.tags)
    } else if let Some(id) = own_name("backup-plan") {
        Ok(&mut holdings.plans.get_mut(id).ok_or_else(plan::not_found)?.tags)
    } else if own_name("recovery-point").is_some() {
        let point = holdings.points.get_mut(resource).filter(|it| it.content.is_some());
        Ok(std::sync::Arc::make_mut(&mut point.ok_or_else(|| Error::not_found("recovery point"))?.origin.tags))
    } else {
        Err(Error::invalid_value(
            "ResourceArn must name a vault, a plan or a recovery point of this account and region",
        ))
    }
}

pub(super) fn add(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let (added, tags) = (parse(input, "Tags")?, of(service, call, input)?);
    *tags = checked(tags.clone().into_iter().chain(added).collect())?;
    Ok(json!({}))
}

pub(super) fn remove(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let keys = input.texts("TagKeyList")?;
    of(service, call, input)?.retain(|key, _| !keys.contains(key));
    Ok(json!({}))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    Ok(json!({ "Tags": of(service, call, input)?, "NextToken": null }))
}
