//! Selections, which say what a plan backs up, and as which role (rules 48, 49 and 62).

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::page::Page;
use super::tags::Tags;
use super::{Reply, joined, plan, time};
use crate::access_policy;
use crate::ids::uuid;
use crate::promises::rate_limits::Throttling;
use crate::service::{Call, Service};

const TAG_PREFIX: &str = "aws:ResourceTag/";
/// The pattern of every resource whose type has opted in.
const EVERYTHING: &str = "*";
/// The quotas of ARNs without and with wildcards (rule 55).
const ARNS_MAX: [usize; 2] = [500, 30];
/// The members of `Conditions`.
const OPERATORS: [Operator; 4] = [
    Operator { name: "StringEquals", has_wildcards: false, is_negated: false },
    Operator { name: "StringNotEquals", has_wildcards: false, is_negated: true },
    Operator { name: "StringLike", has_wildcards: true, is_negated: false },
    Operator { name: "StringNotLike", has_wildcards: true, is_negated: true },
];

/// Unlike a policy, a selection has only the wildcard `*`, and no ARN or tag has a question mark.
fn fits(pattern: &str, text: &str) -> bool {
    !pattern.contains('?') && access_policy::fits(pattern, text)
}

#[derive(Clone, Copy, Debug)]
struct Operator {
    name: &'static str,
    has_wildcards: bool,
    is_negated: bool,
}

#[derive(Debug)]
struct Condition {
    operator: Operator,
    key: String,
    value: String,
}

impl Condition {
    fn holds(&self, tags: &Tags) -> bool {
        let matches = |it: &String| match self.operator.has_wildcards {
            true => fits(&self.value, it),
            false => *it == self.value,
        };
        tags.get(&self.key).is_some_and(matches) != self.operator.is_negated
    }
}

#[derive(Debug)]
pub(super) struct Selection {
    pub serial: u64,
    created_us: i64,
    pub role: String,
    resources: Vec<String>,
    not_resources: Vec<String>,
    /// `ListOfTags`, of which one has to hold.
    any_of: Vec<Condition>,
    /// `Conditions`, which all have to hold.
    all_of: Vec<Condition>,
    document: Value,
    /// The entry of a listing.
    summary: Value,
}

/// A wildcard may end an ARN, or stand for its region or its account.
fn patterns(document: &Input, member: &str) -> Result<Vec<String>, Error> {
    let is_valid = |pattern: &str| {
        let mut fields = pattern.strip_suffix('*').unwrap_or(pattern).splitn(6, ':').enumerate();
        (pattern == EVERYTHING || pattern.starts_with("arn:"))
            && fields.all(|(place, it)| !it.contains('*') || (it == "*" && (3..=4).contains(&place)))
    };
    let patterns = document.texts(member)?;
    match patterns.iter().find(|it| !is_valid(it)) {
        Some(invalid) => Err(Error::invalid_value(format!(
            "Invalid backup selection. {invalid:.200} in {member} is no ARN, or has a wildcard before its end."
        ))),
        None => Ok(patterns),
    }
}

fn any_of(document: &Input) -> Result<Vec<Condition>, Error> {
    let [operator, ..] = OPERATORS;
    let parse = |it: &Input| {
        if it.text("ConditionType")? != "STRINGEQUALS" {
            return Err(Error::invalid_value("ConditionType must be STRINGEQUALS"));
        }
        let key = it.text("ConditionKey")?;
        Ok(Condition {
            operator,
            key: key.strip_prefix(TAG_PREFIX).unwrap_or(key).to_owned(),
            value: it.optional_text("ConditionValue")?.unwrap_or_default().to_owned(),
        })
    };
    document.objects("ListOfTags")?.iter().map(parse).collect()
}

fn all_of(conditions: &Input) -> Result<Vec<Condition>, Error> {
    let mut all = Vec::new();
    for operator in OPERATORS {
        for it in conditions.objects(operator.name)? {
            let key = it.text("ConditionKey")?.strip_prefix(TAG_PREFIX).ok_or_else(|| {
                Error::invalid_value(format!(
                    "Invalid backup selection. A ConditionKey of Conditions begins with {TAG_PREFIX}"
                ))
            })?;
            let value = it.optional_text("ConditionValue")?.unwrap_or_default();
            all.push(Condition { operator, key: key.to_owned(), value: value.to_owned() });
        }
    }
    Ok(all)
}

