//! Decimal numbers as DynamoDB keeps them: up to 38 significant digits, exact, normalised (ITEM-007).

mod order;
mod parse;

use std::cmp::Ordering;
use std::fmt;

use crate::error::ServiceError;

/// The maximum number of significant digits a number may have (ITEM-007).
pub(crate) const SIGNIFICANT_DIGITS_MAX: u32 = 38;

/// The largest power of ten of a number's first digit: 9.99...E+125 is the largest number (ITEM-007).
pub(crate) const MAGNITUDE_MAX: i16 = 125;

/// The smallest power of ten of a number's first digit: 1E-130 is the smallest positive number (ITEM-007).
pub(crate) const MAGNITUDE_MIN: i16 = -130;

/// An exact decimal number, normalised: equal values are equal bit for bit.
///
/// The value is `coefficient * 10^exponent`, where the coefficient has no trailing zero; zero has the
/// exponent 0 and no sign.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Number {
    /// The upper and lower half of the coefficient: two words instead of a u128, whose alignment of 16
    /// bytes would make every attribute value half as large again.
    coefficient: [u64; 2],
    exponent: i16,
    negative: bool,
}

/// Why a number cannot be parsed or represented (ITEM-007).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NumberError {
    /// The text is empty.
    #[error("The parameter cannot be converted to a numeric value: ")]
    Empty,
    /// The text is not a decimal number. This includes NaN and Infinity.
    #[error("The parameter cannot be converted to a numeric value: {0}")]
    NotNumeric(String),
    /// More than 38 significant digits.
    #[error("Attempting to store more than 38 significant digits in a Number")]
    TooManyDigits,
    /// 1E+126 or more, or -1E+126 or less.
    #[error("Number overflow. Attempting to store a number with magnitude larger than supported range")]
    Overflow,
    /// Nearer to zero than 1E-130.
    #[error("Number underflow. Attempting to store a number with magnitude smaller than supported range")]
    Underflow,
}

impl NumberError {
    /// Converts to DynamoDB's ValidationException.
    pub fn to_service_error(&self) -> ServiceError {
        ServiceError::validation(self.to_string()).citing("ITEM-007")
    }
}

impl From<NumberError> for ServiceError {
    fn from(error: NumberError) -> Self {
        error.to_service_error()
    }
}

impl Number {
    /// Zero.
    pub const ZERO: Number = Number { coefficient: [0, 0], exponent: 0, negative: false };

    /// Reads a decimal number: optional sign, digits with an optional point, optional exponent.
    ///
    /// # Errors
    /// [`NumberError`], with DynamoDB's message.
    pub fn parse(text: &str) -> Result<Number, NumberError> {
        parse::parse(text)
    }

    /// The sum, exact.
    ///
    /// # Errors
    /// The sum is out of range or needs more than 38 digits: DynamoDB reports both as an overflow.
    pub fn checked_add(&self, other: &Number) -> Result<Number, NumberError> {
        if self.is_zero() {
            return Ok(*other);
        }
        if other.is_zero() {
            return Ok(*self);
        }
        let (high, low) = if self.exponent >= other.exponent { (self, other) } else { (other, self) };
        let shift = u32::from(high.exponent.abs_diff(low.exponent));
        // The operand with the lower exponent ends in a non-zero digit. So if scaling the other one overflows u128,
        // the sum has more than 38 significant digits.
        let high_coefficient = 10u128
            .checked_pow(shift)
            .and_then(|factor| high.coefficient().checked_mul(factor))
            .ok_or(NumberError::Overflow)?;
        let low_coefficient = low.coefficient();
        let (coefficient, negative) = if high.negative == low.negative {
            (high_coefficient.checked_add(low_coefficient).ok_or(NumberError::Overflow)?, high.negative)
        } else {
            (
                high_coefficient.abs_diff(low_coefficient),
                if high_coefficient >= low_coefficient { high.negative } else { low.negative },
            )
        };
        Self::normalised(negative, coefficient, i64::from(low.exponent)).map_err(|error| match error {
            NumberError::TooManyDigits => NumberError::Overflow,
            other => other,
        })
    }

