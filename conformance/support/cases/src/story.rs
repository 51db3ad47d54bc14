//! A finding as the story that reports tell.

use lookback_command::counted;
use lookback_gate::story::{Event, Severity, Story, plain};

use crate::finding::{
    Blamed, Finding, Got, Harm, Insight, Kind, Mismatch, Place, RecoveryPath, StepKind, Tier,
    Wanted,
};
use crate::words;

/// A traceback ends with its place and its message.
const PRINTED_LINES_MAX: usize = 2;

pub fn severity(finding: &Finding) -> Severity {
    match finding.tier() {
        _ if finding.harm().is_some_and(Harm::is_outage)
            || matches!(finding.got, Got::NoResponse { .. }) =>
        {
            Severity::Crash
        }
        Some(Tier::Data) if finding.kind == Kind::NotReturned || !finding.got.is_error() => {
            Severity::WrongItems
        }
        tier if finding.is_wrong_rejection() || tier == Some(Tier::Data) => Severity::Rejection,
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
    let pointer = finding
        .wildcard_pointer()
        .filter(|_| finding.kind == Kind::Differs && finding.assertion.is_none());
    let field = pointer
        .as_deref()
        .and_then(|it| it.rsplit('/').find(|it| !["", "*"].contains(it)));
    match (field, wrong_items(finding)) {
        (_, Some(how)) if words::has_no_known_cause(finding) => match words::place(finding) {
            read if matches!(finding.place, Place::Read(_)) && !read.is_empty() => {
                format!("{subject} {how} in a {read}")
            }
            _ => format!("{subject} {how}"),
        },
        _ if finding.insight == Some(Insight::NoDataFile) => {
            format!("{subject} is COMPLETED without a data file")
        }
        _ if let (StepKind::Table, Some(status)) = (&finding.step.kind, finding.got.string()) => {
            format!("a table stays {status}")
        }
        _ if finding.got == Got::OtherFormat => "an export ignores ExportFormat".to_owned(),
        _ if let Some(Insight::FailedImport { code, .. } | Insight::Failure { code, .. }) =
            &finding.insight
            && !finding.blamed.is_live_table() =>
        {
            let job = if operation == "DescribeExport" || finding.step.kind == StepKind::Export {
                "export"
            } else {
                "import"
            };
            format!(
                "an {job} ends as FAILED{}{code}",
                if code.is_empty() { "" } else { " with " }
            )
        }
        (Some(field), _)
            if finding.is_of_call()
                && matches!(&finding.got, Got::Value(it) if it.json == "[]") =>
        {
            format!("{operation} returns no {field}")
        }
        (Some(_), _)
            if finding.tier() == Some(Tier::Data)
                && finding.is_of_call()
                && finding.blamed == Blamed::Step =>
        {
            format!("{operation} returns wrong items")
        }
        (Some(field), _) if finding.tier() > Some(Tier::Data) && finding.insight.is_none() => {
            let start = match finding.step.kind {
                StepKind::Export => "an export's files have".to_owned(),
                _ => format!("{operation} returns"),
            };
            match (&finding.wanted, &finding.got) {
                (_, Got::Nothing) => format!("{start} no {field}"),
                (Wanted::Absent | Wanted::NoSuchMember, _) => format!("{start} an extra {field}"),
                _ => format!("{start} a wrong {field}"),
            }
        }
        _ if finding.is_wrong_acceptance()
            && !matches!(finding.wanted, Wanted::FailedCondition(_)) =>
        {
            format!("{operation} accepts a request that it has to reject")
        }
        _ => plain::names(&words::cause(finding)).replace("HTTP 400 ", ""),
    }
}

/// The calls that lead to a finding. If it has got another example since they were chosen, the writes of the old one are left out.
pub fn events(finding: &Finding) -> Vec<Event> {
    let Some(told) = &finding.told else {
        let request = finding.request.iter().filter_map(|it| it.split_once(' '));
        return request
            .map(|(operation, input)| Event {
                at_s: 0,
                operation: operation.to_owned(),
                details: plain::request_text(input),
            })
            .collect();
    };
    let is_same = (&told.sides.0, &told.sides.1) == (&finding.wanted, &finding.got);
    let events = told
        .events
        .iter()
        .filter(|(_, is_of_item)| is_same || !is_of_item);
    events.map(|it| it.0.clone()).collect()
}

/// Everything but the promise and the command, which depend on its case.
pub fn of(finding: &Finding) -> Story {
    let mut story = Story::new(severity(finding), title(finding));
    story.events = events(finding);
    story.sides([
        ("expected", &words::wanted_at_place(finding)),
        ("got", &words::got_alone(finding)),
    ]);
    let why =
        words::insight(finding).filter(|_| words::names_cause(finding) && finding.harm().is_none());
    story.fact("seen", &plain::text(&why.unwrap_or_default()));
    let is_routine = |line: &&String| {
        line.split(|it: char| !it.is_ascii_uppercase())
            .any(|it| ["INFO", "DEBUG", "TRACE"].contains(&it))
    };
    let has_broken =
        story.severity == Severity::Crash || finding.got.reply().is_some_and(|it| it.status >= 500);
    let printed = Vec::from_iter(
        finding
            .printed
            .iter()
            .filter(|it| !is_routine(it) && (has_broken || finding.insight.is_some())),
    );
    for line in printed
        .iter()
        .skip(printed.len().saturating_sub(PRINTED_LINES_MAX))
    {
        story.fact("printed", line.trim());
    }
    story
}
