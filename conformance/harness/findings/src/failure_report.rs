//! Turns a [`Finding`], one difference from what a case expects, into the [`FailureReport`] that a report prints: a
//! title, the few calls that explain the failure (its *events*), and what was expected and found. The reports of
//! `explore` and of the shrinker, among others, call [`of`] for a whole failure report.
//!
//! | module | job |
//! | --- | --- |
//! | `title` | says in one sentence what was seen |
//! | `sides` | words what was expected, and what came |
//! | `told` | keeps the calls of the run that may explain the finding |
//! | `calls` | chooses the events among them, by the key of the wrong item (`keys`) |
//! | `clock` | converts timestamps to the times of the failure report |
//! | `file` | finds the line of that item in an imported or exported file |

mod calls;
mod clock;
mod file;
mod keys;
mod sides;
mod title;
mod told;

use lookback_reporting::failure_report::{Event, FailureReport, Severity, plain};

use crate::finding::{Finding, Got, Harm, Tier};
use crate::words;
pub use calls::{Earlier, Last, ReportCalls, ReportItem, ReportWrite};
pub use clock::ReportClock;
pub use file::S3File;
pub use sides::{expected, got};
pub use title::{title, title_of_earlier_cause, wrong_items};
pub use told::Context;
pub use told::EarlierCause;

/// How many of the last lines that a service has printed are shown. Two suffice for the end of a traceback: the place
/// and the message.
const PRINTED_LINES_MAX: usize = 2;

/// Classifies a finding. The arms go from the most severe class to the least, and the first that fits wins.
pub fn severity(finding: &Finding) -> Severity {
    let is_unanswered = matches!(finding.got, Got::NoResponse { .. });
    let is_about_items = finding.tier() == Some(Tier::Data);
    match finding.harm() {
        harm if is_unanswered || harm.is_some_and(Harm::is_outage) => Severity::Crash,
        _ if is_about_items && !finding.got.is_error() => Severity::WrongItems,
        _ if is_about_items || finding.is_wrong_rejection() => Severity::Rejection,
        _ if finding.is_wrong_acceptance() => Severity::Acceptance,
        _ => Severity::Field,
    }
}

/// The calls that lead to a finding, with the writes of the item that its expected and actual values are about.
pub fn events(finding: &Finding) -> Vec<Event> {
    if let Some(told) = &finding.told {
        return told.events(keys::of_example(finding));
    }
    // A finding that was read from a stored report has lost its earlier calls. It only quotes its own request, as an
    // operation, a space and a body.
    let quoted = finding.request.as_deref().and_then(|it| it.split_once(' '));
    let Some((operation, body)) = quoted else {
        return Vec::new();
    };
    vec![Event::new(0.0, operation, &plain::request_text(body))]
}

fn earlier_cause(finding: &Finding) -> Option<&EarlierCause> {
    finding.told.as_ref()?.cause.as_ref()
}

/// If a table is missing because the call that should have created it was rejected: the error of that call, with its
/// message. The failure report then ends with that call, and not with the step that has missed the table.
pub fn error_of_creation(finding: &Finding) -> Option<String> {
    match earlier_cause(finding)? {
        EarlierCause::FailedCreation { error, message, .. } if message.is_empty() => Some(error.clone()),
        EarlierCause::FailedCreation { error, message, .. } => Some(format!("{error}: {message}")),
        EarlierCause::DeletedBackup => None,
    }
}

/// Whether a line of the service's output has a log level below that of a warning.
fn is_routine(line: &str) -> bool {
    let mut words = line.split(|letter: char| !letter.is_ascii_uppercase());
    words.any(|word| ["INFO", "DEBUG", "TRACE"].contains(&word))
}

/// The last lines of a service's output that may explain a failure.
///
/// After the message of a crash, a runtime may print indented stack frames, which are skipped, and its version. The
/// output of a crash ends with the exit status, so one more line is kept.
fn last_printed_lines(printed: &[String], is_crash: bool) -> Vec<&String> {
    let is_frame = |it: &str| is_crash && it.starts_with([' ', '\t', '}']);
    let mut lines = Vec::from_iter(printed.iter().filter(|it| !is_routine(it) && !is_frame(it)));
    let count = PRINTED_LINES_MAX + usize::from(is_crash);
    lines.split_off(lines.len().saturating_sub(count))
}

/// The failure report of a finding. The caller adds the broken rule and the command that repeats the failure, because
/// those depend on the case.
pub fn of(finding: &Finding) -> FailureReport {
    let finding = &*finding.narrowed();
    let mut failure_report = FailureReport::new(severity(finding), title(finding));
    failure_report.events = events(finding);
    let mut sides = [expected(finding), got(finding)];
    if let Some(told) = finding.told.as_ref().filter(|_| !finding.got.is_error()) {
        sides = told.clock.with_moments(sides);
    }
    let [expected, got] = sides;
    failure_report.sides(&expected, &[("got", &got)]);
    // An *insight* is what the runner has found out about the cause. If it is a `Harm`, such as a crash, the title
    // already states it.
    if words::names_cause(finding)
        && finding.harm().is_none()
        && let Some(why) = words::insight(finding)
    {
        failure_report.fact("seen", &plain::text(&why));
    }
    // The service's output is shown only if it may explain something. With an ordinary response, it is just a log of
    // requests.
    if finding.got.is_server_error() || failure_report.severity == Severity::Crash || finding.insight.is_some() {
        for line in last_printed_lines(&finding.printed, failure_report.severity == Severity::Crash) {
            failure_report.fact("printed", line.trim());
        }
    }
    failure_report
}

#[cfg(test)]
mod tests {
    use super::last_printed_lines;

    #[test]
    fn a_crash_shows_the_message_above_its_frames() {
        let output = "ready\nError: aborted\n    at close (http:796) {\n}\nNode.js v20\n(exit status 1)";
        let printed = Vec::from_iter(output.lines().map(str::to_owned));
        let expected = ["Error: aborted", "Node.js v20", "(exit status 1)"];
        assert_eq!(last_printed_lines(&printed, true), expected);
    }
}
