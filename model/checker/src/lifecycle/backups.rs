//! A USER backup exists from its creation until it is deleted and no longer, whatever happens to its table
//! (SURVIVAL-001, BACKUP-DELETE-002). A SYSTEM backup exists until its [`expiry`]. Listings show exactly the backups
//! that match their filters.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::time::SECOND_US;
use serde_json::Value;

use super::listings::listings;
use super::rates::throttled_call_took_effect;
use super::{ControlCall, Outcome, Specification, Truth, VISIBILITY_US, expiry, string_member, time_us, violation};
use crate::arn::{Arn, backup_id};
use crate::verdict::Violation;
use crate::witness::format_duration;

/// A backup, and the calls that concern it.
pub(super) struct Backup<'a> {
    pub arn: &'a str,
    pub details: &'a Value,
    /// The first call whose response described the backup.
    pub first_description: &'a ControlCall,
    /// The calls that found it.
    pub found_by: Vec<&'a ControlCall>,
    /// Each BackupExpiryDateTime that a response shows, with its call.
    pub reported_expiries_us: Vec<(i64, &'a ControlCall)>,
    /// The calls that should have found it if it existed, and did not, each with the start of its listing or its own.
    missed_by: Vec<(i64, &'a ControlCall)>,
    deletions: Vec<&'a ControlCall>,
}

pub(super) fn judge(spec: &Specification<'_>) -> Vec<Violation> {
    let mut violations = Vec::new();
    let backups = Vec::from_iter(backups(spec, &mut violations).into_values());
    violations.extend(surplus_system_backup(spec, &backups));
    for backup in backups {
        violations.extend(backup.check_deletions());
        violations.extend(backup.check_listed_rightly().filter(|_| spec.is_exclusive));
        let created = backup.details.get("BackupCreationDateTime");
        let creation = created.and_then(|it| spec.on_recorder(it)).filter(|_| spec.is_exclusive);
        violations.extend(creation.and_then(|it| backup.check_cause(spec, it.from_us)));
        match string_member(backup.details, "BackupType") {
            Some("USER") if spec.is_exclusive => violations.extend(backup.check_not_lost()),
            Some("SYSTEM") => violations.extend(expiry::judge(spec, &backup)),
            _ => {}
        }
    }
    violations
}

/// Reports SYSTEM backups that outnumber the calls which can have left them: each deletion leaves one
/// (SYSTEM-BACKUP-001).
fn surplus_system_backup(spec: &Specification<'_>, backups: &[Backup<'_>]) -> Option<Violation> {
    let system_backups = backups.iter().filter_map(|backup| {
        string_member(backup.details, "BackupType").filter(|it| *it == "SYSTEM")?;
        let created = spec.on_recorder(backup.details.get("BackupCreationDateTime")?)?;
        let causes = spec.tables.system_backup_causes(backup.table(), created.from_us);
        let is_known = spec.tables.is_known_at(backup.table(), created.from_us);
        (is_known && !causes.is_empty()).then_some((backup, causes))
    });
    let system_backups: Vec<_> = system_backups.collect();
    system_backups.iter().find_map(|(backup, causes)| {
        let is_cause = |call: &&ControlCall| causes.iter().any(|it| it.id == call.id);
        let rivals = system_backups.iter().filter(|it| it.1.iter().all(is_cause));
        let rivals: Vec<&Backup<'_>> = rivals.map(|it| it.0).collect();
        if rivals.len() <= causes.iter().map(|it| it.effects_max()).sum::<usize>() {
            return None;
        }
        let summary = format!(
            "A deletion leaves more than one SYSTEM backup. {} has {}.",
            backup.table()?,
            Vec::from_iter(rivals.iter().map(|it| it.arn)).join(" and ")
        );
        let causes = causes.iter().map(|it| it.fact("may have left one backup"));
        let shown = rivals.iter().map(|it| it.first_description);
        let shown = shown.map(|it| it.fact("showed a backup"));
        let facts = causes.chain(shown).collect();
        Some(violation("SYSTEM-BACKUP-001", summary, "one SYSTEM backup for each deleted table", facts))
    })
}

