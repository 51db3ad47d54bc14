//! The variables of a test case: substitutes `${name}` in any string, and computes the values of `let` steps.
//!
//! - [`text`]: splits a string into literal text and names;
//! - [`compute`]: `$add`, `$replace`, `$last`, `$first`; [`records`]: `$apply`, `$compose`.
//!
//! Names are also replaced in the names of fields. A `${` without an end is ordinary text, and a string that consists
//! of one `${name}` takes the type of its value. On a real clock, `${now}` is the time of this machine, corrected by a
//! `Date` header that is more than a second off.

pub mod compute;
pub mod records;
mod substitution;
pub mod text;

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lookback_files::limits::{CASE_DATA, CASE_VALUE, Exceeded};
use lookback_findings::json::{anywhere, repetition};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use substitution::{Substitution, size_bytes};
use text::{Piece, pieces};

const UNIQUE: &str = "unique:";

/// Why a substitution or a computation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BindError {
    /// The name is not bound.
    #[error("nothing has bound ${{{0}}}")]
    Unknown(String),
    /// A function of a `let` got an invalid argument.
    #[error("{0}")]
    Compute(String),
    /// A value would be too large or too deep.
    #[error(transparent)]
    Limit(#[from] Exceeded),
}

/// The variables of a case.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Bindings {
    values: BTreeMap<String, Value>,
}

impl Bindings {
    pub fn new() -> Self {
        Self::default()
    }

    /// Binds a name, replacing any earlier value.
    pub fn set(&mut self, name: impl Into<String>, value: impl Into<Value>) {
        self.values.insert(name.into(), value.into());
    }

    /// Refuses variables that have grown too large together.
    pub fn check_size(&self) -> Result<(), Exceeded> {
        CASE_DATA.check(self.values.values().map(size_bytes).sum())
    }

    pub fn values(&self) -> &BTreeMap<String, Value> {
        &self.values
    }

    pub fn take(&mut self, name: &str) -> Option<Value> {
        self.values.remove(name)
    }

    /// Makes the value of `${unique:NAME}` begin with this prefix.
    pub fn make_names_unique(&mut self, prefix: &str) {
        self.set(UNIQUE, prefix);
    }

    /// The value of a name. Three forms need no binding: `repeat:TEXT:COUNT` repeats the text, `base64:TEXT` encodes
    /// it, and `unique:NAME` or `unique:NAME:NUMBER` is a name that no other case uses.
    pub fn get(&self, name: &str) -> Option<Value> {
        if let Some(unique) = name.strip_prefix(UNIQUE) {
            // A case that an earlier release has suspended (`--resume`) has no prefix, and keeps the plain name.
            return Some(match self.values.get(UNIQUE).and_then(Value::as_str) {
                Some(prefix) => format!("{prefix}-{}", unique.replace(':', "-")).into(),
                None => unique.split(':').next().into(),
            });
        }
        if let Some((text, count)) = repetition(name) {
            CASE_VALUE.check(count.saturating_mul(text.len())).ok()?;
            return Some(Value::String(text.repeat(count)));
        }
        if let Some(text) = name.strip_prefix("base64:") {
            return Some(Value::String(STANDARD.encode(text)));
        }
        self.values.get(name).cloned()
    }

    /// Substitutes every `${name}`. A text that is exactly one `${name}` becomes the bound value, with its own type.
    pub fn text(&self, text: &str) -> Result<Value, BindError> {
        Substitution::new(self).text(text)
    }

    /// Like [`Bindings::text`], but formats a result that is not a string as JSON text.
    pub fn string(&self, text: &str) -> Result<String, BindError> {
        Substitution::new(self).string(text)
    }

    /// Substitutes names in every string of a value, including object keys.
    pub fn value(&self, value: &Value) -> Result<Value, BindError> {
        Substitution::new(self).value(value)
    }
}

