//! Gives a program the same stack on every system.

use std::process::ExitCode;

use crate::{CommandError, report_error};

/// What Linux and macOS give the main thread. Windows gives 1 MiB, which is too little for the futures of an
/// unoptimised build.
const STACK_BYTES: usize = 8 << 20;

/// Runs the main function of a program in a thread with a large stack.
pub fn on_large_stack(main: fn() -> ExitCode) -> ExitCode {
    let thread = std::thread::Builder::new().name("main".to_owned());
    match thread.stack_size(STACK_BYTES).spawn(main) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        Err(error) => report_error(&CommandError(format!("cannot start: {error}"))),
    }
}
