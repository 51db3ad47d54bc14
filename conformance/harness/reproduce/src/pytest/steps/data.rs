//! Writes the steps that upload S3 objects, or compare the items of a table or an export. Called by `Writer::step`.

use lookback_cases::case::files::{Compress, POLICY_KEY};
use lookback_cases::case::{ExportStep, ItemsStep, PutStep};
use lookback_cases::finding::Got;
use lookback_cases::margins::INDEX_WITHIN_S;
use serde_json::Value;

use super::Writer;
use crate::json::{Json, any_string};
use crate::pytest::values::{Encoding, joined};
use crate::source::FLUSH;
use crate::step::{self, Lists, Step};

/// If both sides of a comparison together are longer, the expected list gets a variable, so that the assertion is not wrapped.
const INLINE_CHARS_MAX: usize = 88;

/// Whether Python's `==` can compare these items. Numbers, binary values and sets have several equivalent representations, and a
/// variable could hold any of those.
fn has_one_spelling(items: &Value) -> bool {
    !any_string(items, |it| matches!(it, "N" | "B" | "SS" | "NS" | "BS"))
        && step::variables(items).is_empty()
}

/// Whether the partial items that a step lists must be present or absent.
#[derive(Clone, Copy)]
enum Parts {
    Present,
    Absent,
}

