//! Truncates timestamps and formats them for messages.

use jiff::Timestamp;
use lookback_protocol::time::{DAY_US, MILLISECOND_US, SECOND_US};

/// Formats with exactly three fractional digits: `2026-09-18T15:07:28.123Z`.
pub(crate) fn iso_8601_millis(instant_us: i64) -> String {
    format!("{:.3}", to_timestamp(instant_us))
}

/// Formats with as many groups of three fractional digits as it takes: `2026-09-18T15:07:55.100Z`. A whole second has
/// no fraction (AWS records S10 and 19.4 in `corpus/records`).
pub(crate) fn iso_8601_shortest(instant_us: i64) -> String {
    iso_8601_shortest_ns(i128::from(instant_us) * 1_000)
}

/// Like [`iso_8601_shortest`], with nanoseconds: `2026-09-18T15:07:55.095044918Z`. A year beyond 9999 has a plus
/// (record 19.16).
pub(crate) fn iso_8601_shortest_ns(instant_ns: i128) -> String {
    // The calendar repeats every 400 years, which is how a year beyond jiff's range is found.
    const CYCLE_NS: i128 = 146_097 * DAY_US as i128 * 1_000;
    if instant_ns >= CYCLE_NS {
        let early = iso_8601_shortest_ns(instant_ns % CYCLE_NS);
        let (year, rest) = early.split_at(4);
        let year = year.parse().unwrap_or(0) + 400 * (instant_ns / CYCLE_NS);
        return format!("{}{year}{rest}", if year > 9999 { "+" } else { "" });
    }
    let instant = Timestamp::from_nanosecond(instant_ns).unwrap_or(Timestamp::MIN);
    let units_ns = [1_000_000_000, 1_000_000, 1_000];
    let groups = units_ns.iter().take_while(|unit| instant_ns % **unit != 0);
    format!("{instant:.*}", 3 * groups.count())
}

/// Formats as the message about switches of the billing mode does: `Fri Sep 18 09:01:50 UTC 2026`.
pub(crate) fn with_weekday(instant_us: i64) -> String {
    let instant = to_timestamp(instant_us);
    instant.strftime("%a %b %d %H:%M:%S UTC %Y").to_string()
}

/// Truncates to milliseconds, the precision of timestamps in responses.
pub(crate) fn truncate_to_milliseconds(instant_us: i64) -> i64 {
    instant_us - instant_us.rem_euclid(MILLISECOND_US)
}

/// Truncates to seconds, the precision of the start of a recovery window.
pub(crate) fn truncate_to_seconds(instant_us: i64) -> i64 {
    instant_us - instant_us.rem_euclid(SECOND_US)
}

/// Converts to a calendar timestamp, clamped to the supported range.
fn to_timestamp(instant_us: i64) -> Timestamp {
    let limit = if instant_us < 0 { Timestamp::MIN } else { Timestamp::MAX };
    Timestamp::from_microsecond(instant_us).unwrap_or(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_instants_print_as_dates() {
        assert_eq!(iso_8601_millis(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(iso_8601_millis(951_782_400_123_456), "2000-02-29T00:00:00.123Z");
        assert_eq!(with_weekday(1_789_722_110_528_000), "Fri Sep 18 09:01:50 UTC 2026");
    }

    #[test]
    fn a_whole_second_prints_without_a_fraction() {
        assert_eq!(iso_8601_shortest(1_789_744_048_000_000), "2026-09-18T15:07:28Z");
        assert_eq!(iso_8601_shortest(1_789_744_048_100_000), "2026-09-18T15:07:28.100Z");
        assert_eq!(iso_8601_shortest_ns(1_789_744_075_095_044_918), "2026-09-18T15:07:55.095044918Z");
        assert_eq!(iso_8601_shortest_ns(1_789_744_048_000_000_000), "2026-09-18T15:07:28Z");
    }
}
