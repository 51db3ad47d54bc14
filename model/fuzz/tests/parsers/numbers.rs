//! Fuzzes number parsing, ordering and arithmetic. The input is two numbers, one per line.

use std::str::FromStr;

use bigdecimal::BigDecimal;
use lookback_protocol::number::Number;

pub fn check(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else {
        return;
    };
    let (one, other) = text.split_once('\n').unwrap_or((text, "1"));
    let (Ok(one), Ok(other)) = (read(one), read(other)) else {
        return;
    };
    // The key encoding preserves numeric order.
    assert_eq!(encoded(&one).cmp(&encoded(&other)), one.cmp(&other));
    assert_eq!(exact(&one).cmp(&exact(&other)), one.cmp(&other));
    let sum = one.checked_add(&other);
    assert_eq!(sum, other.checked_add(&one));
    if let Ok(sum) = sum {
        assert_eq!(exact(&sum), exact(&one) + exact(&other));
    }
    if let Ok(difference) = one.checked_sub(&other) {
        assert_eq!(exact(&difference), exact(&one) - exact(&other));
    }
}

/// Parses a number, and checks the round trips through text and the key encoding.
fn read(text: &str) -> Result<Number, ()> {
    let number = Number::parse(text).map_err(|error| assert!(!error.to_string().is_empty()))?;
    let printed = number.to_string();
    assert_eq!(Number::parse(&printed), Ok(number), "{text}");
    let bytes = encoded(&number);
    assert_eq!(Number::decode_ordered(&bytes), Some((number, bytes.len())));
    // The largest size is that of a negative number whose 38 digits span 20 digit pairs.
    assert!((1..=22).contains(&number.size_bytes()), "{text}");
    assert_eq!(exact(&number), BigDecimal::from_str(text).unwrap());
    Ok(number)
}

fn encoded(number: &Number) -> Vec<u8> {
    let mut bytes = Vec::new();
    number.encode_ordered(&mut bytes);
    bytes
}

/// The same number in an independent library, as the oracle.
fn exact(number: &Number) -> BigDecimal {
    BigDecimal::from_str(&number.to_string()).unwrap()
}
