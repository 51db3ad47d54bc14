//! Writes the body of a generated pytest function for `pytest`: its skip conditions, the names of its resources, and
//! its steps.
//!
//! The steps have three parts: the setup, the step that fails (the *final check*), and perhaps a
//! [sequel](crate::sequel) of reads which verify that a fix really works.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::items_before_restart;
use lookback_findings::finding::Finding;
use lookback_sequence::json::Strings;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::source;
use lookback_sequence::step::{self, Marks, Step, TABLE_PREFIX};
use serde_json::{Map, json};

use super::delays::THROTTLES;
use super::values::quoted;
use super::writer::{RAW_TIMES, TestWriter};
use super::{faults, guard, helpers, layout, steps};

/// With more tables than this, the test writes their names inline instead of defining a variable for each.
const NAMED_TABLES_MAX: usize = 4;
/// What the helper `read_export` reads only if it is asked to, because a broken part would fail a test that is about
/// another.
const EXPORT_PARTS: [&str; 13] = [
    "keys",
    "lines",
    "items",
    "records",
    "summary",
    "summary_text",
    "times",
    "files",
    "files_text",
    "data",
    "sums",
    "encryption",
    "wrong",
];

/// The statements of a test function, and what they need of `helpers.py`.
pub struct TestBody {
    pub text: String,
    /// The assignment of `SETTINGS`, with the fields of the helpers' `DEFAULTS` that this test needs otherwise. Empty
    /// if there are none.
    pub settings: String,
}

/// The body of the test for a sequence. `finding` says how the final check has failed on the service, if it has.
pub fn body(sequence: &Sequence, finding: Option<&Finding>) -> TestBody {
    let mut writer = TestWriter::new(sequence, finding);
    let mut bare_steps = Vec::from_iter(sequence.iter().map(bare_step));
    steps::poll_instead_of_sleeping(sequence, &mut bare_steps);
    // A *guard* makes the test verify that a resource is not someone else's before it changes it. If a request cannot
    // be guarded, the test skips itself.
    if let Err(why) = guard::mark(sequence, &mut bare_steps) {
        writer.line(&format!("pytest.skip({})", quoted(&why)));
    }
    writer.skip_if_long(&bare_steps);
    writer.require_features();
    writer.name_resources();
    writer.write_all_steps(bare_steps);

    TestBody { settings: writer.settings(), text: writer.text }
}

/// A step as the test has to send it, without the shrinker's notes (*marks*) except those on how to wait, and without
/// its group of concurrent calls. Similar steps are written as one loop, and those notes would make them look
/// different.
fn bare_step(step: &Step) -> Step {
    let mut bare = source::encoded(step);
    bare.marks = Marks { timing: step.marks.timing.clone(), ..Marks::default() };
    bare.leave_group();
    bare
}

/// The words in the steps, such as the parts of an export that they look at.
fn words_of(sequence: &Sequence) -> BTreeSet<String> {
    // `${data}` stays one word with its braces, so that the name of a variable is not taken for a part.
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && !"_${}".contains(letter);
    let mut words = BTreeSet::new();
    for step in &sequence.steps {
        step.each_string(&mut |text| words.extend(text.split(is_separator).map(str::to_owned)));
    }
    words
}

