//! Simulates a custom store with each of three bugs, finds the bug, and shrinks the failing run.
//!
//! `cargo run --example own_store`; everything is in
//! `store.rs`.
#![allow(clippy::print_stdout)]

#[cfg(madsim)]
mod store;

#[cfg(madsim)]
fn main() {
    store::main();
}

#[cfg(not(madsim))]
fn main() {
    println!("build this with RUSTFLAGS='--cfg madsim'");
}
