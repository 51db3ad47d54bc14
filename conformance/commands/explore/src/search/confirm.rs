//! Confirms a new difference by rerunning it before it is reported or saved. [`lookback_gate::confirmation`] has the rules that
//! decide from the rerun whether the difference is a failure.

pub(super) mod items;
mod recovery;
