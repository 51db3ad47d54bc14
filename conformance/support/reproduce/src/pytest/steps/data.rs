//! The steps that upload items, or compare those of a table or an export.

use lookback_cases::finding::{Got, Wanted};
use serde_json::Value;

use super::Writer;
use crate::json::Json;
use crate::pytest::values::joined;
use crate::source::FLUSH;
use crate::step::{self, LISTS};

impl Writer<'_> {
    /// Compares the result of `read` with the lists of a step.
    fn compare(&mut self, step: &Value, read: &str, fields: &[&str]) {
        for (field, list) in fields.iter().filter_map(|it| Some((*it, step.get(it)?))) {
            let expected = self.names.value(list);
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
                _ if expected == "[]" => self.line(&format!("assert {read} == []")),
                _ => self.line(&format!(
                    "assert unordered({read}) == unordered({expected})"
                )),
            }
        }
    }

    pub(super) fn items(&mut self, step: &Value) {
        let arguments = joined(
            ["items", "index"]
                .iter()
                .filter_map(|it| step.get(it))
                .map(|it| self.names.value(it)),
        );
        let read = format!("scan(ddb, {arguments})");
        let within_s = step
            .at("within_s")
            .as_f64()
            .or(step.has("index").then_some(30.0));
        self.polling(within_s, |writer| {
            match (step.has("/are/0/$itself"), step.has("index")) {
                _ if writer.is_check
                    && writer.finding.is_some_and(|it| it.got.is_error())
                    && !step.has("/are/0/$itself") =>
                {
                    writer.line(&format!("assert not error_of(scan, ddb, {arguments})"));
                    writer.compare(step, &read, &LISTS);
                }
                (true, true) => writer.line(&format!(
                    "assert unordered({read}) == unordered(index_entries(ddb, {arguments}))"
                )),
                (true, false) => {
                    let steps = writer
                        .sequence
                        .steps
                        .iter()
                        .filter(|it| step::writes_items(it));
                    let written = Vec::from_iter(steps.flat_map(|step| {
                        step::actions(step)
                            .into_iter()
                            .filter_map(|it| step::item_of(step.at(&it)).cloned())
                    }));
                    writer.line(&format!(
                        "assert unordered(look_up(ddb, {arguments}, {})) == unordered({read})",
                        writer.names.list(&written)
                    ));
                }
                _ => writer.compare(step, &read, &LISTS),
            }
        });
    }

    pub(super) fn export(&mut self, step: &Value) {
        let variables = step::variables(step.at("export"));
        let request = self
            .sequence
            .steps
            .iter()
            .rfind(|it| step::defined_variables(it).any(|it| variables.contains(it)))
            .unwrap_or(&Value::Null);
        let (client, arn) = (self.client(request), self.names.value(step.at("export")));
        let lines = format!("export_lines({client}, s3, {arn})");
        let parser = if request.text("/in/ExportFormat") == "ION" {
            "parse_ion"
        } else {
            "json.loads"
        };
        let status = format!("wait_for_export({client}, {arn})");
        match self
            .finding
            .filter(|_| self.is_check)
            .map(|it| (&it.wanted, &it.got))
        {
            Some((_, Got::OtherFormat)) => {
                return self.line(&format!(
                    "assert [it for it in {lines} if not it.startswith(\"$ion_1_0\")] == []"
                ));
            }
            Some((_, Got::NoDataFile)) => {
                return self.line(&format!(
                    "assert has_output(s3, {status}[\"ExportDescription\"])"
                ));
            }
            Some((Wanted::Status(_), _)) => {
                return self.line(&format!(
                    "assert {status}[\"ExportDescription\"][\"ExportStatus\"] == \"COMPLETED\""
                ));
            }
            _ => {}
        }
        let lists = [
            (
                format!("{parser}(it)[\"Item\"]"),
                &["are", "contain", "lack"][..],
            ),
            (format!("record({parser}(it))"), &["changes"]),
        ];
        for (element, fields) in lists.iter().filter(|it| it.1.iter().any(|it| step.has(it))) {
            self.line(&format!("found = [{element} for it in {lines}]"));
            self.compare(step, "found", fields);
        }
        if step.has("expect") || !self.used_bindings(step).is_empty() {
            self.names.is_wire = true;
            self.check_body(
                step,
                &format!("read_export({client}, s3, {arn}, {parser})"),
                step.at("expect"),
            );
            self.names.is_wire = false;
        } else if !LISTS.iter().any(|it| step.has(it)) {
            self.line(&status);
        }
    }

    pub(super) fn put(&mut self, step: &Value) {
        self.names.is_wire = true;
        let parts = step.list("lines").split(|it| it.has(FLUSH)).map(|lines| {
            let bytes = match step.get("text") {
                Some(text) => format!("as_lines([{}], end=\"\")", self.names.value(text)),
                None => format!("as_lines({})", self.names.list(lines)),
            };
            match step.text("compress") {
                "GZIP" => format!("gzip.compress({bytes})"),
                "ZSTD" => format!("zstd_frame({bytes})"),
                _ => bytes,
            }
        });
        let (bytes, bucket) = (
            Vec::from_iter(parts).join(" + "),
            self.names.value(step.at("bucket")),
        );
        self.names.is_wire = false;
        self.line(&match step.text("put") {
            lookback_cases::case::files::POLICY_KEY => {
                format!("s3.put_bucket_policy(Bucket={bucket}, Policy={bytes}.decode())")
            }
            key => format!(
                "s3.put_object(Bucket={bucket}, Key={}, Body={bytes})",
                self.names.text(key)
            ),
        });
    }
}
