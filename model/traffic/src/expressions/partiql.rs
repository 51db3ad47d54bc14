//! Valid PartiQL statements. Each form is in the Developer Guide, or in a check that AWS has verified on DynamoDB.
//!
//! The reference model has no PartiQL, so these are the only forms whose results it does not confirm.

mod selects;
mod writes;

use serde_json::{Map, Value, json};

use super::spelling::tokens;
use super::{Place, in_turn};

pub(super) fn places() -> Vec<Place> {
    [selects::place()].into_iter().chain(writes::places()).collect()
}

/// The ways to write one statement.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Spelling {
    Parameters,
    Literals,
    /// With literals, keywords in lower case, functions in upper case, quoted names, and a new line for the condition.
    Swapped,
}

const SPELLINGS: [Spelling; 3] = [Spelling::Parameters, Spelling::Literals, Spelling::Swapped];

impl Spelling {
    fn in_turn(turn: usize) -> Self {
        in_turn(&SPELLINGS, turn).unwrap_or(Self::Parameters)
    }

    /// The members `Statement` and `Parameters`. In `form`, `@` is the table, and each `?` takes the next of the
    /// [`typed`] `values`.
    fn members(self, form: &str, values: &[Value]) -> Value {
        let form = match self {
            Self::Swapped => swapped(form),
            _ => form.to_owned(),
        };
        let form = form.replace('@', "\"${t}\"");
        let (mut parts, mut parameters) = (form.split('?'), Vec::new());
        let mut text = parts.next().unwrap_or_default().to_owned();
        for (part, value) in parts.zip(values.iter().map(typed)) {
            match literal(&value).filter(|_| self != Self::Parameters) {
                Some(literal) => text += &literal,
                None => {
                    text.push('?');
                    parameters.push(value);
                }
            }
            text += part;
        }
        match parameters.is_empty() {
            true => json!({ "Statement": text }),
            false => json!({ "Statement": text, "Parameters": parameters }),
        }
    }
}

fn swapped(form: &str) -> String {
    let (mut text, mut tokens) = (String::new(), tokens(form).peekable());
    while let Some(token) = tokens.next() {
        let is_word = token.starts_with(char::is_alphabetic);
        let next = tokens.peek().and_then(|it| it.chars().next());
        let is_plain_name = !text.ends_with('.') && !matches!(next, Some('.' | '['));
        let is_quoted = ['\'', '"'].iter().any(|it| text.matches(*it).count() % 2 == 1);
        text += &match token {
            _ if !is_word || is_quoted => token.to_owned(),
            "true" | "false" | "null" => token.to_uppercase(),
            "WHERE" => "\nwhere".to_owned(),
            _ if token == token.to_uppercase() => token.to_lowercase(),
            _ if next == Some('(') => token.to_uppercase(),
            _ if is_plain_name => format!("\"{token}\""),
            _ => token.to_owned(),
        };
    }
    text
}

/// Plain JSON as DynamoDB JSON. An object whose only member is named like a type, such as `{"SS": ["a"]}`, is that
/// already.
fn typed(value: &Value) -> Value {
    let is_type = |name: &String| ["N", "B", "SS", "NS", "BS"].contains(&name.as_str());
    match value {
        Value::Null => json!({ "NULL": true }),
        Value::Bool(it) => json!({ "BOOL": it }),
        Value::Number(it) => json!({ "N": it.to_string() }),
        Value::String(it) => json!({ "S": it }),
        Value::Array(it) => json!({ "L": Vec::from_iter(it.iter().map(typed)) }),
        Value::Object(it) if it.len() == 1 && it.keys().all(is_type) => value.clone(),
        Value::Object(_) => json!({ "M": typed_members(value) }),
    }
}

/// A plain JSON object as an item.
fn typed_members(object: &Value) -> Value {
    let members = object.as_object().into_iter().flatten();
    Map::from_iter(members.map(|(name, it)| (name.clone(), typed(it)))).into()
}

/// A value of DynamoDB JSON as PartiQL writes it. `None` if it holds a binary, which has no literal.
fn literal(value: &Value) -> Option<String> {
    let quoted = |text: &str| format!("'{}'", text.replace('\'', "''"));
    let joined = |parts: Option<Vec<String>>| Some(parts?.join(", "));
    let (descriptor, content) = value.as_object()?.iter().next()?;
    Some(match (descriptor.as_str(), content) {
        ("NULL", _) => "NULL".to_owned(),
        ("BOOL", _) => content.to_string(),
        ("N", Value::String(digits)) => digits.clone(),
        ("S", Value::String(text)) => quoted(text),
        ("L", Value::Array(it)) => format!("[{}]", joined(it.iter().map(literal).collect())?),
        ("M", Value::Object(it)) => {
            let members = it.iter();
            let members = members.map(|(name, it)| Some(format!("{}: {}", quoted(name), literal(it)?)));
            format!("{{{}}}", joined(members.collect())?)
        }
        ("SS" | "NS", Value::Array(it)) => {
            let of_element = descriptor.get(..1)?;
            let elements = it.iter().map(|it| literal(&json!({ of_element: it })));
            format!("<<{}>>", joined(elements.collect())?)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_names_get_quotes() {
        assert_eq!(swapped("a = true OR a = NULL"), "\"a\" = TRUE or \"a\" = null");
        assert_eq!(swapped("FROM @.\"by-key\""), "from @.\"by-key\"");
    }

    #[test]
    fn a_statement_has_three_spellings() {
        let form = "UPDATE @ SET doc.a = ?, tags = set_add(tags, ?) WHERE pk = 'Key A' AND b = ?";
        let values = [json!(["it's", { "n": null }]), json!({ "NS": ["1"] }), json!({ "B": "AQ==" })];
        let [parameters, literals, swapped] = SPELLINGS.map(|it| it.members(form, &values));
        assert_eq!(parameters["Statement"], form.replace('@', "\"${t}\""));
        assert_eq!(parameters["Parameters"][1], values[1]);
        assert_eq!(
            literals["Statement"],
            "UPDATE \"${t}\" SET doc.a = ['it''s', {'n': NULL}], tags = set_add(tags, <<1>>) WHERE pk = 'Key A' AND b = ?"
        );
        assert_eq!(literals["Parameters"], json!([values[2]]));
        assert_eq!(
            swapped["Statement"],
            "update \"${t}\" set doc.a = ['it''s', {'n': NULL}], \"tags\" = SET_ADD(\"tags\", <<1>>) \nwhere \"pk\" = 'Key A' and \"b\" = ?"
        );
    }
}
