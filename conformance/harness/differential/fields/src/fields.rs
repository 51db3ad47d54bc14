//! Compares every field of the responses about tables and recoveries, the manifests and the export records of a random
//! program.
//!
//! A second reference model, the [`Shadow`], gets the program's requests as the service accepts them, at the service's
//! time. It gets no writes of items, which would double the cost of a run: what depends on items is tied to the files
//! and to the writes.
//!
//! | module | job |
//! | --- | --- |
//! | `classes` | reads `corpus/api/fields.txt`, which says how each field is compared |
//! | `shadow` | keeps the model in step with the service, and leaves out what it cannot know |
//! | `description` | finds what a request or a response is about |
//! | `compare`, `position` | walk two responses side by side |
//! | `presence`, `values` | judge a field that only one of them has, and one that both have |
//! | `report` | makes the finding of a wrong field |
//! | `reads`, `listings`, `files` | descriptions, the entries of a listing, and the manifests |
//! | `lifetimes` | the two lawful expiries of a SYSTEM backup, of which the service picks one |
//! | `writes` | what follows from the writes: the times of export records, and the count of a backup |
//!
//! A difference fails no case and ends none. It is one of the further findings of the check log, with an [`Assertion`]
//! from which the shrinker makes an ordinary check. A comparison that could not be made is never taken for an equal
//! one: the check log has its reason.

mod classes;
mod compare;
pub mod description;
mod files;
mod lifetimes;
mod listings;
mod position;
mod presence;
mod reads;
mod report;
mod shadow;
mod values;
mod writes;

pub use files::times_of;
pub use shadow::Shadow;

use futures::future::BoxFuture;
use lookback_case_format::program::Program;
use lookback_client::{RawAnswer, Request};
use lookback_findings::finding::{Assertion, FROM_MODEL, Finding, VariableSource};
use lookback_findings::verdict::check_log::NotCompared;

/// The service that a program runs on, as far as the comparison has to ask it.
pub trait LiveService: Sync {
    fn program(&self) -> &Program;
    /// Whether this run of the program compares fields.
    fn compares_fields(&self) -> bool;
    /// `None` without a response.
    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Option<RawAnswer>>;
    /// What the service's clock shows; `None` if it cannot be read.
    fn clock_s(&self) -> BoxFuture<'_, Option<f64>>;
}

pub enum FieldComparison {
    Equal,
    /// With the differences that are new to the program.
    Different(Vec<Finding>),
    NotMade(NotCompared),
}

/// The differences of one comparison, or why it was not made.
type Differences = Result<Vec<Finding>, NotCompared>;
