//! Legal scalar values that careless code changes, merges or misorders.

use std::collections::BTreeSet;

use lookback_protocol::number::Number;
use lookback_protocol::value::{AttributeValue, Item};
use serde_json::{Map, Value, json};

use super::Scalar;
use crate::rng::SeededRng;

#[rustfmt::skip]
const TEXTS: &[&str] = &[
    // Trimming, case folding and collation.
    "a", "A", "a ", " a", "a\t", "a\n", " ", "a  b", "a b", "ab", "B", "Z", "_", "~", "ß", "ss", "İ", "ı", "\u{a0}a\u{3000}",
    // Line endings and control characters.
    "a\nb", "a\r\nb", "a\rb", "a\n\nb", "a\u{85}b", "a\u{2028}b\u{2029}", "\0", "a\0", "a\0b", "a\0c", "\u{1a}", "\u{1b}[0m", "\u{7f}",
    // Normalisation.
    "e", "\u{e9}", "e\u{301}", "\u{212b}", "\u{c5}", "\u{fb01}", "fi", "\u{ff21}", "\u{d55c}", "\u{1112}\u{1161}\u{11ab}",
    // Encodings. UTF-16 sorts supplementary characters before U+E000.
    "\u{80}", "\u{ff}", "\u{100}", "\u{7ff}", "\u{800}", "\u{d7ff}", "\u{e000}", "\u{feff}a", "\u{fffd}", "\u{ffff}", "\u{10000}",
    "\u{10ffff}", "😀", "😁", "👩\u{200d}👧\u{fe0f}", "日本語", "\u{202e}שלום", "a\u{200b}", "Ã©", "€“”",
    // Quoting and escaping in JSON, Ion, CSV, SQL, XML, URLs and templates.
    "\"", "\"a\"", "a\"\"b", "'", "it's", "a''b", "'''", "\\", "a\\", "\\\\", "\\n", "\\u0041", "\\\"", "\\N", "a,b", "a;b", "a\tb", "a|b", "a+b",
    "%", "a%20b", "%s", "?", "*", "<a>&amp;", "${a}", "{{a}}", "=1+1", "#a", "-- a", "// a", "/* a */", "a::b", ",]", "}{", "a: b, c",
    // Paths.
    ".", "..", "/", "a/", "a/b", "a//b", "../a", "a.b", "a[0]", "https://example.com/a?b=c#d",
    // Text that looks like another type.
    "0", "1", "01", "007", "1.0", "1.50", "1e3", "1d3", "-1", "+1", "2", "10", "0x1F", "9007199254740993", "true", "false", "True", "no",
    "null", "NULL", "None", "NaN", "nan", "N/A", "Infinity", "undefined", "[]", "{}", "[1, 2]", "{\"S\": \"a\"}", "YQ==", "b'a'", "2024-02-29",
    "2024-02-29T12:00:00.120+01:00", "1970-01-01T00:00:00Z", "550E8400-E29B-41D4-A716-446655440000", "$ion_1_0", "$dynamodb_SS", "$1",
    "arn:aws:dynamodb:us-east-1:123456789012:table/a",
    // Pairs with the same hash: Java's, CRC-32, FNV-1a.
    "Aa", "BB", "plumless", "buckeroo", "costarring", "liquid",
];

/// Non-negative edge-case numbers.
#[rustfmt::skip]
const MAGNITUDES: &[&str] = &[
    "0", "1", "2", "9", "10", "100", "1200", "0.1", "0.5", "1.5", "1.05", "19.99", "0.001", "1E-7", "1.5E-10", "0.30000000000000004",
    // The ends of integer and floating-point types.
    "128", "256", "65536", "16777217", "2147483647", "2147483648", "4294967297", "9007199254740992", "9007199254740993",
    "9223372036854775807", "9223372036854775808", "18446744073709551617", "1E21", "1E38", "3.5E38", "1E-46", "1E100",
    // Timestamps.
    "1700000000", "1700000000123", "1700000000.123456789",
    // Neighbours in the last of 38 digits, and the ends of the range (ITEM-007).
    "12345678901234567890123456789012345678", "12345678901234567890123456789012345679", "99999999999999999999999999999999999999",
    "1.0000000000000000000000000000000000001", "0.99999999999999999999999999999999999999", "1E-130", "2E-130", "1E125",
    "9.9999999999999999999999999999999999999E125", "1.2345678901234567890123456789012345678E-93",
];

#[rustfmt::skip]
const BYTES: &[&[u8]] = &[
    // Terminators, padding and signed comparison.
    b"\0", b"\0\0", b"\0\x01", b"\x01", b"\x01\0", b"\0\xff", b"\x7f", b"\x80", b"\x81", b"\xfe", b"\xff", b"\xff\0", b"\xff\xff", b"a\0b", b"a\0c",
    // The characters + and / of base64, and bytes that are base64 or hexadecimal themselves.
    b"\xfb\xef\xbe", b"\xff\xff\xff", b"\xf8", b"\xd0", b"YQ==", b"abcd", b"00ff", b"\\x00",
    // Text, broken text and magic numbers.
    b"a", b"A", b"a ", b" a", b"\n", b"\r\n", b"\"", b"1", b"{}", b"\xc3\xa9", b"\xc3", b"\xc0\x80", b"\xed\xa0\x80", b"\xef\xbb\xbfa", b"\xef\xbf\xbd",
    b"\x28\xb5\x2f\xfd", b"\xe0\x01\0\xea", b"\x1f\x8b\x08\0\0\0\0\0\0\x03\x4b\x04\0\x43\xbe\xb7\xe8\x01\0\0\0",
];

