//! Gathers what [`lookback_gate::confirmation`] needs to know about a new difference, before that counts or is saved.

mod items;
mod recovery;

pub(super) use items::confirm as items;