/// Every backup that some response describes, by its ARN without the region. Adds the listings that repeat one to
/// `violations`.
fn backups<'a>(spec: &Specification<'a>, violations: &mut Vec<Violation>) -> BTreeMap<&'a str, Backup<'a>> {
    let calls = spec.calls;
    let mut backups = BTreeMap::new();
    for call in calls.calls.values() {
        for details in call.backups() {
            let Some(arn) = string_member(details, "BackupArn") else {
                continue;
            };
            let backup = backups.entry(backup_id(arn)).or_insert(Backup {
                arn,
                details,
                first_description: call,
                found_by: Vec::new(),
                reported_expiries_us: Vec::new(),
                missed_by: Vec::new(),
                deletions: Vec::new(),
            });
            if let Some(expires_us) = details.get("BackupExpiryDateTime").and_then(time_us) {
                backup.reported_expiries_us.push((expires_us, call));
            }
            if string_member(details, "BackupStatus") != Some("DELETED") {
                backup.found_by.push(call);
            }
        }
    }
    for call in calls.calls.values() {
        let arn = string_member(&call.input, "BackupArn");
        if let Some(backup) = arn.and_then(|arn| backups.get_mut(backup_id(arn))) {
            match (call.operation.as_str(), &call.outcome) {
                ("DeleteBackup", _) => backup.deletions.push(call),
                ("RestoreTableFromBackup", Outcome::Succeeded(_)) => backup.found_by.push(call),
                _ => {}
            }
            if call.outcome == Outcome::BackupNotFound && arn == Some(backup.arn) {
                backup.missed_by.push((call.sent_us, call));
            }
        }
    }
    let cursor = ("LastEvaluatedBackupArn", "ExclusiveStartBackupArn");
    for listing in listings(calls, "ListBackups", "BackupSummaries", cursor) {
        let mut listed = BTreeSet::new();
        let arns = listing.entries.iter().filter_map(|it| string_member(it, "BackupArn"));
        for arn in arns.filter(|arn| !listed.insert(backup_id(arn))) {
            let summary = format!("A backup is listed twice. The pages of one ListBackups repeat {arn}.");
            violations.push(violation(
                "LIST-BACKUPS-018",
                summary,
                "each backup on one page",
                vec![listing.last.fact("ended the listing")],
            ));
        }
        for (id, backup) in backups.iter_mut().filter(|_| spec.is_exclusive) {
            if !listed.contains(id) && backup.matches(listing.first) == Truth::Yes {
                backup.missed_by.push((listing.first.sent_us, listing.last));
            }
        }
    }
    backups
}

