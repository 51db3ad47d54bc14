//! Scan and Query. Each page is a read of its items; all pages together also show which items were absent.

use std::collections::BTreeSet;

use lookback_protocol::expression::legacy::KeyConditions;
use lookback_protocol::expression::{KeyCondition, Placeholders};
use lookback_protocol::key::KeyRange;
use lookback_protocol::wire::query::{QueryInput, QueryOutput, ScanInput, ScanOutput};
use lookback_protocol::wire::{AnswerItem, WireItem};

use super::builder::{Builder, CompletedCall, RangeRead};
use super::duplicates::{DuplicateSource, first_repeated_key};
use super::restores::summarise_call;
use super::segments::Segment;
use super::{Expressions, ItemAction, Observed, OpSource};
use crate::register::Effect;

/// The pages of one Scan or Query that a client has read so far.
#[derive(Debug)]
pub(super) struct Pagination {
    name_id: u32,
    /// The `ExclusiveStartKey` of the next page.
    cursor: WireItem,
    range_read: RangeRead,
    /// The ids of the keys on all pages so far.
    keys: BTreeSet<u32>,
    ascending: bool,
    /// How many tables had been created under this name when the previous page was read.
    generation: usize,
}

/// One page of a Scan or Query.
struct Page {
    table: String,
    is_index_read: bool,
    ascending: bool,
    consistent: bool,
    /// Whether the request has no filter, no projection and no `Select` other than `ALL_ATTRIBUTES`.
    returns_whole_items: bool,
    exclusive_start_key: Option<WireItem>,
    items: Vec<AnswerItem>,
    last_evaluated_key: Option<AnswerItem>,
    /// The key range; `None` for the whole table.
    range: Option<KeyRange>,
    /// The segment, if the Scan is parallel.
    segment: Option<Segment>,
}

impl Builder {
    pub(super) fn add_scan(&mut self, completed: &CompletedCall<'_>) {
        let Some((input, output)) = self.parse_read::<ScanInput, ScanOutput>(completed) else {
            return;
        };
        let has_filter_or_projection = input.scan_filter.is_some()
            || input.filter_expression.is_some()
            || input.projection_expression.is_some()
            || input.attributes_to_get.is_some()
            || !matches!(input.select.as_deref(), None | Some("ALL_ATTRIBUTES"));
        let total_segments = input.total_segments.filter(|total| *total > 1);
        let segment = total_segments.and_then(|total| Segment::new(input.segment, total));
        let page = Page {
            table: input.table_name,
            is_index_read: input.index_name.is_some(),
            consistent: input.consistent_read.unwrap_or(false),
            returns_whole_items: !has_filter_or_projection,
            exclusive_start_key: input.exclusive_start_key,
            items: output.items.unwrap_or_default(),
            last_evaluated_key: output.last_evaluated_key,
            range: None,
            segment,
            ascending: true,
        };
        let covers_range = total_segments.is_none() || segment.is_some();
        self.add_page(completed, page, covers_range);
    }

    pub(super) fn add_query(&mut self, completed: &CompletedCall<'_>) {
        let Some((input, output)) = self.parse_read::<QueryInput, QueryOutput>(completed) else {
            return;
        };
        let range = self.query_range(&input);
        let has_filter_or_projection = input.query_filter.is_some()
            || input.filter_expression.is_some()
            || input.projection_expression.is_some()
            || input.attributes_to_get.is_some()
            || !matches!(input.select.as_deref(), None | Some("ALL_ATTRIBUTES"));
        let covers_range = range.is_some();
        let page = Page {
            table: input.table_name,
            is_index_read: input.index_name.is_some(),
            consistent: input.consistent_read.unwrap_or(false),
            returns_whole_items: !has_filter_or_projection,
            exclusive_start_key: input.exclusive_start_key,
            items: output.items.unwrap_or_default(),
            last_evaluated_key: output.last_evaluated_key,
            range,
            segment: None,
            ascending: input.scan_index_forward.unwrap_or(true),
        };
        self.add_page(completed, page, covers_range);
    }

    /// The key range of a Query on a table.
    fn query_range(&mut self, input: &QueryInput) -> Option<KeyRange> {
        if input.index_name.is_some() {
            return None;
        }
        let name_id = self.tables.intern_name(&input.table_name);
        let schema = &self.newest_key_rules(name_id)?.key;
        let condition = match (&input.key_condition_expression, &input.key_conditions) {
            (Some(text), None) => {
                let expressions = Expressions::new(
                    None,
                    None,
                    input.expression_attribute_names.clone(),
                    input.expression_attribute_values.clone(),
                );
                let (names, values) = (expressions.names.as_ref(), expressions.values.as_ref());
                let mut placeholders = Placeholders::new(names, values).ok()?;
                KeyCondition::parse(text, &mut placeholders, schema).ok()?
            }
            (None, Some(conditions)) => {
                let conditions = KeyConditions::new(conditions.clone()).ok()?;
                conditions.terms().ok()?.for_schema(schema).ok()?
            }
            _ => return None,
        };
        schema.key_range(&condition.hash, condition.range.as_ref()).ok()
    }

