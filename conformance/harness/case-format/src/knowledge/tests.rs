//! The table is complete, each of its rows is about something, and each rule is about its row.

use std::collections::BTreeSet;

use lookback_formats::Format;
use lookback_formats::manifest::{FileEntry, Summary};
use lookback_protocol::export::ExportRecord;
use lookback_protocol::shape;
use serde_json::{Value, json};

use super::api::members;
use super::table::{COMMON, FieldClass, KnowledgeRow, TABLE, Topic, below, rows_of};
use super::*;
use crate::corpus::Strength;

mod changes;
mod citation;
mod differences;
mod weight;

fn row_of(subject: &ApiSubject) -> Option<&'static KnowledgeRow> {
    match subject {
        ApiSubject::Request { operation, path } => table::row(Topic::Request, *operation, path),
        ApiSubject::Response { operation, path } => table::row(Topic::Response, *operation, path),
        ApiSubject::Error { operation, name } => table::row_of_error(*operation, name),
    }
}

/// The fields that serde derives for a structure.
fn names_of<T: serde::de::DeserializeOwned>() -> Vec<&'static str> {
    struct Probe<'n>(&'n mut Vec<&'static str>);
    impl<'de> serde::Deserializer<'de> for Probe<'_> {
        type Error = serde::de::value::Error;

        fn deserialize_any<V: serde::de::Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
            Err(serde::de::Error::custom("only the names are needed"))
        }

        fn deserialize_struct<V: serde::de::Visitor<'de>>(
            self,
            _: &'static str,
            names: &'static [&'static str],
            visitor: V,
        ) -> Result<V::Value, Self::Error> {
            self.0.extend(names);
            self.deserialize_any(visitor)
        }

        serde::forward_to_deserialize_any! {
            bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct seq
            tuple tuple_struct map enum identifier ignored_any
        }
    }
    let mut names = Vec::new();
    assert!(T::deserialize(Probe(&mut names)).is_err() && !names.is_empty());
    names
}

/// The fields that the model writes in a record of each kind.
fn fields_of_records() -> Vec<String> {
    let item = json!({ "pk": { "S": "a" } });
    let change = json!({ "Metadata": { "WriteTimestampMicros": { "N": "1" } }, "Keys": item, "OldImage": item, "NewImage": item });
    let mut leaves = Vec::new();
    for line in [json!({ "Item": item }), change] {
        let record: ExportRecord = Format::DynamoDbJson.read_record(line.to_string().as_bytes()).unwrap();
        let mut written = Vec::new();
        Format::DynamoDbJson.write_record(&record, &mut written);
        let written: Value = serde_json::from_slice(&written).unwrap();
        for (name, inner) in written.as_object().unwrap() {
            let inner = inner.as_object().unwrap().keys();
            leaves.extend(inner.map(|it| format!("record/{name}/{it}")));
        }
    }
    leaves
}

/// Every field of an export's files, with its file first.
fn fields_of_files() -> Vec<String> {
    let mut fields = fields_of_records();
    let summary = names_of::<Summary>().into_iter();
    fields.extend(summary.map(|it| format!("manifest-summary.json/summary/{it}")));
    let files = names_of::<FileEntry>().into_iter();
    fields.extend(files.map(|it| format!("manifest-files.json/files/{it}")));
    fields
}

/// Whether a member has a row, holds members that have one, or is a listed part of a member that has one.
fn is_listed(topic: Topic, operation: &str, path: &str, structure: &str) -> bool {
    let rows = rows_of(topic, operation.into());
    let name = path.rsplit('/').next().unwrap();
    let is_part = TABLE.parts.contains(&(structure, name));
    rows.iter().any(|placed| {
        let is_around = below(path, &placed.path).is_some() && placed.row.class != FieldClass::Entries;
        below(&placed.path, path).is_some() || (is_around && is_part)
    })
}