impl Backup<'_> {
    pub fn table(&self) -> Option<&str> {
        string_member(self.details, "TableName").or(Arn::parse(self.arn).and_then(Arn::table))
    }

    /// Whether the filters of a ListBackups request include this backup (LIST-BACKUPS-002, -003, -005, -009).
    fn matches(&self, listing: &ControlCall) -> Truth {
        let filters = &listing.input;
        let is_equal =
            |wanted, shown: Option<&str>| shown.map_or(Truth::Maybe, |it| Truth::of(it == wanted, it != wanted));
        let is_within = |member, sign: i64| {
            let bound_us = filters.get(member).and_then(time_us)?;
            let created_us = self.details.get("BackupCreationDateTime").and_then(time_us);
            let margin_us = created_us.map_or(0, |it| sign * (it - bound_us));
            Some(Truth::of(margin_us >= SECOND_US, margin_us <= -SECOND_US))
        };
        let kind = string_member(filters, "BackupType").unwrap_or("USER");
        let conditions = [
            (kind != "ALL").then(|| is_equal(kind, string_member(self.details, "BackupType"))),
            listing.source_table().map(|name| match Arn::parse(name) {
                // Whether the table of another region or account has backups here is not specified.
                Some(_) => Truth::Maybe,
                None => is_equal(name, self.table()),
            }),
            is_within("TimeRangeLowerBound", 1),
            is_within("TimeRangeUpperBound", -1),
        ];
        Truth::of(conditions.iter().flatten().all(|it| *it == Truth::Yes), conditions.contains(&Some(Truth::No)))
    }

    /// A call that did not find the backup although it was visible by then, and that ended before `until_us`.
    pub fn missed_before(&self, until_us: i64) -> Option<&ControlCall> {
        let visible_us = |to_listing: bool| {
            let found = self.found_by.iter().map(|it| {
                let is_proof = it.operation == "ListBackups" || !to_listing && it.operation != "CreateBackup";
                it.returned_us.saturating_add(if is_proof { 0 } else { VISIBILITY_US })
            });
            found.min().unwrap_or(i64::MAX)
        };
        let (listed_us, described_us) = (visible_us(true), visible_us(false));
        let miss = self.missed_by.iter().find(|(sent_us, call)| {
            let visible_us = if call.operation == "ListBackups" { listed_us } else { described_us };
            *sent_us > visible_us && call.returned_us < until_us
        });
        Some(miss?.1)
    }

    fn check_deletions(&self) -> Option<Violation> {
        let deletions = self.deletions.iter().filter(|it| it.output().is_some());
        let deletion = deletions.clone().min_by_key(|it| it.returned_us)?;
        if string_member(self.details, "BackupType") == Some("SYSTEM") {
            let summary = format!("A SYSTEM backup can be deleted. DeleteBackup accepts {}.", self.arn);
            return Some(violation(
                "BACKUP-DELETE-005",
                summary,
                "an error, since a SYSTEM backup stays until it expires",
                vec![deletion.fact("succeeded")],
            ));
        }
        let later = self.found_by.iter().chain(deletions).find(|it| {
            let delay_us = if it.operation == "ListBackups" { VISIBILITY_US } else { 0 };
            it.id != deletion.id && it.sent_us >= deletion.returned_us.saturating_add(delay_us)
        })?;
        let summary = format!("A deleted backup still exists. {} finds {}.", later.operation, self.arn);
        Some(violation(
            "BACKUP-DELETE-002",
            summary,
            &format!(
                "no such backup, {} after its deletion",
                format_duration(later.sent_us.saturating_sub(deletion.returned_us))
            ),
            vec![deletion.fact("succeeded"), later.fact("found the backup")],
        ))
    }

    fn check_listed_rightly(&self) -> Option<Violation> {
        let mut listings = self.found_by.iter().filter(|it| it.operation == "ListBackups");
        let listing = listings.find(|it| self.matches(it) == Truth::No)?;
        let summary =
            format!("A listing ignores a filter. ListBackups shows {}, which its request excludes.", self.arn);
        Some(violation(
            "LIST-BACKUPS-021",
            summary,
            "only the backups that match the table, the type and the times of the request",
            vec![listing.fact("showed the backup")],
        ))
    }

    /// Reports a backup that no call can have created. `rates` reports those of throttled calls.
    fn check_cause(&self, spec: &Specification<'_>, created_us: i64) -> Option<Violation> {
        let may_be_cause = |call: &ControlCall| {
            (call.duplicated || matches!(call.outcome, Outcome::Unknown | Outcome::Throttled))
                && call.source_table() == self.table()
        };
        let (clause, has_cause) = match string_member(self.details, "BackupType")? {
            "SYSTEM" => ("SYSTEM-BACKUP-009", !spec.tables.system_backup_causes(self.table(), created_us).is_empty()),
            "USER" => (
                "LIST-BACKUPS-001",
                self.found_by.iter().any(|it| it.operation == "CreateBackup")
                    || spec.calls.by_operation("CreateBackup").any(may_be_cause),
            ),
            _ => return None,
        };
        (!has_cause && spec.tables.is_known_at(self.table(), created_us)).then(|| {
            let summary = format!("A backup exists without a cause. No call can have created {}.", self.arn);
            violation(
                clause,
                summary,
                "only the backups of a CreateBackup, or of a deletion with recovery enabled",
                vec![self.first_description.fact("showed the backup")],
            )
        })
    }

    pub fn missing_backup_violation(
        &self,
        clause: &str,
        headline: &str,
        expected: &str,
        call: &ControlCall,
    ) -> Violation {
        // A listing may lose an entry between two pages although the backup exists.
        let headline = match call.operation.as_str() {
            "ListBackups" => "A backup is missing from a complete listing",
            _ => headline,
        };
        let summary = format!("{headline}. {} does not find {}.", call.operation, self.arn);
        // The last sight of the backup says when it can have vanished.
        let earlier =
            self.found_by.iter().filter(|it| it.returned_us < call.sent_us && it.id != self.first_description.id);
        let last_sight = earlier.max_by_key(|it| it.sent_us).map(|it| it.fact("still found it"));
        let facts = [self.first_description.fact("showed the backup")].into_iter().chain(last_sight);
        violation(clause, summary, expected, facts.chain([call.fact("did not find it")]).collect())
    }

    fn check_not_lost(&self) -> Option<Violation> {
        let possible_deletions = self.deletions.iter().filter(|call| call.effects_max() > 0);
        let deleted_us = possible_deletions.map(|call| call.sent_us).min();
        let first_miss = self.missed_before(deleted_us.unwrap_or(i64::MAX))?;
        let mut earlier_deletions = self.deletions.iter().filter(|call| call.sent_us < first_miss.returned_us);
        Some(match earlier_deletions.find(|call| call.outcome == Outcome::Throttled) {
            Some(throttled) => throttled_call_took_effect(throttled, first_miss, "does not find the backup"),
            None => self.missing_backup_violation(
                "SURVIVAL-001",
                "A backup that no call deleted is gone",
                "the backup, which stays until a DeleteBackup",
                first_miss,
            ),
        })
    }
}
