//! Protected resources: the tables that have a recovery point (rule 71).

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::page::Page;
use super::point::{self, Point};
use super::vault::{self, vault_arn};
use super::{RESOURCE_TYPE, Reply, time};
use crate::service::{Call, Service};

fn entry(latest: &Point, call: &Call<'_>) -> Value {
    json!({
        "ResourceArn": latest.origin.table_arn,
        "ResourceName": latest.table_name(),
        "ResourceType": RESOURCE_TYPE,
        "LastBackupTime": time(latest.origin.created_us),
        "LastBackupVaultArn": vault_arn(call.caller, &latest.vault),
        "LastRecoveryPointArn": latest.arn,
    })
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let arn = input.text("ResourceArn")?;
    let points = point::listed(service, call).filter(|it| it.2.origin.table_arn == arn);
    let latest = points.max_by_key(|it| (it.0, it.1));
    latest
        .map(|it| entry(it.2, call))
        .ok_or_else(|| Error::not_found("protected resource"))
}

fn page(service: &mut Service, call: &Call<'_>, input: &Input, vault: Option<&str>) -> Reply {
    let page = Page::new(service, input, "Results")?;
    let mut points = Vec::from_iter(
        point::listed(service, call).filter(|it| vault.is_none_or(|name| it.2.vault == name)),
    );
    points.sort_unstable_by_key(|it| (it.0, it.1));
    // A table has the place of its oldest point, so that a backup between two pages does not move it.
    let mut tables = BTreeMap::new();
    for listed @ (_, _, point) in points {
        tables.entry(&point.origin.table_arn).or_insert(listed).2 = point;
    }
    Ok(page.of(tables.into_values(), |it| entry(it, call)))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    page(service, call, input, None)
}

pub(super) fn list_by_vault(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let vault = vault::existing(service, call, input, "BackupVaultName")?;
    page(service, call, input, Some(vault))
}
