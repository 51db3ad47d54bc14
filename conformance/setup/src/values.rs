//! Parses the values of options that several commands have.

use std::num::NonZero;
use std::time::Duration;

/// A duration in seconds, given on the command line.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Seconds(pub f64);

/// Parses an option value that must be an HTTP or HTTPS URL.
pub fn url(text: &str) -> Result<String, String> {
    // The parser also takes what browsers repair, such as a blank or a missing slash.
    let is_plain = (text.starts_with("http://") || text.starts_with("https://")) && !text.contains(char::is_whitespace);
    match url::Url::parse(text) {
        Ok(_) if is_plain => Ok(text.to_owned()),
        _ => Err("give a whole URL, such as http://127.0.0.1:8000".to_owned()),
    }
}

/// Parses `--start-cmd`.
pub fn start_command(text: &str) -> Result<String, String> {
    match text.contains("{port}") {
        true => Ok(text.to_owned()),
        false => {
            Err("put {port} where the command takes its port, as in 'moto_server -p {port}' or 'PORT={port} ./service'"
                .to_owned())
        }
    }
}

/// Parses a duration such as `90s` or `12h`.
pub fn age(text: &str) -> Result<Duration, String> {
    let duration = text.parse::<jiff::SignedDuration>().ok();
    duration
        .and_then(|duration| Duration::try_from(duration).ok())
        .ok_or_else(|| "give a time, such as 90s, 30m or 12h".to_owned())
}

pub fn seconds(text: &str) -> Result<Seconds, String> {
    match text.parse::<f64>() {
        Ok(number) if number.is_finite() && number >= 0.0 => Ok(Seconds(number)),
        _ => Err("give seconds, 0 or more".to_owned()),
    }
}

pub fn minutes(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(number) if number > 0.0 && number <= 1_440.0 => Ok(number),
        _ => Err("give minutes, more than 0 and at most 1440".to_owned()),
    }
}

/// Parses the number of Scan segments. It is limited because each segment needs a thread and a
/// temporary file.
pub fn segments(text: &str) -> Result<NonZero<u32>, &'static str> {
    text.parse().ok().filter(|count: &NonZero<u32>| count.get() <= 64).ok_or("give a number from 1 to 64")
}
