//! A finding as the story that reports tell.
#![warn(
    clippy::too_many_lines,
    clippy::many_single_char_names,
    clippy::fn_params_excessive_bools,
    clippy::option_option,
    clippy::manual_let_else,
    clippy::semicolon_if_nothing_returned,
    clippy::needless_for_each,
    clippy::map_unwrap_or,
    clippy::redundant_closure_for_method_calls,
    clippy::items_after_statements,
    clippy::if_not_else,
    clippy::match_bool
)]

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
            counts: Some(counts),
            ..
        } => [counts.missing, counts.extra, counts.changed].map(|it| it as u64),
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
    if words::has_no_known_cause(finding)
        && let Some(how) = wrong_items(finding)
    {
        let subject = holder_of_items(finding);
        if finding.is_of_scan() {
            return format!("{subject} {how}");
        }
        return format!("{subject} {how} in a {}", words::place(finding));
    }
    if let Some(title) = title_of_job(finding).or_else(|| title_of_field(finding)) {
        return title;
    }
    if finding.is_wrong_acceptance() {
        return format!("{} succeeds, but has to fail", finding.operation());
    }
    plain::names(&words::cause(finding)).replace("HTTP 400 ", "")
}

/// The table or the export that is blamed, as the subject of a sentence.
fn holder_of_items(finding: &Finding) -> &'static str {
    match finding.blamed {
        Blamed::Path(RecoveryPath::PointInTime) => "a restore to a point in time",
        Blamed::Path(RecoveryPath::Backup) => "the restore of a backup",
        Blamed::Path(RecoveryPath::SystemBackup) => "the restore of a SYSTEM backup",
        Blamed::Path(RecoveryPath::Export) => "a full export",
        Blamed::Path(RecoveryPath::Incremental) => "an incremental export",
        Blamed::Path(RecoveryPath::Import) => "an imported table",
        Blamed::Unjudged => "a table or its copy",
        _ => "a table",
    }
}

/// The title of work that has not ended, or not as it should.
fn title_of_job(finding: &Finding) -> Option<String> {
    if matches!(finding.insight, Some(Insight::NoDataFile)) {
        let export = holder_of_items(finding);
        return Some(format!("{export} is COMPLETED without a data file"));
    }
    if finding.step.kind == StepKind::Table
        && let Some(status) = finding.got.string()
    {
        return Some(format!("a table stays {status}"));
    }
    if finding.got == Got::OtherFormat {
        return Some("an export ignores ExportFormat".to_owned());
    }
    let Some(Insight::FailedImport { code, .. } | Insight::Failure { code, .. }) = &finding.insight
    else {
        return None;
    };
    if finding.blamed.is_live_table() {
        return None;
    }
    let is_export =
        finding.step.kind == StepKind::Export || finding.operation() == "DescribeExport";
    let job = if is_export { "export" } else { "import" };
    if code.is_empty() {
        return Some(format!("an {job} ends as FAILED"));
    }
    Some(format!("an {job} ends as FAILED ({code})"))
}

/// The title of a field that differs from the pattern of its case.
fn title_of_field(finding: &Finding) -> Option<String> {
    if finding.kind != Kind::Differs || finding.assertion.is_some() {
        return None;
    }
    let pointer = finding.wildcard_pointer()?;
    let field = pointer.rsplit('/').find(|it| !["", "*"].contains(it))?;
    let start = if finding.step.kind == StepKind::Export {
        "an export's files have".to_owned()
    } else {
        format!("{} returns", finding.operation())
    };
    let is_empty_list = matches!(&finding.got, Got::Value(got) if got.json == "[]");
    if is_empty_list && finding.is_of_call() {
        return Some(format!("{start} no {field}"));
    }
    if finding.tier() == Some(Tier::Data) {
        return (finding.blamed == Blamed::Step).then(|| format!("{start} wrong items"));
    }
    // The cause that an insight names says more than the field.
    if finding.insight.is_some() {
        return None;
    }
    Some(match (&finding.wanted, &finding.got) {
        (_, Got::Nothing) => format!("{start} no {field}"),
        (Wanted::Absent | Wanted::NoSuchMember, _) => format!("{start} an extra {field}"),
        _ => format!("{start} a wrong {field}"),
    })
}

/// The calls that lead to a finding. If it has got another example since they were chosen, the writes of the old one are left out.
pub fn events(finding: &Finding) -> Vec<Event> {
    let Some(told) = &finding.told else {
        let quoted = finding.request.as_deref().and_then(|it| it.split_once(' '));
        let Some((operation, body)) = quoted else {
            return Vec::new();
        };
        return vec![Event::new(0.0, operation, &plain::request_text(body))];
    };
    let (wanted, got) = &told.sides;
    let has_same_example = *wanted == finding.wanted && *got == finding.got;
    let mut events = Vec::new();
    for (event, is_only_about_example) in &told.events {
        if has_same_example || !is_only_about_example {
            events.push(event.clone());
        }
    }
    events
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
    // The title already has the words of a harm.
    if words::names_cause(finding)
        && finding.harm().is_none()
        && let Some(why) = words::insight(finding)
    {
        story.fact("seen", &plain::text(&why));
    }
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
