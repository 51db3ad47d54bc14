//! Shrinks failing test programs: fewer steps, smaller requests, simpler values, shorter waits.

use proptest::strategy::ValueTree;
use serde_json::{Value, json};

use super::damage::{collect_json_pointers, remove};
use super::{Body, Program, ProgramStep};

/// The proptest value tree that shrinks a [`Program`].
#[derive(Clone, Debug)]
pub struct ProgramValueTree {
    /// The smallest program that is known to fail.
    best: Program,
    current: Program,
    /// The simplifications of `best`, computed lazily.
    simplifications: Option<Vec<Simplification>>,
    /// The index of the next simplification to try.
    next_index: usize,
    /// Whether the current pass over the simplifications has found a smaller program.
    made_progress: bool,
}

/// One way to make a program smaller.
#[derive(Clone, Debug)]
enum Simplification {
    /// Removes a range of steps, given by its first index and its length.
    RemoveSteps(usize, usize),
    /// Removes the second table.
    RemoveSecondTable,
    /// Removes the value at a JSON pointer of a request.
    Remove(Location, String),
    /// Replaces the value at a JSON pointer with a simpler one.
    Replace(Location, String, Value),
    /// Removes the wait before a step.
    RemoveWait(usize),
}

/// A request body of a program: that of a step, or the CreateTable request of a table, by index.
#[derive(Clone, Copy, Debug)]
enum Location {
    Step(usize),
    Table(usize),
}

impl ProgramValueTree {
    /// Starts shrinking from `program`.
    pub fn new(program: Program) -> Self {
        Self { best: program.clone(), current: program, simplifications: None, next_index: 0, made_progress: false }
    }

    /// Moves to the next candidate. Returns `false` if there is none.
    fn advance(&mut self) -> bool {
        loop {
            let best = &self.best;
            let simplifications = self.simplifications.get_or_insert_with(|| simplifications(best));
            if let Some(simplification) = simplifications.get(self.next_index) {
                let candidate = simplification.apply(best);
                if candidate != *best {
                    self.current = candidate;
                    return true;
                }
                self.next_index += 1;
            } else if self.made_progress {
                (self.simplifications, self.next_index, self.made_progress) = (None, 0, false);
            } else {
                self.current = self.best.clone();
                return false;
            }
        }
    }
}

impl ValueTree for ProgramValueTree {
    type Value = Program;

    fn current(&self) -> Program {
        self.current.clone()
    }

    /// Accepts the candidate, and tries a simpler one.
    fn simplify(&mut self) -> bool {
        if self.current != self.best {
            self.best = self.current.clone();
            self.made_progress = true;
            // Removing a step or an element shifts the indexes of later ones, so the list is computed again.
            self.simplifications = None;
        }
        self.advance()
    }

    /// Discards the candidate, and tries the next one.
    fn complicate(&mut self) -> bool {
        self.next_index += 1;
        self.advance()
    }
}

impl Simplification {
    fn apply(&self, program: &Program) -> Program {
        let mut candidate = program.clone();
        match self {
            Self::RemoveSteps(from, count) => {
                let until = (from + count).min(candidate.steps.len());
                candidate.steps.drain((*from).min(until)..until);
            }
            Self::RemoveSecondTable => candidate.tables.truncate(1),
            Self::Remove(location, pointer) => {
                if let Some(body) = body_at(&mut candidate, *location) {
                    remove(body, pointer);
                    prune_placeholders(body);
                }
            }
            Self::Replace(location, pointer, value) => {
                if let Some(body) = body_at(&mut candidate, *location) {
                    if let Some(old) = body.pointer_mut(pointer) {
                        *old = value.clone();
                    }
                    prune_placeholders(body);
                }
            }
            Self::RemoveWait(position) => {
                if let Some(step) = candidate.steps.get_mut(*position) {
                    step.gap_s = 0;
                }
            }
        }
        candidate
    }
}

fn body_at(program: &mut Program, location: Location) -> Option<&mut Value> {
    match location {
        Location::Table(position) => program.tables.get_mut(position),
        Location::Step(position) => match program.steps.get_mut(position) {
            Some(ProgramStep { body: Body::Json(body), .. }) => Some(body),
            _ => None,
        },
    }
}

/// All simplifications, the largest first.
fn simplifications(program: &Program) -> Vec<Simplification> {
    let mut simplifications = Vec::new();
    let mut count = program.steps.len();
    while count > 0 {
        // Earlier steps are removed first, because the last step is the one at which the compared services disagree.
        simplifications
            .extend((0..program.steps.len()).step_by(count).map(|from| Simplification::RemoveSteps(from, count)));
        count /= 2;
    }
    simplifications.push(Simplification::RemoveSecondTable);
    for (position, step) in program.steps.iter().enumerate() {
        if step.gap_s > 0 {
            simplifications.push(Simplification::RemoveWait(position));
        }
    }
    for (position, table) in program.tables.iter().enumerate() {
        add_body_simplifications(Location::Table(position), table, &mut simplifications);
    }
    for (position, step) in program.steps.iter().enumerate() {
        if let Body::Json(body) = &step.body {
            add_body_simplifications(Location::Step(position), body, &mut simplifications);
        }
    }
    simplifications
}

