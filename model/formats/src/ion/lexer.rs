//! The Ion text lexer: whitespace, symbols, strings, numbers and blobs.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// A cursor in Ion text.
pub(super) struct Lexer<'l> {
    input: &'l str,
    offset: usize,
}

/// An Ion decimal or integer.
pub(super) struct Numeral {
    /// The number in DynamoDB's syntax.
    pub(super) text: String,
    pub(super) is_integer: bool,
}

impl<'l> Lexer<'l> {
    pub(super) fn new(input: &'l [u8]) -> Result<Self, String> {
        let input = std::str::from_utf8(input).map_err(|error| format!("invalid UTF-8: {error}"))?;
        Ok(Self { input, offset: 0 })
    }

    /// Appends the current position to an error message.
    pub(super) fn error(&self, message: impl std::fmt::Display) -> String {
        let before = self.input.get(..self.offset).unwrap_or_default();
        match before.rsplit_once('\n') {
            None => format!("{message} at column {}", self.offset + 1),
            Some((_, last_line)) => {
                let line = before.split('\n').count();
                format!("{message} at line {line} column {} of the item", last_line.len() + 1)
            }
        }
    }

    fn rest(&self) -> &'l str {
        self.input.get(self.offset..).unwrap_or_default()
    }

    /// Skips whitespace and comments.
    pub(super) fn skip_whitespace(&mut self) {
        loop {
            let rest = self.rest();
            let text = rest.trim_start_matches([' ', '\t', '\r', '\n', '\x0b', '\x0c']);
            self.offset += rest.len() - text.len();
            let comment_length = if text.starts_with("//") {
                text.find(['\r', '\n']).unwrap_or(text.len())
            } else if let Some(comment) = text.strip_prefix("/*") {
                comment.find("*/").map_or(0, |end| end + 4)
            } else {
                0
            };
            if comment_length == 0 {
                return;
            }
            self.offset += comment_length;
        }
    }

    pub(super) fn is_at(&self, token: &str) -> bool {
        self.rest().starts_with(token)
    }

    /// Consumes `token` and trailing whitespace if it is next. Returns whether it was.
    pub(super) fn eat(&mut self, token: &str) -> bool {
        let found = self.is_at(token);
        if found {
            self.offset += token.len();
            self.skip_whitespace();
        }
        found
    }

    pub(super) fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn next(&mut self) -> Option<char> {
        let next = self.peek();
        self.offset += next.map_or(0, char::len_utf8);
        next
    }

    /// Consumes characters while they match.
    fn take_while(&mut self, predicate: fn(char) -> bool) -> &'l str {
        let rest = self.rest();
        let end = rest.find(|c| !predicate(c)).unwrap_or(rest.len());
        self.offset += end;
        rest.get(..end).unwrap_or_default()
    }

    /// Reads an unquoted symbol. Returns an empty string if there is none.
    pub(super) fn identifier(&mut self) -> &'l str {
        if self.peek().is_some_and(|first| first.is_ascii_digit()) {
            return "";
        }
        self.take_while(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '$'))
    }

    /// Reads a field name.
    pub(super) fn name(&mut self) -> Result<String, String> {
        let word = self.identifier();
        // `$10` refers to a symbol table, which these files do not have.
        let number = word.strip_prefix('$').unwrap_or_default();
        let is_symbol_id = !number.is_empty() && number.bytes().all(|c| c.is_ascii_digit());
        if is_symbol_id || matches!(word, "null" | "true" | "false" | "nan") {
            return Err(self.error(format_args!("{word} is not a valid field name")));
        }
        if !word.is_empty() {
            return Ok(word.to_owned());
        }
        let name = self.quoted()?;
        name.ok_or_else(|| self.error("a field has no name"))
    }

    /// Reads a string or a quoted symbol, if one is next.
    pub(super) fn quoted(&mut self) -> Result<Option<String>, String> {
        if !self.is_at("'''") {
            return match self.peek() {
                Some('"') => self.quoted_by("\"").map(Some),
                Some('\'') => self.quoted_by("'").map(Some),
                _ => Ok(None),
            };
        }
        // Adjacent long strings are concatenated.
        let mut text = String::new();
        while self.is_at("'''") {
            text.push_str(&self.quoted_by("'''")?);
            self.skip_whitespace();
        }
        Ok(Some(text))
    }

    /// Reads from the opening quote to the closing one, decoding escapes.
    fn quoted_by(&mut self, quote: &str) -> Result<String, String> {
        self.offset += quote.len();
        let mut text = String::new();
        loop {
            if self.is_at(quote) {
                self.offset += quote.len();
                return Ok(text);
            }
            if quote.len() > 1 && self.eat_line_break() {
                text.push('\n');
                continue;
            }
            match self.next() {
                Some('\\') if self.eat_line_break() => {}
                Some('\\') => text.push(self.escaped()?),
                Some(c) if c >= ' ' || "\t\x0b\x0c".contains(c) => text.push(c),
                Some(_) => return Err(self.error("a control character is not escaped")),
                None => return Err(self.error("a quote is missing")),
            }
        }
    }

    /// Consumes CRLF, LF or CR, if one is next.
    fn eat_line_break(&mut self) -> bool {
        let found = ["\r\n", "\n", "\r"].into_iter().find(|end| self.is_at(end));
        self.offset += found.map_or(0, str::len);
        found.is_some()
    }

    /// Decodes the escape after a backslash.
    fn escaped(&mut self) -> Result<char, String> {
        Ok(match self.next() {
            Some(literal @ ('"' | '\'' | '\\' | '/' | '?')) => literal,
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('0') => '\0',
            Some('a') => '\x07',
            Some('b') => '\x08',
            Some('v') => '\x0b',
            Some('f') => '\x0c',
            Some('x') => self.code_point(2)?,
            Some('u') => self.code_point(4)?,
            Some('U') => self.code_point(8)?,
            _ => return Err(self.error("invalid escape sequence")),
        })
    }

    /// Decodes a code point of `digits` hexadecimal digits.
    fn code_point(&mut self, digits: usize) -> Result<char, String> {
        let high = self.hexadecimal(digits)?;
        let character = if matches!(high, 0xd800..=0xdbff) && self.is_at("\\u") {
            // A surrogate pair, as in JSON.
            self.offset += 2;
            let surrogates = [high, self.hexadecimal(4)?].map(|half| half as u16);
            char::decode_utf16(surrogates).next().and_then(Result::ok)
        } else {
            char::from_u32(high)
        };
        character.ok_or_else(|| self.error("invalid code point"))
    }

    fn hexadecimal(&mut self, digits: usize) -> Result<u32, String> {
        let text = self.rest().get(..digits).unwrap_or_default();
        // `from_str_radix` alone would accept a sign.
        let number = Some(text)
            .filter(|text| text.bytes().all(|digit| digit.is_ascii_hexdigit()))
            .and_then(|text| u32::from_str_radix(text, 16).ok())
            .ok_or_else(|| self.error(format_args!("{digits} hexadecimal digits are missing")))?;
        self.offset += digits;
        Ok(number)
    }

    /// A decimal or an integer: `1_000.5`, `25d-9`, `7`.
    pub(super) fn numeral(&mut self) -> Result<Numeral, String> {
        let is_digits = |text: &str| {
            let mut groups = text.split('_');
            groups.all(|group| !group.is_empty() && group.bytes().all(|c| c.is_ascii_digit()))
        };
        let token = self.take_while(|c| c.is_ascii_alphanumeric() || "+-._:".contains(c));
        let (decimal, exponent) = match token.split_once(['d', 'D']) {
            Some((decimal, exponent)) => (decimal, Some(exponent)),
            None => (token, None),
        };
        let unsigned = decimal.strip_prefix('-').unwrap_or(decimal);
        let (whole, fraction) = match unsigned.split_once('.') {
            Some((whole, fraction)) => (whole, Some(fraction)),
            None => (unsigned, None),
        };
        let is_number = is_digits(whole)
            && (whole == "0" || !whole.starts_with('0'))
            && fraction.is_none_or(|digits| digits.is_empty() || is_digits(digits))
            && exponent.is_none_or(|text| is_digits(text.strip_prefix(['+', '-']).unwrap_or(text)));
        if !is_number {
            return Err(self.error(format_args!("{token} is not a decimal number")));
        }
        Ok(Numeral {
            text: token.replace('_', "").replace(['d', 'D'], "e"),
            is_integer: fraction.is_none() && exponent.is_none(),
        })
    }

    /// Reads a blob such as `{{AQI=}}`. Inside it, `//` is base64 and not a comment.
    pub(super) fn blob(&mut self) -> Result<Vec<u8>, String> {
        let rest = self.rest();
        let end = rest.find("}}").ok_or_else(|| self.error("}} is missing"))?;
        let mut text = rest.get(2..end).unwrap_or_default().to_owned();
        text.retain(|c| !c.is_ascii_whitespace());
        let bytes = STANDARD.decode(text);
        let bytes = bytes.map_err(|error| self.error(format_args!("invalid base64: {error}")))?;
        self.offset += end + 2;
        Ok(bytes)
    }
}
