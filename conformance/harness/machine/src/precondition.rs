//! Whether the state allows an operation. One that the service has to reject is allowed too, as long as that is certain.
//!
//! On a real clock, an operation whose waits do not fit into the time that is left is not possible.

use crate::Feature;
use crate::operation::{Export, Files, Name, Operation, Scope, Setting, Source};
use crate::state::tokens::{Kind, Memory, Sent};
use crate::state::{BAND_S, INSTANT_S, JOB_S_MAX, State, TIME_TO_LIVE_CHANGE_S};

/// The class of a table may change twice in 30 days (TABLE-020). Its encryption and its billing mode may do so more often.
const RATIONED_MAX: usize = 2;

pub(super) fn allows(state: &State, operation: &Operation) -> bool {
    let is_free = |name: Option<Name>| name.is_none_or(|it| state.table(it).is_none());
    match *operation {
        Operation::CreateTable(name, _) | Operation::CreateTableWith(name, ..) => {
            is_free(Some(name))
        }
        Operation::SaveInstant
        | Operation::DefineExpiry(..)
        | Operation::Await
        | Operation::Restart(_)
        | Operation::Check { .. } => true,
        Operation::DeleteTable(name) => state.table(name).is_some_and(|it| {
            it.is_protected() || state.can_wait(state.left_s(state.previous_deletion_s(it), BAND_S))
        }),
        Operation::Configure(name, ref setting) => allows_setting(state, name, setting),
        Operation::Namesake(name, _) => state
            .table(name)
            .is_some_and(|it| !it.history.present().0.is_empty()),
        Operation::Write(ref write) => state.results_of(write).is_some() && write.has_request(),
        Operation::InvalidWrite(ref write) => state.rejects(write) && write.has_request(),
        Operation::Race(name, ref item, _) => state.key_of_race(name, item).is_some(),
        Operation::Overlap(ref operation, _) => allows(state, operation),
        Operation::Repeat(number) => {
            let sent = state.tokens.get(&number);
            sent.is_some_and(|it| allows_repetition(state, it))
        }
        Operation::ReuseToken(number) => {
            let sent = state.tokens.get(&number);
            sent.and_then(|it| state.memory_of(it)) == Some(Memory::Knows)
        }
        Operation::Fail(ref job) => {
            matches!(
                **job,
                Operation::Export(_) | Operation::Import(Files::Under(..), _, Some(_), _)
            ) && allows(state, job)
        }
        Operation::CheckReportedTime(name, _) => {
            allows_restore(state, Source::Latest(name))
                && state.can_wait(state.lag_s() + 2 * BAND_S)
        }
        Operation::SeeExpiry(name, ref key) => state
            .table(name)
            .is_some_and(|it| it.history.latest(key) == [None]),
        Operation::ListJobs(name, _)
        | Operation::CheckTable(name)
        | Operation::CheckExpiry(name) => state.table(name).is_some(),
        Operation::Wait(seconds) => state.can_wait(seconds),
        Operation::AwaitRestorable => state.can_wait(state.lag_s()),
        // However slow the requests were, every write so far has to lie before that instant.
        Operation::SaveInstantAfter(name, from, seconds) => {
            state.recoverable(name, from).is_some_and(|start| {
                state.now.s_max + BAND_S < start.s_max + seconds
                    && state.can_wait(state.left_s(Some(start.s_min + seconds), BAND_S))
            })
        }
        Operation::CreateBackup(name) => state.table(name).is_some(),
        Operation::DeleteBackup(number) => {
            state.has_backup(number) == Some(true)
                && state.backups.get(number).is_some_and(|it| !it.is_system)
        }
        Operation::Restore(source, name, _) => is_free(name) && allows_restore(state, source),
        Operation::Export(export) => allows_export(state, export),
        Operation::FailingExport(name) => {
            state.recovery(name).is_some() && state.can_wait(JOB_S_MAX)
        }
        Operation::Upload(ref object) => !object.begins_like_utf_16(),
        Operation::Import(ref files, ref definition, name, _) => {
            is_free(name) && state.imported(files, definition).is_some()
        }
        Operation::ForgetInstant(table, _) | Operation::CheckPast { table, .. } => {
            state.recovery(table).is_some()
        }
    }
}

fn allows_repetition(state: &State, sent: &Sent) -> bool {
    match (&sent.kind, state.memory_of(sent)) {
        (Kind::Transaction(_), Some(Memory::Knows)) => true,
        (Kind::Transaction(write), Some(Memory::HasForgotten)) => state.results_of(write).is_some(),
        (Kind::Export(export, ..), Some(Memory::Knows))
        | (Kind::Export(export, _, Some(_)), Some(Memory::HasForgotten)) => {
            allows_export(state, *export)
        }
        (Kind::Import(..), Some(Memory::Knows)) => true,
        // A table has to be in the way of a new import.
        (Kind::Import(name, table, _), _) => {
            name.is_some_and(|it| state.table(it).is_some()) && !state.is_making(table)
        }
        _ => false,
    }
}

fn allows_setting(state: &State, name: Name, setting: &Setting) -> bool {
    state.table(name).is_some_and(|table| match setting {
        Setting::Recovery(_) | Setting::ToggleStream(_) => true,
        Setting::NoRecovery => table.recovery.is_some(),
        Setting::ToggleTimeToLive(_) => {
            let before_s = state.left_s(table.time_to_live_changed_s, TIME_TO_LIVE_CHANGE_S);
            state.can_wait(
                before_s + i64::from(table.expiry_attribute.is_some()) * TIME_TO_LIVE_CHANGE_S,
            )
        }
        Setting::ToggleIndex(..) => table.shape.is_complete,
        // On a real clock, there may be no time to end the protection, or to clean up after it.
        Setting::ToggleProtection => state.wait_s_left.is_none(),
        Setting::Capacity(new) => {
            table.shape.is_complete
                && (new.capacity_units.is_some() || table.rationed_count < RATIONED_MAX)
        }
        Setting::Field(_) => table.rationed_count < RATIONED_MAX,
    })
}

fn allows_restore(state: &State, source: Source) -> bool {
    match source {
        Source::Backup(number) => state.has_backup(number) == Some(true),
        Source::Instant(name, instant) => state.recoverable(name, instant).is_some_and(|at| {
            state.is_restorable(at.s_min)
                || (state.has(Feature::RecentRestores) && at.s_min + INSTANT_S <= state.now.s_min)
        }),
        Source::Latest(name) => state
            .recovery(name)
            .is_some_and(|it| state.is_restorable(it.since_s)),
    }
}

fn allows_export(state: &State, export: Export) -> bool {
    match export.scope {
        Scope::Present => state.recovery(export.table).is_some(),
        Scope::Instant(it) => state
            .recoverable(export.table, it)
            .is_some_and(|at| state.is_restorable(at.s_min)),
        Scope::Period { from, to, .. } => {
            state
                .period(export.table, from, to)
                .is_some_and(|[_, to_s]| {
                    state.is_restorable(to_s)
                        && (!export.is_open_ended
                            || (state.may_end_now(export.table, from, to_s)
                                && state.can_wait(BAND_S)))
                })
        }
    }
}
