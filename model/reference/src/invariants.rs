//! Cross-checks the model's redundant state.

use std::collections::BTreeMap;

use lookback_protocol::time::DAY_US;

use crate::backup::BackupKind;
use crate::listing::Listing;
use crate::promises::system_backup;
use crate::service::Service;
use crate::storage::{Pin, Storage, StoreId, StoreReferences};
use crate::tenant::Tenant;

/// An inconsistency in the model's own state. It always indicates a bug in the model.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("model invariant violated: {0}")]
pub struct InvariantViolation(pub(crate) String);

/// Returns an [`InvariantViolation`] with the formatted message unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err($crate::invariants::InvariantViolation(format!($($message)+)));
        }
    };
}
pub(crate) use ensure;

impl Service {
    /// Checks the model's internal consistency. It can be called between any two calls, and takes time proportional to
    /// the stored data.
    ///
    /// - The data of every table, backup, recovery point, export, unfinished job and running restore is protected from
    ///   garbage collection, and no other data is pinned.
    /// - The versions of each live item are in commit order. Item counts, sizes and indexes match the items.
    /// - Exactly the existing backups are listed. Only SYSTEM backups expire, after 1 to 35 days.
    /// - The indexes of the other listings, and the logs of writes, match what they refer to.
    /// - Pending deletions and TTL processing match the tables' states.
    ///
    /// # Errors
    /// The first violation found.
    pub fn check_invariants(&self) -> Result<(), InvariantViolation> {
        let mut references = BTreeMap::new();
        for tenant in self.tenants.values() {
            check_backups(tenant)?;
            collect_references(tenant, &mut references);
        }
        let now_us = self.commit_position().instant_us;
        self.aws_backup.collect_references(now_us, &mut references)?;
        self.storage.check_invariants(references)?;
        (self.tenants.values()).try_for_each(|tenant| check_tables(tenant, &self.storage))
    }
}

fn check_tables(tenant: &Tenant, storage: &Storage) -> Result<(), InvariantViolation> {
    let tables = || tenant.tables.values();
    let mut queued: Vec<_> = tenant.deletions.iter().map(|(_, name)| name).collect();
    queued.sort_unstable();
    let deleting = tables().filter(|table| table.deletion.is_some());
    ensure!(
        deleting.map(|table| &table.name).eq(queued),
        "the deletion queue {:?} differs from the DELETING tables",
        tenant.deletions
    );
    ensure!(tenant.imports.is_consistent(), "the ListImports index differs from the imports");
    let with_insights = &tenant.tables_with_insights;
    ensure!(
        (with_insights.iter()).all(|name| tenant.tables.contains_key(name))
            && tables().all(|it| it.insights.is_empty() || with_insights.contains(&it.name)),
        "the ListContributorInsights index differs from the tables"
    );
    for table in tables() {
        let should_expire = table.ttl.attribute.is_some() && table.deletion.is_none();
        ensure!(
            storage.store(table.store).has_ttl() == should_expire,
            "TTL of {} differs from its setting",
            table.name
        );
    }
    Ok(())
}

fn check_backups(tenant: &Tenant) -> Result<(), InvariantViolation> {
    let mut listing = Listing::default();
    for (key, backup) in &tenant.backups {
        listing.insert(backup.kind, key);
        let lifetimes_us = DAY_US..=system_backup::LIFETIME_DAYS_MAX * DAY_US;
        let has_lawful_expiry = match (backup.kind, backup.expires_us) {
            (BackupKind::System, Some(expires_us)) => lifetimes_us.contains(&(expires_us - backup.created_us)),
            (kind, expires_us) => kind != BackupKind::System && expires_us.is_none(),
        };
        ensure!(has_lawful_expiry, "{} has the wrong expiry time", backup.arn());
    }
    ensure!(listing == tenant.listing, "the ListBackups index differs from the backups");
    Ok(())
}

fn collect_references(tenant: &Tenant, references: &mut BTreeMap<StoreId, StoreReferences>) {
    for table in tenant.tables.values() {
        let store = references.entry(table.store).or_default();
        store.tables += 1;
        let pending = table.deletion.filter(|deletion| !deletion.system_backup_handled);
        store.pins.extend(pending.map(|deletion| Pin::Snapshot(deletion.snapshot())));
    }
    for backup in tenant.backups.values() {
        references.entry(backup.store).or_default().pins.push(Pin::Snapshot(backup.snapshot));
    }
    for export in tenant.exports.iter_descending(None, None).filter(|export| export.is_content_pinned()) {
        references.entry(export.store).or_default().pins.push(export.content.pin());
    }
}
