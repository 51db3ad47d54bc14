//! Backup plans (rules 47, 49 and 61).

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::page::{self, Page};
use super::registry::{Creation, Entry};
use super::rule::Rule;
use super::selection::Selection;
use super::tags::{self, Tags};
use super::{Reply, arn, firing, joined, time};
use crate::ids::uuid;
use crate::service::{Call, Service};

#[derive(Debug)]
pub(super) struct Plan {
    pub id: String,
    pub serial: u64,
    created_us: i64,
    creator_request_id: Option<String>,
    pub current: Version,
    pub earlier: Vec<Version>,
    pub selections: BTreeMap<String, Selection>,
    pub tags: Tags,
    pub last_fired_us: Option<i64>,
}

/// A plan as one request has declared it.
#[derive(Debug)]
pub(super) struct Version {
    pub id: String,
    pub serial: u64,
    /// When it was replaced, or its plan deleted.
    deleted_us: Option<i64>,
    pub name: String,
    pub rules: Vec<Rule>,
    document: Input,
    /// The document with the ids and defaults of its rules.
    pub description: Value,
}

impl Version {
    fn parse(service: &mut Service, call: &Call<'_>, input: &Input, plan_id: &str) -> Result<Self, Error> {
        let document = input.object("BackupPlan")?;
        let document = document.ok_or_else(|| Error::missing("BackupPlan"))?;
        let name = document.text("BackupPlanName")?.to_owned();
        let serial = service.next_serial();
        let id = uuid(service.choices.seed, "version", serial).replace('-', "");
        let plan = json!({
            "BackupPlanId": plan_id,
            "BackupPlanArn": arn(call.caller, "backup-plan", plan_id),
            "BackupPlanName": name,
            "BackupPlanVersion": id,
        });
        let (mut rules, mut descriptions) = (Vec::<Rule>::new(), Vec::new());
        for input in document.objects("Rules")? {
            let (rule, description) = Rule::parse(service, call, &input, &plan)?;
            if rules.iter().any(|it| it.name == rule.name) {
                return Err(Error::invalid_value(format!("Two rules have the name {}", rule.name)));
            }
            if rule.next_us.is_none() {
                service.aws_backup.remark_in(
                    call.caller,
                    format!("the rule {} of the plan {name} never fires: its schedule has no future date", rule.name),
                );
            }
            rules.push(rule);
            descriptions.push(description);
        }
        if rules.is_empty() {
            return Err(Error::new("MissingParameterValueException", "No rules are set"));
        }
        let description = joined(document.to_value(), json!({ "Rules": descriptions }));
        Ok(Self { id, serial, deleted_us: None, name, rules, document, description })
    }
}

impl Entry for Plan {
    fn id(&self) -> &str {
        &self.id
    }

    fn creation(&self) -> Creation {
        (self.created_us, self.serial)
    }
}

impl Plan {
    /// The entry of a listing.
    pub fn summarize(&self, call: &Call<'_>, version: &Version) -> Value {
        joined(self.identify(call, version), json!({ "BackupPlanName": version.name }))
    }

    pub fn identify(&self, call: &Call<'_>, version: &Version) -> Value {
        json!({
            "BackupPlanId": self.id,
            "BackupPlanArn": arn(call.caller, "backup-plan", &self.id),
            "VersionId": version.id,
            "CreationDate": time(self.created_us),
            "DeletionDate": version.deleted_us.map(time),
            "CreatorRequestId": self.creator_request_id,
            "LastExecutionDate": self.last_fired_us.map(time),
            "AdvancedBackupSettings": version.description.get("AdvancedBackupSettings"),
        })
    }
}

pub(super) fn not_found() -> Error {
    Error::new("ResourceNotFoundException", "Failed reading Backup plan with provided version")
}

/// The plan that a request names. Each operation has its own response to a missing one (rule 69).
pub(super) fn find<'s>(
    service: &'s mut Service,
    call: &Call<'_>,
    input: &Input,
) -> Result<Option<&'s mut Plan>, Error> {
    let plans = &mut service.aws_backup.of(call.caller).plans;
    Ok(plans.get_mut(input.id("BackupPlanId", "plan")?))
}

pub(super) fn create(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let serial = service.next_serial();
    let id = uuid(service.choices.seed, "plan", serial);
    let plan = Plan {
        current: Version::parse(service, call, input, &id)?,
        id,
        serial,
        created_us: call.now_us,
        creator_request_id: input.optional_text("CreatorRequestId")?.map(str::to_owned),
        earlier: Vec::new(),
        selections: BTreeMap::new(),
        tags: tags::parse(input, "BackupPlanTags")?,
        last_fired_us: None,
    };
    let plans = &service.aws_backup.of(call.caller).plans;
    let request_id = &plan.creator_request_id;
    if let Some(first) = plans.values().find(|it| request_id.is_some() && it.creator_request_id == *request_id) {
        return Ok(first.identify(call, &first.current));
    }
    if plans.values().any(|it| it.current.document == plan.current.document) {
        return Err(Error::new("AlreadyExistsException", "Backup plan with the same plan document already exists"));
    }
    let (output, id) = (plan.identify(call, &plan.current), plan.id.clone());
    service.aws_backup.of(call.caller).plans.insert(plan);
    firing::schedule_next(service, call, &id);
    Ok(output)
}

/// Jobs that have been accepted keep the terms of their rule.
pub(super) fn update(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let message = "Cannot update the Backup plan. Backup plan does not exist or has been deleted";
    let missing = || Error::new("ResourceNotFoundException", message);
    let id = find(service, call, input)?.ok_or_else(missing)?.id.clone();
    let version = Version::parse(service, call, input, &id)?;
    let plan = find(service, call, input)?.ok_or_else(missing)?;
    plan.current.deleted_us = Some(call.now_us);
    plan.earlier.push(std::mem::replace(&mut plan.current, version));
    let output = plan.identify(call, &plan.current);
    firing::schedule_next(service, call, &id);
    Ok(output)
}

pub(super) fn delete(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let Some(plan) = find(service, call, input)? else {
        let arn = arn(call.caller, "backup-plan", input.text("BackupPlanId")?);
        let message = format!("Failed reading latest version of backup plan {arn} - backup plan does not exist!");
        return Err(Error::new("ResourceNotFoundException", message));
    };
    if !plan.selections.is_empty() {
        return Err(Error::invalid_request(
            "Related backup plan selections must be deleted prior to backup plan deletion",
        ));
    }
    plan.current.deleted_us = Some(call.now_us);
    let (output, id) = (plan.identify(call, &plan.current), plan.id.clone());
    let holdings = service.aws_backup.of(call.caller);
    if let Some(plan) = holdings.plans.remove(&id) {
        holdings.deleted_plans.insert(plan);
    }
    Ok(output)
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "BackupPlansList")?;
    let (holdings, includes_deleted) = (service.aws_backup.of(call.caller), input.flag("IncludeDeleted")?);
    let deleted = holdings.deleted_plans.newest_first(page.start());
    let deleted = deleted.take_while(|_| includes_deleted);
    let entries = page::merge(holdings.plans.newest_first(page.start()), deleted);
    Ok(page.of(entries, |it| it.summarize(call, &it.current)))
}