/// Distinct, non-empty texts that fit into any key.
pub fn texts() -> Vec<String> {
    let ranges = ['\u{1}'..='\u{1f}', ' '..='~', '\u{80}'..='\u{ff}'];
    let edge_cases = TEXTS.iter().map(|text| (*text).to_owned());
    edge_cases.chain(ranges.map(String::from_iter)).collect()
}

/// Distinct numbers from the whole range, with both signs.
pub fn numbers() -> Vec<Number> {
    let positive = MAGNITUDES.iter().filter_map(|text| text.parse().ok());
    let signed = positive.flat_map(|number: Number| [number.negate(), number]);
    signed.collect::<BTreeSet<_>>().into_iter().collect()
}

/// Distinct, non-empty binaries that fit into any key.
pub fn bytes() -> Vec<Vec<u8>> {
    let edge_cases = BYTES.iter().map(|bytes| bytes.to_vec());
    edge_cases.chain([(0..=u8::MAX).collect()]).collect()
}

/// A few small attributes with edge-case names and values, in DynamoDB JSON. Each name starts with `hard`.
pub(crate) fn edge_case_attributes_json(seed: u64) -> Map<String, Value> {
    let attributes = edge_case_attributes(&mut SeededRng::new(seed, 0)).into_iter();
    attributes.map(|(name, it)| (name, json!(it))).collect()
}

/// A few small attributes of different types, with edge-case names and values.
pub(super) fn edge_case_attributes(rng: &mut SeededRng) -> Item {
    use AttributeValue::{B, Bool, Bs, N, Ns, Null, S, Ss};
    let text = |rng: &mut SeededRng| rng.pick("", TEXTS).to_owned();
    let binary = |rng: &mut SeededRng| rng.pick(&[][..], BYTES).to_vec();
    let number = Number::parse(rng.pick("-1", MAGNITUDES));
    let nested = match rng.below(5) {
        0 => Ss([text(rng), text(rng)].into()),
        1 => Ns([random_number(rng), random_number(rng)].into()),
        2 => Bs([binary(rng), binary(rng)].into()),
        3 => AttributeValue::list(vec![Null, Bool(false), AttributeValue::list(Vec::new()), S("".into())]),
        _ => AttributeValue::map(Item::from_iter([("S".to_owned(), AttributeValue::map(Item::new()))])),
    };
    Item::from_iter([
        ("hard_text".to_owned(), S(text(rng).into())),
        ("hard_number".to_owned(), number.map_or(Null, N)),
        ("hard_bytes".to_owned(), B(binary(rng).into())),
        (format!("hard {}", text(rng)), nested),
    ])
}

/// A random edge-case value of the key type `descriptor` (`S`, `N` or `B`).
pub(super) fn scalar(descriptor: &str, rng: &mut SeededRng) -> Scalar {
    match descriptor {
        "N" => Scalar::N(edge_case_number(rng)),
        "B" => Scalar::B(edge_case_bytes(rng)),
        _ => Scalar::S(edge_case_text(rng)),
    }
}

pub(super) fn edge_case_text(rng: &mut SeededRng) -> String {
    rng.pick("a", TEXTS).to_owned()
}

/// A random one of the edge-case binaries.
pub(super) fn edge_case_bytes(rng: &mut SeededRng) -> Vec<u8> {
    rng.pick(&b"a"[..], BYTES).to_vec()
}

/// A random one of the edge-case numbers, with either sign.
pub(super) fn edge_case_number(rng: &mut SeededRng) -> Number {
    let number = Number::parse(rng.pick("3", MAGNITUDES)).unwrap_or_else(|_| Number::from(0_u64));
    if rng.chance_per_mille(300) { number.negate() } else { number }
}

/// A number with any sign, precision and exponent.
pub(super) fn random_number(rng: &mut SeededRng) -> Number {
    let sign = rng.pick("", &["-"]);
    let digits = (0..rng.between(1, 38)).map(|_| char::from(b'1' + rng.below(9) as u8));
    let digits: String = digits.collect();
    // With up to 38 digits, exponents from -130 to 87 stay within DynamoDB's range.
    let exponent = rng.below(218) as i64 - 130;
    Number::parse(&format!("{sign}{digits}E{exponent}")).unwrap_or_else(|_| Number::from(0_u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edge_case_values_are_legal_and_distinct() {
        assert_eq!(numbers().len(), 2 * MAGNITUDES.len() - 1);
        assert_eq!(BTreeSet::from_iter(texts()).len(), texts().len());
        assert_eq!(BTreeSet::from_iter(bytes()).len(), bytes().len());
    }
}
