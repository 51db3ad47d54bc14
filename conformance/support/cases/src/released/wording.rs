//! A finding as the three strings of a [`Difference`].
//!
//! A [`Failure`] names only its most severe step. A difference in another step has that step in front of its location:
//! `steps/7 DescribeTable -> /Table/TableStatus`. Checks that could not be made are listed in the same form.

use serde_json::Value;

use super::Failure;
use crate::finding::{
    Blamed, Finding, Findings, Got, Kind, Place, Read, ReadBy, Reply, Shown, StepKind, Wanted,
};
use crate::pattern::Difference;

pub const NOT_RETURNED: &str = "(not returned)";
pub const NOT_COMPARED: &str = "(not compared)";
pub(super) const SEPARATOR: &str = " -> ";
pub(super) const CHECKSUMS_START: &str = " [id ";
pub(super) const SAME_ON_LIVE_TABLE: &str = " (a live table shows the same difference)";
pub(super) const NO_SECOND_EFFECT: &str =
    "TransactWriteItems to have no effect when its ClientRequestToken is repeated";
pub(super) const NO_ITEMS: &str = "no items, because ";

impl From<&Findings> for Failure {
    fn from(findings: &Findings) -> Self {
        let first = findings.first();
        let first_step = first.map(step).unwrap_or_default();
        let differences = findings.0.iter().enumerate().map(|(position, finding)| {
            let (step, difference) = (step(finding), difference(finding));
            let is_later_gap =
                position > 0 && finding.wanted == Wanted::Items && finding.step.is_listed();
            match step != first_step || is_later_gap {
                true => difference.below(&(step.replace(SEPARATOR, " > ") + SEPARATOR)),
                false => difference,
            }
        });
        Self {
            differences: differences.collect(),
            step: first_step,
            request: first.and_then(|it| it.request.clone()),
            answer: first.and_then(|it| it.response.clone()),
        }
    }
}

/// The name of the step, followed by who is blamed.
pub fn step(finding: &Finding) -> String {
    finding.step.name() + &origin(finding.blamed)
}

pub(super) fn origin(blamed: Blamed) -> String {
    match blamed {
        Blamed::Path(path) => format!(" ({})", path.display_name()),
        Blamed::LiveTable => SAME_ON_LIVE_TABLE.to_owned(),
        Blamed::MisansweredWrite => " (its write got a wrong response)".to_owned(),
        Blamed::Unjudged => " (path or live table)".to_owned(),
        Blamed::Step => String::new(),
    }
}

pub fn difference(finding: &Finding) -> Difference {
    let variants = finding.variants.iter();
    let variants =
        variants.map(|it| format!("(closest of {} variants, number {}) ", it.of, it.number));
    Difference {
        at: String::from_iter(variants) + &place(finding),
        expected: expected(finding),
        got: got(finding) + &counts(finding),
    }
}

/// A JSON pointer, or a placeholder such as `(status)`.
pub fn place(finding: &Finding) -> String {
    match (&finding.kind, &finding.place) {
        (Kind::NotReturned, _) => NOT_RETURNED.to_owned(),
        (Kind::NotCompared, _) => NOT_COMPARED.to_owned(),
        (Kind::EarlyEnd(verdict), _) => format!("({})", verdict.word()),
        (Kind::Generated { mismatch, .. }, Place::Read(Read { by, index })) => {
            let by = match by {
                ReadBy::Scan => None,
                ReadBy::ParallelScan => Some("segments".to_owned()),
                by => Some(format!("{by:?}")),
            };
            let start = format!("{mismatch:?}").to_lowercase();
            let parts = index.iter().cloned().chain(by);
            parts.fold(format!("/Items/{start}"), |at, part| format!("{at}/{part}"))
        }
        (_, Place::Read(_)) => "/Items".to_owned(),
        (_, Place::Member(pointer)) => pointer.clone(),
        (_, Place::Status) => "(status)".to_owned(),
        (_, Place::Error) => "(error)".to_owned(),
        (_, Place::Message) => "(message)".to_owned(),
        (_, Place::Body) => "(body)".to_owned(),
        (_, Place::Header(name)) => format!("(header {name})"),
        (_, Place::Rate) => "(rate)".to_owned(),
    }
}

/// [`place`] with `*` for array indices.
pub fn wildcard_place(finding: &Finding) -> String {
    finding.wildcard_pointer().unwrap_or_else(|| place(finding))
}

