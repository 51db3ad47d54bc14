//! The policy of a vault or a bucket (rules 46 and 65 of `corpus/aws-backup.md`).
//!
//! Conditions are not evaluated, and a call has an account but no user. Wherever that leaves the result open, the request is
//! favoured, so that no correct program is blocked.

use serde_json::Value;
use wildmatch::WildMatch;

#[derive(Clone, Debug)]
pub struct AccessPolicy {
    pub(crate) text: String,
    statements: Vec<Value>,
}

/// What a policy is asked about.
#[derive(Clone, Copy, Debug)]
pub struct Access<'a> {
    pub account: &'a str,
    /// The ARN of the acting role, which only a job has.
    pub role: Option<&'a str>,
    pub action: &'a str,
    /// The ARNs by any of which a statement may name the resource.
    pub resources: &'a [&'a str],
}

/// A policy may give one value in place of a list.
fn listed(value: Option<&Value>) -> &[Value] {
    match value {
        Some(Value::Array(values)) => values,
        Some(value) => std::slice::from_ref(value),
        None => &[],
    }
}

/// The texts of an element such as `Action`, and whether they are those of its negation, `NotAction`.
fn element<'a>(statement: &'a Value, name: &str) -> (Vec<&'a str>, bool) {
    let negated = statement.get(format!("Not{name}"));
    let value = negated.or(statement.get(name));
    let values = listed(value.map(|it| it.get("AWS").unwrap_or(it)));
    (
        values.iter().filter_map(Value::as_str).collect(),
        negated.is_some(),
    )
}

/// Whether a text fits a pattern in which `*` stands for anything, and `?` for one character.
pub(crate) fn fits(pattern: &str, text: &str) -> bool {
    WildMatch::new(pattern).matches(text)
}

fn has_effect(statement: &Value, effect: &str) -> bool {
    statement.get("Effect").is_some_and(|it| it == effect)
}

/// Whether it has a condition, or a variable in a resource.
fn is_conditional(statement: &Value) -> bool {
    let condition = statement.get("Condition").and_then(Value::as_object);
    let (resources, _) = element(statement, "Resource");
    condition.is_some_and(|it| !it.is_empty()) || resources.iter().any(|it| it.contains("${"))
}

fn is_user_or_role(principal: &str) -> bool {
    principal.starts_with("arn:") && !principal.ends_with(":root")
}

impl Access<'_> {
    /// `in_doubt` is the result where the request does not tell enough.
    fn falls_under(&self, statement: &Value, in_doubt: bool) -> bool {
        let (principals, spares_principals) = element(statement, "Principal");
        let is_caller = |it: &str| match it.split(':').nth(4).unwrap_or(it) == self.account {
            true if is_user_or_role(it) => self
                .role
                .map_or(in_doubt != spares_principals, |role| role == it),
            is_of_account => is_of_account || it == "*",
        };
        let (actions, spares_actions) = element(statement, "Action");
        let is_action =
            |it: &str| fits(&it.to_ascii_lowercase(), &self.action.to_ascii_lowercase());
        let (resources, spares_resources) = element(statement, "Resource");
        let is_resource = |it: &str| self.resources.iter().any(|arn| fits(it, arn));
        (in_doubt || !is_conditional(statement))
            && principals.into_iter().any(is_caller) != spares_principals
            && actions.into_iter().any(is_action) != spares_actions
            && (resources.is_empty() || resources.into_iter().any(is_resource) != spares_resources)
    }
}

impl AccessPolicy {
    /// `None` unless the text has statements, each with an effect.
    pub fn parse(text: &str) -> Option<Self> {
        let document: Value = serde_json::from_str(text).ok()?;
        let statements = listed(document.get("Statement"));
        let is_valid = |it| has_effect(it, "Allow") || has_effect(it, "Deny");
        (!statements.is_empty() && statements.iter().all(is_valid)).then(|| Self {
            text: text.to_owned(),
            statements: statements.to_vec(),
        })
    }

    /// Whether a statement certainly denies the access.
    pub fn denies(&self, access: &Access<'_>) -> bool {
        self.statements
            .iter()
            .any(|it| has_effect(it, "Deny") && access.falls_under(it, false))
    }

    /// Whether a statement may allow the access. A denial overrides that.
    pub fn allows(&self, access: &Access<'_>) -> bool {
        self.statements
            .iter()
            .any(|it| has_effect(it, "Allow") && access.falls_under(it, true))
    }

    /// Why AWS may deny more than [`Self::denies`] does.
    pub fn unenforced(&self) -> Option<&'static str> {
        let denies_some = |it: &Value| {
            let (principals, is_negated) = element(it, "Principal");
            has_effect(it, "Deny")
                && (is_negated
                    || principals.is_empty()
                    || principals.into_iter().any(is_user_or_role))
        };
        if self.statements.iter().any(is_conditional) {
            return Some("conditions are not evaluated, and never stop a request");
        }
        if self.statements.iter().any(denies_some) {
            return Some(
                "API calls are told apart only by their accounts; only a copy job of AWS Backup is checked by its role",
            );
        }
        let lacks_resource = |it| element(it, "Resource").0.is_empty();
        let reason = "a statement without Resource applies to everything here, but AWS may reject or ignore it";
        self.statements.iter().any(lacks_resource).then_some(reason)
    }
}
