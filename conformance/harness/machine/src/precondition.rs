//! Decides whether an operation may be added to a program. `Machine::attempt` calls it. An operation is allowed if the
//! behaviour of a correct service is predictable, so a request that must be rejected is allowed too.
//!
//! On a real clock, an operation is not allowed if its waits exceed the remaining time.

use crate::Feature;
use crate::operation::{Export, ExportScope, Import, ImportFiles, Name, Number, Operation, RestoreSource, Setting};
use crate::state::MachineState;
use crate::state::tables::TableFacts;
use crate::state::tokens::{SentKind, TokenStatus};
use crate::time::{BAND_S, INSTANT_S, JOB_S_MAX, TIME_TO_LIVE_CHANGE_S};

/// The class of a table may change twice in 30 days (TABLE-020). Its encryption and its billing mode may do so more
/// often.
const LIMITED_CHANGES_MAX: usize = 2;

pub fn allows(state: &MachineState, operation: &Operation) -> bool {
    match operation {
        Operation::CreateTable { name, .. } => !state.has_table(name),
        Operation::DeleteTable(name) => allows_deletion(state, name),
        Operation::Configure(name, setting) => {
            state.table(name).is_some_and(|table| allows_setting(state, table, setting))
        }
        // The table in the other region or account gets an item under one of this table's keys, so there has to be one.
        Operation::Namesake(name, _) => {
            state.table(name).is_some_and(|table| !table.history.present().entries.is_empty())
        }

        Operation::Write(write) => state.predict_write(write).is_some() && write.has_request(),
        Operation::InvalidWrite(write) => state.is_certain_to_reject(write) && write.has_request(),
        Operation::Race { table, item, .. } => state.key_of_race(table, item).is_some(),
        Operation::Overlap { operation, .. } => allows(state, operation),
        Operation::BackUpDuring(table, setting) => {
            allows(state, &Operation::Configure(table, setting.clone()))
                && allows(state, &Operation::CreateBackup(table))
        }

        Operation::DeleteBackup(number) => state.on_demand_backups().contains(number),
        Operation::Restore { source, name, .. } => is_free(state, *name) && allows_restore(state, *source),
        Operation::Export(export) | Operation::FailExport(export) => allows_export(state, *export),
        // A correct service may take such an object for UTF-16, and fail to import it.
        Operation::Upload(object) => !object.begins_like_utf_16(),
        Operation::Import(import) => allows_import(state, import),

        Operation::Repeat(token) => allows_repetition(state, *token),
        Operation::ReuseToken(token) => {
            let sent = state.tokens.get(token);
            sent.is_some_and(|sent| state.token_status(sent) == TokenStatus::Remembered)
        }
        Operation::FailImport(import) => {
            let is_uploaded = matches!(import.files, ImportFiles::Uploaded(_));
            is_uploaded && import.name.is_some() && allows_import(state, import)
        }
        Operation::StrayExport(table) => state.window(table).is_some() && state.can_wait(JOB_S_MAX),

        Operation::Wait(seconds) => state.can_wait(*seconds),
        Operation::AwaitRestorable => state.can_wait(state.lag_s()),
        Operation::SaveInstantAfter { table, from, seconds } => allows_instant_after(state, table, *from, *seconds),

        // The item must be certain to be gone, so "no item" is the only version that its key may hold.
        Operation::SeeExpiry { table, key } => {
            state.table(table).is_some_and(|table| table.history.latest(key) == [None])
        }
        Operation::CheckReportedTime { table, .. } => {
            allows_restore(state, RestoreSource::Latest(table)) && state.can_wait(state.lag_s() + 2 * BAND_S)
        }

        Operation::RecoverWindowEnd { table, .. } => {
            state.window(table).is_some_and(|window| state.is_restorable(window.since_s + BAND_S))
        }
        Operation::LookForBackup(number, _) => state.has_backup(*number) || state.expired_backups().contains(number),

        Operation::CreateBackup(table)
        | Operation::Stamp { table, .. }
        | Operation::CheckTable(table)
        | Operation::CheckExpiry(table)
        | Operation::ListJobs { table, .. } => state.has_table(table),
        Operation::ForgetInstant { table, .. } | Operation::CheckPast { table, .. } => state.window(table).is_some(),
        Operation::ChangeBackupsBetweenPages => state.has(Feature::Backups),
        Operation::Await
        | Operation::ListBackups { .. }
        | Operation::ChangeItemsBetweenPages
        | Operation::Restart(_)
        | Operation::SaveInstant
        | Operation::DefineExpiry { .. }
        | Operation::Check { .. } => true,
    }
}

/// Whether a new table can have this name. One without a name gets a unique one.
fn is_free(state: &MachineState, name: Option<Name>) -> bool {
    name.is_none_or(|name| !state.has_table(name))
}

