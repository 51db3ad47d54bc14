//! The access policy of a vault, as far as it decides whether another account may copy into the vault (rule 46).

use serde_json::Value;

use super::error::Error;

const COPY_ACTION: &str = "backup:copyintobackupvault";

#[derive(Debug)]
pub(super) struct Policy {
    pub text: String,
    statements: Vec<Value>,
}

/// A policy may give one value in place of a list.
fn listed(value: Option<&Value>) -> &[Value] {
    match value {
        Some(Value::Array(values)) => values,
        Some(value) => std::slice::from_ref(value),
        None => &[],
    }
}

/// Whether a text fits a pattern in which `*` stands for anything.
pub(super) fn fits(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let after_first = text.strip_prefix(parts.next().unwrap_or_default());
    match (after_first, parts.next_back()) {
        (Some(rest), Some(last)) => parts
            .try_fold(rest, |rest, part| Some(rest.split_once(part)?.1))
            .is_some_and(|rest| rest.ends_with(last)),
        (rest, _) => rest == Some(""),
    }
}

impl Policy {
    pub fn parse(text: &str) -> Result<Self, Error> {
        let document: Value = serde_json::from_str(text).unwrap_or_default();
        let statements = listed(document.get("Statement"));
        let has_effect = |it: &Value| {
            it.get("Effect")
                .is_some_and(|it| it == "Allow" || it == "Deny")
        };
        match !statements.is_empty() && statements.iter().all(has_effect) {
            true => Ok(Self {
                text: text.to_owned(),
                statements: statements.to_vec(),
            }),
            false => Err(Error::invalid_value(
                "Provided Policy is not valid. Please input a valid policy and retry the request.",
            )),
        }
    }

    /// Conditions are not evaluated. They are taken to favour the copy, as one on the organization would.
    pub fn allows_copies_from(&self, account: &str) -> bool {
        let applies = |statement: &&Value| {
            let principal = statement.get("Principal");
            let principals = listed(principal.and_then(|it| it.get("AWS")).or(principal));
            let actions = listed(statement.get("Action"));
            let is_account =
                |it: &str| it == "*" || it == account || it.split(':').nth(4) == Some(account);
            let is_copy = |it: &str| fits(&it.to_ascii_lowercase(), COPY_ACTION);
            principals.iter().filter_map(Value::as_str).any(is_account)
                && actions.iter().filter_map(Value::as_str).any(is_copy)
        };
        let is_allowing = |it: &&Value| it.get("Effect").is_some_and(|it| it == "Allow");
        let (allowing, denying): (Vec<_>, Vec<_>) = self
            .statements
            .iter()
            .filter(applies)
            .partition(is_allowing);
        !allowing.is_empty() && denying.iter().all(|it| it.get("Condition").is_some())
    }
}
