//! Shortens items, requests and times to the *plain* form in which a [failure report](super) shows them. That is how a
//! person would write them:
//!
//! | raw | plain |
//! | --- | --- |
//! | `{"pk":{"S":"a"},"n":{"N":"1"}}` | `{n: 1, pk: "a"}` |
//! | `lb-my6ll22c0q-12-music`, a table name with the prefix of its run | `music` |
//! | `arn:aws:dynamodb:us-east-1:1:table/music/backup/01-a` | `<backup of music>` |
//! | `${t.arn}`, a variable of a case | `<ARN of t>` |

use std::sync::LazyLock;

use lookback_files::grouped;
use regex::{Captures, Regex};
use serde_json::{Map, Value};

use super::truncated::Truncated;

/// A string of at most this many characters is shown whole.
const STRING_CHARS_MAX: usize = 60;
/// Of a longer string, this many characters are shown, followed by its size.
const CUT_STRING_CHARS: usize = 20;
/// The same limit for the name of a field, and for a text of a request that is neither an item's nor an expression.
const FIELD_CHARS_MAX: usize = 200;
/// DynamoDB keeps 38 digits, so a longer number than this consists largely of zeros.
const NUMBER_CHARS_MAX: usize = 50;

/// In a [`value`], an object with only this field stands for a [`moment`].
pub const MOMENT: &str = "$moment";

/// The fields of a request that name the table or job that it is about.
pub const SUBJECT_FIELDS: [&str; 8] = [
    "TableName",
    "TableArn",
    "SourceTableName",
    "SourceTableArn",
    "ResourceArn",
    "BackupArn",
    "ExportArn",
    "ImportArn",
];
/// The fields that every table's definition has. They rarely matter to a failure.
const KEY_FIELDS: [&str; 2] = ["KeySchema", "AttributeDefinitions"];
const BILLING_FIELDS: [&str; 2] = ["BillingMode", "ProvisionedThroughput"];
const IMPORT_PARTS: [&str; 2] = ["TableCreationParameters", "S3BucketSource"];
/// The kinds of entry in a batch or a transaction.
const ACTIONS: [&str; 7] = ["PutRequest", "DeleteRequest", "Get", "Put", "Update", "Delete", "ConditionCheck"];

/// Matches what [`names`] shortens: an ARN, the prefix that a run gives its tables, or a variable of a case.
static LONG_NAME: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let run_prefix = r"lb-[0-9a-z]{6,}(?:-c?-?\d+)+-";
    // The short name says what kind of job it is, so a word before the ARN that says the same is replaced too.
    let leading_word = "(?:backup |export )?";
    let table = format!(r"arn:aws:dynamodb:[\w-]*:\d*:table/(?:{run_prefix})?(?<table>[\w.-]+)");
    // A service may put a whole ARN where the name of the table belongs.
    let outer = r"(?<outer>arn:aws:dynamodb:[\w-]*:\d*:table/)?";
    let job = r"(?:/(?<job>backup|export|import)/[\w-]+)?";
    let variable = r"\$\{(?<variable>\w+)(?<arn_suffix>\.arn)?\}";
    Regex::new(&format!("{leading_word}{outer}{table}{job}|{run_prefix}|{variable}")).ok()
});

/// The text, cut after `chars_max` characters.
pub fn cut(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text.to_owned(),
    }
}

/// The time since the start, such as `00:05:10` or `35d 00:05:10`.
pub fn time(at_s: u64) -> String {
    let days = at_s / 86_400;
    let hours = at_s / 3600 % 24;
    let minutes = at_s / 60 % 60;
    let seconds = at_s % 60;
    if days == 0 {
        format!("{hours:02}:{minutes:02}:{seconds:02}")
    } else {
        format!("{days}d {hours:02}:{minutes:02}:{seconds:02}")
    }
}

/// A time of the service in a failure report: the [`time`] since the start, or as in `100 days before the start`.
pub fn moment(since_start_s: i64) -> String {
    let length_s = since_start_s.unsigned_abs();
    match (since_start_s < 0, length_s) {
        (false, _) => time(length_s),
        (true, 172_800..) => format!("{} days before the start", (length_s + 43_200) / 86_400),
        (true, _) => format!("{} before the start", time(length_s)),
    }
}

