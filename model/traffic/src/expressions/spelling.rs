//! Writes expressions as members of a request.
//!
//! A form has plain names, and values that stand for themselves: `:n7` is the number 7, `:sa` the string "a", `:bAAAB`
//! bytes in base64, `:la` the list of that string, `:l` the empty list, and `:ta` the set of that string.

use serde_json::{Map, Value, json};

const KEYWORDS: [&str; 9] = ["ADD", "AND", "BETWEEN", "DELETE", "IN", "NOT", "OR", "REMOVE", "SET"];

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Spelling {
    Plain,
    /// A placeholder for each name.
    Placeholders,
    /// The same with numbers, so that no name shows in the expression.
    Numbered,
    /// As generators write it: numbered placeholders, keywords in lower case, and no spaces around signs.
    Compact,
}

impl Spelling {
    pub fn in_turn(turn: usize) -> Self {
        super::in_turn(&[Self::Plain, Self::Placeholders, Self::Compact], turn).unwrap_or(Self::Plain)
    }

    /// The members of a request for these expressions, each given with the name of its member.
    pub fn members(self, expressions: &[(&str, &str)]) -> Value {
        let (mut members, mut names, mut values) = (Map::new(), Vec::new(), Vec::new());
        for (member, form) in expressions {
            let mut text = String::new();
            let mut tokens = tokens(form).peekable();
            while let Some(token) = tokens.next() {
                let is_name = token.starts_with(char::is_alphabetic)
                    && !KEYWORDS.contains(&token)
                    && !tokens.peek().is_some_and(|it| it.starts_with('('));
                text += &match (token.strip_prefix(':'), self) {
                    (Some(value), _) => self.placeholder(':', value, &mut values),
                    (None, Self::Placeholders | Self::Numbered | Self::Compact) if is_name => {
                        self.placeholder('#', token, &mut names)
                    }
                    (None, Self::Compact) if token.contains(['=', '<', '>', '+', '-', ',']) => token.replace(' ', ""),
                    (None, Self::Compact) => token.to_lowercase(),
                    (None, _) => token.to_owned(),
                };
            }
            members.insert((*member).to_owned(), text.into());
        }
        let mut define = |member: &str, mark, words: &[&str], meaning: fn(&str) -> Value| {
            let entries = words.iter().enumerate();
            let entries = entries.map(|(index, it)| (self.label(mark, it, index), meaning(it)));
            if !words.is_empty() {
                members.insert(member.to_owned(), Map::from_iter(entries).into());
            }
        };
        define("ExpressionAttributeNames", '#', &names, |it| it.into());
        define("ExpressionAttributeValues", ':', &values, value);
        members.into()
    }

    /// The placeholder of a word, which is added to those in use.
    fn placeholder<'a>(self, mark: char, word: &'a str, used: &mut Vec<&'a str>) -> String {
        let index = used.iter().position(|it| *it == word).unwrap_or_else(|| {
            used.push(word);
            used.len() - 1
        });
        self.label(mark, word, index)
    }

    fn label(self, mark: char, word: &str, index: usize) -> String {
        match self {
            Self::Numbered | Self::Compact => format!("{mark}{index}"),
            _ => format!("{mark}{word}"),
        }
    }
}

/// The words of a form, and the text between them.
pub(super) fn tokens(mut form: &str) -> impl Iterator<Item = &str> {
    let is_of_word = |it: char| it.is_ascii_alphanumeric() || it == '_' || it == ':';
    std::iter::from_fn(move || {
        let is_word = is_of_word(form.chars().next()?);
        let end = form.find(|it| is_of_word(it) != is_word);
        let (token, rest) = form.split_at(end.unwrap_or(form.len()));
        form = rest;
        Some(token)
    })
}

/// The value that a word stands for, without its colon.
pub(super) fn value(word: &str) -> Value {
    match word.split_at_checked(1).unwrap_or_default() {
        ("n", digits) => json!({ "N": digits }),
        ("b", base64) => json!({ "B": base64 }),
        ("l", "") => json!({ "L": [] }),
        ("l", text) => json!({ "L": [{ "S": text }] }),
        ("t", text) => json!({ "SS": [text] }),
        (_, text) => json!({ "S": text }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_has_three_spellings() {
        let form = [("E", "doc.a[1] IN (:n7, doc) OR size(a) > :n7")];
        assert_eq!(
            [0, 1, 2].map(|turn| Spelling::in_turn(turn).members(&form)),
            [
                json!({
                    "E": "doc.a[1] IN (:n7, doc) OR size(a) > :n7",
                    "ExpressionAttributeValues": { ":n7": { "N": "7" } },
                }),
                json!({
                    "E": "#doc.#a[1] IN (:n7, #doc) OR size(#a) > :n7",
                    "ExpressionAttributeNames": { "#doc": "doc", "#a": "a" },
                    "ExpressionAttributeValues": { ":n7": { "N": "7" } },
                }),
                json!({
                    "E": "#0.#1[1] in (:0,#0) or size(#1)>:0",
                    "ExpressionAttributeNames": { "#0": "doc", "#1": "a" },
                    "ExpressionAttributeValues": { ":0": { "N": "7" } },
                }),
            ]
        );
    }
}
