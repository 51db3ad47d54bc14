//! A corrupted history gives a located error or another valid history, never a panic.

use lookback_checker::history::{Truncation, read, to_lines};
use proptest::prelude::*;

use crate::{GOLDEN, any};

/// The number of complete lines in the first `length` bytes.
fn complete_line_count(text: &[u8], length: usize) -> usize {
    text[..length].iter().filter(|byte| **byte == b'\n').count()
}

/// Checks that a text truncated to this length parses to its complete lines.
fn check_truncation(text: &[u8], length: usize) -> Result<(), TestCaseError> {
    let lines = complete_line_count(text, length);
    let last_line_start = text[..length].iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
    let ends_at_line_boundary = length == last_line_start || text.get(length) == Some(&b'\n');
    match read(&text[..length]) {
        Ok(history) => {
            prop_assert!(lines > 0 || ends_at_line_boundary);
            let readable = if ends_at_line_boundary { length } else { last_line_start };
            let written = to_lines(&history);
            prop_assert_eq!(written.trim_ascii_end(), text[..readable].trim_ascii_end());
            let truncation = Truncation { line: lines as u64 + 1, offset: last_line_start as u64 };
            prop_assert_eq!(history.truncated, (!ends_at_line_boundary).then_some(truncation));
        }
        Err(error) => {
            prop_assert_eq!(lines, 0, "{}", error);
            prop_assert_eq!(error.place.line, 1);
        }
    }
    Ok(())
}

#[test]
fn the_golden_history_may_be_truncated_anywhere() {
    for length in 0..=GOLDEN.len() {
        check_truncation(GOLDEN, length).unwrap();
    }
}

/// Checks that one corrupted byte gives an error located inside the text, or another valid history.
fn check_corruption(text: &[u8], at: usize, byte: u8) -> Result<(), TestCaseError> {
    let mut damaged = text.to_vec();
    damaged[at] = byte;
    match read(&damaged) {
        Ok(history) => {
            let written = to_lines(&history);
            let reparsed = read(&written);
            prop_assert!(reparsed.is_ok(), "{:?}", reparsed);
            prop_assert_eq!(to_lines(&reparsed.unwrap()), written);
        }
        Err(error) => {
            let location = error.place;
            let line = complete_line_count(&damaged, (location.offset as usize).min(damaged.len())) as u64 + 1;
            prop_assert_eq!(location.line, line, "{}", error);
            prop_assert!(location.offset <= damaged.len() as u64, "{}", error);
            // The error is at the corrupted line or at a later one that contradicts it, never earlier.
            let corrupted_line = complete_line_count(&damaged, at) as u64 + 1;
            prop_assert!(location.line >= corrupted_line.min(complete_line_count(text, at) as u64 + 1), "{}", error);
        }
    }
    Ok(())
}

#[test]
fn any_flipped_bit_gives_a_located_error_or_a_valid_history() {
    for (at, byte) in GOLDEN.iter().enumerate() {
        for bit in 0..8 {
            check_corruption(GOLDEN, at, byte ^ (1 << bit)).unwrap();
        }
    }
}

#[test]
fn a_corrupted_line_is_reported_with_its_location() {
    let mut text = GOLDEN.to_vec();
    let fourth_line_start = text.split(|byte| *byte == b'\n').take(3).map(|line| line.len() + 1).sum::<usize>();
    text[fourth_line_start + 5] = b'\0';
    let error = read(&text).unwrap_err();
    assert_eq!(error.place.line, 4);
    // The parser reports this byte or the one before it.
    assert!((5..=6).contains(&error.place.column), "{error}");
    assert_eq!(error.place.offset, fourth_line_start as u64 + error.place.column - 1);
}

proptest! {
    #[test]
    fn any_history_may_be_truncated_anywhere(history in any::history(), at in any::<prop::sample::Index>()) {
        let text = to_lines(&history);
        check_truncation(&text, at.index(text.len() + 1))?;
    }

    #[test]
    fn any_corrupted_byte_gives_a_located_error_or_a_valid_history(
        history in any::history(),
        at in any::<prop::sample::Index>(),
        byte in any::<u8>(),
    ) {
        let text = to_lines(&history);
        check_corruption(&text, at.index(text.len()), byte)?;
    }

    #[test]
    fn a_missing_line_causes_no_error_before_its_position(history in any::history(), at in any::<prop::sample::Index>()) {
        let text = to_lines(&history);
        let mut lines: Vec<&[u8]> = text.split_inclusive(|byte| *byte == b'\n').collect();
        let missing = at.index(lines.len());
        lines.remove(missing);
        if let Err(error) = read(&lines.concat()) {
            prop_assert!(error.place.line > missing as u64 || missing == 0, "{}", error);
        } else {
            prop_assert!(missing > 0, "a history begins with its header");
        }
    }

    #[test]
    fn random_bytes_are_rejected(text in prop::collection::vec(any::<u8>(), 0..200)) {
        prop_assert!(read(&text).is_err());
    }
}
