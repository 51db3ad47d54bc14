//! Sends the requests of a running case, and observes the service.
//!
//! [`session`] is the state of the case, in parts: its [`mod@env`], its [`cursor`], its [`variables`], its [`resources`], its
//! [`calls`] and its [`observers`].
//! [`send`], [`reads`] and [`poll`] make its requests, and allow for [`propagation`], [`real_time`],
//! [`overtime`], [`stuck`] jobs, [`filling`] indexes, [`transient`] statuses, [`throttling`] and [`short_page`]s. [`control`] and [`twins`] gather the evidence that blame
//! needs. [`detour`], [`lacks`] and [`omitted_indexes`] get past what the service does not offer. [`meanwhile`] is a second client,
//! [`faults`] injects those of steps, [`passed_over`] judges what a poll has not waited for, and [`printed`] keeps the output of a
//! failing step.

pub(super) mod assembled;
mod calls;
pub(super) mod control;
pub(super) mod cursor;
pub(super) mod detour;
pub(crate) mod env;
pub(super) mod faults;
mod filling;
pub(super) mod identity;
pub(super) mod lacks;
pub(super) mod meanwhile;
mod observers;
pub(super) mod omitted_indexes;
mod overtime;
pub(super) mod passed_over;
pub(super) mod poll;
pub(super) mod printed;
pub(super) mod propagation;
pub(super) mod reads;
pub(super) mod real_time;
pub(super) mod refusals;
pub(super) mod relations;
mod resources;
mod scratch_model;
pub(super) mod send;
pub(super) mod service_clock;
pub(super) mod session;
pub(super) mod short_page;
pub(super) mod stuck;
pub(super) mod throttling;
pub(super) mod transient;
pub(super) mod twins;
pub(super) mod variables;
