//! End-to-end tests of the specimen.
#![cfg(all(madsim, unix))]
#![cfg(test)]

mod clocks;
mod determinism;
mod emulator;
mod plans;
mod search;
mod seeds;
mod sometimes;
mod stores;
