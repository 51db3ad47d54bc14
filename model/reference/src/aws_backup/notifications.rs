//! The notifications of a vault, which are stored but not sent (rule 68).

use serde_json::json;

use super::Reply;
use super::error::Error;
use super::input::Input;
use super::vault::{named, vault_arn};
use crate::service::{Call, Service};

pub(super) fn put(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let vault = named(service, call, input)?;
    let (topic, events) = (input.text("SNSTopicArn")?, input.texts("BackupVaultEvents")?);
    if !matches!(*Vec::from_iter(topic.split(':')), ["arn", _, "sns", _, _, _]) {
        return Err(Error::invalid_value("SNSTopicArn must be the ARN of a topic"));
    }
    vault.notifications = Some(json!({
        "BackupVaultName": vault.name,
        "BackupVaultArn": vault_arn(call.caller, &vault.name),
        "SNSTopicArn": topic,
        "BackupVaultEvents": events,
    }));
    Ok(json!({}))
}

pub(super) fn get(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let message = "Failed reading notifications from database for Backup vault";
    let stored = named(service, call, input)?.notifications.clone();
    stored.ok_or_else(|| Error::new("ResourceNotFoundException", message))
}

pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    named(service, call, input)?.notifications = None;
    Ok(json!({}))
}
