//! A finding as the story that reports tell.

use lookback_command::counted;
use lookback_gate::story::{Event, Severity, Story, plain};

use crate::finding::{Blamed, Finding, Got, Harm, Insight, Kind, Mismatch};
use crate::finding::{RecoveryPath, StepKind, Tier, Wanted};
use crate::words;

/// A traceback ends with its place and its message.
const PRINTED_LINES_MAX: usize = 2;

pub fn severity(finding: &Finding) -> Severity {
    let is_unanswered = matches!(finding.got, Got::NoResponse { .. });
    let is_data = finding.tier() == Some(Tier::Data);
    match finding.harm() {
        harm if is_unanswered || harm.is_some_and(Harm::is_outage) => Severity::Crash,
        _ if is_data && !finding.got.is_error() => Severity::WrongItems,
        _ if is_data || finding.is_wrong_rejection() => Severity::Rejection,
        _ if finding.is_wrong_acceptance() => Severity::Acceptance,
        _ => Severity::Field,
    }
}

/// How many items are wrong in what way, as in `lacks 3 items`.
pub fn wrong_items(finding: &Finding) -> Option<String> {
    let [missing, extra, changed] = match finding.kind {
        Kind::Listed {
            counts: Some(it), ..
        } => [it.missing, it.extra, it.changed].map(|it| it as u64),
        Kind::Generated {
            mismatch, count, ..
        } if !finding.got.is_error() => match mismatch {
            Mismatch::Missing => [count, 0, 0],
            Mismatch::Extra | Mismatch::Repeated => [0, count, 0],
            Mismatch::Misordered => return Some("has its items out of order".to_owned()),
            Mismatch::Changed | Mismatch::Unreadable => [0, 0, count],
        },
        _ => return None,
    };
    Some(match (missing, extra, changed) {
        (_, 0, 0) => format!("lacks {}", counted(missing, "item")),
        (0, _, 0) => format!("has {}", counted(extra, "extra item")),
        _ => format!("has {}", counted(missing + extra + changed, "wrong item")),
    })
}

/// What is wrong, as a sentence.
pub fn title(finding: &Finding) -> String {
    let operation = finding.operation();
    let subject = match finding.blamed {
        Blamed::Path(RecoveryPath::PointInTime) => "a restore to a point in time",
        Blamed::Path(RecoveryPath::Backup) => "the restore of a backup",
        Blamed::Path(RecoveryPath::SystemBackup) => "the restore of a SYSTEM backup",
        Blamed::Path(RecoveryPath::Export) => "a full export",
        Blamed::Path(RecoveryPath::Incremental) => "an incremental export",
        Blamed::Path(RecoveryPath::Import) => "an imported table",
        Blamed::Unjudged => "a table or its copy",
        _ => "a table",
    };
    let is_plain = finding.kind == Kind::Differs && finding.assertion.is_none();
    let pointer = finding
        .wildcard_pointer()
        .filter(|_| is_plain)
        .unwrap_or_default();
    let field = pointer.rsplit('/').find(|it| !["", "*"].contains(it));
    let (is_data, is_export) = (
        finding.tier() == Some(Tier::Data),
        finding.step.kind == StepKind::Export,
    );
    let is_empty = matches!(&finding.got, Got::Value(it) if it.json == "[]");
    let start = match is_export {
        true => "an export's files have".to_owned(),
        false => format!("{operation} returns"),
    };
    match (field, &finding.insight) {
        _ if let Some(how) =
            wrong_items(finding).filter(|_| words::has_no_known_cause(finding)) =>
        {
            match finding.is_of_scan() {
                true => format!("{subject} {how}"),
                false => format!("{subject} {how} in a {}", words::place(finding)),
            }
        }
        (_, Some(Insight::NoDataFile)) => format!("{subject} is COMPLETED without a data file"),
        _ if let (StepKind::Table, Some(status)) = (&finding.step.kind, finding.got.string()) => {
            format!("a table stays {status}")
        }
        _ if finding.got == Got::OtherFormat => "an export ignores ExportFormat".to_owned(),
        (_, Some(Insight::FailedImport { code, .. } | Insight::Failure { code, .. }))
            if !finding.blamed.is_live_table() =>
        {
            let is_export = is_export || operation == "DescribeExport";
            let job = if is_export { "export" } else { "import" };
            format!("an {job} ends as FAILED ({code})").replace(" ()", "")
        }
        (Some(field), _) if is_empty && finding.is_of_call() => format!("{start} no {field}"),
        (Some(_), _) if is_data && finding.blamed == Blamed::Step => format!("{start} wrong items"),
        (Some(field), None) if !is_data => match (&finding.wanted, &finding.got) {
            (_, Got::Nothing) => format!("{start} no {field}"),
            (Wanted::Absent | Wanted::NoSuchMember, _) => format!("{start} an extra {field}"),
            _ => format!("{start} a wrong {field}"),
        },
        _ if finding.is_wrong_acceptance() => format!("{operation} succeeds, but has to fail"),
        _ => plain::names(&words::cause(finding)).replace("HTTP 400 ", ""),
    }
}

