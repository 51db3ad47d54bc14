//! The steps that upload items, or compare those of a table or an export.

use lookback_cases::case::files::{Compress, POLICY_KEY};
use lookback_cases::case::{ExportStep, ItemsStep, PutStep};
use lookback_cases::finding::Got;
use serde_json::Value;

use super::Writer;
use crate::json::{Json, any_string};
use crate::pytest::values::joined;
use crate::source::FLUSH;
use crate::step::{self, Step};

/// The fields of a step with items or records.
const LISTS: [&str; 4] = ["are", "contain", "lack", "changes"];
/// With more than this on both sides, a comparison would take several lines.
const INLINE_CHARS_MAX: usize = 88;

/// Whether items that are equal to these by value are also equal in Python.
fn has_one_spelling(items: &Value) -> bool {
    !any_string(items, |it| matches!(it, "N" | "B" | "SS" | "NS" | "BS"))
        && step::variables(items).is_empty()
}

impl Writer<'_> {
    /// Compares the result of `read` with the lists of a step.
    fn compare(&mut self, step: &Step, read: &str, fields: &[&str]) {
        let file = step.file();
        for (field, list) in fields.iter().filter_map(|it| Some((*it, file.get(it)?))) {
            let mut expected = self.names.value(list);
            if ["are", "changes"].contains(&field)
                && read.len() + expected.len() > INLINE_CHARS_MAX
                && expected != "[]"
            {
                self.line(&format!("expected = {expected}"));
                "expected".clone_into(&mut expected);
            }
            match (field, list.list("")) {
                ("contain" | "lack", []) if list.is_array() => {}
                ("contain", [part]) => self.line(&format!(
                    "assert matching({read}, {})",
                    self.names.value(part)
                )),
                ("lack", [part]) => self.line(&format!(
                    "assert matching({read}, {}) == []",
                    self.names.value(part)
                )),
                ("contain" | "lack", _) => {
                    if read != "found" {
                        self.line(&format!("found = {read}"));
                    }
                    self.line(&format!(
                        "assert [it for it in {expected} if {}matching(found, it)] == []",
                        if field == "lack" { "" } else { "not " }
                    ));
                }
                ("changes", _) => {
                    self.line(&format!("assert changes({read}) == changes({expected})"))
                }
                (_, [] | [_]) if list.is_array() && has_one_spelling(list) => {
                    self.line(&format!("assert {read} == {expected}"))
                }
                _ => self.line(&format!(
                    "assert unordered({read}) == unordered({expected})"
                )),
            }
        }
    }

    pub(super) fn items(&mut self, step: &Step, items: &ItemsStep) {
        let names = [&items.items].into_iter().chain(&items.index);
        let arguments = joined(names.map(|it| self.names.text(it)));
        let helper = if step.index().is_some() {
            "scan_index"
        } else {
            "scan"
        };
        let read = format!("{helper}(ddb, {arguments})");
        let within_s = step.within_s().or(step.index().map(|_| 30.0));
        self.polling(within_s, |writer| {
            match (items.is_of_itself(), step.index().is_some()) {
                _ if writer.is_check
                    && writer.finding.is_some_and(|it| it.got.is_error())
                    && !items.is_of_itself() =>
                {
                    writer.line(&format!("found = response_of(lambda: {read})"));
                    writer.line("assert \"Error\" not in found, found[\"Error\"]");
                    writer.compare(step, "found", &LISTS);
                }
                (true, true) => writer.line(&format!(
                    "assert unordered({read}) == unordered(index_entries(ddb, {arguments}))"
                )),
                (true, false) => {
                    let steps = writer.sequence.iter().filter(|it| it.writes_items());
                    let written = Vec::from_iter(steps.flat_map(Step::action_items));
                    writer.line(&format!(
                        "assert unordered(look_up(ddb, {arguments}, {})) == unordered({read})",
                        writer.names.list(&written)
                    ));
                }
                _ => writer.compare(step, &read, &LISTS),
            }
        });
    }

    pub(super) fn export(&mut self, step: &Step, export: &ExportStep) {
        let variables = step::variables(&Value::from(&*export.export));
        let request = self.sequence.definer(&variables).map_or(step, |it| it.1);
        let (client, arn) = (self.client(request), self.names.text(&export.export));
        let is_ion = request.input().is("ExportFormat", "ION");
        let parser = if is_ion { "parse_ion" } else { "json.loads" };
        self.note_stuck(step);
        self.line(&format!(
            "export = wait_for_export({client}, {arn})[\"ExportDescription\"]"
        ));
        self.line("assert export[\"ExportStatus\"] == \"COMPLETED\"");
        let [are, contain, _, changes] = step.lists();
        let has_items = [are, contain, changes]
            .iter()
            .flatten()
            .any(|it| !it.is_empty());
        match self.finding.filter(|_| self.is_check).map(|it| &it.got) {
            Some(Got::OtherFormat) => self.line(&format!(
                "assert [it for it in export_lines(s3, export) if {}it.startswith(\"$ion_1_0\")] == []",
                if is_ion { "not " } else { "" }
            )),
            // An export without files would pass for one without items.
            _ if !has_items && export.lists().next().is_some() => self.line("assert has_output(s3, export)"),
            _ => {}
        }
        let lists = [
            (
                format!("{parser}(it)[\"Item\"]"),
                &["are", "contain", "lack"][..],
            ),
            (format!("record({parser}(it))"), &["changes"]),
        ];
        for (element, fields) in lists {
            self.compare(
                step,
                &format!("[{element} for it in export_lines(s3, export)]"),
                fields,
            );
        }
        if export.expect.is_some() || !self.used_bindings(step).is_empty() {
            self.names.is_wire = true;
            let parses = any_string(step, |it| it.contains("items") || it.contains("records"));
            let parser = if is_ion && parses { ", parse_ion" } else { "" };
            let request = format!("read_export(s3, export{parser})");
            self.check_body(step, &request, step.expectation());
            self.names.is_wire = false;
        }
    }

    pub(super) fn put(&mut self, step: &Step, put: &PutStep) {
        self.names.is_wire = true;
        let parts = step.sent().split(|it| it.has(FLUSH)).map(|lines| {
            let bytes = match &put.text {
                Some(text) => format!("as_lines([{}], end=\"\")", self.names.text(text)),
                None => format!("as_lines({})", self.names.list(lines)),
            };
            match put.compress {
                Some(Compress::Gzip) => format!("gzip.compress({bytes})"),
                Some(Compress::Zstd) => format!("zstd_frame({bytes})"),
                None => bytes,
            }
        });
        let bytes = Vec::from_iter(parts).join(" + ");
        let bucket = self.names.text(&put.bucket);
        self.names.is_wire = false;
        self.line(&match &*put.put {
            POLICY_KEY => {
                format!("s3.put_bucket_policy(Bucket={bucket}, Policy={bytes}.decode())")
            }
            key => format!(
                "s3.put_object(Bucket={bucket}, Key={}, Body={bytes})",
                self.names.text(key)
            ),
        });
    }
}
