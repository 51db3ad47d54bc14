//! Splits a string into literal text and `${names}`.

/// A part of a string.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    /// Literal text.
    Text(&'a str),
    /// The text between `${` and the next `}`.
    Name(&'a str),
}

/// The parts of `text` in order. An unclosed `${` is literal text.
pub fn pieces(text: &str) -> Vec<Piece<'_>> {
    let mut parts = Vec::new();
    let mut rest = text;
    // Few texts have a name, and the search for one character is much cheaper.
    while rest.contains('$')
        && let Some((before, after)) = rest.split_once("${")
    {
        let Some((name, remainder)) = after.split_once('}') else {
            break;
        };
        if !before.is_empty() {
            parts.push(Piece::Text(before));
        }
        parts.push(Piece::Name(name));
        rest = remainder;
    }
    if !rest.is_empty() || parts.is_empty() {
        parts.push(Piece::Text(rest));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::{Piece, pieces};

    #[test]
    fn text_and_names_alternate() {
        assert_eq!(pieces("a${b}c${d}"), [Piece::Text("a"), Piece::Name("b"), Piece::Text("c"), Piece::Name("d")]);
    }

    #[test]
    fn an_unclosed_placeholder_is_literal_text() {
        assert_eq!(pieces("a${b"), [Piece::Text("a${b")]);
        assert_eq!(pieces(""), [Piece::Text("")]);
    }
}
