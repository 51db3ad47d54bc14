//! Sends the requests of a running case, and observes the service.
//!
//! The steps of a case, in `run::steps`, use these modules. The first line of each says what it does.
//!
//! | purpose | modules |
//! | --- | --- |
//! | keep the state of the case | [`session`], and its parts [`mod@env`], [`cursor`], [`variables`], [`resources`], [`calls`], [`observers`] |
//! | send requests | [`send`], [`reads`], [`poll`], [`meanwhile`], [`faults`] |
//! | allow for what a correct service may do | [`propagation`], [`real_time`], [`overtime`], [`filling`], [`transient`], [`throttling`], [`short_page`] |
//! | find defects that no step expects | [`relations`], [`refusals`], [`passed_over`], [`stuck`] |
//! | explain a failure | [`source_scan`], [`twins`], [`scratch_model`], [`assembled`], [`printed`] |
//! | work around missing features | [`detour`], [`unoffered`], [`lacks`], [`omitted_indexes`] |
//! | learn the service's account and time | [`identity`], [`service_clock`] |

pub(super) mod assembled;
mod calls;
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
pub(super) mod source_scan;
pub(super) mod stuck;
pub(super) mod throttling;
pub(super) mod transient;
pub(super) mod twins;
mod unoffered;
pub(super) mod variables;
