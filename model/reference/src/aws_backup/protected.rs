//! Protected resources: the tables that have a recovery point (rule 71).

use std::ops::Bound::Unbounded;

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::page::Page;
use super::point::Point;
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
    let points = &service.aws_backup.of(call.caller).points;
    let latest = points.listed((None, Some(arn)), Unbounded, call.now_us).next();
    latest.map(|(_, point)| entry(point, call)).ok_or_else(|| Error::not_found("protected resource"))
}

fn page(service: &mut Service, call: &Call<'_>, input: &Input, vault: Option<&str>) -> Reply {
    let page = Page::new(service, input, "Results")?;
    let points = &service.aws_backup.of(call.caller).points;
    let tables = points.tables(vault, page.start()).filter_map(|(place, arn)| {
        let mut listed = points.listed((vault, Some(arn)), Unbounded, call.now_us);
        Some((place, listed.next()?.1))
    });
    Ok(page.of(tables, |it| entry(it, call)))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    page(service, call, input, None)
}

pub(super) fn list_by_vault(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let vault = vault::existing(service, call, input, "BackupVaultName")?;
    page(service, call, input, Some(vault))
}
