//! Appends the steps that compare the items of a table and of its indexes with the expected ones. Used for live tables,
//! and by `jobs` for *copies*, the tables that restores and imports create.
//!
//! The expected [`TableContents`] are *certain* if a correct service can hold only one version of each item.

use lookback_case_format::case::ITSELF;
use lookback_case_format::program::Action;
use serde_json::{Value, json};

use super::queries::QUERIED_MAX;
use crate::attribute::Scalar;
use crate::canonical::{canonical, number};
use crate::contents::{ExpectedRead, TableContents};
use crate::definition::{Definition, IndexDefinition};
use crate::history::ReadInterval;
use crate::operation::Name;
use crate::step::{body, full_name, get_item, pages_of_items, scan};
use crate::time::{BAND_S, INDEX_WITHIN_S};
use crate::{Api, Item, Known, Machine, Path};

/// One in so many reads by key is a Query, and the others are GetItem.
const QUERY_INTERVAL: usize = 3;
/// An ordinary program reads the indexes of one in so many tables that it compares, and of each that is not small.
const ORDINARY_INDEX_INTERVAL: usize = 3;
const SMALL_ITEM_COUNT_MAX: usize = 100;

/// A step that compares items with the expected ones.
pub struct ItemsCheck {
    pub step: Action,
    /// Whether a correct service may return no item at all.
    pub may_be_empty: bool,
}

/// How an index is read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IndexReads {
    /// A recent write may not have reached the index yet, and only the plain Scan retries until it has.
    ScanOnly,
    ScanAndQuery,
}

impl Machine {
    pub fn check_live_tables(&mut self) {
        for name in self.state.table_names() {
            self.check_live_table(name);
        }
    }

    pub fn check_live_table(&mut self, name: Name) {
        self.check_table(name, "live table", "ITEM-024");
    }

    /// Compares an existing table with its present items.
    pub fn check_table(&mut self, name: Name, subject: &str, clause: &'static str) {
        self.state.refresh();
        let table = self.state.existing(name);
        let definition = table.definition().clone();
        let contents = table.history.present();
        let last_minute = ReadInterval::around(self.state.now.s_min, BAND_S);
        let index_reads = if table.history.during(last_minute).is_certain() {
            IndexReads::ScanAndQuery
        } else {
            IndexReads::ScanOnly
        };
        self.label_next_steps(subject, clause);
        self.read_table(&full_name(name), &definition, &contents, index_reads);
    }

    /// Compares a table that nobody has written to, such as a new copy.
    pub fn read_unwritten_table(&mut self, table: &str, definition: &Definition, contents: &TableContents) {
        self.read_table(table, definition, contents, IndexReads::ScanAndQuery);
    }

    /// Appends the step that decides whether a recovery returned the right items, and labels it so. The steps after it
    /// only read the same items in other ways, so they are labelled as rereads, whose failure does not mean that the
    /// recovery has lost anything.
    pub fn push_comparison(&mut self, comparison: ItemsCheck) {
        let position = self.program.steps.len();
        // A live table is not recovered, so its Scan does not count as a comparison of recovered items.
        self.origin.compares_items = self.origin.is_needed_for_recovery;
        self.origin.may_be_empty = comparison.may_be_empty;
        self.push(comparison.step);

        self.origin.first_read = Some(position);
        self.origin.compares_items = false;
        self.origin.is_needed_for_recovery = false;
    }

    /// Scans a table, reads one of its keys, and then reads each index.
    fn read_table(&mut self, table: &str, definition: &Definition, contents: &TableContents, index_reads: IndexReads) {
        let mut expected = contents.expected();
        // Imported items with one key replace each other, and are never merged (IMPORT-014).
        if self.origin.path == Some(Path::Import)
            && let ExpectedRead::Partly { lack, .. } = &mut expected
        {
            lack.extend(contents.mixtures().into_iter().map(Value::from));
        }
        self.push_comparison(ItemsCheck {
            step: scan(table, None, expected),
            may_be_empty: contents.has_no_certain_item(),
        });
        let is_large = contents.certain_items().nth(SMALL_ITEM_COUNT_MAX).is_some();
        if !self.is_ordinary() {
            self.read_by_key(table, definition, contents);
        } else if self.next_number().is_multiple_of(ORDINARY_INDEX_INTERVAL) || is_large {
            // What a restored index lacks is lost to the application that reads through it.
            self.origin.is_needed_for_recovery = self.origin.path.is_some();
            self.origin.compares_items = self.origin.is_needed_for_recovery;
        } else {
            return;
        }
        self.read_indexes(table, definition, contents, index_reads);
    }

