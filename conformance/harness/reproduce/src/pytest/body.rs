//! Writes the body of a generated pytest function for `pytest`: its skip conditions, the names of its resources, and its steps.
//!
//! The *check* is the last step of the sequence, which fails. The *sequel* is any steps after it, which verify that a fix really works. A
//! *group* is a set of concurrent calls.

use std::collections::BTreeSet;

use lookback_cases::case::fault::items_before_restart;
use lookback_cases::finding::Finding;
use serde_json::json;

use super::values::quoted;
use super::writer::Writer;
use super::{faults, guard, layout, steps};
use crate::json::{Strings, has_string};
use crate::sequence::Sequence;
use crate::source;
use crate::step::{self, Marks, OWN, Step};

/// With more tables than this, the test writes their names inline instead of defining a variable for each.
const NAMED_TABLES_MAX: usize = 4;

pub struct Body {
    pub text: String,
    /// The assignments that replace the constants of `helpers.py`.
    pub constants: Vec<String>,
    /// The words that select the optional statements of `helpers.py`.
    pub words: BTreeSet<String>,
}

/// The body of the test for a sequence. `finding` is the failure of its check, if there was one.
pub fn body(sequence: &Sequence, finding: Option<&Finding>) -> Body {
    let mut writer = Writer::new(sequence, finding);
    let mut plain = Vec::from_iter(sequence.iter().map(plain_step));
    steps::await_windows(sequence, &mut plain);
    if let Err(why) = guard::mark(sequence, &mut plain) {
        writer.line(&format!("pytest.skip({})", quoted(&why)));
    }
    writer.skip_if_long(&plain);
    if sequence.any(Step::is_statement) && !writer.is_under_test("UnknownOperationException") {
        writer.line("require_partiql(ddb, prefix)");
    }
    if sequence.restart_count() > 0 {
        writer.line("require_restarts()");
    }
    writer.name_resources();
    writer.all_steps(plain);

    let line_count = sequence.iter().map(|step| step.sent().len()).max();
    let item_count = items_before_restart(line_count.unwrap_or_default());
    if item_count > 0 {
        writer.select_helpers("lookback_large_import");
    }
    let mut constants = Vec::new();
    for (name, value) in [
        ("ITEMS_BEFORE_RESTART", json!(item_count)),
        ("TRANSIENT_ERRORS", json!(writer.transient_errors)),
        (
            "REPETITION_ERRORS: list[str]",
            faults::repetition_errors(sequence),
        ),
    ] {
        let assignment = format!("{name} = {}", writer.boto3().value(&value));
        constants.push(layout::wrapped(&assignment, 0));
    }
    Body {
        words: &writer.words | &words_of(sequence),
        text: writer.text,
        constants,
    }
}

/// A step without its group, and with only the marks that say how to wait. Steps that then look alike can become a loop.
fn plain_step(step: &Step) -> Step {
    let mut plain = source::encoded(step);
    plain.marks = Marks {
        timing: step.marks.timing.clone(),
        ..Marks::default()
    };
    plain.leave_group();
    plain
}

/// The words in the steps, such as operations and fields, which select optional parts of `helpers.py`. A variable reference keeps its
/// `${}`, so its name matches nothing.
fn words_of(sequence: &Sequence) -> BTreeSet<String> {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && !"_${}".contains(letter);
    let mut words = BTreeSet::new();
    for step in &sequence.steps {
        if has_string(&json!([step.expectation(), step.always()]), "crc") {
            words.insert("crc".to_owned());
        }
        step.each_string(&mut |text| {
            // The prefix `lookback_` is reserved for words that the writer selects itself.
            let own = text
                .split(is_separator)
                .filter(|it| !it.starts_with("lookback_"));
            words.extend(own.map(str::to_owned));
        });
    }
    words
}

impl Writer<'_> {
    /// Gives the tables names, and creates the buckets.
    fn name_resources(&mut self) {
        let mut tables = self.sequence.tables();
        tables.retain(|table| has_literal_name(table));
        if tables.len() > NAMED_TABLES_MAX {
            tables.clear();
        }
        for table in &tables {
            let name = self.names.define(table, table.trim_start_matches(OWN));
            self.line(&format!("{name} = {}", self.boto3().interpolated(table)));
        }
        for bucket in self.sequence.used_buckets() {
            let wish = if bucket == "files" { "bucket" } else { bucket };
            let name = self.names.define(bucket, wish);
            let text = self
                .boto3()
                .interpolated(&format!("{OWN}{}", bucket.to_lowercase()));
            self.line(&format!("{name} = create_bucket(s3, {text})"));
        }
    }

    /// Writes all steps. `plain` has the result of `plain_step` for each step. It lacks the marks of groups and of the sequel, so those
    /// are read from the original sequence.
    fn all_steps(&mut self, mut plain: Vec<Step>) {
        let own = Vec::from_iter(self.sequence.iter().filter(|it| !it.marks.is_sequel));
        let sequel = plain.split_off(own.len());
        for originals in own.chunk_by(|one, next| one.group() == next.group()) {
            let mut run = Vec::from_iter(plain.drain(..originals.len()));
            if let Some(group) = originals.first().and_then(|step| step.group()) {
                self.overlap(group.overlap, &run);
                continue;
            }
            // Write the check separately, so that it is never folded into a loop.
            let check = if plain.is_empty() { run.pop() } else { None };
            self.steps(&run);
            if let Some(mut check) = check {
                check.marks.is_check = true;
                self.step(&check);
            }
        }
        self.steps(&sequel);
    }
}

/// Whether the name of a table is the prefix of the case, followed by a legal name without variables.
fn has_literal_name(table: &str) -> bool {
    let Some(own_name) = table.strip_prefix(OWN) else {
        return false;
    };
    let (_, rest) = step::split_name(own_name);
    rest.is_empty()
}
