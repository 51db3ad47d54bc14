//! Tells the crate whether the program is optimised.

use std::env::var;

fn main() {
    if var("OPT_LEVEL").is_ok_and(|it| it == "0") {
        println!("cargo::rustc-env=LOOKBACK_UNOPTIMISED=1");
    }
    println!("cargo::rerun-if-changed=build.rs");
}