impl TestWriter<'_> {
    /// Skips the test on a service without PartiQL, or without a command to restart it, if it needs those.
    fn require_features(&mut self) {
        // If this error is the very failure that the test shows, the test has to fail on it, and not be skipped.
        let is_about_missing_partiql = self.is_under_test("UnknownOperationException");
        if self.sequence.any(Step::is_statement) && !is_about_missing_partiql {
            self.line("require_partiql(ddb, prefix)");
        }
        if self.sequence.restart_count() > 0 {
            self.line("require_restarts()");
        }
    }

    /// See [`TestBody::settings`]. Call this last.
    fn settings(&self) -> String {
        let (sequence, used) = (self.sequence, helpers::identifiers(&self.text));
        let mut settings = Map::from_iter(self.flags.iter().map(|it| ((*it).into(), true.into())));
        // These helpers compare the times of responses with numbers.
        if used.contains("wait_until_restorable") || used.contains("send") {
            settings.insert(RAW_TIMES.to_owned(), true.into());
        }
        if !self.transient_errors.iter().eq(&BTreeSet::from(THROTTLES)) {
            settings.insert("transient_errors".to_owned(), json!(self.transient_errors));
        }
        let repetition_errors = faults::repetition_errors(sequence);
        if repetition_errors != json!([]) {
            settings.insert("repetition_errors".to_owned(), repetition_errors);
        }
        // A large import has to be well under way when the service is restarted.
        let longest_upload = sequence.iter().map(|step| step.sent().len()).max();
        let item_count = items_before_restart(longest_upload.unwrap_or_default());
        if item_count > 0 && sequence.restart_count() > 0 {
            settings.insert("items_before_restart".to_owned(), json!(item_count));
        }
        if used.contains("read_export") {
            let words = words_of(sequence);
            let is_read =
                |part: &&str| words.contains(*part) || used.contains(*part) || self.text.contains(&quoted(part));
            let parts = Vec::from_iter(EXPORT_PARTS.into_iter().filter(is_read));
            settings.insert("export_parts".to_owned(), json!(parts));
        }
        if settings.is_empty() {
            return String::new();
        }
        let assignment = format!("SETTINGS = {}", self.boto3().value(&settings.into()));
        layout::wrapped(&assignment, layout::TOP_LEVEL)
    }

    /// Defines a Python variable for the name of each table, and creates the buckets.
    fn name_resources(&mut self) {
        let mut tables = self.sequence.tables();
        tables.retain(|table| has_literal_name(table));
        if tables.len() > NAMED_TABLES_MAX {
            tables.clear();
        }
        for table in &tables {
            let name = self.names.define(table, table.trim_start_matches(TABLE_PREFIX));
            self.line(&format!("{name} = {}", self.boto3().interpolated(table)));
        }
        for bucket in self.sequence.used_buckets() {
            // Most cases call their only bucket `files`.
            let preferred = if bucket == "files" { "bucket" } else { bucket };
            let name = self.names.define(bucket, preferred);
            let text = self.boto3().interpolated(&format!("{TABLE_PREFIX}{}", bucket.to_lowercase()));
            self.line(&format!("{name} = create_bucket(s3, {text})"));
        }
    }

    /// Writes all steps. `bare_steps` has the result of [`bare_step`] for each step of the sequence. A bare step does
    /// not say whether it is concurrent or belongs to the sequel, so this walks through the original steps beside them.
    fn write_all_steps(&mut self, mut bare_steps: Vec<Step>) {
        let up_to_check = Vec::from_iter(self.sequence.iter().filter(|it| !it.marks.is_sequel));
        let sequel = bare_steps.split_off(up_to_check.len());
        // A chunk is either one group of concurrent calls, or all the ordinary steps between two groups.
        for originals in up_to_check.chunk_by(|one, next| one.group() == next.group()) {
            let chunk = Vec::from_iter(bare_steps.drain(..originals.len()));
            let is_last_chunk = bare_steps.is_empty();
            match originals.first().and_then(|step| step.group()) {
                Some(group) => self.write_concurrent(group.overlap, &chunk),
                None if is_last_chunk => self.write_steps_and_check(chunk),
                None => self.write_steps(&chunk),
            }
        }
        self.write_steps(&sequel);
    }

    /// Writes steps of which the last is the final check. The final check is written separately, so that it is never
    /// folded into a loop.
    fn write_steps_and_check(&mut self, mut steps: Vec<Step>) {
        let Some(mut check) = steps.pop() else {
            return;
        };
        self.write_steps(&steps);
        check.marks.is_check = true;
        self.write_step(&check);
    }
}

/// Whether the name of a table is the prefix of the case, followed by a legal name without variables.
fn has_literal_name(table: &str) -> bool {
    let Some(own_name) = table.strip_prefix(TABLE_PREFIX) else {
        return false;
    };
    let (_, rest) = step::split_name(own_name);
    rest.is_empty()
}
