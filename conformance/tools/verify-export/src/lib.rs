//! The `lookback verify-export` command: [`verify()`] returns a [`Report`], and [`text::text`] formats it.
//!
//! Everything but [`text`] is the work of `lookback_export_files`.

pub mod cli;
pub mod text;
