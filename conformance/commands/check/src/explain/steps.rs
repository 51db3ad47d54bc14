//! Translates the steps of a case into lines of a shell script, which call the [functions](super::functions) of the
//! script.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::bind::mentions;
use lookback_case_format::case::files::Compress;
use lookback_case_format::case::generated::{BURST, RATES};
use lookback_case_format::case::step::OtherCaller;
use lookback_case_format::case::{CallStep, Expectation, ExportStep, ItemsStep, LetStep, PagesStep, PutStep, Quantity};
use lookback_case_format::program::{Action, Each};
use lookback_client::Operation::{self, ExportTableToPointInTime};
use lookback_findings::json::only_field;
use lookback_runner::run;
use serde_json::Value;

use super::shell::{VariableKind, Variables, quote, text_word, variable, word};
use super::{condition, request};

/// The endings of the pointers at which responses have strings that need no escapes.
const PLAIN_ENDINGS: [&str; 9] = ["Arn", "Id", "Name", "Status", "Token", "S3Key", "Manifest", "/__type", "/folder"];
/// The fields of an export that the function `show_export` provides.
const EXPORT_FIELDS: [&str; 4] = ["description", "folder", "summary", "files"];

#[derive(Default)]
pub(super) struct ShellScript {
    lines: Vec<String>,
    variables: Variables,
    /// The account or region that started the latest export.
    export_caller: Option<OtherCaller>,
}

impl ShellScript {
    pub fn line(&mut self, text: &str) {
        self.lines.push(text.trim_end().to_owned());
    }

    pub fn comment(&mut self, text: &str) {
        for line in text.lines() {
            self.line(&format!("# {line}"));
        }
    }

    /// Emits a remark that the script prints when it runs.
    pub fn print_note(&mut self, text: &str) {
        self.line(&format!("print_note {}", quote(text)));
    }

    pub fn text(mut self) -> String {
        while self.lines.last().is_some_and(String::is_empty) {
            self.lines.pop();
        }
        self.lines.push(String::new());
        self.lines.join("\n")
    }

    pub fn steps(&mut self, steps: &[Action]) {
        for step in steps {
            self.comment(step.note().unwrap_or_default());
            self.step(step);
            if self.lines.last().is_some_and(|line| !line.is_empty()) {
                self.line("");
            }
        }
    }

    fn step(&mut self, step: &Action) {
        match step {
            Action::Call(step) => self.call(step),
            Action::Wait(step) => {
                self.comment(step.why.as_deref().unwrap_or_default());
                self.line(&format!("let_pass {}", quantity_word(&step.wait_s)));
            }
            Action::Table(step) => self.line(&format!(
                "wait_for_table {} {} {}",
                text_word(&step.table),
                text_word(&step.becomes),
                seconds_word(step.within_s.as_ref(), run::TABLE_WITHIN_S)
            )),
            Action::Items(step) => self.items(step),
            Action::Pages(step) => self.pages(step),
            Action::Put(step) => self.put(step),
            Action::Objects(step) => {
                let url = s3_word(&step.objects, step.prefix.as_deref().unwrap_or_default());
                self.line(&format!("s3 ls --recursive {url}"));
                self.after_s3_read(&step.bind, step.expect.as_ref());
            }
            Action::Object(step) => {
                self.line(&format!("s3 cp {} -", s3_word(&step.bucket, &step.object)));
                self.after_s3_read(&step.bind, step.expect.as_ref());
            }
            Action::Export(step) => self.export(step),
            Action::Let(step) => self.let_assignments(step),
            Action::Each(step) => self.each(step),
            // The script of a case with such a step only runs Lookback.
            Action::Round(_) | Action::Restart(_) => {}
        }
    }

    /// Emits a request that prepares the case.
    pub fn set_up(&mut self, operation: Operation, input: &Value) {
        let command = request::command(operation, input, None, &self.variables);
        self.line(&command);
    }

    /// Emits the line that prints an expectation. `label` is empty or ends with a space.
    fn expected(&mut self, label: &str, expectation: Option<&Expectation>) {
        match expectation.and_then(|it| serde_json::to_value(it).ok()) {
            Some(value) => self.expected_value(label, &value),
            None => self.line(&format!("expected {label}success")),
        }
    }

    fn expected_value(&mut self, label: &str, value: &Value) {
        let json = self.variables.json_word(value);
        self.line(&format!("expected {label}{json}"));
    }

