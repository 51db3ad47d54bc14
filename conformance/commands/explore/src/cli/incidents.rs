//! Hands the *incidents* of a service to the reports of `explore`: its crashes, its failed restarts, and its work that
//! never ends.
//!
//! An incident fails the run unless it has an [`Excuse`], which this file decides. For example, a service crashes on a
//! Query, and the file of `--expectations` says that a Query gets no response. The crash is then known, and is excused.

use lookback_command::CommandError;
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::results::{CampaignResult, CauseReport};
use lookback_engine::baseline::try_starts;
use lookback_reporting::failure_report::Severity;
use lookback_reporting::incidents::{Excuse, Incident, Incidents};
use lookback_stored_files::expectations::FailingCauses;

use super::ExploreCommand;
use super::saved::Failures;
use crate::judge::exploration::Exploration;
use crate::judge::recovery::{FailureGroup, RecoverySummary};
use crate::report::{ItemReport, ItemRunInfo};

impl ExploreCommand<'_> {
    /// The incidents of a run without a baseline. One is excused if the run has a failure that matches it, and that
    /// failure is listed as known.
    pub(super) fn incidents_of(&self, run: &Exploration) -> Incidents {
        // The gate knows which failures are expected. With `--update-expectations`, those are the ones that this run
        // writes to the file.
        let gate = if self.args.update_expectations {
            self.expectations.updated(run).gate(self.args.tier)
        } else {
            self.expectations.gate(self.args.tier)
        };
        // Beside the file of another release, the failure that belongs to an incident is not judged, which already
        // prevents a pass.
        let is_outdated = self.has_outdated_expectations();
        let incidents = self.incidents.incidents();
        incidents.excused(Excuse::Expectations, |incident| {
            // Only recovery programs and saved cases add themselves to `cases`. Any other incident has struck an item
            // program, or no program at all, so only a difference of an item program can excuse it.
            let has_ended_recovery_or_case = !incident.cases.is_empty();
            if has_ended_recovery_or_case {
                is_listed_for_recovery(incident, &run.recovery, &gate, is_outdated)
            } else {
                self.is_listed_for_items(incident, run, &gate)
            }
        })
    }

    /// Whether the expectations, or the known differences of `--target`, say that the request at a crash gets no
    /// response.
    fn is_listed_for_items(&self, incident: &Incident, run: &Exploration, gate: &FailingCauses) -> bool {
        run.items.causes.iter().any(|report| {
            let cause = &report.cause;
            cause.kind == DifferenceKind::Unanswered
                && incident.operation.as_deref() == Some(cause.operation.name())
                && (self.is_known_for_target(report)
                    || gate.expects(&cause.to_string())
                    || (self.has_outdated_expectations() && report.is_new()))
        })
    }

    /// Whether the difference matches an entry in the known differences of `--target`. [`CauseReport::judged`] is then
    /// the index of that entry. Its other reasons to tolerate a difference, such as a lack of evidence, are numbers
    /// past the last entry.
    fn is_known_for_target(&self, report: &CauseReport) -> bool {
        let entry_count = self.known.causes.len();
        report.judged.is_some_and(|index| index < entry_count)
    }

    /// The incidents of a run that has stopped before its report. `--expectations` excuses none of them, because that
    /// takes a matching failure among the run's results, and there are no results.
    async fn incidents_without_results(&self, seed: u64) -> Result<Incidents, CommandError> {
        if !self.args.has_baseline() {
            return Ok(self.incidents.incidents());
        }
        let accepted = self.args.accept.iter().cloned().collect();
        let start = async || drop(Box::pin(self.open_services(seed)).await);
        try_starts(self.logs(), accepted, start).await
    }

    /// Ends a run that `error` has stopped before its report. If an incident prevents a pass, it may be the reason for
    /// the error, so this prints a report without programs and returns its exit status. Otherwise it returns `error`.
    pub(super) async fn end_early(&mut self, error: CommandError, seed: u64) -> Result<u8, CommandError> {
        let incidents = self.incidents_without_results(seed).await?;
        if !incidents.prevent_pass() {
            return Err(error);
        }
        let args = self.args;
        let info = ItemRunInfo {
            target: args.target.as_deref().unwrap_or("the service"),
            against: &args.against,
            seed,
            took_s: 0.0,
            command: &args.repeat_command(seed),
        };
        let items = CampaignResult {
            // `lost` holds any reason for which a run has ended early, not only a lost connection.
            lost: Some(error.to_string()),
            ..CampaignResult::default()
        };
        let mut run = Exploration::new(ItemReport::new(info, items), RecoverySummary::default());
        run.incidents = incidents;
        let location = None;
        let saver = None;
        self.publish(&run, location)?;
        self.conclude(&run, Failures::default(), saver, location)?;
        Ok(run.exit_status())
    }
}

/// Whether the expectations cover an incident of a recovery program. It is not known which finding belongs to the
/// incident, so all that could belong to it have to be listed, and there has to be at least one.
fn is_listed_for_recovery(
    incident: &Incident,
    summary: &RecoverySummary,
    gate: &FailingCauses,
    is_outdated: bool,
) -> bool {
    let is_listed =
        |finding: &FailureGroup| finding.causes().all(|it| gate.expects(it)) || (is_outdated && finding.is_new);
    let findings = summary.findings.iter();
    let mut candidates = findings.filter(|it| could_belong_to(it, incident)).peekable();
    candidates.peek().is_some() && candidates.all(is_listed)
}

/// An outage (a crash or a failed restart) shows as a finding of a crash. Work that never ends shows as any other
/// finding.
fn could_belong_to(finding: &FailureGroup, incident: &Incident) -> bool {
    let is_crash = finding.severity() == Severity::Crash;
    if incident.is_outage() { is_crash } else { !is_crash }
}
