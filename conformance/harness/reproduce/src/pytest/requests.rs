//! Builds the Python expression that sends a step's request through boto3, for `calls`, `faults` and `steps`.

use lookback_protocol::wire::Operation::{BatchWriteItem, CreateTable, ImportTable};
use serde_json::Value;

use super::values::{joined, quoted};
use super::writer::Writer;
use super::{faults, shapes, snake_case};
use crate::json::Json;
use crate::step::{self, Action, Step};

/// A call of a Python function.
pub struct Invocation {
    pub function: String,
    pub arguments: Vec<String>,
}

impl Invocation {
    pub fn new(function: &str, arguments: impl IntoIterator<Item = String>) -> Self {
        Self {
            function: function.to_owned(),
            arguments: arguments.into_iter().collect(),
        }
    }

    fn text(&self) -> String {
        format!("{}({})", self.function, self.arguments.join(", "))
    }

    /// Wraps this call in a helper: `f(args)` becomes `helper(own_arguments, f, args)`.
    pub fn through(self, helper: &str, own_arguments: &[&str]) -> Self {
        let mut arguments = Vec::from_iter(own_arguments.iter().copied().map(str::to_owned));
        arguments.push(self.function);
        arguments.extend(self.arguments);
        Self::new(helper, arguments)
    }

    /// The expression that returns an error as a response, instead of raising it.
    pub fn catching_errors(self) -> String {
        // `response_of` forwards only keyword arguments, so any other call needs a lambda.
        let is_keyword = |it: &String| it.starts_with("**") || it.starts_with(char::is_uppercase);
        if self.arguments.iter().all(is_keyword) {
            return self.through("response_of", &[]).text();
        }
        format!("response_of(lambda: {})", self.text())
    }
}

/// Whether the name of a field can be the keyword of an argument.
fn is_identifier(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_uppercase())
        && name.chars().all(|it| it.is_ascii_alphanumeric())
        && !["None", "True", "False"].contains(&name)
}

/// Whether a table has a partition key, and perhaps a sort key of another name.
fn has_valid_schema(table: &Value) -> bool {
    let roles = Vec::from_iter(table.list("KeySchema").iter().map(|it| it.text("KeyType")));
    let names = step::key_names(table);
    matches!(roles[..], [Some("HASH")] | [Some("HASH"), Some("RANGE")])
        && names.first() != names.get(1)
}

impl Step {
    /// Whether it is a batch that the helper `write_batch` repeats until all its writes are processed.
    pub(super) fn is_repeated_batch(&self) -> bool {
        self.calls(BatchWriteItem)
            && self.polls()
            && !self.binds()
            && !self.wants_error()
            && !self.marks.is_check
    }
}

impl Writer<'_> {
    /// The fixture with the client of a step's caller.
    pub(super) fn client(&self, step: &Step) -> String {
        match step.caller() {
            Some(caller) => format!("{}_ddb", caller.name()),
            None => "ddb".to_owned(),
        }
    }

    /// The expression that sends a step's request, and raises its error.
    pub(super) fn request(&self, step: &Step) -> String {
        self.invocation(step).text()
    }

    /// The call that sends a step's request, with its fault.
    pub(super) fn invocation(&self, step: &Step) -> Invocation {
        faults::with_fault(step, self.plain_invocation(step))
    }

    fn plain_invocation(&self, step: &Step) -> Invocation {
        let Some((operation, input)) = step.request() else {
            unreachable!("{} is no request", step.label());
        };
        let client = self.client(step);
        let method = if shapes::is_known(step) {
            format!("{client}.{}", snake_case(operation))
        } else {
            format!("sender({client}, {})", quoted(operation))
        };
        if step.calls(CreateTable)
            && let Some(definition) = self.definition(input)
        {
            return Invocation::new(&method, [format!("**{definition}")]);
        }
        if let Action::Pages(pages) = &step.action {
            let mut arguments = vec![method];
            // The helper's defaults are for the pages of items.
            if pages.collect != "/Items" {
                let fields = [&pages.collect, &pages.cursor, &pages.as_input];
                arguments.extend(fields.map(|field| quoted(field.trim_start_matches('/'))));
            }
            arguments.extend(self.keywords(input));
            return Invocation::new("all_pages", arguments);
        }
        if step.is_repeated_batch() {
            let writes = self.boto3().value(input.at("RequestItems"));
            return Invocation::new("write_batch", [client, writes]);
        }
        if step.marks.timing.has_short_period {
            return Invocation::new(
                "export_period",
                [client].into_iter().chain(self.keywords(input)),
            );
        }
        if step.calls(ImportTable) && self.may_leave_token_to_boto3(step) {
            let mut input = input.clone();
            input.unset("ClientToken");
            return Invocation::new(&method, self.keywords(&input));
        }
        Invocation::new(&method, self.keywords(input))
    }

    /// Whether the test can omit the step's `ClientToken`, and let boto3 generate one.
    fn may_leave_token_to_boto3(&self, step: &Step) -> bool {
        let is_about_tokens = self
            .sequence
            .any(|it| it.wants_error() || it.expects("ClientToken"));
        let token_count = self
            .sequence
            .select(|it| it.input().has("ClientToken"))
            .count();
        token_count == 1 && !is_about_tokens && step.fault().is_none() && shapes::is_known(step)
    }

    /// The fields of a request as keyword arguments: table names and ARNs first, then the key, and the `Expression*` fields last.
    fn keywords(&self, input: &Value) -> Vec<String> {
        let mut fields = Vec::from_iter(input.fields(""));
        fields.sort_by_key(|(name, _)| {
            let is_address = name.ends_with("TableName") || name.ends_with("Arn");
            (!is_address, *name != "Key", name.starts_with("Expression"))
        });
        let mut arguments = Vec::new();
        for (name, value) in fields {
            let expression = if name == "TableCreationParameters"
                && let Some(definition) = self.definition(value)
            {
                definition
            } else {
                self.boto3().value(value)
            };
            if is_identifier(name) {
                arguments.push(format!("{name}={expression}"));
            } else {
                arguments.push(format!("**{{{}: {expression}}}", self.boto3().text(name)));
            }
        }
        arguments
    }

    /// The call of the helper `definition` that gives these fields of CreateTable. `None` if it cannot, or would not be shorter.
    fn definition(&self, table: &Value) -> Option<String> {
        // For a single table, the plain request is shorter than the helper.
        if self.sequence.definitions().count() < 2 {
            return None;
        }
        if !table.is("BillingMode", "PAY_PER_REQUEST") || !has_valid_schema(table) {
            return None;
        }
        let python = self.boto3();
        let attributes = table.list("AttributeDefinitions");
        let mut keys = Vec::new();
        for name in step::key_names(table) {
            let attribute = attributes.iter().find(|it| it.is("AttributeName", name))?;
            let key_type = python.value(attribute.get("AttributeType")?);
            keys.push(format!("{}: {key_type}", python.text(name)));
        }
        let mut others = table.clone();
        let name = others.unset("TableName")?;
        others.unset("KeySchema");
        others.unset("BillingMode");
        if attributes.len() == keys.len() {
            others.unset("AttributeDefinitions");
        }
        let mut arguments = vec![python.value(&name), format!("{{{}}}", joined(keys))];
        arguments.extend(self.keywords(&others));
        Some(Invocation::new("definition", arguments).text())
    }
}
