//! BatchGetItem: each requested key is an independent read, and the response holds no other items.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::value::Item;
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::batch::{BatchGetItemInput, BatchGetItemOutput};

use super::builder::{Builder, CompletedCall};
use super::restores::{CallSummary, summarise_call};
use super::values::write_text;
use crate::register::{ABSENT, Effect, ValueId};

/// An item that BatchGetItem returned more often than it was requested.
#[derive(Debug)]
pub(crate) struct SurplusItem {
    pub call: CallSummary,
    /// Its table and key, for reports.
    pub name: String,
    pub was_requested: bool,
}

/// What one call requests of one table. DynamoDB rejects a key that is requested twice, but other services may return
/// its item twice.
#[derive(Default)]
struct RequestedKeys {
    /// How often each key is requested, by key id.
    counts: BTreeMap<u32, usize>,
    has_unreadable_key: bool,
    has_projection: bool,
    is_eventually_consistent: bool,
}

impl Builder {
    pub(super) fn add_batch_get_item(&mut self, completed: &CompletedCall<'_>) {
        let parsed = self.parse_read::<BatchGetItemInput, BatchGetItemOutput>(completed);
        let Some((input, output)) = parsed else {
            return;
        };
        let source = self.register_call(completed);
        // Match by id: the response may spell table names and numeric keys differently from the request.
        let requests = self.requested_keys(completed, input);
        let mut unprocessed_keys = BTreeSet::new();
        for (table, unprocessed) in output.unprocessed_keys.into_iter().flatten() {
            let name_id = self.tables.intern_name(&table);
            for key in unprocessed.keys {
                unprocessed_keys.extend(self.key_of_argument(name_id, key));
            }
        }
        let responses = output.responses.into_iter().flatten();
        let returned_values = self.returned_values(completed, &requests, responses);
        for request in requests.values() {
            if request.has_projection {
                self.skip_unchecked("BatchGetItem with a projection");
                continue;
            }
            for key in request.counts.keys() {
                let values = match returned_values.get(key) {
                    Some(values) => values.as_slice(),
                    None if unprocessed_keys.contains(key) => &[],
                    None => &[ABSENT],
                };
                for value in values {
                    let effect = Effect::Sees(*value);
                    let is_eventual = request.is_eventually_consistent;
                    // The 0 says that the read is not part of a transaction.
                    self.record_read(completed, *key, effect, is_eventual, 0, source);
                }
            }
        }
    }

    /// The requested keys, by the id of their table's name.
    fn requested_keys(
        &mut self,
        completed: &CompletedCall<'_>,
        input: BatchGetItemInput,
    ) -> BTreeMap<u32, RequestedKeys> {
        let mut requests: BTreeMap<u32, RequestedKeys> = BTreeMap::new();
        for (table, request) in input.request_items {
            let name_id = self.tables.intern_name(&table);
            let requested = requests.entry(name_id).or_default();
            requested.has_projection |= request.attributes_to_get.is_some() || request.projection_expression.is_some();
            requested.is_eventually_consistent |= !request.consistent_read.unwrap_or(false);
            for key in request.keys {
                match self.key_of_argument(name_id, key) {
                    Some(key) => *requested.counts.entry(key).or_default() += 1,
                    None => {
                        requested.has_unreadable_key = true;
                        self.skip_unknown_item(completed);
                    }
                }
            }
        }
        requests
    }

    /// The returned values by key id. Records those that exceed the request.
    fn returned_values(
        &mut self,
        completed: &CompletedCall<'_>,
        requests: &BTreeMap<u32, RequestedKeys>,
        responses: impl Iterator<Item = (String, Vec<AnswerItem>)>,
    ) -> BTreeMap<u32, Vec<ValueId>> {
        let mut returned_values: BTreeMap<u32, Vec<ValueId>> = BTreeMap::new();
        let nothing = RequestedKeys::default();
        for (table, items) in responses {
            let name_id = self.tables.intern_name(&table);
            let request = requests.get(&name_id).unwrap_or(&nothing);
            for item in items {
                let Some(key) = self.key_of(name_id, &item) else {
                    // A projection may omit the key.
                    if !request.has_projection {
                        self.skip_unknown_item(completed);
                    }
                    continue;
                };
                let values = returned_values.entry(key).or_default();
                values.push(self.values.intern(&item));
                let requested_count = request.counts.get(&key).copied().unwrap_or(0);
                if values.len() == requested_count + 1 && !request.has_unreadable_key {
                    self.record_surplus_item(completed, &table, &item, requested_count > 0);
                }
            }
        }
        returned_values
    }

    fn record_surplus_item(&mut self, completed: &CompletedCall<'_>, table: &str, item: &Item, was_requested: bool) {
        let name_id = self.tables.intern_name(table);
        // If the name was reused with another key schema, the key may have been extracted with the wrong one.
        let Some(schema) = self.tables.common_key_schema(name_id) else {
            return self.skip_unchecked(
                "BatchGetItem returned an item that matches no requested key, but the table's key may have changed",
            );
        };
        let mut key = Vec::new();
        write_text(&schema.key_attributes(item), &mut key);
        self.surplus_items.push(SurplusItem {
            call: summarise_call(completed),
            name: format!("{table} {}", String::from_utf8_lossy(&key)),
            was_requested,
        });
    }
}
