//! The report of a restore drill as JUnit XML. Table settings that differ or were not compared appear as skipped.

use std::time::Duration;

use lookback_command::{CommandError, sanitised};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};

use super::{Report, SettingState, Status};

impl Report {
    /// The report as JUnit XML.
    ///
    /// # Errors
    /// Serialisation fails.
    pub fn junit(&self) -> Result<String, CommandError> {
        let case = |name: &str, mut status: TestCaseStatus, message: &str| {
            status.set_message(message);
            let mut case = TestCase::new(name, status);
            case.set_classname(format!("drill.{}", self.table)).set_system_out(message);
            case
        };
        let mut checks = TestSuite::new("restore");
        checks.set_system_out(self.text());
        for check in &self.checks {
            let status = match check.status {
                Status::Passed => TestCaseStatus::success(),
                Status::Failed => TestCaseStatus::non_success(NonSuccessKind::Failure),
                // An unproved (inconclusive) check is an error, because CI systems count a skipped test as green.
                Status::Unproved | Status::Error => TestCaseStatus::non_success(NonSuccessKind::Error),
            };
            let mut case = case(&check.name, status, &check.detail);
            case.time = self
                .times
                .indexes_ready_s
                .filter(|_| check.name == "time" && self.times.is_measured())
                .and_then(|it| Duration::try_from_secs_f64(it).ok());
            checks.add_test_case(case);
        }
        let mut settings = TestSuite::new("settings");
        let skipped = |name: &str, why: String| case(name, TestCaseStatus::skipped(), &why);
        settings.add_test_cases(self.settings.iter().map(|it| match &it.state {
            SettingState::Same => case(&it.name, TestCaseStatus::success(), "same"),
            SettingState::Differs { commands, .. } => {
                skipped(&it.name, format!("not restored: {}", commands.join("; ")))
            }
            SettingState::NotCompared { reason } => skipped(&it.name, format!("not compared: {reason}")),
        }));
        let mut document = quick_junit::Report::new(format!("lookback drill {}", self.table));
        document.add_test_suites([checks, settings]);
        document
            .to_string()
            .map(|xml| sanitised(&xml))
            .map_err(|error| CommandError(format!("cannot write JUnit XML: {error}")))
    }
}