    fn call(&mut self, step: &CallStep) {
        if [RATES, BURST].contains(&step.call) {
            return self.print_note("Lookback now sends calls at a set rate, which this script cannot do.");
        }
        let caller = request::caller_prefix(step.caller);
        if step.call == ExportTableToPointInTime {
            self.export_caller = step.caller;
        }
        let command = request::for_step(step, &self.variables);
        match &step.until {
            Some(until) => {
                let every_s = step.every_s.as_ref().map(quantity_word);
                let every = every_s.map_or_else(String::new, |it| format!("EVERY_S={it} "));
                let within_s = seconds_word(step.within_s.as_ref(), run::CALL_WITHIN_S);
                let condition = word(&condition::for_expectation(until, &self.variables));
                self.line(&format!("{caller}{every}poll {within_s} {condition} \\"));
                self.line(&format!("  {command}"));
            }
            None => self.line(&format!("{caller}{command}")),
        }
        for (name, pointer) in &step.bind {
            self.bind(name, pointer);
        }
        match (step.observe, step.bind.is_empty()) {
            (true, true) => self.line("expected any answer"),
            (true, false) => self.line("expected any answer here, but later steps depend on it"),
            (false, _) => self.expected("", step.until.as_ref().or(step.expect.as_ref())),
        }
        if let Some(always) = &step.always {
            self.expected("of each earlier answer of the poll: ", Some(always));
        }
        // These fields mark a precondition of the test, and behaviour that AWS does not guarantee.
        if let Some(reason) = step.else_unspecified.as_ref().or(step.not_promised.as_ref()) {
            self.print_note(&format!("Any other answer ends the case without a failure: {reason}"));
        }
    }

    /// Emits the assignment that takes a value from the last response.
    pub fn bind(&mut self, name: &str, pointer: &str) {
        let kind = kind_at(pointer);
        let function = match kind {
            VariableKind::Plain | VariableKind::Text => "text_at",
            VariableKind::Number | VariableKind::Json => "json_at",
        };
        let path = word(&condition::path(pointer, &self.variables));
        self.line(&format!("{}=$({function} {path})", variable(name)));
        self.variables.set(name, kind);
    }

    /// Emits a description in place of a value that the script cannot compute.
    fn bind_placeholder(&mut self, name: &str, pointer: &str) {
        self.comment("This script does not compute the next value.");
        self.assign(name, &Value::from(format!("<{pointer} as {name}>")));
    }

    fn after_s3_read(&mut self, bind: &BTreeMap<String, String>, expect: Option<&Expectation>) {
        for (name, pointer) in bind {
            self.bind_placeholder(name, pointer);
        }
        self.expected("", expect);
        if expect.is_some_and(|it| it.body.is_some()) {
            self.print_note(
                "Lookback computes this body from what it reads in S3, as docs/cases.md describes; this script does not.",
            );
        }
    }

    fn items(&mut self, step: &ItemsStep) {
        let options = match &step.index {
            Some(index) => {
                self.comment("An index may lag: the case repeats this scan until it is as expected.");
                format!("--index-name {}", text_word(index))
            }
            None => "--consistent-read".to_owned(),
        };
        self.line(&format!("show_items {} {options}", text_word(&step.items)));
        if step.is_of_itself() {
            return self.comment(match step.index {
                Some(_) => "The index has to agree with a Scan of its table.",
                None => "GetItem has to return each of these items, and no other.",
            });
        }
        for (field, list) in [("are", &step.are), ("contain", &step.contain), ("lack", &step.lack)] {
            if let Some(list) = list {
                self.expected_value(list_label(field), &Value::Array(list.clone()));
            }
        }
    }

    fn put(&mut self, step: &PutStep) {
        let lines = step.lines.iter().flatten();
        let words: Vec<String> = lines
            .map(|line| self.variables.value_word(line))
            .chain(step.text.iter().map(|text| text_word(text)))
            .collect();
        if step.put == lookback_case_format::case::files::POLICY_KEY {
            return self.line(&format!(
                "aws s3api put-bucket-policy --bucket {} --policy {} --endpoint-url \"${{S3_ENDPOINT:-$ENDPOINT}}\" --region \"$region\"",
                text_word(&step.bucket),
                words.concat()
            ));
        }
        let has_lines = step.text.is_none() && !words.is_empty();
        let terminator = if has_lines { "\\n" } else { "" };
        let compressor = match step.compress {
            None => "",
            Some(Compress::Gzip) => "gzip | ",
            Some(Compress::Zstd) => "zstd | ",
        };
        self.line(&format!(
            "printf '%s{terminator}' {} | {compressor}s3 cp - {}",
            words.join(" "),
            s3_word(&step.bucket, &step.put)
        ));
    }

    fn export(&mut self, step: &ExportStep) {
        self.line(&format!(
            "{}show_export {} {}",
            request::caller_prefix(self.export_caller),
            text_word(&step.export),
            seconds_word(step.within_s.as_ref(), run::EXPORT_WITHIN_S)
        ));
        for (name, pointer) in &step.bind {
            let field = pointer.split('/').nth(1).unwrap_or_default();
            if EXPORT_FIELDS.contains(&field) {
                self.bind(name, pointer);
            } else {
                self.bind_placeholder(name, pointer);
            }
        }
        for (field, list) in step.lists() {
            self.expected_value(list_label(field), list);
        }
        if let Some(expectation) = &step.expect {
            self.expected("of the whole export: ", Some(expectation));
            let computed = Vec::from_iter(computed_export_fields(expectation));
            if !computed.is_empty() {
                self.print_note(&format!(
                    "Lookback computes `{}` from the files of the export, as docs/cases.md describes; this script does not.",
                    computed.join("`, `")
                ));
            }
        }
    }