/// Replaces each `${unique:NAME}` in a text with `NAME`.
pub fn without_unique_names(text: &str) -> String {
    let mut parts = text.split("${unique:");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |bare, part| {
        let (unique, rest) = part.split_once('}').unwrap_or((part, ""));
        bare + unique.split(':').next().unwrap_or_default() + rest
    })
}

/// Whether a value mentions `${name}`.
pub fn mentions(value: &Value, name: &str) -> bool {
    let in_text = |text: &str| text.contains('$') && pieces(text).contains(&Piece::Name(name));
    anywhere(value, &|it| match it {
        Value::Object(fields) => fields.keys().any(|key| in_text(key)),
        other => other.as_str().is_some_and(in_text),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{BindError, Bindings, mentions};

    fn bindings() -> Bindings {
        let mut bindings = Bindings::new();
        bindings.set("music", "lb-1-music");
        bindings.set("created", 1_700_000_000.5);
        bindings.set("music.arn", "arn:aws:dynamodb:us-east-1:1:table/lb-1-music");
        bindings
    }

    #[test]
    fn a_lone_placeholder_keeps_its_type_and_any_other_becomes_text() {
        let backup = "arn:aws:dynamodb:us-east-1:1:table/lb-1-music/backup/x";
        for (text, value) in [
            ("${created}", json!(1_700_000_000.5)),
            ("at ${created}!", json!("at 1700000000.5!")),
            ("${music.arn}/backup/x", json!(backup)),
            ("a${repeat:xy:3}", json!("axyxyxy")),
            ("${repeat:::2}", json!("::")),
            ("${base64:hi}", json!("aGk=")),
        ] {
            assert_eq!(bindings().text(text), Ok(value));
        }
    }

    #[test]
    fn a_unique_name_has_the_prefix_of_its_case_or_else_is_bare() {
        let (text, mut bindings) = ("${unique:a} ${unique:a:2}", bindings());
        assert_eq!(bindings.text(text).unwrap(), "a a");
        assert_eq!(super::without_unique_names(text), "a a");
        bindings.make_names_unique("lb-1");
        assert_eq!(bindings.text(text).unwrap(), "lb-1-a lb-1-a-2");
    }

    #[test]
    fn placeholders_in_object_keys_are_substituted() {
        let value = json!({ "RequestItems": { "${music}": [] } });
        assert_eq!(bindings().value(&value).unwrap(), json!({ "RequestItems": { "lb-1-music": [] } }));
    }

    #[test]
    fn repeat_placeholder_rejects_a_length_that_overflows() {
        let placeholder = format!("${{repeat:xy:{}}}", usize::MAX / 2 + 1);
        bindings().text(&placeholder).unwrap_err();
    }

    #[test]
    fn values_that_grow_with_each_step_end_at_a_limit() {
        use lookback_files::limits::{CASE_VALUE, Exceeded, NESTING};

        for (next, limit) in [
            (json!("${a}${a}"), CASE_VALUE),
            (json!({ "x": "${a}", "y": "${a}" }), CASE_VALUE),
            (json!({ "$replace": ["${a}", "x", "${a}"] }), CASE_VALUE),
            (json!(["${a}"]), NESTING),
        ] {
            let mut bindings = Bindings::new();
            bindings.set("a", "x".repeat(100_000));
            let error = loop {
                match super::compute::value(&bindings, &next) {
                    Ok(value) => bindings.set("a", value),
                    Err(error) => break error,
                }
            };
            assert_eq!(error, Exceeded::Limit(limit).into(), "{next}");
        }
    }

    #[test]
    fn an_unknown_name_is_an_error() {
        assert_eq!(bindings().text("${unbound}"), Err(BindError::Unknown("unbound".to_owned())));
    }

    #[test]
    fn a_nested_mention_is_found() {
        assert!(mentions(&json!({ "a": [{ "b": "x${now}" }] }), "now"));
        assert!(!mentions(&json!({ "a": "now" }), "now"));
    }
}