/// The text with short names for tables, ARNs and variables.
pub fn names(text: &str) -> String {
    match LONG_NAME.as_ref() {
        Some(pattern) => pattern.replace_all(text, short_name).into_owned(),
        None => text.to_owned(),
    }
}

/// The replacement for one match of [`LONG_NAME`].
fn short_name(found: &Captures<'_>) -> String {
    let group = |name: &str| found.name(name).map(|it| it.as_str());
    if let Some(table) = group("table") {
        let kind = group("job").unwrap_or("ARN");
        let outer = group("outer").unwrap_or_default();
        return format!("{outer}<{kind} of {table}>");
    }
    match group("variable") {
        Some(variable) if group("arn_suffix").is_some() => format!("<ARN of {variable}>"),
        Some(variable) => variable.to_owned(),
        // The match is the prefix of a run, which is dropped.
        None => String::new(),
    }
}

/// Like [`text`], but backups, exports and imports keep their ids, as in `<backup 01-a of music>`.
pub fn text_with_ids(raw: &str) -> String {
    let Some(pattern) = LONG_NAME.as_ref() else {
        return text(raw);
    };
    let with_id = |found: &Captures<'_>| {
        let group = |name: &str| found.name(name).map(|it| it.as_str());
        let whole_match = found.get(0).map_or("", |it| it.as_str());
        match (group("job"), group("table"), whole_match.rsplit_once('/')) {
            (Some(job), Some(table), Some((_, id))) => format!("<{job} {id} of {table}>"),
            _ => whole_match.to_owned(),
        }
    };
    text(&pattern.replace_all(raw, with_id))
}

/// Like [`text`], with ids if the short names would make two jobs of the text look like one.
pub fn unambiguous_text(raw: &str) -> String {
    match confuses_arns(raw, raw) {
        true => text_with_ids(raw),
        false => text(raw),
    }
}

/// The ARN of a backup, an export or an import.
struct JobArn<'t> {
    short_name: String,
    /// The part after the last slash.
    id: &'t str,
}

fn job_arns(text: &str) -> Vec<JobArn<'_>> {
    let Some(pattern) = LONG_NAME.as_ref() else {
        return Vec::new();
    };
    let mut arns = Vec::new();
    for found in pattern.captures_iter(text) {
        if found.name("job").is_some()
            && let Some(whole_match) = found.get(0)
            && let Some((_, id)) = whole_match.as_str().rsplit_once('/')
        {
            arns.push(JobArn { short_name: short_name(&found), id });
        }
    }
    arns
}

/// Whether the two texts mention different backups, exports or imports to which [`names`] would give the same short
/// name.
pub(super) fn confuses_arns(first_text: &str, second_text: &str) -> bool {
    let second_arns = job_arns(second_text);
    for first in job_arns(first_text) {
        for second in &second_arns {
            if first.short_name == second.short_name && first.id != second.id {
                return true;
            }
        }
    }
    false
}

/// A string in quotes. Characters beyond ASCII are escaped, because different strings could otherwise look alike.
fn quoted(text: &str) -> String {
    let start: String = text.chars().take(STRING_CHARS_MAX).collect();
    // `escape_default` also escapes apostrophes, which is needless between double quotes.
    let escaped = start.escape_default().to_string().replace("\\'", "'");
    if start.len() == text.len() {
        return format!("\"{escaped}\"");
    }
    format!("\"{}\" ({} bytes)", cut(&escaped, CUT_STRING_CHARS), grouped(text.len()))
}

