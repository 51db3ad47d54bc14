//! Renders the results of a run as JUnit XML, for a CI system.

use std::time::Duration;

pub use quick_junit::SerializeError;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

/// The outcome of a test. JUnit shows `Unexpected` as a failure, and `NotJudged` as an error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Status {
    Passed,
    /// A defect that is known or does not count. It is reported as skipped, so that it never looks like a pass.
    Expected,
    Unexpected,
    #[default]
    NotJudged,
}

/// A case, a cause, or something that was not judged.
#[derive(Clone, Debug, Default)]
pub struct Test {
    pub suite: String,
    /// With `name`, it identifies the test across runs.
    pub class: String,
    pub name: String,
    pub status: Status,
    /// A word for the result. Like `message` and `details`, it is left out for a pass.
    pub kind: String,
    pub message: String,
    pub details: String,
    pub took_s: f64,
}

impl Test {
    fn into_case(self) -> TestCase {
        let mut status = match self.status {
            Status::Passed => TestCaseStatus::success(),
            Status::Expected => TestCaseStatus::skipped(),
            Status::Unexpected => TestCaseStatus::non_success(NonSuccessKind::Failure),
            Status::NotJudged => TestCaseStatus::non_success(NonSuccessKind::Error),
        };
        if self.status != Status::Passed {
            status.set_type(self.kind);
            status.set_message(self.message);
            status.set_description(self.details);
        }
        let mut case = TestCase::new(self.name, status);
        case.set_classname(self.class);
        case.set_time(Duration::from_secs_f64(self.took_s.max(0.0)));
        case
    }
}

/// Renders the tests of a run that has this exit status and result. Suites are in the order of their first tests.
///
/// # Errors
/// Serialisation fails.
pub fn render(
    name: &str,
    took_s: f64,
    tests: Vec<Test>,
    (exit_status, result): (u8, &str),
) -> Result<String, SerializeError> {
    let mut suites = Vec::<TestSuite>::new();
    for test in tests {
        let suite = match suites.iter_mut().find(|it| it.name.as_str() == test.suite) {
            Some(suite) => suite,
            None => suites.push_mut(TestSuite::new(test.suite.as_str())),
        };
        suite.add_test_case(test.into_case());
    }
    let mut document = Report::new(format!("lookback {name}"));
    document.set_time(Duration::from_secs_f64(took_s.max(0.0)));
    document.add_test_suites(suites);
    // JUnit consumers treat a file without failures as a pass, so an unsuccessful run without any gets an extra test in
    // error.
    if exit_status != 0 && document.failures + document.errors == 0 {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(result);
        let mut suite = TestSuite::new("run");
        suite.add_test_case(TestCase::new("outcome", status));
        document.add_test_suite(suite);
    }
    Ok(lookback_command::sanitised(&document.to_string()?))
}
