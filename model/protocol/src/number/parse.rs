//! Reading a number's text.

use super::{MAGNITUDE_MAX, MAGNITUDE_MIN, Number, NumberError, SIGNIFICANT_DIGITS_MAX};

/// Digits read so far.
#[derive(Default)]
struct Digits {
    coefficient: u128,
    /// The number of digits since the first non-zero one, including it and trailing zeros.
    significant: i64,
    /// Zeros at the end that are not in the coefficient yet: they join it only if a non-zero digit follows.
    pending_zeros: u32,
    /// The number of digits after the point.
    fraction: i64,
    /// Whether there are more significant digits than a number may have.
    too_many: bool,
}

impl Digits {
    fn push(&mut self, digit: u8) {
        if digit == 0 {
            if self.significant > 0 {
                self.significant += 1;
                self.pending_zeros = self.pending_zeros.saturating_add(1);
            }
            return;
        }
        self.significant += 1;
        if self.too_many || self.significant > i64::from(SIGNIFICANT_DIGITS_MAX) {
            self.too_many = true;
        } else {
            for _ in 0..self.pending_zeros {
                self.coefficient *= 10;
            }
            self.coefficient = self.coefficient * 10 + u128::from(digit);
        }
        self.pending_zeros = 0;
    }
}

/// See [`Number::parse`].
pub(super) fn parse(text: &str) -> Result<Number, NumberError> {
    if text.is_empty() {
        return Err(NumberError::Empty);
    }
    let not_numeric = || NumberError::NotNumeric(text.to_owned());
    let (negative, unsigned) = match text.as_bytes() {
        [b'-', rest @ ..] => (true, rest),
        [b'+', rest @ ..] => (false, rest),
        all => (false, all),
    };
    let mut digits = Digits::default();
    let mut any_digit = false;
    let mut is_after_point = false;
    let mut exponent = 0;
    let mut rest = unsigned.iter();
    while let Some(&byte) = rest.next() {
        match byte {
            b'0'..=b'9' => {
                any_digit = true;
                digits.fraction += i64::from(is_after_point);
                digits.push(byte - b'0');
            }
            b'.' if !is_after_point => is_after_point = true,
            b'e' | b'E' => {
                exponent = read_exponent(rest.as_slice()).ok_or_else(not_numeric)?;
                break;
            }
            _ => return Err(not_numeric()),
        }
    }
    if !any_digit {
        return Err(not_numeric());
    }
    if digits.too_many {
        return Err(NumberError::TooManyDigits);
    }
    // The exponent is checked even for zero (AWS record 13.12 in `corpus/records`).
    let magnitude = exponent.saturating_sub(digits.fraction).saturating_add(digits.significant.max(1) - 1);
    if magnitude > i64::from(MAGNITUDE_MAX) {
        return Err(NumberError::Overflow);
    }
    if magnitude < i64::from(MAGNITUDE_MIN) {
        return Err(NumberError::Underflow);
    }
    if digits.significant == 0 {
        return Ok(Number::ZERO);
    }
    Number::normalised(negative, digits.coefficient, exponent - digits.fraction + i64::from(digits.pending_zeros))
}

/// Parses the signed integer after `e`. An exponent beyond 64 bits is invalid (AWS record 13.12 in `corpus/records`).
fn read_exponent(text: &[u8]) -> Option<i64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}
