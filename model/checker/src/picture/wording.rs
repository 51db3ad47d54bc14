//! Formats times and durations, and escapes names for terminals and markup.

use crate::contract::Grade;
use lookback_files::is_hidden;
use lookback_protocol::time::DAY_US;

/// Timestamps in the years 2000 to 2099 are treated as Unix times.
const UNIX_TIME_RANGE_US: std::ops::Range<i64> = 946_684_800_000_000..4_102_444_800_000_000;
/// A picture that spans less than this shows microseconds.
const SHORT_TIMELINE_US: u64 = 20_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeFormat {
    /// Whether times are shown as times of day (UTC) instead of seconds on the clock that recorded the history.
    pub unix: bool,
    /// Whether microseconds are shown instead of milliseconds.
    micros: bool,
    /// Whether times are shown as days and times of day since the start.
    days: bool,
}

impl TimeFormat {
    /// Chooses a format that suits these times.
    pub fn of(times: &[i64]) -> Self {
        let first = times.iter().copied().min().unwrap_or_default();
        let last = times.iter().copied().max().unwrap_or_default();
        Self {
            unix: !times.is_empty() && UNIX_TIME_RANGE_US.contains(&first) && UNIX_TIME_RANGE_US.contains(&last),
            micros: last.abs_diff(first) < SHORT_TIMELINE_US,
            days: false,
        }
    }

    /// Chooses a format for the times since the start of a run, which may last for weeks.
    pub fn of_run(times: &[i64]) -> Self {
        let format = Self::of(times);
        Self { days: !format.unix && times.iter().any(|us| *us >= DAY_US), ..format }
    }

    /// The format for a single time, with milliseconds.
    pub fn at(us: i64) -> Self {
        Self { unix: UNIX_TIME_RANGE_US.contains(&us), micros: false, days: false }
    }

    /// A time: `12:00:03.120`, `+3.120 s` or `day 2 01:07:08`.
    pub fn time(self, us: i64) -> String {
        let fraction = if self.micros {
            format!("{:06}", us.unsigned_abs() % 1_000_000)
        } else {
            format!("{:03}", us.unsigned_abs() % 1_000_000 / 1_000)
        };
        let seconds = us.unsigned_abs() / 1_000_000;
        let (hours, minutes) = (seconds / 3_600 % 24, seconds / 60 % 60);
        if self.days {
            format!("day {} {hours:02}:{minutes:02}:{:02}", us / DAY_US, seconds % 60)
        } else if self.unix {
            format!("{hours:02}:{minutes:02}:{:02}.{fraction}", seconds % 60)
        } else {
            let sign = if us < 0 { '-' } else { '+' };
            format!("{sign}{seconds}.{fraction} s")
        }
    }

    pub fn axis_title(self) -> &'static str {
        if self.days {
            "time since the start"
        } else if self.unix {
            "UTC"
        } else {
            "seconds of the recorder's clock"
        }
    }
}

/// A duration with three significant digits: `2 ms`, `61.2 s`, `35 days`.
pub(crate) fn duration(us: u64) -> String {
    let (unit_us, name) = match us {
        0..1_000_000 => (1e3, "ms"),
        1_000_000..120_000_000 => (1e6, "s"),
        120_000_000..7_200_000_000 => (60e6, "min"),
        7_200_000_000..172_800_000_000 => (3_600e6, "h"),
        _ => (86_400e6, "days"),
    };
    format!("{} {name}", three_digits(us as f64 / unit_us))
}

fn three_digits(number: f64) -> String {
    let text = match number {
        100.0.. => return format!("{number:.0}"),
        10.0..100.0 => format!("{number:.1}"),
        1.0..10.0 => format!("{number:.2}"),
        _ => format!("{number:.3}"),
    };
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Describes how strong the evidence for a violation is.
pub(super) fn evidence_label(grade: Grade) -> &'static str {
    match grade {
        Grade::Documented => "against the contract",
        Grade::Inference => "against an inferred rule",
        Grade::Unspecified => "unspecified",
    }
}

/// Says how many more items have the same violation.
pub(super) fn more_items_note(more: u64) -> String {
    let items = if more == 1 { "item breaks" } else { "items break" };
    format!("{more} more {items} it in the same way")
}

/// Escapes control characters, bidirectional overrides and characters that XML forbids (`\n`, `\u{1b}`).
pub(super) fn escape_hidden(text: &str) -> String {
    escaped(text, is_hidden)
}

/// Like [`escape_hidden`], and also escapes all non-ASCII characters.
pub(super) fn escape_non_ascii(text: &str) -> String {
    escaped(text, |character| !character.is_ascii() || is_hidden(character))
}

fn escaped(text: &str, must_escape: impl Fn(char) -> bool) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        if must_escape(character) {
            out.extend(character.escape_default());
        } else {
            out.push(character);
        }
    }
    out
}

/// Truncates the text to a number of columns, with an ellipsis.
pub(super) fn truncate_to_width(text: &str, columns: usize, ellipsis: &str) -> String {
    if textwrap::core::display_width(text) <= columns {
        return text.to_owned();
    }
    let available_columns = columns.saturating_sub(textwrap::core::display_width(ellipsis));
    let mut out = String::new();
    let mut used_columns = 0;
    for character in text.chars() {
        used_columns += textwrap::core::display_width(character.encode_utf8(&mut [0; 4]));
        if used_columns > available_columns {
            break;
        }
        out.push(character);
    }
    out + ellipsis
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOON_US: i64 = 1_767_268_803_120_000;

    #[test]
    fn unix_times_become_times_of_day() {
        let time_format = TimeFormat::of(&[NOON_US, NOON_US + 61_200_000]);
        assert_eq!(time_format.time(NOON_US), "12:00:03.120");
    }

    #[test]
    fn non_unix_times_become_seconds() {
        let time_format = TimeFormat::of(&[0, NOON_US]);
        assert_eq!(time_format.time(61_200_999), "+61.200 s");
        assert_eq!(time_format.time(-1_500_000), "-1.500 s");
        assert_eq!(time_format.time(i64::MIN), "-9223372036854.775 s");
    }

    #[test]
    fn a_short_time_span_is_formatted_with_microseconds() {
        assert_eq!(TimeFormat::of(&[0, 1_500]).time(1_500), "+0.001500 s");
    }

    #[test]
    fn durations_have_at_most_three_significant_digits() {
        let formatted = [0, 350, 2_000, 61_200_000, 119_930_000, 600_000_000, 86_400_000_000].map(duration).join(", ");
        assert_eq!(formatted, "0 ms, 0.35 ms, 2 ms, 61.2 s, 120 s, 10 min, 24 h");
        assert_eq!(duration(3_024_000_000_000), "35 days");
    }

    #[test]
    fn invisible_characters_are_escaped() {
        assert_eq!(escape_hidden("a\n\u{1b}[31m\u{202e}\u{ffff}é"), "a\\n\\u{1b}[31m\\u{202e}\\u{ffff}é");
        assert_eq!(escape_non_ascii("é"), "\\u{e9}");
    }

    #[test]
    fn wide_characters_take_two_columns() {
        assert_eq!(truncate_to_width("日本語の名前", 7, "…"), "日本語…");
        assert_eq!(truncate_to_width("short", 7, "…"), "short");
    }
}
