//! One run of a program, from its preparation to its clean-up. The engine decides which program runs when, where and
//! how often.
//!
//! [`case`] makes one [`attempt`], within the [`slots`] that limit how many programs work at once. If the policy makes
//! every check, [`omission`] gets a program past an accepted invalid request. [`outage`] ends one whose service goes
//! down.

pub(super) mod attempt;
pub(super) mod case;
mod omission;
pub(super) mod outage;
pub(super) mod seat;
pub(super) mod slots;
