//! A SYSTEM backup exists for 35 days and no longer (SYSTEM-BACKUP-004, -006). A USER backup exists until it is
//! deleted, whatever happens to its table (SURVIVAL-001).

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};
use serde_json::Value;

use super::rates::throttled_call_took_effect;
use super::{ControlCall, ControlCalls, Outcome, string_member, violation};
use crate::contract::{Contract, Grade};
use crate::trace::Trace;
use crate::verdict::Violation;

const RETENTION_US: i64 = 35 * DAY_US;
/// How far the service's clock may drift in 35 days from that of the recorder, the process that recorded the history. It
/// applies when a backup's age is measured on the recorder's clock alone.
const DRIFT_US_MAX: i64 = HOUR_US;

/// A backup, and the calls that concern it.
struct Backup<'a> {
    arn: &'a str,
    details: &'a Value,
    /// The first call whose response described the backup.
    first_description: &'a ControlCall,
    /// The calls that found it.
    found_by: Vec<&'a ControlCall>,
    /// The calls that should have found it if it existed, and did not.
    missed_by: Vec<&'a ControlCall>,
    deletions: Vec<&'a ControlCall>,
}

pub(super) fn judge(trace: &Trace, contract: &Contract) -> Vec<Violation> {
    let all_clients_recorded = contract.name == super::EXCLUSIVE_CONTRACT_NAME;
    let tolerance_us = SECOND_US.saturating_add(contract.skew_us);
    let mut violations = Vec::new();
    for backup in backups(&trace.control_calls, all_clients_recorded).into_values() {
        let created_us = backup.time_us("BackupCreationDateTime");
        match (string_member(backup.details, "BackupType"), created_us) {
            (Some("USER"), _) if all_clients_recorded => violations.extend(backup.check_not_lost()),
            // `knows` says whether a time of the service can be converted to the recorder's clock.
            (Some("SYSTEM"), Some(created_us))
                if all_clients_recorded && trace.clock.knows(created_us) =>
            {
                let expires_us = created_us + RETENTION_US;
                let (earliest_us, latest_us) = trace.clock.on_recorder_us(expires_us);
                violations.extend(backup.check_not_overdue(latest_us.saturating_add(tolerance_us)));
                violations.extend(backup.check_expiry_time(expires_us));
                violations.extend(
                    backup.check_not_expired_early(earliest_us.saturating_sub(tolerance_us)),
                );
            }
            // Otherwise the age is measured from the backup's first description, which needs only the recorder's clock.
            (Some("SYSTEM"), _) => {
                let first_described_us = backup.first_description.returned_us;
                violations.extend(backup.check_not_overdue(
                    first_described_us.saturating_add(RETENTION_US + DRIFT_US_MAX),
                ));
            }
            _ => {}
        }
    }
    violations
}

/// The part of an ARN after its region, which DeleteBackup and DescribeBackup ignore (BACKUP-DELETE-008).
fn without_region(arn: &str) -> &str {
    arn.splitn(5, ':').last().unwrap_or(arn)
}

/// Every backup that some response describes, by its ARN without the region.
fn backups(calls: &ControlCalls, all_clients_recorded: bool) -> BTreeMap<&str, Backup<'_>> {
    let mut backups = BTreeMap::new();
    for call in calls.calls.values() {
        for details in call.backups() {
            let Some(arn) = string_member(details, "BackupArn") else {
                continue;
            };
            let backup = backups.entry(without_region(arn)).or_insert(Backup {
                arn,
                details,
                first_description: call,
                found_by: Vec::new(),
                missed_by: Vec::new(),
                deletions: Vec::new(),
            });
            if string_member(details, "BackupStatus") != Some("DELETED") {
                backup.found_by.push(call);
            }
        }
    }
    for call in calls.calls.values() {
        let arn = string_member(&call.input, "BackupArn");
        if let Some(backup) = arn.and_then(|arn| backups.get_mut(without_region(arn))) {
            match (call.operation.as_str(), &call.outcome) {
                ("DeleteBackup", _) => backup.deletions.push(call),
                ("RestoreTableFromBackup", Outcome::Succeeded(_)) => backup.found_by.push(call),
                _ => {}
            }
            if call.outcome == Outcome::BackupNotFound && arn == Some(backup.arn) {
                backup.missed_by.push(call);
            }
        } else if all_clients_recorded && is_complete_listing(call) {
            let listed = call
                .backups()
                .iter()
                .filter_map(|listed_backup| string_member(listed_backup, "BackupArn"));
            let listed: BTreeSet<&str> = listed.map(without_region).collect();
            for (id, backup) in &mut backups {
                if !listed.contains(id) && backup.matches(&call.input) {
                    backup.missed_by.push(call);
                }
            }
        }
    }
    backups
}

