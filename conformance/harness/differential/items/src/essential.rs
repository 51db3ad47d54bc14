//! The operations that must work for a run of random item operations to be meaningful.
//!
//! `Exploration::not_compared` uses this to make a run inconclusive if one of them is missing or mostly fails.

use lookback_client::Operation;

use super::difference::DifferenceKind;
use super::results::ItemReport;

/// The operations needed to compare stored items.
const ESSENTIAL_OPERATIONS: [Operation; 4] =
    [Operation::CreateTable, Operation::PutItem, Operation::GetItem, Operation::Scan];
/// With fewer valid calls than this, the failure rate of an operation says too little to call it unusable.
const VALID_CALLS_MIN: u64 = 10;

impl ItemReport {
    /// Describes what could not be compared because the target failed, even if those failures are known and expected.
    /// An essential operation is listed if the target does not have it, or failed more than half of its valid calls.
    pub fn not_compared(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        if self.steps == 0 {
            reasons.push("no call was made".to_owned());
        }
        let was_throttled = self.indeterminate > 0;
        let was_unreachable = self.deaths > 0;
        if was_throttled || was_unreachable {
            reasons.push("the rest of each program in which the service throttled or was gone".to_owned());
        }
        for operation in ESSENTIAL_OPERATIONS {
            if let Some(reason) = self.why_unusable(operation) {
                reasons.push(reason);
            }
        }
        reasons
    }

    /// The entry of [`Self::not_compared`] for an operation that the target lacks or mostly fails. `None` if the
    /// operation is usable.
    fn why_unusable(&self, operation: Operation) -> Option<String> {
        let name = operation.name();
        if self.missing.iter().any(|it| it == name) {
            return Some(format!("{name}, which the service does not have"));
        }
        // A call is valid if the reference service has accepted it.
        let valid_calls = self.coverage.operations.get(name)?.accepted;
        let failed_calls = self.failed_call_count(operation);
        let mostly_fails = valid_calls >= VALID_CALLS_MIN && failed_calls * 2 > valid_calls;
        if !mostly_fails {
            return None;
        }
        Some(format!("{name}, which failed in {failed_calls} of {valid_calls} valid calls"))
    }

    /// How many calls of `operation` were wrongly rejected, or got no response.
    fn failed_call_count(&self, operation: Operation) -> u64 {
        let mut count = 0;
        for report in &self.causes {
            let has_failed = matches!(report.cause.kind, DifferenceKind::Refused | DifferenceKind::Unanswered);
            if has_failed && report.cause.is_of(operation) {
                count += report.count();
            }
        }
        count
    }
}
