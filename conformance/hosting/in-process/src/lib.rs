//! The reference model as a target: in process ([`model`]) or behind a local server ([`mod@reference`]).

mod local_buckets;
pub mod model;
pub mod reference;
