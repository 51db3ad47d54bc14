//! A checksum of a difference in data that is the same in every run against the same service. Users' files of known
//! failures hold it, so the algorithm may change only with a migration.

use std::sync::LazyLock;

use regex::Regex;

/// How much of the expected text counts. Names and times vary in length, which shifts the point at which a long text
/// was truncated.
const EXPECTED_CHARS_MAX: usize = 150;

/// Matches text that varies between runs: the name prefix, UUIDs, generated ids and times.
static VOLATILE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let patterns = [
        r"lb-[0-9a-z]+-[0-9]+",
        r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}",
        r"[0-9]{14}-[0-9a-f]{8}",
        r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+",
        r"[0-9]{10,}(\.[0-9]+)?",
    ];
    Regex::new(&patterns.join("|")).ok()
});

/// A text with `#` for everything that changes from run to run.
pub fn mask_volatile(text: &str) -> String {
    // Each pattern has a hyphen or ten digits in a row, and the search is slow.
    let has_long_number = || text.as_bytes().split(|it| !it.is_ascii_digit()).any(|it| it.len() >= 10);
    let volatile = VOLATILE.as_ref().filter(|_| text.contains('-') || has_long_number());
    volatile.map_or_else(|| text.to_owned(), |it| it.replace_all(text, "#").into_owned())
}

/// A checksum of the expected and the actual text at a pointer. It ignores the order of items, attributes and the
/// elements of a set, which is undefined, but not the order within a string, a number or a list (`L`).
pub fn checksum(pointer: &str, expected: &str, got: &str) -> String {
    // A truncated response is left out, because the order decides which part was kept.
    let got = if got.ends_with(" characters)") { "" } else { got };
    let expected = mask_volatile(expected);
    let expected = String::from_iter(expected.chars().take(EXPECTED_CHARS_MAX));
    let is_list = pointer.ends_with("/L");
    let texts = [expected, mask_volatile(got)].map(|text| with_sorted_elements(&text, is_list));
    format!("{:08x}", crc32fast::hash(texts.join("\n").as_bytes()))
}

/// An array or object whose closing bracket has not been read yet.
struct OpenBracket {
    /// The offset of its first element in the output.
    start: usize,
    is_ordered: bool,
    /// The elements that are complete.
    elements: Vec<String>,
}

/// Sorts the elements of each JSON array and object in `text`, except those of lists. `is_list` says that the outermost
/// array is one. A JSON parser would not do: the JSON is surrounded by words, masked, and possibly truncated.
fn with_sorted_elements(text: &str, is_list: bool) -> String {
    let mut output = String::new();
    let mut open: Vec<OpenBracket> = Vec::new();
    let (mut is_in_string, mut is_escaped) = (false, false);
    for character in text.chars() {
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' if is_in_string => is_escaped = true,
            '"' => is_in_string = !is_in_string,
            _ if is_in_string => {}
            '[' | '{' => open.push(OpenBracket {
                start: output.len() + 1,
                is_ordered: character == '[' && (output.ends_with("\"L\":") || (is_list && open.is_empty())),
                elements: Vec::new(),
            }),
            ',' => {
                if let Some(bracket) = open.last_mut() {
                    bracket.elements.push(output.split_off(bracket.start));
                    continue;
                }
            }
            ']' | '}' => {
                if let Some(mut bracket) = open.pop() {
                    bracket.elements.push(output.split_off(bracket.start));
                    if !bracket.is_ordered {
                        bracket.elements.sort_unstable();
                    }
                    output.push_str(&bracket.elements.join(","));
                }
            }
            _ => {}
        }
        output.push(character);
    }
    // In a truncated text, the brackets that stay open keep their order.
    for mut bracket in open.into_iter().rev() {
        bracket.elements.push(output.split_off(bracket.start));
        output.push_str(&bracket.elements.join(","));
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_data_made_of_the_same_bytes_has_another_checksum() {
        for (at, one, other) in [
            ("/Item", r#"{"N":"12"}"#, r#"{"N":"21"}"#),
            ("/Item", r#"{"L":[1,2]}"#, r#"{"L":[2,1]}"#),
            ("/Item/a/L", "2: [1,2]", "2: [2,1]"),
            ("/Item", r#"{"S":"\"[a,b]"}"#, r#"{"S":"\"[b,a]"}"#),
            ("/Item", r#"{"a":1,"b":2}"#, r#"{"a":2,"b":1}"#),
            ("/Items", "[[1,2],[3,4]]", "[[1,3],[2,4]]"),
            ("/Items", r#"[{"a":12,"b":"é"#, r#"[{"a":21,"b":"é"#),
        ] {
            assert_ne!(checksum(at, "x", one), checksum(at, "x", other));
            assert_ne!(checksum(at, one, "x"), checksum(at, other, "x"));
            assert_ne!(checksum(at, one, other), checksum(at, other, one));
        }
    }

    #[test]
    fn the_order_of_items_and_of_sets_is_ignored() {
        for (one, other) in [
            (r#"2: [{"a":1},{"a":2}]"#, r#"2: [{"a":2},{"a":1}]"#),
            (r#"{"L":[{"SS":["é","],"]}]} for a"#, r#"{"L":[{"SS":["],","é"]}]} for a"#),
            (
                r#"[{"at":1700000001,"k":1},{"at":1700000002,"k":2}]"#,
                r#"[{"at":1700000003,"k":2},{"at":1700000004,"k":1}]"#,
            ),
        ] {
            assert_eq!(checksum("", one, one), checksum("", other, other));
        }
    }
}
