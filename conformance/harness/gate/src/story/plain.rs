//! Items, requests and times as people write them.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde_json::Value;

/// A longer string in an item is cut, and gets its size.
const STRING_CHARS_MAX: usize = 60;
/// The fields of a request that say what it is about. They need no name, and neither do `Key` and `Item`.
pub const SUBJECTS: &str =
    "TableName TableArn SourceTableName SourceTableArn ResourceArn BackupArn ExportArn ImportArn";
/// What every table has. They come last, where a long line loses them first.
const DEFINITION: &str = "KeySchema AttributeDefinitions BillingMode ProvisionedThroughput";
/// The parts of batches and transactions.
const ACTIONS: &str = "PutRequest DeleteRequest Get Put Update Delete ConditionCheck";

/// An ARN of a table or of its part, and the start of a name that a run has made up.
static NAMES: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let prefix = r"lb-[0-9a-z]{6,}(?:-c?-?\d+)+-";
    let arn = format!(
        r#"(?:backup |export )?arn:aws:dynamodb:[\w-]*:\d*:table/(?:{prefix})?([\w.-]+)(?:/(backup|export|import)/[\w-]+)?"#
    );
    Regex::new(&format!(r"{arn}|{prefix}|\$\{{(\w+)(\.arn)?\}}")).ok()
});

pub fn cut(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text.to_owned(),
    }
}

/// Such as `00:05:10` or `35d 00:05:10`.
pub fn time(at_s: u64) -> String {
    let (hours, minutes, seconds) = (at_s / 3600 % 24, at_s / 60 % 60, at_s % 60);
    match at_s / 86_400 {
        0 => format!("{hours:02}:{minutes:02}:{seconds:02}"),
        days => format!("{days}d {hours:02}:{minutes:02}:{seconds:02}"),
    }
}

/// A text with short names for tables and their ARNs.
pub fn names(text: &str) -> String {
    let short = |found: &Captures<'_>| match [1, 2, 3, 4].map(|it| Some(found.get(it)?.as_str())) {
        [Some(table), Some(part), ..] => format!("<{part} of {table}>"),
        [Some(table), ..] | [.., Some(table), Some(_)] => format!("<ARN of {table}>"),
        [.., name, _] => name.unwrap_or_default().to_owned(),
    };
    let replaced = NAMES.as_ref().map(|it| it.replace_all(text, short));
    replaced.map_or_else(|| text.to_owned(), Into::into)
}

/// Whether two texts have different backups or jobs that would get the same short name.
pub(super) fn has_namesakes(texts: [&str; 2]) -> bool {
    let [first, second] = texts.map(|text| {
        let found = NAMES.iter().flat_map(|it| it.captures_iter(text));
        let arns = found.filter_map(|it| it.get(2).and(it.get(0)).map(|it| it.as_str()));
        Vec::from_iter(arns.map(|it| (names(it), it.rsplit('/').next())))
    });
    (first.iter()).any(|a| second.iter().any(|b| a.0 == b.0 && a.1 != b.1))
}

fn position(list: &str, name: &str) -> Option<usize> {
    list.split(' ').position(|it| it == name)
}

/// Characters beyond ASCII are escaped, because different strings may look alike.
fn string(text: &str) -> String {
    let start = String::from_iter(text.chars().take(STRING_CHARS_MAX));
    let shown = start.escape_default().to_string().replace("\\'", "'");
    match text.len() {
        bytes if bytes == start.len() => format!("\"{shown}\""),
        bytes => format!("\"{}\" ({bytes} bytes)", cut(&shown, STRING_CHARS_MAX / 3)),
    }
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    Vec::from_iter(parts).join(", ")
}

