//! Findings in words, for people. Nothing reads these texts back, so any of them may change.
//!
//! The stable [`phrases`] of stored files are reused where they read well. To word something differently, add a match
//! arm here, and leave the phrase as it is.

use std::sync::LazyLock;

use lookback_client::{Operation, shortened};
use lookback_command::counted;
use regex::Regex;
use serde_json::Value;

use crate::finding::{
    Blamed, Finding, Findings, Got, Insight, Kind, Mismatch, Place, Read, ReadBy, Reply, Shown, StepKind, Tier, Wanted,
    phrases,
};

/// How many findings a summary shows, and how many characters of each.
const SUMMARY_FINDINGS_MAX: usize = 5;
const SUMMARY_CHARS_MAX: usize = 800;

/// A text with the variables of a case file, such as `${case}-copy` and `${music}`, as the plain names `copy` and
/// `music`.
pub fn plain_names(text: &str) -> String {
    static VARIABLE: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\$\{case\}-|\$\{([\w.]+)\}").ok());
    let replaced = VARIABLE.as_ref().map(|it| it.replace_all(text, "$1"));
    replaced.map_or_else(|| text.to_owned(), Into::into)
}

/// The step of a finding and, for recovered items, who is blamed.
pub fn step(finding: &Finding) -> String {
    let label = match finding.step.kind {
        StepKind::GeneratedWrites => format!("generated {}", finding.operation()),
        _ => plain_names(&finding.step.label),
    };
    let origin = match finding.blamed {
        Blamed::LiveTable => " (the live table showed the same)".to_owned(),

        Blamed::Unjudged => " (the source table could not be read)".to_owned(),
        blamed => phrases::origin(blamed),
    };
    let text = format!("{} {label}{origin}", finding.step.position);
    text.trim_start().to_owned()
}

/// Where a finding is; empty if that is the whole response, or goes without saying.
pub fn place(finding: &Finding) -> String {
    let place = match &finding.place {
        _ if matches!(finding.kind, Kind::Listed { .. }) => String::new(),
        Place::Member(pointer) => pointer.clone(),
        Place::Status | Place::Error | Place::Rate => String::new(),
        Place::Message => "the message".to_owned(),
        Place::Body => "the body".to_owned(),
        Place::Header(name) => format!("the header {name}"),
        Place::Read(it) if *it == Read::default() => String::new(),
        Place::Read(it) => read(it),
    };
    match finding.variants.last().map(|it| it.of) {
        Some(count) => format!("{place} (the closest of {count} allowed responses)").trim_start().to_owned(),
        None => place,
    }
}

fn read(read: &Read) -> String {
    let by = match read.by {
        ReadBy::Scan => "Scan",
        ReadBy::ParallelScan => "parallel Scan",
        ReadBy::Query => "Query",
        ReadBy::GetItem => "GetItem",
        ReadBy::BatchGetItem => "BatchGetItem",
    };
    match &read.index {
        Some(index) => format!("{by} of the index {index}"),
        None => by.to_owned(),
    }
}

/// What the case wanted.
pub fn wanted(finding: &Finding) -> String {
    let text = match &finding.wanted {
        Wanted::Pattern(pattern) => pattern_words(pattern),
        Wanted::Elements(count, it) => format!("{}: {}", counted(*count, "element"), it.json),
        Wanted::Element(pattern) if pattern.value().is_some_and(|it| it.get("$type").is_some()) => {
            "an element".to_owned()
        }
        Wanted::Operator(name, argument) => operator(name, argument),
        Wanted::NoSuchMember => "no such field".to_owned(),
        Wanted::Binding(_) => "a value, which later steps need".to_owned(),
        Wanted::Success(operation) => format!("{operation} to succeed"),
        Wanted::ReadableFiles if finding.got == Got::OtherFormat => "lines of Ion".to_owned(),
        _ => return phrases::expected(finding),
    };
    phrases::with_clause(text, finding)
}

fn pattern_words(pattern: &Shown) -> String {
    match pattern.value().as_ref().and_then(crate::json::only_field) {
        Some((name, argument)) if name.starts_with('$') => operator(name, &Shown::of(argument)),
        _ => pattern.json.clone(),
    }
}

fn operator(name: &str, argument: &Shown) -> String {
    let (json, value) = (&argument.json, argument.value().unwrap_or_default());
    match name {
        "$members" => format!("exactly the fields {json}"),
        "$all" => format!("all of {json}"),
        "$not" if value.get("$length") == Some(&Value::from(0)) => "something that is not empty".to_owned(),
        "$not" => format!("anything but {}", pattern_words(argument)),
        "$lacks" if let Some(only) = value.get("$not") => format!("only elements with {only}"),
        "$unordered" => format!("the elements {json}, in any order"),
        "$contains" => format!("an array that contains {json}"),
        _ => phrases::operator(name, argument),
    }
}

/// [`wanted`], after the [`place`] if there is one.
pub fn wanted_at_place(finding: &Finding) -> String {
    match place(finding) {
        place if place.is_empty() => wanted(finding),
        place => format!("{place}: {}", wanted(finding)),
    }
}

