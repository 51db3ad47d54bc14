//! Generates random strings, numbers and binary values, to cover combinations that the fixed lists in `hard` lack. `hard`, `keys` and
//! `values` call it.

use lookback_traffic::rng::SeededRng;

use crate::attribute::Scalar;
use crate::random::Random;

/// All but the first mean something in JSON, Ion, CSV, a URL or a format string.
#[rustfmt::skip]
const FRAGMENTS: [&str; 33] = [
    "a", "\n", "\n", "\r\n", "\r", "\"", "\"", "'", "\\", "\\", ",", " ", " ", "\t", "#", "/", "*",
    ":", "{", "}", "]", "%s", "&", "=", "-", "n", "u", "0", "\u{8}\u{c}", "\u{1a}", "\u{a0}", "ß", "𝄞",
];
/// Numbers of significant digits. The larger ones are at the precision limits of common integer, float and decimal types. DynamoDB allows
/// 38.
const DIGIT_COUNTS: [usize; 13] = [1, 2, 3, 5, 8, 10, 16, 17, 19, 20, 29, 35, 38];
const EXPONENTS: [&str; 8] = ["", "", "", "E-3", "E-9", "E-90", "E+2", "E+80"];

/// The text of a value that a key of this type can have.
pub(super) fn composed(rng: &mut SeededRng, kind: Scalar) -> String {
    match kind {
        Scalar::S => string(rng),
        Scalar::N => number(rng),
        Scalar::B => base64(rng),
    }
}

fn string(rng: &mut SeededRng) -> String {
    let mut text = String::new();
    for _ in 0..rng.between(1, 5) {
        let fragment = rng.one_of(&FRAGMENTS);
        text.push_str(&fragment.repeat(rng.one_of(&[1, 1, 2, 3])));
    }
    text
}

fn number(rng: &mut SeededRng) -> String {
    let count = rng.one_of(&DIGIT_COUNTS);
    let mut digits = letters(rng, b"123456789", 1) + &letters(rng, b"000123456789", count - 1);
    let point = rng.position_below(count);
    let has_fraction = rng.one_of(&[false, true]);
    if has_fraction && point > 0 {
        digits.insert(point, '.');
    }
    let exponent = rng.one_of(&EXPONENTS);
    let sign = rng.one_of(&["", "-"]);
    format!("{sign}{digits}{exponent}")
}

/// Mostly zeros and high bytes, with each kind of padding.
fn base64(rng: &mut SeededRng) -> String {
    let group_count = rng.one_of(&[0, 1, 1, 2, 5, 90]);
    let groups = letters(rng, b"AAA//+9gwKNi", 4 * group_count);
    groups + rng.one_of(&["AA==", "/w==", "IAo=", "gAAg"])
}

fn letters(rng: &mut SeededRng, alphabet: &[u8], count: usize) -> String {
    (0..count)
        .map(|_| char::from(rng.one_of(alphabet)))
        .collect()
}
