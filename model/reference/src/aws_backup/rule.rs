//! One rule of a backup plan (rule 47).

use std::sync::Arc;

use serde_json::{Value, json};

use super::backup_job::{Terms, WINDOW_MINUTES_MAX};
use super::copy_job::CopyAction;
use super::error::Error;
use super::input::Input;
use super::schedule::{EXPRESSION_DEFAULT, Schedule, ZONE_DEFAULT};
use super::{joined, vault};
use crate::ids::uuid;
use crate::service::{Call, Service};

/// A week.
const COMPLETION_MINUTES_DEFAULT: i64 = 10_080;

#[derive(Debug)]
pub(super) struct Rule {
    pub name: String,
    pub schedule: Schedule,
    pub terms: Arc<Terms>,
    pub last_us: Option<i64>,
    /// `None` if it never fires again.
    pub next_us: Option<i64>,
}

impl Rule {
    /// The rule and its description. `plan` has the members of `CreatedBy` that name its plan.
    pub fn parse(
        service: &mut Service,
        call: &Call<'_>,
        input: &Input,
        plan: &Value,
    ) -> Result<(Self, Value), Error> {
        let (name, serial) = (input.name("RuleName")?, service.next_serial());
        let id = uuid(service.choices.seed, "rule", serial);
        let expression = input
            .optional_text("ScheduleExpression")?
            .unwrap_or(EXPRESSION_DEFAULT);
        let zone = input
            .optional_text("ScheduleExpressionTimezone")?
            .unwrap_or(ZONE_DEFAULT);
        let schedule = Schedule::parse(expression, zone, service.choices.fires_in_gap(serial))?;
        if input
            .optional_text("TargetLogicallyAirGappedBackupVaultArn")?
            .is_some()
        {
            return Err(Error::invalid_value("Lookback has no air-gapped vaults"));
        }
        let completion_minutes = input.integer("CompletionWindowMinutes", 1, WINDOW_MINUTES_MAX)?;
        let completion_minutes = completion_minutes.unwrap_or(COMPLETION_MINUTES_DEFAULT);
        let created_by = json!({
            "BackupRuleId": id, "BackupRuleName": name, "BackupRuleCron": expression, "BackupRuleTimezone": zone,
        });
        let copies = input.objects("CopyActions")?;
        let vault = vault::existing(service, call, input, "TargetBackupVaultName")?;
        let terms = Terms {
            copies: copies
                .iter()
                .map(CopyAction::parse)
                .collect::<Result<_, _>>()?,
            created_by: Some(Arc::new(joined(plan.clone(), created_by))),
            ..Terms::parse(input, vault, Some(completion_minutes))?
        };
        let defaults = json!({
            "RuleId": id,
            "ScheduleExpression": expression,
            "ScheduleExpressionTimezone": zone,
            "StartWindowMinutes": terms.start_window_minutes,
            "CompletionWindowMinutes": completion_minutes,
        });
        let rule = Self {
            name: name.to_owned(),
            next_us: schedule.next_us(call.now_us),
            last_us: None,
            schedule,
            terms: Arc::new(terms),
        };
        Ok((rule, joined(input.to_value(), defaults)))
    }

    /// Whether this rule takes the backup in place of `other`, which fires now: it keeps its points longer, and the start
    /// window of one of its firings overlaps that of the other's.
    pub fn displaces(&self, other: &Self, now_us: i64) -> bool {
        let retention = |rule: &Self| rule.terms.lifecycle.retention_days().unwrap_or(i64::MAX);
        let is_open = self
            .last_us
            .is_some_and(|it| now_us < it + self.terms.start_window_us());
        let opens = self
            .next_us
            .is_some_and(|it| it < now_us + other.terms.start_window_us());
        retention(self) > retention(other) && (is_open || opens)
    }
}
