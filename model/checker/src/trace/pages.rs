//! Scan and Query: each page shows the items on it; all pages together show which items were not there.

use std::collections::BTreeSet;

use lookback_protocol::expression::legacy::KeyConditions;
use lookback_protocol::expression::{KeyCondition, Placeholders};
use lookback_protocol::key::KeyRange;
use lookback_protocol::wire::query::{QueryInput, QueryOutput, ScanInput, ScanOutput};
use lookback_protocol::wire::{AnswerItem, WireItem};

use super::builder::{Builder, Ended, Outcome, SeenSet};
use super::duplicates::{DuplicateSource, repeated_key};
use super::restores::made;
use super::{Act, Expressions, Observed, SourceOf};
use crate::register::Effect;

/// Pages that a client has read one after the other.
#[derive(Debug)]
pub(super) struct Chain {
    name: u32,
    /// What the next page must begin after.
    cursor: WireItem,
    seen: SeenSet,
    keys: BTreeSet<u32>,
    ascending: bool,
    /// How many tables had been created under this name at the previous page.
    incarnation: usize,
}

/// What is told of one page of either operation.
struct Page {
    table: String,
    index: bool,
    ascending: bool,
    consistent: bool,
    /// Whether the page shows whole items, and all of them.
    whole: bool,
    start: Option<WireItem>,
    items: Vec<AnswerItem>,
    next: Option<AnswerItem>,
    /// The stretch of keys; `None`: all.
    range: Option<KeyRange>,
}

impl Builder {
    pub(super) fn scan(&mut self, ended: &Ended<'_>) {
        let Outcome::Answered(body) = ended.outcome else {
            return;
        };
        let (Some(input), Some(output)) =
            (ended.input::<ScanInput>(), ended.output::<ScanOutput>(body))
        else {
            return self.unread("Scan that cannot be read");
        };
        let selective = input.scan_filter.is_some()
            || input.filter_expression.is_some()
            || input.projection_expression.is_some()
            || input.attributes_to_get.is_some()
            || input
                .select
                .as_deref()
                .is_some_and(|it| it != "ALL_ATTRIBUTES");
        let page = Page {
            table: input.table_name,
            index: input.index_name.is_some(),
            consistent: input.consistent_read.unwrap_or(false),
            whole: !selective,
            start: input.exclusive_start_key,
            items: output.items.unwrap_or_default(),
            next: output.last_evaluated_key,
            range: None,
            ascending: true,
        };
        let segmented = input.total_segments.is_some_and(|segments| segments > 1);
        self.page(ended, page, !segmented);
    }

    pub(super) fn query(&mut self, ended: &Ended<'_>) {
        let Outcome::Answered(body) = ended.outcome else {
            return;
        };
        let (Some(input), Some(output)) = (
            ended.input::<QueryInput>(),
            ended.output::<QueryOutput>(body),
        ) else {
            return self.unread("Query that cannot be read");
        };
        let range = self.query_range(&input);
        let selective = input.query_filter.is_some()
            || input.filter_expression.is_some()
            || input.projection_expression.is_some()
            || input.attributes_to_get.is_some()
            || input
                .select
                .as_deref()
                .is_some_and(|it| it != "ALL_ATTRIBUTES");
        let complete = range.is_some();
        let page = Page {
            table: input.table_name,
            index: input.index_name.is_some(),
            consistent: input.consistent_read.unwrap_or(false),
            whole: !selective,
            start: input.exclusive_start_key,
            items: output.items.unwrap_or_default(),
            next: output.last_evaluated_key,
            range,
            ascending: input.scan_index_forward.unwrap_or(true),
        };
        self.page(ended, page, complete);
    }

    /// The stretch of keys that a query of a table asks for.
    fn query_range(&mut self, input: &QueryInput) -> Option<KeyRange> {
        if input.index_name.is_some() {
            return None;
        }
        let name = self.tables.name(&input.table_name);
        let schema = &self.rules_of(name)?.key;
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
        schema
            .key_range(&condition.hash, condition.range.as_ref())
            .ok()
    }

    /// Puts a page down. `complete`: the pages up to the last one show everything in their stretch.
    fn page(&mut self, ended: &Ended<'_>, page: Page, complete: bool) {
        let name = self.tables.name(&page.table);
        if self.rules_of(name).is_none() {
            return self.unknown_item(ended);
        }
        if !page.whole {
            return self.unread("Scan or Query with a filter or a projection");
        }
        let source = self.source(ended);
        let mut present = Vec::with_capacity(page.items.len());
        for item in &page.items {
            let Some(key) = self.key_of(name, item) else {
                self.unread("an item without its key");
                continue;
            };
            let value = self.values.intern(item);
            present.push((key, value));
            let effect = if page.index {
                // An index entry holds a subset of the attributes of its item.
                self.change(Act::Look, Expressions::default(), Observed::Holds(value))
            } else {
                Effect::Sees(value)
            };
            // Nobody promises when an index shows a write.
            let eventual = page.index || !page.consistent;
            self.read(ended, key, effect, eventual, 0, source);
        }
        present.sort_unstable();
        if let Some(key) = repeated_key(&present, page.index) {
            self.record_duplicate(name, key, DuplicateSource::Page(made(ended)));
        }
        if page.index || !complete {
            self.chains.remove(&ended.call.client);
            return;
        }
        let present = present.into_iter().map(|(key, _)| key).collect();
        self.chain(ended, name, page, present, source);
    }

    /// Joins a page to those before it; after the last one it is known what was not there.
    fn chain(
        &mut self,
        ended: &Ended<'_>,
        name: u32,
        page: Page,
        present: Vec<u32>,
        source: SourceOf,
    ) {
        let begun = self.chains.remove(&ended.call.client);
        let incarnation = self.tables.incarnations(name);
        // A client may reuse a cursor for another range or to page backwards.
        let begun = begun.filter(|begun| {
            begun.seen.range == page.range
                && begun.ascending == page.ascending
                && begun.incarnation == incarnation
        });
        let (mut seen, mut keys) = match (page.start, begun) {
            (None, _) => (
                SeenSet {
                    name,
                    lo_us: ended.call.at_us,
                    hi_us: ended.at_us,
                    eventual: !page.consistent,
                    source,
                    present: Vec::new(),
                    range: page.range,
                },
                BTreeSet::new(),
            ),
            (Some(start), Some(begun)) if begun.name == name && begun.cursor == start => {
                (begun.seen, begun.keys)
            }
            // Nobody saw where it began.
            (Some(_), _) => return,
        };
        seen.hi_us = ended.at_us;
        seen.eventual |= !page.consistent;
        if let Some(key) = present.iter().find(|key| keys.contains(key)) {
            let from_us = if seen.eventual { i64::MIN } else { seen.lo_us };
            self.record_duplicate(
                name,
                *key,
                DuplicateSource::Pages {
                    last: made(ended),
                    from_us,
                },
            );
        }
        keys.extend(present);
        match page.next {
            None => {
                seen.present = keys.into_iter().collect();
                self.seen_sets.push(seen);
            }
            Some(next) => {
                let text = serde_json::to_string(&next).unwrap_or_default();
                if let Ok(cursor) = serde_json::from_str::<WireItem>(&text) {
                    let chain = Chain {
                        name,
                        cursor,
                        seen,
                        keys,
                        ascending: page.ascending,
                        incarnation,
                    };
                    self.chains.insert(ended.call.client, chain);
                }
            }
        }
    }
}
