//! Writes the steps that upload S3 objects, or compare the items of a table or an export. Called by
//! `TestWriter::write_step`.
//!
//! A comparison has up to four [`ItemLists`]: `are` has all items, `contain` and `lack` have parts of items that must
//! be present or absent, and `changes` has the records of an incremental export. The functions that the Python calls
//! are in `helpers.py`.

use lookback_case_format::case::files::{Compress, POLICY_KEY};
use lookback_case_format::case::{ExportStep, ItemsStep, PutStep};
use lookback_findings::finding::Got;
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_sequence::json::{Json, any_string};
use lookback_sequence::source::FLUSH;
use lookback_sequence::step::{self, ItemLists, Step};
use serde_json::Value;

use super::TestWriter;
use crate::pytest::values::{Python, PythonEncoding};

/// If both sides of a comparison together are longer, the expected list gets a variable, so that the assertion is not
/// wrapped.
const INLINE_CHARS_MAX: usize = 88;

/// Whether Python's `==` can compare these items. Numbers, binary values and sets have several equivalent
/// representations, and a variable could hold any of those.
fn has_one_spelling(items: &Value) -> bool {
    !any_string(items, |it| matches!(it, "N" | "B" | "SS" | "NS" | "BS")) && step::variables(items).is_empty()
}

/// Whether the *parts* that a step lists must be present or absent. A part is some attributes of an item, such as its
/// key.
#[derive(Clone, Copy)]
enum PartsPresence {
    Present,
    Absent,
}

/// The format of an export's lines.
#[derive(Clone, Copy, PartialEq)]
enum LineFormat {
    Json,
    Ion,
}