/// What came back.
pub fn got_alone(finding: &Finding) -> String {
    match (&finding.got, &finding.kind) {
        (Got::Nothing, Kind::Listed { .. }) if finding.pointer() == Some("/records") => "no such record".to_owned(),
        (Got::Nothing, Kind::Generated { .. } | Kind::Listed { .. }) => "no such item".to_owned(),
        (Got::Value(Shown { json, length }), _) => match length {
            Some(length @ 1..) => format!("a length of {length}: {json}"),
            _ => json.clone(),
        },
        (Got::Reply(it), _) if it.message.is_none() && finding.wanted != Wanted::NoSecondEffect => outcome(it),
        _ => phrases::got(finding),
    }
}

/// What came back, with the counts of wrong items.
pub fn got(finding: &Finding) -> String {
    let text = got_alone(finding);
    match &finding.kind {
        Kind::Generated { .. } if finding.got.is_error() => text,
        Kind::Generated { mismatch, count, expected_count, .. } => {
            format!("{text} ({count} {}; {expected_count} expected)", mismatch_word(*mismatch))
        }
        Kind::Listed { counts: Some(it), .. } => {
            format!("{text} ({} missing, {} extra, {} changed; {} read)", it.missing, it.extra, it.changed, it.read)
        }
        _ => text,
    }
}

fn mismatch_word(mismatch: Mismatch) -> &'static str {
    match mismatch {
        Mismatch::Missing => "missing",
        Mismatch::Extra => "extra",
        Mismatch::Changed => "changed",
        Mismatch::Repeated => "repeated",
        Mismatch::Unreadable => "unreadable",
        Mismatch::Misordered => "out of order",
    }
}

/// The status and the error type.
pub fn outcome(reply: &Reply) -> String {
    match &reply.error {
        Some(error) => format!("HTTP {} {error}", reply.status),
        None => format!("HTTP {}", reply.status),
    }
}

/// What the wrong items have in common.
pub fn insight(finding: &Finding) -> Option<String> {
    match (&finding.insight, &finding.kind) {
        (Some(insight), _) => Some(insight_words(insight)),
        (None, Kind::Generated { mismatch: Mismatch::Missing, count, expected_count, .. })
            if count == expected_count && *count > 1 =>
        {
            Some("every item is missing, so there is nothing special about this one".to_owned())
        }
        (None, _) => None,
    }
}

fn insight_words(insight: &Insight) -> String {
    match insight {
        Insight::NoDataFile => "the export is COMPLETED, but has written no data file".to_owned(),
        Insight::UnreadableFile(why) => format!("a data file cannot be read: {why}"),
        Insight::UnreadableManifest(line) => {
            format!("this line of manifest-files.json is no object with a dataFileS3Key: {line}")
        }
        Insight::ChangedSource(operation) => {
            format!("the table had other items before the step {operation}, and nothing has written to it since")
        }
        Insight::NoManifest => {
            "manifest-files.json is missing, so the data files of every export under this prefix were read".to_owned()
        }
        Insight::NotIncremental => {
            "every line has an Item, as in a full export, and none has the Keys of a change".to_owned()
        }
        Insight::EarlierRead(label) => {
            format!(
                "the live table confirms what this step got; the expected items are wrong, and come from the step {:?}",
                plain_names(label)
            )
        }
        Insight::FailedImport { code, message, of_items } => {
            let of_items = of_items.as_ref().map(|it| insight_words(it) + "; ").unwrap_or_default();
            format!("{of_items}the import has ended as {}", failed(code, message))
        }
        Insight::Failure { code, message } => format!("the service reports {}", failed(code, message)),
        Insight::Harm(harm) => harm.words(),
        Insight::Scenario { sentence, .. } | Insight::Generated(sentence) => sentence.clone(),
    }
}

fn failed(code: &str, message: &str) -> String {
    let parts = [(", with ", code), (": ", message)].into_iter();
    let parts = parts.filter(|(_, it)| !it.is_empty());
    "FAILED".to_owned() + &String::from_iter(parts.flat_map(|(joint, text)| [joint, text]))
}

/// The writes that made the item that [`insight`] is about.
pub fn writes(finding: &Finding) -> &[String] {
    let of_items = match &finding.insight {
        Some(Insight::FailedImport { of_items, .. }) => of_items.as_deref(),
        other => other.as_ref(),
    };
    match of_items {
        Some(Insight::Scenario { writes, .. }) => writes,
        _ => &[],
    }
}

/// Both sides of a finding, in one line.
pub fn difference(finding: &Finding) -> String {
    let sides = format!("expected {}, got {}", wanted(finding), got(finding));
    match place(finding) {
        place if place.is_empty() => sides,
        place if place.starts_with('/') => format!("at {place}: {sides}"),
        place => format!("{place}: {sides}"),
    }
}

/// The first few findings with their steps, in one line.
pub fn summary(findings: &Findings) -> String {
    let (findings, mut last_step) = (findings.counted(), String::new());
    let mut texts = Vec::new();
    for finding in findings.iter().take(SUMMARY_FINDINGS_MAX) {
        let text = shortened(&difference(finding), SUMMARY_CHARS_MAX);
        texts.push(match step(finding) {
            step if step == last_step => text,
            step => {
                last_step = step;
                format!("{last_step}: {text}")
            }
        });
    }
    if findings.len() > texts.len() {
        texts.push(format!("and {} more", findings.len() - texts.len()));
    }
    texts.join("; ")
}

