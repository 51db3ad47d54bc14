//! The access policy of a vault, and the calls that it denies (rule 65).

use serde_json::json;

use super::Reply;
use super::error::Error;
use super::input::Input;
use super::vault::{named, vault_arn};
use crate::access_policy::{Access, AccessPolicy};
use crate::service::{Call, Service};

/// Rejects a call that names a vault or one of its points, if the vault's policy denies it.
pub(super) fn authorize(service: &mut Service, call: &Call<'_>, operation: &str, input: &Input) -> Result<(), Error> {
    // The operation itself rejects a member of another type.
    let text = |member| input.optional_text(member).ok().flatten();
    let holdings = &*service.aws_backup.of(call.caller);
    let arn = text("RecoveryPointArn").or(text("ResourceArn"));
    let point = arn.and_then(|it| holdings.points.get(it));
    let name = point
        .map(|it| it.vault.as_str())
        .or(text("BackupVaultName"))
        .or_else(|| arn?.strip_prefix(&vault_arn(call.caller, "")));
    let Some((name, policy)) = name.and_then(|it| Some((it, holdings.vaults.get(it)?.policy.as_ref()?))) else {
        return Ok(());
    };
    let vault = vault_arn(call.caller, name);
    let resource = point.map_or(&vault, |it| &it.arn);
    let access = Access {
        account: &call.caller.account,
        role: None,
        action: &format!("backup:{operation}"),
        resources: &[&vault, resource],
    };
    match policy.denies(&access) {
        true => Err(Error::denied_by_policy(call.caller, access.action, resource)),
        false => Ok(()),
    }
}

pub(super) fn put(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let vault = named(service, call, input)?;
    let invalid = "Provided Policy is not valid. Please input a valid policy and retry the request.";
    let policy = AccessPolicy::parse(input.text("Policy")?).ok_or_else(|| Error::invalid_value(invalid))?;
    policy.check_denials().map_err(Error::invalid_value)?;
    let (name, reason) = (vault.name.clone(), policy.unenforced());
    vault.policy = Some(policy);
    if let Some(reason) = reason {
        service
            .aws_backup
            .remark_in(call.caller, format!("the policy of the vault {name} is not enforced in full: {reason}"));
    }
    Ok(json!({}))
}

pub(super) fn get(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let vault = named(service, call, input)?;
    let policy = vault.policy.as_ref().ok_or_else(|| Error::not_found("an access policy of this vault"))?;
    Ok(
        json!({ "BackupVaultName": vault.name, "BackupVaultArn": vault_arn(call.caller, &vault.name), "Policy": policy.text }),
    )
}

pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    named(service, call, input)?.policy = None;
    Ok(json!({}))
}
