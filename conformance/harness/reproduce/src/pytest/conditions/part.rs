//! Builds the Python expressions by which the assertions of a generated test reach a part of a response, which may be
//! absent. The module `conditions` combines them into boolean expressions, the *conditions*.
//!
//! For the field `TableStatus` of `Table`, the value is `response["Table"].get("TableStatus")`. If the condition must
//! not raise an exception, it is `response.get("Table", {}).get("TableStatus")`.

use lookback_sequence::step::Step;

/// What a condition does if a field on the way to its part is absent.
#[derive(Clone, Copy, PartialEq)]
pub enum IfAbsent {
    /// It may raise an exception, which fails the test as the assertion would.
    Raises,
    /// It evaluates to false without raising, because the test must continue, for example to skip or to try an
    /// alternative.
    IsFalse,
}

impl IfAbsent {
    /// The mode for the conditions of `step`. A step has an [excuse](Step::excuse) if it expects something that
    /// DynamoDB does not promise. When the conditions of such a step are false, the test is skipped instead of failed,
    /// so they must not raise.
    pub fn in_step(step: &Step) -> Self {
        match step.excuse() {
            Some(_) => Self::IsFalse,
            None => Self::Raises,
        }
    }
}

/// A part of a response.
#[derive(Clone)]
pub struct ResponsePart {
    /// The expression for it, such as `response.get("Table")`. That gives `None` if the part is absent.
    pub value: String,
    /// The expression from which its own parts are read, such as `response["Table"]`.
    pub container: String,
    /// The condition that the field is present, such as `"Table" in response`. `None` if the part is not a field of an
    /// object.
    pub presence: Option<String>,
    pub absence: IfAbsent,
    /// How many lists enclose the part. Nested comprehensions over those lists need different variable names.
    pub depth: usize,
}

impl ResponsePart {
    /// The whole value of the Python expression `name`.
    pub fn named(name: &str, absence: IfAbsent) -> Self {
        Self { value: name.to_owned(), container: name.to_owned(), presence: None, absence, depth: 0 }
    }

    /// The same part for a condition that must not raise an exception.
    pub fn non_raising(&self) -> Self {
        Self { container: self.value_or("{}"), absence: IfAbsent::IsFalse, ..self.clone() }
    }

    /// The expression for the value, which gives `default` if the field is absent. A part that is not a field gets no
    /// default.
    pub fn value_or(&self, default: &str) -> String {
        // The value of a field is a call `x.get(name)`, so the default goes before its closing parenthesis.
        let is_field = self.presence.is_some();
        if is_field && let Some(open_call) = self.value.strip_suffix(')') {
            return format!("{open_call}, {default})");
        }
        self.value.clone()
    }

    /// A field of this object. `name` is the Python expression for the name of the field.
    pub fn field(&self, name: &str) -> Self {
        let container = &self.container;
        let field = Self {
            value: format!("{container}.get({name})"),
            container: format!("{container}[{name}]"),
            presence: Some(format!("{name} in {container}")),
            ..self.clone()
        };
        match self.absence {
            IfAbsent::Raises => field,
            IfAbsent::IsFalse => field.non_raising(),
        }
    }

    /// An element of this list, for which `expression` stands.
    pub fn element(&self, expression: &str) -> Self {
        Self { depth: self.depth + 1, ..Self::named(expression, self.absence) }
    }

    /// The element of this list at `index`. Its expression raises an exception if there is no such element, even with
    /// [`IfAbsent::IsFalse`].
    pub fn element_at(&self, index: usize) -> Self {
        self.element(&format!("{}[{index}]", self.container))
    }
}