/// The calls that lead to a finding. If it has got another example since they were chosen, the writes of the old one are left out.
pub fn events(finding: &Finding) -> Vec<Event> {
    let Some(told) = &finding.told else {
        let request = finding.request.iter().filter_map(|it| it.split_once(' '));
        return Vec::from_iter(request.map(|it| Event::new(0.0, it.0, &plain::request_text(it.1))));
    };
    let is_same = (&told.sides.0, &told.sides.1) == (&finding.wanted, &finding.got);
    let events = told.events.iter().filter(|it| is_same || !it.1);
    events.map(|it| it.0.clone()).collect()
}

/// Whether a log marks this line as no complaint.
fn is_routine(line: &str) -> bool {
    let mut words = line.split(|it: char| !it.is_ascii_uppercase());
    words.any(|it| ["INFO", "DEBUG", "TRACE"].contains(&it))
}

/// After the message of a crash, a runtime may print indented frames and its version. The exit status comes last.
fn last_words(printed: &[String], is_crash: bool) -> Vec<&String> {
    let is_frame = |it: &str| is_crash && it.starts_with([' ', '\t', '}']);
    let mut lines = Vec::from_iter(printed.iter().filter(|it| !is_routine(it) && !is_frame(it)));
    let count = PRINTED_LINES_MAX + usize::from(is_crash);
    lines.split_off(lines.len().saturating_sub(count))
}

/// Everything but the promise and the command, which depend on its case.
pub fn of(finding: &Finding) -> Story {
    let mut story = Story::new(severity(finding), title(finding));
    story.events = events(finding);
    let got = words::got_alone(finding);
    story.sides(&words::wanted_at_place(finding), &[("got", &got)]);
    let is_new = words::names_cause(finding) && finding.harm().is_none();
    let why = words::insight(finding).filter(|_| is_new);
    story.fact("seen", &plain::text(&why.unwrap_or_default()));
    // Beside an ordinary response, a service prints only its log of requests.
    let has_failed = finding.got.reply().is_some_and(|it| it.status >= 500);
    if has_failed || story.severity == Severity::Crash || finding.insight.is_some() {
        for line in last_words(&finding.printed, story.severity == Severity::Crash) {
            story.fact("printed", line.trim());
        }
    }
    story
}

#[cfg(test)]
mod tests {
    use super::last_words;

    #[test]
    fn a_crash_shows_the_message_above_its_frames() {
        let output =
            "ready\nError: aborted\n    at close (http:796) {\n}\nNode.js v20\n(exit status 1)";
        let printed = Vec::from_iter(output.lines().map(str::to_owned));
        let expected = ["Error: aborted", "Node.js v20", "(exit status 1)"];
        assert_eq!(last_words(&printed, true), expected);
    }
}
