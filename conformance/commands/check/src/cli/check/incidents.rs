//! Adds *incidents* to the reports of `check`: problems of the service as a whole, such as a crash or a failed restart.

use lookback_command::{CommandError, columns, print, print_diagnostic};
use lookback_gate::evidence::Evidence;
use lookback_gate::outcome::worse;
use lookback_reporting::incidents::{Excuse, Incident, Incidents};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_setup::setup::TargetSetup;
use lookback_stored_files::expectations::Standing;

use super::CheckCommand;
use crate::report::{Outcome, Report};

impl CheckCommand<'_> {
    /// The incidents of a run without a baseline. An incident is excused if the expectations list a case in which it
    /// occurred, and the final result of that case still shows it.
    pub(super) fn incidents_of(&self, report: &Report, runs: &[CaseResult]) -> Incidents {
        let is_listed = |id: &String| {
            let case = report.cases.iter().find(|it| it.id == *id);
            case.is_some_and(|it| it.expected.is_some() && it.standing != Standing::Unexpected)
        };
        let incidents = self.incidents.incidents();
        incidents.excused(Excuse::Expectations, |incident| {
            let mut ended = runs.iter().filter(|run| incident.cases.contains(&run.id));
            ended.any(|run| is_listed(&run.id) && shows(run, incident))
        })
    }

    /// Ends a run that `error` has stopped before it had results. If `incidents` may be the reason, the reports
    /// show them.
    pub(super) fn end_early(&self, error: CommandError, incidents: Incidents) -> Result<u8, CommandError> {
        if !incidents.prevent_pass() {
            return Err(error);
        }
        print_diagnostic(&format!("ended early: {error}"));
        let report = self.report_of(&[], None, 0.0);
        let mut evidence = Evidence::default();
        evidence.add_incidents(incidents);
        let outcome = Outcome::of_cases(&report, evidence);
        print(&outcome.last_lines(columns()));
        print(&format!("result      {}\n", outcome.text));
        self.output.write(&report, &outcome, self.corpus)?;
        Ok(outcome.status)
    }

    /// Reports crashes during shrinking, unless the service had crashed before: shrinking repeats such a crash on
    /// purpose. `status` is the exit status without the new crashes.
    pub(super) async fn add_late_crashes(
        &self,
        setup: &TargetSetup,
        report: &Report,
        outcome: Outcome,
        status: u8,
    ) -> Result<u8, CommandError> {
        setup.stop().await;
        let incidents = self.incidents.incidents();
        if incidents.outage_count() == 0 || outcome.incidents().outage_count() > 0 {
            return Ok(status);
        }
        print(&incidents.text(columns()));
        let outcome = outcome.and_incidents(incidents);
        self.output.write(report, &outcome, self.corpus)?;
        Ok(worse(status, outcome.status))
    }
}

/// Whether the final result of a case still shows the incident. A chance crash is gone when the case runs again.
fn shows(run: &CaseResult, incident: &Incident) -> bool {
    !incident.is_outage() || run.check_log.outage.is_some() || run.verdict == Verdict::Indeterminate
}
