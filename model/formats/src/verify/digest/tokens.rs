//! A cursor over JSON text that borrows strings instead of copying them.

use serde::de::DeserializeOwned;

/// A position in JSON text. Each method returns `None` if the text does not continue as expected. To backtrack, keep a
/// copy of the cursor.
#[derive(Clone, Copy)]
pub(super) struct Tokens<'t> {
    text: &'t str,
    position: usize,
}

impl<'t> Tokens<'t> {
    pub fn new(text: &'t str) -> Self {
        Self { text, position: 0 }
    }

    /// The unread bytes.
    #[inline]
    pub fn rest(&self) -> &'t [u8] {
        let bytes = self.text.as_bytes();
        bytes.get(self.position..).unwrap_or_default()
    }

    /// The text that was read since an earlier copy of this cursor.
    #[inline]
    pub fn text_since(&self, start: Self) -> Option<&'t str> {
        self.text.get(start.position..self.position)
    }

    /// Consumes exactly these bytes, if they come next.
    #[inline]
    pub fn accept<const N: usize>(&mut self, literal: &[u8; N]) -> bool {
        let is_next = self.rest().first_chunk() == Some(literal);
        self.position += if is_next { N } else { 0 };
        is_next
    }

    /// Consumes white space, and then `token` if it comes next.
    #[inline]
    pub fn expect(&mut self, token: u8) -> Option<()> {
        loop {
            match *self.text.as_bytes().get(self.position)? {
                next if next == token => {
                    self.position += 1;
                    return Some(());
                }
                b' ' | b'\t' | b'\r' | b'\n' => self.position += 1,
                _ => return None,
            }
        }
    }

    /// Reads comma-separated members up to and including `end`.
    pub fn members(&mut self, end: u8, mut read_member: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        if self.expect(end).is_some() {
            return Some(());
        }
        loop {
            read_member(self)?;
            if self.expect(b',').is_none() {
                return self.expect(end);
            }
        }
    }

    /// Reads a string without escapes.
    #[inline]
    pub fn unescaped_string(&mut self) -> Option<&'t str> {
        self.expect(b'"')?;
        let start = *self;
        self.position += unescaped_length(self.rest())?;
        let text = self.text_since(start)?;
        self.accept(b"\"").then_some(text)
    }

    /// Reads any value with `serde_json`.
    pub fn deserialize<T: DeserializeOwned>(&mut self) -> Option<T> {
        let rest = self.text.get(self.position..)?;
        let mut values = serde_json::Deserializer::from_str(rest).into_iter();
        let value = values.next()?.ok()?;
        self.position += values.byte_offset();
        Some(value)
    }
}

fn is_quote_backslash_or_control(byte: &u8) -> bool {
    matches!(byte, b'"' | b'\\' | ..b' ')
}

/// The index of the first quote, backslash or control character. Tests eight bytes at a time.
#[inline]
fn unescaped_length(bytes: &[u8]) -> Option<usize> {
    // 0x01 in every byte.
    const ONES: u64 = u64::MAX / 0xff;
    // Sets the top bit of the first byte below `limit`. A borrow in the subtraction can only set bits in later bytes.
    let below = |word: u64, limit: u64| word.wrapping_sub(ONES * limit) & !word & (ONES << 7);
    let (words, tail) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        let equal = |byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
        let match_bits = equal(b'"') | equal(b'\\') | below(word, u64::from(b' '));
        if match_bits != 0 {
            return Some(index * 8 + match_bits.trailing_zeros() as usize / 8);
        }
    }
    Some(words.len() * 8 + tail.iter().position(is_quote_backslash_or_control)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_word_search_agrees_with_a_byte_search() {
        for filler in [b' ', b'!', b'#', b']', 0x7f, 0x80, 0xa2, 0xff] {
            for (byte, index) in (0..=u8::MAX).flat_map(|byte| (0..19).map(move |at| (byte, at))) {
                let mut bytes = [filler; 19];
                bytes[index] = byte;
                assert_eq!(unescaped_length(&bytes), bytes.iter().position(is_quote_backslash_or_control));
            }
        }
    }
}
