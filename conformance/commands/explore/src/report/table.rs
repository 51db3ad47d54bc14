//! Renders the known differences between each service and the reference model for `explore --known`: a table of counts, and
//! a list of the differences for which no evidence shows which side is right.

use std::fmt::Write as _;

use lookback_command::counted;

use crate::judge::items::known::{Class, Classification, KnownCauses};

/// The markers around the generated section of a Markdown file.
pub const MARKS: (&str, &str) = ("<!-- exploration:begin -->\n", "<!-- exploration:end -->");

/// Renders the generated section from the known differences of each service.
pub fn markdown(services: &[KnownCauses]) -> String {
    let mut text = String::from(
        "| service | steps | accepted by the model | answered differently | a record says the model is right | a document does | undecided |\n\
         | --- | --- | --- | --- | --- | --- | --- |\n",
    );
    for target_causes in services {
        let Some(measured) = &target_causes.measured else {
            continue;
        };
        let title = if target_causes.versions.is_empty() {
            target_causes.target.clone()
        } else {
            target_causes.versions.join(", ")
        };
        let percent = measured.accepted as f64 * 100.0 / (measured.steps.max(1)) as f64;
        let _ = writeln!(
            text,
            "| {title} | {} | {percent:.0} % | {} | {} | {} | {} |",
            measured.steps,
            measured.differences,
            class_cell(target_causes, Class::RecordSaysModel),
            class_cell(target_causes, Class::DocumentSaysModel),
            class_cell(target_causes, Class::Undecided)
        );
    }
    for target_causes in services.iter().filter(|it| it.measured.is_some()) {
        let undecided = seen_causes(target_causes, Class::Undecided);
        if undecided.is_empty() {
            continue;
        }
        let _ = writeln!(
            text,
            "\nUndecided with {}, and how often:\n",
            target_causes.target
        );
        for cause in undecided {
            let _ = writeln!(text, "- {} ({})", cause.about, cause.seen);
        }
    }
    text
}

/// A table cell with the number of distinct differences (causes) that have this kind of evidence, and the number of
/// calls that showed them.
fn class_cell(target_causes: &KnownCauses, class: Class) -> String {
    let causes = seen_causes(target_causes, class);
    let call_count: u64 = causes.iter().map(|it| it.seen).sum();
    match causes.len() {
        0 => "-".to_owned(),
        count => format!("{}, {call_count}", counted(count, "cause")),
    }
}

fn seen_causes(target_causes: &KnownCauses, class: Class) -> Vec<&Classification> {
    let is_seen = |it: &&Classification| it.class == class && it.seen > 0;
    target_causes.causes.iter().filter(is_seen).collect()
}
