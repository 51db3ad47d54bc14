//! Converts the timestamps of a service to the times of a failure report, which count only the case's own waits and so
//! are the same in every run. If the service's clock showed 1700000000 after 60 s of waits, 1700000005 becomes 65 s.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use lookback_reporting::failure_report::plain::MOMENT;
use regex::{Captures, Regex};

/// A number of seconds since 1970 that has ten digits, with the character before it. One in quotes belongs to an item
/// or a name.
static TIMESTAMP: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"(^|[ \[,:])([1-9]\d{9}(?:\.\d+)?)\b").ok());

/// Ten years. A timestamp further from the start, such as 0 or one in milliseconds, is more useful unconverted.
const DISTANCE_S_MAX: f64 = 3_650.0 * 86_400.0;

#[derive(Clone, Copy)]
struct Reading {
    /// The timestamp that the service has shown.
    shown_s: f64,
    /// The seconds that the case had waited by then.
    at_s: f64,
}

#[derive(Clone, Default)]
pub struct ReportClock {
    readings: Vec<Reading>,
    /// The creation time of the first table. It is the fallback if the case has never read the service's clock.
    creation: Option<Reading>,
}

impl ReportClock {
    pub fn note_reading(&mut self, shown_s: f64, at_s: f64) {
        self.readings.push(Reading { shown_s, at_s });
    }

    pub fn note_creation(&mut self, shown_s: f64, at_s: f64) {
        self.creation.get_or_insert(Reading { shown_s, at_s });
    }

    /// The seconds since the start, by the nearest reading. They are negative for a time before it.
    pub fn seconds_since_start(&self, timestamp_s: f64) -> Option<i64> {
        let distance_ms = |reading: &&Reading| ((reading.shown_s - timestamp_s).abs() * 1e3) as u64;
        let nearest = self.readings.iter().min_by_key(distance_ms);
        let nearest = nearest.or(self.creation.as_ref())?;
        let since_start_s = nearest.at_s + timestamp_s - nearest.shown_s;
        (since_start_s.abs() < DISTANCE_S_MAX).then(|| since_start_s.round() as i64)
    }

    /// The expected and the actual text with each timestamp replaced by a relative time (a [`MOMENT`]), unless rounding
    /// would hide how the two differ.
    pub(super) fn with_moments(&self, sides: [String; 2]) -> [String; 2] {
        let Some(pattern) = TIMESTAMP.as_ref() else {
            return sides;
        };
        let (mut timestamps, mut moments) = (BTreeSet::new(), BTreeSet::new());
        let mut replace = |found: &Captures<'_>| {
            let (whole, [before, timestamp]) = found.extract();
            let parsed_s = timestamp.parse::<f64>().ok();
            let Some(moment_s) = parsed_s.and_then(|it| self.seconds_since_start(it)) else {
                return whole.to_owned();
            };
            timestamps.insert(parsed_s.map(f64::to_bits));
            moments.insert(moment_s);
            format!("{before}{{\"{MOMENT}\":{moment_s}}}")
        };
        let relative = sides.each_ref().map(|side| pattern.replace_all(side, &mut replace).into_owned());
        let is_single_value = sides.iter().all(|it| pattern.find_iter(it).count() == 1);
        match is_single_value && moments.len() < timestamps.len() {
            true => sides,
            false => relative,
        }
    }
}

#[cfg(test)]
mod tests {
    use lookback_reporting::failure_report::plain;

    use super::*;

    fn shown(expected: &str, got: &str) -> [String; 2] {
        let mut clock = ReportClock::default();
        clock.note_creation(1_800_000_000.0, 0.0);
        let sides = clock.with_moments([expected, got].map(str::to_owned));
        sides.map(|it| plain::text(&it))
    }

    #[test]
    fn timestamps_become_times_of_the_report() {
        assert_eq!(
            shown(r#"{"Expiry":{"$near":[1803024000.2,3600]}}"#, "1791360000"),
            ["{Expiry: 35d 00:00:00 give or take 3600}", "100 days before the start"]
        );
    }

    #[test]
    fn a_difference_of_less_than_a_second_and_the_numbers_of_items_stay() {
        let close = ["1800000005.1", "1800000005.2"];
        assert_eq!(shown(close[0], close[1]), close);
        assert_eq!(shown(r#"{"N":"1800000005"}"#, "1")[0], "1800000005");
    }
}
