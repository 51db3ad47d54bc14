//! The `lookback serve` command, in [`cli`]. The other modules are those of the server, `lookback_reference_server`.

pub mod cli;
mod resources;

pub use lookback_reference_server::{s3, scenario, server, storage, trust};

// Former name, kept for compatibility.
pub use cli as serve;
