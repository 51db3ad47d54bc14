//! What the readers of users' files share, without any I/O: [`limits`], format versions, and [`json`] as text.
//!
//! [`read`] parses a versioned JSON file, and [`describe`] adds the version to its schema.

pub mod bounded;
mod hidden;
pub mod json;
pub mod limits;
mod number;
mod version;

pub use hidden::is_hidden;
pub use number::grouped;
pub use version::{describe, read};
