//! The command `lookback`, which checks DynamoDB-compatible services. Its entry point is [`cli::main`].
//!
//! The work is done by the crates in `commands/` and `tools/`.

pub mod cli;
