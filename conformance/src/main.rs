//! The command `lookback`.

use std::process::ExitCode;

use lookback_allocator as _;

fn main() -> ExitCode {
    lookback_conformance::cli::main()
}
