//! Checks that the restored table (the copy) has the key and the indexes that the source table had when it was backed
//! up or restored (RESTORED-SETTINGS-001, -002). Names that end in `then` refer to that time.
//!
//! A missing global index fails the check only if the source's indexes of that time are known, as from a DynamoDB
//! backup. If only today's table is known, it may have gained or replaced the index since, so the check is unproved
//! (inconclusive). The same holds for a recovery point of AWS Backup: it names its indexes, but those may have been
//! unfinished.

use std::collections::BTreeSet;

use lookback_client::definition::Definition;
use serde_json::Value;

use super::indexes::{Basis, key_type};
use crate::description::{FEATURES_UNKNOWN, indexes, is_index_building, vectors};
use crate::json::JsonPointerExt;
use crate::plan::SettingsThen;
use crate::record::{Check, Status};

const NAMED_BY_POINT: &str = ", although the recovery point names it. It may have been unfinished or defined otherwise then, or the \
    job may have left it out on request. To prove that it is restored, drill a backup of DynamoDB, which records its indexes";

/// What defines a vector index beyond its name and projection.
fn vector_definition(index: &Value) -> impl PartialEq {
    let search_schema = index.list("/SearchSchema").iter().map(Value::to_string);
    let members = ["/VectorAttribute", "/Dimensions", "/DistanceFunction"];
    (members.map(|it| index.at(it)), BTreeSet::from_iter(search_schema))
}

fn is_same(left: &Value, right: &Value) -> bool {
    Definition::of(left) == Definition::of(right) && vector_definition(left) == vector_definition(right)
}

fn name(index: &Value) -> &str {
    index.text("/IndexName")
}

/// A message for each index of the copy that is unfinished, and for each that the recovery point names and the copy
/// lacks. Missing indexes among `compared` are left to the caller.
fn doubts_about_indexes(copy: &Value, names_then: Option<&BTreeSet<String>>, compared: &[&Value]) -> Vec<String> {
    let restored = || indexes(copy).chain(vectors(copy));
    let known = BTreeSet::from_iter(restored().chain(compared.iter().copied()).map(name));
    let lost = names_then
        .into_iter()
        .flatten()
        .filter(|it| !known.contains(it.as_str()))
        .map(|it| format!("the index {it} is missing{NAMED_BY_POINT}"));
    let unfinished =
        restored().filter(|it| is_index_building(it)).map(|it| format!("the index {} is still being built", name(it)));
    lost.chain(unfinished).collect()
}

/// What is known about the definition of an index of the copy.
pub fn basis(source: &Value, index: &Value, then: SettingsThen, names_then: Option<&BTreeSet<String>>) -> Basis {
    let are_all_known = then == SettingsThen::Known && source.get(FEATURES_UNKNOWN).is_none();
    if then != SettingsThen::Unknown && indexes(source).any(|it| is_same(it, index)) {
        Basis::Source
    } else if are_all_known || names_then.is_some_and(|it| !it.contains(name(index))) {
        Basis::Added
    } else {
        Basis::Unknown
    }
}

/// The `schema` check if the source table is gone. It cannot pass, so this returns `None` unless something looks wrong.
pub fn check_without_source(
    copy: &Value,
    key_then: Option<&str>,
    names_then: Option<&BTreeSet<String>>,
) -> Option<Check> {
    let mut keys = copy.list("/KeySchema").iter();
    let key = keys.find(|it| it.text("/KeyType") == "HASH");
    if let Some((key, then)) = key.map(|it| it.text("/AttributeName")).zip(key_then)
        && key != then
    {
        let detail = format!("the partition key is {key}, but the recovery point records {then}");
        return Some(Check::new("schema", Status::Failed, detail));
    }
    let doubts = doubts_about_indexes(copy, names_then, &[]);
    (!doubts.is_empty()).then(|| Check::new("schema", Status::Unproved, doubts.join("; ")))
}

