//! Validates the rules of the case format that its types cannot express.

use std::collections::BTreeMap;

use serde_json::json;

use super::walk::Problem;
use super::{CallStep, Case, Expectation, Quantity, Raw, TableSpec, generated, names, operations};
use crate::bind::compute;
use crate::pattern;
use crate::program::{Action, Call, Each, Program};

/// All problems of a case, roughly in file order.
pub fn problems(case: &Case) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut root = Checker { pointer: String::new(), problems: &mut problems };
    if case.title.trim().is_empty() {
        root.at("title").report("the title is empty", "say the behaviour in one sentence");
    }
    if case.steps.is_empty() {
        root.at("steps").report("this case does nothing", "add at least one step");
    }
    for (name, spec) in &case.tables {
        root.at("tables").at(name).table(spec);
    }
    root.at("steps").steps(&case.steps);
    problems.extend(names::unbound(&case.source()));
    problems.extend(super::size::check(&case.source()).err());
    problems
}

impl Program {
    /// The problems that would keep this program from being loaded again, if it was saved as a case file.
    pub fn problems(&self) -> Vec<Problem> {
        // The JSON of all steps of a long program would take more memory than the program.
        let resources = json!({ "tables": self.tables, "buckets": self.buckets });
        let mut problems = names::unbound_with_steps(&resources, self.steps.iter().map(Action::file));
        let mut steps = Checker { pointer: "/steps".to_owned(), problems: &mut problems };
        steps.steps(&self.steps);
        let has_unfit_fault = |call: &Call| call.fault.is_some_and(|it| !it.fits(call));
        if self.calls().any(has_unfit_fault) {
            steps.report("a fault does not fit its call", "remove it");
        }
        problems
    }
}

/// Checks the value at one JSON pointer into the case file.
struct Checker<'p> {
    pointer: String,
    problems: &'p mut Vec<Problem>,
}

