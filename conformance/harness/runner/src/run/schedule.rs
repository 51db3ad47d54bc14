//! One run of a program, from its preparation to its clean-up. The engine decides which program runs when, where and
//! how often.
//!
//! [`seat`] is the engine's entry point. [`case`] runs a program once, and [`attempt`] repeats that if the result is
//! unreliable. [`slots`] limits how many programs run at once. If the policy is to make every check, [`omission`] gets
//! a program past an invalid request that the service has accepted. [`outage`] ends a program whose service goes down.

pub(super) mod attempt;
pub(super) mod case;
mod omission;
pub(super) mod outage;
pub(super) mod seat;
pub(super) mod slots;
