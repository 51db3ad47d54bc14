//! Translates the steps of a case into lines of a shell script.
//!
//! The lines use functions from the script's preamble: `call` runs `aws dynamodb`, and `let_pass` advances the clock or sleeps.

use std::collections::BTreeMap;

use serde_json::Value;

use super::condition;
use super::shell::{NumericBindings, json_word, quote, text_word, variable};
use crate::case::files::Compress;
use crate::case::step::OtherCaller;
use crate::case::{
    CallStep, EachStep, Expectation, ExportStep, ItemsStep, LetStep, PagesStep, PutStep, Quantity,
    Raw, Step, TableStep,
};
use crate::run;

/// A script under construction.
pub(super) struct Script {
    lines: Vec<String>,
}

impl Script {
    pub fn new() -> Self {
        Self { lines: Vec::new() }
    }

    pub fn line(&mut self, text: &str) {
        self.lines.push(text.trim_end().to_owned());
    }

    pub fn comment(&mut self, text: &str) {
        for line in text.lines() {
            self.line(&format!("# {line}"));
        }
    }

    pub fn text(mut self) -> String {
        while self.lines.last().is_some_and(String::is_empty) {
            self.lines.pop();
        }
        self.lines.push(String::new());
        self.lines.join("\n")
    }

    pub fn steps(&mut self, steps: &[Step], numeric_bindings: &mut NumericBindings) {
        for step in steps {
            match step {
                Step::Call(step) => self.call(step, numeric_bindings),
                Step::Wait(step) => {
                    self.comment(step.why.as_deref().unwrap_or_default());
                    self.line(&format!("let_pass {}", quantity_word(&step.wait_s)));
                }
                Step::Table(step) => self.table(step),
                Step::Items(step) => self.items(step),
                Step::Pages(step) => self.pages(step, numeric_bindings),
                Step::Put(step) => self.put(step, numeric_bindings),
                Step::Objects(step) => {
                    self.comment_expectation("expect", step.expect.as_ref());
                    let prefix = text_word(step.prefix.as_deref().unwrap_or_default());
                    self.line(&format!(
                        "s3 ls --recursive s3://{}/{prefix}",
                        text_word(&step.objects)
                    ));
                }
                Step::Object(step) => {
                    self.comment_expectation("expect", step.expect.as_ref());
                    self.line(&format!(
                        "s3 cp s3://{}/{} -",
                        text_word(&step.bucket),
                        text_word(&step.object)
                    ));
                }
                Step::Export(step) => self.export(step),
                Step::Let(step) => self.let_assignments(step, numeric_bindings),
                Step::Each(step) => self.each(step, numeric_bindings),
            }
            self.line("");
        }
    }

    fn comment_expectation(&mut self, label: &str, expectation: Option<&Expectation>) {
        let text = expectation.and_then(|expectation| serde_json::to_string(expectation).ok());
        self.comment(&format!(
            "{label}: {}",
            text.as_deref().unwrap_or("success")
        ));
    }

    fn call(&mut self, step: &CallStep, numeric_bindings: &mut NumericBindings) {
        self.comment(step.note.as_deref().unwrap_or_default());
        let command = call_command(step, numeric_bindings);
        match &step.until {
            Some(until) => {
                self.comment_expectation("until", Some(until));
                if let Some(always) = &step.always {
                    self.comment_expectation("always before that", Some(always));
                }
                let exit_condition = match (condition::for_expectation(until), &until.error) {
                    (Some(condition), _) => {
                        format!("jq -e {} <<<\"$answer\" >/dev/null 2>&1", quote(&condition))
                    }
                    (None, Some(error)) => {
                        format!(
                            "grep -Eq {} <<<\"$answer\"",
                            quote(&error.texts().collect::<Vec<_>>().join("|"))
                        )
                    }
                    (None, None) => "jq -e . <<<\"$answer\" >/dev/null 2>&1".to_owned(),
                };
                self.poll(
                    &seconds_word(step.within_s.as_ref(), run::CALL_WITHIN_S),
                    step.every_s.as_ref(),
                    [
                        &format!("answer=$({command} 2>&1)"),
                        &format!("{exit_condition} && break"),
                    ],
                );
            }
            None if step.observe => {
                self.comment("recorded, not judged");
                self.line(&format!("answer=$({command} 2>&1)"));
            }
            None => {
                self.comment_expectation("expect", step.expect.as_ref());
                self.line(&format!("answer=$({command} 2>&1)"));
            }
        }
        self.line("echo \"$answer\"");
        self.bind(&step.bind, numeric_bindings);
    }

    /// Emits a loop that runs `body` at once and then at each interval (default: one second) until `within_s` has passed.
    fn poll(&mut self, within_s: &str, interval_s: Option<&Quantity>, body: [&str; 2]) {
        let interval_s = seconds_word(interval_s, 1.0);
        self.line(&format!(
            "for elapsed in $(seq 0 {interval_s} {within_s}); do"
        ));
        for line in body {
            self.line(&format!("  {line}"));
        }
        self.line(&format!("  let_pass {interval_s}"));
        self.line("done");
    }

