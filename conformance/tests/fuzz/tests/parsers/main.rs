//! Fuzz targets for the inputs of the server and the runner. `cargo test` replays the saved inputs; `cargo bolero test`
//! searches for new ones (docs/CONTRIBUTING.md).
#![cfg(test)]

mod aws_backup;
mod cases;
mod exports;
mod files;
mod server;

use bolero::check;

/// Separates the parts of an input.
const SEPARATOR: &str = "\n%%\n";

#[test]
fn aws_backup() {
    check!().with_iterations(0).for_each(aws_backup::check);
}

#[test]
fn cases() {
    check!().with_iterations(0).for_each(cases::check);
}

#[test]
fn exports() {
    check!().with_iterations(0).for_each(exports::check);
}

#[test]
fn files() {
    check!().with_iterations(0).for_each(files::check);
}

#[test]
fn server() {
    check!().with_iterations(0).for_each(server::check);
}
