//! The checks after the load: a final scan of each table, and exports whose times are so far from any write that their
//! items are known exactly.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_formats::Format;
use lookback_protocol::time::SECOND_US;
use lookback_protocol::wire::query::ScanInput;
use lookback_traffic::Step;
use serde_json::json;
use serde_json::value::RawValue;

use super::export::PERIOD_US_MIN;
use super::read::Page;
use super::{AdminClient, AdminError, Driver};
use crate::client::call_all_pages;
use crate::lacks::ION;

/// The pause between writes and the time of a backup or export. It exceeds the allowed deviation from that time
/// (CONSISTENCY-001, -005), so each write must definitely be included or definitely be excluded.
pub(super) const BOUNDARY_MARGIN: Duration = Duration::from_secs(120);
/// How many calls fall into the period of the incremental export, or into one attempt to fill a table.
const MORE_CALLS: usize = 120;
const FILL_ROUNDS_MAX: u32 = 10;

impl Driver {
    /// Records a strongly consistent Scan of every table. Returns the tables that are gone although the run did not
    /// delete them.
    pub(crate) async fn final_scans(&self) -> Vec<String> {
        let _task = self.caller.time.register_task();
        let admin = AdminClient::new(self, 0);
        let mut lost_tables = Vec::new();
        for (name, source) in self.traffic.names().iter().zip(&self.tables) {
            let deleted = source.deleted.load(Ordering::SeqCst);
            match admin.scan_recorded(name, None, true).await {
                Err(error) if error.is_rejection("ResourceNotFoundException") && !deleted => {
                    lost_tables.push(name.clone())
                }
                Err(AdminError::Unsupported(_) | AdminError::Skipped(_)) => {
                    self.record_inconclusive("the last Scan of a table failed".to_owned())
                }
                Ok(_) if self.restart_count() > 0 => self.record_failure(admin.compare_live_indexes(name).await),
                result => self.record_failure(result.map(drop)),
            }
        }
        self.record_suspects().await;
        lost_tables
    }
}

impl AdminClient<'_> {
    /// Scans a whole table or index, and records the calls in the history.
    pub(super) async fn scan_recorded(
        &self,
        table: &str,
        index: Option<&str>,
        is_consistent: bool,
    ) -> Result<Vec<Box<RawValue>>, AdminError> {
        let mut input = ScanInput {
            table_name: table.to_owned(),
            index_name: index.map(str::to_owned),
            consistent_read: Some(is_consistent),
            ..ScanInput::default()
        };
        let (mut items, mut cursors) = (Vec::new(), self.scan_cursors());
        while !self.caller.time.is_stopped() {
            let (_, answer) = self.with_retries(&input.clone().into()).await?;
            items.extend(Page::of(&answer)?.items);
            let next = cursors.follow(answer.at("/LastEvaluatedKey"), 0);
            let Some(key) = next.map_err(|reason| AdminError::endless_pagination("Scan", reason))? else {
                break;
            };
            let key = serde_json::from_value(key);
            input.exclusive_start_key = key.map_err(|_| "Scan: its cursor is not a key")?;
        }
        Ok(items)
    }

    /// Sends the next calls that the load generator yields for this client id, without its pauses.
    async fn send_more_calls(&self) -> Result<(), AdminError> {
        let calls = self.traffic.client(self.client).filter_map(|step| match step {
            Step::Call(call) => Some(call),
            _ => None,
        });
        let sent = self.final_calls.fetch_add(MORE_CALLS, Ordering::Relaxed);
        let calls = calls.skip(sent).take(MORE_CALLS);
        for call in calls.filter(|call| self.options.lacks.allows(&call.request)) {
            self.check_deadline("the last writes")?;
            call_all_pages(&self.caller, self.client, *call).await;
        }
        Ok(())
    }

    /// Sends more calls while the table is empty, since an empty backup, restore or export proves nothing.
    pub(super) async fn fill(&self, table: &str) -> Result<(), AdminError> {
        let scan = json!({ "TableName": table, "Limit": 1, "ConsistentRead": true });
        for _ in 0..FILL_ROUNDS_MAX {
            let page = self.request_unrecorded("Scan", &scan).await;
            if !page.is_ok_and(|it| it.at("/Items/0").is_none()) {
                break;
            }
            self.send_more_calls().await?;
        }
        Ok(())
    }

    /// Sends more reads and writes. Then, in each format, takes a full export of the state before those calls and an
    /// incremental export of the period that contains them. Without a recovery window, it exports the present.
    pub(super) async fn write_and_export_period(&self, table: &str) -> Result<(), AdminError> {
        let request = self.export_request(table).await?;
        let has_window = self.can_window_open(table).await?;
        self.caller.time.sleep(BOUNDARY_MARGIN).await;
        let now_s = self.caller.target.now().await;
        let now_s = now_s.map_err(|error| format!("the service's clock: {error}"))?;
        let from_us = now_s as i64 * SECOND_US;
        self.caller.time.sleep(BOUNDARY_MARGIN).await;
        self.send_more_calls().await?;
        let to_us = from_us + PERIOD_US_MIN;
        let period = if has_window {
            self.wait_until_restorable(table, to_us).await?;
            (Some(from_us), Some(to_us))
        } else {
            self.caller.time.sleep(BOUNDARY_MARGIN).await;
            (None, None)
        };
        self.record_failure(self.export_as(Format::DynamoDbJson, table, request.clone(), period).await);
        self.require_capability(ION)?;
        self.export_as(Format::Ion, table, request, period).await
    }
}
