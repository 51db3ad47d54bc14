//! Tests of the invariants between exports, on small tables. `model/reference` also checks them on the reference model.

#![cfg(test)]

mod histories;
mod names;
mod violations;
