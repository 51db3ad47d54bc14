//! Fault injection: network faults and restarts of the target.

pub mod draw;
pub mod proxy;
pub mod restart;
