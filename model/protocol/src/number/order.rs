//! Numbers as bytes whose order is the order of the values (ITEM-023).
//!
//! A sign byte, a byte for the power of ten of the first digit (-130..=125 are exactly 256 values), one
//! byte from 1 to 100 for each pair of digits, and a closing 0. For negative numbers, all bytes after the
//! sign are inverted. No encoding is a prefix of another one.

use super::{MAGNITUDE_MIN, Number, SIGNIFICANT_DIGITS_MAX};

const NEGATIVE: u8 = 1;
const ZERO: u8 = 2;
const POSITIVE: u8 = 3;

impl Number {
    /// Appends the ordered encoding: byte order is value order, and no encoding starts with another one.
    pub fn encode_ordered(&self, out: &mut Vec<u8>) {
        if self.is_zero() {
            out.push(ZERO);
            return;
        }
        out.push(if self.negative { NEGATIVE } else { POSITIVE });
        let mask = if self.negative { 0xFF } else { 0 };
        // Magnitudes span -130..=125, so the difference fits in a byte.
        let magnitude = u8::try_from(self.magnitude() - MAGNITUDE_MIN).unwrap_or_default();
        out.push(magnitude ^ mask);
        let mut buffer = [0; SIGNIFICANT_DIGITS_MAX as usize];
        for digits in self.digits(&mut buffer).as_bytes().chunks(2) {
            let digit = |index: usize| digits.get(index).map_or(0, |it| it - b'0');
            out.push((10 * digit(0) + digit(1) + 1) ^ mask);
        }
        out.push(mask);
    }

    /// The bytes that DynamoDB hashes to place an item (AWS record 23.7 in `corpus/records`): a byte for the power of
    /// 100, then one for each pair of digits on either side of the point. The form of negative numbers is not recorded.
    pub fn hashed_bytes(&self) -> Vec<u8> {
        if self.is_zero() {
            return vec![0x80];
        }
        let mut buffer = [0; SIGNIFICANT_DIGITS_MAX as usize];
        let digits = self.digits(&mut buffer).bytes().map(|it| it - b'0');
        let padding = (self.magnitude() % 2 == 0).then_some(0);
        let digits = Vec::from_iter(padding.into_iter().chain(digits));
        let digit = |pair: &[u8], index: usize| pair.get(index).copied().unwrap_or_default();
        let pairs = digits.chunks(2).map(|it| 10 * digit(it, 0) + digit(it, 1));
        let power = u8::try_from(193 + self.magnitude().div_euclid(2)).unwrap_or_default();
        match self.negative {
            false => [power].into_iter().chain(pairs.map(|it| it + 1)).collect(),
            true => [!power].into_iter().chain(pairs.map(|it| 101 - it)).chain([102]).collect(),
        }
    }

    /// Reads an ordered encoding from the front: the number, and how many bytes it took. `None` for bytes
    /// that are not a valid encoding.
    pub fn decode_ordered(bytes: &[u8]) -> Option<(Number, usize)> {
        let (negative, rest) = match bytes {
            [ZERO, ..] => return Some((Number::ZERO, 1)),
            [NEGATIVE, rest @ ..] => (true, rest),
            [POSITIVE, rest @ ..] => (false, rest),
            _ => return None,
        };
        let mask = if negative { 0xFF } else { 0 };
        let (magnitude, pairs) = rest.split_first()?;
        let length = pairs.iter().position(|byte| byte ^ mask == 0)?;
        let mut coefficient = 0u128;
        for byte in pairs.get(..length)? {
            let pair = (byte ^ mask) - 1;
            if pair > 99 {
                return None;
            }
            coefficient = coefficient.checked_mul(100)?.checked_add(u128::from(pair))?;
        }
        // The first of the 2 * length digits has the power `magnitude`.
        let power = i64::from(magnitude ^ mask) + i64::from(MAGNITUDE_MIN);
        let exponent = power + 1 - 2 * i64::try_from(length).ok()?;
        let number = Number::normalised(negative, coefficient, exponent).ok()?;
        // The three extra bytes are the sign, the magnitude and the terminator.
        Some((number, length + 3))
    }
}
