//! After a restart, compares the indexes of a *live table* (one that the clients write to) with its items. A service
//! that writes an item and its index entry separately may have lost one of the two.

use lookback_checker::trace::{IndexFlaw, TracedIndex};
use serde_json::Value;

use super::control::{as_requested, entries_cause};
use super::read::{INDEX_FIELDS, listed_indexes};
use super::{AdminClient, AdminError};
use crate::report::LIVE_TABLE;

impl AdminClient<'_> {
    /// The load must be over. A global index may lag and a delayed write may still arrive, so a difference counts only
    /// if it stays.
    pub(super) async fn compare_live_indexes(&self, table: &str) -> Result<(), AdminError> {
        let (request, target) = (self.create_request(table), self.caller.unrecorded());
        let mut wait = self.visibility_wait();
        while let Some(flaw) = self.first_flaw(table, &request).await? {
            let paused = wait.pause(&target).await;
            // The scans of a run that is being stopped are incomplete.
            if self.caller.time.is_stopped() {
                break;
            }
            let how = match flaw {
                IndexFlaw::Extra => "has an entry that matches no item",
                IndexFlaw::Missing => "lacks the entry of an item",
                IndexFlaw::Miscounted => "has an entry twice",
                IndexFlaw::Unreadable => "has an entry that cannot be read",
            };
            paused.map_err(|_| {
                let message = format!("after a restart, an index of the live table {how} (CONSISTENCY-008)");
                AdminError::Violation(entries_cause(LIVE_TABLE), message)
            })?;
        }
        Ok(())
    }

    async fn first_flaw(&self, table: &str, request: &Value) -> Result<Option<IndexFlaw>, AdminError> {
        for (field, is_global) in INDEX_FIELDS {
            for name in listed_indexes(request, field).filter_map(|it| it.get("IndexName")?.as_str()) {
                let entries = self.scan_recorded(table, Some(name), !is_global).await?;
                let index = as_requested(request, name, is_global, entries);
                let items = self.scan(table, None, true).await?;
                if let Some(flaw) = TracedIndex::flaws_of(&index, request, &items).pop_first() {
                    return Ok(Some(flaw));
                }
            }
        }
        Ok(None)
    }
}