// In all these methods, `read` is the Python expression for what the service has, and `list` is a literal list or a
// variable.
impl TestWriter<'_> {
    /// Compares items with the lists `are`, `contain` and `lack` of a step.
    fn compare_items(&mut self, step: &Step, read: &str) {
        let fields = step.file();
        if let Some(list) = fields.get("are") {
            self.assert_all_items(read, list);
        }
        if let Some(list) = fields.get("contain") {
            self.assert_parts(read, list, PartsPresence::Present);
        }
        if let Some(list) = fields.get("lack") {
            self.assert_parts(read, list, PartsPresence::Absent);
        }
    }

    /// The expression for an expected list, which gets a variable if the comparison would be too long.
    fn expected_list(&mut self, read: &str, list: &Value) -> String {
        let expression = self.boto3().value(list);
        if read.len() + expression.len() <= INLINE_CHARS_MAX || expression == "[]" {
            return expression;
        }
        self.line(&format!("expected = {expression}"));
        "expected".to_owned()
    }

    /// Asserts that the service has exactly the listed items. It uses a plain `==` where neither order nor spelling can
    /// differ.
    fn assert_all_items(&mut self, read: &str, list: &Value) {
        let expected = self.expected_list(read, list);
        let has_one_order = list.as_array().is_some_and(|items| items.len() <= 1);
        if has_one_order && has_one_spelling(list) {
            self.line(&format!("assert {read} == {expected}"));
        } else {
            self.line(&format!("assert unordered({read}) == unordered({expected})"));
        }
    }

    /// Asserts that each listed part matches an item, or that none does.
    fn assert_parts(&mut self, read: &str, list: &Value, presence: PartsPresence) {
        match list.as_array().map(Vec::as_slice) {
            Some([]) => {}
            Some([part]) => {
                let matching = format!("matching({read}, {})", self.boto3().value(part));
                self.line(&match presence {
                    PartsPresence::Present => format!("assert {matching}"),
                    PartsPresence::Absent => format!("assert {matching} == []"),
                });
            }
            _ => {
                // Read only once, and not again for each part.
                if read != "found" {
                    self.line(&format!("found = {read}"));
                }
                let is_wrong = match presence {
                    PartsPresence::Present => "not matching(found, it)",
                    PartsPresence::Absent => "matching(found, it)",
                };
                let expected = self.boto3().value(list);
                self.line(&format!("assert [it for it in {expected} if {is_wrong}] == []"));
            }
        }
    }

    /// Writes the comparison of a table or an index. An index may lag, so its comparison is repeated until it holds.
    pub(super) fn write_comparison(&mut self, step: &Step, items: &ItemsStep) {
        let default_s = step.index().map(|_| INDEX_WITHIN_S);
        let within_s = step.within_s().or(default_s);
        self.in_polling_loop(step, within_s, |writer| {
            writer.write_comparison_once(step, items);
        });
    }

    fn write_comparison_once(&mut self, step: &Step, items: &ItemsStep) {
        let table = self.boto3().text(&items.items);
        let (function, arguments) = match &items.index {
            Some(index) => ("scan_index", format!("{table}, {}", self.boto3().text(index))),
            None => ("scan", table),
        };
        let read = format!("{function}(ddb, {arguments})");
        let has_read_failed = self.finding_of(step).is_some_and(|it| it.got.is_error());
        if items.is_of_itself() {
            self.assert_reads_agree(items, &read, &arguments);
        } else if has_read_failed {
            // The failure under test is that this read is rejected. Catch the error, because a failed assertion reads
            // better than an exception.
            self.line(&format!("found = response_of(lambda: {read})"));
            self.line("assert \"Error\" not in found, found[\"Error\"]");
            self.compare_items(step, "found");
        } else {
            self.compare_items(step, &read);
        }
    }

    /// For a step that lists nothing: compares an index with the entries that its table implies, or a Scan with reads
    /// by key. `arguments` name the table, and the index if there is one.
    fn assert_reads_agree(&mut self, items: &ItemsStep, read: &str, arguments: &str) {
        if items.index.is_some() {
            self.line(&format!("assert unordered({read}) == unordered(index_entries(ddb, {arguments}))"));
            return;
        }
        let writes = self.sequence.iter().filter(|it| it.writes_items());
        let written_items = Vec::from_iter(writes.flat_map(Step::entry_items));
        let written = self.boto3().list(&written_items);
        self.line(&format!("assert unordered(look_up(ddb, {arguments}, {written})) == unordered({read})"));
    }

    /// Waits for an export, stores its description in the Python variable `export`, and checks its files.
    pub(super) fn write_export(&mut self, step: &Step, export: &ExportStep) {
        // The request that has started the export knows its caller and its format. It is the one that binds the
        // export's ARN.
        let arn_variables = step::variables(&Value::from(export.export.as_str()));
        let request = match self.sequence.last_step_defining(&arn_variables) {
            Some((_position, request)) => request,
            None => step,
        };
        let client = self.client(request);
        let format = if request.input().is("ExportFormat", "ION") { LineFormat::Ion } else { LineFormat::Json };
        let arn = self.boto3().text(&export.export);
        self.give_up_early_if_stuck(step);
        self.line(&format!("export = wait_for_export({client}, {arn})[\"ExportDescription\"]"));
        self.line("assert export[\"ExportStatus\"] == \"COMPLETED\"");

        let had_other_format = self.finding_of(step).is_some_and(|it| it.got == Got::OtherFormat);
        let expects_empty_export = export.lists().next().is_some() && !expects_any_item(step);
        if had_other_format {
            self.assert_format(format);
        } else if expects_empty_export {
            // An export that wrote no files at all would pass without this assertion.
            self.line("assert has_output(s3, export)");
        }
        self.compare_export_lines(step, export, format);
        if export.expect.is_some() || !self.used_bindings(step).is_empty() {
            self.check_export_files(step, format);
        }
    }

    /// Asserts that all lines of an export are in this format. A line of Ion starts with the version marker `$ion_1_0`.
    fn assert_format(&mut self, format: LineFormat) {
        let is_wrong = match format {
            LineFormat::Ion => "not it.startswith(\"$ion_1_0\")",
            LineFormat::Json => "it.startswith(\"$ion_1_0\")",
        };
        self.line(&format!("assert [it for it in export_lines(s3, export) if {is_wrong}] == []"));
    }

    /// Compares the lines of an export with the items or the records that the step lists.
    fn compare_export_lines(&mut self, step: &Step, export: &ExportStep, format: LineFormat) {
        let parser = match format {
            LineFormat::Ion => "parse_ion",
            LineFormat::Json => "json.loads",
        };
        let items = format!("[{parser}(it)[\"Item\"] for it in export_lines(s3, export)]");
        self.compare_items(step, &items);
        if let Some(list) = &export.changes {
            let records = format!("[record({parser}(it)) for it in export_lines(s3, export)]");
            let expected = self.expected_list(&records, list);
            self.line(&format!("assert changes({records}) == changes({expected})"));
        }
    }

    /// Checks the step's pattern against the document in which the helper `read_export` sums up all files of an export.
    fn check_export_files(&mut self, step: &Step, format: LineFormat) {
        // The test file includes only the helpers that it names, and `parse_ion` is long. So name it only if the step
        // looks at the lines.
        let looks_at_lines = any_string(step, |it| it.contains("items") || it.contains("records"));
        let document = if format == LineFormat::Ion && looks_at_lines {
            "read_export(s3, export, parse_ion)"
        } else {
            "read_export(s3, export)"
        };
        self.write_result(step, document, step.expectation(), PythonEncoding::Wire);
    }

    /// Writes an upload to S3. A case gives the policy of a bucket as the object with the key [`POLICY_KEY`].
    pub(super) fn write_upload(&mut self, step: &Step, put: &PutStep) {
        let python = self.wire();
        let bytes = bytes_of_upload(python, step, put);
        let bucket = python.text(&put.bucket);
        let key = python.text(&put.put);
        if put.put == POLICY_KEY {
            self.line(&format!("s3.put_bucket_policy(Bucket={bucket}, Policy={bytes}.decode())"));
        } else {
            self.line(&format!("s3.put_object(Bucket={bucket}, Key={key}, Body={bytes})"));
        }
    }
}

/// The Python expression for the bytes that a `put` step uploads. A [`FLUSH`] marker among its lines ends one gzip
/// member or zstd frame, so each part between two markers is compressed by itself.
fn bytes_of_upload(python: Python<'_>, step: &Step, put: &PutStep) -> String {
    let mut parts = Vec::new();
    for lines in step.sent().split(|line| line.has(FLUSH)) {
        let bytes = match &put.text {
            Some(text) => format!("as_lines([{}], end=\"\")", python.text(text)),
            None => format!("as_lines({})", python.list(lines)),
        };
        parts.push(match put.compress {
            Some(Compress::Gzip) => format!("gzip.compress({bytes})"),
            Some(Compress::Zstd) => format!("zstd_frame({bytes})"),
            None => bytes,
        });
    }
    parts.join(" + ")
}

/// Whether a step lists an item or a record that has to be there.
fn expects_any_item(step: &Step) -> bool {
    let ItemLists { are, contain, changes, .. } = step.lists();
    let mut lists = [are, contain, changes].into_iter().flatten();
    lists.any(|list| !list.is_empty())
}
