//! The engine of `check` and `explore`.

pub mod baseline;
