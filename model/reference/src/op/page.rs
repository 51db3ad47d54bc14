//! One page of a Query or a Scan (ITEM-020..022).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::{Conditions, attributes_to_get};
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::key::KeyAttributes;
use lookback_protocol::value::{Item, item_size_bytes};
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::capacity::ConsumedCapacity;

use super::capacity::{CapacityDetail, Consumption, ReadMode, RequestKind, entry_size_bytes};
use super::item_call::check_keys_are_read_whole;
use crate::storage::Segment;
use crate::table::{Definition, Index};

/// The page size limit. The item that exceeds it is the last one of the page.
const PAGE_BYTES_MAX: usize = 1024 * 1024;

/// The table or index that is read.
#[derive(Clone, Copy)]
pub(super) struct TableOrIndex<'a> {
    pub definition: &'a Definition,
    pub index: Option<&'a Index>,
}

impl<'a> TableOrIndex<'a> {
    /// Resolves IndexName. Rejects consistent reads of a global index (ITEM-013) and reads during its backfill
    /// (TABLE-011).
    pub fn find(
        definition: &'a Definition,
        index: Option<&str>,
        consistent: bool,
        now_us: i64,
    ) -> Result<Self, ServiceError> {
        let Some(name) = index else {
            return Ok(Self { definition, index: None });
        };
        let Some(index) = definition.index(name) else {
            return Err(ServiceError::validation(format!("The table does not have the specified index: {name}"))
                .citing("API-011"));
        };
        if definition.is_backfilling(name, now_us) {
            return Err(ServiceError::validation(format!(
                "Cannot read from backfilling global secondary index: {name}"
            ))
            .citing("TABLE-011"));
        }
        if consistent && definition.is_global(name) {
            return Err(ServiceError::validation("Consistent reads are not supported on global secondary indexes")
                .citing("ITEM-013"));
        }
        Ok(Self { definition, index: Some(index) })
    }

    /// The key schema of the table or index.
    pub fn schema(&self) -> KeyAttributes<'a> {
        self.index.map_or(self.definition.schema.as_attributes(), |index| index.schema.as_attributes())
    }

    /// The attributes for LastEvaluatedKey: the table's key and the index's key.
    pub fn cursor_attributes(&self, item: &Item) -> Item {
        let mut cursor = self.definition.schema.key_attributes(item);
        if let Some(index) = self.index {
            for (name, value) in index.schema.as_attributes().of_item(item) {
                cursor.insert(name, value);
            }
        }
        cursor
    }

    /// The names of the projected attributes, or `None` for all.
    pub fn projected_names(&self) -> Option<Vec<&'a str>> {
        self.definition.projected_names(self.index?)
    }
}

/// The attributes that a request selects.
pub(super) struct RequestedAttributes<'a> {
    /// The projection, or `None` if the request names no attributes.
    pub projection: Option<Projection<'a>>,
    /// The parameter's name, for error messages.
    pub parameter_name: &'static str,
}

/// The part of each item that is returned.
pub(super) struct Selection<'a> {
    /// Select is COUNT, so no items are returned.
    count_only: bool,
    projection: Option<Projection<'a>>,
    /// The local index lacks a requested attribute, so each item is fetched from the table.
    fetches_from_table: bool,
}

