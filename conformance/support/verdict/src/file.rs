//! Reads a history file in chunks.

use std::fs::File;
use std::io;
use std::io::Read;
use std::path::Path;

use lookback_checker::History;
use lookback_checker::history::{Entry, Reader, Truncation};
use lookback_command::CommandError;

/// How much is read at a time, in bytes.
const CHUNK_BYTES: usize = 1 << 20;

/// Emits each entry of a file; `-` is standard input. Returns the truncation point if the last line is incomplete.
///
/// # Errors
/// The file cannot be read or parsed. The message has the location.
pub fn for_each_entry(path: &Path, mut emit: impl FnMut(Entry)) -> Result<Option<Truncation>, CommandError> {
    let input_error = |reason: String| CommandError(format!("{}: {reason}", name(path)));
    let bytes: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin().lock())
    } else {
        Box::new(File::open(path).map_err(|error| input_error(error.to_string()))?)
    };
    let mut input = lookback_command::decoded(bytes);
    let mut reader = Reader::new();
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        match input.read(&mut chunk) {
            Ok(0) => break,
            Ok(length) => {
                let read = chunk.get(..length).unwrap_or_default();
                let fed = reader.feed(read, &mut emit);
                fed.map_err(|error| input_error(error.to_string()))?;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(input_error(error.to_string())),
        }
    }
    reader.finish(emit).map_err(|error| input_error(error.to_string()))
}

/// The whole history.
///
/// # Errors
/// As [`for_each_entry`].
pub fn read(path: &Path) -> Result<History, CommandError> {
    let mut history = History::default();
    history.truncated = for_each_entry(path, |entry| history.push(entry))?;
    Ok(history)
}

/// The name of the input in messages.
pub fn name(path: &Path) -> String {
    if path == Path::new("-") { "standard input".to_owned() } else { path.display().to_string() }
}

/// The message for a file that ends in the middle of a line.
pub fn describe_truncation(truncated: Truncation) -> String {
    format!("truncated in line {}: the first {} bytes were read", truncated.line, truncated.offset)
}
