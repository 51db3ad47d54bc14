//! The expression that sends the request of a step by boto3.

use serde_json::Value;

use super::snake_case;
use super::steps::Writer;
use super::values::{joined, quoted};
use crate::json::Json;
use crate::step::{self, Action, Step};

impl Writer<'_> {
    pub(super) fn client(&self, step: &Step) -> String {
        let caller = step.caller();
        caller.map_or("ddb".to_owned(), |it| format!("{}_ddb", it.name()))
    }

    /// The call of the helper `definition` that gives these fields of CreateTable.
    fn definition(&self, fields: &Value) -> Option<String> {
        // For a single table, the plain request is shorter than the helper.
        self.sequence.definitions().nth(1)?;
        let mut others = fields.clone();
        let (name, schema) = (others.unset("TableName")?, others.unset("KeySchema")?);
        others
            .unset("BillingMode")
            .filter(|it| it == "PAY_PER_REQUEST")?;
        let roles = Vec::from_iter(schema.list("").iter().map(|it| it.text("KeyType")));
        matches!(roles[..], [Some("HASH")] | [Some("HASH"), Some("RANGE")]).then_some(())?;
        let attributes = fields.list("AttributeDefinitions");
        let keys = step::key_names(fields).into_iter().map(|name| {
            let attribute = attributes.iter().find(|it| it.is("AttributeName", name))?;
            Some(format!(
                "{}: {}",
                self.names.text(name),
                self.names.value(attribute.get("AttributeType")?)
            ))
        });
        let keys = keys
            .collect::<Option<Vec<_>>>()
            .filter(|it| it.first() != it.get(1))?;
        if attributes.len() == keys.len() {
            others.unset("AttributeDefinitions");
        }
        let arguments = [self.names.value(&name), format!("{{{}}}", joined(keys))];
        Some(format!(
            "definition({})",
            joined(arguments.into_iter().chain(self.keywords(&others)))
        ))
    }

    /// The fields of a request as keyword arguments, with what it addresses first.
    fn keywords(&self, input: &Value) -> Vec<String> {
        let mut fields = Vec::from_iter(input.fields(""));
        fields.sort_by_key(|(name, _)| {
            (
                !name.ends_with("TableName") && !name.ends_with("Arn"),
                *name != "Key",
                name.starts_with("Expression"),
            )
        });
        let value = |name: &str, value| {
            self.definition(value)
                .filter(|_| name == "TableCreationParameters")
                .unwrap_or_else(|| self.names.value(value))
        };
        let arguments = fields.into_iter().map(|(name, it)| {
            let is_identifier = name.starts_with(|it: char| it.is_ascii_uppercase())
                && name.chars().all(|it| it.is_ascii_alphanumeric())
                && !["None", "True", "False"].contains(&name.as_str());
            match is_identifier {
                true => format!("{name}={}", value(name, it)),
                false => format!("**{{{}: {}}}", self.names.text(name), value(name, it)),
            }
        });
        arguments.collect()
    }

    /// The function that sends a step's request by boto3, and its arguments.
    pub(super) fn invocation(&self, step: &Step) -> (String, Vec<String>) {
        super::faults::with_fault(step, self.plain_invocation(step))
    }

    fn plain_invocation(&self, step: &Step) -> (String, Vec<String>) {
        let Some((operation, input)) = step.request() else {
            unreachable!("{} is no request", step.label());
        };
        let client = self.client(step);
        let method = match super::shapes::is_known(step) {
            true => format!("{client}.{}", snake_case(operation)),
            false => format!("sender({client}, {})", quoted(operation)),
        };
        match self
            .definition(input)
            .filter(|_| operation == "CreateTable")
        {
            Some(definition) => (method, vec![format!("**{definition}")]),
            None if let Action::Pages(pages) = &step.action => {
                let mut arguments = vec![method];
                if pages.collect != "/Items" {
                    let fields = [&pages.collect, &pages.cursor, &pages.as_input];
                    arguments.extend(fields.map(|it| quoted(it.trim_start_matches('/'))));
                }
                (
                    "all_pages".to_owned(),
                    [arguments, self.keywords(input)].concat(),
                )
            }
            None if self.is_repeated_batch(step) => (
                "write_batch".to_owned(),
                vec![client, self.names.value(input.at("RequestItems"))],
            ),
            None if step.marks.timing.has_short_period => (
                "export_period".to_owned(),
                [vec![client], self.keywords(input)].concat(),
            ),
            None if operation == "ImportTable" && self.makes_token(step) => {
                let mut input = input.clone();
                input.unset("ClientToken");
                (method, self.keywords(&input))
            }
            None => (method, self.keywords(input)),
        }
    }

    /// Whether the token that boto3 makes up is as good as the step's.
    fn makes_token(&self, step: &Step) -> bool {
        let mut steps = self.sequence.iter();
        let is_about_tokens =
            steps.any(|it| it.wants_error() || it.expects_text(|it| it == "ClientToken"));
        let tokens = self
            .sequence
            .iter()
            .filter(|it| it.input().has("ClientToken"));
        tokens.count() == 1
            && !is_about_tokens
            && step.fault().is_none()
            && super::shapes::is_known(step)
    }

    pub(super) fn is_repeated_batch(&self, step: &Step) -> bool {
        step.calls("BatchWriteItem")
            && step.polls()
            && step.bound().next().is_none()
            && !step.wants_error()
            && !self.is_check
    }

    pub(super) fn request(&self, step: &Step) -> String {
        let (function, arguments) = self.invocation(step);
        format!("{function}({})", joined(arguments))
    }
}
