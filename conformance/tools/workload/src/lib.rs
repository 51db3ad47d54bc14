//! Puts a service under load and faults, takes backups, restores and exports meanwhile, and checks their data.
//!
//! 1. [`soak`] or [`soak_with`] runs a [`Plan`] and returns [`Recorded`]: the history (a log of calls, faults and
//!    restored items), and the findings that it does not show, such as a failed restore.
//! 2. [`Report::judge`] checks them against a contract, the guarantees that the service makes.
//! 3. [`Report::conclusion`] is the outcome, and [`Report::html`] renders the report as a web page.
//!
//! The other modules are the parts of a run. [`client`] reads and writes items, and [`artefact`] takes backups,
//! restores and exports. Both send requests through a [`caller`], and the [`recorder`] logs them. [`time`], [`pacer`]
//! and [`estimate`] handle the clocks, and [`faults`] injects faults. `baseline` compares the reports of two builds.
//!
//! In this crate, the *target* is the service under test. An *artefact* is the items that were read back from one
//! backup, restore or export. A *movable* clock is one that the run can advance instead of waiting.

pub mod artefact;
pub mod baseline;
pub mod caller;
pub mod client;
pub mod estimate;
mod expectations;
pub mod faults;
mod lacks;
pub mod pacer;
pub mod recorder;
mod report;
pub mod run;
pub mod tasks;
pub mod time;
mod unrecorded;

pub use expectations::Expectations;
pub use lacks::{MissingCapabilities, UnknownCapability};
pub use report::causes::Listed;
pub use report::{Report, WrongItems};
pub use run::{Options, Plan, Recorded, soak, soak_with};
