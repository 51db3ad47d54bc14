//! Fuzz targets for the parsers of the crates in `model/`. `cargo test` replays the saved inputs; `cargo bolero test`
//! searches for new ones (docs/CONTRIBUTING.md).
#![cfg(test)]
#![allow(clippy::disallowed_types)]

mod allocation;
mod contracts;
mod expressions;
mod histories;
mod imports;
mod numbers;
mod printer;
mod records;
mod requests;
mod schedules;

use bolero::check;

#[test]
fn contracts() {
    check!().with_iterations(0).for_each(contracts::check);
}

#[test]
fn expressions() {
    check!().with_iterations(0).for_each(expressions::check);
}

#[test]
fn histories() {
    check!().with_iterations(0).for_each(histories::check);
}

#[test]
fn imports() {
    check!().with_iterations(0).for_each(imports::check);
}

#[test]
fn numbers() {
    check!().with_iterations(0).for_each(numbers::check);
}

#[test]
fn records() {
    check!().with_iterations(0).for_each(records::check);
}

#[test]
fn requests() {
    check!().with_iterations(0).for_each(requests::check);
}

#[test]
fn schedules() {
    check!().with_iterations(0).for_each(schedules::check);
}
