//! Gathers what [`lookback_gate::confirmation`] needs to know about a new difference, before that counts or is saved.

pub(super) mod items;
mod recovery;
