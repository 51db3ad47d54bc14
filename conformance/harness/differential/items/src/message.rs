//! Compares error messages. When both services reject a call of an item program, `difference.rs` asks
//! [`EquivalentMessages::equal`] whether their messages mean the same.
//!
//! DynamoDB's messages differ by region and release (clause VALIDATION-002; AWS records 7.x in `corpus/records`). So
//! they are compared as [templates](template): without quoted parts, and with the validation errors that they list in
//! sorted order. The messages of one set in `corpus/exploration/messages.json` count as equal.

use std::sync::LazyLock;

use lookback_case_format::corpus::{CorpusError, Source};
use regex::Regex;
use serde::Deserialize;

/// The newest supported format version of `exploration/messages.json`.
const FILE_VERSION: u32 = 1;

/// Sets of messages with the same meaning.
#[derive(Debug, Default)]
pub struct EquivalentMessages {
    sets: Vec<Vec<Regex>>,
}

/// The content of `exploration/messages.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MessagesFile {
    sets: Vec<Set>,
}

/// One set of equivalent messages in `exploration/messages.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Set {
    #[expect(dead_code, reason = "for the reader of the file")]
    about: String,
    /// Regular expressions. All messages that match one of them are equivalent.
    texts: Vec<String>,
}

impl EquivalentMessages {
    /// Reads `exploration/messages.json` from the corpus at `source`; a missing file means no sets.
    ///
    /// # Errors
    /// The file is malformed.
    pub fn load(source: &Source) -> Result<Self, CorpusError> {
        let path = "exploration/messages.json";
        let Some(text) = source.file(path)? else {
            return Ok(Self::default());
        };
        let malformed = |reason: String| CorpusError::Malformed { path: source.display(path), reason };
        let file: MessagesFile =
            lookback_files::read(&text, FILE_VERSION).map_err(|error| malformed(error.to_string()))?;
        let mut sets = Vec::new();
        for set in file.sets {
            let texts: Result<Vec<Regex>, _> = set.texts.iter().map(|text| Regex::new(text)).collect();
            sets.push(texts.map_err(|error| malformed(error.to_string()))?);
        }
        Ok(Self { sets })
    }

    /// Whether two results of [`template`] are equivalent. The prefix "1 validation error detected" is ignored, because
    /// it varies by region (AWS record 11.1 in `corpus/records`).
    pub fn equal(&self, left: &str, right: &str) -> bool {
        let left = without_count(left);
        let right = without_count(right);
        if left == right {
            return true;
        }
        self.sets.iter().any(|set| is_in_set(set, left) && is_in_set(set, right))
    }
}

fn is_in_set(patterns: &[Regex], text: &str) -> bool {
    patterns.iter().any(|pattern| pattern.is_match(text))
}

/// Strips the prefix "1 validation error detected", in which [`template`] has replaced the digit by 0.
fn without_count(template: &str) -> &str {
    let rest = template.strip_prefix("0 validation error detected: ");
    rest.unwrap_or(template)
}

/// A message without its quoted names, values and numbers, and with its validation errors sorted. For example,
/// `Value 'b' exceeds 255` becomes `Value '_' exceeds 0`.
pub fn template(text: &str) -> String {
    let text = with_sorted_validation_errors(text);
    let Some(variable_parts) = &*VARIABLE_PARTS else {
        return text;
    };
    let masked = variable_parts.replace_all(&text, |part: &regex::Captures<'_>| mask(&part[0]));
    masked.into_owned()
}

/// Matches the parts of a message that depend on the request. [`mask`] tells them apart by their first character.
static VARIABLE_PARTS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let alternatives = [
        r"lb-[a-z0-9]+-[A-Za-z0-9!.-]+", // a table name that Lookback has generated
        r"'[^']*'",
        r#""[^"]*""#,
        r"\[[^\]]*\]",
        r"\{[^}]*\}",
        r"[#:][A-Za-z0-9_]+\b", // a placeholder in an expression, such as #name or :value
        r"\d+",
    ];
    Regex::new(&alternatives.join("|")).ok()
});

/// What a template has in place of one match of [`VARIABLE_PARTS`].
fn mask(part: &str) -> String {
    match part.chars().next() {
        // A generated table name, which begins with `lb-`. `${t}` is how case files refer to their table.
        Some('l') => "${t}".to_owned(),
        Some('\'' | '"') => "'_'".to_owned(),
        Some('[') => "[_]".to_owned(),
        Some('{') => "{_}".to_owned(),
        Some(sigil @ ('#' | ':')) => format!("{sigil}_"),
        // A number.
        _ => "0".to_owned(),
    }
}

/// Turns `2 validation errors detected: B; A` into `2 validation errors detected: A; B`. Any other message stays as it
/// is.
fn with_sorted_validation_errors(text: &str) -> String {
    let Some((count, list)) = text.split_once("detected: ") else {
        return text.to_owned();
    };
    let mut violations: Vec<&str> = list.split("; ").collect();
    violations.sort_unstable();
    format!("{count}detected: {}", violations.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_masks_quoted_parts() {
        let texts = [
            "Value provided in ExpressionAttributeValues unused in expressions: keys: {:v1, :v2}",
            "Invalid FilterExpression: Syntax error; token: \"x\", near: \"= x\"",
            "2 validation errors detected: Value 'b' at 'b' failed; Value 'a' at 'a' failed",
        ];
        insta::assert_snapshot!(texts.map(template).join("\n"), @r"
        Value provided in ExpressionAttributeValues unused in expressions: keys: {_}
        Invalid FilterExpression: Syntax error; token: '_', near: '_'
        0 validation errors detected: Value '_' at '_' failed; Value '_' at '_' failed
        ");
    }

    #[test]
    fn the_order_of_validation_errors_is_ignored() {
        let in_order = template("2 validation errors detected: A at 'x'; B at 'y'");
        assert_eq!(in_order, template("2 validation errors detected: B at 'y'; A at 'x'"));
    }

    #[test]
    fn the_prefix_of_a_single_validation_error_is_ignored() {
        let message = "Invalid UpdateExpression: The expression can not be empty;";
        let prefixed = template(&format!("1 validation error detected: {message}"));
        let bare = template(message);
        assert!(EquivalentMessages::default().equal(&prefixed, &bare));
        let two = template("2 validation errors detected: A; B");
        assert!(!EquivalentMessages::default().equal(&two, "A; B"));
    }

    #[test]
    fn messages_in_the_same_set_are_equivalent() {
        let set = |texts: &[&str]| texts.iter().map(|text| Regex::new(text).unwrap()).collect();
        let equivalent = EquivalentMessages { sets: vec![set(&["^Start", "^Begin"]), set(&["^End"])] };
        assert!(equivalent.equal("Start of it", "Begin it"));
        assert!(!equivalent.equal("Start of it", "End of it"));
        assert!(equivalent.equal("Other", "Other"));
    }
}
