//! Released names that have been replaced.

pub(crate) mod client;
mod sdk;
