//! How a request is rejected with a list of all its violations, and what is reported before that list (AWS record 23.2
//! in `corpus/records`).

use serde_json::Value;

use super::constraint::Constraint;
use super::model::{Member, Shape};
use super::staged;
use super::violation::{Step, Violation, counted};
use crate::error::ServiceError;

/// The requests whose violations are in the order of their members, and not in that of a hash table.
const REQUESTS_IN_ORDER: [&str; 2] = ["GetItemInput", "ListTablesInput"];

/// The requests whose list has no violation of the rules for a table's name.
const REQUESTS_WITHOUT_NAME_RULES: [&str; 3] = ["DeleteItemInput", "PutItemInput", "UpdateItemInput"];

pub(super) fn error(shape: &Shape, mut violations: Vec<Violation>, request: &Value) -> ServiceError {
    if let Some(name) = missing_parameter(shape, &violations, request) {
        return ServiceError::validation(format!(
            "The parameter '{name}' is required but was not present in the request"
        ));
    }
    // Record 19.12.
    let is_name_length = |violation: &Violation| violation.is_of_name() && violation.is_of_bound();
    if shape.name.starts_with("RestoreTable") && violations.iter().any(is_name_length) {
        return ServiceError::validation(
            "TableName must be at least 3 characters long and at most 255 characters long",
        );
    }
    keep_one_rule_for_names(shape, &mut violations);
    // An operation on a table checks the name by itself, and then the class.
    let is_of_table_name = |it: &Violation| it.root() == "TableName" && !it.is_missing();
    if !staged::applies_to(shape) && violations.iter().any(is_of_table_name) {
        violations.retain(is_of_table_name);
    } else if violations.iter().any(|it| it.root() == "TableClass") {
        return ServiceError::validation(
            "Invalid table-class parameter provided. Please try again with a valid table-class value: [STANDARD, \
             STANDARD_INFREQUENT_ACCESS].",
        )
        .citing("TABLE-020");
    }
    let position: fn(&Member) -> usize = match REQUESTS_IN_ORDER.contains(&shape.name.as_str()) {
        true => |member| member.position,
        false => |member| member.hashed_position,
    };
    let mut violations = Vec::from_iter(violations.into_iter().map(Violation::at_its_collection));
    violations.sort_by_cached_key(|violation| violation.sort_key(position));
    // A collection may be large, so it is quoted once however many of its parts are invalid.
    violations.dedup_by(|next, first| {
        next.constraint.is_of_parts_like(first.constraint) && next.sort_key(position) == first.sort_key(position)
    });
    counted(violations.iter().map(|it| it.describe(request)))
}

/// The member whose absence has a message of its own.
fn missing_parameter(shape: &Shape, violations: &[Violation], request: &Value) -> Option<&'static str> {
    let missing = violations.iter().find_map(|violation| match violation.steps.as_slice() {
        [Step::Member(member)] if member.reported_alone && violation.is_missing() => Some(member.name.as_str()),
        _ => None,
    });
    let lacks = |member| request.get(member).is_none_or(Value::is_null);
    // Record 19.18.
    let lacks_table = shape.name == "RestoreTableToPointInTimeInput"
        && (lacks("TargetTableName") || lacks("SourceTableName") && lacks("SourceTableArn"));
    missing.or(lacks_table.then_some("TableName"))
}

/// A TableName has the bounds of a name or an ARN, and narrower ones if it is a name. A message has only one of them:
/// those of a name, unless the text is too long even for an ARN.
fn keep_one_rule_for_names(shape: &Shape, violations: &mut Vec<Violation>) {
    let is_of_either = |it: &Violation| it.shape.name == "TableNameOrArn" && it.is_of_bound();
    let is_too_long = |it: &Violation| is_of_either(it) && matches!(it.constraint, Constraint::LengthMax(_));
    if REQUESTS_WITHOUT_NAME_RULES.contains(&shape.name.as_str()) || violations.iter().any(is_too_long) {
        violations.retain(|it| !it.is_of_name());
    } else {
        violations.retain(|it| !is_of_either(it));
    }
}
