//! What a request has that a plain one lacks.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::json::Json;

const FUNCTIONS: &str = "attribute_exists attribute_not_exists attribute_type begins_with contains size if_not_exists \
    list_append BETWEEN IN";
/// The parameters that hold a condition. One defect of an operator shows in each.
const CONDITIONS: &str =
    "ConditionExpression FilterExpression Expected KeyConditions QueryFilter ScanFilter";
const PARAMETERS: &str = "AttributeUpdates AttributesToGet ConditionalOperator ExclusiveStartKey Limit MaxResults PageSize \
    ProjectionExpression ReturnConsumedCapacity ReturnItemCollectionMetrics ReturnValuesOnConditionCheckFailure \
    ScanIndexForward TotalSegments";
/// How many a title names.
const NAMED_MAX: usize = 3;

/// The kinds are in the order in which they explain a failure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trigger {
    Arn,
    Operator(String),
    Parameter(String),
    Condition(String),
}

impl Trigger {
    pub fn all_of(input: &Value) -> BTreeSet<Self> {
        let has = |list: &str, name: &str| list.split(' ').any(|it| it == name);
        let mut all = BTreeSet::from_iter(input.list("").iter().flat_map(Self::all_of));
        for (name, value) in input.fields("") {
            let text = value.as_str().unwrap_or_default();
            // Shrinking renames the variable `t.arn` to `table_arn`.
            let is_arn = text.split(['{', '.', '_', '}', ':']).any(|it| it == "arn");
            all.extend(match &**name {
                "Item" | "Key" | "Keys" | "ExpressionAttributeValues" => continue,
                "TableName" if is_arn => Some(Self::Arn),
                "ComparisonOperator" if text != "EQ" => Some(Self::Operator(text.to_owned())),
                "ReturnValues" | "Select" if !text.is_empty() => Some(Self::Parameter(text.into())),
                name if has(PARAMETERS, name) => Some(Self::Parameter(name.to_owned())),
                name => has(CONDITIONS, name).then(|| Self::Condition(name.to_owned())),
            });
            let words = text.split([' ', '(', ')', ',', '=', '<', '>']);
            let functions = words.filter(|it| name.ends_with("Expression") && has(FUNCTIONS, it));
            all.extend(functions.map(|it| Self::Operator(it.to_owned())));
            all.extend(Self::all_of(value));
        }
        all
    }

    /// Those that tell one defect from another, whichever operation shows it. Without an operator or an ARN, none do.
    pub(crate) fn key(all: &BTreeSet<Self>) -> Option<Vec<&Self>> {
        let key = all.iter().filter(|it| !matches!(it, Self::Condition(_)));
        matches!(all.first()?, Self::Arn | Self::Operator(_)).then(|| key.collect())
    }

    /// Such as ` with Limit and ScanIndexForward`. Empty if there are none, or too many to be the cause.
    pub fn phrase(all: &BTreeSet<Self>) -> String {
        let named = Self::key(all).unwrap_or_else(|| all.iter().collect());
        let words = Vec::from_iter(named.iter().map(|it| match it {
            Self::Arn => "an ARN as TableName",
            Self::Operator(name) | Self::Parameter(name) | Self::Condition(name) => name,
        }));
        match words.len() {
            1..=NAMED_MAX => format!(" with {}", words.join(" and ")),
            _ => String::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arn_is_a_trigger_however_its_variable_is_named() {
        let phrase =
            |name| Trigger::phrase(&Trigger::all_of(&serde_json::json!({ "TableName": name })));
        for name in [
            "${t.arn}",
            "${table_arn}",
            "${arn}",
            "arn:aws:dynamodb:::table/t",
        ] {
            assert_eq!(phrase(name), " with an ARN as TableName", "{name}");
        }
        assert_eq!(phrase("${case}-barn"), "");
    }
}
