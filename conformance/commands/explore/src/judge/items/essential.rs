//! The operations that must work for a run of random item operations to be meaningful.
//!
//! `Exploration::not_compared` uses this to make a run inconclusive if one of them is missing or mostly fails.

use lookback_protocol::wire::Operation;

use super::difference::Kind;
use super::results::{CauseReport, Report};

/// The operations needed to compare stored items.
const ESSENTIAL_OPERATIONS: [Operation; 4] = [
    Operation::CreateTable,
    Operation::PutItem,
    Operation::GetItem,
    Operation::Scan,
];
/// The minimum number of valid calls for a meaningful failure rate.
const CALLS_MIN: u64 = 10;

impl Report {
    /// Describes what could not be compared because the target failed, even if those failures are known and expected. An
    /// essential operation is listed if the target does not have it, or failed more than half of its valid calls.
    pub(crate) fn not_compared(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        if self.steps == 0 {
            reasons.push("no call was made".to_owned());
        }
        if self.indeterminate > 0 || self.deaths > 0 {
            reasons.push(
                "the rest of each program in which the service throttled or was gone".to_owned(),
            );
        }
        reasons.extend(
            ESSENTIAL_OPERATIONS
                .into_iter()
                .filter_map(|it| self.why_unusable(it)),
        );
        reasons
    }

    fn why_unusable(&self, operation: Operation) -> Option<String> {
        let name = operation.name();
        if self.missing.iter().any(|it| it == name) {
            return Some(format!("{name}, which the service does not have"));
        }
        let valid_calls = self.coverage.operations.get(name)?.accepted;
        let failures = self.causes.iter().filter(|report| {
            report.cause.is_of(operation)
                && matches!(report.cause.kind, Kind::Refused | Kind::Unanswered)
        });
        let failed_calls: u64 = failures.map(CauseReport::count).sum();
        let mostly_fails = valid_calls >= CALLS_MIN && failed_calls * 2 > valid_calls;
        mostly_fails
            .then(|| format!("{name}, which failed in {failed_calls} of {valid_calls} valid calls"))
    }
}
