//! The report as JUnit XML, with a suite for each capability. Known failures appear as skipped.

use lookback_reporting::junit::{self, Status, Test};
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing;

use super::{CaseReport, Outcome, Report, promises, terminal};

/// Renders the report with a given outcome, which may cover more than the cases, such as a soak test.
///
/// # Errors
/// Serialisation fails.
pub fn render(report: &Report, outcome: &Outcome) -> Result<String, quick_junit::SerializeError> {
    let cases = report.capabilities.iter().flat_map(|capability| {
        let cases = report.cases.iter();
        cases.filter(|case| case.capability() == capability.name)
    });
    // A case may fail without breaking a promise, which must not turn a green run red.
    let cases = cases.filter(|_| !outcome.is_of_promises).map(test);
    let tests = promises::junit_tests(report, outcome.is_of_promises).chain(cases);
    let tests = tests.chain(outcome.incidents().tests("check"));
    let tests = tests.chain(outcome.losses().tests("check"));
    let (tests, outcome) = (tests.collect(), (outcome.status, &*outcome.text));
    junit::render(&report.target.name, report.took_s, tests, outcome)
}

fn test(case: &CaseReport) -> Test {
    Test {
        suite: case.capability().to_owned(),
        class: case.id.clone(),
        name: case.title.clone(),
        status: match (case.standing, case.verdict) {
            (Standing::Unexpected, _) => Status::Unexpected,
            (Standing::Unsettled, _) => Status::NotJudged,
            (_, Verdict::Pass) => Status::Passed,
            _ => Status::Expected,
        },
        kind: case.verdict.word().to_owned(),
        message: terminal::headline(case),
        details: terminal::details_of(case),
        took_s: case.took_s,
    }
}
