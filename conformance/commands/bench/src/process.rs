//! Starts services as child processes that never outlive this program.

pub use lookback_launch::{LaunchSpec, Process};
