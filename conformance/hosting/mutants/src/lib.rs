//! Mutants: the reference model with one named defect each. They judge the tests, because a test that no mutant fails
//! proves nothing.
//!
//! A mutant stands in front of the model, so the model has no wrong code. All are written with one builder,
//! [`mod@mutant`], and [`Mutated`] runs any of them. It has no clock and does no I/O, so the same mutant serves the
//! harness, the server and the simulation.
//!
//! | module | what has to catch its mutants |
//! | --- | --- |
//! | [`catalogue`] | a case that cites the mutant's clause |
//! | [`data`] | a case with generated data |
//! | [`situations`] | the case of one situation, and no other |
//! | [`promises`] | a row of `check --profile promises` |
//! | [`simulation`], [`faults`] | `simulate --bugs` |
//!
//! `conformance/tests/mutants/sources.md` says which other sources of programs catch them too.
#![allow(
    clippy::panic,
    clippy::indexing_slicing,
    clippy::unwrap_used,
    reason = "mutants edit JSON, and only tests and the simulation run them, which both report a panic"
)]

pub mod json;
pub mod model;
pub mod mutant;
mod mutated;
pub mod objects;
pub mod prelude;
mod typed;

pub mod catalogue;
pub mod data;
pub mod faults;
pub mod promises;
pub mod simulation;
pub mod situations;

use std::sync::LazyLock;

pub use mutant::Mutant;
pub use mutated::{Mutated, Sender};

/// Every mutant.
pub fn all() -> &'static [Mutant] {
    static ALL: LazyLock<Vec<Mutant>> = LazyLock::new(|| {
        let families =
            [catalogue::mutants(), data::mutants(), situations::mutants(), promises::mutants(), simulation::mutants()];
        families.concat()
    });
    &ALL
}

/// The mutant with this name.
pub fn named(name: &str) -> Option<&'static Mutant> {
    all().iter().find(|mutant| mutant.name == name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    #[test]
    fn each_mutant_has_its_own_name_a_clause_and_a_description() {
        let mut names = BTreeSet::new();
        for mutant in super::all() {
            let name = mutant.name;
            assert!(names.insert(name), "two mutants are called {name}");
            assert!(!mutant.clause.is_empty(), "{name} has no clause");
            assert!(!mutant.description.is_empty(), "{name} has no description");
        }
    }
}
