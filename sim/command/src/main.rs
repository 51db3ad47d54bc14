//! The `lookback-simulate` binary, to which `lookback simulate` delegates.

use std::process::ExitCode;

// Within a run, the allocator reads the virtual clock. That changes only when it returns free memory to the system.
use lookback_allocator as _;

#[cfg(all(madsim, unix))]
mod simulate;

#[cfg(all(madsim, unix))]
fn main() -> ExitCode {
    lookback_command::on_large_stack(simulate::main)
}

#[cfg(not(unix))]
fn main() -> ExitCode {
    lookback_command::report_error(&lookback_command::CommandError(
        "the simulation needs madsim, which does not run on Windows; run it in WSL".to_owned(),
    ))
}

#[cfg(all(not(madsim), unix))]
fn main() -> ExitCode {
    lookback_command::report_error(&lookback_command::CommandError(
        "this program was built without the simulation: build it with RUSTFLAGS='--cfg madsim', or let \
         `cargo run --release -- simulate` do so in a checkout"
            .to_owned(),
    ))
}