// In all these methods, `read` is the Python expression for what the service has, and `list` is a literal list or a variable.
impl Writer<'_> {
    /// Compares items with the lists `are`, `contain` and `lack` of a step.
    fn compare_items(&mut self, step: &Step, read: &str) {
        let fields = step.file();
        if let Some(list) = fields.get("are") {
            self.assert_all_items(read, list);
        }
        if let Some(list) = fields.get("contain") {
            self.assert_parts(read, list, Parts::Present);
        }
        if let Some(list) = fields.get("lack") {
            self.assert_parts(read, list, Parts::Absent);
        }
    }

    /// The expression for an expected list, which gets a variable if the comparison would be too long.
    fn expected(&mut self, read: &str, list: &Value) -> String {
        let expression = self.boto3().value(list);
        if read.len() + expression.len() <= INLINE_CHARS_MAX || expression == "[]" {
            return expression;
        }
        self.line(&format!("expected = {expression}"));
        "expected".to_owned()
    }

    fn assert_all_items(&mut self, read: &str, list: &Value) {
        let expected = self.expected(read, list);
        let has_one_order = list.as_array().is_some_and(|items| items.len() <= 1);
        if has_one_order && has_one_spelling(list) {
            self.line(&format!("assert {read} == {expected}"));
        } else {
            self.line(&format!(
                "assert unordered({read}) == unordered({expected})"
            ));
        }
    }

    fn assert_parts(&mut self, read: &str, list: &Value, parts: Parts) {
        match list.as_array().map(Vec::as_slice) {
            Some([]) => {}
            Some([part]) => {
                let matching = format!("matching({read}, {})", self.boto3().value(part));
                self.line(&match parts {
                    Parts::Present => format!("assert {matching}"),
                    Parts::Absent => format!("assert {matching} == []"),
                });
            }
            _ => {
                if read != "found" {
                    self.line(&format!("found = {read}"));
                }
                let is_wrong = match parts {
                    Parts::Present => "not matching(found, it)",
                    Parts::Absent => "matching(found, it)",
                };
                let expected = self.boto3().value(list);
                self.line(&format!(
                    "assert [it for it in {expected} if {is_wrong}] == []"
                ));
            }
        }
    }

    pub(super) fn items(&mut self, step: &Step, items: &ItemsStep) {
        let default_s = step.index().map(|_| INDEX_WITHIN_S);
        let within_s = step.within_s().or(default_s);
        self.polling(step, within_s, |writer| writer.items_once(step, items));
    }

    fn items_once(&mut self, step: &Step, items: &ItemsStep) {
        let names = [&items.items].into_iter().chain(&items.index);
        let arguments = joined(names.map(|name| self.boto3().text(name)));
        let read = match items.index {
            Some(_) => format!("scan_index(ddb, {arguments})"),
            None => format!("scan(ddb, {arguments})"),
        };
        if items.is_of_itself() {
            // The step lists nothing, and compares two ways of reading the same table.
            let assertion = if items.index.is_some() {
                format!("assert unordered({read}) == unordered(index_entries(ddb, {arguments}))")
            } else {
                let writes = self.sequence.iter().filter(|it| it.writes_items());
                let written = self
                    .boto3()
                    .list(&Vec::from_iter(writes.flat_map(Step::entry_items)));
                format!(
                    "assert unordered(look_up(ddb, {arguments}, {written})) == unordered({read})"
                )
            };
            self.line(&assertion);
        } else if self.finding_of(step).is_some_and(|it| it.got.is_error()) {
            // A failed assertion reads better than an exception.
            self.line(&format!("found = response_of(lambda: {read})"));
            self.line("assert \"Error\" not in found, found[\"Error\"]");
            self.compare_items(step, "found");
        } else {
            self.compare_items(step, &read);
        }
    }

    pub(super) fn export(&mut self, step: &Step, export: &ExportStep) {
        // The request that has started the export knows its caller and its format.
        let variables = step::variables(&Value::from(&*export.export));
        let request = self.sequence.definer(&variables).map_or(step, |(_, it)| it);
        let client = self.client(request);
        let is_ion = request.input().is("ExportFormat", "ION");
        let arn = self.boto3().text(&export.export);
        self.note_stuck(step);
        self.line(&format!(
            "export = wait_for_export({client}, {arn})[\"ExportDescription\"]"
        ));
        self.line("assert export[\"ExportStatus\"] == \"COMPLETED\"");

        if self
            .finding_of(step)
            .is_some_and(|it| it.got == Got::OtherFormat)
        {
            let negation = if is_ion { "not " } else { "" };
            let is_wrong = format!("{negation}it.startswith(\"$ion_1_0\")");
            self.line(&format!(
                "assert [it for it in export_lines(s3, export) if {is_wrong}] == []"
            ));
        } else if export.lists().next().is_some() && !expects_any_item(step) {
            // No item is expected, so an export that wrote no files at all would pass without this assertion.
            self.line("assert has_output(s3, export)");
        }

        let parser = if is_ion { "parse_ion" } else { "json.loads" };
        let items = format!("[{parser}(it)[\"Item\"] for it in export_lines(s3, export)]");
        self.compare_items(step, &items);
        if let Some(list) = &export.changes {
            let records = format!("[record({parser}(it)) for it in export_lines(s3, export)]");
            let expected = self.expected(&records, list);
            self.line(&format!("assert changes({records}) == changes({expected})"));
        }

        if export.expect.is_some() || !self.used_bindings(step).is_empty() {
            let looks_at_lines =
                any_string(step, |it| it.contains("items") || it.contains("records"));
            let options = if is_ion && looks_at_lines {
                ", parse_ion"
            } else {
                ""
            };
            let document = format!("read_export(s3, export{options})");
            self.check_body(step, &document, step.expectation(), Encoding::Wire);
        }
    }

    pub(super) fn put(&mut self, step: &Step, put: &PutStep) {
        let python = self.wire();
        // Each part between two flushes is compressed by itself.
        let members = step.sent().split(|line| line.has(FLUSH)).map(|lines| {
            let bytes = match &put.text {
                Some(text) => format!("as_lines([{}], end=\"\")", python.text(text)),
                None => format!("as_lines({})", python.list(lines)),
            };
            match put.compress {
                Some(Compress::Gzip) => format!("gzip.compress({bytes})"),
                Some(Compress::Zstd) => format!("zstd_frame({bytes})"),
                None => bytes,
            }
        });
        let bytes = Vec::from_iter(members).join(" + ");
        let bucket = python.text(&put.bucket);
        let key = python.text(&put.put);
        if put.put == POLICY_KEY {
            self.line(&format!(
                "s3.put_bucket_policy(Bucket={bucket}, Policy={bytes}.decode())"
            ));
        } else {
            self.line(&format!(
                "s3.put_object(Bucket={bucket}, Key={key}, Body={bytes})"
            ));
        }
    }
}

/// Whether a step lists an item or a record that has to be there.
fn expects_any_item(step: &Step) -> bool {
    let Lists {
        are,
        contain,
        changes,
        ..
    } = step.lists();
    let mut lists = [are, contain, changes].into_iter().flatten();
    lists.any(|list| !list.is_empty())
}
