//! The stable wording of what a finding expected and got, as stored files hold it. Users' files of known failures have
//! checksums of these texts, so a change needs a migration. `words` has the wording that may change freely.

use lookback_client::Operation;

use super::{Blamed, Finding, Got, Kind, Place, Reply, Shown, StepKind, Wanted};
use crate::json::elements;

pub(crate) const SAME_ON_LIVE_TABLE: &str = " (a live table shows the same difference)";
pub const NO_SECOND_EFFECT: &str = "TransactWriteItems to have no effect when its ClientRequestToken is repeated";
pub const NO_ITEMS: &str = "no items, because ";

/// The suffix of a step's name that says what is blamed.
pub fn origin(blamed: Blamed) -> String {
    match blamed {
        Blamed::Path(path) => format!(" ({})", path.display_name()),
        Blamed::LiveTable => SAME_ON_LIVE_TABLE.to_owned(),
        Blamed::MisansweredWrite => " (its write got a wrong response)".to_owned(),
        Blamed::Unjudged => " (path or live table)".to_owned(),
        Blamed::Step => String::new(),
    }
}

pub fn expected(finding: &Finding) -> String {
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
        Wanted::Manifests => "manifests that lead to the data files".to_owned(),
        Wanted::Items if finding.early_end_verdict().is_some() => "the rest of the case".to_owned(),
        Wanted::Items => "the items".to_owned(),
        Wanted::Status(text) | Wanted::Words(text) | Wanted::Phrase(text) => text.clone(),
    };
    with_clause(text, finding)
}

pub(crate) fn with_clause(text: String, finding: &Finding) -> String {
    match &finding.clause {
        Some(clause) => format!("{text} ({clause})"),
        None => text,
    }
}

pub fn operator(name: &str, argument: &Shown) -> String {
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
        "$near" => match elements(&argument.value().unwrap_or_default()) {
            [number, tolerance] => format!("{number}, give or take {tolerance}"),
            _ => json.clone(),
        },
        _ => format!("{name} {json}"),
    }
}

/// The actual side, without counts.
pub fn got(finding: &Finding) -> String {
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

/// The cause of a finding that is not about items, given the words for its parts.
pub fn cause(finding: &Finding, operation: Operation, field: &str, sides: [&str; 2]) -> String {
    let [expected, got] = sides;
    match &finding.wanted {
        Wanted::NoSecondEffect => "TransactWriteItems ignores its ClientRequestToken".to_owned(),
        _ if finding.is_wrong_rejection() => crate::words::rejection(operation, got),
        _ if finding.is_wrong_acceptance() => format!("{operation} succeeds instead of {expected}"),
        _ if finding.is_wrong_status_or_error() => {
            format!("{operation} returns {got} instead of {expected}")
        }
        _ if finding.place == Place::Rate => {
            format!("{operation} is throttled below its documented rate")
        }
        _ if finding.place == Place::Message => format!("{operation} returns another message"),
        _ if field.is_empty() => format!("{operation} has another result"),
        _ if finding.got == Got::Nothing => format!("{operation} lacks {field}"),
        _ if field.ends_with("Status") => format!("{operation} reports {got} at {field}"),
        Wanted::Absent | Wanted::NoSuchMember => format!("{operation} has an extra {field}"),
        _ => format!("{operation} differs at {field}"),
    }
}
