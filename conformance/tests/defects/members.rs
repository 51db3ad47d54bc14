//! Finds and edits the members of requests and responses, by their shapes in the API model.

use lookback_protocol::shape::{self, Api, Kind, Member, Shape};
use serde_json::{Map, Value, json};

/// By how much an altered time is wrong: more than any lag or tolerance.
const TIME_SHIFT_S: f64 = 86_400.0;

/// The list in the body of a cancelled transaction. The API model here has no shapes of errors.
const REASONS: &str = "CancellationReasons";

pub fn api() -> &'static Api {
    shape::api().unwrap()
}

/// A member that a body has.
pub struct Found<'f> {
    /// The names from the top of the body, without the indices of lists and the keys of maps.
    pub path: &'f str,
    /// `None` in the body of an error.
    pub declared: Option<&'static Member>,
    pub value: &'f mut Value,
}

/// Gets each member of a body, and returns whether it stays.
pub type Visitor<'v> = dyn FnMut(Found<'_>) -> bool + 'v;

fn joined(outer: &str, name: &str) -> String {
    if outer.is_empty() {
        return name.to_owned();
    }
    format!("{outer}/{name}")
}

pub fn visit_request(operation: &str, body: &mut Value, visitor: &mut Visitor<'_>) {
    if let Some(shapes) = api().operations.get(operation) {
        visit(body, &shapes.input, "", visitor);
    }
}

pub fn visit_response(operation: &str, body: &mut Value, visitor: &mut Visitor<'_>) {
    if body.get("__type").is_some() {
        visit_error(body, "", visitor);
    } else if let Some(output) = output_of(operation) {
        visit(body, output, "", visitor);
    }
}

fn output_of(operation: &str) -> Option<&'static Shape> {
    api().operations.get(operation)?.output.as_deref()
}

fn visit(value: &mut Value, shape: &'static Shape, outer: &str, visitor: &mut Visitor<'_>) {
    match (&shape.kind, value) {
        (Kind::Structure(members), Value::Object(fields)) => fields.retain(|name, value| {
            let Some(member) = members.iter().find(|it| it.name == *name) else {
                return true;
            };
            let path = joined(outer, name);
            visit(value, &member.shape, &path, visitor);
            visitor(Found { path: &path, declared: Some(member), value })
        }),
        (Kind::List { element, .. }, Value::Array(elements)) => {
            for inner in elements {
                visit(inner, element, outer, visitor);
            }
        }
        (Kind::Map { value: element, .. }, Value::Object(entries)) => {
            for inner in entries.values_mut() {
                visit(inner, element, outer, visitor);
            }
        }
        _ => {}
    }
}

fn visit_error(body: &mut Value, outer: &str, visitor: &mut Visitor<'_>) {
    let Some(fields) = body.as_object_mut() else {
        return;
    };
    fields.retain(|name, value| {
        if let (REASONS, Value::Array(reasons)) = (name.as_str(), &mut *value) {
            for reason in reasons {
                visit_error(reason, REASONS, visitor);
            }
        }
        visitor(Found { path: &joined(outer, name), declared: None, value })
    });
}

/// Follows a path through a successful response, and returns the shape at its end with a JSON pointer to it.
fn follow(operation: &str, path: &str) -> Option<(&'static Shape, String)> {
    let mut shape = output_of(operation)?;
    let mut pointer = String::new();
    for name in path.split('/') {
        while let Kind::List { element, .. } | Kind::Map { value: element, .. } = &shape.kind {
            shape = element;
            pointer += "/0";
        }
        let Kind::Structure(members) = &shape.kind else {
            return None;
        };
        shape = &members.iter().find(|it| it.name == name)?.shape;
        pointer += &format!("/{name}");
    }
    Some((shape, pointer))
}

/// `None` for a member of an error.
pub fn shape_in_response(operation: &str, path: &str) -> Option<&'static Shape> {
    follow(operation, path).map(|(shape, _)| shape)
}

/// A JSON pointer to the member, through the first element of each list.
pub fn pointer_in_response(operation: &str, path: &str) -> String {
    follow(operation, path).map_or_else(|| format!("/{path}"), |(_, pointer)| pointer)
}

/// Whether a value says no more than its absence.
pub fn is_empty(value: &Value) -> bool {
    *value == false || value.as_array().is_some_and(Vec::is_empty) || value.as_object().is_some_and(Map::is_empty)
}

impl Found<'_> {
    fn kind(&self) -> Option<&'static Kind> {
        self.declared.map(|it| &it.shape.kind)
    }

    /// Whether [`Self::alter`] changes the member.
    pub fn can_be_altered(&self) -> bool {
        self.value.is_boolean() || !is_empty(self.value)
    }

    /// Gives the member another value of its type. A list or a map loses its last entry.
    pub fn alter(&mut self) {
        let kind = self.kind();
        match &mut *self.value {
            Value::Bool(flag) => *flag = !*flag,
            Value::String(text) => *text = other_text(text, kind),
            Value::Array(elements) => drop(elements.pop()),
            Value::Object(entries) => {
                if let Some(last) = entries.keys().next_back().cloned() {
                    entries.remove(&last);
                }
            }
            number => {
                *number = match (kind, number.as_i64()) {
                    (Some(Kind::Timestamp), _) => json!(number.as_f64().unwrap() + TIME_SHIFT_S),
                    (_, Some(integer)) => json!(integer + 1),
                    (_, None) => json!(number.as_f64().unwrap() + 1.0),
                };
            }
        }
    }

    /// What a service takes for a required member that it does not read. `None` if it does without the member.
    pub fn constant(&self) -> Option<Value> {
        let member = self.declared.filter(|it| it.required)?;
        match &member.shape.kind {
            Kind::Boolean => Some(json!(true)),
            Kind::Integer(_) | Kind::Long(_) => Some(json!(1)),
            Kind::String { values, .. } => Some(json!(values.first().map_or("constant", String::as_str))),
            _ => None,
        }
    }
}

/// The next value of an enumeration, or else a longer text.
fn other_text(text: &str, kind: Option<&Kind>) -> String {
    if let Some(Kind::String { values, .. }) = kind
        && values.len() > 1
        && let Some(position) = values.iter().position(|it| it == text)
    {
        return values[(position + 1) % values.len()].clone();
    }
    format!("{text}x")
}