impl<'a> Selection<'a> {
    /// Validates Select against the requested attributes.
    pub fn new(
        source: TableOrIndex<'a>,
        select: Option<&str>,
        requested: RequestedAttributes<'a>,
    ) -> Result<Self, ServiceError> {
        let RequestedAttributes { projection, parameter_name } = requested;
        let rejected = |text: String| {
            Err(ServiceError::validation(format!("1 validation error detected: {text}")).citing("ITEM-053"))
        };
        let global_index = source.index.filter(|index| source.definition.is_global(&index.name));
        match (select, &projection) {
            (Some("COUNT"), Some(_)) => {
                return rejected(format!("Cannot specify the {parameter_name} when choosing to get only the Count"));
            }
            (Some(select @ ("ALL_ATTRIBUTES" | "ALL_PROJECTED_ATTRIBUTES")), Some(_)) => {
                return rejected(format!("Cannot specify the {parameter_name} when choosing to get {select}"));
            }
            (Some("SPECIFIC_ATTRIBUTES"), None) => {
                return rejected(
                    "Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES"
                        .to_owned(),
                );
            }
            (Some("ALL_PROJECTED_ATTRIBUTES"), None) if source.index.is_none() => {
                return rejected(
                    "ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName".to_owned(),
                );
            }
            _ => {}
        }
        check_keys_are_read_whole(source.definition, |name| {
            projection.as_ref().is_some_and(|it| it.looks_inside(name))
        })?;
        let projected = source.projected_names();
        if let (Some(index), Some(projected)) = (global_index, &projected) {
            if select == Some("ALL_ATTRIBUTES") {
                return Err(ServiceError::invalid_parameter(format_args!(
                    "Select type ALL_ATTRIBUTES is not supported for global secondary index {} because its projection \
                     type is not ALL",
                    index.name
                ))
                .citing("ITEM-053"));
            }
            let requested = projection.iter().flat_map(Projection::attributes);
            let missing: Vec<&str> = requested.filter(|name| !projected.contains(name)).collect();
            if !missing.is_empty() {
                return Err(ServiceError::invalid_parameter(format_args!(
                    "Global secondary index {} does not project [{}]",
                    index.name,
                    missing.join(", ")
                ))
                .citing("ITEM-053"));
            }
        }
        let selects_all = select == Some("ALL_ATTRIBUTES");
        let fetches_from_table = projected.as_ref().is_some_and(|projected| {
            let mut requested = projection.iter().flat_map(Projection::attributes);
            selects_all || requested.any(|name| !projected.contains(&name))
        });
        let projection = match (projection, projected) {
            (Some(projection), _) => Some(projection),
            (None, Some(projected)) if !selects_all => Some(Projection::of_attributes(projected)),
            (None, _) => None,
        };
        Ok(Self { count_only: select == Some("COUNT"), projection, fetches_from_table })
    }
}

/// The filter and projection of a Query or Scan, from expressions or legacy parameters.
pub(super) struct Filtering<'a> {
    pub filter: Option<Condition<'a>>,
    pub requested: RequestedAttributes<'a>,
}

/// The request parameters from which a [`Filtering`] is parsed.
pub(super) struct FilteringInput<'a> {
    pub filter_expression: Option<&'a str>,
    pub projection_expression: Option<&'a str>,
    /// The validated ScanFilter or QueryFilter.
    pub filter: &'a Conditions,
    pub attributes_to_get: Option<&'a [String]>,
}

impl<'a> Filtering<'a> {
    /// Parses the parameters. The caller has already rejected a mix of legacy and expression parameters.
    pub fn parse(input: FilteringInput<'a>, placeholders: &mut Placeholders<'a>) -> Result<Self, ServiceError> {
        let filter = match input.filter_expression {
            Some(text) => Some(Condition::parse(ExpressionKind::Filter, text, placeholders)?),
            None => input.filter.condition(),
        };
        let requested = match input.projection_expression {
            Some(text) => RequestedAttributes {
                projection: Some(Projection::parse(text, placeholders)?),
                parameter_name: "ProjectionExpression",
            },
            None => RequestedAttributes {
                projection: attributes_to_get(input.attributes_to_get)?,
                parameter_name: "AttributesToGet",
            },
        };
        Ok(Self { filter, requested })
    }
}

#[derive(Default)]
pub(super) struct Page {
    /// `None` when only the count was asked for.
    pub items: Option<Vec<AnswerItem>>,
    pub count: i32,
    pub scanned_count: i32,
    pub consumed_capacity: Option<ConsumedCapacity>,
    /// The key to resume from if the page reached Limit or the size limit, even if no items follow. Otherwise `None`
    /// (ITEM-022).
    pub last_evaluated_key: Option<AnswerItem>,
}

