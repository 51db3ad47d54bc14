//! Text encoding and format versions of user-supplied files.
//!
//! [`text`] decodes a whole file, and [`text_begin`] checks the start of a streamed one. [`read`] parses a versioned JSON file,
//! and [`describe`] adds the version to its schema. docs/reference/compatibility.md lists the guarantees.

mod encoding;
mod hidden;
mod version;

pub use encoding::{EncodingError, text, text_begin};
pub use hidden::is_hidden;
pub use version::{describe, read};
