//! The command `lookback`.

use std::process::ExitCode;

// Requests and items consist of many small allocations, which take a quarter of the time with the system's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    lookback_conformance::cli::main()
}