    /// The difference, exact.
    ///
    /// # Errors
    /// As [`Number::checked_add`].
    pub fn checked_sub(&self, other: &Number) -> Result<Number, NumberError> {
        self.checked_add(&other.negate())
    }

    /// The number with the other sign; zero stays zero.
    pub fn negate(&self) -> Number {
        Number { negative: !self.negative && !self.is_zero(), ..*self }
    }

    /// The bytes this number counts towards an item's size: one per pair of digits, plus one, plus another if it is
    /// negative (ITEM-006). Pairs are aligned to the decimal point, so 100.5 has three of them and 100 has one
    /// (AWS record 13.13 in `corpus/records`).
    pub fn size_bytes(&self) -> usize {
        if self.is_zero() {
            return 1;
        }
        let pairs = self.magnitude().div_euclid(2) - self.exponent.div_euclid(2) + 1;
        1 + usize::try_from(pairs).unwrap_or_default() + usize::from(self.negative)
    }

    /// The value as an integer; `None` for fractions and for what 64 bits cannot hold.
    pub fn to_i64(&self) -> Option<i64> {
        let factor = 10u128.checked_pow(u32::try_from(self.exponent).ok()?)?;
        let magnitude = i128::try_from(self.coefficient().checked_mul(factor)?).ok()?;
        i64::try_from(if self.negative { -magnitude } else { magnitude }).ok()
    }

    /// Sign, coefficient and exponent: the number is `coefficient * 10^exponent`, negative if the sign is `true`.
    /// The coefficient has no trailing zero; zero is `(false, 0, 0)`.
    pub fn parts(&self) -> (bool, u128, i16) {
        (self.negative, self.coefficient(), self.exponent)
    }

    /// Whether this is zero.
    pub fn is_zero(&self) -> bool {
        self.coefficient == [0, 0]
    }

    fn coefficient(&self) -> u128 {
        let [high, low] = self.coefficient;
        u128::from(high) << 64 | u128::from(low)
    }

    /// Significant digits: 0 for zero.
    fn digit_count(&self) -> u32 {
        let coefficient = self.coefficient();
        // The logarithm of 128 bits takes long divisions, and most numbers are small.
        let power = u64::try_from(coefficient).map_or_else(|_| coefficient.checked_ilog10(), u64::checked_ilog10);
        power.map_or(0, |power| power + 1)
    }

    /// The power of ten of the first digit.
    fn magnitude(&self) -> i16 {
        self.exponent.saturating_add(i16::try_from(self.digit_count()).unwrap_or_default() - 1)
    }

    fn normalised(negative: bool, mut coefficient: u128, mut exponent: i64) -> Result<Number, NumberError> {
        if coefficient == 0 {
            return Ok(Self::ZERO);
        }
        while coefficient.is_multiple_of(10) {
            coefficient /= 10;
            exponent += 1;
        }
        let digits = coefficient.ilog10() + 1;
        let magnitude = exponent + i64::from(digits) - 1;
        if magnitude > i64::from(MAGNITUDE_MAX) {
            return Err(NumberError::Overflow);
        }
        if magnitude < i64::from(MAGNITUDE_MIN) {
            return Err(NumberError::Underflow);
        }
        if digits > SIGNIFICANT_DIGITS_MAX {
            return Err(NumberError::TooManyDigits);
        }
        let exponent = i16::try_from(exponent).map_err(|_| NumberError::Overflow)?;
        // The casts deliberately truncate, to split the u128.
        let halves = [(coefficient >> 64) as u64, coefficient as u64];
        Ok(Number { coefficient: halves, exponent, negative })
    }

    /// Converts a sign and an absolute value. A `u64` has at most 20 digits, so it is always in range.
    fn from_integer(negative: bool, magnitude: u64) -> Number {
        Self::normalised(negative, u128::from(magnitude), 0).unwrap_or(Self::ZERO)
    }
}

