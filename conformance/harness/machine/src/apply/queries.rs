//! Appends a Query or Scan of an index with random options. `reads` calls this after its plain Scan of the index, which
//! tests neither ordering, nor page limits, nor filters.
//!
//! A [`Chooser`] begins with a Scan of the whole index, usually narrows it to a Query of one partition, and sometimes
//! narrows that to a range of sort keys. At each stage it keeps the list of items that the read has to return.

use lookback_findings::json::Json;
use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue;
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::attribute::Attribute;
use crate::canonical::canonical;
use crate::contents::TableContents;
use crate::definition::{Definition, IndexDefinition, Projection};
use crate::random::Random;
use crate::selection::{Expressions, ReadExpressions, resolved};
use crate::step::{merged, pages_of_items};
use crate::{Api, Item, Known, Machine};

/// The most items that a Query is expected to return. Patterns are slower to match than lists of items.
pub(super) const QUERIED_MAX: usize = 60;
/// How many items are sampled to find a large partition.
const PARTITION_SAMPLE: usize = 8;
/// How many reads are generated in search of one whose filter selects some items, but not all.
const FILTER_TRIES_MAX: usize = 8;

impl Machine {
    /// Reads an index again, right after its plain Scan. A defect in these reads would affect any table, so the step is
    /// not attributed to a recovery path.
    pub(super) fn query_index(
        &mut self,
        table: &str,
        definition: &Definition,
        index: &IndexDefinition,
        entries: &TableContents,
    ) {
        let mut chooser =
            Chooser { rng: SeededRng::new(self.seed, self.next_number() as u64), is_copy: self.origin.path.is_some() };
        let items: Vec<&Item> = entries.certain_items().collect();
        if items.is_empty() || items.len() > QUERIED_MAX {
            return;
        }
        let read = chooser.read(definition, index, &items);
        let options = chooser.options(index, &read);
        let input = merged(options, json!({ "TableName": table }));
        let input = merged(input, read.selection.input.clone());
        let clause = match read.operation {
            Api::Query => "ITEM-020",
            _ => "ITEM-021",
        };

        let origin_of_scan = self.origin.clone();
        self.label_next_steps("index", clause);
        // The previous step is the plain Scan, which has compared the same items.
        self.origin.first_read = self.program.steps.len().checked_sub(1);
        self.origin.idle_fields = read.idle_fields();
        self.push(pages_of_items(read.operation, input, Some(read.pattern())));
        self.origin = origin_of_scan;
    }
}

/// A Query or a Scan, and the items that it goes through.
struct PagedRead<'a> {
    operation: Api,
    selection: ReadExpressions,
    has_projection: bool,
    /// Its field ScanIndexForward.
    is_forward: Option<bool>,
    /// The items that the key condition selects, before the filter and the projection.
    items: Vec<&'a Item>,
    /// Whether the service has to return them in this order.
    is_ordered: bool,
}

impl PagedRead<'_> {
    /// The paths of the fields that a service could ignore, and still return the expected items.
    fn idle_fields(&self) -> Vec<String> {
        let mut idle = self.selection.idle_expressions(&self.items);
        // `items` has only those that the key condition selects, and no Query works without one.
        idle.retain(|field| *field != "KeyConditionExpression");
        let mut selected = self.items.iter().filter_map(|it| self.selection.view(it));
        if !self.is_ordered || selected.nth(1).is_none() {
            idle.push("ScanIndexForward");
        }
        idle.iter().map(|field| format!("/{field}")).collect()
    }

    fn has_idle_filter(&self) -> bool {
        let field = "FilterExpression";
        let selection = &self.selection;
        selection.input.has(field) && selection.idle_expressions(&self.items).contains(&field)
    }

    /// What the items of all its pages have to match.
    fn pattern(&self) -> Value {
        let views = self.items.iter().filter_map(|it| self.selection.view(it));
        let list: Value = views.map(|view| json!({ "$item": view })).collect();
        if self.is_ordered { list } else { json!({ "$unordered": list }) }
    }
}

/// Chooses the parameters of one read at random.
struct Chooser {
    rng: SeededRng,
    /// Whether the table comes from a restore or an import.
    is_copy: bool,
}

impl Chooser {
    /// Decides, with a chance of 1 in `count`, to depart from the default read, which is a Query of a whole partition.
    /// It never does for a restored or imported table: its index may have lost its order, and a whole partition shows
    /// that best.
    fn varies_one_in(&mut self, count: u64) -> bool {
        !self.is_copy && self.rng.one_in(count)
    }

