//! Applies the effects of elapsed time. The model has no timers, so this happens before each request.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use crate::caller::Caller;
use crate::promises::{survival, system_backup};
use crate::service::Service;

impl Service {
    /// Applies everything that has become due in one account and region (a tenant): SYSTEM backups, table deletions,
    /// and the expiry of transaction tokens, imports, exports and SYSTEM backups. TTL deletes what is due in any
    /// tenant.
    pub(crate) fn apply_due_changes(&mut self, caller: &Caller) {
        let now = self.commit_position();
        let now_us = now.instant_us;
        while self.status_changes_us.first().is_some_and(|due_us| *due_us < now_us) {
            self.status_changes_us.pop_first();
        }
        let Some(tenant) = self.tenants.get_mut(caller) else {
            return;
        };
        let storage = &mut self.storage;
        tenant.transaction_tokens.remove_expired(now_us);
        for import in tenant.imports.take_expired(now_us) {
            self.imports_waiting.remove(&(import.appears_us, import.arn));
        }
        for export in tenant.exports.take_expired(now_us) {
            // An export that was never written still protects (pins) its items from garbage collection.
            if export.is_content_pinned() {
                storage.unpin(export.store, export.content.pin());
            }
            self.exports_running.remove(&(export.due_us, export.arn));
        }
        system_backup::take_due_system_backups(tenant, storage, &mut self.status_changes_us, &self.choices, now_us);
        while let Some(name) = pop_due(&mut tenant.deletions, now_us) {
            survival::remove_table(tenant, storage, &name, now);
        }
        // A finished restore only has to leave the set of running restores.
        while pop_due(&mut tenant.restores, now_us).is_some() {}
        storage.delete_expired_items(&mut self.sequence, now_us);
        system_backup::remove_expired(tenant, storage, now_us);
    }

    /// Catches up one tenant in round-robin order, so that the expired data of inactive accounts is freed too.
    pub(crate) fn catch_up_next_tenant(&mut self) {
        if self.tenants.len() < 2 {
            return;
        }
        let from = self.last_caught_up.as_ref().map_or(Unbounded, Excluded);
        let next = self.tenants.range((from, Unbounded)).next();
        self.last_caught_up = next.map(|(caller, _)| caller.clone());
        if let Some(caller) = self.last_caught_up.clone() {
            self.apply_due_changes(&caller);
        }
    }
}

/// Removes the first entry of a time-ordered queue if it is due.
pub(crate) fn pop_due<T: Ord>(queue: &mut BTreeSet<(i64, T)>, now_us: i64) -> Option<T> {
    queue.first().filter(|(due_us, _)| *due_us <= now_us)?;
    queue.pop_first().map(|(_, entry)| entry)
}
