//! Backups must be available: one that was acknowledged and not deleted can be restored (SURVIVAL-001), and deleting a
//! table with point-in-time recovery leaves a SYSTEM backup (SYSTEM-BACKUP-001).
//!
//! A backup cannot be restored if every attempt fails through the service's fault: by three internal errors in a row,
//! or by a rejection that is neither temporary nor about the caller's rights or request. A missing SYSTEM backup needs
//! a complete listing between 60 s and 34 days after the table has gone, or correspondingly less after a shorter
//! recovery period (SYSTEM-BACKUP-005). The 60 s are not documented, so that rule counts as inferred. Under `dynamodb`
//! and `dynamodb-observed`, another client may have deleted a backup or disabled recovery, so an absent backup makes
//! the verdict only unknown.

use crate::contract::{Contract, Grade};
use crate::trace::{Backup, CallSummary, MissingSystemBackup, Trace};
use crate::verdict::{Fact, Role, Source, Violation, Witness};
use crate::witness::format_duration;

/// A violation for each unavailable backup of a kind that the contract covers.
pub(super) fn judge(trace: &Trace, contract: &Contract) -> Vec<Violation> {
    let contract_covers = |kind| contract.promise(kind).is_some();
    let covered_backups = trace.unrestorable_backups.iter().filter(|backup| contract_covers(backup.origin.kind));
    let mut violations: Vec<_> = covered_backups.filter_map(|backup| unrestorable_violation(trace, backup)).collect();
    if contract_covers("system-backup") {
        violations
            .extend(trace.missing_system_backups.iter().map(|missing| missing_system_backup_violation(trace, missing)));
    }
    violations
}

fn unrestorable_violation(trace: &Trace, backup: &Backup) -> Option<Violation> {
    let (restore, error) = backup.failed_restore()?;
    let facts = vec![
        call_fact(Role::Write, &backup.origin.call, "was acknowledged"),
        call_fact(Role::Read, restore, &format!("returned {error}")),
    ];
    let clause = match backup.origin.kind {
        "system-backup" => "SYSTEM-BACKUP-004",
        _ => "SURVIVAL-001",
    };
    let summary = format!(
        "An acknowledged backup cannot be restored. No call deleted {}, and its restore returned {error}.",
        backup.arn
    );
    Some(violation(trace, clause, summary, "a restore of the backup", facts))
}

fn missing_system_backup_violation(trace: &Trace, missing: &MissingSystemBackup) -> Violation {
    let facts = vec![
        call_fact(Role::Read, &missing.pitr_enabled_call, "reported recovery as enabled"),
        call_fact(Role::Write, &missing.deletion, "was acknowledged"),
        call_fact(Role::Read, &missing.listing, "did not list the backup"),
    ];
    let summary = format!(
        "A SYSTEM backup is missing. {} was deleted with point-in-time recovery enabled, and a complete listing {} later \
         does not show its backup.",
        missing.table,
        format_duration(missing.listing.interval_us.0.saturating_sub(missing.deletion.interval_us.1))
    );
    // The backup is documented, but the deadline for listing it rests on observation.
    let expected = format!("a SYSTEM backup of {}", missing.table);
    Violation { grade: Grade::Inference, ..violation(trace, "SYSTEM-BACKUP-001", summary, &expected, facts) }
}

/// A violation of a clause that needs no search: the events in `facts` contradict it directly.
pub(super) fn violation(trace: &Trace, clause: &str, summary: String, expected: &str, facts: Vec<Fact>) -> Violation {
    let witness = Witness { expected: expected.to_owned(), ..Witness::amid_faults(trace, summary, facts) };
    Violation::of_clause(clause, witness)
}

/// Describes a call and its outcome as an event of a witness.
pub(super) fn call_fact(role: Role, call: &CallSummary, outcome: &str) -> Fact {
    let what = format!("{} {outcome}", call.operation);
    let fact = Fact::of(role, Source::Call(call.id));
    fact.by_client(call.client, what, call.interval_us, call.interval_us.1)
}
