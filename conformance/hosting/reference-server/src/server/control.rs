//! The HTTP route that reads and moves the server's clock. It is small enough for any emulator to offer it.
//!
//! | request | response |
//! |---|---|
//! | `GET /_lookback/clock` | `{"now": 1763640000.25}`: epoch seconds |
//! | `POST /_lookback/clock` with `{"advance_s": 3456000}` | the same shape, after that time has passed |
//! | `POST /_lookback/clock` with `{"set": 1767096000}` | the same shape; not backwards |
//! | `POST /_lookback/clock` with `{"mark": "second"}` or `"millisecond"` | an instant between earlier and later calls; used by the Python package |
//! | any other body | HTTP 400 with `{"error": "what to send"}` |
//! | any other method | HTTP 405 |
//!
//! Requests carry no signature. Numbers may have fractions down to a microsecond; finer ones are rounded.
//!
//! `Date` headers follow the clock. Once it has moved, responses also have `Age: 0`, because the AWS SDK for JavaScript
//! would otherwise adjust its own clock and repeat every rejected call.

use serde_json::{Map, Value};

use super::clock::{Clock, seconds_text};

/// The path prefix of Lookback's control routes.
pub const PREFIX: &str = "/_lookback/";

/// The clock route.
pub const PATH: &str = "/_lookback/clock";

/// The largest body that is read, in bytes.
pub const BODY_BYTES_MAX: usize = 4096;

const USAGE: &str = "send {\"advance_s\": <seconds, 0 or more>} or {\"set\": <epoch seconds, not backwards>}";

/// A requested clock change.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Move {
    AdvanceUs(u64),
    SetUs(i64),
    /// Returns a whole second between all earlier and all later calls, moving the clock if necessary.
    SeparatingSecond,
    /// The same with a whole millisecond.
    SeparatingMillisecond,
}

/// Responds to `GET`: `{"now": ...}`.
pub fn show(clock: &mut Clock) -> String {
    time_body(clock.now_us())
}

/// Responds to `POST`: returns, in the format of [`show`], the new time or (for `mark`) the instant between earlier and
/// later calls. Returns an error message for an invalid request.
pub fn apply(clock: &mut Clock, body: &[u8]) -> Result<String, String> {
    let moved = match parse(body)? {
        Move::AdvanceUs(by_us) => clock.advance(by_us),
        Move::SetUs(to_us) => clock.set(to_us),
        Move::SeparatingSecond => clock.separating_second(),
        Move::SeparatingMillisecond => clock.separating_millisecond(),
    };
    moved.map(time_body).map_err(|error| format!("{error}: {USAGE}"))
}

/// The time to which a valid request moves the clock, if it names one.
pub(super) fn destination_us(now_us: i64, body: &[u8]) -> Option<i64> {
    match parse(body).ok()? {
        Move::AdvanceUs(by_us) => now_us.checked_add_unsigned(by_us),
        Move::SetUs(to_us) => Some(to_us),
        Move::SeparatingSecond | Move::SeparatingMillisecond => None,
    }
}

/// The JSON body of an error response.
pub fn error_body(text: &str) -> String {
    Value::from(Map::from_iter([("error".to_owned(), Value::from(text))])).to_string()
}

fn time_body(now_us: i64) -> String {
    format!("{{\"now\": {}}}", seconds_text(now_us))
}

