//! Writes a finding in its stored form, the three strings of a [`Difference`]: where, what was expected, and what came.
//!
//! A [`Failure`] names only its most severe step. A difference in another step has that step in front of its location:
//! `steps/7 DescribeTable -> /Table/TableStatus`. Checks that could not be made are listed in the same form.

use lookback_case_format::pattern::Difference;
use lookback_findings::finding::{Finding, Findings, Got, Kind, Place, Read, ReadBy, Wanted};

use super::Failure;

pub use lookback_findings::finding::phrases::outcome;
pub(super) use lookback_findings::finding::phrases::{NO_ITEMS, NO_SECOND_EFFECT, expected, got, origin};

pub(crate) const NOT_RETURNED: &str = "(not returned)";
pub(crate) const NOT_COMPARED: &str = "(not compared)";
pub(super) const SEPARATOR: &str = " -> ";
pub(super) const CHECKSUMS_START: &str = " [id ";

impl From<&Findings> for Failure {
    fn from(findings: &Findings) -> Self {
        let first = findings.first();
        let first_step = first.map(step).unwrap_or_default();
        let differences = findings.0.iter().enumerate().map(|(position, finding)| {
            let (step, difference) = (step(finding), difference(finding));
            let is_later_gap = position > 0 && finding.wanted == Wanted::Items && finding.step.is_listed();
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

pub fn difference(finding: &Finding) -> Difference {
    let variants = finding.variants.iter();
    let variants = variants.map(|it| format!("(closest of {} variants, number {}) ", it.of, it.number));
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

/// What identifies a difference in data that is neither listed nor generated. Of an error, only status and type count.
pub fn checksum(finding: &Finding) -> String {
    let got = match finding.got {
        Got::Reply(_) => outcome(finding),
        _ => got(finding),
    };
    lookback_findings::finding::checksum(&place(finding), &expected(finding), &got)
}

fn counts(finding: &Finding) -> String {
    match &finding.kind {
        Kind::Generated { mismatch, count, expected_count, .. } => {
            format!(" ({count} {mismatch:?}, {expected_count} expected in all)").to_lowercase()
        }
        Kind::Listed { counts, checksums } => {
            let counts = counts.map(|it| {
                format!(" ({} missing, {} extra, {} changed; {} read)", it.missing, it.extra, it.changed, it.read)
            });
            let counts = counts.unwrap_or_default();
            format!("{counts}{CHECKSUMS_START}{}]", checksums.join(" "))
        }
        _ => String::new(),
    }
}