/// Whether [`insight`] does more than count the wrong items.
pub fn names_cause(finding: &Finding) -> bool {
    match &finding.insight {
        Some(Insight::Scenario { names_cause, .. }) => *names_cause,
        other => other.is_some(),
    }
}

/// Whether [`cause`] can only say that the items are wrong.
pub fn has_no_known_cause(finding: &Finding) -> bool {
    matches!(finding.kind, Kind::Listed { .. } | Kind::Generated { .. })
        && finding.shows_wrong_items()
        && matches!(
            finding.insight,
            None | Some(
                Insight::Scenario { .. } | Insight::Generated(_) | Insight::NoManifest | Insight::EarlierRead(_)
            )
        )
}

/// The cause of a valid request's rejection.
pub fn rejection(operation: Operation, error: &str) -> String {
    format!("{operation} rejects a valid request with {error}")
}

/// Describes a finding without names, times or messages, so that cases with the same cause get the same text.
pub fn cause(finding: &Finding) -> String {
    let operation = finding.operation();
    let field = finding.wildcard_pointer().unwrap_or_else(|| place(finding));
    let got = finding.got.reply().map_or_else(|| got(finding), outcome);
    let culprit = finding.blamed.culprit();
    let is_data = finding.tier() == Some(Tier::Data);
    let is_from_call = finding.blamed == Blamed::Step && operation != "items".into();
    match (&finding.wanted, &finding.place) {
        _ if let Some(assertion) = &finding.assertion => assertion.title.clone(),
        _ if finding.kind == Kind::NotReturned => format!("{culprit}: {got}"),
        _ if let Some(harm) = finding.harm() => harm.words(),
        _ if let Some(Insight::FailedImport { code, .. }) = &finding.insight
            && !finding.blamed.is_live_table() =>
        {
            let joint = if code.is_empty() { "" } else { " with " };
            match is_data {
                true => format!("{culprit}: it ends as FAILED{joint}{code}"),
                false => format!("it ends as FAILED{joint}{code}"),
            }
        }
        _ if finding.got == Got::OtherFormat => format!("{culprit}: ExportFormat is ignored"),
        _ if let Got::NoResponse { has_crashed } = finding.got => match has_crashed {
            true => format!("{operation} crashes the service"),
            false => format!("{operation} gets no response"),
        },
        (_, Place::Read(it)) if finding.got.is_error() => {
            let by = read(&Read { by: it.by, index: None });
            let of = it.index.as_ref().map_or("", |_| " of an index");
            format!("{culprit}: a valid {by}{of} is rejected with {got}")
        }
        _ if finding.insight == Some(Insight::NoDataFile) => format!("{culprit}: no data file"),
        _ if matches!(finding.insight, Some(Insight::UnreadableFile(_))) => {
            format!("{culprit}: a data file that cannot be read")
        }
        _ if matches!(finding.insight, Some(Insight::UnreadableManifest(_))) => {
            format!("{culprit}: a file manifest that cannot be read")
        }
        _ if matches!(finding.insight, Some(Insight::ChangedSource(_))) => {
            format!("{culprit}: items change without a write")
        }
        (Wanted::ScannedItems, _) => format!("{culprit}: a valid Scan is rejected with {got}"),
        (Wanted::Manifests, _) => format!("an export has {got}"),
        (Wanted::ReadableFiles, _) => format!("{culprit}: {got}"),
        _ if is_data && is_from_call => format!("{culprit}: wrong items from {operation}"),
        _ if is_data => format!("{culprit}: wrong items"),
        (Wanted::Status(status), _) if finding.step.kind == StepKind::Table => {
            format!("DescribeTable reports {got} instead of {status}")
        }

        (Wanted::Success(operation), _) => rejection(*operation, &got),

        (Wanted::Invalid(_), _) if finding.is_wrong_acceptance() => {
            format!("{operation} succeeds, but has to be rejected with a ValidationException")
        }
        (Wanted::FailedCondition(_), _) if finding.is_wrong_acceptance() => {
            format!("{operation} succeeds, but has to fail its condition")
        }
        _ => phrases::cause(finding, operation, &field, [&wanted(finding), &got]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::RecoveryPath;

    #[test]
    fn a_failed_import_is_not_the_cause_of_what_the_live_table_shows_too() {
        let mut finding = Finding::new(Place::Status, Wanted::words("an item"), Got::Nothing);
        finding.insight =
            Some(Insight::FailedImport { code: "UNKNOWN".to_owned(), message: String::new(), of_items: None });
        for (blamed, names_import) in [(Blamed::Path(RecoveryPath::Import), true), (Blamed::LiveTable, false)] {
            finding.blamed = blamed;
            let cause = cause(&finding);
            assert_eq!(cause.contains("ends as FAILED"), names_import, "{cause}");
        }
    }
}
