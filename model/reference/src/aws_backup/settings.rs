//! The settings of an account in a region (rules 21, 28 and 48). Only those of DynamoDB have an effect.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::input::Input;
use super::{RESOURCE_TYPE, Reply};
use crate::service::{Call, Service};

const OPT_IN: &str = "ResourceTypeOptInPreference";
const MANAGEMENT: &str = "ResourceTypeManagementPreference";
/// Each member is a map from resource types to flags. This is DynamoDB's at first.
const MEMBERS: [(&str, bool); 3] = [(OPT_IN, true), (MANAGEMENT, true), ("ResourceTypeOptInIncremental", false)];

#[derive(Debug)]
pub(super) struct Settings(BTreeMap<&'static str, BTreeMap<String, bool>>);

impl Default for Settings {
    fn default() -> Self {
        let initial = |(member, flag)| (member, BTreeMap::from([(RESOURCE_TYPE.to_owned(), flag)]));
        Self(MEMBERS.map(initial).into())
    }
}

impl Settings {
    fn is_on(&self, member: &str) -> bool {
        self.0.get(member).and_then(|it| it.get(RESOURCE_TYPE)) == Some(&true)
    }

    pub fn has_opted_in(&self) -> bool {
        self.is_on(OPT_IN)
    }

    pub(crate) fn is_advanced(&self) -> bool {
        self.is_on(OPT_IN) && self.is_on(MANAGEMENT)
    }
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, _: &Input) -> Reply {
    Ok(json!(service.aws_backup.of(call.caller).settings.0))
}

pub(super) fn update(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let settings = &mut service.aws_backup.of(call.caller).settings.0;
    let mut updated = settings.clone();
    for (member, flags) in &mut updated {
        flags.extend(input.map(member, "a map of booleans", Value::as_bool)?);
    }
    *settings = updated;
    if !service.aws_backup.of(call.caller).settings.is_advanced() {
        service.aws_backup.remark_in(call.caller, format!(
            "advanced backup is off in {}, so new points cannot be copied; its effect on their ARNs, tags and cold storage is not enforced",
            call.caller.region
        ));
    }
    Ok(json!({}))
}
