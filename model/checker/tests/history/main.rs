//! Tests of the history format: parsing, errors, serialisation and statistics.

#![cfg(test)]

mod any;
mod chunks;
mod corruption;
mod documentation;
mod invalid;
mod order;
mod round_trip;
mod stats;
mod tables;

use lookback_checker::history::{History, HistoryError, read};

/// A history with every kind of entry and every JSON field.
pub const GOLDEN: &[u8] = include_bytes!("golden.jsonl");

/// Parses a history that consists of a header and these lines.
pub fn parse_lines(lines: &[&str]) -> Result<History, HistoryError> {
    let mut text = String::from("{\"history\":{\"version\":1}}\n");
    for line in lines {
        text.push_str(line);
        text.push('\n');
    }
    read(text.as_bytes())
}

/// The error message for an invalid text.
pub fn error_message(text: &[u8]) -> String {
    let error = read(text).expect_err("the text should be rejected");
    error.to_string()
}
