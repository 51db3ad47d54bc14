//! Query (ITEM-020, ITEM-022): one item collection of a table or an index, in range-key order.

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::key_condition::KeyTerms;
use lookback_protocol::expression::legacy::{Conditions, KeyConditions, check_not_mixed};
use lookback_protocol::expression::{Condition, Placeholders};
use lookback_protocol::key::KeyRange;
use lookback_protocol::wire::query::{QueryInput, QueryOutput};
use lookback_protocol::wire::values_from_wire;

use super::capacity::{CapacityDetail, ReadMode};
use super::cursor::Cursor;
use super::item_call::reject_unused_placeholders;
use super::page::{CapacityOptions, Filtering, FilteringInput, Partitions, Selection, TableOrIndex, read_page};
use super::query_range::QueryRange;
use crate::service::{Call, Service, internal_error};
use crate::storage::Store;
use crate::tenant::item_table_name;

pub(crate) fn query(service: &mut Service, call: &Call<'_>, input: QueryInput) -> Result<QueryOutput, ServiceError> {
    let name = item_table_name(&input.table_name, call.caller)?;
    let operator = input.conditional_operator.as_deref();
    let key_expression = input.key_condition_expression.as_deref();
    check_not_mixed(
        &[
            ("AttributesToGet", input.attributes_to_get.is_some()),
            ("QueryFilter", input.query_filter.is_some()),
            ("ConditionalOperator", operator.is_some()),
            // The legacy KeyConditions conflicts only with KeyConditionExpression, not with the other expressions.
            ("KeyConditions", input.key_conditions.is_some() && key_expression.is_some()),
        ],
        &[
            ("ProjectionExpression", input.projection_expression.is_some()),
            ("FilterExpression", input.filter_expression.is_some()),
            ("KeyConditionExpression", key_expression.is_some()),
        ],
    )?;
    let names = input.expression_attribute_names.as_ref();
    if key_expression.is_none() && input.filter_expression.is_none() && input.projection_expression.is_none() {
        reject_unused_placeholders(names, input.expression_attribute_values.as_ref())?;
    }
    let query_filter = Conditions::of_filter(input.query_filter, operator)?;
    let values = values_from_wire(input.expression_attribute_values)?;
    let mut placeholders = Placeholders::new(names, values.as_ref())?;
    let key_conditions = input.key_conditions.map(KeyConditions::new).transpose()?;
    if key_expression.is_none() && key_conditions.is_none() {
        return Err(ServiceError::validation(
            "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.",
        )
        .citing("ITEM-054"));
    }
    let filtering = FilteringInput {
        filter_expression: input.filter_expression.as_deref(),
        projection_expression: input.projection_expression.as_deref(),
        filter: &query_filter,
        attributes_to_get: input.attributes_to_get.as_deref(),
    };
    let Filtering { filter, requested } = Filtering::parse(filtering, &mut placeholders)?;
    let terms = match (key_expression, &key_conditions) {
        (Some(text), _) => KeyTerms::parse(text, &mut placeholders)?,
        (None, Some(conditions)) => conditions.terms()?,
        (None, None) => return Err(internal_error()),
    };
    placeholders.finish()?;

    let table = service.tenant(call.caller).table_for_items(name, call.now_us)?;
    let (definition, store) = (std::sync::Arc::clone(&table.definition), table.store);
    let source = TableOrIndex::find(
        &definition,
        input.index_name.as_deref(),
        input.consistent_read.unwrap_or(false),
        call.now_us,
    )?;
    let start = input.exclusive_start_key;
    let cursor = start.map(|it| Cursor::of_query(it, source)).transpose()?;
    let condition = terms.for_key(source.schema())?;
    let forward = input.scan_index_forward.unwrap_or(true);
    let query_range = QueryRange::new(source, &condition, forward)?;
    if let Some(cursor) = &cursor {
        query_range.validate_start_key(cursor, &condition)?;
    }
    let mut attributes = source.schema().iter();
    let is_in_filter = |name: &str| filter.as_ref().is_some_and(|filter| filter.mentions(name));
    if let Some(attribute) = attributes.find(|attribute| is_in_filter(&attribute.name)) {
        let parameter_name = if input.filter_expression.is_some() { "Filter Expression" } else { "QueryFilter" };
        return Err(ServiceError::validation(format!(
            "{parameter_name} can only contain non-primary key attributes: Primary key attribute: {}",
            attribute.name
        ))
        .citing("ITEM-059"));
    }
    if let (Some(index), Some(filter)) = (source.index, &filter) {
        check_filter_is_projected(source, &index.name, filter)?;
    }
    let selection = Selection::new(source, input.select.as_deref(), requested)?;
    let limit = service.page_limit(input.limit, usize::MAX);
    let is_stale = source.index.is_none() && service.is_stale(input.consistent_read);
    let store = service.storage.store_mut(store);
    if let Some(index) = source.index {
        store.catch_up_index(&index.name, call.now_us);
    }
    let range = query_range.range.clone();
    let stale = is_stale.then(|| store.stale_copy(&range, call.now_us));
    let store = stale.as_ref().unwrap_or(store);
    let items = items_in_range(store, source, range, cursor.as_ref(), forward)?;
    let capacity = CapacityOptions {
        table: name,
        detail: CapacityDetail::parse(input.return_consumed_capacity.as_deref()),
        read_mode: ReadMode::from_consistent_read(input.consistent_read),
        partitions: Partitions::One,
    };
    let page = read_page(items, source, filter.as_ref(), &selection, limit, &capacity);
    let last_key = page.last_evaluated_key;
    Ok(QueryOutput {
        items: page.items,
        count: Some(page.count),
        scanned_count: Some(page.scanned_count),
        last_evaluated_key: last_key.filter(|last| query_range.continues_after(&last.0)),
        consumed_capacity: page.consumed_capacity,
    })
}

/// A filter may use only projected attributes, even though a local index could fetch the others.
fn check_filter_is_projected(
    source: TableOrIndex<'_>,
    index: &str,
    filter: &Condition<'_>,
) -> Result<(), ServiceError> {
    let Some(projected) = source.projected_names() else {
        return Ok(());
    };
    let mut missing: Vec<String> = Vec::new();
    filter.each_attribute(&mut |name| {
        if !projected.contains(&name) && !missing.iter().any(|known| known == name) {
            missing.push(name.to_owned());
        }
    });
    if missing.is_empty() {
        return Ok(());
    }
    Err(ServiceError::invalid_parameter(format_args!(
        "Secondary index {index} does not project one or more filter attributes: [{}]",
        missing.join(", ")
    ))
    .citing("ITEM-059"))
}

/// The items of a range in either direction, from the cursor on.
pub(super) fn items_in_range<'s>(
    store: &'s Store,
    source: TableOrIndex<'_>,
    range: KeyRange,
    cursor: Option<&Cursor>,
    forward: bool,
) -> Result<Box<dyn Iterator<Item = &'s std::sync::Arc<lookback_protocol::value::Item>> + 's>, ServiceError> {
    if let Some(index) = source.index {
        let entries = store.index(&index.name).ok_or_else(internal_error)?;
        let after = cursor.and_then(Cursor::index_entry_key);
        return Ok(entries.range(&range, after, forward));
    }
    let range = match (cursor, forward) {
        (Some(cursor), true) => range.after(cursor.encoded_key().as_bytes()),
        (Some(cursor), false) => range.before(cursor.encoded_key().as_bytes()),
        (None, _) => range,
    };
    let items = store.range(&range).map(|(_, item)| item);
    Ok(if forward { Box::new(items) } else { Box::new(items.rev()) })
}
