//! Why a case has neither passed nor failed: a kind for the code, and a text for people.
//!
//! Files hold only the text. So each kind has its own prefix, from which `lookback_judge::stored` recovers the kind.

use std::fmt::{self, Display};
use std::ops::Deref;

use lookback_client::{Operation, Unreachable};

/// It dereferences to its text. A plain text converts to a reason of the kind [`ReasonKind::Other`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reason {
    pub kind: ReasonKind,
    pub text: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReasonKind {
    /// The run's time limit ended a poll before the case's own limit.
    RunTimeLimit,
    /// The `--minutes` of the whole run were over.
    MinutesOver,
    /// A suspended case was resumed too late for its failure to count.
    ResumedLate,
    /// No process of the service could be had for the case.
    NotRun,
    /// The case can have no verdict on any service. No expectation accepts that.
    FaultyCase,
    /// A request got no usable response ([`Unreachable::Broken`]).
    RequestFailed,
    /// A transient status, such as CREATING, ended before it could be tested.
    TransientStatusMissed,
    /// The run had no time for a timer of the service, which may or may not have fired by then.
    TimerNotAwaited,
    /// The expected rejection shows nothing, because a valid request is rejected in the same way.
    RejectsValidToo,
    /// The target never reached the state that the case tests, for another cause.
    StateNotReached,
    /// The test setup lacks something that the case needs.
    Missing(Prerequisite),
    /// The user has declared a capability missing.
    Declared,
    /// The service has called this operation not implemented.
    Refused(&'static str),
    /// No S3 responds at the endpoint.
    NoS3,
    /// The S3 creates no bucket.
    NoBucket,
    #[default]
    Other,
}

/// Something that a case needs from the test setup. Its absence says nothing about what the service offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prerequisite {
    MovableClock,
    TwoAccounts,
    TwoRegions,
    S3,
    /// A whole bucket, instead of a prefix in the bucket of `--bucket`.
    DedicatedBucket,
    /// A target that is reached over HTTP, instead of in this process.
    Http,
    /// A service that may be stopped and started again.
    Restarts,
}

impl ReasonKind {
    /// A reason of this kind, whose text goes on with `details`.
    pub fn because(self, details: impl Display) -> Reason {
        let text = format!("{}{details}", self.prefix());
        Reason { kind: self, text }
    }

    /// How the text of such a reason starts. Stored files contain these texts.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::RunTimeLimit => "not settled in time",
            Self::ResumedLate => "continued too late",
            Self::NotRun => "it was not run",
            Self::FaultyCase => "the case has to be corrected: ",
            Self::TransientStatusMissed => "not shown: the status ended too soon: ",
            Self::TimerNotAwaited => "not shown: no real timer was awaited: ",
            Self::RejectsValidToo => "not shown: a valid request is rejected in the same way: ",
            Self::StateNotReached => "not shown: ",
            Self::Missing(prerequisite) => prerequisite.prefix(),
            Self::Declared => "declared as not offered: --lacks ",
            Self::Refused(operation) => operation,
            Self::NoS3 => "no S3 at ",
            Self::NoBucket => "cannot create a bucket: ",
            Self::MinutesOver | Self::RequestFailed | Self::Other => "",
        }
    }

    pub fn of_refused(operation: Operation) -> Self {
        if operation.is_known() { Self::Refused(operation.name()) } else { Self::Other }
    }

    pub fn of_unreachable(error: &Unreachable) -> Self {
        match error {
            Unreachable::Broken(_) => Self::RequestFailed,
            _ => Self::Other,
        }
    }

    /// Whether latency and load decide if the case sees the state that it tests.
    pub fn depends_on_timing(self) -> bool {
        matches!(self, Self::TransientStatusMissed | Self::TimerNotAwaited)
    }

    /// Whether the case never saw the state that it tests.
    pub fn is_state_not_reached(self) -> bool {
        self.depends_on_timing() || matches!(self, Self::StateNotReached | Self::RejectsValidToo)
    }

    /// Whether the case had no bucket to work with.
    pub fn lacks_buckets(self) -> bool {
        matches!(self, Self::NoS3 | Self::NoBucket | Self::Missing(Prerequisite::S3))
    }
}

impl Prerequisite {
    /// The reason of a case that lacks this prerequisite.
    pub fn reason(self) -> Reason {
        ReasonKind::Missing(self).because(match self {
            Self::S3 => ": --s3-endpoint",
            Self::Restarts => ": --start-cmd with --persistent, and for a kill no --clean-stops",
            Self::DedicatedBucket => ": run it without --bucket",
            _ => "",
        })
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::MovableClock => "needs a movable clock",
            Self::TwoAccounts => "needs two accounts",
            Self::TwoRegions => "needs two regions",
            Self::S3 => "needs S3",
            Self::DedicatedBucket => "needs a bucket of its own",
            Self::Http => "needs HTTP",
            Self::Restarts => "needs a restart",
        }
    }
}

impl From<String> for Reason {
    fn from(text: String) -> Self {
        let kind = ReasonKind::Other;
        Self { kind, text }
    }
}

impl From<&str> for Reason {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl Deref for Reason {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}
