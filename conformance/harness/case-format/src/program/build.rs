//! Short constructors for steps, for code that generates or shrinks programs.

use lookback_client::Operation;
use serde_json::{Value, json};

use super::{Action, Call};
use crate::case::{Expectation, LetStep, OneOrMany, PagesStep, Quantity, TableStep, WaitStep};

/// The fields `collect`, `cursor` and `as_input` of a Query or a Scan.
pub const PAGES_OF_ITEMS: [&str; 3] = ["/Items", "/LastEvaluatedKey", "ExclusiveStartKey"];

pub fn body(pattern: Value) -> Expectation {
    Expectation { body: Some(pattern), ..Expectation::default() }
}

pub fn status(status: u16) -> Expectation {
    Expectation { status: Some(Quantity::Number(status.into())), ..Expectation::default() }
}

pub fn error(names: OneOrMany) -> Expectation {
    Expectation { error: Some(names), ..Expectation::default() }
}

pub fn absent(pointer: &str) -> Expectation {
    Expectation { absent: vec![pointer.to_owned()], ..Expectation::default() }
}

impl Call {
    /// A call that has to succeed.
    pub fn new(operation: Operation, input: Value) -> Self {
        let mut call = Self::default();
        call.plain.call = operation;
        call.plain.input = input;
        call
    }

    pub fn expect(mut self, expectation: Expectation) -> Self {
        self.plain.expect = Some(expectation);
        self
    }

    /// Repeats it until the expectation holds.
    pub fn until(mut self, expectation: Expectation, within_s: i64) -> Self {
        self.plain.until = Some(expectation);
        self.plain.within_s = Some(Quantity::Number(within_s as f64));
        self
    }

    /// Repeats it while it is rejected with one of the `errors`.
    pub fn retried(mut self, errors: &[&str], within_s: i64) -> Self {
        let names = errors.iter().copied().map(str::to_owned).collect();
        self.plain.always = Some(error(OneOrMany::Many(names)));
        self.until(status(200), within_s)
    }

    /// Repeats a batch while it leaves writes unprocessed (ITEM-016).
    pub fn until_processed(mut self) -> Self {
        let any = json!({ "$all": [{ "$type": "object" }, { "$not": { "$exactly": {} } }] });
        self.plain.until = Some(body(json!({ "$not": { "UnprocessedItems": any } })));
        self.plain.always = Some(status(200));
        self.or_unsupported("a batch may leave writes unprocessed")
    }

    /// A service that does not meet the expectation lacks the feature, for this reason.
    pub fn or_unsupported(mut self, reason: &str) -> Self {
        self.plain.else_unspecified = Some(reason.to_owned());
        self
    }

    /// Any response will do.
    pub fn observed(mut self) -> Self {
        self.plain.observe = true;
        self
    }

    pub fn bind(mut self, name: impl Into<String>, pointer: &str) -> Self {
        self.plain.bind.insert(name.into(), pointer.to_owned());
        self
    }
}

fn wait_of(wait_s: Quantity) -> Action {
    let (why, note) = (None, None);
    Action::Wait(WaitStep { wait_s, why, note })
}

pub fn wait(seconds: f64) -> Action {
    wait_of(Quantity::Number(seconds))
}

/// Waits until the present is restorable.
pub fn wait_for_lag() -> Action {
    wait_of(Quantity::Binding("lag".to_owned()))
}

pub fn define(name: impl Into<String>, value: Value) -> Action {
    let values = [(name.into(), value)].into();
    Action::Let(LetStep { values, note: None })
}

/// Waits until a table has a status.
pub fn table(name: &str, becomes: &str, within_s: i64) -> Action {
    Action::Table(TableStep {
        table: name.to_owned(),
        becomes: becomes.to_owned(),
        within_s: Some(Quantity::Number(within_s as f64)),
        note: None,
    })
}

/// Follows a listing to its end, and matches all its entries with a pattern.
pub fn pages(operation: Operation, input: Value, paging: [&str; 3], pattern: Option<Value>) -> Action {
    let [collect, cursor, as_input] = paging.map(str::to_owned);
    Action::Pages(PagesStep {
        pages: operation,
        input,
        collect,
        cursor,
        as_input,
        expect: pattern.map(body),
        ..PagesStep::default()
    })
}
