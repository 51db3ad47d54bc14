//! Concurrent clients whose writes are timed to expose a snapshot of the wrong instant.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::Operation;
use lookback_traffic::recovery::Id;
use serde_json::{Map, Value, json};

use super::client::{Client, Role, merged};
use super::coverage::CoveragePoint;
use super::tables::Table;
use crate::runtime::{Sleep, now_us};

/// When the writers make calls, relative to a backup or an export: mostly near the edges of the band.
const WINDOW_OFFSETS_MS: &[i64] = &[-61_000, -60_010, -59_000, -20_000, 0, 20_000, 59_000, 60_010, 61_000];
/// When the writers make calls, relative to a time that is saved for a later restore or export, or to a table deletion.
const INSTANT_OFFSETS_MS: &[i64] = &[-1_100, -5, 0, 5, 1_100];
/// The chance that a writer uses one of these offsets.
const OFFSET_USED_PER_MILLE: u32 = 600;
/// The key of the item that the writers' transactions increment.
const COUNTER_KEY: &str = "9000";
/// What a writer calls, with weights.
const OPERATIONS: &[(Operation, i64)] =
    &[(Operation::DeleteItem, 1), (Operation::GetItem, 1), (Operation::PutItem, 8), (Operation::TransactWriteItems, 2)];

impl Client {
    /// Starts the writers, and waits until the middle of the band, when the caller is to request the backup or export.
    pub async fn start_writers_and_wait_for_snapshot_time(&self, table: Id) {
        if self.driver.scenario.writers > 0 {
            // Another client is waiting for a leading one.
            let lead_s = if let Role::Leading(_) = self.role { 0 } else { 62 };
            let nominal_us = now_us() + lead_s * SECOND_US;
            self.start_writers(table, nominal_us, WINDOW_OFFSETS_MS);
            Sleep::until(nominal_us).await;
        }
    }

    /// Starts the writers, whose calls fall just before, at and just after `nominal_us`.
    pub fn write_around_instant(&self, table: Id, nominal_us: i64) {
        self.start_writers(table, nominal_us, INSTANT_OFFSETS_MS);
    }

    /// Puts two new items: one in the last microsecond before `at_us`, and one at `at_us`. Their keys come from
    /// `number`.
    pub fn write_exactly_at(&self, id: Id, at_us: i64, number: Id) {
        if self.driver.scenario.writers == 0 || at_us <= now_us() {
            return;
        }
        let writer = Client::with_role(&self.driver, Role::Direct);
        self.driver.spawn(async move {
            for (prefix, at_us) in [(1, at_us - 1), (2, at_us)] {
                Sleep::until(at_us).await;
                let table = writer.table(id).filter(|table| !table.is_deleted)?;
                let key = key_of(&table, &format!("{prefix}{:07}", number % 10_000_000));
                let item = merged(json!({ "writer": { "S": at_us.to_string() } }), key);
                let input = json!({ "TableName": table.name, "Item": item });
                let request = writer.request(Operation::PutItem, &input)?;
                writer.send_as_sdk(request, &table.name).await.result?.ok()?;
                // A stall makes it take effect later.
                let exact_write = (now_us() == at_us).then_some((id, at_us));
                writer.state().exact_writes.extend(exact_write);
            }
            Some(())
        });
    }

    fn start_writers(&self, table: Id, nominal_us: i64, offsets_ms: &'static [i64]) {
        for _ in 0..self.driver.scenario.writers {
            let writer = Client::new(&self.driver);
            self.driver.spawn(async move {
                for offset_ms in offsets_ms.iter().filter(|_| writer.rng.chance(OFFSET_USED_PER_MILLE)) {
                    Sleep::until(nominal_us + offset_ms * MILLISECOND_US).await;
                    let table = writer.table(table).filter(|table| !table.is_deleted)?;
                    if writer.write_or_read_shared_item(&table).await? && offsets_ms == WINDOW_OFFSETS_MS {
                        match (now_us() - nominal_us).div_euclid(SECOND_US) {
                            -63..-60 => writer.count(CoveragePoint::WriteBeforeToleranceWindow),
                            -60..-57 | 57..60 => writer.count(CoveragePoint::WriteInsideToleranceWindow),
                            60..63 => writer.count(CoveragePoint::WriteAfterToleranceWindow),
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
        let key = key_of(table, &self.rng.between(9_001, 9_006).to_string());
        let value = json!({ "S": format!("c{}-{}", self.number, now_us()) });
        let operation = self.rng.weighted(OPERATIONS)?;
        let on_table = |members| merged(members, json!({ "TableName": table.name }));
        let input = match operation {
            Operation::DeleteItem => on_table(json!({ "Key": key })),
            Operation::GetItem => on_table(json!({ "Key": key, "ConsistentRead": true })),
            // A counter shows whether a retry has taken effect again, which its token forbids.
            Operation::TransactWriteItems => json!({ "TransactItems": [{ "Update": on_table(json!({
                "Key": key_of(table, COUNTER_KEY),
                "UpdateExpression": "ADD writes :one",
                "ExpressionAttributeValues": { ":one": { "N": "1" } },
            })) }] }),
            _ => on_table(json!({ "Item": merged(json!({ "writer": value }), key) })),
        };
        let request = self.request(operation, &input)?;
        let is_write = operation != Operation::GetItem;
        match self.send_as_sdk(request, &table.name).await.result {
            Some(Err(error)) if error.code == ErrorCode::ResourceNotFoundException => {
                self.count_if(is_write, CoveragePoint::WriteRacesDeletion);
                None
            }
            Some(Err(error)) => self.reject(operation, &error),
            result => Some(is_write && result.is_some()),
        }
    }
}

/// When the request was sent that put this item, if it is one of the writers'. Their attribute ends with that time.
pub(super) fn sent_us(item: &Item) -> Option<i64> {
    let AttributeValue::S(text) = item.get("writer")? else {
        return None;
    };
    text.rsplit('-').next()?.parse().ok()
}

/// The key whose attributes are these digits. Four or eight digits are valid as a string, as a number and as base64.
fn key_of(table: &Table, digits: &str) -> Map<String, Value> {
    let schema = table.data.schema();
    let names = schema.range.into_iter().chain([schema.hash]);
    let attribute = |name: &str| (name.to_owned(), json!({ schema.type_of(name): digits }));
    names.map(attribute).collect()
}
