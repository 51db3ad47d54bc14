//! Fuzzes number parsing, ordering and arithmetic. The input is two numbers, one per line.

use std::str::FromStr;

use bigdecimal::BigDecimal;
use lookback_protocol::number::Number;

pub fn check(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else {
        return;
    };
    let (left, right) = text.split_once('\n').unwrap_or((text, "1"));
    let (Ok(left), Ok(right)) = (parse_and_check(left), parse_and_check(right)) else {
        return;
    };
    // The key encoding preserves numeric order.
    assert_eq!(encoded(&left).cmp(&encoded(&right)), left.cmp(&right));
    assert_eq!(to_big_decimal(&left).cmp(&to_big_decimal(&right)), left.cmp(&right));
    let sum = left.checked_add(&right);
    assert_eq!(sum, right.checked_add(&left));
    if let Ok(sum) = sum {
        assert_eq!(to_big_decimal(&sum), to_big_decimal(&left) + to_big_decimal(&right));
    }
    if let Ok(difference) = left.checked_sub(&right) {
        assert_eq!(to_big_decimal(&difference), to_big_decimal(&left) - to_big_decimal(&right));
    }
}

/// Parses a number, and checks the round trips through text and the key encoding.
fn parse_and_check(text: &str) -> Result<Number, ()> {
    let number = Number::parse(text).map_err(|error| assert!(!error.to_string().is_empty()))?;
    let printed = number.to_string();
    assert_eq!(Number::parse(&printed), Ok(number), "{text}");
    let bytes = encoded(&number);
    assert_eq!(Number::decode_ordered(&bytes), Some((number, bytes.len())));
    // The largest size is that of a negative number whose 38 digits span 20 digit pairs.
    assert!((1..=22).contains(&number.size_bytes()), "{text}");
    assert_eq!(to_big_decimal(&number), BigDecimal::from_str(text).unwrap());
    Ok(number)
}

fn encoded(number: &Number) -> Vec<u8> {
    let mut bytes = Vec::new();
    number.encode_ordered(&mut bytes);
    bytes
}

/// The same number in an independent library, as the oracle.
fn to_big_decimal(number: &Number) -> BigDecimal {
    BigDecimal::from_str(&number.to_string()).unwrap()
}
