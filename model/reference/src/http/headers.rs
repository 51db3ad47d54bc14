//! The headers that every response carries.

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimePrinter;

/// The latest supported time, in microseconds since the Unix epoch: the end of 9998, the last full year that the Date
/// header can be formatted for.
pub const END_US: i64 = 253_370_764_799_999_999;

/// How long a request id is, in characters (WIRE-009).
const ID_CHARS: usize = 52;

/// 32 characters, as on the live service, so each encodes five bits.
const ID_ALPHABET: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/// The identifier of a request: 52 upper-case letters and digits (WIRE-009). With one `seed`, each `request_number`
/// gives a different id. Ids from different seeds are unlikely to collide.
pub fn request_id(seed: u64, request_number: u64) -> String {
    let mut state = seed.wrapping_add(mix(request_number));
    let mut id = String::with_capacity(ID_CHARS);
    while id.len() < ID_CHARS {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = mix(state);
        // A 64-bit number yields twelve characters of five bits.
        for _ in 0..12.min(ID_CHARS - id.len()) {
            id.extend(ID_ALPHABET.get((bits & 31) as usize).map(|byte| char::from(*byte)));
            bits >>= 5;
        }
    }
    id
}

/// SplitMix64's finaliser: a bijection in which every input bit affects every output bit.
fn mix(value: u64) -> u64 {
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

/// Builds the Content-Type, x-amz-crc32, x-amzn-requestid and Date headers (WIRE-002, -009, -010). Date is omitted if
/// `now_us` is outside the calendar's range.
pub fn answer_headers(id: String, now_us: i64, content_type: &str, body: &[u8]) -> Vec<(&'static str, String)> {
    let mut headers = vec![
        ("content-type", content_type.to_owned()),
        ("x-amz-crc32", crc32fast::hash(body).to_string()),
        ("x-amzn-requestid", id),
    ];
    headers.extend(date(now_us).map(|date| ("date", date)));
    headers
}

/// Formats the Date header, from which clients estimate clock skew.
fn date(now_us: i64) -> Option<String> {
    let instant = Timestamp::from_second(now_us.div_euclid(1_000_000)).ok()?;
    DateTimePrinter::new().timestamp_to_rfc9110_string(&instant).ok()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ids_are_unique_and_have_the_aws_format() {
        let ids: BTreeSet<_> = (0..10_000).map(|request_number| request_id(7, request_number)).collect();
        assert_eq!(ids.len(), 10_000);
        assert!(ids.iter().all(|id| id.len() == 52));
        assert!(ids.iter().flat_map(|id| id.bytes()).all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit()));
        assert_ne!(request_id(7, 0), request_id(8, 0));
    }

    #[test]
    fn dates_have_the_http_format() {
        assert_eq!(date(784_111_777_999_999).unwrap(), "Sun, 06 Nov 1994 08:49:37 GMT");
        assert_eq!(date(0).unwrap(), "Thu, 01 Jan 1970 00:00:00 GMT");
        assert!(date(END_US).is_some());
    }

    #[test]
    fn the_checksum_is_the_decimal_crc_32() {
        let checksum = |body| answer_headers(String::new(), 0, "text/plain", body)[1].1.clone();
        assert_eq!(checksum(b"123456789".as_slice()), "3421780262");
        assert_eq!(checksum(b"".as_slice()), "0");
    }
}
