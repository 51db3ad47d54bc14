//! Builds the Python expression for a string by concatenating literal text and computed parts. Used by `values`.
//!
//! A string is built from literal *text*, from *fields*, which go between the braces of an f-string, and from *terms*,
//! which are joined with `+`. For example, the field `prefix`, the text `-a` and the term `"x" * 9` give
//! `(f"{prefix}-a" + "x" * 9)`.

use crate::pytest::layout::escaped;

/// A string literal ends once it has this length, and the text goes on in the next one, so that the line can be
/// wrapped.
pub const PART_CHARS_MAX: usize = 72;
/// The most operands in one concatenation. Python's parser overflows its stack on a much longer one.
const TERMS_MAX: usize = 50;

/// A sum of strings under construction.
#[derive(Default)]
pub struct StringSum {
    /// The finished operands of the `+`.
    terms: Vec<String>,
    /// The string literal that is still growing, and becomes the next term.
    current: Literal,
}

/// The contents of a string literal, both as a plain string and as an f-string. The latter is used if a field is added.
#[derive(Default)]
struct Literal {
    plain: String,
    /// For an f-string, in which braces are doubled.
    formatted: String,
    has_field: bool,
}

impl StringSum {
    /// Adds literal text.
    pub fn push_text(&mut self, text: &str) {
        for letter in text.chars() {
            if self.current.formatted.len() >= PART_CHARS_MAX {
                self.end_literal();
            }
            let spelled = escaped(&letter.to_string());
            self.current.plain += &spelled;
            self.current.formatted += &spelled;
            if letter == '{' || letter == '}' {
                self.current.formatted.push(letter);
            }
        }
    }

    /// Adds an expression that is simple enough to stand in an f-string.
    pub fn push_field(&mut self, expression: &str) {
        self.current.formatted += &format!("{{{expression}}}");
        self.current.has_field = true;
    }

    /// Adds any expression whose value is a string.
    pub fn push_term(&mut self, term: String) {
        self.end_literal();
        self.terms.push(term);
    }

    /// Makes the growing literal a term, unless it is empty.
    fn end_literal(&mut self) {
        let literal = std::mem::take(&mut self.current);
        if literal.has_field {
            self.terms.push(format!("f\"{}\"", literal.formatted));
        } else if !literal.plain.is_empty() {
            self.terms.push(format!("\"{}\"", literal.plain));
        }
    }

    /// The Python expression for the whole string.
    pub fn finish(mut self) -> String {
        self.end_literal();
        let mut terms = self.terms;
        // Nest the sum in parentheses until no level has too many operands.
        while terms.len() > TERMS_MAX {
            terms = terms.chunks(TERMS_MAX).map(sum).collect();
        }
        sum(&terms)
    }
}

fn sum(terms: &[String]) -> String {
    match terms {
        [] => "\"\"".to_owned(),
        [only] => only.clone(),
        _ => format!("({})", terms.join(" + ")),
    }
}
