//! The results of a whole `lookback explore` run. Its exit status, text and JSON all derive from one outcome.
//!
//! A *cause* is a class of like differences. It is *new* if it fails the run, as opposed to being known or expected.
//!
//! The outcome is unknown if:
//!
//! - a program or a saved case was throttled, timed out or unsupported, or a table was not ACTIVE within `--max-wait`;
//! - a *path* (a way to recover items, such as a backup) that the service offers was not judged, and no option has left
//!   it out;
//! - no restore, export or import returned the right items;
//! - CreateTable, PutItem, GetItem or Scan is missing, or fails most valid calls;
//! - item programs made 10,000 calls or more, and less than a quarter succeeded, or some parameter was in no successful
//!   call;
//! - a cause is new, but the expectations are from another release, whose programs may never have reached it.
//!
//! With `--focus all`, a service that has no backups, recovery or imports is judged by item programs alone.

use std::path::Path;

use lookback_command::{CommandError, EXIT_ERROR, counted};
use lookback_differential_items::known::Matchers;
use lookback_differential_items::results::{ItemReport, VERSION};
use lookback_gate::baseline::Comparison;
use lookback_gate::evidence::{Coverage, Evidence};
use lookback_gate::outcome::FAILED;
use lookback_gate::release::{THIS_RELEASE, unlisted};
use lookback_reporting::incidents::Incidents;
use serde::{Deserialize, Serialize};

use super::recovery::RecoverySummary;
use super::services::ServiceComparison;

/// The exit status of a run that has passed.
const PASSED: u8 = 0;

/// The results of item programs and of recovery programs. A kind that did not run has a program count of zero.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Exploration {
    /// The results of the programs of item operations, and the run's metadata. In JSON they are the top-level members,
    /// whose counts therefore exclude recovery programs.
    #[serde(flatten)]
    pub items: ItemReport,
    /// The release of Lookback that has made the run. Older reports do not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) release: Option<String>,
    /// The results of the backup and restore programs, and of the saved regression cases.
    #[serde(default)]
    pub recovery: RecoverySummary,
    /// The crashes of the service, its work that has never ended, and what the run has left out.
    #[serde(default, skip_serializing_if = "Incidents::is_empty")]
    pub incidents: Incidents,
    /// With a baseline: the comparison, which alone decides the outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub against_baseline: Option<Comparison>,
    /// With `--against URL`: the comparison, which alone decides the outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub against_service: Option<ServiceComparison>,
    /// Whether the causes were compared with the expectations of another release.
    #[serde(skip)]
    pub(crate) has_outdated_expectations: bool,
}

impl Exploration {
    /// Combines the results of the item programs and of the recovery programs.
    pub fn new(mut items: ItemReport, mut recovery: RecoverySummary) -> Self {
        recovery.note_new_causes(&items);
        items.interrupted |= recovery.interrupted;
        Self {
            items,
            recovery,
            incidents: Incidents::default(),
            against_baseline: None,
            against_service: None,
            release: Some(THIS_RELEASE.to_owned()),
            has_outdated_expectations: false,
        }
    }

    /// Reads a file that holds the output of [`Self::json`].
    ///
    /// # Errors
    /// The file is missing or has another format.
    pub fn read(path: &Path) -> Result<Self, CommandError> {
        let to_error = |reason: String| CommandError(format!("{}: {reason}; give what --json wrote", path.display()));
        let text = lookback_command::read(path).map_err(|error| to_error(error.to_string()))?;
        lookback_files::read(&text, VERSION).map_err(|error| to_error(error.to_string()))
    }

    /// Decides again which differences are known and which are new.
    pub fn classify(&mut self, matchers: &Matchers) {
        self.items.judge(matchers);
        // A path that was not judged is no obstacle to a pass if `--expectations` lists it as not offered.
        self.recovery.accept_known_gaps(matchers.gate());
        for finding in &mut self.recovery.findings {
            finding.classify(matchers.gate());
        }
    }

    /// The exit status: 0 pass, 1 a new difference or a crash, 2 the target became unreachable, 3 not everything was
    /// compared.
    pub fn exit_status(&self) -> u8 {
        if let Some(comparison) = &self.against_service {
            return comparison.exit_status();
        }
        match &self.against_baseline {
            Some(comparison) => comparison.exit_status(),
            None if self.has_lost_target() && !self.incidents.prevent_pass() => EXIT_ERROR,
            None => self.evidence().decide().status(),
        }
    }

