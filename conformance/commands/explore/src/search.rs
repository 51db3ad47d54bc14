//! The loops that take one program after another through the stages, until the run has had its steps or its time.

mod confirm;
pub(crate) mod items;
mod machine;
mod recovery;
pub(crate) mod regressions;

#[cfg(test)]
mod tests;
