//! The kinds of reason for a verdict other than pass or fail.
//!
//! Reports, expectations and `--resume` files store a reason as text, so its start encodes its kind. This module
//! holds those prefixes and their only parser.

use lookback_client::Unreachable;
use lookback_protocol::wire::is_known_operation_name;

/// The start of a [reason](super::CaseResult::reason) when the run's time limit ended a poll before the case's own limit.
pub(crate) const CUT_SHORT: &str = "not settled in time";

/// The start of a [reason](super::CaseResult::reason) when the target never reached the state that the case tests.
pub const NOT_SHOWN: &str = "not shown: ";

/// The start of a [reason](super::CaseResult::reason) when a suspended case was resumed too late for its failure to count.
pub(crate) const CONTINUED_LATE: &str = "continued too late";

/// The start of a reason when no process of the service could be had for a case.
pub const NOT_RUN: &str = "it was not run";

/// The start of a reason when a transient status ended before the request that tests it got its response.
pub(crate) const STATUS_MISSED: &str = "not shown: the status ended too soon: ";

/// The start of a reason when a run had no time for a timer of the service, which may or may not have fired by then.
pub(crate) const TIMER_NOT_AWAITED: &str = "not shown: no real timer was awaited: ";

/// The start of a reason when a case got the error that it expects, but a valid request got that error too.
pub(crate) const REJECTS_VALID_TOO: &str =
    "not shown: a valid request is rejected in the same way: ";

/// The start of a reason when a case can have no verdict on any service. No expectation accepts that.
pub(crate) const FAULTY_CASE: &str = "the case has to be corrected: ";

/// The start of a reason when the user has declared a capability missing.
pub(crate) const DECLARED: &str = "declared as not offered: --lacks ";

/// The starts of a reason when the service has no S3, or that creates no bucket.
pub(crate) const NO_S3: &str = "no S3 at ";
pub(crate) const NO_BUCKET: &str = "cannot create a bucket: ";

/// Why a case is unsupported, if that is neither a [`Prerequisite`] nor a state that was not reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absence<'a> {
    Declared,
    /// The service has called this operation not implemented.
    Refused(&'a str),
    Buckets,
}

impl<'a> Absence<'a> {
    /// The reason of a case in which the service has refused an operation.
    pub(crate) fn refusal(operation: &str, response: &str) -> String {
        format!("{operation}: {response}")
    }

    pub fn parse(reason: &'a str) -> Option<Self> {
        let operation = reason.split_once(": ").map(|it| it.0);
        match operation.filter(|it| is_known_operation_name(it)) {
            Some(operation) => Some(Self::Refused(operation)),
            None if reason.starts_with(DECLARED) => Some(Self::Declared),
            None => (reason.starts_with(NO_S3) || reason.starts_with(NO_BUCKET))
                .then_some(Self::Buckets),
        }
    }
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

impl Prerequisite {
    const ALL: [Self; 7] = [
        Self::MovableClock,
        Self::TwoAccounts,
        Self::TwoRegions,
        Self::S3,
        Self::DedicatedBucket,
        Self::Http,
        Self::Restarts,
    ];

    /// The reason of a case that lacks this prerequisite.
    pub fn reason(self) -> String {
        let hint = match self {
            Self::S3 => ": --s3-endpoint",
            Self::Restarts => ": --start-cmd with --persistent, and for a kill no --clean-stops",
            Self::DedicatedBucket => ": run it without --bucket",
            _ => "",
        };
        format!("{}{hint}", self.prefix())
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

/// Why a case neither passed nor failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReasonKind {
    /// The run's time limit ended a poll before the case's own limit.
    RunTimeLimit,
    /// A suspended case was resumed too late for its failure to count.
    ResumedLate,
    /// A transient status, such as CREATING, ended before it could be tested, or a real timer had not fired yet. That depends on latency and load.
    TransientStatusMissed,
    /// The expected rejection shows nothing, because a valid request is rejected in the same way.
    RejectsValidToo,
    /// The target never reached the state that the case tests, for another cause.
    StateNotReached,
    /// The test setup lacks something that the case needs.
    Missing(Prerequisite),
    /// A request got no usable response ([`Unreachable::Broken`]).
    RequestFailed,
    /// Any other reason, such as an operation that the target does not offer.
    Other,
}

impl ReasonKind {
    pub fn parse(reason: &str) -> Self {
        // The first three start with `NOT_SHOWN`, so they have to come before it.
        let prefixes = [
            (STATUS_MISSED, Self::TransientStatusMissed),
            (TIMER_NOT_AWAITED, Self::TransientStatusMissed),
            (REJECTS_VALID_TOO, Self::RejectsValidToo),
            (NOT_SHOWN, Self::StateNotReached),
            (CUT_SHORT, Self::RunTimeLimit),
            (CONTINUED_LATE, Self::ResumedLate),
        ];
        let prerequisites = Prerequisite::ALL.map(|it| (it.prefix(), Self::Missing(it)));
        let mut kinds = prefixes.into_iter().chain(prerequisites);
        match kinds.find(|(prefix, _)| reason.starts_with(prefix)) {
            Some((_, kind)) => kind,
            // Such a reason starts with the step that sent the request.
            None if reason.contains(&Unreachable::Broken(String::new()).to_string()) => {
                Self::RequestFailed
            }
            None => Self::Other,
        }
    }

    /// Whether the case never saw the state that it tests, including a transient status.
    pub fn is_state_not_reached(self) -> bool {
        matches!(
            self,
            Self::StateNotReached | Self::TransientStatusMissed | Self::RejectsValidToo
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_of_each_prerequisite_parses_back() {
        for prerequisite in Prerequisite::ALL {
            let kind = ReasonKind::parse(&prerequisite.reason());
            assert_eq!(kind, ReasonKind::Missing(prerequisite));
        }
    }

    /// The texts are literal because stored files contain them.
    #[test]
    fn stored_reasons_keep_their_kind() {
        use ReasonKind::*;
        for (reason, kind) in [
            ("not settled in time, the case allows 300 s", RunTimeLimit),
            ("continued too late by 90 s: steps/3", ResumedLate),
            ("not shown: the status was never CREATING", StateNotReached),
            (
                "not shown: the status ended too soon: CREATING",
                TransientStatusMissed,
            ),
            ("needs a movable clock", Missing(Prerequisite::MovableClock)),
            ("needs S3: --s3-endpoint", Missing(Prerequisite::S3)),
            ("CreateBackup: HTTP 501", Other),
        ] {
            assert_eq!(ReasonKind::parse(reason), kind, "{reason}");
        }
    }

    #[test]
    fn a_failed_request_is_recognised_behind_its_step() {
        let reason = format!("steps/0 Scan: {}", Unreachable::Broken("reset".to_owned()));
        assert_eq!(ReasonKind::parse(&reason), ReasonKind::RequestFailed);
    }
}
