//! Aliases that keep the public names of earlier releases working after a rename.

pub(crate) mod client;
mod sdk;

use std::collections::BTreeSet;

use crate::case::lint;
use crate::corpus::Corpus;
use crate::resume::state::State;
use crate::resume::{ResumeStore, Waiting};
use crate::run::{CaseRun, CreatedResources, Failure};
use crate::target::Request;

pub use crate::corpus::clause::ObservationDelay as How;
pub use crate::expectations::KnownDifferences as Known;
pub use crate::released::outline::StepDifference;
pub use crate::released::pattern_differences;
pub use crate::run::TargetLost as Lost;

/// The former name of `ResumeStore`.
#[deprecated(note = "use `ResumeStore`")]
pub type Keeper = ResumeStore;

/// The former name of `CreatedResources`.
#[deprecated(note = "use `CreatedResources`")]
pub type Made = CreatedResources;

/// The former name of `RerunPolicy`.
#[deprecated(note = "use `RerunPolicy`")]
pub type Expecting = crate::run::RerunPolicy;

/// The former name of `ExistingTable`.
#[deprecated(note = "use `ExistingTable`")]
pub type Stands = crate::resume::state::ExistingTable;

/// The former name of `JsonSpans`.
#[deprecated(note = "use `JsonSpans`")]
pub type Places = crate::case::locate::JsonSpans;

pub(crate) mod resume {
    /// The former name of `TargetIdentity`.
    #[deprecated(note = "use `TargetIdentity`")]
    pub type About = crate::resume::TargetIdentity;
}

/// The former name of `format_timestamp`.
#[deprecated(note = "use `format_timestamp`")]
pub fn instant(seconds: f64) -> String {
    crate::run::format_timestamp(seconds)
}

/// The former name of `uncited_records`.
#[deprecated(note = "use `uncited_records`")]
pub fn idle_records(corpus: &Corpus) -> Vec<lint::Finding> {
    lint::uncited_records(corpus)
}

impl Failure {
    /// The former name of `summary`.
    #[deprecated(note = "use `summary`")]
    pub fn told(&self) -> String {
        self.summary()
    }
}

impl State {
    /// The former name of `suspended_prefixes`.
    #[deprecated(note = "use `suspended_prefixes`")]
    pub fn held(&self) -> BTreeSet<String> {
        self.suspended_prefixes()
    }
}

impl ResumeStore {
    /// The former name of `suspended_prefixes`.
    #[deprecated(note = "use `suspended_prefixes`")]
    pub fn held(&self) -> BTreeSet<String> {
        self.suspended_prefixes()
    }

    /// The former name of `record_request`.
    #[deprecated(note = "use `record_request`")]
    pub fn before(&self, id: &str, prefix: &str, request: &Request) -> Result<(), String> {
        self.record_request(id, prefix, request)
    }

    /// The former name of `suspend`.
    #[deprecated(note = "use `suspend`")]
    pub fn put_aside(
        &self,
        id: &str,
        prefix: &str,
        created: &CreatedResources,
        waiting: Waiting,
    ) -> Result<(), String> {
        self.suspend(id, prefix, created, waiting)
    }

    /// The former name of `record_verdict`.
    #[deprecated(note = "use `record_verdict`")]
    pub fn judged(&self, run: &CaseRun, created: &CreatedResources) -> Result<(), String> {
        self.record_verdict(run, created)
    }

    /// The former name of `record_cleanup`.
    #[deprecated(note = "use `record_cleanup`")]
    pub fn cleaned(&self, id: &str) -> Result<(), String> {
        self.record_cleanup(id)
    }

    /// The former name of `finish_if_complete`.
    #[deprecated(note = "use `finish_if_complete`")]
    pub fn reported(&self) -> Result<bool, String> {
        self.finish_if_complete()
    }
}
