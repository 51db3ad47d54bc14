//! How the item operations report violations if no required member is missing: they check a request in stages, and
//! the first stage that finds something answers (AWS record 23.1 in `corpus/records`).

use serde_json::Value;

use super::constraint::Constraint;
use super::model::Shape;
use super::violation::{Violation, counted, keep_first_at_each_path};
use crate::error::ServiceError;
use crate::expression::legacy::check_conditional_operator;

/// The members that an operation checks after all lengths and ranges, in their order.
struct Stages {
    /// The violations of these members are listed together.
    together: &'static [&'static str],
    /// Then the first violation of these is reported alone, and after them that of [`CONDITIONS`].
    alone: &'static [&'static str],
    /// The members whose violation is reported without a count.
    uncounted: &'static [&'static str],
}

/// The members that are checked last, after the number of conditions that a ConditionalOperator joins.
const CONDITIONS: [&str; 6] =
    ["ConditionalOperator", "Expected", "KeyConditions", "QueryFilter", "ScanFilter", "Select"];

const WRITES_AND_BATCHES: Stages = Stages {
    together: &[
        "TableName",
        "RequestItems",
        "TransactItems",
        "ReturnConsumedCapacity",
        "ReturnValues",
        "ReturnItemCollectionMetrics",
        "ReturnValuesOnConditionCheckFailure",
    ],
    alone: &[],
    uncounted: &[],
};

const READS: Stages = Stages {
    together: &["TableName", "ReturnConsumedCapacity"],
    alone: &["IndexName"],
    uncounted: &["ConditionalOperator", "KeyConditions", "QueryFilter", "ScanFilter"],
};

const UPDATE_ITEM: Stages = Stages {
    together: &["TableName"],
    alone: &[
        "ReturnValues",
        "ReturnValuesOnConditionCheckFailure",
        "ReturnItemCollectionMetrics",
        "ReturnConsumedCapacity",
        "AttributeUpdates",
    ],
    uncounted: &["ReturnValuesOnConditionCheckFailure", "ReturnConsumedCapacity"],
};

fn stages(request: &Shape) -> Option<&'static Stages> {
    match request.name.strip_suffix("Input")? {
        "GetItem" | "Query" | "Scan" => Some(&READS),
        "UpdateItem" => Some(&UPDATE_ITEM),
        "PutItem" | "DeleteItem" | "BatchGetItem" | "BatchWriteItem" | "TransactGetItems" | "TransactWriteItems" => {
            Some(&WRITES_AND_BATCHES)
        }
        _ => None,
    }
}

/// Whether this is the request of an item operation.
pub(super) fn applies_to(request: &Shape) -> bool {
    stages(request).is_some()
}

pub(super) fn error(shape: &Shape, mut violations: Vec<Violation>, request: &Value) -> ServiceError {
    let stages = stages(shape).unwrap_or(&WRITES_AND_BATCHES);
    violations.sort_by_cached_key(|violation| violation.sort_key(|member| member.position));
    let mut bounds = violations.iter().filter(|it| it.is_of_bound());
    if let Some(violation) = bounds.find(|it| !it.is_of_name()) {
        return bound_error(shape, violation);
    }
    let order = || stages.together.iter().chain(stages.alone).chain(&CONDITIONS);
    violations.sort_by_key(|it| order().position(|member| *member == it.root()));
    let is_together = |violation: &Violation| stages.together.contains(&violation.root());
    match violations.first() {
        Some(first) if !is_together(first) => single_error(stages, first, request),
        _ => {
            violations.retain(is_together);
            // Only UpdateItem tells all that is wrong with a name, and it begins with the pattern.
            if shape.name == "UpdateItemInput" {
                violations.reverse();
            } else {
                violations = violations.into_iter().map(Violation::at_its_collection).collect();
                keep_first_at_each_path(&mut violations);
            }
            counted(violations.iter().map(|it| describe(it, request)))
        }
    }
}

/// A length or a range is reported without its value, and with the names on the wire (record 15.1).
fn bound_error(shape: &Shape, violation: &Violation) -> ServiceError {
    let path = violation.path(|member| &member.name);
    let is_empty = matches!(violation.constraint, Constraint::LengthMin(_));
    // Record 15.2.
    if shape.name == "BatchWriteItemInput" && is_empty && path == "RequestItems" {
        return ServiceError::validation("The requestItems parameter is required for BatchWriteItem");
    }
    let constraint = violation.constraint;
    counted([format!("Value at '{path}' failed to satisfy constraint: {constraint}")])
}

fn single_error(stages: &Stages, violation: &Violation, request: &Value) -> ServiceError {
    let has_count = |member| !stages.uncounted.contains(&member);
    let (error, has_count) = match check_condition_count(request) {
        Err(error) if CONDITIONS.contains(&violation.root()) => (error, has_count("ConditionalOperator")),
        _ => {
            let error = ServiceError::validation(describe(violation, request));
            (error, has_count(violation.root()))
        }
    };
    if has_count { error.with_error_count() } else { error }
}

fn check_condition_count(request: &Value) -> Result<(), ServiceError> {
    let maps = ["Expected", "QueryFilter", "ScanFilter"];
    let conditions = maps.into_iter().find_map(|it| request.get(it)?.as_object());
    let operator = request.get("ConditionalOperator").and_then(Value::as_str);
    check_conditional_operator(operator, conditions.map_or(0, |it| it.len()))
}

/// These stages have their own words for two enumerations, and quote the map of a batch as JSON (record 15.25).
fn describe(violation: &Violation, request: &Value) -> String {
    match (violation.root(), violation.constraint) {
        ("ReturnValues", _) => "Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, \
                                UPDATED_OLD, ALL_NEW, UPDATED_NEW, NONE]"
            .to_owned(),
        ("ConditionalOperator", _) => {
            let value = violation.value(request).and_then(Value::as_str);
            format!(
                "Value '{}' at 'conditionalOperator' failed to satisfy constraint: Member must satisfy enum value set: \
                 [AND, OR]",
                value.unwrap_or_default()
            )
        }
        (_, Constraint::MapKeys(_)) => violation.describe_with(violation.value(request).map(Value::to_string)),
        _ => violation.describe(request),
    }
}