fn parse(body: &[u8]) -> Result<Move, String> {
    let value: Value =
        serde_json::from_slice(body).map_err(|error| format!("the body is not JSON ({error}): {USAGE}"))?;
    let object = value.as_object().ok_or_else(|| format!("the body is not a JSON object: {USAGE}"))?;
    let mut members = object.iter();
    let (Some((name, value)), None) = (members.next(), members.next()) else {
        return Err(format!("the body has {} fields instead of one: {USAGE}", object.len()));
    };
    match name.as_str() {
        "advance_s" => Ok(Move::AdvanceUs(micros(name, value)?)),
        "set" => i64::try_from(micros(name, value)?)
            .map(Move::SetUs)
            .map_err(|_| format!("\"set\" is after the end of the clock: {USAGE}")),
        "mark" => match value.as_str() {
            Some("second") => Ok(Move::SeparatingSecond),
            Some("millisecond") => Ok(Move::SeparatingMillisecond),
            _ => Err(r#"send {"mark": "second"} or {"mark": "millisecond"}"#.to_owned()),
        },
        other => Err(format!("unknown field {}: {USAGE}", Value::from(other))),
    }
}

/// Seconds to microseconds. Whole seconds are taken exactly; fractions are rounded to the nearest.
fn micros(name: &str, value: &Value) -> Result<u64, String> {
    let invalid = |problem: &str| Err(format!("\"{name}\" {problem}: {USAGE}"));
    if let Some(whole) = value.as_u64() {
        return whole.checked_mul(1_000_000).map_or_else(|| invalid("is too large"), Ok);
    }
    let Some(seconds) = value.as_f64() else {
        return invalid("is not a number");
    };
    if seconds < 0.0 {
        return invalid("is negative");
    }
    let micros = (seconds * 1e6).round();
    // Beyond 2^63 the conversion would saturate.
    if !micros.is_finite() || micros >= 9.2e18 {
        return invalid("is too large");
    }
    Ok(micros as u64)
}

#[cfg(test)]
mod tests {
    use super::super::clock::ClockKind;
    use super::*;

    fn clock() -> Clock {
        Clock::new(ClockKind::Manual, Some(1_763_640_000_250_000))
    }

    #[test]
    fn the_clock_is_shown_in_epoch_seconds() {
        assert_eq!(show(&mut clock()), r#"{"now": 1763640000.25}"#);
    }

    #[test]
    fn a_move_returns_the_new_time() {
        for (body, now) in [
            (r#"{"advance_s": 3456000}"#, "1767096000.25"),
            (r#"{"advance_s": 0.000001}"#, "1763640000.250001"),
            (r#"{"advance_s": 0}"#, "1763640000.25"),
            (r#"{"advance_s": 1e2}"#, "1763640100.25"),
            (r#"{"set": 1763640000.25}"#, "1763640000.25"),
            (r#"{"set": 1767096000}"#, "1767096000"),
            (r#"{"set": 1767096000.123456}"#, "1767096000.123456"),
        ] {
            assert_eq!(apply(&mut clock(), body.as_bytes()), Ok(format!("{{\"now\": {now}}}")), "{body}");
        }
    }

    #[test]
    fn errors_explain_the_expected_input() {
        let bodies = [
            "",
            "40 days",
            "[]",
            "3",
            "null",
            "{}",
            r#"{"advance_s": 1, "set": 2}"#,
            r#"{"advance": 1}"#,
            r#"{"advance_s": "1"}"#,
            r#"{"advance_s": null}"#,
            r#"{"advance_s": -1}"#,
            r#"{"advance_s": -0.5}"#,
            r#"{"advance_s": 1e30}"#,
            r#"{"advance_s": 18446744073709551615}"#,
            r#"{"advance_s": 300000000000}"#,
            r#"{"set": 1763640000.249999}"#,
            r#"{"set": -1}"#,
            r#"{"set": 300000000000}"#,
            r#"{"set": 18446744073709}"#,
        ];
        let mut clock = clock();
        let answers: Vec<_> =
            bodies.iter().map(|body| (body, apply(&mut clock, body.as_bytes()).unwrap_err())).collect();
        for (body, answer) in &answers {
            assert!(answer.ends_with(USAGE), "{body}: {answer}");
        }
        assert_eq!(show(&mut clock), r#"{"now": 1763640000.25}"#, "a rejected request leaves the clock unchanged");
        let texts: Vec<_> =
            answers.iter().map(|(body, text)| format!("{body:<42} {}", text.trim_end_matches(USAGE))).collect();
        insta::assert_snapshot!(texts.join("\n"));
    }

    #[test]
    fn error_bodies_escape_quoted_input() {
        let error = apply(&mut clock(), br#"{"a\"b": 1}"#).unwrap_err();
        let body: Value = serde_json::from_str(&error_body(&error)).unwrap();
        assert_eq!(body.get("error").and_then(Value::as_str), Some(error.as_str()));
    }
}
