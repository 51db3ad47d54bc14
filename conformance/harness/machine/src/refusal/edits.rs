//! Edits the body of a valid request so that it must be rejected for one reason, its [`Obstacle`]. `refusal` calls it.
//!
//! Each edit returns the new body, or `None` if it does not apply to the request or to the current state. A body refers
//! to ARNs and times through [variables](variable), such as `${backup0}`, because their values are known only when the
//! program runs.

use lookback_client::ledger::created_table_pointer;
use lookback_findings::json::Json;
use serde_json::{Value, json};

use super::{Obstacle, PlannedRefusal};
use crate::Api;
use crate::operation::Name;
use crate::state::MachineState;
use crate::state::backups::{Backup, Existence};
use crate::step::{NOW, full_name, seconds_after, variable};
use crate::time::{DAY_S, HOUR_S, RETENTION_DAYS};

pub(super) const RESTORE_TIME: &str = "/RestoreDateTime";
pub(super) const EXPORT_TIME: &str = "/ExportTime";
const PERIOD_START: &str = "/IncrementalExportSpecification/ExportFromTime";
pub(super) const PERIOD_END: &str = "/IncrementalExportSpecification/ExportToTime";

/// Ten minutes, where an incremental export needs fifteen.
const SHORT_PERIOD_S: i64 = 600;
/// An hour more than an incremental export may cover.
const LONG_PERIOD_S: i64 = DAY_S + HOUR_S;
/// A recovery period that would be valid if the request turned recovery on.
const VALID_RECOVERY_DAYS: i64 = 7;

/// The body of a request with the planned obstacle. A time in it may be an expression, which the caller must replace
/// with a variable.
pub(super) fn obstruct(input: Value, planned: PlannedRefusal, state: &MachineState) -> Option<Value> {
    let table = planned.table;
    // The generator may also export other tables. Skip those: only the planned table's recovery window was prepared for
    // the obstacle.
    if let Some(arn) = input.text("/TableArn")
        && arn != arn_of(state, table)?
    {
        return None;
    }
    match planned.obstacle {
        Obstacle::MissingTable => name_missing_table(input),
        Obstacle::TakenName => take_existing_name(input, planned.operation, state),
        Obstacle::UnknownBackup => name_unknown_backup(input, table, state),
        Obstacle::DeletedBackup => name_latest_backup(input, state, |backup| {
            !backup.is_system() && backup.existence(state.now) == Existence::Gone
        }),
        Obstacle::ExpiredBackup => name_latest_backup(input, state, |backup| {
            backup.is_system() && backup.existence(state.now) == Existence::Gone
        }),
        Obstacle::SystemBackup => name_latest_backup(input, state, |backup| {
            backup.is_system() && backup.existence(state.now) == Existence::Exists
        }),
        Obstacle::NoRecovery => name_table_without_recovery(input, state),
        Obstacle::BeforeWindow => name_time_before_window(input, table, state),
        Obstacle::Future => replace_time(input, seconds_after(NOW, DAY_S)),
        Obstacle::ShortPeriod => shorten_export_period(input),
        Obstacle::LongPeriod => lengthen_export_period(input, table, state),
        // A day more than the longest recovery period.
        Obstacle::LongRecoveryPeriod if enables_recovery(&input) => set_recovery_period(input, RETENTION_DAYS + 1),
        Obstacle::PeriodWithoutRecovery if !enables_recovery(&input) => set_recovery_period(input, VALID_RECOVERY_DAYS),
        Obstacle::LongRecoveryPeriod | Obstacle::PeriodWithoutRecovery => None,
        Obstacle::SameTimeToLive => request_present_time_to_live(input),
        Obstacle::OtherTimeToLive => name_other_expiry_attribute(input, table, state),
        Obstacle::SecondStream => enable_second_stream(input, table, state),
        Obstacle::NewIndex => change_index_projection(input),
        Obstacle::RepeatedKey => repeat_first_change(input),
        // No edit produces these. Each has its own operation in the machine.
        Obstacle::Protection | Obstacle::UsedToken | Obstacle::FalseCondition | Obstacle::InvalidWrite => None,
    }
}

