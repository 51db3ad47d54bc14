//! The settings of an account in all regions (rule 72).

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::{AwsBackup, Reply, joined, time};
use crate::service::{Call, Service};

pub(super) const CROSS_ACCOUNT: &str = "isCrossAccountBackupEnabled";

#[derive(Debug, Default)]
pub(super) struct GlobalSettings {
    given: BTreeMap<String, String>,
    updated_us: i64,
}

fn defaults() -> Value {
    json!({ CROSS_ACCOUNT: "true", "isMpaEnabled": "false", "isDelegatedAdministratorEnabled": "false" })
}

impl AwsBackup {
    pub(super) fn forbids_other_accounts(&self, account: &str) -> bool {
        let settings = self.global_settings.get(account);
        settings.and_then(|it| it.given.get(CROSS_ACCOUNT)).is_some_and(|it| it == "false")
    }
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, _: &Input) -> Reply {
    let settings = service.aws_backup.global_settings.get(&call.caller.account);
    Ok(json!({
        "GlobalSettings": joined(defaults(), json!(settings.map(|it| &it.given))),
        "LastUpdateTime": settings.map(|it| time(it.updated_us)),
    }))
}

pub(super) fn update(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let given = input.map("GlobalSettings", "a map of strings", |it| it.as_str().map(str::to_ascii_lowercase))?;
    for (name, value) in &given {
        if defaults().get(name).is_none() || value.parse::<bool>().is_err() {
            return Err(Error::invalid_value(format!(
                "{name:.200} is no global setting, or is neither true nor false"
            )));
        }
    }
    let all = &mut service.aws_backup.global_settings;
    let settings = all.entry(call.caller.account.clone()).or_default();
    settings.given.extend(given);
    settings.updated_us = call.now_us;
    Ok(json!({}))
}
