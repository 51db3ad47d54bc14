//! Renders the known differences between each service and the reference model for `explore --known`: a table of counts,
//! and a list of the differences for which no evidence shows which side is right.
//!
//! The input is each service's file of known differences. Its counts come from one run, the *measured* run. A service
//! whose file records no such run is left out.

use std::fmt::Write as _;

use lookback_command::counted;
use lookback_differential_items::known::{Classification, EvidenceClass, KnownCauses};

/// The markers around the generated section of a Markdown file.
pub const MARKS: (&str, &str) = ("<!-- exploration:begin -->\n", "<!-- exploration:end -->");

/// Renders the generated section from the known differences of each service.
pub fn markdown(services: &[KnownCauses]) -> String {
    let mut text = String::from(
        "| service | steps | accepted by the model | answered differently | a record says the model is right | a document does | not judged: neither does |\n\
         | --- | --- | --- | --- | --- | --- | --- |\n",
    );
    for known in services {
        write_row(&mut text, known);
    }
    for known in services {
        write_undecided(&mut text, known);
    }
    text
}

/// Writes the row of one service, if it has been measured.
fn write_row(text: &mut String, known: &KnownCauses) {
    let Some(measured) = &known.measured else {
        return;
    };
    let title = if known.versions.is_empty() { known.target.clone() } else { known.versions.join(", ") };
    let accepted_percent = measured.accepted as f64 * 100.0 / measured.steps.max(1) as f64;
    let _ = writeln!(
        text,
        "| {title} | {} | {accepted_percent:.0} % | {} | {} | {} | {} |",
        measured.steps,
        measured.differences,
        class_cell(known, EvidenceClass::RecordSaysModel),
        class_cell(known, EvidenceClass::DocumentSaysModel),
        class_cell(known, EvidenceClass::Undecided)
    );
}

/// Lists the undecided differences of one service, if it has been measured and has any.
fn write_undecided(text: &mut String, known: &KnownCauses) {
    let undecided = seen_causes(known, EvidenceClass::Undecided);
    if known.measured.is_none() || undecided.is_empty() {
        return;
    }
    let _ = writeln!(text, "\nNot judged with {}, for lack of a record or a document, and how often:\n", known.target);
    for cause in undecided {
        let _ = writeln!(text, "- {} ({})", cause.about, cause.seen);
    }
}

/// A table cell such as `3 causes, 120`: the number of distinct differences (*causes*) that have this kind of evidence,
/// and the number of calls that showed them.
fn class_cell(known: &KnownCauses, class: EvidenceClass) -> String {
    let causes = seen_causes(known, class);
    let call_count: u64 = causes.iter().map(|it| it.seen).sum();
    match causes.len() {
        0 => "-".to_owned(),
        count => format!("{}, {call_count}", counted(count, "cause")),
    }
}

/// The known differences with this kind of evidence that occurred in the measured run.
fn seen_causes(known: &KnownCauses, class: EvidenceClass) -> Vec<&Classification> {
    let is_seen = |it: &&Classification| it.class == class && it.seen > 0;
    known.causes.iter().filter(is_seen).collect()
}
