//! Records as Amazon Ion text: `$ion_1_0 {Item:{...}}`, one line each (EXPORT-FORMAT-023, -024).
//!
//! ion-rs is not used here: it formats numbers differently from DynamoDB, and it panics on some damaged files.
//! The tests use it to check the writer's output.

mod lexer;
mod read;
mod write;

pub(crate) use read::{read_items, read_record};
pub(crate) use write::write_record;

/// The annotations that mark a list as a set.
const STRING_SET: &str = "$dynamodb_SS";
const NUMBER_SET: &str = "$dynamodb_NS";
const BINARY_SET: &str = "$dynamodb_BS";