    fn pages(&mut self, step: &PagesStep) {
        let command = request::command(step.pages, &step.input, None, &self.variables);
        self.line(&format!(
            "all_pages {} {} {} \\",
            word(&condition::path(&step.collect, &self.variables)),
            word(&condition::path(&step.cursor, &self.variables)),
            quote(&step.as_input)
        ));
        self.line(&format!("  {command}"));
        for (name, pointer) in &step.bind {
            self.bind(name, pointer);
        }
        self.expected("of the joined list: ", step.expect.as_ref());
    }

    /// Emits the assignments of a `let` step, each after those that it uses.
    fn let_assignments(&mut self, step: &LetStep) {
        let mut pending: Vec<(&String, &Value)> = step.values.iter().collect();
        while !pending.is_empty() {
            let is_ready = |value: &Value| {
                let mut names = step.values.keys();
                names.all(|name| self.variables.is_set(name) || !mentions(value, name))
            };
            let next = pending.iter().position(|(_, value)| is_ready(value));
            let (name, value) = pending.remove(next.unwrap_or(0));
            self.assign(name, value);
        }
    }

    /// Emits the assignment of a value, which may be computed by functions.
    pub fn assign(&mut self, name: &str, value: &Value) {
        let (text, kind) = self.computed(value);
        self.line(&format!("{}={text}", variable(name)));
        self.variables.set(name, kind);
    }

    /// The shell word for a computed value, and its kind.
    fn computed(&self, value: &Value) -> (String, VariableKind) {
        let call = only_field(value).filter(|(name, _)| name.starts_with('$'));
        let Some((name, Value::Array(arguments))) = call else {
            let text = self.variables.value_word(value);
            return (text, self.variables.kind_of(value));
        };
        let (words, kinds): (Vec<String>, Vec<VariableKind>) = arguments.iter().map(|it| self.computed(it)).unzip();
        let text_kind = if kinds.iter().all(|kind| *kind == VariableKind::Plain) {
            VariableKind::Plain
        } else {
            VariableKind::Text
        };
        let (function, kind) = match name {
            "$add" => ("add", VariableKind::Number),
            "$replace" => ("replace", text_kind),
            "$last" => ("after_last", text_kind),
            "$first" => ("before_first", text_kind),
            // The other functions compute expected export records, which a script only describes.
            _ => return (self.variables.json_word(value), VariableKind::Json),
        };
        (format!("\"$({function} {})\"", words.join(" ")), kind)
    }

    fn each(&mut self, step: &Each) {
        for round in 0..step.rounds() {
            self.comment(&format!("Round {} of {}", round + 1, step.rounds()));
            for (name, values) in &step.each {
                if let Some(value) = values.get(round) {
                    let text = self.variables.value_word(value);
                    let kind = self.variables.kind_of(value);
                    self.line(&format!("{}={text}", variable(name)));
                    self.variables.set(name, kind);
                }
            }
            self.steps(&step.steps);
        }
    }
}

/// The fields of an export that an expectation names, and that `show_export` does not provide.
fn computed_export_fields(expectation: &Expectation) -> BTreeSet<&str> {
    let body = expectation.body.as_ref().and_then(Value::as_object);
    let in_body = body.into_iter().flatten().map(|(name, _)| name.as_str());
    let absent = expectation.absent.iter();
    in_body
        .chain(absent.filter_map(|pointer| pointer.split('/').nth(1)))
        .chain(expectation.any_of.iter().flat_map(computed_export_fields))
        .filter(|name| !name.starts_with('$') && !EXPORT_FIELDS.contains(name))
        .collect()
}

/// The kind of the value at a pointer into a response, by the naming conventions of the API.
fn kind_at(pointer: &str) -> VariableKind {
    if pointer.ends_with("Time") {
        VariableKind::Number
    } else if PLAIN_ENDINGS.iter().any(|ending| pointer.ends_with(ending)) || pointer.starts_with("/TableNames/") {
        VariableKind::Plain
    } else if pointer.ends_with("/S") || pointer.ends_with("/N") {
        VariableKind::Text
    } else {
        VariableKind::Json
    }
}

/// What a list of expected items means, by the name of its field in the step.
fn list_label(field: &str) -> &'static str {
    match field {
        "are" => "exactly these items, in any order: ",
        "contain" => "an item with the attributes of each of: ",
        "lack" => "no item with the attributes of any of: ",
        _ => "exactly these changes, in any order: ",
    }
}

fn s3_word(bucket: &str, key: &str) -> String {
    text_word(&format!("s3://{bucket}/{key}"))
}

/// A number of seconds as one shell word: a literal or a variable.
fn quantity_word(quantity: &Quantity) -> String {
    match quantity {
        Quantity::Number(number) => number.to_string(),
        // A script always waits for the longest valid lag of the latest restorable time.
        Quantity::Binding(text) if text == "lag" => "660".to_owned(),
        Quantity::Binding(text) => text_word(text),
    }
}

fn seconds_word(quantity: Option<&Quantity>, default_s: f64) -> String {
    quantity.map_or_else(|| default_s.to_string(), quantity_word)
}
