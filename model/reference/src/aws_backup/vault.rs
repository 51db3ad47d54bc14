//! Vaults (rules 7 to 9).

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::lock::Lock;
use super::page::Page;
use super::registry::{Creation, Entry};
use super::tags::{self, Tags};
use super::{Holdings, Reply, arn, joined, time};
use crate::access_policy::AccessPolicy;
use crate::arn::partition;
use crate::caller::Caller;
use crate::promises::rate_limits::Throttling;
use crate::service::{Call, Service};

/// The quota of an account in a region (rule 55).
const VAULTS_MAX: usize = 300;
pub(super) const VAULT_TYPE: &str = "BACKUP_VAULT";

#[derive(Debug)]
pub(super) struct Vault {
    pub name: String,
    serial: u64,
    created_us: i64,
    creator_request_id: Option<String>,
    pub key_arn: String,
    pub policy: Option<AccessPolicy>,
    pub lock: Option<Lock>,
    pub notifications: Option<Value>,
    pub tags: Tags,
}

pub(super) fn vault_arn(owner: &Caller, name: &str) -> String {
    arn(owner, "backup-vault", name)
}

pub(super) fn checked_name(name: &str) -> Result<&str, Error> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    match (2..=50).contains(&name.len()) && name.bytes().all(is_legal) {
        true => Ok(name),
        false => {
            Err(Error::invalid_value("The name of a backup vault has 2 to 50 letters, digits, hyphens or underscores"))
        }
    }
}

/// The name in this member of a request, if the caller has that vault. A missing one looks forbidden (rule 8).
pub(super) fn existing<'a>(
    service: &mut Service,
    call: &Call<'_>,
    input: &'a Input,
    member: &str,
) -> Result<&'a str, Error> {
    let name = input.text(member)?;
    let account = input.optional_text("BackupVaultAccountId")?;
    let exists = service.aws_backup.of(call.caller).vaults.contains(name);
    match exists && account.is_none_or(|it| it == call.caller.account) {
        true => Ok(name),
        false => Err(Error::access_denied()),
    }
}

/// The vault of `BackupVaultName`.
pub(super) fn named<'s>(service: &'s mut Service, call: &Call<'_>, input: &Input) -> Result<&'s mut Vault, Error> {
    let name = existing(service, call, input, "BackupVaultName")?;
    let vaults = &mut service.aws_backup.of(call.caller).vaults;
    vaults.get_mut(name).ok_or_else(Error::access_denied)
}

impl Entry for Vault {
    fn id(&self) -> &str {
        &self.name
    }

    fn creation(&self) -> Creation {
        (self.created_us, self.serial)
    }
}

impl Vault {
    fn identify(&self, owner: &Caller) -> Value {
        json!({
            "BackupVaultName": self.name,
            "BackupVaultArn": vault_arn(owner, &self.name),
            "CreationDate": time(self.created_us),
        })
    }

    fn describe(&self, owner: &Caller, holdings: &Holdings) -> Value {
        let more = json!({
            "VaultType": VAULT_TYPE,
            "EncryptionKeyArn": self.key_arn,
            "CreatorRequestId": self.creator_request_id,
            "NumberOfRecoveryPoints": holdings.points.count(&self.name),
        });
        joined(joined(self.identify(owner), more), Lock::describe(self.lock))
    }
}

pub(super) fn create(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let name = checked_name(input.text("BackupVaultName")?)?;
    let request_id = input.optional_text("CreatorRequestId")?.map(str::to_owned);
    let Caller { account, region } = call.caller;
    let managed_key = || {
        let partition = partition(region);
        format!("arn:{partition}:kms:{region}:{account}:key/aws-managed-backup")
    };
    let key_arn = input.optional_text("EncryptionKeyArn")?;
    if key_arn.and_then(|it| it.split(':').nth(3)).is_some_and(|it| it != region) {
        return Err(Error::invalid_value(format!("EncryptionKeyArn must name a key in {region}")));
    }
    let has_quota = service.throttling() == Throttling::Documented;
    let serial = service.next_serial();
    let vaults = &mut service.aws_backup.of(call.caller).vaults;
    if let Some(vault) = vaults.get(name) {
        // That id exists so that a request can be repeated.
        return match request_id.is_some() && request_id == vault.creator_request_id {
            true => Ok(vault.identify(call.caller)),
            false => Err(Error::new("AlreadyExistsException", "Backup vault with the same name already exists")),
        };
    }
    if has_quota && vaults.len() >= VAULTS_MAX {
        let message = format!("There is a limit of {VAULTS_MAX} vaults per account and region");
        return Err(Error::limit_exceeded(message));
    }
    let vault = Vault {
        name: name.to_owned(),
        serial,
        created_us: call.now_us,
        creator_request_id: request_id,
        key_arn: key_arn.map_or_else(managed_key, str::to_owned),
        policy: None,
        lock: None,
        notifications: None,
        tags: tags::parse(input, "BackupVaultTags")?,
    };
    let output = vault.identify(call.caller);
    vaults.insert(vault);
    if key_arn.is_some() {
        service.aws_backup.remark_in(
            call.caller,
            format!("the state and the policy of the key of the vault {name} are not enforced"),
        );
    }
    Ok(output)
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let name = existing(service, call, input, "BackupVaultName")?;
    let holdings = &*service.aws_backup.of(call.caller);
    let vault = holdings.vaults.get(name).ok_or_else(Error::access_denied)?;
    Ok(vault.describe(call.caller, holdings))
}

pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let name = existing(service, call, input, "BackupVaultName")?;
    let holdings = service.aws_backup.of(call.caller);
    // A deleted point counts for as long as it is listed (rule 9).
    if holdings.points.count_with_deleted(name) > 0 {
        return Err(Error::invalid_request("Backup vault cannot be deleted because it contains recovery points."));
    }
    holdings.vaults.remove(name);
    Ok(json!({}))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "BackupVaultList")?;
    // No vault is shared with another account.
    let wants_shared = input.flag("ByShared")?;
    let holdings = &*service.aws_backup.of(call.caller);
    let vaults = holdings.vaults.newest_first(page.start());
    let entries = vaults.take_while(|_| !wants_shared);
    Ok(page.of(entries, |it| it.describe(call.caller, holdings)))
}