    /// Scans each index of a table. A random program also queries it, if the result of that is predictable.
    fn read_indexes(
        &mut self,
        table: &str,
        definition: &Definition,
        contents: &TableContents,
        index_reads: IndexReads,
    ) {
        // Only the steps about a restored or imported table have a recovery path.
        let is_copy = self.origin.path.is_some();
        let usual_clause = if is_copy { "CONSISTENCY-008" } else { self.origin.clause };
        let adds_queries = index_reads == IndexReads::ScanAndQuery && self.is_random() && contents.is_certain();
        for index in &definition.indexes {
            self.origin.clause = if has_invalid_key_for(index, contents) { "TABLE-011" } else { usual_clause };
            let entries = contents.view(|item| definition.index_entry(index, item));
            let expected = if is_copy && !contents.is_certain() {
                // The copy's exact items are unknown, so assert that its index agrees with the copy itself.
                ExpectedRead::Exactly(vec![json!({ ITSELF: true })])
            } else {
                entries.expected()
            };
            self.push(scan(table, Some(index.name), expected));
            // The runner repeats the Scan for this long, until the index has caught up.
            self.state.now.s_max += INDEX_WITHIN_S;
            if adds_queries {
                self.query_index(table, definition, index, &entries);
            }
        }
    }

    /// Reads one item by its key, because a Scan would also find an item that is stored under a wrong key. Successive
    /// calls rotate through the items.
    fn read_by_key(&mut self, table: &str, definition: &Definition, contents: &TableContents) {
        let turn = self.next_number();
        let items: Vec<&Item> = contents.certain_items().collect();
        if items.is_empty() {
            return;
        }
        let item = *items.get(turn % items.len()).known("an item");
        // A service without Query would seem to lack the feature of a probe.
        if turn.is_multiple_of(QUERY_INTERVAL) && contents.is_certain() && !self.is_probe() {
            let partition = partition_of(item, &items, definition);
            if partition.len() <= QUERIED_MAX {
                self.query_partition(table, definition, item, partition);
                return;
            }
        }
        let key = definition.key(item).known("the key of an item");
        self.send(get_item(table, &key).expect(body(json!({ "Item": { "$item": item } }))));
    }

    /// Queries the partition of `member`, which has these `items`.
    fn query_partition(&mut self, table: &str, definition: &Definition, member: &Item, mut items: Vec<&Item>) {
        let key_name = definition.partition_key().name;
        let input = json!({
            "TableName": table,
            "ConsistentRead": true,
            "KeyConditionExpression": "#k = :k",
            "ExpressionAttributeNames": { "#k": key_name },
            "ExpressionAttributeValues": { ":k": member.get(key_name) },
        });
        let patterns = |items: &[&Item]| -> Value { items.iter().map(|item| json!({ "$item": item })).collect() };
        // A string key may contain variables whose values are not known yet, so assert the order only for numeric sort
        // keys.
        let pattern = match definition.keys.get(1) {
            Some(sort_key) if sort_key.kind == Scalar::N => {
                items.sort_by_cached_key(|item| item.get(sort_key.name).and_then(number));
                patterns(&items)
            }
            _ => json!({ "$unordered": patterns(&items) }),
        };
        self.push(pages_of_items(Api::Query, input, Some(pattern)));
    }
}

/// Those of the `items` that have the partition key of `member`. It stops once there are too many for a Query.
fn partition_of<'a>(member: &Item, items: &[&'a Item], definition: &Definition) -> Vec<&'a Item> {
    let key_name = definition.partition_key().name;
    let partition_key = |item: &Item| item.get(key_name).map(canonical);
    let wanted = partition_key(member);
    let partition = items.iter().filter(|item| partition_key(item) == wanted);
    partition.take(QUERIED_MAX + 1).copied().collect()
}

/// Whether an item has a value that the key of an index cannot have. An index that is created later leaves such an item
/// out.
fn has_invalid_key_for(index: &IndexDefinition, contents: &TableContents) -> bool {
    let mut items = contents.possible_items();
    items.any(|item| !index.keys.iter().all(|key| key.admits(item)))
}
