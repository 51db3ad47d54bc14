//! Compares every field of the responses about tables and recoveries, and of an export's manifests and records, while a
//! generated test (a *program*) runs. For example, it notices a wrong `BillingMode` in DescribeBackup, although no step
//! of the program checks that field.
//!
//! The expected values come from the [`Shadow`]: a separate instance of the reference model, Lookback's own DynamoDB.
//! It gets each request that the service has accepted, at the service's time. It gets no item writes, which would
//! double the cost of a run, so fields that depend on items are checked against the exported files and a log of the
//! writes.
//!
//! Throughout these modules, `model` is the model's value, and `shown` is the service's.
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
//! | `lifetimes` | the two allowed expiry times of a SYSTEM backup, of which the service picks one |
//! | `writes` | what follows from the writes: the times of export records, and the count of a backup |
//!
//! A difference neither fails nor ends the program. It goes into the *check log* (the record of the checks that a run
//! has made), with an [`Assertion`]: a pattern that the response should have matched. The shrinker turns that into an
//! ordinary check of a saved test. A comparison that could not be made never counts as equal: the check log has the
//! reason.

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
    /// Has only the differences that this program has not reported before, so it may be empty.
    Different(Vec<Finding>),
    NotMade(NotCompared),
}

/// The differences of one comparison, or why it was not made.
type Differences = Result<Vec<Finding>, NotCompared>;