fn allows_deletion(state: &MachineState, name: Name) -> bool {
    let Some(table) = state.table(name) else {
        return false;
    };
    // A protected table rejects the request at once. Otherwise the program may need to wait, so that the new SYSTEM
    // backup can be distinguished from that of an earlier table with the same name.
    table.is_protected() || state.can_wait_after(state.previous_deletion_s(table), BAND_S)
}

fn allows_setting(state: &MachineState, table: &TableFacts, setting: &Setting) -> bool {
    let is_within_change_quota = table.limited_change_count < LIMITED_CHANGES_MAX;
    match setting {
        Setting::Recovery { .. } | Setting::ToggleStream(_) | Setting::ToggleTag => true,
        Setting::NoRecovery => table.window.is_some(),
        Setting::ToggleTimeToLive(_) => {
            // The previous change has to end first. If this one turns it off, the program waits for its end too.
            let before_s = state.remaining_s(table.time_to_live_changed_s, TIME_TO_LIVE_CHANGE_S);
            let turns_off = table.expiry_attribute.is_some();
            let after_s = if turns_off { TIME_TO_LIVE_CHANGE_S } else { 0 };
            state.can_wait(before_s + after_s)
        }
        // A valid change of indexes or capacity can be built only if the present ones are known.
        Setting::ToggleIndex { .. } => table.shape.is_complete,
        // On a real clock, there may be no time to end the protection, or to clean up after it.
        Setting::ToggleProtection => !state.has_real_clock(),
        Setting::Capacity(new) => table.shape.is_complete && (new.is_provisioned() || is_within_change_quota),
        Setting::Field(_) => is_within_change_quota,
    }
}

fn allows_restore(state: &MachineState, source: RestoreSource) -> bool {
    match source {
        RestoreSource::Backup(number) => state.has_backup(number),
        RestoreSource::Instant { table, instant } => {
            let Some(time) = state.time_in_window(table, instant) else {
                return false;
            };
            let is_past = time.s_min + INSTANT_S <= state.now.s_min;
            state.is_restorable(time.s_min) || (is_past && state.has(Feature::RecentRestores))
        }
        RestoreSource::Latest(table) => state.window(table).is_some_and(|window| state.is_restorable(window.since_s)),
    }
}

fn allows_export(state: &MachineState, export: Export) -> bool {
    let table = export.table;
    let is_restorable = |instant| {
        let time = state.time_in_window(table, instant);
        time.is_some_and(|time| state.is_restorable(time.s_min))
    };
    match export.scope {
        ExportScope::Present => state.window(table).is_some(),
        ExportScope::Instant(instant) => is_restorable(instant),
        ExportScope::Period(period) => {
            if !state.is_valid_period(table, period.from, period.to) || !is_restorable(period.to) {
                return false;
            }
            if !export.is_open_ended {
                return true;
            }
            // A wait follows an open-ended export, so that the next write is certain to be outside its period.
            state.can_extend_to_present(table, period.from, period.to) && state.can_wait(BAND_S)
        }
    }
}

fn allows_import(state: &MachineState, import: &Import) -> bool {
    is_free(state, import.name) && state.imported(import).is_some()
}

fn allows_repetition(state: &MachineState, token: Number) -> bool {
    let Some(sent) = state.tokens.get(&token) else {
        return false;
    };
    match (&sent.kind, state.token_status(sent)) {
        (SentKind::Transaction(_) | SentKind::Import(_), TokenStatus::Remembered) => true,
        (SentKind::Export(sent), TokenStatus::Remembered) => allows_export(state, sent.export),

        // With a forgotten token, the request is a new one.
        (SentKind::Transaction(write), TokenStatus::Expired) => state.predict_write(write).is_some(),
        (SentKind::Export(sent), TokenStatus::Expired) => !sent.has_failed() && allows_export(state, sent.export),
        (SentKind::Transaction(_) | SentKind::Export(_), TokenStatus::Uncertain) => false,

        // Even if the service treats the request as a new import, it has no effect while the table name is taken.
        (SentKind::Import(sent), TokenStatus::Uncertain | TokenStatus::Expired) => {
            !is_free(state, sent.name) && !state.is_creating_table(&sent.full_name)
        }
    }
}

fn allows_instant_after(state: &MachineState, table: Name, from: Number, seconds: i64) -> bool {
    let Some(start) = state.time_in_window(table, from) else {
        return false;
    };
    let end = start.plus(seconds);
    // However slow the requests were, every write so far has to lie before the new instant.
    let follows_all_writes = state.now.s_max + BAND_S < end.s_max;
    follows_all_writes && state.can_wait_after(Some(end.s_min), BAND_S)
}