pub(super) fn expected(finding: &Finding) -> String {
    let text = match &finding.wanted {
        Wanted::Pattern(pattern) => pattern.json.clone(),
        Wanted::Elements(count, pattern) => format!("{count} elements: {}", pattern.json),
        Wanted::Element(pattern) => format!("an element {}", pattern.json),
        Wanted::NoFurtherElement => "no further element".to_owned(),
        Wanted::Array => "an array".to_owned(),
        Wanted::Operator(name, argument) if name == "$item" && finding.got == Got::Nothing => {
            format!("{name} {}", argument.json)
        }
        Wanted::Operator(name, argument) => operator(name, argument),
        Wanted::Absent => "nothing".to_owned(),
        Wanted::NoSuchMember => "no such member".to_owned(),
        Wanted::Binding(name) => format!("a value to bind as {name}"),
        Wanted::HttpStatus(status) => format!("HTTP {status}"),
        Wanted::Error(names) => names.join(" or "),
        Wanted::Message(patterns) => format!("a text with {}", patterns.join(" or ")),
        Wanted::Success(operation) if finding.step.kind == StepKind::Preparation => {
            format!("{operation} to succeed while the case is prepared")
        }
        Wanted::Success(operation) => format!("{operation} to succeed"),
        Wanted::Invalid(operation) => {
            format!("{operation} to be rejected with a ValidationException")
        }
        Wanted::FailedCondition(operation) => format!("{operation} to fail its condition"),
        Wanted::NoSecondEffect => NO_SECOND_EFFECT.to_owned(),
        Wanted::ScannedItems => "the items of a Scan".to_owned(),
        Wanted::ReadableFiles => "readable data files".to_owned(),
        Wanted::Items if finding.early_end_verdict().is_some() => "the rest of the case".to_owned(),
        Wanted::Items => "the items".to_owned(),
        Wanted::Status(text) | Wanted::Words(text) | Wanted::Phrase(text) => text.clone(),
    };
    match &finding.clause {
        Some(clause) => format!("{text} ({clause})"),
        None => text,
    }
}

fn operator(name: &str, argument: &Shown) -> String {
    let json = &argument.json;
    match name {
        "$any" => "something".to_owned(),
        "$type" => format!("a value of type {}", argument.text()),
        "$regex" => format!("a text with /{}/", argument.text()),
        "$one_of" => format!("one of {json}"),
        "$not" => format!("anything but {json}"),
        "$members" => format!("exactly the members {json}"),
        "$exactly" => format!("exactly {json}"),
        "$lacks" => format!("an array with no {json}"),
        "$length" => format!("a length of {json}"),
        "$at_least" => format!("at least {json}"),
        "$at_most" => format!("at most {json}"),
        "$item" => format!("the item {json}"),
        "$near" => match argument
            .value()
            .as_ref()
            .and_then(Value::as_array)
            .map(Vec::as_slice)
        {
            Some([number, tolerance]) => format!("{number}, give or take {tolerance}"),
            _ => json.clone(),
        },
        _ => format!("{name} {json}"),
    }
}

/// The actual side, without counts.
pub(super) fn got(finding: &Finding) -> String {
    match (&finding.got, &finding.wanted) {
        (Got::Nothing, _) => "nothing".to_owned(),
        (Got::Value(Shown { json, length }), wanted) => match (length, wanted) {
            (Some(length), Wanted::Elements(..)) => format!("{length}: {json}"),
            (Some(length), _) => format!("a length of {length}: {json}"),
            (None, _) => json.clone(),
        },
        (Got::Reply(_), Wanted::NoSecondEffect) => {
            "HTTP 200: its writes were applied again, over later ones".to_owned()
        }
        (Got::Reply(Reply { error: None, .. }), _) => outcome(finding),
        (Got::Reply(Reply { message, .. }), _) => {
            let message = message.as_deref().unwrap_or("no message");
            format!("{}: {message}", outcome(finding))
        }
        (Got::NoResponse { has_crashed: true }, _) => "none: the service has crashed".to_owned(),
        (Got::NoResponse { .. }, _) => "none: the connection was closed".to_owned(),
        (Got::NoDataFile, _) => "no data file".to_owned(),
        (Got::OtherFormat, _) => "DynamoDB JSON, although ExportFormat was ION".to_owned(),
        (Got::UnreadableManifest, _) => "a file manifest that cannot be read".to_owned(),
        (Got::UnreadableFile, _) => "a data file that is missing or cannot be parsed".to_owned(),
        (Got::Words(why), _) if finding.kind == Kind::NotReturned => format!("{NO_ITEMS}{why}"),
        (Got::Status(text) | Got::Words(text) | Got::Phrase(text), _) => text.clone(),
    }
}

/// The actual side up to its first colon: of a response, the status and the error type.
pub fn outcome(finding: &Finding) -> String {
    let text = match &finding.got {
        Got::Reply(Reply { status, error, .. }) => match error {
            Some(error) => format!("HTTP {status} {error}"),
            None => format!("HTTP {status}"),
        },
        _ => got(finding),
    };
    text.split(':').next().unwrap_or_default().to_owned()
}

/// What identifies a difference in data that is neither listed nor generated. Of an error, only status and type count.
pub fn checksum(finding: &Finding) -> String {
    let got = match finding.got {
        Got::Reply(_) => outcome(finding),
        _ => got(finding),
    };
    crate::finding::checksum(&place(finding), &expected(finding), &got)
}

fn counts(finding: &Finding) -> String {
    match &finding.kind {
        Kind::Generated {
            mismatch,
            count,
            expected_count,
            ..
        } => format!(" ({count} {mismatch:?}, {expected_count} expected in all)").to_lowercase(),
        Kind::Listed { counts, checksums } => {
            let counts = counts.map(|it| {
                format!(
                    " ({} missing, {} extra, {} changed; {} read)",
                    it.missing, it.extra, it.changed, it.read
                )
            });
            let counts = counts.unwrap_or_default();
            format!("{counts}{CHECKSUMS_START}{}]", checksums.join(" "))
        }
        _ => String::new(),
    }
}