/// A well-formed attribute value without its type, or the content of a pattern. A malformed one has to be seen as it is.
fn untyped(kind: &str, content: &Value) -> Option<String> {
    Some(match (kind, content) {
        ("S", Value::String(text)) => string(text),
        ("B", Value::String(text)) => format!("base64({})", string(text)),
        ("N", Value::String(text)) if text.parse::<f64>().is_ok_and(f64::is_finite) => text.clone(),
        ("BOOL", Value::Bool(it)) => it.to_string(),
        ("NULL", Value::Bool(true)) => "null".to_owned(),
        ("SS" | "NS" | "BS", Value::Array(all)) if !all.is_empty() => {
            let members = all.iter().map(|it| untyped(kind.get(..1)?, it));
            format!("set({})", members.collect::<Option<Vec<_>>>()?.join(", "))
        }
        ("L", Value::Array(_)) | ("M", Value::Object(_)) => value(content),
        ("$item" | "$unordered", _) => value(content),
        _ if position(ACTIONS, kind).is_some() && content.is_object() => {
            format!("{kind}({})", request(content, true, &|_| None))
        }
        _ => return None,
    })
}

pub fn value(json: &Value) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "_-#:$".contains(it);
    let field = |(name, it): (&String, _)| match !name.is_empty() && name.chars().all(is_plain) {
        true => format!("{name}: {}", value(it)),
        false => format!("{}: {}", string(&names(name)), value(it)),
    };
    match json {
        Value::Array(all) => format!("[{}]", joined(all.iter().map(value))),
        Value::Object(fields) => {
            let only = fields.iter().next().filter(|_| fields.len() == 1);
            let untyped = only.and_then(|(kind, it)| untyped(kind, it));
            untyped.unwrap_or_else(|| format!("{{{}}}", joined(fields.iter().map(field))))
        }
        other => other.to_string(),
    }
}

/// A text with short [`names`], and each piece of JSON in it as a [`value`].
pub fn text(mut rest: &str) -> String {
    let mut plain = String::new();
    while let Some((before, json)) = rest
        .find(['{', '['])
        .and_then(|it| rest.split_at_checked(it))
    {
        let mut values = serde_json::Deserializer::from_str(json).into_iter::<Value>();
        let (shown, length) = match values.next() {
            Some(Ok(it)) => (value(&it), values.byte_offset()),
            _ => (json.chars().take(1).collect(), 1),
        };
        plain.extend([before, &shown]);
        rest = json.get(length..).unwrap_or_default();
    }
    names(&(plain + rest))
}

/// The input of a request. A table's definition is shown only `in_full`. `at_s` tells a timestamp as the seconds since the start.
pub fn request(input: &Value, in_full: bool, at_s: &dyn Fn(f64) -> Option<u64>) -> String {
    let Some(fields) = input.as_object() else {
        return value(input);
    };
    let is_definition = |name: &str| position(DEFINITION, name).is_some();
    let subject = |name: &str| position(SUBJECTS, name).or(position("Key Item", name).map(|_| 99));
    let mut fields = Vec::from_iter(fields);
    fields.retain(|it| in_full || input.get("KeySchema").is_none() || !is_definition(it.0));
    fields.sort_by_key(|(name, _)| (is_definition(name), name.starts_with("ExpressionAttribute")));
    fields.sort_by_key(|(name, _)| subject(name).unwrap_or(usize::MAX));
    let parts = fields.into_iter().map(|(name, content)| {
        let is_nameless = subject(name).is_some() || name.ends_with("Items");
        let seconds = content.as_f64().filter(|_| name.contains("Time"));
        match content {
            Value::String(text) if is_nameless && !text.is_empty() => text.clone(),
            Value::Object(_) | Value::Array(_) if is_nameless => value(content),
            Value::Object(it) if name.ends_with("Specification") && !it.is_empty() => {
                request(content, true, at_s)
            }
            _ if let Some(it) = seconds.and_then(at_s) => format!("{name}={}", time(it)),
            _ => format!("{name}={}", value(content)),
        }
    });
    names(&Vec::from_iter(parts).join(" "))
}

/// The same for the text of a request, which may be truncated.
pub fn request_text(input: &str) -> String {
    let parsed = input.parse().map(|it| request(&it, true, &|_| None));
    parsed.unwrap_or_else(|_| text(input))
}
