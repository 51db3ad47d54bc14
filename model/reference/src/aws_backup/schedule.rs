//! When a rule of a plan fires: a cron expression in a time zone (rules 47 and 61).

use std::cmp::Ordering;

use croner::errors::CronError;
use croner::parser::{CronParser, Seconds, Year};
use croner::{CivilDateTime, Cron, CronDateTime, Resolution, Weekday};
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, TimeZone, TimeZoneDatabase};
use jiff::{SignedDuration, Timestamp};

use super::error::Error;

pub(super) const EXPRESSION_DEFAULT: &str = "cron(0 5 ? * * *)";
pub(super) const ZONE_DEFAULT: &str = "Etc/UTC";

#[derive(Debug)]
pub(super) struct Schedule {
    cron: Cron,
    zone: TimeZone,
    /// Whether a time that daylight saving skips fires an hour later, instead of not at all.
    fires_in_gap: bool,
}

/// One of the six fields of an expression.
struct Field {
    name: &'static str,
    values: &'static str,
    /// The first and the last value, if a range may wrap around. The library does that itself for the days of the week.
    cycle: Option<(u32, u32)>,
}

#[rustfmt::skip]
const FIELDS: [Field; 6] = [
    Field { name: "minute", values: "0 to 59", cycle: Some((0, 59)) },
    Field { name: "hour", values: "0 to 23", cycle: Some((0, 23)) },
    Field { name: "day of the month", values: "1 to 31", cycle: Some((1, 31)) },
    Field { name: "month", values: "1 (JAN) to 12 (DEC)", cycle: Some((1, 12)) },
    Field { name: "day of the week", values: "1 (SUN) to 7 (SAT)", cycle: None },
    Field { name: "year", values: "1970 to 2199", cycle: None },
];
const MONTHS: &str = "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC";

impl Field {
    /// Splits each range such as 22-2 in two.
    fn unwrapped(&self, text: &str) -> String {
        let number = |it: &str| {
            let month = (1..).zip(MONTHS.split(' ')).find(|(_, name)| name.eq_ignore_ascii_case(it));
            it.parse::<u32>().ok().or(month.map(|it| it.0))
        };
        let parts = text.split(',').map(|part| match part.split_once('-').zip(self.cycle) {
            Some(((from, to), (first, last))) if number(to).is_some() && number(from) > number(to) => {
                format!("{from}-{last},{first}-{to}")
            }
            _ => part.to_owned(),
        });
        Vec::from_iter(parts).join(",")
    }
}

/// `None` if the library rejects the fields, or takes what AWS does not.
fn parse_fields(fields: [&str; 6]) -> Option<Cron> {
    let [minute, hour, day, month, weekday, year] = fields;
    let is_known = |it: char| it.is_ascii_alphanumeric() || ",-*/#".contains(it);
    let given = [minute, hour, month, year].into_iter().chain([day, weekday].into_iter().filter(|it| *it != "?"));
    let years = year.split(',').filter_map(|it| it.split('/').next()).flat_map(|it| it.split('-'));
    let is_valid = given.flat_map(str::chars).all(is_known)
        && !(weekday.contains('#') && weekday.contains(','))
        && years.filter_map(|it| it.parse::<u32>().ok()).all(|it| (1970..=2199).contains(&it));
    // Alone, L is the last day of the week.
    let weekday = if weekday == "L" { "SAT" } else { weekday };
    let fields = FIELDS.iter().zip([minute, hour, day, month, weekday, year]);
    let pattern = format!("0 {}", Vec::from_iter(fields.map(|(field, text)| field.unwrapped(text))).join(" "));
    let parser = CronParser::builder().seconds(Seconds::Required).year(Year::Required);
    let parser = parser.alternative_weekdays(true).sloppy_ranges(true).build();
    is_valid.then(|| parser.parse(&pattern).ok())?
}

