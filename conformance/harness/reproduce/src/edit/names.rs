//! Names tables and variables by their roles, so that two findings with the same calls get the same text.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Edit, edit};
use crate::json::{Json, segments};
use crate::literal::substituted;
use crate::pytest::snake_case;
use crate::sequence::Sequence;
use crate::step::{self, Action, OWN, Step};

type NewNames = BTreeMap<String, String>;

pub fn canonical(_: &Sequence) -> Vec<Edit> {
    vec![
        edit(super::expressions::rename_values),
        edit(rename_variables),
        edit(rename_tables),
        edit(rename_labels),
        edit(rename_objects),
        edit(rename_index),
    ]
}

/// Gives each name that of its role, with a number from the second on.
fn numbered(roles: impl Iterator<Item = (String, String)>) -> NewNames {
    let (mut names, mut counts) = (NewNames::new(), BTreeMap::new());
    for (name, role) in roles {
        names.entry(name).or_insert_with(|| {
            match *counts
                .entry(role.clone())
                .and_modify(|it| *it += 1)
                .or_insert(1)
            {
                1 => role,
                number => format!("{role}{number}"),
            }
        });
    }
    names
}

pub fn rename_tables_of(step: &mut Step, new_names: &NewNames) {
    step.map_strings(&|text| {
        let mut parts = text.split(OWN);
        let first = parts.next().unwrap_or_default().to_owned();
        let renamed = parts
            .map(step::split_name)
            .fold(first, |text, (name, rest)| {
                let name = format!("{OWN}{name}");
                text + new_names.get(&name).unwrap_or(&name) + rest
            });
        renamed.into()
    })
}

fn rename_tables(sequence: &mut Sequence) {
    let names = numbered(sequence.iter().filter_map(|step| {
        let role = match step.operation()? {
            "CreateTable" => "table",
            "ImportTable" => "imported",
            _ => "restored",
        };
        let table = step
            .created_table()
            .or(step.input().text("TargetTableName"))?;
        Some((table.to_owned(), format!("{OWN}{role}")))
    }));
    sequence
        .iter_mut()
        .for_each(|it| rename_tables_of(it, &names));
}

fn rename_labels(sequence: &mut Sequence) {
    for (pointer, role) in [
        ("/BackupName", "${case}-backup"),
        ("/ClientToken", "${case}-token"),
        ("/ClientRequestToken", "${case}-token"),
        ("/S3Prefix", "exports"),
    ] {
        let labels = sequence.iter().filter_map(|it| it.input().text(pointer));
        let names = numbered(labels.map(|it| (it.to_owned(), role.to_owned())));
        let inputs = sequence.iter_mut().filter(|_| names.len() <= 2);
        for label in inputs.filter_map(|it| it.input_mut(pointer)) {
            if let Some(new) = label.as_str().and_then(|it| names.get(it)) {
                *label = new.as_str().into();
            }
        }
    }
}

fn rename_objects(sequence: &mut Sequence) {
    let is_renamed = sequence.select(|it| it.is_put()).count() == 1 && !sequence.is_scenario;
    for step in sequence.iter_mut().filter(|_| is_renamed) {
        if let Action::Put(put) = &mut step.action {
            put.put = "source/data".into();
        }
        if let Some(prefix) = step.input_mut("/S3BucketSource/S3KeyPrefix") {
            *prefix = "source/".into();
        }
    }
}

fn rename_index(sequence: &mut Sequence) {
    let indexes = sequence
        .definitions()
        .flat_map(|it| it.list("GlobalSecondaryIndexes"));
    let names = Vec::from_iter(indexes.filter_map(|it| Some(it.text("IndexName")?.to_owned())));
    if let [name] = &names[..]
        && !sequence.is_scenario
    {
        let renamed = |text: &str| Value::from(if text == name { "index" } else { text });
        sequence.iter_mut().for_each(|it| it.map_strings(&renamed));
    }
}

fn rename_keys<T>(map: &mut BTreeMap<String, T>, names: &NewNames) {
    let renamed = |(name, it)| (names.get(&name).cloned().unwrap_or(name), it);
    *map = std::mem::take(map).into_iter().map(renamed).collect();
}

fn rename_variables(sequence: &mut Sequence) {
    let names = numbered(sequence.iter().flat_map(|step| {
        let bound = step
            .bound()
            .map(|(name, pointer)| match segments(pointer).pop() {
                _ if step.calls("GetItem") => (name, "stored".to_owned()),
                Some(field) if field.ends_with("Arn") => (name, snake_case(&field)),
                _ => (name, name.clone()),
            });
        let computed = step
            .computed()
            .map(|(name, value)| match value == "${now}" {
                true => (name, "instant".to_owned()),
                false => (name, name.trim_end_matches(char::is_numeric).to_owned()),
            });
        bound
            .chain(computed)
            .map(|(name, role)| (name.clone(), role))
    }));
    let renamed = |name: &String| names.get(name).unwrap_or(name).clone();
    let value_of = |name: &str| Some(format!("${{{}}}", names.get(name)?).into());
    for step in &mut sequence.steps {
        step.map_strings(&|it| substituted(it, &value_of));
        step.change_bindings(|it| rename_keys(it, &names));
        if let Action::Let(it) = &mut step.action {
            rename_keys(&mut it.values, &names);
        }
        step.marks.winner = step.marks.winner.as_ref().map(renamed);
    }
}
