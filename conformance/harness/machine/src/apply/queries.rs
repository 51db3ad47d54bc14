//! Appends a Query or Scan of an index with random options. `reads` calls this after its plain Scan of the index, which tests neither
//! ordering, nor page limits, nor filters.
//!
//! A *copy* is a table that a restore or an import created.

use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue;
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::attribute::Attribute;
use crate::canonical::canonical;
use crate::contents::Contents;
use crate::definition::{Definition, Index, Projection};
use crate::random::Random;
use crate::selection::{Expressions, Selection, resolved};
use crate::step::{merged, pages_of_items};
use crate::{Api, Item, Known, Machine};

/// The most items that a Query is expected to return. Patterns are slower to match than lists of items.
pub(super) const QUERIED_MAX: usize = 60;
/// How many items are sampled to find a large partition.
const PARTITION_SAMPLE: usize = 8;

impl Machine {
    /// Reads an index again, right after its plain Scan. A defect in these reads would affect any table, so the step is not attributed to
    /// a recovery path.
    pub(super) fn query_index(
        &mut self,
        table: &str,
        definition: &Definition,
        index: &Index,
        entries: &Contents,
    ) {
        let mut chooser = Chooser {
            rng: SeededRng::new(self.seed, self.next_number() as u64),
            is_copy: self.origin.path.is_some(),
        };
        let items: Vec<&Item> = entries.certain_items().collect();
        if items.is_empty() || items.len() > QUERIED_MAX {
            return;
        }
        let read = chooser.read(definition, index, items);
        let input = merged(chooser.options(index, &read), json!({ "TableName": table }));
        let input = merged(input, read.selection.input.clone());
        let clause = match read.operation {
            Api::Query => "ITEM-020",
            _ => "ITEM-021",
        };

        let origin_of_scan = self.origin.clone();
        self.about("index", clause);
        self.origin.first_read = self.program.steps.len().checked_sub(1);
        self.push(pages_of_items(read.operation, input, Some(read.pattern())));
        self.origin = origin_of_scan;
    }
}

/// A Query or a Scan, and the items that it goes through.
struct Read<'a> {
    operation: Api,
    selection: Selection,
    has_projection: bool,
    /// Its field ScanIndexForward.
    is_forward: Option<bool>,
    /// Before the filter and the projection.
    items: Vec<&'a Item>,
    /// Whether the service has to return them in this order.
    is_ordered: bool,
}

impl Read<'_> {
    /// What the items of all its pages have to match.
    fn pattern(&self) -> Value {
        let views = self.items.iter().filter_map(|it| self.selection.view(it));
        let list: Value = views.map(|view| json!({ "$item": view })).collect();
        if self.is_ordered {
            list
        } else {
            json!({ "$unordered": list })
        }
    }
}

/// Chooses the parameters of one read at random.
struct Chooser {
    rng: SeededRng,
    /// Whether the table comes from a restore or an import.
    is_copy: bool,
}

impl Chooser {
    /// Decides, with a chance of 1 in `one_in`, whether to vary one aspect of the default read, a Query of a whole partition. Always
    /// false for a copy: its index may have lost its order, and a whole partition shows that best.
    fn varies(&mut self, one_in: u64) -> bool {
        !self.is_copy && self.rng.one_in(one_in)
    }

