//! Interns and parses the expressions of requests, which clients repeat many times.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection, Update};
use lookback_protocol::key::KeySchema;
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::WireItem;

use super::Legacy;
use super::interner::StringInterner;

/// The expressions of a request, or the equivalent legacy parameters.
#[derive(Clone, Debug, Default)]
pub(crate) struct Expressions {
    pub condition: Option<String>,
    pub update_or_projection: Option<String>,
    /// `ExpressionAttributeNames`.
    pub names: Option<BTreeMap<String, String>>,
    /// `ExpressionAttributeValues`.
    pub values: Option<BTreeMap<String, AttributeValue>>,
    /// Set if the request uses legacy parameters, such as `Expected`. The expression texts are then only for display.
    pub legacy: Option<Box<Legacy>>,
}

impl Expressions {
    /// Collects the expressions of a request.
    pub fn new(
        condition: Option<String>,
        update_or_projection: Option<String>,
        names: Option<BTreeMap<String, String>>,
        values: Option<WireItem>,
    ) -> Self {
        let values = values.map(|values| {
            values.into_iter().filter_map(|(name, value)| Some((name, value.into_value().ok()?))).collect()
        });
        Self { condition, update_or_projection, names, values, legacy: None }
    }

    /// Writes an unambiguous encoding, used as the interning key.
    fn encode(&self, text: &mut String) {
        let mut push = |part: &str| {
            // Writing to a string does not fail.
            let _ = write!(text, "{} ", part.len());
            text.push_str(part);
        };
        if let Some(legacy) = &self.legacy {
            push(legacy.kind());
        }
        for part in [&self.condition, &self.update_or_projection] {
            match part {
                Some(part) => {
                    push("+");
                    push(part);
                }
                None => push("-"),
            }
        }
        for (name, attribute) in self.names.iter().flatten() {
            push(name);
            push(attribute);
        }
        push("");
        for (name, value) in self.values.iter().flatten() {
            push(name);
            match value {
                AttributeValue::S(string) => {
                    push("S");
                    push(string);
                }
                AttributeValue::N(number) => {
                    push("N");
                    push(&number.to_string());
                }
                value => push(&format!("{value:?}")),
            }
        }
    }

    /// Whether there is neither a condition nor another expression.
    pub fn is_empty(&self) -> bool {
        self.condition.is_none() && self.update_or_projection.is_none() && self.legacy.is_none()
    }
}

#[derive(Debug, Default)]
pub(crate) struct ExpressionPool {
    /// The encoding of each entry of `entries`, under the same id.
    encodings: StringInterner,
    entries: Vec<Expressions>,
    buffer: String,
}

impl ExpressionPool {
    /// Returns the id of these expressions, adding them if they are new.
    pub fn intern(&mut self, expressions: Expressions) -> u32 {
        self.buffer.clear();
        expressions.encode(&mut self.buffer);
        let id = self.encodings.insert(&self.buffer);
        if id as usize == self.entries.len() {
            self.entries.push(expressions);
        }
        id
    }

    /// The expressions with this id.
    pub fn get(&self, id: u32) -> Option<&Expressions> {
        self.entries.get(id as usize)
    }
}

/// Parsed expressions. `Err` marks an invalid one, whose operation cannot have taken effect.
#[derive(Debug)]
pub(super) struct ParsedExpressions<'t> {
    pub condition: Result<Option<Condition<'t>>, ()>,
    pub update: Result<Update<'t>, ()>,
    pub projection: Result<Projection<'t>, ()>,
}

impl<'t> ParsedExpressions<'t> {
    pub fn new(expressions: &'t Expressions) -> Self {
        if let Some(legacy) = &expressions.legacy {
            return legacy.parsed();
        }
        let (names, values) = (expressions.names.as_ref(), expressions.values.as_ref());
        let placeholders = || Placeholders::new(names, values).map_err(|_| ());
        let update_or_projection = expressions.update_or_projection.as_deref();
        Self {
            condition: placeholders().and_then(|mut placeholders| {
                let text = expressions.condition.as_deref();
                let parsed = text.map(|text| Condition::parse(ExpressionKind::Condition, text, &mut placeholders));
                parsed.transpose().map_err(|_| ())
            }),
            update: placeholders().and_then(|mut placeholders| match update_or_projection {
                Some(text) => Update::parse(text, &mut placeholders).map_err(|_| ()),
                None => Ok(Update::default()),
            }),
            projection: placeholders().and_then(|mut placeholders| match update_or_projection {
                Some(text) => Projection::parse(text, &mut placeholders).map_err(|_| ()),
                None => Err(()),
            }),
        }
    }
}

/// Evaluates a condition that only tests whether key attributes exist, and thus whether the item does. `None` for any
/// other condition.
pub(super) fn evaluate_existence(condition: &Condition<'_>, key: &KeySchema, exists: bool) -> Option<bool> {
    let evaluate = |condition| evaluate_existence(condition, key, exists);
    match condition {
        Condition::Exists(path) if path.steps.is_empty() && key.contains(path.root) => Some(exists),
        Condition::NotExists(path) if path.steps.is_empty() && key.contains(path.root) => Some(!exists),
        Condition::Not(inner) => evaluate(inner).map(|holds| !holds),
        Condition::And(operands) => operands.iter().map(evaluate).try_fold(true, |all, it| Some(all & it?)),
        Condition::Or(operands) => operands.iter().map(evaluate).try_fold(false, |any, it| Some(any | it?)),
        _ => None,
    }
}
