//! Exposes unfinished work, so that a server can delay only the requests that depend on it.

use crate::caller::Caller;
use crate::service::Service;

/// An export whose files are not written yet, or an import whose files are not read yet.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PendingTransfer<'a> {
    /// The account and region that requested it.
    pub owner: &'a Caller,
    /// The name of the exported or imported table.
    pub table: &'a str,
    /// The bucket that it writes or reads.
    pub bucket: &'a str,
    /// When its next stage is due, in microseconds since the Unix epoch.
    pub due_us: i64,
    /// True for an import, false for an export.
    pub is_import: bool,
    /// True for an import that has not created its table yet.
    pub will_create_table: bool,
}

impl Service {
    /// Stops [`Service::apply`] from completing all due restores before each request.
    ///
    /// A restore is due once its table is ACTIVE. The embedding program must then complete it: before each request,
    /// while [`Service::has_due_restores`] is true, call [`Service::prepare_tables`] until `prepare_tables` returns
    /// false. Otherwise the request may see an incomplete table.
    #[must_use]
    pub fn with_deferred_restores(mut self) -> Self {
        self.defers_restores = true;
        self
    }

    /// Whether a restored table is ACTIVE at `now_us` but still lacks items. `now_us` is as for [`Service::apply`].
    pub fn has_due_restores(&self, now_us: i64) -> bool {
        let now_us = self.latest_us(now_us);
        // An event may be the start of a restore job.
        self.storage.has_due_restores(now_us) || self.aws_backup.has_due_event(now_us)
    }

    /// Copies one batch of a due restore or of an index backfill for the named tables of an account, in any region.
    /// Returns false once those tables are complete. Unknown names are ignored.
    pub fn prepare_tables(&mut self, now_us: i64, account: &str, names: &[&str]) -> bool {
        let now_us = self.latest_us(now_us);
        self.run_due_jobs(now_us);
        let storage = &mut self.storage;
        self.tenants
            .range(Caller::new(account, "")..)
            .take_while(|(owner, _)| owner.account == account)
            .flat_map(|(_, tenant)| names.iter().filter_map(|name| tenant.tables.get(*name)))
            .any(|table| storage.restore_or_backfill_step(table.store, now_us))
    }

    /// The unfinished exports and imports of all accounts.
    pub fn pending_transfers(&self) -> impl Iterator<Item = PendingTransfer<'_>> {
        use crate::import::ImportStage;
        self.tenants.iter().flat_map(|(owner, tenant)| {
            let exports = tenant.exports.iter_descending(None, None).filter(|export| export.is_running());
            let exports = exports.map(move |export| PendingTransfer {
                owner,
                table: export.table_arn.rsplit('/').next().unwrap_or_default(),
                bucket: &export.request.s3_bucket,
                due_us: export.due_us,
                is_import: false,
                will_create_table: false,
            });
            let imports =
                tenant.imports.iter_descending(None).filter(|import| !matches!(import.stage, ImportStage::Ended(..)));
            exports.chain(imports.map(move |import| PendingTransfer {
                owner,
                table: import.table_name(),
                bucket: &import.request.s3_bucket_source.s3_bucket,
                due_us: import.appears_us,
                is_import: true,
                will_create_table: import.stage == ImportStage::Waiting,
            }))
        })
    }
}
