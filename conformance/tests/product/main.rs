//! End-to-end tests of the program, its library and its documentation.
#![cfg(test)]

mod all;
mod bench;
mod check;
mod closed_port;
mod command_reference;
mod drill;
mod explore;
mod guarded;
mod hang;
#[path = "../hooks/mod.rs"]
mod hooks;
mod orders;
mod program;
#[cfg(unix)]
mod rehearse;
mod running_clock;
mod serve;
#[cfg(unix)]
mod simulate;
mod soak;
mod verify_export;

use lookback_allocator as _;

#[cfg(unix)]
#[test]
#[ignore = "one run, which the tests of stand_in::rehearsal start"]
fn rehearsed_run() {
    all::stand_in::rehearsal::run_in_this_process();
}
