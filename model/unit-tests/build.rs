//! Runs the build scripts of both crates.

#[path = "../checker/build.rs"]
mod checker;
#[path = "../protocol/build.rs"]
mod protocol;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    protocol::main()?;
    checker::main()
}
