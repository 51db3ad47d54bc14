//! A SYSTEM backup lasts until the expiry that it reports, and no longer (SYSTEM-BACKUP-004, -006).
//!
//! That expiry lies 35 days after its creation, as AWS documents, or one recovery period after it, as was recorded
//! (SYSTEM-BACKUP-005). The period follows from the calls, so a service cannot choose any other lifetime by reporting
//! it.

use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};

use super::backups::Backup;
use super::tables::Period;
use super::{Specification, time_us, violation};
use crate::verdict::Violation;
use crate::witness::format_duration;

const RETENTION_DAYS: i64 = 35;
const RETENTION_US: i64 = RETENTION_DAYS * DAY_US;
/// How far the service's clock may drift in 35 days from that of the recorder, the process that recorded the history.
/// It applies when a backup's age is measured on the recorder's clock alone.
const DRIFT_US_MAX: i64 = HOUR_US;

pub(super) fn judge(spec: &Specification<'_>, backup: &Backup<'_>) -> Vec<Violation> {
    let created_us = backup.details.get("BackupCreationDateTime").and_then(time_us);
    let Some(created_us) = created_us.filter(|it| spec.is_exclusive && spec.clock.knows(*it)) else {
        // The age is then measured from the backup's first description, which needs only the recorder's clock.
        let described_us = backup.first_description.returned_us;
        let gone_us = described_us.saturating_add(RETENTION_US + DRIFT_US_MAX);
        return Vec::from_iter(overdue(backup, gone_us, RETENTION_US));
    };
    let (deleted_us, _) = spec.clock.on_recorder_us(created_us);
    let period = spec.tables.period_at_deletion(backup.table(), deleted_us);
    let clause = if is_known_short(period) { "SYSTEM-BACKUP-005" } else { "SYSTEM-BACKUP-004" };
    let mut violations = Vec::new();
    let mut lifetimes_us = Vec::new();
    for (expires_us, call) in &backup.reported_expiries_us {
        let lifetime_us = expires_us - created_us;
        if is_lawful(lifetime_us, period) {
            lifetimes_us.push(lifetime_us);
            continue;
        }
        let summary = wrong_expiry_summary(backup, lifetime_us, period);
        let facts = vec![call.fact("reported the expiry time")];
        violations.push(violation(clause, summary, &lawful_expiry(period), facts));
    }
    // Each report binds the service. Without one, the backup may have any lawful lifetime.
    let kept_us = lifetimes_us.iter().copied().max();
    let kept_us = kept_us.unwrap_or(period.days_min.min(RETENTION_DAYS) * DAY_US);
    let lifetime_us_max = lifetimes_us.iter().copied().min().unwrap_or(RETENTION_US);
    let tolerance_us = SECOND_US.saturating_add(spec.skew_us);

    let (_, gone_us) = spec.clock.on_recorder_us(created_us + lifetime_us_max);
    let gone_us = gone_us.saturating_add(tolerance_us);
    violations.extend(overdue(backup, gone_us, lifetime_us_max));

    let (kept_until_us, _) = spec.clock.on_recorder_us(created_us + kept_us);
    if let Some(call) = backup.missed_before(kept_until_us.saturating_sub(tolerance_us)) {
        let lifetime = format_duration(kept_us);
        let headline = format!("A SYSTEM backup is gone before its {lifetime} are over");
        let expected = format!(
            "the backup, which lasts {lifetime}, and so for another {} at this call",
            format_duration(kept_until_us.saturating_sub(call.returned_us))
        );
        violations.push(backup.missing_backup_violation(clause, &headline, &expected, call));
    }
    violations
}

fn is_lawful(lifetime_us: i64, period: Period) -> bool {
    let periods_days = period.days_min..=period.days_max.min(RETENTION_DAYS);
    periods_days.chain([RETENTION_DAYS]).any(|days| (lifetime_us - days * DAY_US).abs() < SECOND_US)
}

/// Whether the calls show that the period may have been shorter. That of an unknown table reaches beyond 35 days.
fn is_known_short(period: Period) -> bool {
    period.days_min < RETENTION_DAYS && period.days_max <= RETENTION_DAYS
}

fn lawful_expiry(period: Period) -> String {
    let expiry = format!("a BackupExpiryDateTime {RETENTION_DAYS} days after the creation");
    match (is_known_short(period), period.days_min == period.days_max) {
        (false, _) => expiry,
        (true, true) => format!("{expiry}, or after the recovery period of {} days", period.days_min),
        (true, false) => format!("{expiry}, or after the recovery period"),
    }
}

fn wrong_expiry_summary(backup: &Backup<'_>, lifetime_us: i64, period: Period) -> String {
    let arn = backup.arn;
    if is_known_short(period) {
        return format!(
            "The lifetime of a SYSTEM backup is neither 35 days nor its recovery period. {arn} reports an expiry {} {} its creation, which is {} {} than 35 days.",
            format_duration(lifetime_us),
            if lifetime_us < 0 { "before" } else { "after" },
            format_duration(lifetime_us - RETENTION_US),
            if lifetime_us < RETENTION_US { "less" } else { "more" }
        );
    }
    let error_us = lifetime_us - RETENTION_US;
    format!(
        "The expiry time of a SYSTEM backup is not 35 days after its creation. That of {arn} is {} too {}.",
        format_duration(error_us),
        if error_us < 0 { "early" } else { "late" }
    )
}

/// Reports a call that still found the backup after `gone_us`, when its lifetime was over.
fn overdue(backup: &Backup<'_>, gone_us: i64, lifetime_us: i64) -> Option<Violation> {
    let call = backup.found_by.iter().find(|call| call.sent_us > gone_us)?;
    let summary = format!(
        "A SYSTEM backup outlives its {}. {} still finds {}.",
        format_duration(lifetime_us),
        call.operation,
        backup.arn
    );
    let first = Some(backup.first_description).filter(|it| it.id != call.id);
    let first = first.map(|it| it.fact("showed the backup"));
    let facts = first.into_iter().chain([call.fact("found the expired backup")]).collect();
    let overdue = format_duration(call.sent_us.saturating_sub(gone_us));
    let expected = format!("no such backup: it had to be gone {overdue} before this call");
    Some(violation("SYSTEM-BACKUP-006", summary, &expected, facts))
}
