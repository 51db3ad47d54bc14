//! Decides which differences count against a conformance level: those in data and essential behaviour, never wording.
//!
//! The `data-*` cases use generated edge-case items: unusual keys, extreme values and large sizes.
//!
//! Essential behaviour is this:
//!
//! - Valid requests are accepted, and those that conflict with the state, such as a restore over a table, are rejected.
//! - Tables have their status, keys and indexes, recovery is on when enabled, and the checksums and counts of exports
//!   agree.
//! - Settings read back in the groups `infrastructure` and `restored-settings`.

use lookback_case_format::case::Case;
use lookback_client::Need;
use lookback_findings::finding::{Finding, Tier};
use lookback_findings::json::{Json, anywhere};
use lookback_findings::verdict::counting_only;
use lookback_runner::run::Verdict;
use serde_json::Value;

use super::Level;
use crate::report::CaseReport;

/// A case that waits longer than this, in seconds, is optional for the `restores` level. The limit leaves room to wait
/// out the one-minute window around a backup's creation time, within which a write may or may not be included.
const REQUIRED_WAIT_S_MAX: f64 = 61.0;
/// The same limit for a `data-*` case. It is the default of `--max-wait`.
const REQUIRED_DATA_CASE_WAIT_S_MAX: f64 = 90.0;
/// Capabilities in which all behaviour is essential, because they test that settings are preserved.
const SETTINGS_CAPABILITIES: [&str; 2] = ["infrastructure", "restored-settings"];
/// JSON pointers to the values that show whether a table is usable as before, recovery is on, and an export is intact.
const ESSENTIAL_POINTERS: [&str; 8] = [
    "/Table/TableStatus",
    "/Table/KeySchema",
    "/Table/GlobalSecondaryIndexes",
    "/Table/LocalSecondaryIndexes",
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/PointInTimeRecoveryStatus",
    "/ExportDescription/ExportStatus",
    // In the result of an `export` step: inconsistencies between manifests and data files, and the item counts.
    "/wrong",
    "/sums",
];

impl Level {
    /// How a case counts towards this level: as a pass, as a failure, as not attempted (any other verdict), or not at
    /// all (`None`). `run` is `None` if the case was not run.
    pub(crate) fn verdict(&self, case: &Case, run: Option<&CaseReport>) -> Option<Verdict> {
        let (verdict, reason) = match run {
            None => (Verdict::Unsupported, None),
            Some(run) if let Some(failure) = &run.failure => counting_only(failure, |it| is_essential(case, it)),
            Some(run) => (run.verdict, run.reason.clone()),
        };
        let is_weak = run.is_some_and(|run| run.verdict == Verdict::Fail && run.strength.is_weak());
        let is_data_case = case.kind().is_data_case();
        let state_not_reached = reason.as_ref().is_some_and(|it| it.kind.is_state_not_reached());
        match verdict {
            _ if case.unspecified.is_some() || has_field(case, needs_kms) => None,
            Verdict::Pass => Some(verdict),
            // Ignore a case that failed on weak evidence, never reached the state under test, or has no known right
            // response. A `data-*` case is not ignored for these reasons: it counts even if it could not compare its
            // items.
            _ if !is_data_case && (is_weak || state_not_reached || verdict == Verdict::Unspecified) => None,
            Verdict::Unsupported if self.is_optional(case) => None,
            _ => Some(verdict),
        }
    }

    /// Whether the level can be reached although the target cannot run this case. Encryption is optional at every
    /// level. For `restores`, so are slow cases, and those with a prerequisite such as a simulated clock, a second
    /// region or a second account. `exports` needs no second region either.
    fn is_optional(&self, case: &Case) -> bool {
        let wait_s_max = match case.kind().is_data_case() {
            true => REQUIRED_DATA_CASE_WAIT_S_MAX,
            false => REQUIRED_WAIT_S_MAX,
        };
        let is_demanding = !case.needs.is_empty() || case.is_slow() || case.waits_s() > wait_s_max;
        (self.name == "restores" && is_demanding)
            || (self.name == "exports" && case.needs.contains(&Need::TwoRegions))
            || has_field(case, |name, _| name.starts_with("SSESpecification"))
    }
}

/// Whether only a service with a KMS can serve a request with this field. No level requires one.
fn needs_kms(name: &str, value: &Value) -> bool {
    name == "KMSMasterKeyId" || (name == "S3SseAlgorithm" && value == "KMS")
}

/// Whether an object at any depth has such a field.
fn has_field(case: &Case, is_it: fn(&str, &Value) -> bool) -> bool {
    let has_it = |value: &Value| value.fields("").any(|(name, it)| is_it(name, it));
    case.program().any_value(|it| anywhere(it, &has_it))
}

/// Whether a difference counts against the case's conformance level.
fn is_essential(case: &Case, finding: &Finding) -> bool {
    match finding.tier() {
        Some(Tier::Data) => true,
        Some(Tier::Behaviour) => {
            // Accepting a malformed request harms no correct client; accepting a restore onto an existing table does.
            let is_malformed = finding.wanted.is_error_of_malformed_request();
            finding.is_wrong_rejection()
                || (finding.is_wrong_acceptance() && !is_malformed)
                // The case failed outside its steps, as when its tables could not be set up.
                || !finding.step.is_listed()
                || SETTINGS_CAPABILITIES.contains(&case.capability())
                || ESSENTIAL_POINTERS
                    .iter()
                    .any(|pointer| finding.pointer().is_some_and(|it| it.starts_with(pointer)))
        }
        _ => false,
    }
}
