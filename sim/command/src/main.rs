//! The `lookback-simulate` binary, to which `lookback simulate` and `lookback report` delegate.

use std::process::ExitCode;

#[cfg(madsim)]
mod simulate;

#[cfg(madsim)]
fn main() -> ExitCode {
    lookback_command::on_large_stack(simulate::main)
}

#[cfg(not(madsim))]
fn main() -> ExitCode {
    lookback_command::report_error(&lookback_command::CommandError(
        "this program was built without the simulation: build it with RUSTFLAGS='--cfg madsim', or let \
         `cargo run --release -- simulate` do so in a checkout"
            .to_owned(),
    ))
}