impl From<i64> for Number {
    fn from(value: i64) -> Self {
        Self::from_integer(value < 0, value.unsigned_abs())
    }
}

impl From<u64> for Number {
    fn from(value: u64) -> Self {
        Self::from_integer(false, value)
    }
}

impl std::str::FromStr for Number {
    type Err = NumberError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text)
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Self) -> Ordering {
        match (self.signum(), other.signum()) {
            (1, 1) => self.cmp_magnitude(other),
            (-1, -1) => other.cmp_magnitude(self),
            (left, right) => left.cmp(&right),
        }
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Number {
    fn signum(&self) -> i8 {
        match (self.is_zero(), self.negative) {
            (true, _) => 0,
            (false, true) => -1,
            (false, false) => 1,
        }
    }

    fn cmp_magnitude(&self, other: &Self) -> Ordering {
        self.magnitude()
            .cmp(&other.magnitude())
            .then_with(|| self.left_aligned_coefficient().cmp(&other.left_aligned_coefficient()))
    }

    /// The coefficient, padded on the right with zeros to 38 digits.
    fn left_aligned_coefficient(&self) -> u128 {
        self.coefficient().saturating_mul(10u128.pow(SIGNIFICANT_DIGITS_MAX.saturating_sub(self.digit_count())))
    }
}

/// DynamoDB's form: plain digits, no exponent, no superfluous zero (ITEM-007).
impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_zero() {
            return f.write_str("0");
        }
        if self.negative {
            f.write_str("-")?;
        }
        let mut buffer = [0u8; SIGNIFICANT_DIGITS_MAX as usize];
        let digits = self.digits(&mut buffer);
        let shift = usize::from(self.exponent.unsigned_abs());
        if self.exponent >= 0 {
            f.write_str(digits)?;
            return f.write_str(zeros(shift));
        }
        match digits.len().checked_sub(shift).filter(|&integer_digits| integer_digits > 0) {
            Some(integer_digits) => {
                let (integer, fraction) = digits.split_at(integer_digits);
                f.write_str(integer)?;
                f.write_str(".")?;
                f.write_str(fraction)
            }
            None => {
                f.write_str("0.")?;
                f.write_str(zeros(shift - digits.len()))?;
                f.write_str(digits)
            }
        }
    }
}

/// A string of `count` zeros. The longest runs are those of 1E-130 (129 zeros) and 1E+125 (125 zeros).
fn zeros(count: usize) -> &'static str {
    const ZEROS: &str = match std::str::from_utf8(&[b'0'; 167]) {
        Ok(zeros) => zeros,
        Err(_) => "",
    };
    ZEROS.get(..count).unwrap_or(ZEROS)
}

impl Number {
    /// Writes the coefficient's digits to the end of the buffer.
    fn digits<'b>(&self, buffer: &'b mut [u8; SIGNIFICANT_DIGITS_MAX as usize]) -> &'b str {
        // A division of 128 bits is slow, so one splits the coefficient into halves that fit into 64.
        const HALF: usize = SIGNIFICANT_DIGITS_MAX as usize / 2;
        const UNIT: u128 = 10u128.pow(HALF as u32);
        let halves = match self.coefficient() {
            small @ ..UNIT => [small, 0],
            large => [large % UNIT, large / UNIT],
        };
        buffer.fill(b'0');
        for (slots, half) in buffer.rchunks_mut(HALF).zip(halves) {
            let mut rest = half as u64;
            for slot in slots.iter_mut().rev() {
                if rest == 0 {
                    break;
                }
                *slot += (rest % 10) as u8;
                rest /= 10;
            }
        }
        let start = buffer.len().saturating_sub(self.digit_count() as usize);
        buffer.get(start..).and_then(|digits| std::str::from_utf8(digits).ok()).unwrap_or_default()
    }
}

impl fmt::Debug for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Number({self})")
    }
}
