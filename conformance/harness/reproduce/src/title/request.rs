//! Finds the *triggers* in a request: optional features, such as `Limit` or `begins_with`, that a failure may depend
//! on. The title of a shrunk failure names them, as in "... with Limit and ScanIndexForward", and the module `defect`
//! tells defects apart by them.

use std::collections::BTreeSet;

use lookback_sequence::json::Json;
use serde_json::Value;

/// The functions and the named operators of expressions.
const FUNCTIONS: [&str; 10] = [
    "attribute_exists",
    "attribute_not_exists",
    "attribute_type",
    "begins_with",
    "contains",
    "size",
    "if_not_exists",
    "list_append",
    "BETWEEN",
    "IN",
];
/// The parameters that hold a condition. A defective operator fails in all of them, so `decisive` leaves them out.
const CONDITIONS: [&str; 6] =
    ["ConditionExpression", "FilterExpression", "Expected", "KeyConditions", "QueryFilter", "ScanFilter"];
/// The other optional parameters that count as triggers.
const PARAMETERS: [&str; 13] = [
    "AttributeUpdates",
    "AttributesToGet",
    "ConditionalOperator",
    "ExclusiveStartKey",
    "Limit",
    "MaxResults",
    "PageSize",
    "ProjectionExpression",
    "ReturnConsumedCapacity",
    "ReturnItemCollectionMetrics",
    "ReturnValuesOnConditionCheckFailure",
    "ScanIndexForward",
    "TotalSegments",
];
/// These fields hold user data, whose attribute names must not be mistaken for parameters.
const DATA_FIELDS: [&str; 4] = ["Item", "Key", "Keys", "ExpressionAttributeValues"];
/// The most triggers that a title names.
const NAMED_MAX: usize = 3;

/// A feature of a request that a failure may need. The variants are ordered from the most to the least likely
/// explanation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trigger {
    /// The table is given by its ARN.
    Arn,
    /// A function or an operator of an expression or of a legacy condition.
    Operator(String),
    /// The name of an optional parameter, or the value of `ReturnValues` or `Select`.
    Parameter(String),
    /// The name of a parameter that holds a condition.
    Condition(String),
}

/// Whether a text is an ARN, or a variable that holds one. Shrinking renames the variable `t.arn` to `table_arn`.
fn is_arn(text: &str) -> bool {
    text.split(['{', '.', '_', '}', ':']).any(|it| it == "arn")
}

impl Trigger {
    /// The triggers in the input of a request, at any depth.
    pub fn all_of(input: &Value) -> BTreeSet<Self> {
        let mut all = BTreeSet::new();
        // The empty path means `input` itself. The first loop applies if that is a list, and the second if it is an
        // object.
        for element in input.list("") {
            all.extend(Self::all_of(element));
        }
        for (name, value) in input.fields("") {
            if DATA_FIELDS.contains(&name.as_str()) {
                continue;
            }
            let text = value.as_str().unwrap_or_default();
            all.extend(Self::of_field(name, text));
            if name.ends_with("Expression") {
                all.extend(Self::of_expression(text));
            }
            all.extend(Self::all_of(value));
        }
        all
    }

    fn of_expression(expression: &str) -> Vec<Self> {
        let words = expression.split([' ', '(', ')', ',', '=', '<', '>']);
        let functions = words.filter(|word| FUNCTIONS.contains(word));
        functions.map(|function| Self::Operator(function.to_owned())).collect()
    }

    /// The trigger that a field itself is. `text` is empty unless the value of the field is a string.
    fn of_field(name: &str, text: &str) -> Option<Self> {
        match name {
            "TableName" if is_arn(text) => Some(Self::Arn),
            // Every legacy condition needs an operator, and `EQ` is the ordinary one.
            "ComparisonOperator" if text != "EQ" => Some(Self::Operator(text.to_owned())),
            "ReturnValues" | "Select" if !text.is_empty() => Some(Self::Parameter(text.to_owned())),
            _ if PARAMETERS.contains(&name) => Some(Self::Parameter(name.to_owned())),
            _ if CONDITIONS.contains(&name) => Some(Self::Condition(name.to_owned())),
            _ => None,
        }
    }

    /// The triggers that identify a defect regardless of the operation that shows it. `None` unless there is an
    /// operator or an ARN.
    ///
    /// For example, a defective `begins_with` fails in a `FilterExpression` and in a `ConditionExpression`. Both give
    /// only the operator.
    pub(crate) fn decisive(all: &BTreeSet<Self>) -> Option<Vec<&Self>> {
        let has_arn_or_operator = all.iter().any(|it| matches!(it, Self::Arn | Self::Operator(_)));
        if !has_arn_or_operator {
            return None;
        }
        let without_conditions = all.iter().filter(|it| !matches!(it, Self::Condition(_)));
        Some(without_conditions.collect())
    }

    fn words(&self) -> &str {
        match self {
            Self::Arn => "an ARN as TableName",
            Self::Operator(name) | Self::Parameter(name) | Self::Condition(name) => name,
        }
    }

    /// The words that a title appends, such as ` with Limit and ScanIndexForward`. Empty if there are no triggers, or
    /// so many that they would not explain the failure.
    pub fn phrase(all: &BTreeSet<Self>) -> String {
        let named = Self::decisive(all).unwrap_or_else(|| all.iter().collect());
        if named.is_empty() || named.len() > NAMED_MAX {
            return String::new();
        }
        let words = Vec::from_iter(named.into_iter().map(Self::words));
        format!(" with {}", words.join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arn_is_a_trigger_however_its_variable_is_named() {
        let phrase = |name| Trigger::phrase(&Trigger::all_of(&serde_json::json!({ "TableName": name })));
        for name in ["${t.arn}", "${table_arn}", "${arn}", "arn:aws:dynamodb:::table/t"] {
            assert_eq!(phrase(name), " with an ARN as TableName", "{name}");
        }
        assert_eq!(phrase("${case}-barn"), "");
    }
}
