//! The policy of a table, a vault or a bucket (rules 46 and 65 of `corpus/aws-backup.md`).
//!
//! The only condition that is evaluated is `aws:SecureTransport`: every call counts as sent over TLS, as an SDK sends
//! it to AWS. Other conditions are not, and a call has an account but no user. A `Deny` that depends on either is
//! refused when it is set ([`AccessPolicy::check_denials`]), so every stored one is enforced. An `Allow` that does is
//! taken to apply, so that no correct program is blocked.

use serde_json::Value;
use wildmatch::WildMatch;

use crate::arn::partition;
use crate::caller::Caller;

/// The members of a statement, in the order in which DynamoDB returns them.
pub const STATEMENT_MEMBERS: [&str; 9] =
    ["Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition"];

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
    (values.iter().filter_map(Value::as_str).collect(), negated.is_some())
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

/// Whether its condition holds only for a call without TLS. All parts of a condition have to hold, so the others do not
/// matter.
fn is_for_plain_http(statement: &Value) -> bool {
    let tests = ["Bool", "BoolIfExists"].map(|it| statement.get("Condition")?.get(it)?.as_object());
    let is_false = |it: &Value| *it == false || it.as_str().is_some_and(|it| it.eq_ignore_ascii_case("false"));
    tests.into_iter().flatten().flatten().any(|(key, values)| {
        key.eq_ignore_ascii_case("aws:SecureTransport") && listed(Some(values)).iter().all(is_false)
    })
}

fn is_user_or_role(principal: &str) -> bool {
    principal.starts_with("arn:") && !principal.ends_with(":root")
}

/// Whether a principal is everyone, or a whole account.
fn is_account(principal: &str) -> bool {
    let is_number = |it: &str| it.len() == 12 && it.bytes().all(|byte| byte.is_ascii_digit());
    match *Vec::from_iter(principal.split(':')) {
        ["arn", _, "iam", "", account, "root"] => is_number(account),
        _ => principal == "*" || is_number(principal),
    }
}

/// What keeps a statement from being evaluated for every request.
fn obstacle(statement: &Value) -> Option<String> {
    let members = statement.as_object()?;
    if let Some(name) = members.keys().find(|it| !STATEMENT_MEMBERS.contains(&it.as_str())) {
        return Some(format!("has the unknown member {name:?}"));
    }
    let is_empty = |it: &Value| it.as_object().is_some_and(|it| it.is_empty());
    if !members.get("Condition").is_none_or(is_empty) {
        return Some("has a Condition".to_owned());
    }
    if is_conditional(statement) {
        return Some("has a variable in a resource".to_owned());
    }
    if members.contains_key("NotPrincipal") {
        return Some("has a NotPrincipal, which spares single users".to_owned());
    }
    let kinds = members.get("Principal").and_then(Value::as_object);
    if let Some(kind) = kinds.into_iter().flat_map(|it| it.keys()).find(|it| *it != "AWS") {
        return Some(format!("names a principal of the kind {kind:?}"));
    }
    let (actions, spares_actions) = element(statement, "Action");
    let (principals, _) = element(statement, "Principal");
    if actions.is_empty() || principals.is_empty() {
        return Some("lacks an Action or a Principal".to_owned());
    }
    // Only a copy job of AWS Backup is known by its role.
    let is_of_copies = !spares_actions && actions.iter().all(|it| fits_action("backup:Copy*", it));
    let is_known = |it: &str| is_account(it) || (is_of_copies && it.contains(":role/"));
    let single = principals.into_iter().find(|it| !is_known(it))?;
    Some(format!("names the single principal {single:?}"))
}

fn fits_action(pattern: &str, action: &str) -> bool {
    fits(&pattern.to_ascii_lowercase(), &action.to_ascii_lowercase())
}

/// The message with which AWS rejects a call that a policy denies (rule 65).
pub(crate) fn denial_message(caller: &Caller, action: &str, resource: &str) -> String {
    let user = format!("arn:{}:iam::{}:root", partition(&caller.region), caller.account);
    format!(
        "User: {user} is not authorized to perform: {action} on resource: {resource} with an explicit deny in a resource-based policy"
    )
}

impl Access<'_> {
    /// `in_doubt` is the result where the request does not tell enough.
    fn falls_under(&self, statement: &Value, in_doubt: bool) -> bool {
        let (principals, spares_principals) = element(statement, "Principal");
        let is_caller = |it: &str| match it.split(':').nth(4).unwrap_or(it) == self.account {
            true if is_user_or_role(it) => self.role.map_or(in_doubt != spares_principals, |role| role == it),
            is_of_account => is_of_account || it == "*",
        };
        let (actions, spares_actions) = element(statement, "Action");
        let is_action = |it: &str| fits_action(it, self.action);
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
        (!statements.is_empty() && statements.iter().all(is_valid))
            .then(|| Self { text: text.to_owned(), statements: statements.to_vec() })
    }

    /// The statements that may deny a call, each with its number, counted from 1.
    fn denials(&self) -> impl Iterator<Item = (usize, &Value)> {
        (1..).zip(&self.statements).filter(|(_, it)| has_effect(it, "Deny") && !is_for_plain_http(it))
    }

    pub(crate) fn has_denials(&self) -> bool {
        self.denials().next().is_some()
    }

    /// Checks that [`Self::denies`] can enforce every `Deny`.
    ///
    /// # Errors
    /// The message with which to refuse the policy.
    pub fn check_denials(&self) -> Result<(), String> {
        match self.denials().find_map(|(number, it)| Some((number, obstacle(it)?))) {
            Some((number, obstacle)) => Err(format!(
                "Lookback cannot enforce the Deny of statement {number}, because it {obstacle}. Leave the statement out in \
                 tests, or deny \"*\" or a whole account without a condition"
            )),
            None => Ok(()),
        }
    }

    /// The first `Action` of a `Deny` that fits none of these, with the number of its statement.
    pub(crate) fn denied_action_outside(&self, known: &[String]) -> Option<(usize, &str)> {
        self.denials().find_map(|(number, statement)| {
            let mut actions = listed(statement.get("Action")).iter().filter_map(Value::as_str);
            let unknown = actions.find(|it| !known.iter().any(|action| fits_action(it, action)))?;
            Some((number, unknown))
        })
    }

    /// Whether a statement denies the access.
    pub fn denies(&self, access: &Access<'_>) -> bool {
        self.denials().any(|(_, it)| access.falls_under(it, false))
    }

    /// Whether a statement may allow the access. A denial overrides that.
    pub fn allows(&self, access: &Access<'_>) -> bool {
        self.statements.iter().any(|it| has_effect(it, "Allow") && access.falls_under(it, true))
    }

    /// Why AWS may treat the policy differently.
    pub fn unenforced(&self) -> Option<&'static str> {
        if self.statements.iter().any(|it| has_effect(it, "Allow") && is_conditional(it)) {
            return Some("an Allow applies whatever its conditions are");
        }
        let lacks_resource = |it| element(it, "Resource").0.is_empty();
        let reason = "a statement without Resource applies to everything here, but AWS may reject or ignore it";
        self.statements.iter().any(lacks_resource).then_some(reason)
    }
}
