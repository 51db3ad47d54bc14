//! Tells the crate whether the program is optimised.

use std::env::var;

fn main() {
    // `release` leaves some crates unoptimised, and Cargo calls the profile of the released packages "debug" too.
    let is = |name: &str, value: &str| var(name).is_ok_and(|it| it == value);
    if is("PROFILE", "debug") && is("OPT_LEVEL", "0") {
        println!("cargo::rustc-env=LOOKBACK_UNOPTIMISED=1");
    }
    println!("cargo::rerun-if-changed=build.rs");
}
