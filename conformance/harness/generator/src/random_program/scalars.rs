//! Generates random strings, numbers and binary values, to cover combinations that the fixed lists in `hard` lack.
//! `hard`, `keys` and `values` call it.

use lookback_machine::attribute::Scalar;
use lookback_machine::random::Random;
use lookback_traffic::rng::SeededRng;

/// The parts of random strings. Most of them mean something in JSON, Ion, CSV, a URL or a format string.
#[rustfmt::skip]
const FRAGMENTS: [&str; 33] = [
    "a", "\n", "\n", "\r\n", "\r", "\"", "\"", "'", "\\", "\\", ",", " ", " ", "\t", "#", "/", "*",
    ":", "{", "}", "]", "%s", "&", "=", "-", "n", "u", "0", "\u{8}\u{c}", "\u{1a}", "\u{a0}", "ß", "𝄞",
];
/// Numbers of significant digits. The larger ones are at the precision limits of common integer, float and decimal
/// types. DynamoDB allows 38.
const DIGIT_COUNTS: [usize; 13] = [1, 2, 3, 5, 8, 10, 16, 17, 19, 20, 29, 35, 38];
const EXPONENTS: [&str; 8] = ["", "", "", "E-3", "E-9", "E-90", "E+2", "E+80"];

/// The text of a random value of this type. It is never empty, so a key can have it.
pub(super) fn random_text(rng: &mut SeededRng, kind: Scalar) -> String {
    match kind {
        Scalar::S => string(rng),
        Scalar::N => number(rng),
        Scalar::B => base64(rng),
    }
}

/// One to five fragments, some of them repeated.
fn string(rng: &mut SeededRng) -> String {
    let mut text = String::new();
    for _ in 0..rng.between(1, 5) {
        let fragment = rng.one_of(&FRAGMENTS);
        text.push_str(&fragment.repeat(rng.one_of(&[1, 1, 2, 3])));
    }
    text
}

/// A number such as `-40.7E-9`.
fn number(rng: &mut SeededRng) -> String {
    let digit_count = rng.one_of(&DIGIT_COUNTS);
    // The first digit is never zero, and the others often are.
    let mut digits = letters(rng, b"123456789", 1);
    digits += &letters(rng, b"000123456789", digit_count - 1);
    let point_position = rng.position_below(digit_count);
    let has_fraction = rng.one_of(&[false, true]);
    if has_fraction && point_position > 0 {
        digits.insert(point_position, '.');
    }
    let exponent = rng.one_of(&EXPONENTS);
    let sign = rng.one_of(&["", "-"]);
    format!("{sign}{digits}{exponent}")
}

/// Bytes in base64: mostly zeros (`A`) and high bytes (`/`, `+`), with each kind of padding.
fn base64(rng: &mut SeededRng) -> String {
    // Base64 comes in groups of four letters, and only the last group may be padded.
    let group_count = rng.one_of(&[0, 1, 1, 2, 5, 90]);
    let groups = letters(rng, b"AAA//+9gwKNi", 4 * group_count);
    let last_group = rng.one_of(&["AA==", "/w==", "IAo=", "gAAg"]);
    groups + last_group
}

/// `count` random letters of an alphabet. One that is listed twice is twice as likely.
fn letters(rng: &mut SeededRng, alphabet: &[u8], count: usize) -> String {
    (0..count).map(|_| char::from(rng.one_of(alphabet))).collect()
}
