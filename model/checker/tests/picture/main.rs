//! Pictures of witnesses: their appearance, and their robustness against arbitrary input.
#![cfg(test)]

mod contradictions;
mod escaping;
/// Snapshot tests of the rendered samples.
mod looks;
mod properties;
mod samples;
mod wellformed;
