//! Shortens a long line of a failure report, and keeps the parts that matter to the failure.
//!
//! A line is never cut off. Its long lists and items lose whole entries instead, and say how many: `[1, 2, … 23 more]`.
//! The entries that stay are chosen by the [`Keywords`] of the failure report, so the attribute that differs and the
//! key of the wrong item survive.

use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The lengths to which a list or an item is reduced, tried in this order until the line is short enough.
const GROUP_CHARS_MAX: [usize; 3] = [200, 120, 80];
/// A list stays whole unless its summary is this much shorter.
const SAVED_CHARS_MIN: usize = 20;
/// Deeper brackets are treated as ordinary text, so that a foreign text cannot exhaust the stack.
const DEPTH_MAX: usize = 40;
const SEPARATOR: &str = ", ";

/// The names and values that a summary should keep.
#[derive(Debug, Default)]
pub struct Keywords<'t>(BTreeSet<&'t str>);

impl<'t> Keywords<'t> {
    /// Every word and number of these texts.
    pub fn of(texts: impl IntoIterator<Item = &'t str>) -> Self {
        Self(texts.into_iter().flat_map(words).collect())
    }

    /// The words and numbers that only one of two texts has.
    pub fn telling_apart(first: &'t str, second: &'t str) -> Self {
        let (Self(first), Self(second)) = (Self::of([first]), Self::of([second]));
        Self(first.symmetric_difference(&second).copied().collect())
    }

    fn count_in(&self, text: &str) -> usize {
        let Self(keywords) = self;
        let distinct: BTreeSet<&str> = words(text).collect();
        let found = distinct.into_iter().filter(|word| keywords.contains(word));
        found.count()
    }

    /// Whether an entry such as `pk: "a"` is a field whose name is a keyword.
    fn name_field(&self, entry: &str) -> bool {
        let Self(keywords) = self;
        entry.split_once(": ").is_some_and(|(name, _)| keywords.contains(name.trim_matches('"')))
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_of_word = |character: char| character.is_alphanumeric() || "_-#.".contains(character);
    text.split(move |character| !is_of_word(character)).filter(|word| !word.is_empty())
}

/// The text itself if it has at most `chars_max` characters, or else its longest summary that has. A text without lists
/// stays whole.
pub fn summarised(text: &str, chars_max: usize, keywords: &Keywords<'_>) -> String {
    let mut summary = text.to_owned();
    for group_chars_max in GROUP_CHARS_MAX {
        if summary.chars().count() <= chars_max {
            break;
        }
        let summariser = Summariser { group_chars_max, keywords };
        summary = summariser.text(text, 0);
    }
    summary
}

/// The entries between a pair of brackets.
struct Group<'t> {
    entries: Vec<&'t str>,
    /// The text from the closing bracket on.
    rest: &'t str,
}

/// The characters of a text that are not between double quotes, with their offsets.
pub(super) fn unquoted(text: &str) -> impl Iterator<Item = (usize, char)> {
    let mut is_quoted = false;
    let mut is_escaped = false;
    text.char_indices().filter(move |&(_, character)| {
        if character == '"' && !is_escaped {
            is_quoted = !is_quoted;
        }
        is_escaped = is_quoted && character == '\\' && !is_escaped;
        !is_quoted
    })
}

impl<'t> Group<'t> {
    /// Reads the text after an opening bracket. `None` if that bracket is never closed.
    fn read(text: &'t str) -> Option<Self> {
        let mut entries = Vec::new();
        let mut start = 0;
        let mut depth = 0_usize;
        for (offset, character) in unquoted(text) {
            match character {
                '[' | '{' | '(' => depth += 1,
                ']' | '}' | ')' if depth > 0 => depth -= 1,
                ']' | '}' | ')' => {
                    entries.push(text.get(start..offset)?);
                    let rest = text.get(offset..)?;
                    return Some(Self { entries, rest });
                }
                ',' if depth == 0 && text.get(offset..)?.starts_with(SEPARATOR) => {
                    entries.push(text.get(start..offset)?);
                    start = offset + SEPARATOR.len();
                }
                _ => {}
            }
        }
        None
    }
}

struct Summariser<'k> {
    group_chars_max: usize,
    keywords: &'k Keywords<'k>,
}

impl Summariser<'_> {
    /// Summarises each list, item and set of a text.
    fn text(&self, text: &str, depth: usize) -> String {
        let mut summary = String::new();
        let mut rest = text;
        while depth < DEPTH_MAX
            && let Some(opening) = next_opening_bracket(rest)
        {
            let (before, after) = rest.split_at(opening + 1);
            summary += before;
            let Some(group) = Group::read(after) else {
                return summary + after;
            };
            summary += &self.entries(&group.entries, depth + 1);
            rest = group.rest;
        }
        summary + rest
    }

    /// The entries that fit, in their order. Those with the most keywords are taken first.
    fn entries(&self, whole: &[&str], depth: usize) -> String {
        let entries: Vec<String> = whole.iter().map(|entry| self.text(entry, depth)).collect();
        let mut ranked: Vec<(usize, &String)> = entries.iter().enumerate().collect();
        ranked.sort_by_cached_key(|(_, entry)| Reverse(self.keywords.count_in(entry)));

        let mut kept = Vec::new();
        let mut length = 0;
        for (index, entry) in ranked {
            length += entry.chars().count() + SEPARATOR.len();
            if kept.is_empty() || length <= self.group_chars_max || self.keywords.name_field(entry) {
                kept.push((index, entry.as_str()));
            }
        }
        kept.sort_unstable();
        let shown: Vec<&str> = kept.into_iter().map(|(_, entry)| entry).collect();
        let omitted_count = entries.len() - shown.len();
        let summary = format!("{}{SEPARATOR}… {omitted_count} more", shown.join(SEPARATOR));
        let unabridged = entries.join(SEPARATOR);
        if summary.len() + SAVED_CHARS_MIN <= unabridged.len() { summary } else { unabridged }
    }
}

/// The offset of the first bracket that opens a list, an item or a set. Other parentheses hold prose, which is not
/// summarised.
fn next_opening_bracket(text: &str) -> Option<usize> {
    let opens_set = |offset| text.get(..offset).is_some_and(|it| it.ends_with("set"));
    let (offset, _) = unquoted(text).find(|&(offset, character)| match character {
        '[' | '{' => true,
        '(' => opens_set(offset),
        _ => false,
    })?;
    Some(offset)
}