/// A number as it is written, or with an exponent if that saves it a long row of zeros.
fn number(text: &str) -> String {
    if text.len() <= NUMBER_CHARS_MAX || text.contains(['e', 'E']) {
        return text.to_owned();
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let unsigned = text.trim_start_matches(['+', '-']);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let digits = format!("{whole}{fraction}");
    let from_first = digits.trim_start_matches('0');
    let exponent = from_first.len().cast_signed() - fraction.len().cast_signed() - 1;
    match from_first.trim_end_matches('0').split_at_checked(1) {
        Some((first, "")) => format!("{sign}{first}E{exponent}"),
        Some((first, others)) => format!("{sign}{first}.{others}E{exponent}"),
        None => text.to_owned(),
    }
}

/// A short binary value in base64, or the size of a long one.
fn binary(base64: &str) -> String {
    if base64.len() <= STRING_CHARS_MAX {
        return format!("base64({})", quoted(base64));
    }
    // Each character but the padding encodes six bits.
    let size = base64.trim_end_matches('=').len() * 6 / 8;
    format!("binary({} bytes)", grouped(size))
}

/// The plain form of any JSON value. Attribute values lose their types: `{"N":"1"}` becomes `1`.
pub fn value(json: &Value) -> String {
    match json {
        Value::Array(elements) => {
            let elements: Vec<String> = elements.iter().map(value).collect();
            format!("[{}]", elements.join(", "))
        }
        Value::Object(fields) => object(fields),
        // Not the attribute value NULL.
        Value::Null => "JSON null".to_owned(),
        scalar => scalar.to_string(),
    }
}

fn object(fields: &Map<String, Value>) -> String {
    if fields.len() == 1
        && let Some((tag, content)) = fields.iter().next()
        && let Some(shown) = tagged_value(tag, content)
    {
        return shown;
    }
    let fields: Vec<String> =
        fields.iter().map(|(name, content)| format!("{}: {}", field_name(name), value(content))).collect();
    format!("{{{}}}", fields.join(", "))
}

/// The name of a field, in quotes only if it has unusual characters.
fn field_name(name: &str) -> String {
    let is_usual = |it: char| it.is_ascii_alphanumeric() || "_-#:$".contains(it);
    if (1..=FIELD_CHARS_MAX).contains(&name.len()) && name.chars().all(is_usual) {
        name.to_owned()
    } else {
        quoted(&names(name))
    }
}

/// The plain form of `{tag: content}`, where the tag is the type of an attribute value, an operator of a case's
/// pattern, or one of the [`ACTIONS`]. `None` for any other tag, and for a malformed value, which the reader has to see
/// as it is.
fn tagged_value(tag: &str, content: &Value) -> Option<String> {
    let shown = match (tag, content) {
        ("S", Value::String(text)) => quoted(text),
        ("B", Value::String(text)) => binary(text),
        ("N", Value::String(text)) if text.parse::<f64>().is_ok_and(f64::is_finite) => number(text),
        ("BOOL", Value::Bool(truth)) => truth.to_string(),
        ("NULL", Value::Bool(true)) => "null".to_owned(),
        ("SS", Value::Array(members)) => set("S", members)?,
        ("NS", Value::Array(members)) => set("N", members)?,
        ("BS", Value::Array(members)) => set("B", members)?,
        ("L", Value::Array(_)) | ("M", Value::Object(_)) | ("$item" | "$unordered", _) => value(content),
        (MOMENT, Value::Number(since_start_s)) => moment(since_start_s.as_i64()?),
        (operator, _) if operator.starts_with('$') => pattern(operator, content)?,
        (action, Value::Object(_)) if ACTIONS.contains(&action) => {
            format!("{action}({})", whole_request(content))
        }
        _ => return None,
    };
    Some(shown)
}

/// What an operator of a case's pattern demands, in words.
fn pattern(operator: &str, argument: &Value) -> Option<String> {
    let each = |list: &[Value]| Vec::from_iter(list.iter().map(value));
    Some(match (operator, argument) {
        ("$any", Value::Bool(_)) => "anything".to_owned(),
        ("$type", Value::String(kind)) => format!("any {kind}"),
        ("$regex", Value::String(regex)) => matching(regex),
        ("$one_of", Value::Array(list)) => each(list).join(" or "),
        ("$all", Value::Array(list)) => {
            let mut demands = each(list);
            demands.dedup();
            demands.join(" and ")
        }
        ("$not", _) => negation(argument),
        ("$exactly", _) => format!("exactly {}", value(argument)),
        ("$members", _) => format!("exactly the fields {}", value(argument)),
        ("$contains", Value::Array(list)) => format!("a list with {}", each(list).join(" and ")),
        ("$lacks", _) => format!("a list without {}", value(argument)),
        ("$length", _) => format!("a length of {argument}"),
        ("$at_least", _) => format!("at least {}", value(argument)),
        ("$at_most", _) => format!("at most {}", value(argument)),
        ("$near", Value::Array(parts)) => each(parts).join(" give or take "),
        _ => return None,
    })
}

/// What a regular expression demands, in words.
pub fn matching(regex: &str) -> String {
    match regex {
        "." | ".+" => "any text".to_owned(),
        _ => format!("a text that matches `{regex}`"),
    }
}

/// What fails to match a pattern, in words, and without a double negative.
fn negation(pattern: &Value) -> String {
    let only_field = pattern.as_object().filter(|it| it.len() == 1);
    match only_field.and_then(|it| it.iter().next()) {
        Some((operator, _)) if operator == "$any" => "nothing".to_owned(),
        Some((operator, inner)) if operator == "$not" => value(inner),
        Some((name, inner)) if !name.starts_with('$') && ["nothing", "anything"].contains(&value(inner).as_str()) => {
            format!("{{{}: {}}}", field_name(name), negation(inner))
        }
        _ if value(pattern) == "anything" => "nothing".to_owned(),
        _ => format!("anything but {}", value(pattern)),
    }
}

/// A text with each [`MOMENT`] in words, and nothing else changed.
pub(super) fn with_moments(raw: &str) -> String {
    let Ok(pattern) = Regex::new(r#"\{"\$moment":(-?\d+)\}"#) else {
        return raw.to_owned();
    };
    let words = |found: &Captures<'_>| {
        let (whole, [seconds]) = found.extract();
        seconds.parse().map_or_else(|_| whole.to_owned(), moment)
    };
    pattern.replace_all(raw, words).into_owned()
}

