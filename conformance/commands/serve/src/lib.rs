//! The `lookback serve` command: the options, start and stop of `lookback_reference_server`.

pub mod cli;
mod resources;