/// Makes a request name a table that does not exist.
fn name_missing_table(mut input: Value) -> Option<Value> {
    // A batch keeps its valid changes, and gets a copy of the first for a missing table.
    if let Some(tables) = input.get_mut("RequestItems") {
        let changes = tables.as_object()?.values().next()?;
        let change = changes.get(0)?.clone();
        tables.set(&full_name("missing"), json!([change]));
        return Some(input);
    }
    let pointers = [
        "/TableName",
        "/SourceTableName",
        "/SourceTableArn",
        "/TableArn",
        // The second change of a transaction, so that a careless service has applied the first.
        "/TransactItems/1/Update/TableName",
    ];
    let pointer = pointers.into_iter().find(|pointer| input.has(pointer))?;
    append(input, pointer, "-missing")
}

/// Gives the new table the name of an existing one.
fn take_existing_name(input: Value, operation: Api, state: &MachineState) -> Option<Value> {
    let names = state.table_names();
    if names.is_empty() {
        return None;
    }
    // Any table will do. There is no random generator here, so an unrelated count varies the choice.
    let name = names.get(state.instants.len() % names.len())?;
    let pointer = created_table_pointer(operation)?;
    replace(input, pointer, full_name(name))
}

/// Names a backup whose ARN is well formed, but which was never taken.
fn name_unknown_backup(input: Value, table: Name, state: &MachineState) -> Option<Value> {
    let arn = arn_of(state, table)? + "/backup/01700000000000-0a1b2c3d";
    replace(input, "/BackupArn", arn)
}

/// Names the latest of the backups that `fits`.
fn name_latest_backup(input: Value, state: &MachineState, fits: impl Fn(&Backup) -> bool) -> Option<Value> {
    let number = state.backups.iter().rposition(fits)?;
    replace(input, "/BackupArn", variable("backup", number))
}

/// Makes a restore or an export read a table whose point-in-time recovery is off.
fn name_table_without_recovery(mut input: Value, state: &MachineState) -> Option<Value> {
    // Such a table has no valid time, so a time in the request would be a second obstacle. A restore can ask for the
    // latest time instead.
    if input.has(PERIOD_START) || input.has(EXPORT_TIME) {
        return None;
    }
    if input.unset(RESTORE_TIME).is_some() {
        input.set("UseLatestRestorableTime", true);
    }
    let mut names = state.table_names().into_iter();
    let name = names.find(|name| state.window(name).is_none())?;
    let arn = arn_of(state, name)?;
    if input.has("/SourceTableName") {
        replace(input, "/SourceTableName", full_name(name))
    } else if input.has("/SourceTableArn") {
        replace(input, "/SourceTableArn", arn)
    } else {
        replace(input, "/TableArn", arn)
    }
}

/// Asks for the latest of the program's saved times that lies before the table's recovery window.
fn name_time_before_window(input: Value, table: Name, state: &MachineState) -> Option<Value> {
    let mut instants = 0..state.instants.len();
    let instant = instants.rfind(|&instant| state.is_before_window(table, instant))?;
    replace_time(input, variable("instant", instant).into())
}

fn shorten_export_period(input: Value) -> Option<Value> {
    let end = seconds_after(input.text(PERIOD_START)?, SHORT_PERIOD_S);
    replace(input, PERIOD_END, end)
}

/// Makes the export period too long, starting at the table's first saved time. The end must be restorable, so that the
/// length is the only error.
fn lengthen_export_period(input: Value, table: Name, state: &MachineState) -> Option<Value> {
    let first = *state.window(table)?.instants.first()?;
    if !state.is_restorable(state.instant(first).s_min + LONG_PERIOD_S) {
        return None;
    }
    let start = variable("instant", first);
    let input = replace(input, PERIOD_END, seconds_after(&start, LONG_PERIOD_S))?;
    replace(input, PERIOD_START, start)
}