/// `None` if the set is empty or has a malformed member.
fn set(member_type: &str, members: &[Value]) -> Option<String> {
    if members.is_empty() {
        return None;
    }
    let mut shown = Vec::new();
    for member in members {
        shown.push(tagged_value(member_type, member)?);
    }
    Some(format!("set({})", shown.join(", ")))
}

/// A text with short [`names`], and each piece of JSON in it as a [`value`].
pub fn text(raw: &str) -> String {
    let mut plain = String::new();
    let mut rest = raw;
    while let Some(bracket) = rest.find(['{', '[']) {
        let (before, from_bracket) = rest.split_at(bracket);
        plain += before;
        let mut parser = serde_json::Deserializer::from_str(from_bracket).into_iter::<Value>();
        if let Some(Ok(json)) = parser.next() {
            plain += &value(&json);
            rest = from_bracket.get(parser.byte_offset()..).unwrap_or_default();
        } else if let Some(start) = Truncated::at_start_of(from_bracket) {
            plain += &format!("{} (the start of {})", value(&start.value), start.length);
            rest = start.rest;
        } else {
            // This is no JSON. Keep the bracket, and look for complete values after it.
            let (bracket, after) = from_bracket.split_at(1);
            plain += bracket;
            rest = after;
        }
    }
    names(&(plain + rest))
}

/// Whether [`request`] shows the key schema and the billing of a request that defines a table.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TableDefinition {
    Shown,
    /// Only its billing is shown.
    Billing,
    Hidden,
}

/// Whether a field gives the keys or the billing of a table.
pub fn is_of_every_definition(name: &str) -> bool {
    KEY_FIELDS.contains(&name) || BILLING_FIELDS.contains(&name)
}

/// The kinds of field in a request, in the order in which they are shown. The least informative come last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FieldKind {
    /// The one of the [`SUBJECT_FIELDS`] with this index.
    Subject(usize),
    /// Also the table that an import makes.
    KeyOrItem,
    Other,
    ExpressionAttributes,
    Definition,
}

