//! The last shrinking pass of `edit::PASSES`. It names tables and variables by their roles, so that two failures with
//! the same calls produce the same test. For example, the first two tables that are restored get names that end in
//! `restored` and `restored2`.
//!
//! `${case}` in a name stands for the prefix that a running case gives to its resources. A *handwritten case* was
//! written to test one rule of DynamoDB. It keeps the names of its objects and indexes, because the rule may depend on
//! them.

use std::collections::BTreeMap;

use lookback_client::Operation::{CreateTable, GetItem, ImportTable};
use lookback_sequence::json::{Json, segments, substituted, template};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, Step, TABLE_PREFIX};
use serde_json::Value;

use super::{Edit, edit};
use crate::pytest::snake_case;

/// If a sequence has more different values than this in one of the [`LABELS`], they are not renamed, because their
/// original names may help the reader to tell them apart.
const RENAMED_LABELS_MAX: usize = 2;

/// The fields of a request whose values are freely chosen names, each with the role after which those are named.
const LABELS: [(&str, &str); 4] = [
    ("/BackupName", "${case}-backup"),
    ("/ClientToken", "${case}-token"),
    ("/ClientRequestToken", "${case}-token"),
    ("/S3Prefix", "exports"),
];

/// The new name for each old one.
type NewNames = BTreeMap<String, String>;

/// One edit for each kind of name, so that a defect which depends on one name does not keep the others from changing.
pub fn named_by_role(_: &Sequence) -> Vec<Edit> {
    vec![
        edit(super::expressions::rename_values),
        edit(rename_variables),
        edit(rename_tables),
        edit(rename_labels),
        edit(rename_objects),
        edit(rename_index),
    ]
}

/// Takes pairs of a name and a role, and maps each name to its first role. Further names with the same role are
/// numbered: `table`, `table2`.
fn numbered(roles: impl IntoIterator<Item = (String, String)>) -> NewNames {
    let mut new_names = NewNames::new();
    let mut counts = BTreeMap::<String, u32>::new();
    for (name, role) in roles {
        if new_names.contains_key(&name) {
            continue;
        }
        let count = counts.entry(role.clone()).or_default();
        *count += 1;
        let new_name = match *count {
            1 => role,
            number => format!("{role}{number}"),
        };
        new_names.insert(name, new_name);
    }
    new_names
}

/// Renames tables in all texts of a step, also within ARNs and statements.
pub fn rename_tables_of(step: &mut Step, new_names: &NewNames) {
    step.map_strings(&|text| {
        // The name of every table begins with `TABLE_PREFIX`. So after a split at that prefix, each part but the first
        // consists of the remainder of a table's name and then the text that follows the name.
        let mut parts = text.split(TABLE_PREFIX);
        let mut renamed = parts.next().unwrap_or_default().to_owned();
        for (name, rest) in parts.map(step::split_name) {
            let table = format!("{TABLE_PREFIX}{name}");
            renamed += new_names.get(&table).unwrap_or(&table);
            renamed += rest;
        }
        renamed.into()
    });
}

fn rename_tables(sequence: &mut Sequence) {
    let mut roles = Vec::new();
    for step in &sequence.steps {
        let role = match step.operation() {
            Some(CreateTable) => "table",
            Some(ImportTable) => "imported",
            _ => "restored",
        };
        // `created_table` is `None` for a restore that is expected to fail, but its target table needs a name too.
        let target = step.input().text("TargetTableName");
        if let Some(table) = step.created_table().or(target) {
            roles.push((table.to_owned(), format!("{TABLE_PREFIX}{role}")));
        }
    }
    let new_names = numbered(roles);
    for step in &mut sequence.steps {
        rename_tables_of(step, &new_names);
    }
}

/// Renames backups, tokens and S3 prefixes, unless a case has more than [`RENAMED_LABELS_MAX`] of one kind.
fn rename_labels(sequence: &mut Sequence) {
    for (pointer, role) in LABELS {
        let labels = sequence.iter().filter_map(|it| it.input().text(pointer));
        let new_names = numbered(labels.map(|label| (label.to_owned(), role.to_owned())));
        if new_names.len() > RENAMED_LABELS_MAX {
            continue;
        }
        for label in sequence.iter_mut().filter_map(|it| it.input_mut(pointer)) {
            if let Some(new) = label.as_str().and_then(|old| new_names.get(old)) {
                *label = new.as_str().into();
            }
        }
    }
}

/// Renames the uploaded object to `source/data`, if there is exactly one.
fn rename_objects(sequence: &mut Sequence) {
    if sequence.is_handwritten || sequence.select(Step::is_upload).count() != 1 {
        return;
    }
    for step in &mut sequence.steps {
        if let Action::Put(upload) = &mut step.action {
            upload.put = "source/data".into();
        }
        if let Some(prefix) = step.input_mut("/S3BucketSource/S3KeyPrefix") {
            *prefix = "source/".into();
        }
    }
}

/// Renames the global index to `index`, if there is exactly one.
fn rename_index(sequence: &mut Sequence) {
    let indexes = sequence.definitions().flat_map(|it| it.list("GlobalSecondaryIndexes"));
    let names = Vec::from_iter(indexes.filter_map(|it| Some(it.text("IndexName")?.to_owned())));
    if let [name] = &names[..]
        && !sequence.is_handwritten
    {
        let renamed = |text: &str| Value::from(if text == name { "index" } else { text });
        for step in &mut sequence.steps {
            step.map_strings(&renamed);
        }
    }
}

/// Each variable that a step defines, with its role. A variable that has no better name keeps its own as its role.
fn roles_of_variables(step: &Step) -> Vec<(String, String)> {
    let mut roles = Vec::new();
    // The variables that store a part of the response. One that stores `/BackupDetails/BackupArn` becomes `backup_arn`.
    for (name, pointer) in step.bound() {
        let field = segments(pointer).pop().unwrap_or_default();
        let role = if step.calls(GetItem) {
            "stored".to_owned()
        } else if field.ends_with("Arn") {
            snake_case(&field)
        } else {
            name.clone()
        };
        roles.push((name.clone(), role));
    }
    // The variables that a `let` step computes.
    for (name, value) in step.computed() {
        let role = if value == "${now}" {
            "instant"
        } else {
            // Drop the old number, as in `time7`. `numbered` gives the variable a new one, if it needs one.
            name.trim_end_matches(char::is_numeric)
        };
        roles.push((name.clone(), role.to_owned()));
    }
    roles
}

fn rename_variables(sequence: &mut Sequence) {
    let new_names = numbered(sequence.iter().flat_map(roles_of_variables));
    let new_template = |name: &str| Some(template(new_names.get(name)?).into());
    for step in &mut sequence.steps {
        step.map_strings(&|text| substituted(text, &new_template));
        step.change_bindings(|bindings| rename_keys(bindings, &new_names));
        if let Action::Let(definitions) = &mut step.action {
            rename_keys(&mut definitions.values, &new_names);
        }
        // A write that races with others names the variable in which a later read stores the value that has won the
        // race.
        if let Some(winner) = &mut step.marks.winner
            && let Some(new_name) = new_names.get(winner)
        {
            winner.clone_from(new_name);
        }
    }
}

fn rename_keys<T>(map: &mut BTreeMap<String, T>, new_names: &NewNames) {
    for (name, value) in std::mem::take(map) {
        map.insert(new_names.get(&name).cloned().unwrap_or(name), value);
    }
}