/// The `schema` check of the descriptions `source` and `copy`. `names_then` has the index names that a recovery point
/// records.
pub fn check(source: &Value, copy: &Value, then: SettingsThen, names_then: Option<&BTreeSet<String>>) -> Check {
    // `part` is the table or one of its indexes.
    let key_type_problem = |part: &Value| {
        let keys = part.list("/KeySchema").iter();
        let mut names = keys.map(|it| it.text("/AttributeName"));
        let name = names.find(|it| key_type(source, it).is_some_and(|kind| Some(kind) != key_type(copy, it)))?;
        Some(format!("the key attribute {name} has another type"))
    };
    let mut problems = Vec::from_iter(match is_same(source, copy) {
        true => key_type_problem(source),
        false => Some("the key differs".to_owned()),
    });
    let mut doubts = Vec::new();
    let restored = || indexes(copy).chain(vectors(copy));
    let expected: Vec<&Value> = indexes(source)
        .chain(vectors(source))
        .filter(|index| !matches!(index.text("/IndexStatus"), "CREATING" | "DELETING"))
        .collect();
    for &index in &expected {
        let problem = match restored().any(|it| is_same(index, it)) {
            true => key_type_problem(index),
            false => Some(format!("the index {} is missing or differs", name(index))),
        };
        let Some(problem) = problem else { continue };
        let is_newer = source.list("/GlobalSecondaryIndexes").contains(index)
            && names_then.is_some_and(|it| !it.contains(name(index)));
        if then == SettingsThen::Known || source.list("/LocalSecondaryIndexes").contains(index) {
            problems.push(problem);
        } else if names_then.is_some_and(|it| it.contains(name(index))) {
            doubts.push(problem + NAMED_BY_POINT);
        } else if !is_newer {
            doubts.push(problem + ", but the source may have got it after the instant");
        }
    }
    doubts.extend(doubts_about_indexes(copy, names_then, &expected));
    if !problems.is_empty() {
        return Check::new("schema", Status::Failed, problems.join("; "));
    }
    if !doubts.is_empty() {
        return Check::new("schema", Status::Unproved, doubts.join("; "));
    }
    let extent = if source.get(FEATURES_UNKNOWN).is_some() {
        "of the source; the backup does not record its indexes"
    } else if names_then.is_some() {
        "of the source, and the indexes that the recovery point names"
    } else if then == SettingsThen::Later {
        "and the indexes of the source as it is today"
    } else {
        "and the indexes of the source"
    };
    let detail = format!("the copy has the key {extent}");
    Check::new("schema", Status::Passed, detail)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_index_that_the_point_names_is_not_called_newer() {
        let source = json!({ "GlobalSecondaryIndexes": [{ "IndexName": "by-a" }] });
        let names = BTreeSet::from(["by-a".to_owned()]);
        let lost = check(&source, &json!({}), SettingsThen::Later, Some(&names));
        assert_eq!(lost.status, Status::Unproved);
        assert!(lost.detail.contains("the recovery point names it"), "{lost:?}");
    }

    #[test]
    fn key_attributes_may_be_listed_in_either_order_but_keep_their_roles() {
        let table = |key: [(&str, &str); 2]| {
            let key = key.map(|(name, role)| json!({ "AttributeName": name, "KeyType": role }));
            json!({ "KeySchema": key, "GlobalSecondaryIndexes": [{ "IndexName": "by-a", "KeySchema": key }] })
        };
        let source = table([("a", "HASH"), ("b", "RANGE")]);
        let reordered = check(&source, &table([("b", "RANGE"), ("a", "HASH")]), SettingsThen::Known, None);
        assert_eq!(reordered.status, Status::Passed, "{reordered:?}");
        let swapped = check(&source, &table([("b", "HASH"), ("a", "RANGE")]), SettingsThen::Known, None);
        assert_eq!(swapped.status, Status::Failed);
        assert_eq!(swapped.detail, "the key differs; the index by-a is missing or differs");
    }
}
