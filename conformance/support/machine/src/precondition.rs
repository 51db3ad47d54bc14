//! Whether the state allows an operation. One that the service has to reject is allowed too, as long as that is certain.
//!
//! On a real clock, an operation whose waits do not fit into the time that is left is not possible.

use crate::Feature;
use crate::operation::{Export, Name, Operation, Scope, Setting, Source};
use crate::state::{BAND_S, INSTANT_S, JOB_S_MAX, State, TIME_TO_LIVE_CHANGE_S};

/// A token lasts ten minutes (ITEM-019).
const TOKEN_S: i64 = 540;

pub(super) fn allows(state: &State, operation: &Operation) -> bool {
    match *operation {
        Operation::CreateTable(..)
        | Operation::SaveInstant
        | Operation::DefineExpiry(_)
        | Operation::Await
        | Operation::Check { .. } => true,
        Operation::DeleteTable(name) => state.table(name).is_some_and(|it| {
            it.is_protected || state.can_wait(state.left_s(state.previous_deletion_s(it), BAND_S))
        }),
        Operation::Configure(name, ref setting) => allows_setting(state, name, setting),
        Operation::Namesake(name, _) => state
            .table(name)
            .is_some_and(|it| !it.history.present().0.is_empty()),
        Operation::Write(ref write) => state.results_of(write).is_some() && write.has_request(),
        Operation::InvalidWrite(ref write) => state.rejects(write) && write.has_request(),
        Operation::Race(name, ref item, _) => state.key_of_race(name, item).is_some(),
        Operation::Overlap(ref operation, _) => allows(state, operation),
        Operation::RepeatTransaction => {
            let sent = state.transaction.as_ref().map(|it| it.1);
            sent.is_some_and(|it| state.now.s_max - it.s_max < TOKEN_S)
        }
        Operation::RepeatImport(name) => state.table(name).is_some_and(|it| it.import.is_some()),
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
        Operation::DeleteBackup(number) => state.has_backup(number) == Some(true),
        Operation::Restore(source, ..) => allows_restore(state, source),
        Operation::Export(export) => allows_export(state, export),
        Operation::FailingExport(name) => {
            state.recovery(name).is_some() && state.can_wait(JOB_S_MAX)
        }
        Operation::Upload(ref object) => !object.begins_like_utf_16(),
        Operation::Import(ref files, ref definition, _) => {
            state.imported(files, definition).is_some()
        }
        Operation::ForgetInstant(table, _) | Operation::CheckPast { table, .. } => {
            state.recovery(table).is_some()
        }
    }
}

fn allows_setting(state: &State, name: Name, setting: &Setting) -> bool {
    state.table(name).is_some_and(|table| match setting {
        Setting::Recovery(_) | Setting::ToggleStream(_) => true,
        Setting::NoRecovery => table.recovery.is_some(),
        Setting::ToggleTimeToLive => {
            let before_s = state.left_s(table.time_to_live_changed_s, TIME_TO_LIVE_CHANGE_S);
            state.can_wait(before_s + i64::from(table.has_time_to_live) * TIME_TO_LIVE_CHANGE_S)
        }
        Setting::ToggleIndex(_) => table.shape.is_complete,
        Setting::ToggleProtection => state.can_wait(BAND_S),
        Setting::RaiseCapacity => {
            table.shape.is_complete && !table.shape.definition.has_global_index()
        }
    })
}

fn allows_restore(state: &State, source: Source) -> bool {
    match source {
        Source::Backup(number) => state.has_backup(number).is_some(),
        Source::Instant(name, instant) if state.is_before_window(name, instant) => true,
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