    fn read<'a>(
        &mut self,
        definition: &Definition,
        index: &Index,
        items: Vec<&'a Item>,
    ) -> Read<'a> {
        // A drawn expression may name any attribute, so the index has to project all.
        let projects_all = index.projection == Projection::All;
        let expressions = Expressions {
            has_filter: projects_all && self.varies(4),
            has_projection: projects_all && self.varies(5),
        };
        let mut keys = [definition.keys.as_slice(), &index.keys].concat();
        keys.sort();
        keys.dedup();
        let scan = Read {
            operation: Api::Scan,
            selection: Selection::any(&mut self.rng, expressions, &keys),
            has_projection: expressions.has_projection,
            is_forward: None,
            items,
            is_ordered: false,
        };
        if self.varies(5) {
            scan
        } else {
            self.narrow_to_query(scan, index)
        }
    }

    /// Turns a Scan into a Query of one of its partitions.
    fn narrow_to_query<'a>(&mut self, scan: Read<'a>, index: &Index) -> Read<'a> {
        let key_name = index.keys.first().known("the key of an index").name;
        let sort_key = index.keys.get(1).copied();
        let partition = self.long_partition(&scan.items, key_name, sort_key);
        let key_value = partition.items.first().and_then(|item| item.get(key_name));
        let mut query = Read {
            operation: Api::Query,
            selection: scan
                .selection
                .in_partition(key_name, key_value.known("a partition")),
            items: partition.items,
            is_ordered: partition.is_ordered,
            ..scan
        };
        if query.is_ordered && self.varies(4) {
            self.compare_sort_key(&mut query, sort_key.known("a sort key"));
        }
        query.is_forward = self.rng.one_of(&[None, Some(true), Some(false)]);
        if query.is_forward == Some(false) {
            query.items.reverse();
        }
        query
    }

    /// The largest of a few sampled partitions, preferring those whose order can be asserted.
    fn long_partition<'a>(
        &mut self,
        items: &[&'a Item],
        key_name: &str,
        sort_key: Option<Attribute>,
    ) -> Partition<'a> {
        let partition_key = |item: &Item| item.get(key_name).map(canonical);
        let mut partitions = Vec::new();
        for member in self.rng.sample(items.to_vec(), PARTITION_SAMPLE) {
            let mut members = items.to_vec();
            members.retain(|item| partition_key(item) == partition_key(member));
            partitions.push(Partition::sorted(members, sort_key));
        }
        let best = partitions
            .into_iter()
            .max_by_key(|partition| (partition.shows_order(), partition.items.len()));
        best.known("a partition")
    }

    /// Adds a condition that compares the sort key with that of one of the Query's items, and keeps the items that meet it.
    fn compare_sort_key(&mut self, query: &mut Read<'_>, sort_key: Attribute) {
        let count = query.items.len();
        let position = self.rng.position_below(count);
        let bound = query
            .items
            .get(position)
            .and_then(|it| it.get(sort_key.name));
        let bound = bound.known("the value of a sort key").clone();
        let (comparator, kept) = self.rng.one_of(&[
            ("<", 0..position),
            ("<=", 0..position + 1),
            (">=", position..count),
            (">", position + 1..count),
        ]);
        query
            .selection
            .compare_sort_key(sort_key.name, comparator, bound);
        query.items = query.items.drain(kept).collect();
    }

    /// The fields of the request that have no expression. Those that it leaves out are null.
    fn options(&mut self, index: &Index, read: &Read<'_>) -> Value {
        let select = if read.has_projection {
            "SPECIFIC_ATTRIBUTES"
        } else if index.projection == Projection::All && self.rng.one_in(2) {
            "ALL_ATTRIBUTES"
        } else {
            "ALL_PROJECTED_ATTRIBUTES"
        };
        let page_count = self.varies(2).then(|| self.rng.between(2, 4));
        let select = self.rng.one_of(&[None, None, Some(select)]);
        // Only a local index allows a consistent read.
        let is_consistent = self.rng.one_of(&[None, None, Some(index.is_local)]);
        let capacity = self.rng.one_of(&["NONE", "TOTAL", "INDEXES"]);
        json!({
            "IndexName": index.name,
            "ScanIndexForward": read.is_forward,
            "Limit": page_count.map(|count| read.items.len() as u64 / count + 1),
            "Select": select,
            "ConsistentRead": is_consistent,
            "ReturnConsumedCapacity": self.rng.one_in(3).then_some(capacity),
        })
    }
}

/// The items of an index that share a partition key.
struct Partition<'a> {
    items: Vec<&'a Item>,
    /// Whether `items` is in the only correct order, which requires that all sort keys are known and distinct.
    is_ordered: bool,
}

impl<'a> Partition<'a> {
    fn sorted(mut items: Vec<&'a Item>, sort_key: Option<Attribute>) -> Self {
        let rank_of = |item: &Item| Rank::of(item.get(sort_key?.name)?);
        items.sort_by_cached_key(|item| rank_of(item));
        let ranks: Option<Vec<Rank>> = items.iter().map(|item| rank_of(item)).collect();
        let is_ordered = ranks.is_some_and(|ranks| ranks.is_sorted_by(|one, next| one < next));
        Self { items, is_ordered }
    }

    fn shows_order(&self) -> bool {
        self.is_ordered && self.items.len() > 1
    }
}

/// Sorts like the value of a sort key: numbers by their size, and strings by their bytes (ITEM-020).
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Bytes(Vec<u8>),
    Number(Number),
}

impl Rank {
    /// `None` if the value depends on a response.
    fn of(value: &Value) -> Option<Self> {
        match resolved(value)? {
            AttributeValue::N(number) => Some(Self::Number(number)),
            AttributeValue::S(text) => Some(Self::Bytes(text.into_bytes())),
            AttributeValue::B(bytes) => Some(Self::Bytes(bytes)),
            _ => None,
        }
    }
}