/// The inputs for a page's ConsumedCapacity.
pub(super) struct CapacityOptions<'a> {
    pub table: &'a str,
    pub detail: CapacityDetail,
    pub read_mode: ReadMode,
    pub partitions: Partitions,
}

/// The partitions that a page reads if it runs to the end. Each is charged by itself, and at least the minimum for a
/// read (AWS record 23.7 in `corpus/records`).
pub(super) enum Partitions {
    One,
    /// These of `total` equal ranges of hashes, in their order.
    Several {
        visited: RangeInclusive<u32>,
        total: u32,
    },
}

impl Partitions {
    fn of_item(&self, item: &Item, source: TableOrIndex<'_>) -> u32 {
        match self {
            Self::One => 0,
            Self::Several { total, .. } => Segment::of_item(item, source.schema().hash, *total).number,
        }
    }

    fn visited(&self) -> RangeInclusive<u32> {
        match self {
            Self::One => 0..=0,
            Self::Several { visited, .. } => visited.clone(),
        }
    }
}

/// Reads a page: `limit` counts items before the filter (ITEM-022).
pub(super) fn read_page<'s>(
    items: impl Iterator<Item = &'s Arc<Item>>,
    source: TableOrIndex<'_>,
    filter: Option<&Condition<'_>>,
    selection: &Selection<'_>,
    limit: usize,
    capacity: &CapacityOptions<'_>,
) -> Page {
    let mut page = Page::default();
    let projected = source.projected_names();
    // A filter sees only the index's projected attributes, unless the items are fetched from the table (record 24.3).
    let sees_entries = filter.is_some() && !selection.fetches_from_table;
    let filter_projection = projected.clone().filter(|_| sees_entries);
    let filter_projection = filter_projection.map(Projection::of_attributes);
    let passes_filter = |item: &Item| {
        filter.is_none_or(|filter| match &filter_projection {
            Some(filter_projection) => filter.holds(Some(&filter_projection.project(item))),
            None => filter.holds(Some(item)),
        })
    };
    let size_bytes = |item: &Item| match &projected {
        None => item_size_bytes(item),
        Some(_) => entry_size_bytes(projected.as_deref(), item),
    };
    let mut consumption = Consumption::default();
    let mut bytes_by_partition: BTreeMap<u32, usize> = BTreeMap::new();
    let mut found = Vec::new();
    let (mut scanned, mut bytes) = (0_usize, 0_usize);
    for item in items {
        scanned += 1;
        let entry_bytes = size_bytes(item);
        bytes += entry_bytes;
        if capacity.detail.is_requested() {
            let partition = capacity.partitions.of_item(item, source);
            *bytes_by_partition.entry(partition).or_default() += entry_bytes;
            if selection.fetches_from_table {
                consumption.read(capacity.read_mode.units(item_size_bytes(item)));
            }
        }
        if passes_filter(item) {
            page.count += 1;
            if !selection.count_only {
                found.push(match &selection.projection {
                    Some(projection) => AnswerItem(Arc::new(projection.project(item))),
                    None => AnswerItem(Arc::clone(item)),
                });
            }
        }
        if scanned >= limit || bytes > PAGE_BYTES_MAX {
            page.last_evaluated_key = Some(AnswerItem(Arc::new(source.cursor_attributes(item))));
            break;
        }
    }
    if capacity.detail.is_requested() {
        let visited = capacity.partitions.visited();
        let last = match (&page.last_evaluated_key, bytes_by_partition.last_key_value()) {
            (Some(_), Some((last, _))) => *last,
            _ => *visited.end(),
        };
        let bytes_of = |partition| bytes_by_partition.get(&partition).copied().unwrap_or(0);
        let units = (*visited.start()..=last).map(|it| capacity.read_mode.units(bytes_of(it))).sum();
        match source.index {
            Some(index) => consumption.read_index(source.definition, index, units),
            None => consumption.read(units),
        }
        page.consumed_capacity = consumption.to_wire(capacity.table, capacity.detail, RequestKind::Plain);
    }
    page.scanned_count = i32::try_from(scanned).unwrap_or(i32::MAX);
    page.items = (!selection.count_only).then_some(found);
    page
}