fn add_body_simplifications(location: Location, body: &Value, simplifications: &mut Vec<Simplification>) {
    let mut pointers = Vec::new();
    collect_json_pointers(body, String::new(), &mut pointers);
    simplifications.extend(pointers.iter().map(|pointer| Simplification::Remove(location, pointer.clone())));
    for pointer in pointers {
        let Some(value) = body.pointer(&pointer) else {
            continue;
        };
        for simpler in simpler_values(&pointer, value) {
            simplifications.push(Simplification::Replace(location, pointer.clone(), simpler));
        }
    }
}

/// Simpler replacements for the `value` at a JSON pointer.
fn simpler_values(pointer: &str, value: &Value) -> Vec<Value> {
    let name = pointer.rsplit('/').next().unwrap_or_default();
    match value {
        Value::String(text) if name.ends_with("Expression") => {
            subexpressions(text).into_iter().map(Value::from).collect()
        }
        Value::String(text) if name == "N" && text != "1" => vec![json!("1"), json!("0")],
        Value::String(text) if name == "S" && text != "a" && !text.is_empty() => {
            let half: String = text.chars().take(text.chars().count() / 2).collect();
            vec![json!("a"), half.into()]
        }
        Value::Object(members) if members.len() == 1 && !members.contains_key("N") && is_attribute_value(members) => {
            vec![json!({ "N": "1" })]
        }
        _ => Vec::new(),
    }
}

fn is_attribute_value(members: &serde_json::Map<String, Value>) -> bool {
    ["S", "B", "BOOL", "NULL", "SS", "NS", "BS", "L", "M"].iter().any(|name| members.contains_key(*name))
}

/// Shorter expressions, made by splitting `text` at operators and commas or by removing an outer NOT or parentheses.
fn subexpressions(text: &str) -> Vec<String> {
    let mut parts = Vec::new();
    for separator in [" AND ", " OR ", ", ", ",", " SET ", " REMOVE ", " ADD ", " DELETE "] {
        for (at, _) in text.match_indices(separator) {
            let (before, after) = text.split_at(at);
            parts.push(before.to_owned());
            parts.push(
                after.trim_start_matches([',', ' ']).trim_start_matches("AND ").trim_start_matches("OR ").to_owned(),
            );
            // Keep the keyword of a list of actions: `SET a, b` becomes `SET b`.
            if let (Some((first, _)), true) = (before.split_once(' '), separator.starts_with(',')) {
                parts.push(format!("{first} {}", after.trim_start_matches([',', ' '])));
            }
        }
    }
    if let Some(inner) = text.strip_prefix("NOT ") {
        parts.push(inner.to_owned());
    }
    if let Some(inner) = text.strip_prefix('(').and_then(|text| text.strip_suffix(')')) {
        parts.push(inner.to_owned());
    }
    parts.retain(|part| !part.trim().is_empty());
    parts
}

/// Removes unused placeholders. They would make the request invalid, and so change the failure that is being shrunk.
fn prune_placeholders(body: &mut Value) {
    if let Value::Array(elements) = body {
        elements.iter_mut().for_each(prune_placeholders);
        return;
    }
    let Value::Object(members) = body else { return };
    let texts: Vec<String> = members
        .iter()
        .filter(|(name, _)| name.ends_with("Expression"))
        .filter_map(|(_, text)| text.as_str().map(str::to_owned))
        .collect();
    if !texts.is_empty() {
        for name in ["ExpressionAttributeNames", "ExpressionAttributeValues"] {
            let Some(Value::Object(placeholders)) = members.get_mut(name) else {
                continue;
            };
            // Only generated placeholders such as #n0 and :v0 are removed.
            placeholders.retain(|placeholder, _| {
                !is_generated_placeholder(placeholder) || texts.iter().any(|text| mentions(text, placeholder))
            });
            if placeholders.is_empty() {
                members.remove(name);
            }
        }
    }
    members.values_mut().for_each(prune_placeholders);
}

fn is_generated_placeholder(placeholder: &str) -> bool {
    (placeholder.starts_with("#n") || placeholder.starts_with(":v"))
        && placeholder.ends_with(|character: char| character.is_ascii_digit())
}

fn mentions(text: &str, placeholder: &str) -> bool {
    text.match_indices(placeholder).any(|(at, _)| {
        let rest = text.get(at + placeholder.len()..).unwrap_or_default();
        !rest.starts_with(|character: char| character.is_ascii_digit())
    })
}