    /// Emits the assignments that extract values from the last answer.
    fn bind(
        &mut self,
        pointers: &BTreeMap<String, String>,
        numeric_bindings: &mut NumericBindings,
    ) {
        for (name, pointer) in pointers {
            if pointer.ends_with("DateTime") {
                numeric_bindings.mark_numeric(name);
            }
            let path = quote(&condition::path(pointer));
            self.line(&format!(
                "{}=$(jq -r {path} <<<\"$answer\")",
                variable(name)
            ));
        }
    }

    fn table(&mut self, step: &TableStep) {
        let name = text_word(&step.table);
        self.comment(&format!("until the table is {}", step.becomes));
        let stop_text = if step.becomes == "GONE" {
            "ResourceNotFoundException"
        } else {
            &step.becomes
        };
        self.poll(
            &seconds_word(step.within_s.as_ref(), run::TABLE_WITHIN_S),
            None,
            [
                &format!("status=$(call describe-table --table-name {name} --query Table.TableStatus --output text 2>&1)"),
                &format!("case \"$status\" in *{stop_text}*) break ;; esac"),
            ],
        );
        self.line("echo \"$status\"");
    }

    fn items(&mut self, step: &ItemsStep) {
        for (label, list) in [
            ("are", &step.are),
            ("contain", &step.contain),
            ("lack", &step.lack),
        ] {
            for item in list.iter().flatten() {
                self.comment(&format!("items {label}: {item}"));
            }
            if list.as_ref().is_some_and(Vec::is_empty) {
                self.comment(&format!("items {label}: none"));
            }
        }
        let read_flags = match &step.index {
            Some(index) => format!("--index-name {}", text_word(index)),
            None => "--consistent-read".to_owned(),
        };

        self.line(&format!(
            "call scan --table-name {} {read_flags} --query Items",
            text_word(&step.items)
        ));
    }

    fn put(&mut self, step: &PutStep, numeric_bindings: &NumericBindings) {
        let lines = step.lines.iter().flatten().map(|line| match line {
            Value::String(text) => text_word(text),
            other => json_word(other, numeric_bindings),
        });
        let words: Vec<String> = lines
            .chain(step.text.iter().map(|text| text_word(text)))
            .collect();
        let terminator = if step.text.is_some() { "" } else { "\\n" };
        let compressor = match step.compress {
            None => "",
            Some(Compress::Gzip) => "gzip | ",
            Some(Compress::Zstd) => "zstd | ",
        };
        self.line(&format!(
            "printf '%s{terminator}' {} | {compressor}s3 cp - s3://{}/{}",
            words.join(" "),
            text_word(&step.bucket),
            text_word(&step.put)
        ));
    }

    fn export(&mut self, step: &ExportStep) {
        for (label, list) in step.lists() {
            self.comment(&format!("{label}: {list}"));
        }
        self.comment_expectation("expect of the whole export", step.expect.as_ref());
        let arn = text_word(&step.export);
        self.comment("until it is COMPLETED");
        self.poll(
            &seconds_word(step.within_s.as_ref(), run::EXPORT_WITHIN_S),
            None,
            [
                &format!("status=$(call describe-export --export-arn {arn} --query ExportDescription.ExportStatus --output text)"),
                "[ \"$status\" = IN_PROGRESS ] || break",
            ],
        );
        self.line(&format!(
            "call describe-export --export-arn {arn} --query ExportDescription | tee export.json"
        ));
        self.line(
            "bucket=$(jq -r .S3Bucket export.json); manifest=$(jq -r .ExportManifest export.json)",
        );
        self.line(
            "s3 cp \"s3://$bucket/${manifest%summary.json}files.json\" - | jq -r .dataFileS3Key |",
        );
        self.line("  while read -r key; do s3 cp \"s3://$bucket/$key\" - | gzip -dc; done");
    }

    fn pages(&mut self, step: &PagesStep, numeric_bindings: &mut NumericBindings) {
        self.comment_expectation("expect of all pages together", step.expect.as_ref());
        self.line(&format!(
            "body={}; pages='[]'",
            json_word(&step.input, numeric_bindings)
        ));
        self.line("while :; do");
        self.line(&format!(
            "  page=$(call {} --no-paginate --cli-input-json \"$body\") || break",
            kebab_case(&step.pages)
        ));
        let (collect, cursor) = (
            condition::path(&step.collect),
            condition::path(&step.cursor),
        );
        self.line(&format!(
            "  pages=$(jq --argjson page \"$page\" '. + ($page | {collect} // [])' <<<\"$pages\")"
        ));
        self.line(&format!(
            "  cursor=$(jq -c '{cursor} // empty' <<<\"$page\"); [ -n \"$cursor\" ] || break"
        ));
        let member = &step.as_input;
        self.line(&format!(
            "  body=$(jq -c --argjson cursor \"$cursor\" '.{member} = $cursor' <<<\"$body\")"
        ));
        self.line("done");
        self.line("answer=\"$pages\"; echo \"$answer\"");
        self.bind(&step.bind, numeric_bindings);
    }