    /// Records a page. `covers_range` says that all pages together cover the whole key range, or segment.
    fn add_page(&mut self, completed: &CompletedCall<'_>, page: Page, covers_range: bool) {
        let name_id = self.tables.intern_name(&page.table);
        if self.newest_key_rules(name_id).is_none() {
            return self.skip_unknown_item(completed);
        }
        if !page.returns_whole_items {
            return self.skip_unchecked("Scan or Query with a filter or a projection");
        }
        let source = self.register_call(completed);
        let mut returned_items = Vec::with_capacity(page.items.len());
        for item in &page.items {
            let Some(key) = self.key_of(name_id, item) else {
                self.skip_unchecked("an item without its key");
                continue;
            };
            let value = self.values.intern(item);
            returned_items.push((key, value));
            let effect = if page.is_index_read {
                // An index entry holds a subset of the attributes of its item.
                self.intern_change(ItemAction::Read, Expressions::default(), Observed::IndexEntry(value))
            } else {
                Effect::Sees(value)
            };
            // Index reads are treated as eventually consistent.
            let is_eventually_consistent = page.is_index_read || !page.consistent;
            // The 0 says that the read is not part of a transaction.
            self.record_read(completed, key, effect, is_eventually_consistent, 0, source);
        }
        returned_items.sort_unstable();
        if let Some(key) = first_repeated_key(&returned_items, page.is_index_read) {
            self.record_duplicate(name_id, key, DuplicateSource::Page(summarise_call(completed)));
        }
        if !page.is_index_read && !covers_range {
            self.skip_unchecked("Scan or Query whose segment or key condition cannot be read");
        }
        if page.is_index_read || !covers_range {
            self.paginations.remove(&(completed.call.client, page.segment));
            return;
        }
        let returned_keys = returned_items.into_iter().map(|(key, _)| key).collect();
        self.append_page(completed, name_id, page, returned_keys, source);
    }

    /// Appends a page to the client's earlier pages. After the last one, the absent keys are known.
    fn append_page(
        &mut self,
        completed: &CompletedCall<'_>,
        name_id: u32,
        page: Page,
        returned_keys: Vec<u32>,
        source: OpSource,
    ) {
        let reader = (completed.call.client, page.segment);
        let previous = self.paginations.remove(&reader);
        let generation = self.tables.creation_count(name_id);
        // A client may reuse a cursor for another range or to page backwards.
        let previous = previous.filter(|previous| {
            previous.range_read.range == page.range
                && previous.ascending == page.ascending
                && previous.generation == generation
        });
        let (mut range_read, mut keys) = match (page.exclusive_start_key, previous) {
            (None, _) => (
                RangeRead {
                    name_id,
                    lo_us: completed.call.at_us,
                    hi_us: completed.at_us,
                    is_eventually_consistent: !page.consistent,
                    source,
                    returned_keys: Vec::new(),
                    range: page.range,
                },
                BTreeSet::new(),
            ),
            (Some(start), Some(previous)) if previous.name_id == name_id && previous.cursor == start => {
                (previous.range_read, previous.keys)
            }
            // The earlier pages are not in the history.
            (Some(_), _) => return,
        };
        range_read.hi_us = completed.at_us;
        range_read.is_eventually_consistent |= !page.consistent;
        if let Some(key) = returned_keys.iter().find(|key| keys.contains(key)) {
            self.record_duplicate(
                name_id,
                *key,
                DuplicateSource::Pages { last: summarise_call(completed), from_us: range_read.earliest_state_us() },
            );
        }
        keys.extend(returned_keys);
        match page.last_evaluated_key {
            None => {
                range_read.returned_keys = keys.into_iter().collect();
                match page.segment {
                    Some(segment) => self.add_segment_read(segment, range_read, summarise_call(completed)),
                    None => self.range_reads.push(range_read),
                }
            }
            Some(next) => {
                let text = serde_json::to_string(&next).unwrap_or_default();
                if let Ok(cursor) = serde_json::from_str::<WireItem>(&text) {
                    let pagination =
                        Pagination { name_id, cursor, range_read, keys, ascending: page.ascending, generation };
                    self.paginations.insert(reader, pagination);
                }
            }
        }
    }
}
