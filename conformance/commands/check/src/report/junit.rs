//! The report as JUnit XML, with a suite for each capability. Known failures appear as skipped.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report as Document, TestCase, TestCaseStatus, TestSuite};

pub use super::released::junit::{text, with_outcome};
use super::{Judged, JudgedCase, Outcome, terminal};
use crate::expectations::Standing;
use crate::run::Verdict;

/// Renders the report with a given outcome, which may cover more than the cases, such as a soak test.
///
/// # Errors
/// Serialisation fails.
#[doc(hidden)]
pub fn render(report: &Judged, outcome: &Outcome) -> Result<String, quick_junit::SerializeError> {
    let mut document = Document::new(format!("lookback {}", report.target.name));
    document.set_time(Duration::from_secs_f64(report.took_s.max(0.0)));
    for capability in &report.capabilities {
        let mut suite = TestSuite::new(capability.name.as_str());
        suite.add_test_cases(
            report
                .cases
                .iter()
                .filter(|case| case.capability() == capability.name)
                .map(test_case),
        );
        document.add_test_suite(suite);
    }
    // JUnit consumers treat a file without failures as a pass, so an unsuccessful run without any gets an extra test in error.
    if outcome.status != 0 && document.failures + document.errors == 0 {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(outcome.text.as_str());
        let mut suite = TestSuite::new("run");
        suite.add_test_case(TestCase::new("outcome", status));
        document.add_test_suite(suite);
    }
    document
        .to_string()
        .map(|xml| lookback_command::sanitised(&xml))
}

fn test_case(case: &JudgedCase) -> TestCase {
    let mut status = match (case.standing, case.verdict) {
        (Standing::Unexpected, _) => TestCaseStatus::non_success(NonSuccessKind::Failure),
        (Standing::Unsettled, _) => TestCaseStatus::non_success(NonSuccessKind::Error),
        (_, Verdict::Pass) => TestCaseStatus::success(),
        _ => TestCaseStatus::skipped(),
    };
    if !matches!(status, TestCaseStatus::Success { .. }) {
        status.set_type(case.verdict.word());
        status.set_message(terminal::headline(case));
        status.set_description(terminal::details_of(case));
    }
    let mut test = TestCase::new(case.title.as_str(), status);
    test.set_classname(case.id.as_str());
    test.set_time(Duration::from_secs_f64(case.took_s.max(0.0)));
    test
}