    fn read<'a>(&mut self, definition: &Definition, index: &IndexDefinition, items: &[&'a Item]) -> PagedRead<'a> {
        // A generated expression may name any attribute, so the index has to project all.
        let projects_all = index.projection == Projection::All;
        let expressions = Expressions {
            has_filter: projects_all && self.varies_one_in(4),
            has_projection: projects_all && self.varies_one_in(5),
        };
        let mut keys = [definition.keys.as_slice(), &index.keys].concat();
        keys.sort();
        keys.dedup();
        let is_scan = self.varies_one_in(5);
        let mut try_count = 0;
        loop {
            let mut read = PagedRead {
                operation: Api::Scan,
                selection: ReadExpressions::any(&mut self.rng, expressions, &keys),
                has_projection: expressions.has_projection,
                is_forward: None,
                items: items.to_vec(),
                is_ordered: false,
            };
            if !is_scan {
                read = self.narrow_to_query(read, index);
            }
            try_count += 1;
            if try_count == FILTER_TRIES_MAX || !read.has_idle_filter() {
                return read;
            }
        }
    }

    /// Turns a Scan into a Query of one of its partitions.
    fn narrow_to_query<'a>(&mut self, scan: PagedRead<'a>, index: &IndexDefinition) -> PagedRead<'a> {
        let key_name = index.keys.first().known("the key of an index").name;
        let sort_key = index.keys.get(1).copied();
        let partition = self.large_partition(&scan.items, key_name, sort_key);
        let member = partition.items.first().known("a partition");
        let key_value = member.get(key_name).known("a partition");
        let mut query = PagedRead {
            operation: Api::Query,
            selection: scan.selection.in_partition(key_name, key_value),
            items: partition.items,
            is_ordered: partition.is_ordered,
            ..scan
        };
        if query.is_ordered && self.varies_one_in(4) {
            self.compare_sort_key(&mut query, sort_key.known("a sort key"));
        }
        query.is_forward = self.rng.one_of(&[None, Some(true), Some(false)]);
        if query.is_forward == Some(false) {
            query.items.reverse();
        }
        query
    }

    /// The largest of a few sampled partitions, preferring those whose order can be asserted.
    fn large_partition<'a>(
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
        let best = partitions.into_iter().max_by_key(|partition| (partition.shows_order(), partition.items.len()));
        best.known("a partition")
    }

    /// Adds a condition that compares the sort key with that of one of the Query's items, and keeps the items that meet
    /// it.
    fn compare_sort_key(&mut self, query: &mut PagedRead<'_>, sort_key: Attribute) {
        let count = query.items.len();
        let position = self.rng.position_below(count);
        let item = query.items.get(position).known("an item of the partition");
        let bound = item.get(sort_key.name).known("the value of a sort key").clone();
        // The items are sorted, so each comparator keeps a range of their positions.
        let (comparator, kept) = self.rng.one_of(&[
            ("<", 0..position),
            ("<=", 0..position + 1),
            (">=", position..count),
            (">", position + 1..count),
        ]);
        query.selection.compare_sort_key(sort_key.name, comparator, bound);
        query.items = query.items.drain(kept).collect();
    }

    /// The fields of the request that have no expression. Those that it leaves out are null.
    fn options(&mut self, index: &IndexDefinition, read: &PagedRead<'_>) -> Value {
        let valid_select = if read.has_projection {
            "SPECIFIC_ATTRIBUTES"
        } else if index.projection == Projection::All && self.rng.one_in(2) {
            "ALL_ATTRIBUTES"
        } else {
            "ALL_PROJECTED_ATTRIBUTES"
        };
        let limit = if self.varies_one_in(2) {
            let page_count = self.rng.between(2, 4);
            Some(read.items.len() as u64 / page_count + 1)
        } else {
            None
        };
        let select = self.rng.one_of(&[None, None, Some(valid_select)]);
        // Only a local index allows a consistent read.
        let is_consistent = self.rng.one_of(&[None, None, Some(index.is_local)]);
        let capacity_detail = self.rng.one_of(&["NONE", "TOTAL", "INDEXES"]);
        let asks_for_capacity = self.rng.one_in(3);
        json!({
            "IndexName": index.name,
            "ScanIndexForward": read.is_forward,
            "Limit": limit,
            "Select": select,
            "ConsistentRead": is_consistent,
            "ReturnConsumedCapacity": asks_for_capacity.then_some(capacity_detail),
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
        let Some(sort_key) = sort_key else {
            return Self { items, is_ordered: false };
        };
        let rank_of = |item: &Item| item.get(sort_key.name).and_then(SortValue::of);
        items.sort_by_cached_key(|item| rank_of(item));
        let ranks: Vec<SortValue> = items.iter().filter_map(|item| rank_of(item)).collect();
        let are_all_known = ranks.len() == items.len();
        let are_distinct = ranks.is_sorted_by(|one, next| one < next);
        Self { items, is_ordered: are_all_known && are_distinct }
    }

    /// Whether a Query of this partition would reveal a wrong order.
    fn shows_order(&self) -> bool {
        self.is_ordered && self.items.len() > 1
    }
}

/// Sorts like the value of a sort key: numbers by their size, and strings by their bytes (ITEM-020).
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum SortValue {
    Bytes(Vec<u8>),
    Number(Number),
}

impl SortValue {
    /// `None` if the value depends on a response.
    fn of(value: &Value) -> Option<Self> {
        match resolved(value)? {
            AttributeValue::N(number) => Some(Self::Number(number)),
            AttributeValue::S(text) => Some(Self::Bytes(text.as_bytes().to_vec())),
            AttributeValue::B(bytes) => Some(Self::Bytes(bytes.to_vec())),
            _ => None,
        }
    }
}
