//! Shows an attribute's value beside the one that it differs from. A long one is given by its size and by the part that
//! differs.

use lookback_files::grouped;
use lookback_files::json::escape_non_ascii;
use lookback_findings::json::{elements, only_field};
use lookback_reporting::failure_report::plain;
use serde_json::Value;

use super::generated::{DISPLAYED_CHARS_MAX, format_brief};

/// How much of a long string or of its base64 is shown. It is a multiple of `BASE64_GROUP_CHARS`.
const EXCERPT_CHARS: usize = 24;
/// How many of those characters come before the first difference in a string.
const CONTEXT_CHARS: usize = 8;
/// Base64 writes three bytes as four characters.
const BASE64_GROUP_BYTES: usize = 3;
const BASE64_GROUP_CHARS: usize = 4;

/// Both values are in DynamoDB JSON. `other` is `None` if the other item lacks the attribute.
pub(super) fn beside(own: &Value, other: Option<&Value>) -> String {
    let is_short = |value: &Value| value.to_string().chars().count() <= DISPLAYED_CHARS_MAX;
    if is_short(own) && other.is_none_or(is_short) {
        return format_brief(own);
    }
    let Some((kind, content)) = only_field(own) else {
        return format_brief(own);
    };
    match (kind, content, other.and_then(|other| other.get(kind))) {
        ("S", Value::String(text), Some(Value::String(other))) => string(text, other),
        ("B", Value::String(base64), Some(Value::String(other))) => {
            format!("{}{}", plain::value(own), excerpt_of_binary(base64, other))
        }
        ("SS" | "NS" | "BS", members, Some(others)) => set(elements(members), elements(others)),
        ("S" | "B", ..) => plain::value(own),
        _ => format_brief(own),
    }
}

fn common_prefix_chars(first: &str, second: &str) -> usize {
    let pairs = first.chars().zip(second.chars());
    pairs.take_while(|(left, right)| left == right).count()
}

fn string(text: &str, other: &str) -> String {
    let skipped = common_prefix_chars(text, other).saturating_sub(CONTEXT_CHARS);
    let excerpt: String = text.chars().skip(skipped).take(EXCERPT_CHARS).collect();
    let quoted = escape_non_ascii(&Value::from(excerpt.as_str()).to_string());
    if excerpt == text {
        return quoted;
    }
    let size = grouped(text.len());
    format!("a string of {size} bytes, with {quoted} from character {}", grouped(skipped + 1))
}

/// Nothing if the value is short enough to be shown whole, or ends before it differs.
fn excerpt_of_binary(base64: &str, other: &str) -> String {
    let equal_groups = common_prefix_chars(base64, other) / BASE64_GROUP_CHARS;
    let rest = base64.chars().skip(equal_groups * BASE64_GROUP_CHARS);
    let excerpt: String = rest.take(EXCERPT_CHARS).collect();
    if excerpt.is_empty() || excerpt == base64 {
        return String::new();
    }
    let position = grouped(equal_groups * BASE64_GROUP_BYTES + 1);
    format!(", with base64({excerpt:?}) from byte {position}")
}

fn set(members: &[Value], others: &[Value]) -> String {
    let size = grouped(members.len());
    if let Some(own) = members.iter().find(|member| !others.contains(member)) {
        return format!("a set of {size} with {}", format_brief(own));
    }
    match others.iter().find(|member| !members.contains(member)) {
        Some(lacking) => format!("a set of {size} without {}", format_brief(lacking)),
        None => format!("a set of {size}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn both(first: &Value, second: &Value) -> [String; 2] {
        [beside(first, Some(second)), beside(second, Some(first))]
    }

    #[test]
    fn long_values_show_their_size_and_where_they_differ() {
        let string = |end: &str| json!({ "S": "a".repeat(2000) + end });
        assert_eq!(
            both(&string(" "), &string("")),
            [
                r#"a string of 2,001 bytes, with "aaaaaaaa " from character 1,993"#,
                r#"a string of 2,000 bytes, with "aaaaaaaa" from character 1,993"#
            ]
        );
        let binary = |end: &str| json!({ "B": "AAAA".repeat(1000) + end });
        assert_eq!(
            both(&binary("+A=="), &binary("")),
            [r#"binary(3,001 bytes), with base64("+A==") from byte 3,001"#, "binary(3,000 bytes)"]
        );
        let set = |count: u32| json!({ "NS": Vec::from_iter((0..count).map(|it| it.to_string())) });
        assert_eq!(both(&set(100), &set(99)), [r#"a set of 100 with "99""#, r#"a set of 99 without "99""#]);
    }
}