impl Checker<'_> {
    fn at(&mut self, field: impl std::fmt::Display) -> Checker<'_> {
        Checker { pointer: format!("{}/{field}", self.pointer), problems: self.problems }
    }

    fn report(&mut self, message: &str, help: &str) {
        self.problems.push(Problem::new(&self.pointer, message, help));
    }

    /// Reports the error of a check that returns a pointer into the value.
    fn nested(&mut self, result: Result<(), (String, String)>, help: &str) {
        if let Err((below, message)) = result {
            let pointer = format!("{}{below}", self.pointer);
            self.problems.push(Problem::new(pointer, message, help));
        }
    }

    fn table(&mut self, spec: &TableSpec) {
        let is_valid = |(name, kind): (&str, &str)| !name.is_empty() && matches!(kind, "S" | "N" | "B");
        for (field, key) in [("hash", Some(&spec.hash)), ("range", spec.range.as_ref())] {
            if key.is_some_and(|it| !it.rsplit_once(':').is_some_and(is_valid)) {
                self.at(field).report("this is not a key", "write attribute:type, such as pk:S");
            }
        }
    }

    fn steps(&mut self, steps: &[Action]) {
        for (index, step) in steps.iter().enumerate() {
            self.at(index).step(step);
        }
    }

    fn step(&mut self, step: &Action) {
        self.problems.extend(generated::check_data_use(&self.pointer, step).err());
        match step {
            Action::Call(step) => self.call(step),
            Action::Wait(step) if !step.is_for_lag() => self.duration("wait_s", Some(&step.wait_s)),
            Action::Table(step) => self.duration("within_s", step.within_s.as_ref()),
            Action::Items(step) => {
                self.duration("within_s", step.within_s.as_ref());
                if step.are.is_some() == (step.contain.is_some() || step.lack.is_some()) {
                    let message = "an `items` step compares with `are`, or with `contain` and `lack`";
                    self.report(message, "give one or the other");
                }
            }
            Action::Pages(step) => {
                self.at("pages").operation(step.pages.name());
                self.at("expect").expectation(step.expect.as_ref());
                self.at("bind").pointers(step.bind.values());
                self.at("collect").pointers([&step.collect]);
                self.at("cursor").pointers([&step.cursor]);
            }
            Action::Put(step) if step.lines.is_some() == step.text.is_some() => self.report(
                "a `put` step puts `lines` or `text`",
                "give one or the other; \"text\": \"\" puts an empty object",
            ),
            Action::Objects(step) => self.s3_read(step.expect.as_ref(), &step.bind),
            Action::Object(step) => self.s3_read(step.expect.as_ref(), &step.bind),
            Action::Export(step) => {
                self.s3_read(step.expect.as_ref(), &step.bind);
                self.duration("within_s", step.within_s.as_ref());
                for (name, list) in step.lists() {
                    if !list.is_array() && !list.as_str().is_some_and(|it| it.starts_with("${")) {
                        self.at(name).report("this is not a list", "give a list, or the name of one");
                    }
                }
            }
            Action::Let(step) => {
                let help = "the functions are $add, $number, $replace, $last, $first, $apply and $compose";
                for (name, value) in &step.values {
                    self.at("let").at(name).nested(compute::check(value), help);
                }
            }
            Action::Each(step) => self.each(step),
            Action::Round(_) | Action::Restart(_) | Action::Wait(_) | Action::Put(_) => {}
        }
    }

    fn operation(&mut self, name: &str) {
        if !operations::is_known(name) {
            let nearest = operations::nearest(name);
            let help = format!("did you mean {nearest}? To send a wrong name on purpose use raw.target");
            self.report(&format!("there is no operation {name}"), &help);
        }
    }

    fn call(&mut self, step: &CallStep) {
        if ![generated::WRITE, generated::RATES, generated::BURST].contains(&step.call) {
            self.at("call").operation(step.call.name());
        }
        self.at("expect").expectation(step.expect.as_ref());
        self.at("until").expectation(step.until.as_ref());
        self.at("always").expectation(step.always.as_ref());
        self.at("bind").pointers(step.bind.values());
        self.duration("within_s", step.within_s.as_ref());
        self.duration("every_s", step.every_s.as_ref());
        if let Some(raw) = &step.raw {
            self.at("raw").raw_request(raw);
        }
        if step.until.is_some() && step.expect.is_some() {
            self.at("expect")
                .report("`expect` and `until` exclude each other", "keep only `until`: it also checks the answer");
        }
        for (field, is_present) in [
            ("always", step.always.is_some()),
            ("within_s", step.within_s.is_some()),
            ("every_s", step.every_s.is_some()),
        ] {
            if is_present && step.until.is_none() {
                self.at(field).report("this has no meaning without `until`", "add `until`, or leave this out");
            }
        }
        if step.observe && (step.expect.is_some() || step.until.is_some()) {
            self.at("observe")
                .report("`observe` records the answer without checking it", "leave out `observe` or the expectation");
        }
    }

    fn raw_request(&mut self, raw: &Raw) {
        for name in raw.headers.keys() {
            if name.is_empty() || name.bytes().any(|it| !it.is_ascii_graphic() || it == b':') {
                self.at("headers").at(name).report("this is not a header name", "use letters, digits, `-`");
            }
        }
        if raw.path.as_ref().is_some_and(|path| !path.starts_with('/')) {
            self.at("path").report("a path starts with /", "add the slash");
        }
    }

    /// Validates `expect` and `bind` of a step that reads from S3.
    fn s3_read(&mut self, expectation: Option<&Expectation>, bind: &BTreeMap<String, String>) {
        self.at("expect").expectation(expectation);
        self.at("bind").pointers(bind.values());
        if expectation.is_some_and(|it| it.looks_at_http() || it.wants_error()) {
            self.at("expect").report(
                "what is read from a bucket has no status, error or headers",
                "expect a `body`, and `absent` pointers",
            );
        }
    }

    fn each(&mut self, step: &Each) {
        if step.rounds() == 0 {
            self.at("each").report("`each` has no values", "list at least one value");
        }
        for (name, values) in &step.each {
            if values.len() == step.rounds() {
                continue;
            }
            self.at("each").at(name).report(
                "the lists of one `each` have different lengths",
                "the lists advance together: give each list the same number of values",
            );
        }
        let mut body = self.at("do");
        if step.steps.is_empty() {
            body.report("`each` does nothing", "add at least one step to `do`");
        }
        body.steps(&step.steps);
    }

    fn duration(&mut self, field: &str, quantity: Option<&Quantity>) {
        let is_invalid = |it: &Quantity| match it {
            Quantity::Number(number) => !number.is_finite() || *number < 0.0,
            Quantity::Binding(text) => !text.starts_with("${"),
        };
        if quantity.is_some_and(is_invalid) {
            self.at(field).report("this is not a time", "give seconds, 0 or more");
        }
    }

    fn pointers<'a>(&mut self, list: impl IntoIterator<Item = &'a String>) {
        for pointer in list {
            if !pointer.is_empty() && !pointer.starts_with('/') {
                let help = "a pointer starts with /, as in /BackupDetails/BackupArn";
                self.report(&format!("{pointer} is not a JSON pointer"), help);
            }
        }
    }

    fn expectation(&mut self, expectation: Option<&Expectation>) {
        let Some(expected) = expectation else { return };
        self.at("absent").pointers(&expected.absent);
        // A quoted "400" would be parsed as a `${name}` variable reference, and the status would not be checked.
        if matches!(&expected.status, Some(Quantity::Binding(text)) if !text.starts_with("${")) {
            self.at("status").report("this is not an HTTP status", "write a number without quotes");
        }
        let help = "the operators are in docs/cases.md under `Expectations`";
        if let Some(body) = &expected.body {
            self.at("body").nested(pattern::check(body), help);
        }
        for (name, pattern) in &expected.headers {
            let mut header = self.at(format!("headers/{name}"));
            header.nested(pattern::check(pattern), help);
            if name.bytes().any(|byte| byte.is_ascii_uppercase()) {
                header.report("header names are in lower case", "write the name in lower case");
            }
        }
        let texts = expected.message.iter().flat_map(|message| message.texts());
        for message in texts.filter_map(|text| pattern::check_regex(text).err()) {
            self.at("message").report(&message, "escape what is meant literally with \\\\");
        }
        for (index, variant) in expected.any_of.iter().enumerate() {
            self.at("any_of").at(index).expectation(Some(variant));
        }
    }
}