impl FieldKind {
    fn of(name: &str) -> Self {
        if let Some(index) = SUBJECT_FIELDS.iter().position(|it| *it == name) {
            return Self::Subject(index);
        }
        match name {
            "TableCreationParameters" | "Key" | "Item" => Self::KeyOrItem,
            _ if name.starts_with("ExpressionAttribute") => Self::ExpressionAttributes,
            _ if is_of_every_definition(name) => Self::Definition,
            _ => Self::Other,
        }
    }
}

/// The body of a request on one line, such as `music {pk: "a"} ConsistentRead=true`. `seconds_since_start` converts a
/// timestamp of the service to the time of the failure report, if it can.
pub fn request(input: &Value, definition: TableDefinition, seconds_since_start: &dyn Fn(f64) -> Option<i64>) -> String {
    let Some(fields) = input.as_object() else {
        return value(input);
    };
    let mut fields: Vec<(&String, &Value)> = fields.iter().collect();
    let defines_table = input.get("KeySchema").is_some();
    if defines_table {
        fields.retain(|(name, _)| match definition {
            TableDefinition::Shown => true,
            TableDefinition::Billing => !KEY_FIELDS.contains(&name.as_str()),
            TableDefinition::Hidden => FieldKind::of(name) != FieldKind::Definition,
        });
    }
    fields.sort_by_key(|(name, _)| FieldKind::of(name));
    let shown: Vec<String> = fields
        .into_iter()
        .map(|(name, content)| request_field(name, content, definition, seconds_since_start))
        .collect();
    names(&shown.join(" "))
}

/// One field of a request: `name=content`, or the content alone where that is clear.
fn request_field(
    name: &str,
    content: &Value,
    definition: TableDefinition,
    seconds_since_start: &dyn Fn(f64) -> Option<i64>,
) -> String {
    let is_batch_or_transaction = name.ends_with("Items");
    let needs_no_name =
        is_batch_or_transaction || matches!(FieldKind::of(name), FieldKind::Subject(_) | FieldKind::KeyOrItem);
    match content {
        Value::String(text) if text.len() > FIELD_CHARS_MAX && !name.ends_with("Expression") => {
            format!("{name}={}", quoted(&names(text)))
        }
        Value::String(text) if needs_no_name && !text.is_empty() => text.clone(),
        // The table and the source of an import are shown as if their fields were the request's own.
        Value::Object(fields) if IMPORT_PARTS.contains(&name) && !fields.is_empty() => {
            request(content, definition, seconds_since_start)
        }
        Value::Object(_) | Value::Array(_) if needs_no_name => value(content),
        // Without its name, `Enabled=true` would not say what is enabled.
        Value::Object(_) if name == "SSESpecification" => format!("{name}={}", value(content)),
        // Its presence is what makes some requests invalid.
        Value::Object(_) if name == "IncrementalExportSpecification" => {
            let fields = request(content, definition, seconds_since_start);
            format!("{name}={{{fields}}}")
        }
        // The fields of a `TimeToLiveSpecification` and the like are shown as if they were the request's own.
        Value::Object(fields) if name.ends_with("Specification") && !fields.is_empty() => {
            request(content, TableDefinition::Shown, seconds_since_start)
        }
        Value::Number(timestamp) if name.contains("Time") => match timestamp.as_f64().and_then(seconds_since_start) {
            Some(at_s) => format!("{name}={}", moment(at_s)),
            None => format!("{name}={timestamp}"),
        },
        _ => format!("{name}={}", value(content)),
    }
}

/// A request with all its fields, and with its timestamps as they are.
fn whole_request(input: &Value) -> String {
    request(input, TableDefinition::Shown, &|_timestamp| None)
}

/// Like [`request`], for a body that is given as text and may be truncated.
pub fn request_text(input: &str) -> String {
    match input.parse::<Value>() {
        Ok(json) => whole_request(&json),
        Err(_) => text(input),
    }
}
