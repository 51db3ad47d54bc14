//! Checks when a SYSTEM backup (the one that DeleteTable leaves behind) expires.
//!
//! It may expire after 35 days or after its table's recovery period, and has to last until the expiry that it reports
//! (SYSTEM-BACKUP-005). The reference model always keeps it for 35 days, so comparing with the model's response is not
//! enough. This module tracks both allowed lifetimes until the service has shown which one it uses.

use std::collections::BTreeMap;

use lookback_client::Operation::DescribeContinuousBackups;
use lookback_findings::json::Json;
use lookback_findings::margins::{DAY_S, RETENTION_S};
use serde_json::{Value, json};

use super::Shadow;
use super::compare::DescriptionWalk;
use super::report::Wrong;
use super::values::{LAG_S, TEST_LATENCY_S, TOLERANCE_S, clock_before};

/// A request that is sent so shortly before an expiry may arrive after it.
const MARGIN_S: f64 = 60.0;

/// A SYSTEM backup that both the model and the service have listed.
struct SystemBackup {
    created_s: f64,
    /// The allowed lifetimes, in ascending order. Once the service has reported one of them, only that one remains.
    lifetimes_s: Vec<f64>,
}

#[derive(Default)]
pub(super) struct Lifetimes {
    /// The recovery period of each deleted table, by the model's TableId.
    periods_s: BTreeMap<String, f64>,
    /// By the model's ARN.
    backups: BTreeMap<String, SystemBackup>,
}

impl Lifetimes {
    /// Takes the model's summary of a SYSTEM backup, when the service lists it for the first time.
    pub fn note_backup(&mut self, arn: &str, summary: &Value) {
        let Some(created_s) = summary.at("BackupCreationDateTime").as_f64() else {
            return;
        };
        let period_s = self.periods_s.get(summary.text("TableId").unwrap_or(""));
        let mut lifetimes_s = Vec::from_iter(period_s.copied().filter(|it| *it < RETENTION_S));
        lifetimes_s.push(RETENTION_S);
        let backup = SystemBackup { created_s, lifetimes_s };
        self.backups.insert(arn.to_owned(), backup);
    }

    /// Whether the service still has to have the SYSTEM backup with this ARN of the model. `None` for anything else.
    pub fn is_due(&self, arn: &str, now_s: f64) -> Option<bool> {
        let backup = self.backups.get(arn)?;
        Some(now_s + MARGIN_S < backup.created_s + backup.lifetimes_s.first()?)
    }
}

impl Shadow {
    /// Notes the recovery period of a table that is about to be deleted.
    pub(super) async fn note_period(&mut self, table: &str) -> Option<()> {
        let input = json!({ "TableName": table });
        let recovery = self.ask(DescribeContinuousBackups, &input).await?;
        let pointer = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/RecoveryPeriodInDays";
        let period_s = recovery.at(pointer).as_f64()? * DAY_S;
        let id = self.describe_table(table).await.text("TableId")?.to_owned();
        self.memory.lifetimes.periods_s.insert(id, period_s);
        Some(())
    }
}

impl DescriptionWalk<'_> {
    /// Compares BackupExpiryDateTime. A service may date the backup some time after DeleteTable.
    pub(super) fn compare_expiries(&mut self, model: &Value, shown: &Value) -> Option<Wrong> {
        let created_s = model.as_f64()? - RETENTION_S;
        let Some(shown_s) = shown.as_f64() else {
            return Some(Wrong::new("a time", json!({ "$type": "number" })));
        };
        let late_s = LAG_S + self.memory.latency_s + TOLERANCE_S;
        let expiries_s = |lifetime_s: f64| created_s + lifetime_s - TOLERANCE_S..=created_s + lifetime_s + late_s;
        let backup = self.memory.lifetimes.backups.get_mut(self.described.arn);
        let lifetimes_s = match &backup {
            Some(backup) => backup.lifetimes_s.clone(),
            None => vec![RETENTION_S],
        };
        let mut allowed = lifetimes_s.iter().copied();
        if let Some(lifetime_s) = allowed.find(|it| expiries_s(*it).contains(&shown_s)) {
            if let Some(backup) = backup {
                backup.lifetimes_s = vec![lifetime_s];
            }
            return None;
        }
        let (step, offset_s) = match self.memory.step_at(created_s) {
            Some(deletion) => (deletion, 0.0),
            None => (self.call.step, created_s - self.call.now_s),
        };
        // The test that is written from this finding has to accept each allowed expiry too.
        let (mut words, mut patterns, mut variables) = (Vec::new(), Vec::new(), Vec::new());
        for (lifetime_s, name) in lifetimes_s.into_iter().rev().zip(["expiry", "early_expiry"]) {
            let (from_s, to_s) = expiries_s(lifetime_s).into_inner();
            words.push(format!("from {from_s:.0} to {to_s:.0}"));
            let radius_s = (LAG_S + TEST_LATENCY_S) / 2.0 + TOLERANCE_S;
            patterns.push(json!({ "$near": [format!("${{{name}}}"), radius_s] }));
            let middle_s = offset_s + lifetime_s - TOLERANCE_S + radius_s;
            variables.push((name.to_owned(), clock_before(step, middle_s)));
        }
        let pattern = match &*patterns {
            [only] => only.clone(),
            _ => json!({ "$one_of": patterns }),
        };
        Some(Wrong { variables, ..Wrong::new(format!("a time {}", words.join(", or ")), pattern) })
    }
}