/// Whether the call lists every backup of its table and type on one page.
fn is_complete_listing(call: &ControlCall) -> bool {
    let range_parameters = [
        "ExclusiveStartBackupArn",
        "TimeRangeLowerBound",
        "TimeRangeUpperBound",
    ];
    let is_last_page = |output: &Value| string_member(output, "LastEvaluatedBackupArn").is_none();
    call.operation == "ListBackups"
        && call.output().is_some_and(is_last_page)
        && range_parameters
            .iter()
            .all(|member| call.input.get(member).is_none())
}

impl Backup<'_> {
    /// A timestamp of the description, converted from seconds. `None` if it is missing or too large for microseconds.
    fn time_us(&self, member: &str) -> Option<i64> {
        let seconds = self.details.get(member)?.as_f64()?;
        (seconds.abs() < 1e12).then(|| (seconds * 1e6).round() as i64)
    }

    /// Whether the filters of a ListBackups request include this backup (LIST-BACKUPS-002, -003).
    fn matches(&self, filters: &Value) -> bool {
        let kind = string_member(filters, "BackupType").unwrap_or("USER");
        let table = string_member(filters, "TableName");
        (kind == "ALL" || Some(kind) == string_member(self.details, "BackupType"))
            && (table.is_none() || table == self.arn.split('/').nth(1))
    }

    /// A call that did not find the backup between its first description and `until_us`.
    fn missed_before(&self, until_us: i64) -> Option<&ControlCall> {
        let mut misses = self.missed_by.iter().copied();
        misses.find(|call| {
            call.sent_us > self.first_description.returned_us && call.returned_us < until_us
        })
    }

    fn missing_backup_violation(
        &self,
        clause: &str,
        headline: &str,
        call: &ControlCall,
    ) -> Violation {
        let summary = format!("{headline}. {} does not find {}.", call.operation, self.arn);
        // The events of the counterexample.
        let facts = vec![
            self.first_description.fact("showed the backup"),
            call.fact("did not find it"),
        ];
        violation(clause, Grade::Documented, summary, facts)
    }

    fn check_not_lost(&self) -> Option<Violation> {
        let possible_deletions = self.deletions.iter().filter(|call| call.effects_max() > 0);
        let deleted_us = possible_deletions.map(|call| call.sent_us).min();
        let first_miss = self.missed_before(deleted_us.unwrap_or(i64::MAX))?;
        let mut earlier_deletions = self
            .deletions
            .iter()
            .filter(|call| call.sent_us < first_miss.returned_us);
        Some(
            match earlier_deletions.find(|call| call.outcome == Outcome::Throttled) {
                Some(throttled) => {
                    throttled_call_took_effect(throttled, first_miss, "does not find the backup")
                }
                None => self.missing_backup_violation(
                    "SURVIVAL-001",
                    "A backup that no call deleted is gone",
                    first_miss,
                ),
            },
        )
    }

    fn check_not_expired_early(&self, expires_us: i64) -> Option<Violation> {
        let headline = "A SYSTEM backup is gone before its 35 days are over";
        Some(self.missing_backup_violation(
            "SYSTEM-BACKUP-004",
            headline,
            self.missed_before(expires_us)?,
        ))
    }

    fn check_expiry_time(&self, expires_us: i64) -> Option<Violation> {
        let error_s = (self.time_us("BackupExpiryDateTime")? - expires_us) / SECOND_US;
        (error_s != 0).then(|| {
            let summary = format!(
                "The expiry time of a SYSTEM backup is not 35 days after its creation. That of {} is off by {error_s} s.",
                self.arn
            );
            let facts = vec![self.first_description.fact("reported the expiry time")];
            violation("SYSTEM-BACKUP-004", Grade::Documented, summary, facts)
        })
    }

    /// Reports a call that still found the backup after it should have expired.
    fn check_not_overdue(&self, expires_us: i64) -> Option<Violation> {
        let call = self
            .found_by
            .iter()
            .find(|call| call.sent_us > expires_us)?;
        let summary = format!(
            "A SYSTEM backup outlives its 35 days. {} still finds {}.",
            call.operation, self.arn
        );
        let facts = vec![call.fact("found the expired backup")];
        Some(violation(
            "SYSTEM-BACKUP-006",
            Grade::Inference,
            summary,
            facts,
        ))
    }
}
