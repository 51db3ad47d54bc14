//! Decides which case runs when, where and how often.
//!
//! [`many`] and [`instances`] run cases side by side, within [`slots`] and while the service has its [`health`]. [`case`] is one
//! [`attempt`] at one of them, and [`rerun`] repeats those that others may have disturbed,
//! as [`moved_clock`] does for a jump of the clock. Beside a baseline, [`omission`] gets a case past an accepted invalid request.
//! [`outage`] ends a case whose service goes down.

pub(super) mod attempt;
pub(super) mod case;
pub(super) mod health;
pub(super) mod instances;
pub(super) mod many;
pub(super) mod moved_clock;
mod omission;
mod outage;
pub(super) mod rerun;
pub(super) mod slots;
