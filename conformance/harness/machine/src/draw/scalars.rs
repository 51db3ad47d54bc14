//! Composes strings, numbers and bytes at random, for the combinations that no list of hard values has.

use lookback_traffic::rng::SeededRng;

/// Each means something in JSON, Ion, CSV, a URL or a format string.
#[rustfmt::skip]
const FRAGMENTS: [&str; 32] = [
    "\n", "\n", "\r\n", "\r", "\"", "\"", "'", "\\", "\\", ",", " ", " ", "\t", "#", "/", "*",
    ":", "{", "}", "]", "%s", "&", "=", "-", "n", "u", "0", "\u{8}\u{c}", "\u{1a}", "\u{a0}", "ß", "𝄞",
];

/// A value of the type `S`, `N` or `B` that a key can have.
pub(super) fn composed(rng: &mut SeededRng, kind: &str) -> String {
    match kind {
        "S" => text(rng),
        "N" => number(rng),
        _ => base64(rng),
    }
}

fn text(rng: &mut SeededRng) -> String {
    let count = rng.between(1, 5);
    (0..count)
        .map(|_| rng.pick("a", &FRAGMENTS).repeat(rng.pick(1, &[1, 2, 3])))
        .collect()
}

fn letters(rng: &mut SeededRng, alphabet: &[u8], count: usize) -> String {
    (0..count)
        .filter_map(|_| rng.choose(alphabet))
        .map(char::from)
        .collect()
}

/// The counts of digits lie at the limits of machine types.
fn number(rng: &mut SeededRng) -> String {
    let count = rng.pick(1, &[2, 3, 5, 8, 10, 16, 17, 19, 20, 29, 35, 38]);
    let mut digits = letters(rng, b"123456789", 1) + &letters(rng, b"000123456789", count - 1);
    if let point @ 1.. = rng.below(count as u64) as usize * rng.pick(0, &[1]) {
        digits.insert(point, '.');
    }
    let exponent = rng.pick("", &["", "", "E-3", "E-9", "E-90", "E+2", "E+80"]);
    format!("{}{digits}{exponent}", rng.pick("", &["-"]))
}

fn base64(rng: &mut SeededRng) -> String {
    let count = 4 * rng.pick(0, &[1, 1, 2, 5, 90]);
    letters(rng, b"AAA//+9gwKNi", count) + rng.pick("AA==", &["/w==", "IAo=", "gAAg"])
}
