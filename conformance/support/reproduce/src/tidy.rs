//! Removes what an edit has left without a purpose, or without what it needs.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::case::names::ALWAYS;
use serde_json::Value;

use crate::json::Json;
use crate::sequence::{GROUP, ORIGIN, Sequence, WINNER};
use crate::step;

/// An edit removes a step by making it null. `tables` are those that were created before the edit. `None` if the check is lost.
pub fn tidied(mut sequence: Sequence, tables: &[String]) -> Option<Sequence> {
    let mut check = sequence.steps.pop().filter(|it| !it.is_null())?;
    check.unset("bind");
    let defined = BTreeSet::from_iter(
        sequence
            .steps
            .iter()
            .flat_map(step::defined_variables)
            .cloned(),
    );
    // Without the read that tells who has won a race, its result is unknown.
    sequence
        .steps
        .retain(|it| !it.is_null() && it.at(WINNER).as_str().is_none_or(|it| defined.contains(it)));
    remove_orphans(&mut sequence, tables);
    remove_idle_polls(&mut sequence.steps);
    sequence.steps.push(check);
    dissolve_groups(&mut sequence.steps);
    remove_unused_variables(&mut sequence.steps);
    sequence.steps.dedup_by(|next, first| {
        let are_waits = first.at("wait_s").is_number() && next.at("wait_s").is_number();
        if are_waits {
            first.set("wait_s", seconds(step::wait_s(first) + step::wait_s(next)));
        }
        are_waits
    });
    Some(sequence)
}

/// A whole number is written without a fraction.
pub fn seconds(seconds: f64) -> Value {
    if seconds.fract() == 0.0 {
        (seconds as u64).into()
    } else {
        seconds.into()
    }
}

fn remove_orphans(sequence: &mut Sequence, tables: &[String]) {
    let mut bound = BTreeSet::from_iter(
        ALWAYS
            .map(str::to_owned)
            .into_iter()
            .chain(sequence.buckets.clone()),
    );
    let mut absent = BTreeSet::from_iter(tables.iter().cloned());
    sequence.steps.retain(|step| {
        let created = step::created_table(step);
        // A backup or a token may be called like a table.
        let fields = step
            .fields("in")
            .filter(|(name, _)| !name.ends_with("Token") && *name != "BackupName");
        let mut used = fields
            .map(|it| it.1)
            .chain([step.at("table")])
            .flat_map(step::tables);
        let lacks_table = used.any(|it| absent.contains(&it) && Some(&*it) != created)
            && !step::wants_error(step);
        let is_kept = !lacks_table
            && step::variables(step)
                .iter()
                .all(|it| bound.contains(it) || step.at("let").get(it).is_some());
        if is_kept {
            bound.extend(step::defined_variables(step).cloned());
            absent.remove(created.unwrap_or_default());
        }
        is_kept
    });
}

/// Removes a poll if the same one has ended before, and nothing has given its subject work since.
fn remove_idle_polls(steps: &mut Vec<Value>) {
    let mut ended = BTreeMap::<String, Vec<Value>>::new();
    steps.retain(|step| {
        if let Some(table) = step::created_table(step) {
            ended.remove(table);
        } else if matches!(step::operation(step), "UpdateTable" | "DeleteTable") {
            match step.text("/in/TableName") {
                table if table.starts_with(step::OWN) => drop(ended.remove(table)),
                _ => ended.clear(),
            }
        }
        for name in step::defined_variables(step) {
            ended.remove(&format!("${{{name}}}"));
        }
        let subject = ["table", "/in/BackupArn", "/in/ExportArn", "/in/ImportArn"]
            .into_iter()
            .find_map(|it| step.at(it).as_str());
        let Some(subject) = subject.filter(|_| step::awaits_work(step) && !step.has("bind")) else {
            return true;
        };
        let (goals, goal) = (
            ended.entry(subject.to_owned()).or_default(),
            step.get("becomes").unwrap_or(step.at("until")),
        );
        let is_idle = goals.contains(goal) || (goal == "GONE" && !goals.is_empty());
        goals.push(goal.clone());
        !is_idle
    });
}

/// Steps overlap only while there are several, and writes only with the call that they were meant to disturb.
fn dissolve_groups(steps: &mut [Value]) {
    for group in steps.chunk_by_mut(|one, next| one.at(GROUP) == next.at(GROUP)) {
        let is_led = |first: &Value| {
            first.at(GROUP).at("/0") == "together" || first.at(GROUP).at("/1") == first.at(ORIGIN)
        };
        if !matches!(&*group, [first, _, ..] if first.has(GROUP) && is_led(first)) {
            for step in group {
                step.unset(GROUP);
                step.unset(WINNER);
            }
        }
    }
}

fn remove_unused_variables(steps: &mut Vec<Value>) {
    let mut used = BTreeSet::from_iter(steps.iter().map(|it| it.text(WINNER).to_owned()));
    for step in steps.iter_mut().rev() {
        // The values of one `let` may refer to each other.
        for _ in step.fields("let") {
            let needed = step.fields("let").filter(|(name, _)| used.contains(*name));
            used.extend(Vec::from_iter(
                needed.flat_map(|(_, it)| step::variables(it)),
            ));
        }
        for field in ["bind", "let"] {
            if let Some(Value::Object(variables)) = step.get_mut(field) {
                variables.retain(|name, _| used.remove(name));
                match (variables.is_empty(), field) {
                    (true, "let") => *step = Value::Null,
                    (true, _) => drop(step.unset(field)),
                    _ => {}
                }
            }
        }
        used.extend(step::variables(step));
    }
    steps.retain(|it| !it.is_null());
}
