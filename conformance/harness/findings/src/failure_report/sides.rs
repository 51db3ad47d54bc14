//! The lines `expected` and `got` of a failure report.
//!
//! [`words`] has such texts for lists of findings. A failure report uses others where those would expose how a case is
//! written: its pattern operators, such as `$regex`, and the JSON document in which a step sums up an export's files.

use lookback_reporting::failure_report::plain;
use serde_json::Value;

use super::{EarlierCause, earlier_cause, error_of_creation};
use crate::finding::{Finding, Got, Kind, Shown, StepKind, Wanted};
use crate::json::only_field;
use crate::words;

/// Numbers from here on are taken for seconds since 1970.
const TIMESTAMP_S_MIN: f64 = 1e9;

/// The text of the line `expected`. It leaves out the id of the clause, which has a line of its own.
pub fn expected(finding: &Finding) -> String {
    if let Some(EarlierCause::FailedCreation { operation, .. }) = earlier_cause(finding) {
        return format!("{operation} to make the table");
    }
    let finding = &Finding { clause: None, ..finding.clone() };
    match field_of_manifest(finding) {
        Some(_) if finding.assertion.is_some() => return words::wanted(finding),
        Some(field) => return format!("the true {field} of each file"),
        None => {}
    }
    let wanted = plainly_wanted(finding).unwrap_or_else(|| words::wanted(finding));
    match place_in_files(finding).unwrap_or_else(|| words::place(finding)) {
        place if place.is_empty() => wanted,
        remark if remark.starts_with('(') => format!("{wanted} {remark}"),
        place => format!("{place}: {wanted}"),
    }
}

/// The text of the line `got`.
pub fn got(finding: &Finding) -> String {
    if let Some(error) = error_of_creation(finding) {
        return error;
    }
    let got = words::got_alone(finding);
    if field_of_manifest(finding).is_some() && finding.assertion.is_none() {
        return format!("another for {got}");
    }
    match &finding.wanted {
        _ if place_in_files(finding).is_some() && finding.lacks_member() => "nothing".to_owned(),
        // The short name of an ARN would hide the part that does not match.
        Wanted::Operator(name, _) if name == "$regex" => plain::text_with_ids(&got),
        _ => got,
    }
}

/// What was wanted, where [`words::wanted`] would not be understood without the case.
fn plainly_wanted(finding: &Finding) -> Option<String> {
    match &finding.wanted {
        // The pattern has a variable for a value that an earlier response has lacked too.
        Wanted::Pattern(it) if it.json == "null" && finding.got == Got::Nothing => Some("a value".to_owned()),
        Wanted::Binding(_) => Some("a value".to_owned()),
        Wanted::Elements(0, _) => Some("an empty list".to_owned()),
        Wanted::Operator(name, argument) => operator(name, argument),
        Wanted::Pattern(pattern) => {
            let pattern = pattern.value()?;
            let (name, argument) = only_field(&pattern)?;
            operator(name, &Shown::of(argument))
        }
        _ => None,
    }
}

fn operator(name: &str, argument: &Shown) -> Option<String> {
    match (name, argument.value()?) {
        ("$regex", Value::String(regex)) => Some(plain::matching(&regex)),
        ("$lacks", unwanted) => Some(format!("each element to be {}", unwanted.get("$not")?)),
        ("$near", Value::Array(parts)) => match parts.as_slice() {
            [time, tolerance] if time.as_f64()? >= TIMESTAMP_S_MIN => {
                Some(format!("{time}, give or take {tolerance} s"))
            }
            _ => None,
        },
        _ => None,
    }
}

/// If a finding says that a manifest of an export disagrees with the files: the name of the wrong field, as users know
/// it. The document lists such contradictions under `/wrong/md5s`, `/wrong/etags` and so on.
fn field_of_manifest(finding: &Finding) -> Option<&'static str> {
    let within_wrong = finding.pointer()?.strip_prefix("/wrong/")?;
    match within_wrong.split('/').next()? {
        "md5s" => Some("md5Checksum"),
        "etags" => Some("etag"),
        "counts" => Some("itemCount"),
        "checksums" => Some("MD5"),
        _ => None,
    }
}

/// Where in S3 a finding is, if it is about files and not about their items.
fn place_in_files(finding: &Finding) -> Option<String> {
    let is_of_files = finding.step.kind == StepKind::Export || finding.operation() == "objects".into();
    let pointer = finding.pointer().filter(|_| is_of_files && finding.kind == Kind::Differs)?;
    let segments = pointer.split('/').skip(1);
    let fields = Vec::from_iter(segments.filter(|it| it.parse::<usize>().is_err()));
    let (file, inner) = match fields.split_first()? {
        (&"manifests", _) => return Some(String::new()),
        (&"summary" | &"summary_text" | &"times", inner) => ("manifest-summary.json", inner),
        (&"files" | &"files_text", inner) => ("manifest-files.json", inner),
        (&"description", inner) => ("the response to DescribeExport", inner),
        (&"data", inner) => ("the data files", inner),
        (&"lines", _) => ("a line of a data file", &[][..]),
        (&"keys", _) => ("the keys in S3", &[][..]),
        (&"encryption", _) => ("the encryption of the files", &[][..]),
        (&"sums", ["described"]) => ("the response to DescribeExport", &["ItemCount"][..]),
        (&"sums", ["summary"]) => ("manifest-summary.json", &["itemCount"][..]),
        (&"sums", ["files"]) => ("manifest-files.json", &["the sum of itemCount"][..]),
        (&"sums", ["data"]) => ("the data files", &["the number of lines"][..]),
        _ => return None,
    };
    Some(match inner {
        [] => file.to_owned(),
        _ => format!("{} in {file}", inner.join("/")),
    })
}
