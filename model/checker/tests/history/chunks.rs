//! Parsing in chunks gives the same result as parsing at once.

use lookback_checker::history::{History, HistoryError, Reader, read, to_lines};
use proptest::prelude::*;

use crate::{GOLDEN, any};

fn read_in_chunks(text: &[u8], size: usize) -> Result<History, HistoryError> {
    let mut history = History::default();
    let mut reader = Reader::new();
    for chunk in text.chunks(size) {
        reader.feed(chunk, |entry| history.push(entry))?;
    }
    history.truncated = reader.finish(|entry| history.push(entry))?;
    Ok(history)
}

proptest! {
    #[test]
    fn the_chunk_size_does_not_affect_the_result(
        history in any::history(),
        size in 1_usize..300,
        length in any::<prop::sample::Index>(),
    ) {
        let mut lines = to_lines(&history);
        lines.truncate(length.index(lines.len() + 1));
        let (chunked, whole) = (read_in_chunks(&lines, size), read(&lines));
        prop_assert_eq!(format!("{chunked:?}"), format!("{whole:?}"));
    }
}

#[test]
fn entries_are_emitted_as_soon_as_their_line_ends() {
    let mut emitted = Vec::new();
    let mut reader = Reader::new();
    let lines: Vec<&[u8]> = GOLDEN.split_inclusive(|byte| *byte == b'\n').collect();
    for (number, line) in lines.iter().enumerate() {
        reader.feed(line, |entry| emitted.push(entry.kind())).unwrap();
        assert_eq!(emitted.len(), number + 1);
    }
    assert_eq!(reader.finish(|_| panic!("nothing is left")).unwrap(), None);
}