impl Selection {
    /// `has_opted_in` is the region's setting for DynamoDB, which only a pattern that names the type `table` overrides.
    pub fn takes(&self, arn: &str, tags: &Tags, has_opted_in: bool) -> bool {
        let is_named = |it: &String| fits(it, arn) && (has_opted_in || it.contains(":table"));
        let is_tagged = has_opted_in && self.any_of.iter().any(|it| it.holds(tags));
        (is_tagged || self.resources.iter().any(is_named))
            && self.all_of.iter().all(|it| it.holds(tags))
            && !self.not_resources.iter().any(|it| fits(it, arn))
    }

    fn check_quota(&self) -> Result<(), Error> {
        let wild_count = self.resources.iter().filter(|it| it.contains('*')).count();
        let [plain_max, wild_max] = ARNS_MAX;
        match self.resources.len() - wild_count <= plain_max && wild_count <= wild_max {
            true => Ok(()),
            false => Err(Error::limit_exceeded(format!(
                "A selection has at most {plain_max} ARNs, or {wild_max} with wildcards"
            ))),
        }
    }
}

pub(super) fn create(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let plan_id = plan::find(service, call, input)?.ok_or_else(plan::not_found)?.id.clone();
    let document = input.object("BackupSelection")?;
    let document = document.ok_or_else(|| Error::missing("BackupSelection"))?;
    let conditions = document.object("Conditions")?.unwrap_or_default();
    let (serial, role) = (service.next_serial(), document.text("IamRoleArn")?);
    let id = uuid(service.choices.seed, "selection", serial);
    let request_id = input.optional_text("CreatorRequestId")?;
    // A response has every list, also an empty one.
    let no_conditions = Value::from_iter(OPERATORS.map(|it| (it.name, json!([]))));
    let no_lists = json!({ "Resources": [], "NotResources": [], "ListOfTags": [] });
    let selection = Selection {
        serial,
        created_us: call.now_us,
        role: role.to_owned(),
        resources: patterns(&document, "Resources")?,
        not_resources: patterns(&document, "NotResources")?,
        any_of: any_of(&document)?,
        all_of: all_of(&conditions)?,
        document: joined(
            joined(no_lists, document.to_value()),
            json!({ "Conditions": joined(no_conditions, conditions.to_value()) }),
        ),
        summary: json!({
            "SelectionId": id,
            "SelectionName": document.name("SelectionName")?,
            "BackupPlanId": plan_id,
            "CreationDate": time(call.now_us),
            "CreatorRequestId": request_id,
            "IamRoleArn": role,
        }),
    };
    if selection.resources.is_empty() && selection.any_of.is_empty() {
        return Err(Error::invalid_value(
            "Invalid backup selection. Either 'ListOfTags' or 'Resources' section must be non-empty.",
        ));
    }
    if service.throttling() == Throttling::Documented {
        selection.check_quota()?;
    }
    service.aws_backup.remark_on_role(role, call.caller);
    let selections = &mut plan::find(service, call, input)?.ok_or_else(plan::not_found)?.selections;
    let is_repeated =
        |it: &&Selection| request_id.is_some() && it.summary.get("CreatorRequestId") == Some(&json!(request_id));
    if let Some(first) = selections.values().find(is_repeated) {
        return Ok(first.summary.clone());
    }
    if selections.values().any(|it| it.document == selection.document) {
        return Err(Error::new(
            "AlreadyExistsException",
            "Backup selection with the same selection document already exists",
        ));
    }
    Ok(selections.entry(id).or_insert(selection).summary.clone())
}

fn plan_of<'s>(service: &'s mut Service, call: &Call<'_>, input: &Input) -> Result<&'s mut plan::Plan, Error> {
    plan::find(service, call, input)?.ok_or_else(|| Error::invalid_value("Cannot find Backup plan with ID"))
}

pub(super) fn get(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let selections = &plan_of(service, call, input)?.selections;
    let it =
        selections.get(input.id("SelectionId", "selection")?).ok_or_else(|| Error::not_found("Backup selection"))?;
    Ok(joined(it.summary.clone(), json!({ "BackupSelection": it.document })))
}

/// An absent selection is no error, so the call can be repeated (rule 69).
pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let selections = &mut plan_of(service, call, input)?.selections;
    selections.remove(input.id("SelectionId", "selection")?);
    Ok(json!({}))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "BackupSelectionsList")?;
    let plan = plan::find(service, call, input)?;
    let selections = plan.iter().flat_map(|it| it.selections.values());
    Ok(page.of_unordered(selections.map(|it| ((it.created_us, it.serial), it)), |it| it.summary.clone()))
}
