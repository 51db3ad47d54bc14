//! Concurrent clients whose writes are timed to expose a snapshot of the wrong instant.
//!
//! A backup or an export may capture each item at any instant within a minute of its nominal time: its tolerance window.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_protocol::wire::Operation;
use lookback_traffic::recovery::Id;
use serde_json::{Map, Value, json};

use super::client::{Client, merged, string_at};
use super::coverage::CoveragePoint;
use super::tables::Table;
use crate::runtime::{Sleep, now_us};

/// When the writers make calls, relative to a backup or an export: mostly near the edges of the tolerance window.
const WINDOW_OFFSETS_MS: &[i64] = &[
    -61_000, -60_010, -59_000, -20_000, 0, 20_000, 59_000, 60_010, 61_000,
];
/// When the writers make calls, relative to a time that is saved for a later restore or export, or to a table deletion.
const INSTANT_OFFSETS_MS: &[i64] = &[-1_100, -5, 0, 5, 1_100];

impl Client {
    /// Starts the writers, and waits until the middle of the tolerance window, when the caller is to request the backup
    /// or export.
    pub async fn start_writers_and_wait_for_snapshot_time(&self, table: Id) {
        if self.driver.scenario.writers > 0 {
            let nominal_us = now_us() + 62 * SECOND_US;
            self.start_writers(table, nominal_us, WINDOW_OFFSETS_MS);
            Sleep::until(nominal_us).await;
        }
    }

    /// Starts the writers, whose calls fall just before, at and just after `nominal_us`.
    pub fn write_around_instant(&self, table: Id, nominal_us: i64) {
        self.start_writers(table, nominal_us, INSTANT_OFFSETS_MS);
    }

    fn start_writers(&self, table: Id, nominal_us: i64, offsets_ms: &'static [i64]) {
        for _ in 0..self.driver.scenario.writers {
            let writer = Client::new(&self.driver);
            self.driver.spawn(async move {
                for offset_ms in offsets_ms.iter().filter(|_| writer.rng.chance(600)) {
                    Sleep::until(nominal_us + offset_ms * MILLISECOND_US).await;
                    let table = writer.table(table).filter(|table| !table.is_deleted)?;
                    if writer.write_or_read_shared_item(&table).await?
                        && offsets_ms == WINDOW_OFFSETS_MS
                    {
                        match (now_us() - nominal_us).div_euclid(SECOND_US) {
                            -63..-60 => writer
                                .driver
                                .count(CoveragePoint::WriteBeforeToleranceWindow),
                            -60..-57 | 57..60 => writer
                                .driver
                                .count(CoveragePoint::WriteInsideToleranceWindow),
                            60..63 => writer
                                .driver
                                .count(CoveragePoint::WriteAfterToleranceWindow),
                            _ => {}
                        }
                    }
                }
                Some(())
            });
        }
    }

    /// Writes or reads one of a few items that all writers share. Returns whether a write was acknowledged, or
    /// `None` if the writer must stop.
    async fn write_or_read_shared_item(&self, table: &Table) -> Option<bool> {
        // Four digits are valid as a string, as a number and as base64.
        let digits = self.rng.between(9_001, 9_006).to_string();
        let key_attribute = |it| {
            Some((
                string_at(it, "/AttributeName")?.to_owned(),
                json!({ string_at(it, "/AttributeType")?: digits }),
            ))
        };
        let definition = table.key_definition();
        let key: Map<String, Value> = definition
            .get("AttributeDefinitions")?
            .as_array()?
            .iter()
            .filter_map(key_attribute)
            .collect();
        let value = json!({ "S": format!("c{}-{}", self.number, now_us()) });
        let (operation, input) = match self.rng.between(0, 9) {
            0 => (Operation::DeleteItem, json!({ "Key": key })),
            1 => (
                Operation::GetItem,
                json!({ "Key": key, "ConsistentRead": true }),
            ),
            _ => (
                Operation::PutItem,
                json!({ "Item": merged(json!({ "writer": value }), key) }),
            ),
        };
        let request = self.request(
            operation,
            &merged(input, json!({ "TableName": table.name })),
        )?;
        let is_write = operation != Operation::GetItem;
        match self.send(request, Some(&table.name)).await.1 {
            Some(Err(error)) if error.code == ErrorCode::ResourceNotFoundException => {
                self.driver
                    .count_if(is_write, CoveragePoint::WriteRacesDeletion);
                None
            }
            Some(Err(error)) => self.driver.fail(
                "a valid request is rejected",
                format!("{} ({error})", operation.name()),
            ),
            result => Some(is_write && result.is_some()),
        }
    }
}