    /// Emits the assignments of a `let` step.
    fn let_assignments(&mut self, step: &LetStep, numeric_bindings: &mut NumericBindings) {
        for (name, value) in &step.values {
            if value.get("$add").is_some() {
                numeric_bindings.mark_numeric(name);
            }
            let word = self.computed_word(value, numeric_bindings);
            self.line(&format!("{}={word}", variable(name)));
        }
    }

    /// The shell word for a computed value. Nested functions are emitted as separate lines.
    fn computed_word(&mut self, value: &Value, numeric_bindings: &NumericBindings) -> String {
        let function = value
            .as_object()
            .filter(|members| members.len() == 1)
            .and_then(|members| members.iter().next());
        let Some((name, Value::Array(arguments))) =
            function.filter(|(name, _)| name.starts_with('$'))
        else {
            return match value {
                Value::String(text) => text_word(text),
                other => json_word(other, numeric_bindings),
            };
        };
        let words: Vec<String> = arguments
            .iter()
            .map(|argument| self.computed_word(argument, numeric_bindings))
            .collect();
        let word = |index: usize| words.get(index).cloned().unwrap_or_default();
        match name.as_str() {
            "$add" => format!("$(jq -n {}' + '{})", word(0), word(1)),
            "$replace" => {
                self.line(&format!("subject={}", word(0)));
                format!("${{subject//{}/{}}}", word(1), word(2))
            }
            "$last" => {
                self.line(&format!("subject={}", word(0)));
                format!("${{subject##*{}}}", word(1))
            }
            "$first" => {
                self.line(&format!("subject={}", word(0)));
                format!("${{subject%%{}*}}", word(1))
            }
            // The other functions compute expected export records. A script only shows expectations, so it needs no value.
            _ => {
                self.comment(&format!("not computed by this script: {value}"));
                "null".to_owned()
            }
        }
    }

    fn each(&mut self, step: &EachStep, numeric_bindings: &mut NumericBindings) {
        for round in 0..step.rounds() {
            for (name, values) in &step.each {
                let Some(value) = values.get(round) else {
                    continue;
                };
                if !value.is_string() {
                    numeric_bindings.mark_numeric(name);
                }
                let word = match value {
                    Value::String(text) => text_word(text),
                    other => json_word(other, numeric_bindings),
                };
                self.line(&format!("{}={word}", variable(name)));
            }
            self.steps(&step.steps, numeric_bindings);
        }
    }
}

/// The AWS CLI or curl command of a `call` step.
fn call_command(step: &CallStep, numeric_bindings: &NumericBindings) -> String {
    let body = json_word(&step.input, numeric_bindings);
    if let Some(raw) = &step.raw {
        return curl(step, raw, &body);
    }
    let call = format!("call {} --cli-input-json {body}", kebab_case(&step.call));
    match step.caller {
        Some(OtherCaller::OtherAccount) => format!("AWS_ACCESS_KEY_ID=\"$other_account\" {call}"),
        Some(OtherCaller::OtherRegion) => format!("region=\"$other_region\"; {call}"),
        None => call,
    }
}

fn curl(step: &CallStep, raw: &Raw, body: &str) -> String {
    let mut words = vec![
        "curl -s -i --aws-sigv4 \"aws:amz:$region:dynamodb\"".to_owned(),
        "--user \"$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY\"".to_owned(),
        format!("-X {}", quote(raw.method.as_deref().unwrap_or("POST"))),
    ];
    let standard_target = format!("DynamoDB_20120810.{}", step.call);
    let target = raw.target.clone().unwrap_or(Some(standard_target));
    let mut headers = vec![
        ("X-Amz-Target".to_owned(), target),
        (
            "Content-Type".to_owned(),
            Some("application/x-amz-json-1.0".to_owned()),
        ),
    ];
    for (name, value) in &raw.headers {
        headers.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
        headers.push((name.clone(), value.clone()));
    }
    for (name, value) in headers {
        // curl removes a header that is given without a value.
        words.push(format!(
            "-H {}",
            text_word(&value.map_or_else(|| format!("{name}:"), |text| format!("{name}: {text}")))
        ));
    }
    words.push(format!(
        "--data-binary {}",
        raw.body
            .as_ref()
            .map_or_else(|| body.to_owned(), |text| text_word(text))
    ));
    words.push(format!(
        "\"$endpoint\"{}",
        text_word(raw.path.as_deref().unwrap_or("/"))
    ));
    words.join(" ")
}

/// A number of seconds as one shell word: a literal or a variable.
fn quantity_word(quantity: &Quantity) -> String {
    match quantity {
        Quantity::Number(number) => number.to_string(),
        Quantity::Binding(text) => text_word(text),
    }
}

/// An optional number of seconds as one shell word.
fn seconds_word(quantity: Option<&Quantity>, default_s: f64) -> String {
    quantity.map_or_else(|| default_s.to_string(), quantity_word)
}

/// `CreateBackup` as the AWS CLI spells it: `create-backup`.
fn kebab_case(operation: &str) -> String {
    let mut name = String::new();
    for (index, letter) in operation.chars().enumerate() {
        if letter.is_ascii_uppercase() && index > 0 {
            name.push('-');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