fn parse_cron(expression: &str) -> Result<Cron, String> {
    let inner = expression.strip_prefix("cron(").and_then(|it| it.strip_suffix(')'));
    let fields = Vec::from_iter(inner.unwrap_or_default().split_ascii_whitespace());
    let Ok(fields @ [_, _, day, _, weekday, _]) = <[&str; 6]>::try_from(fields) else {
        return Err("Invalid cron expression".to_owned());
    };
    if (day == "?") == (weekday == "?") {
        return Err("either the day of the month or the day of the week must be ?".to_owned());
    }
    parse_fields(fields).ok_or_else(|| {
        // The library's errors do not name the field, so each is tried alone.
        let mut each = FIELDS.iter().zip(fields).enumerate();
        let wrong = each.find(|(place, (_, text))| {
            parse_fields(std::array::from_fn(|it| if it == *place { text } else { "*" })).is_none()
        });
        wrong.map_or("its fields do not fit together".to_owned(), |(_, (field, text))| {
            format!("the {} {text:.50} is not understood; give {}", field.name, field.values)
        })
    })
}

impl Schedule {
    pub fn parse(expression: &str, zone: &str, fires_in_gap: bool) -> Result<Self, Error> {
        let cron = parse_cron(expression)
            .map_err(|why| Error::invalid_value(format!("Cron expression is not valid: {why:.200}")))?;
        let minutes = (0..60).filter(|it| cron.pattern.minute_match(*it).unwrap_or(false));
        if minutes.count() > 1 {
            return Err(Error::invalid_value("The interval between backup jobs shouldn't be less than 60 minutes."));
        }
        let zone = TimeZoneDatabase::bundled().get(zone).map_err(|_| {
            Error::invalid_value(format!(
                "ScheduleExpressionTimezone {zone:.200} is not valid: give a name such as Europe/Berlin"
            ))
        })?;
        Ok(Self { cron, zone, fires_in_gap })
    }

    /// The first firing after this instant. A time that occurs twice fires once.
    pub fn next_us(&self, after_us: i64) -> Option<i64> {
        let after = Timestamp::from_second(after_us.div_euclid(1_000_000)).ok()?;
        let mut local = LocalTime(self.zone.to_datetime(after));
        loop {
            local = self.cron.find_next_occurrence(&local, false).ok()?;
            let instants = self.zone.to_ambiguous_timestamp(local.0);
            let is_skipped = matches!(instants.offset(), AmbiguousOffset::Gap { .. }) && !self.fires_in_gap;
            let instant = instants.compatible().ok()?;
            if instant > after && !is_skipped {
                return Some(instant.as_microsecond());
            }
        }
    }
}

/// What a clock on the wall shows, for the library's search.
#[derive(Clone)]
struct LocalTime(DateTime);

impl CronDateTime for LocalTime {
    fn to_civil(&self) -> CivilDateTime {
        let part = |it: i8| u32::from(it.unsigned_abs());
        let Self(it) = self;
        CivilDateTime::new(
            croner::CivilDate::from_parts_unchecked(it.year().into(), part(it.month()), part(it.day())),
            croner::CivilTime::from_parts_unchecked(part(it.hour()), part(it.minute()), part(it.second())),
        )
    }

    fn civil_weekday(&self) -> Weekday {
        Weekday::from_days_from_sunday(self.0.weekday().to_sunday_zero_offset().unsigned_abs().into())
    }

    fn resolve_civil(&self, it: CivilDateTime) -> Result<Resolution<Self>, CronError> {
        let [month, day, hour, minute, second] =
            [it.month(), it.day(), it.hour(), it.minute(), it.second()].map(|it| it as i8);
        let time = DateTime::new(it.year() as i16, month, day, hour, minute, second, 0);
        Ok(Resolution::Single(Self(time.map_err(|_| CronError::InvalidDate)?)))
    }

    fn checked_add_seconds(&self, seconds: i64) -> Option<Self> {
        self.0.checked_add(SignedDuration::from_secs(seconds)).ok().map(Self)
    }

    fn cmp_instant(&self, other: &Self) -> Ordering {
        self.0.cmp(&other.0)
    }
}
