//! Builds the Python expression that sends a step's request through boto3, for `calls`, `faults` and `steps`.

use lookback_client::Operation::{BatchWriteItem, CreateTable, ImportTable};
use lookback_sequence::json::Json;
use lookback_sequence::step::{self, Action, Step};
use serde_json::Value;

use super::values::{joined, quoted};
use super::writer::TestWriter;
use super::{faults, shapes, snake_case};

/// A call of a Python function.
pub struct Invocation {
    pub function: String,
    pub arguments: Vec<String>,
}

impl Invocation {
    pub fn new(function: &str, arguments: impl IntoIterator<Item = String>) -> Self {
        Self { function: function.to_owned(), arguments: arguments.into_iter().collect() }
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
        // The keywords of boto3 are the only arguments that start with a capital.
        let is_keyword = |it: &String| it.starts_with("**") || it.starts_with(char::is_uppercase);
        if self.arguments.iter().all(is_keyword) {
            return self.through("response_of", &[]).text();
        }
        format!("response_of(lambda: {})", self.text())
    }
}

/// The groups of keyword arguments, in the order in which a person would write them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ArgumentOrder {
    Resource,
    Key,
    Other,
    /// The names and values that expressions refer to.
    Placeholders,
}

impl ArgumentOrder {
    fn of(field: &str) -> Self {
        if field.ends_with("TableName") || field.ends_with("Arn") {
            Self::Resource
        } else if field == "Key" {
            Self::Key
        } else if field.starts_with("Expression") {
            Self::Placeholders
        } else {
            Self::Other
        }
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
    let has_valid_roles = matches!(roles[..], [Some("HASH")] | [Some("HASH"), Some("RANGE")]);
    let (partition_key, sort_key) = (names.first(), names.get(1));
    has_valid_roles && partition_key != sort_key
}

/// Whether a step is a batch that the helper `write_batch` repeats until all its writes are processed.
pub(super) fn is_repeated_batch(step: &Step) -> bool {
    // The helper hides the responses, so it does not suit a step that needs one, or at which the test is meant to
    // fail.
    let needs_response = step.binds() || step.wants_error() || step.marks.is_check;
    step.calls(BatchWriteItem) && step.polls() && !needs_response
}

impl TestWriter<'_> {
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

    /// The call that sends a step's request, and injects the step's *fault* if it has one, such as a lost response.
    pub(super) fn invocation(&self, step: &Step) -> Invocation {
        faults::with_fault(step, self.invocation_without_fault(step))
    }

    /// The call that sends a step's request, without its fault: a method of boto3, or a function of `helpers.py` around
    /// one.
    fn invocation_without_fault(&self, step: &Step) -> Invocation {
        let Some((operation, input)) = step.request() else {
            unreachable!("{} is no request", step.label());
        };
        let client = self.client(step);
        let method = if shapes::is_known(step) {
            format!("{client}.{}", snake_case(operation.name()))
        } else {
            // boto3 would refuse the request. This helper returns a function that sends it unchecked.
            format!("sender({client}, {})", quoted(operation.name()))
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
        if is_repeated_batch(step) {
            let writes = self.boto3().value(input.at("RequestItems"));
            return Invocation::new("write_batch", [client, writes]);
        }
        if step.marks.timing.has_short_period {
            // By default, a test shortens its waits on an emulator. The period of this incremental export is then below
            // DynamoDB's minimum of 15 minutes. If the service rejects it for that, the helper skips the test.
            let mut arguments = vec![client];
            arguments.extend(self.keywords(input));
            return Invocation::new("export_period", arguments);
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
        // The token may matter to the test if any step expects an error, or expects the token in a response.
        let is_about_tokens = self.sequence.any(|it| it.wants_error() || it.expects("ClientToken"));
        let token_count = self.sequence.select(|it| it.input().has("ClientToken")).count();
        // A request that is sent again, by another step or by a fault, has to carry the same token.
        let is_sent_once = token_count == 1 && step.fault().is_none();
        is_sent_once && !is_about_tokens && shapes::is_known(step)
    }

    /// The fields of a request as keyword arguments, in the order of [`ArgumentOrder`].
    fn keywords(&self, input: &Value) -> Vec<String> {
        let mut fields = Vec::from_iter(input.fields(""));
        fields.sort_by_key(|(name, _)| ArgumentOrder::of(name));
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

    /// The call of the Python helper `definition` that gives these fields of CreateTable, such as
    /// `definition(table, {"pk": "S"})`. `None` if the helper cannot express them, or would not be shorter.
    fn definition(&self, table: &Value) -> Option<String> {
        // For a single table, the plain request is shorter than the helper.
        let has_several_tables = self.sequence.definitions().count() > 1;
        if !has_several_tables {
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
        // The helper defines only the table's keys. If an index has others, the whole list is passed, and overrides the
        // helper's.
        if attributes.len() == keys.len() {
            others.unset("AttributeDefinitions");
        }
        let mut arguments = vec![python.value(&name), format!("{{{}}}", joined(keys))];
        arguments.extend(self.keywords(&others));
        Some(Invocation::new("definition", arguments).text())
    }
}
