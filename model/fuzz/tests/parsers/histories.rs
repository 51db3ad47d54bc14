//! Fuzzes histories (recorded test runs): parsing, round trip, checking, and rendering of violations.

use lookback_checker::history::{History, HistoryError, Reader, read, to_lines};
use lookback_checker::picture::{self, Glyphs};
use lookback_checker::{Contract, Options, judge};

use crate::allocation::with_allocation_limit;

/// A search budget that suffices for fuzz-sized inputs.
pub const OPTIONS: Options = Options { threads: 1, steps_max: 10_000, witnesses_max: 3 };

pub fn check(input: &[u8]) {
    let whole = with_allocation_limit(input.len(), || read(input));
    let chunked = read_in_chunks(input, 1 + input.len() / 3);
    assert_eq!(format!("{chunked:?}"), format!("{whole:?}"));
    let Ok(history) = whole else {
        return;
    };
    let lines = to_lines(&history);
    assert_eq!(to_lines(&read(&lines).unwrap()), lines);
    check_and_render(&history, &Contract::dynamodb());
}

/// Checks a history and renders each violation in every format.
pub fn check_and_render(history: &History, contract: &Contract) {
    let verdict = judge(history, contract, &OPTIONS);
    for violation in &verdict.violations {
        assert!(!violation.witness.headline().is_empty());
        roxmltree::Document::parse(&picture::svg(violation)).unwrap();
        picture::text(violation, 80, Glyphs::ASCII);
    }
}

fn read_in_chunks(text: &[u8], size: usize) -> Result<History, HistoryError> {
    let mut history = History::default();
    let mut reader = Reader::new();
    for chunk in text.chunks(size) {
        reader.feed(chunk, |entry| history.push(entry))?;
    }
    history.truncated = reader.finish(|entry| history.push(entry))?;
    Ok(history)
}
