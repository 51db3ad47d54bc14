//! Writes a program as the JSON of a case file, and reads from such a file which calls overlap.

use std::collections::BTreeMap;

use lookback_findings::json::Json;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Action, Group, Overlap, Program};
use crate::case::DETOURS;

impl Action {
    /// The step as a case file has it, without the fields that have their default.
    pub fn file(&self) -> Value {
        let mut file = json!(self);
        if let Self::Each(each) = self {
            file.set("do", Value::from_iter(each.steps.iter().map(Self::file)));
        }
        if let Value::Object(fields) = &mut file {
            fields.retain(|name, value| match name.as_str() {
                "in" => true,
                "bind" => *value != json!({}),
                _ => !value.is_null() && *value != false,
            });
        }
        file
    }
}

impl Program {
    /// Marks the concurrent calls that the file's `together` and `meanwhile` list. A group ends early at a step that is
    /// not a call, or that already belongs to another group.
    pub(crate) fn overlap_as_in(&mut self, file: &Value) {
        for overlap in [Overlap::Together, Overlap::Meanwhile] {
            let counts = BTreeMap::<usize, usize>::deserialize(file.at(overlap.name()));
            for (first, count) in counts.unwrap_or_default() {
                let from_first = self.steps.iter_mut().skip(first);
                for step in from_first.take(count.saturating_add(1)) {
                    let Action::Call(call) = step else { break };
                    if call.group.is_some() {
                        break;
                    }
                    call.group = Some(Group { overlap, first });
                }
            }
        }
    }

    /// The fields of its case file that say what it does.
    pub fn file(&self) -> Value {
        let steps = Value::from_iter(self.steps.iter().map(Action::file));
        let mut file = Value::from_iter([("steps", steps)]);
        for (name, value, is_default) in [
            ("needs", json!(self.needs), self.needs.is_empty()),
            ("tables", json!(self.tables), self.tables.is_empty()),
            ("buckets", json!(self.buckets), self.buckets.is_empty()),
            (DETOURS, json!(true), !self.takes_detours),
        ] {
            if !is_default {
                file.set(name, value);
            }
        }
        for (first, overlap, steps) in self.groups() {
            let mut counts = file.unset(overlap.name()).unwrap_or_default();
            counts.set(&first.to_string(), steps.len() - 1);
            file.set(overlap.name(), counts);
        }
        file
    }
}
