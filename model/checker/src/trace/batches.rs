//! BatchWriteItem and BatchGetItem: their items are independent operations.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::wire::batch::{
    BatchGetItemInput, BatchGetItemOutput, BatchWriteItemInput, BatchWriteItemOutput, WriteRequest,
};
use lookback_protocol::wire::{AnswerItem, item_from_wire};

use super::builder::{Builder, CompletedCall, Outcome, UnresolvedOp};
use crate::register::{ABSENT, Effect, OPEN};

impl Builder {
    pub(super) fn batch_write_item(&mut self, completed: &CompletedCall<'_>) {
        let Some(input) = completed.input::<BatchWriteItemInput>() else {
            return self.unjudged_call(completed, "its request cannot be read");
        };
        let unprocessed = match completed.outcome {
            Outcome::Answered(body) => match completed.output::<BatchWriteItemOutput>(body) {
                Some(output) => output.unprocessed_items.unwrap_or_default(),
                None => return self.unjudged_call(completed, "its answer cannot be read"),
            },
            Outcome::Rejected(..) => return,
            Outcome::Uncertain => BTreeMap::new(),
        };
        // Match by key: the response may spell table names, numbers and sets differently from the request.
        let mut unprocessed_writes = BTreeSet::new();
        for (table, requests) in unprocessed {
            for request in requests {
                let write = self.batch_write(&table, request);
                unprocessed_writes.extend(write.map(|(key, _)| key));
            }
        }
        let must = !matches!(completed.outcome, Outcome::Uncertain);
        let source = self.source(completed);
        for (table, requests) in input.request_items {
            for request in requests {
                let Some((key, effect)) = self.batch_write(&table, request) else {
                    let name = self.tables.name(&table);
                    self.without_key(completed, name);
                    continue;
                };
                let raw = UnresolvedOp {
                    key,
                    lo_us: completed.call.at_us,
                    hi_us: if must { completed.at_us } else { OPEN },
                    effect,
                    must,
                    eventual: false,
                    // Not part of an atomic group of operations.
                    tie: 0,
                    source,
                };
                if unprocessed_writes.contains(&key) {
                    self.unprocessed_writes.push(raw);
                } else {
                    self.unresolved_ops.push(raw);
                }
            }
        }
    }

    fn batch_write(&mut self, table: &str, request: WriteRequest) -> Option<(u32, Effect)> {
        let name = self.tables.name(table);
        if let Some(put) = request.put_request {
            let item = item_from_wire(put.item).ok()?;
            let key = self.key_of(name, &item)?;
            return Some((key, Effect::Writes(self.values.intern(&item))));
        }
        let key = self.key_of_argument(name, request.delete_request?.key)?;
        Some((key, Effect::Writes(ABSENT)))
    }

    pub(super) fn batch_get_item(&mut self, completed: &CompletedCall<'_>) {
        let Outcome::Answered(body) = completed.outcome else {
            return;
        };
        let (Some(input), Some(output)) = (
            completed.input::<BatchGetItemInput>(),
            completed.output::<BatchGetItemOutput>(body),
        ) else {
            return self.skip_unchecked("BatchGetItem that cannot be read");
        };
        let source = self.source(completed);
        // The response may spell table names and numeric keys differently from the request.
        let mut responses: BTreeMap<u32, Vec<AnswerItem>> = BTreeMap::new();
        for (table, items) in output.responses.into_iter().flatten() {
            let name = self.tables.name(&table);
            responses.entry(name).or_default().extend(items);
        }
        let mut unprocessed_writes = BTreeSet::new();
        for (table, rest) in output.unprocessed_keys.into_iter().flatten() {
            let name = self.tables.name(&table);
            for key in rest.keys {
                unprocessed_writes.extend(self.key_of_argument(name, key));
            }
        }
        for (table, asked) in input.request_items {
            if asked.attributes_to_get.is_some() || asked.projection_expression.is_some() {
                self.skip_unchecked("BatchGetItem with a projection");
                continue;
            }
            let name = self.tables.name(&table);
            let mut shown = BTreeMap::new();
            for item in responses.get(&name).into_iter().flatten() {
                match self.key_of(name, item) {
                    Some(key) => {
                        shown.insert(key, self.values.intern(item));
                    }
                    None => self.unknown_item(completed),
                }
            }
            let eventual = !asked.consistent_read.unwrap_or(false);
            for key in asked.keys {
                let Some(key) = self.key_of_argument(name, key) else {
                    self.unknown_item(completed);
                    continue;
                };
                if unprocessed_writes.contains(&key) {
                    continue;
                }
                let value = shown.get(&key).copied().unwrap_or(ABSENT);
                self.read(completed, key, Effect::Sees(value), eventual, 0, source);
            }
        }
    }
}
