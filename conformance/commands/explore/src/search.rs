//! The loops that take one program after another through the stages, until the run has had its steps or its time.

mod batch;
mod confirm;
mod frozen_probes;
pub(crate) mod items;
mod quick_probes;
mod record;
mod recovery;
pub(crate) mod regressions;

#[cfg(test)]
mod tests;
