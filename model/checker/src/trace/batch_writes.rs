//! BatchWriteItem: its items are independent operations.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::wire::batch::{BatchWriteItemInput, BatchWriteItemOutput, WriteRequest};
use lookback_protocol::wire::item_from_wire;

use super::builder::{Builder, CompletedCall, Outcome};
use crate::register::{ABSENT, Effect};

impl Builder {
    pub(super) fn add_batch_write_item(&mut self, completed: &CompletedCall<'_>) {
        let Some(input) = completed.input::<BatchWriteItemInput>() else {
            return self.record_unknown_write_call(completed, "its request cannot be read");
        };
        let unprocessed = match completed.outcome {
            Outcome::Answered(body) => match completed.output::<BatchWriteItemOutput>(body) {
                Some(output) => output.unprocessed_items.unwrap_or_default(),
                None => {
                    return self.record_unknown_write_call(completed, "its answer cannot be read");
                }
            },
            Outcome::Rejected(..) => return,
            Outcome::Uncertain => BTreeMap::new(),
        };
        // Match by key: the response may spell table names, numbers and sets differently from the request.
        let mut unprocessed_writes = BTreeSet::new();
        for (table, requests) in unprocessed {
            for request in requests {
                let write = self.parse_write_request(&table, request);
                unprocessed_writes.extend(write.map(|(key, _)| key));
            }
        }
        let is_acknowledged = !matches!(completed.outcome, Outcome::Uncertain);
        let source = self.register_call(completed);
        for (table, requests) in input.request_items {
            for request in requests {
                let Some((key, effect)) = self.parse_write_request(&table, request) else {
                    let name_id = self.tables.intern_name(&table);
                    self.add_write_without_key(completed, name_id);
                    continue;
                };
                let unresolved = completed.op(key, effect, is_acknowledged, source);
                if unprocessed_writes.contains(&key) {
                    self.unprocessed_writes.push(unresolved);
                } else {
                    self.unresolved_ops.push(unresolved);
                }
            }
        }
    }

    /// The key id and effect of one put or delete of a batch; `None` if it is malformed or its key cannot be
    /// determined.
    fn parse_write_request(&mut self, table: &str, request: WriteRequest) -> Option<(u32, Effect)> {
        let name_id = self.tables.intern_name(table);
        if let Some(put) = request.put_request {
            let item = item_from_wire(put.item).ok()?;
            let key = self.key_of(name_id, &item)?;
            return Some((key, Effect::Writes(self.values.intern(&item))));
        }
        let key = self.key_of_argument(name_id, request.delete_request?.key)?;
        Some((key, Effect::Writes(ABSENT)))
    }
}
