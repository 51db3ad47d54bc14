//! Converts between a program and its file.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use super::{Action, Call, Each, Group, Kind, Overlap, Program, Restart, Round};
use crate::case::fault::{FAULT, Fault, RESTART, RestartInput};
use crate::case::generated::{WRITE, check_write};
use crate::case::{Case, DETOURS, Step};
use crate::json::Json;

impl Case {
    pub fn kind(&self) -> Kind {
        Kind::of_id(&self.id)
    }

    pub fn program(&self) -> Program {
        let kind = self.kind();
        let mut program = Program {
            id: self.id.clone(),
            kind,
            clauses: self.clauses.clone(),
            needs: self.needs.clone(),
            tables: self.tables.clone(),
            buckets: self.buckets.clone(),
            steps: actions(&self.steps, self.source.list("steps")),
            unspecified: self.unspecified.clone(),
            takes_detours: kind.is_fixed() || self.source.at(DETOURS) == true,
            compares_fields: false,
        };
        program.overlap_as_in(&self.source);
        program
    }
}

/// A case that was not loaded from a file has no `files`.
fn actions(steps: &[Step], files: &[Value]) -> Vec<Action> {
    let files = files.iter().chain(std::iter::repeat(&Value::Null));
    Vec::from_iter(steps.iter().zip(files).map(|it| Action::of(it.0, it.1)))
}

impl Action {
    /// `file` is the JSON of the step. A malformed `$write` or `$restart` stays a call, which the validation rejects.
    pub fn of(step: &Step, file: &Value) -> Self {
        match step {
            Step::Call(it) => match (&*it.call, Fault::deserialize(file.at(FAULT)).ok()) {
                (WRITE, None) if let Ok(input) = check_write("", it) => {
                    let bind = it.bind.clone();
                    Self::Round(Round { input, bind })
                }
                (RESTART, Some(fault))
                    if fault.fits(it)
                        && let Ok(input) = RestartInput::deserialize(&it.input) =>
                {
                    Self::Restart(Restart { fault, input })
                }
                (_, fault) => Self::Call(Call {
                    plain: (**it).clone(),
                    fault,
                    group: None,
                }),
            },
            Step::Wait(it) => Self::Wait(it.clone()),
            Step::Table(it) => Self::Table(it.clone()),
            Step::Items(it) => Self::Items(it.clone()),
            Step::Pages(it) => Self::Pages((**it).clone()),
            Step::Put(it) => Self::Put(it.clone()),
            Step::Objects(it) => Self::Objects(it.clone()),
            Step::Object(it) => Self::Object(it.clone()),
            Step::Export(it) => Self::Export((**it).clone()),
            Step::Let(it) => Self::Let(it.clone()),
            Step::Each(it) => Self::Each(Each {
                each: it.each.clone(),
                steps: actions(&it.steps, file.list("do")),
            }),
        }
    }

    /// The step as a case file has it, without the fields that have their default.
    pub fn file(&self) -> Value {
        if let Self::Each(Each { each, steps }) = self {
            return json!({ "each": each, "do": Vec::from_iter(steps.iter().map(Self::file)) });
        }
        let mut file = json!(self);
        if let Value::Object(fields) = &mut file {
            fields.retain(|name, it| match name.as_str() {
                "in" => true,
                "bind" => *it != json!({}),
                _ => !it.is_null() && *it != false,
            });
        }
        file
    }
}

impl<'de> Deserialize<'de> for Action {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let file = Value::deserialize(deserializer)?;
        let step = Step::deserialize(&file).map_err(serde::de::Error::custom)?;
        Ok(Self::of(&step, &file))
    }
}

impl Program {
    /// Forms the groups that a file lists. Each ends before a step that is no call, or belongs to another one.
    pub(crate) fn overlap_as_in(&mut self, file: &Value) {
        for overlap in [Overlap::Together, Overlap::Meanwhile] {
            let counts = BTreeMap::<usize, usize>::deserialize(file.at(overlap.name()));
            for (first, count) in counts.unwrap_or_default() {
                for step in self
                    .steps
                    .iter_mut()
                    .skip(first)
                    .take(count.saturating_add(1))
                {
                    match step {
                        Action::Call(it) if it.group.is_none() => {
                            it.group = Some(Group { overlap, first })
                        }
                        _ => break,
                    }
                }
            }
        }
    }

    /// The fields of its case file that say what it does.
    pub fn file(&self) -> Value {
        let mut file = json!({});
        file.set(
            "steps",
            Value::from_iter(self.steps.iter().map(Action::file)),
        );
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