fn enables_recovery(input: &Value) -> bool {
    input.at("/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled") == true
}

fn set_recovery_period(mut input: Value, days: i64) -> Option<Value> {
    let specification = input.get_mut("PointInTimeRecoverySpecification")?;
    specification.set("RecoveryPeriodInDays", days);
    Some(input)
}

/// The valid request turns the time to live on or off, so its opposite asks for the setting that the table already has.
fn request_present_time_to_live(input: Value) -> Option<Value> {
    let pointer = "/TimeToLiveSpecification/Enabled";
    let turns_on = input.at(pointer) == true;
    replace(input, pointer, !turns_on)
}

/// Makes the request that turns the time to live off name another attribute than the one for which it is on.
fn name_other_expiry_attribute(input: Value, table: Name, state: &MachineState) -> Option<Value> {
    let is_on = state.table(table)?.expiry_attribute.is_some();
    if !is_on {
        return None;
    }
    append(input, "/TimeToLiveSpecification/AttributeName", "2")
}

/// Turns the request that disables a table's stream into one that enables another.
fn enable_second_stream(input: Value, table: Name, state: &MachineState) -> Option<Value> {
    let requested = &state.table(table)?.requested;
    let other_view = match requested.text("/StreamSpecification/StreamViewType")? {
        "KEYS_ONLY" => "NEW_IMAGE",
        _ => "KEYS_ONLY",
    };
    let stream = json!({ "StreamEnabled": true, "StreamViewType": other_view });
    replace(input, "/StreamSpecification", stream)
}

/// Gives the first index that a restore lists another projection, which makes it an index that the source lacks.
fn change_index_projection(input: Value) -> Option<Value> {
    let pointer = "/GlobalSecondaryIndexOverride/0/Projection";
    let projection = json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": ["other"] });
    replace(input, pointer, projection)
}

/// Replaces the changes of a batch or a transaction with two copies of the first.
fn repeat_first_change(mut input: Value) -> Option<Value> {
    let changes = match input.get_mut("RequestItems") {
        Some(tables) => tables.as_object_mut()?.values_mut().next()?,
        None => input.get_mut("TransactItems")?,
    };
    let first = changes.get(0)?.clone();
    let mut second = first.clone();
    // A change is an object with a single field, such as `PutRequest` or `Update`.
    let action = second.as_object_mut()?.values_mut().next()?;
    respell_key(action);
    *changes = json!([first, second]);
    Some(input)
}

/// Writes the whole numbers in the key of an action differently, such as `7` as `7.0`. It is still the same key.
fn respell_key(action: &mut Value) {
    for pointer in ["/Item/pk/N", "/Item/sk/N", "/Key/pk/N", "/Key/sk/N"] {
        if let Some(Value::String(number)) = action.pointer_mut(pointer)
            && number.parse::<i64>().is_ok()
        {
            number.push_str(".0");
        }
    }
}

/// The variable with the ARN of a table, if that exists.
fn arn_of(state: &MachineState, table: Name) -> Option<String> {
    Some(variable("arn", *state.positions.get(table)?))
}

/// Replaces the time of a restore or of a full export.
fn replace_time(input: Value, time: Value) -> Option<Value> {
    if input.has(RESTORE_TIME) { replace(input, RESTORE_TIME, time) } else { replace(input, EXPORT_TIME, time) }
}

/// The body with a new value in a field. `None` if it lacks the field.
fn replace(mut input: Value, pointer: &str, new: impl Into<Value>) -> Option<Value> {
    *input.pointer_mut(pointer)? = new.into();
    Some(input)
}

/// The body with a suffix added to the text of a field. `None` if it lacks the field.
fn append(input: Value, pointer: &str, suffix: &str) -> Option<Value> {
    let text = format!("{}{suffix}", input.text(pointer)?);
    replace(input, pointer, text)
}
