//! Short ways to write the runner's steps. Only the bodies of requests, and the patterns for responses, are JSON.

use std::collections::BTreeMap;

use lookback_cases::case::{
    CallStep, Expectation, ExportStep, ItemsStep, LetStep, OneOrMany, PagesStep, Quantity, Step,
    WaitStep,
};
use serde_json::Value;

use crate::history::Expected;

/// The bucket of [`Program::has_bucket`](crate::Program::has_bucket).
pub(super) const BUCKET: &str = "${files}";

pub(super) fn full_name(name: &str) -> String {
    format!("${{case}}-{name}")
}

pub(super) fn variable(kind: &str, number: usize) -> String {
    format!("${{{kind}{number}}}")
}

/// Merges two JSON objects, and drops the fields that are null.
pub(super) fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
        fields.retain(|_, value| !value.is_null());
    }
    object
}

/// A call that has to succeed. The fields of `input` that are null are not sent.
pub(super) fn call(operation: &str, input: Value) -> CallStep {
    CallStep {
        call: operation.to_owned(),
        input: merged(Value::Object(Default::default()), input),
        expect: None,
        bind: BTreeMap::new(),
        caller: None,
        raw: None,
        until: None,
        within_s: None,
        every_s: None,
        always: None,
        observe: false,
        else_unspecified: None,
        not_promised: None,
        note: None,
    }
}

pub(super) fn seconds(seconds: i64) -> Quantity {
    Quantity::Number(seconds as f64)
}

pub(super) fn body(pattern: Value) -> Expectation {
    Expectation {
        body: Some(pattern),
        ..Expectation::default()
    }
}

pub(super) fn status(status: u16) -> Expectation {
    Expectation {
        status: Some(Quantity::Number(status.into())),
        ..Expectation::default()
    }
}

pub(super) fn error(names: OneOrMany) -> Expectation {
    Expectation {
        error: Some(names),
        ..Expectation::default()
    }
}

/// The binding of one [`variable`].
pub(super) fn binding(kind: &str, number: usize, pointer: &str) -> BTreeMap<String, String> {
    [(format!("{kind}{number}"), pointer.to_owned())].into()
}

/// What is demanded of a call, and kept of its response.
pub(super) trait Checks: Sized {
    fn expect(self, expectation: Expectation) -> Self;
    /// Repeats it until the expectation holds.
    fn until(self, expectation: Expectation, within_s: i64) -> Self;
    /// Repeats it while it is rejected with one of the `errors`.
    fn retried(self, errors: &[&str], within_s: i64) -> Self;
    /// A service that does not meet the expectation lacks the feature, for this reason.
    fn or_unsupported(self, reason: &str) -> Self;
    /// Any response will do.
    fn observed(self) -> Self;
    fn bind(self, kind: &str, number: usize, pointer: &str) -> Self;
}

impl Checks for CallStep {
    fn expect(mut self, expectation: Expectation) -> Self {
        self.expect = Some(expectation);
        self
    }

    fn until(mut self, expectation: Expectation, within_s: i64) -> Self {
        (self.until, self.within_s) = (Some(expectation), Some(seconds(within_s)));
        self
    }

    fn retried(mut self, errors: &[&str], within_s: i64) -> Self {
        let names = errors.iter().copied().map(str::to_owned).collect();
        self.always = Some(error(OneOrMany::Many(names)));
        self.until(status(200), within_s)
    }

    fn or_unsupported(mut self, reason: &str) -> Self {
        self.else_unspecified = Some(reason.to_owned());
        self
    }

    fn observed(mut self) -> Self {
        self.observe = true;
        self
    }

    fn bind(mut self, kind: &str, number: usize, pointer: &str) -> Self {
        self.bind = binding(kind, number, pointer);
        self
    }
}

pub(super) fn wait(wait_s: Quantity) -> Step {
    Step::Wait(WaitStep {
        wait_s,
        why: None,
        note: None,
    })
}

/// Defines one [`variable`].
pub(super) fn define(kind: &str, number: usize, value: Value) -> Step {
    Step::Let(LetStep {
        values: [(format!("{kind}{number}"), value)].into(),
        note: None,
    })
}

/// Follows a listing to its end, and matches all its entries with a pattern.
pub(super) fn pages(
    operation: &str,
    input: Value,
    [collect, cursor, as_input]: [&str; 3],
    pattern: Value,
) -> Step {
    Step::Pages(Box::new(PagesStep {
        pages: operation.to_owned(),
        input,
        collect: collect.to_owned(),
        cursor: cursor.to_owned(),
        as_input: as_input.to_owned(),
        expect: Some(body(pattern)),
        bind: BTreeMap::new(),
        note: None,
    }))
}

pub(super) fn scan(table: &str, index: Option<&str>, expected: Expected) -> Step {
    let [are, contain, lack] = expected.into_lists();
    Step::Items(ItemsStep {
        items: table.to_owned(),
        index: index.map(str::to_owned),
        are,
        contain,
        lack,
        within_s: None,
        note: None,
    })
}

/// Reads the files of an export, and checks only that they are sound.
pub(super) fn files_of(export: usize) -> ExportStep {
    ExportStep {
        export: variable("export", export),
        are: None,
        contain: None,
        lack: None,
        changes: None,
        expect: None,
        bind: BTreeMap::new(),
        within_s: None,
        note: None,
    }
}