#[test]
fn every_member_and_error_of_the_api_model_has_a_row() {
    let mut missing = Vec::new();
    for (operation, shapes) in &shape::api().unwrap().operations {
        let bodies = [(Topic::Request, Some(&shapes.input)), (Topic::Response, shapes.output.as_ref())];
        for (topic, shape) in bodies {
            for member in shape.into_iter().flat_map(|it| members(it, "")) {
                if !is_listed(topic, operation, &member.path, member.structure) {
                    missing.push(format!("{operation} {topic:?} {}", member.path));
                }
            }
        }
        if rule_of_operation(operation.into()).is_none() {
            missing.push(operation.clone());
        }
    }
    let without_row = subjects().into_iter().filter(|it| row_of(it).is_none());
    missing.extend(without_row.map(|it| it.to_string()));
    assert_eq!(missing, [""; 0], "add these to corpus/api/fields.txt");
}

#[test]
fn every_served_operation_has_its_errors_listed() {
    let text = include_str!("../../../../../corpus/api/errors.json");
    let errors: Value = text.parse().unwrap();
    for operation in shape::api().unwrap().operations.keys() {
        assert!(errors["operations"][operation].is_array(), "{operation}");
    }
}

#[test]
fn no_row_covers_a_new_member_or_error() {
    let is_listed_in_request = |path, structure| is_listed(Topic::Request, "CreateTable", path, structure);
    assert!(is_listed_in_request("KeySchema/KeyType", "KeySchemaElement"));
    assert!(!is_listed_in_request("KeySchema/New", "KeySchemaElement"));
    assert!(!is_listed_in_request("Limit", "CreateTableInput"));
    assert!(table::row_of_error(Operation::GetItem, "ResourceInUseException").is_none());
}

#[test]
fn every_field_of_an_exports_files_has_a_row() {
    for field in fields_of_files() {
        let (file, path) = field.split_once('/').unwrap();
        assert!(table::row(Topic::Recovery, file.into(), path).is_some(), "{field}");
    }
}

#[test]
fn every_row_is_about_something_in_each_place_of_its_section() {
    let subjects = BTreeSet::from_iter(subjects());
    let files = fields_of_files();
    for section in &TABLE.sections {
        for root in section.roots.iter().filter(|it| it.name != COMMON) {
            for row in &section.rows {
                let operation = root.name.to_owned();
                let path = api::joined(root.path, row.path);
                let whole_path = api::joined(root.name, &path);
                let subject = match section.topic {
                    Topic::Request => ApiSubject::Request { operation: Operation::from(&operation), path },
                    Topic::Errors => ApiSubject::Error { operation: Operation::from(&operation), name: path },
                    _ => ApiSubject::Response { operation: Operation::from(&operation), path },
                };
                let is_in_file = files.iter().any(|it| below(it, &whole_path).is_some());
                assert!(subjects.contains(&subject) || is_in_file, "{subject}");
            }
        }
    }
}

#[test]
fn every_member_that_may_change_is_one_of_its_response() {
    let subjects = subjects();
    for change in &TABLE.changes {
        let subject = ApiSubject::Response {
            operation: change.root.name.into(),
            path: api::joined(change.root.path, change.member),
        };
        assert!(subjects.contains(&subject), "{subject}");
    }
}

/// A rule says nothing about a member that it does not mention.
#[test]
fn every_rule_has_evidence_and_names_its_member_or_error() {
    let corpus = Corpus::load_selected(&Source::BuiltIn, &|_| false).unwrap();
    for section in &TABLE.sections {
        for row in section.rows.iter().filter(|it| it.class != FieldClass::Undocumented) {
            let clause = &corpus.clauses[row.clause];
            let is_guess = matches!(clause.strength, Strength::Inferred | Strength::Ambiguous);
            assert!(!is_guess, "{row:?}");
            let text = format!("{} {:?}", clause.statement, clause.facts);
            let name = row.path.rsplit('/').next().unwrap();
            assert!(section.roots.is_empty() || text.contains(name), "{row:?}");
            if let Some(id) = row.message_record {
                assert!(format!("{:?}", corpus.records[id].exact).contains(name), "{row:?}");
            }
        }
    }
}
