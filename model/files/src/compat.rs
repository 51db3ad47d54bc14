//! Released names that have been replaced. They stay so that existing programs compile.

pub use crate::EncodingError as NotText;