    /// Whether the run ended early, which is usually because the service became unreachable.
    pub(crate) fn has_lost_target(&self) -> bool {
        self.items.lost.is_some() || self.recovery.lost.is_some()
    }

    /// The exit status as a word.
    pub(crate) fn verdict(&self) -> &'static str {
        match self.exit_status() {
            PASSED => "pass",
            FAILED => "difference",
            EXIT_ERROR if self.against_baseline.is_none() => "error",
            _ => "unknown",
        }
    }

    /// Collects what decides the exit status: the coverage, the new causes, and the reasons why the run is
    /// inconclusive.
    pub(crate) fn evidence(&self) -> Evidence {
        let Self { items, recovery, .. } = self;
        let mut evidence = coverage(recovery, items.programs);
        evidence.add_judged("recoveries", !recovery.verified.is_empty());
        if !self.has_outdated_expectations {
            evidence.add_found(self.new_causes());
        }
        evidence.add_incidents(self.incidents.clone());
        evidence.add_inconclusive(items.interrupted.then(|| "interrupted".to_owned()));
        evidence.add_inconclusive(items.gaps.iter().chain(&recovery.not_compared).cloned());
        evidence.add_inconclusive(self.not_compared());
        evidence
    }

    fn new_causes(&self) -> impl Iterator<Item = String> {
        let of_recovery = self.recovery.new_findings().map(|it| it.cause.clone());
        of_recovery.chain(self.items.new_causes().map(|it| it.cause.to_string()))
    }

    /// Whether the run has causes that only an update of the expectations can settle.
    pub(crate) fn has_unlisted_causes(&self) -> bool {
        self.has_outdated_expectations && self.new_causes().next().is_some()
    }

    /// The essential comparisons that the run could not make. They prevent a pass even if the failure that caused them
    /// is listed as expected.
    pub(crate) fn not_compared(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        if self.has_unlisted_causes() {
            reasons.push(unlisted(&counted(self.new_causes().count(), "cause")));
        }
        if self.items.programs > 0 {
            reasons.extend(self.items.not_compared());
        }
        let has_recovery_result = !self.recovery.verified.is_empty() || self.recovery.has_new_findings();
        if self.needs_recovery_result() && !has_recovery_result {
            reasons.push("no restore, export or import returned the right items".to_owned());
        }
        reasons
    }

    /// Whether a conclusive run needs a result from the recovery programs: either right items from some path, or a new
    /// finding.
    fn needs_recovery_result(&self) -> bool {
        let recovery = &self.recovery;
        let has_no_path =
            recovery.coverage.values().all(|it| matches!(it, Coverage::NotOffered | Coverage::LeftOut(_)));
        // Injected faults, such as restarts, test a service even if it has no recovery.
        if has_no_path && !recovery.faults.is_empty() {
            return false;
        }
        let has_only_item_programs = recovery.programs == 0 && self.items.programs > 0;
        !has_only_item_programs
    }
}

/// Whether a run has judged each path, each fault and the item programs, and if not, why.
pub(crate) fn coverage(recovery: &RecoverySummary, item_program_count: u64) -> Evidence {
    let mut evidence = Evidence::default();
    for (path, coverage) in &recovery.coverage {
        evidence.add(path.subject().name, coverage.clone());
    }
    // This option (`--minutes` or `--steps`) has left room only for the *probes*, the short programs that test whether
    // a feature is offered.
    if let Some(option) = &recovery.option_that_left_only_probes {
        let subject = "random recovery programs, so only plain items were recovered";
        evidence.add(subject, Coverage::left_out(option));
    }
    for (fault, count) in &recovery.faults {
        let coverage = match count {
            0 => Coverage::missing("no program got as far as this fault", "raise --steps or --minutes"),
            _ => Coverage::Judged,
        };
        evidence.add(&format!("{}s", fault.noun()), coverage);
    }
    // These saved cases were skipped because Lookback cannot restart the service.
    for case_id in &recovery.lacked_restarts {
        evidence.add(case_id, Coverage::missing("it needs a restart", "add --persistent"));
    }
    let of_items = match item_program_count {
        0 if recovery.has_left_no_time_for_items => Coverage::left_out("--minutes"),
        0 => Coverage::left_out("--focus"),
        _ => Coverage::Judged,
    };
    evidence.add("item programs", of_items);
    evidence
}
