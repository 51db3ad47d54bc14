//! One rule of a backup plan (rule 47).

use std::sync::Arc;

use serde_json::{Value, json};

use super::backup_job::{Terms, WINDOW_MINUTES_MAX};
use super::copy_job::CopyAction;
use super::error::Error;
use super::input::Input;
use super::joined;
use super::schedule::{EXPRESSION_DEFAULT, Schedule, ZONE_DEFAULT};
use crate::ids::uuid;
use crate::service::{Call, Service};

/// A week.
const COMPLETION_MINUTES_DEFAULT: i64 = 10_080;

/// By how much the completion window exceeds the start window (rule 67).
const RUN_MINUTES_MIN: i64 = 60;

/// `CompletionWindowMinutes`. How AWS compares one window with the default of the other is not known, so that is
/// accepted.
fn completion_minutes(input: &Input) -> Result<i64, Error> {
    let start = input.integer("StartWindowMinutes", i64::MIN, i64::MAX)?;
    match input.integer("CompletionWindowMinutes", 1, WINDOW_MINUTES_MAX)? {
        Some(minutes) if start.is_some_and(|it| it > minutes - RUN_MINUTES_MIN) => Err(Error::invalid_value(format!(
            "CompletionWindowMinutes must be at least {RUN_MINUTES_MIN} greater than StartWindowMinutes"
        ))),
        minutes => Ok(minutes.unwrap_or(COMPLETION_MINUTES_DEFAULT)),
    }
}

#[derive(Debug)]
pub(super) struct Rule {
    pub id: String,
    pub name: String,
    pub schedule: Schedule,
    pub terms: Arc<Terms>,
    pub last_us: Option<i64>,
    /// `None` if it never fires again.
    pub next_us: Option<i64>,
}

impl Rule {
    /// The rule and its description. `plan` has the members of `CreatedBy` that name its plan.
    pub fn parse(service: &mut Service, call: &Call<'_>, input: &Input, plan: &Value) -> Result<(Self, Value), Error> {
        let (name, serial) = (input.name("RuleName")?, service.next_serial());
        let id = uuid(service.choices.seed, "rule", serial);
        let expression = input.optional_text("ScheduleExpression")?.unwrap_or(EXPRESSION_DEFAULT);
        let zone = input.optional_text("ScheduleExpressionTimezone")?.unwrap_or(ZONE_DEFAULT);
        let schedule =
            Schedule::parse(expression, zone, service.choices.fires_in_gap(serial)).map_err(Error::in_rule)?;
        if input.optional_text("TargetLogicallyAirGappedBackupVaultArn")?.is_some() {
            return Err(Error::invalid_value("Lookback has no air-gapped vaults"));
        }
        let completion_minutes = completion_minutes(input).map_err(Error::in_rule)?;
        let created_by = json!({
            "BackupRuleId": id, "BackupRuleName": name, "BackupRuleCron": expression, "BackupRuleTimezone": zone,
        });
        let copies = input.objects("CopyActions")?;
        let vault = input.text("TargetBackupVaultName")?;
        if !service.aws_backup.of(call.caller).vaults.contains(vault) {
            return Err(Error::invalid_value("A Backup vault does not exist"));
        }
        let terms = Terms {
            copies: copies.iter().map(CopyAction::parse).collect::<Result<_, _>>()?,
            created_by: Some(Arc::new(joined(plan.clone(), created_by))),
            ..Terms::parse(input, vault, Some(completion_minutes)).map_err(Error::in_rule)?
        };
        if input.flag("EnableContinuousBackup")? {
            terms.lifecycle.check_continuous().map_err(Error::in_rule)?;
            service.aws_backup.remark_in(call.caller, format!(
                "the rule {name} is continuous, but AWS Backup takes only snapshots of tables: enable their point-in-time recovery"
            ));
        }
        let defaults = json!({
            "RuleId": id,
            "ScheduleExpression": expression,
            "ScheduleExpressionTimezone": zone,
            "StartWindowMinutes": terms.start_window_minutes,
            "CompletionWindowMinutes": completion_minutes,
        });
        let rule = Self {
            id,
            name: name.to_owned(),
            next_us: schedule.next_us(call.now_us),
            last_us: None,
            schedule,
            terms: Arc::new(terms),
        };
        Ok((rule, joined(input.to_value(), defaults)))
    }

    /// Whether this rule takes the backup in place of `other`, which fires now: it keeps its points longer, and the
    /// start window of one of its firings overlaps that of the other's.
    pub fn displaces(&self, other: &Self, now_us: i64) -> bool {
        let retention = |rule: &Self| rule.terms.lifecycle.retention_days().unwrap_or(i64::MAX);
        let is_open = self.last_us.is_some_and(|it| now_us < it + self.terms.start_window_us());
        let opens = self.next_us.is_some_and(|it| it < now_us + other.terms.start_window_us());
        retention(self) > retention(other) && (is_open || opens)
    }
}
