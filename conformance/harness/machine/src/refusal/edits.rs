//! Edits the body of a valid request so that it must be rejected for one reason, its *obstacle*. `refusal` calls it. Each edit returns
//! `None` if it does not apply to the request or to the current state.

use lookback_cases::json::Json;
use lookback_client::ledger::created_table_pointer;
use serde_json::{Value, json};

use super::{Obstacle, PlannedRefusal};
use crate::Api;
use crate::operation::Name;
use crate::state::State;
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

/// Applies the planned obstacle to `input`. It may insert a time as an expression, which the caller must replace with a variable.
pub(super) fn obstruct(input: &mut Value, planned: PlannedRefusal, state: &State) -> Option<()> {
    let table = planned.table;
    // The generator may also export other tables. Skip those: only the planned table's recovery window was prepared for the obstacle.
    if let Some(arn) = input.text("/TableArn")
        && arn != arn_of(state, table)?
    {
        return None;
    }
    match planned.obstacle {
        Obstacle::MissingTable => name_missing_table(input),
        Obstacle::TakenName => take_existing_name(input, planned.operation, state),
        Obstacle::UnknownBackup => {
            let arn = arn_of(state, table)? + "/backup/01700000000000-0a1b2c3d";
            replace(input, "/BackupArn", arn)
        }
        Obstacle::DeletedBackup => name_latest_backup(input, state, |backup| {
            !backup.is_system() && backup.existence(state.now) == Existence::Gone
        }),
        Obstacle::ExpiredBackup => name_latest_backup(input, state, |backup| {
            backup.is_system() && backup.existence(state.now) == Existence::Gone
        }),
        Obstacle::SystemBackup => name_latest_backup(input, state, |backup| {
            backup.is_system() && backup.existence(state.now) == Existence::Exists
        }),
        Obstacle::NoRecovery => name_table_without_window(input, state),
        Obstacle::BeforeWindow => {
            let mut instants = 0..state.instants.len();
            let instant = instants.rfind(|&instant| state.is_before_window(table, instant))?;
            replace_time(input, variable("instant", instant).into())
        }
        Obstacle::Future => replace_time(input, seconds_after(NOW, DAY_S)),
        Obstacle::ShortPeriod => {
            let end = seconds_after(input.text(PERIOD_START)?, SHORT_PERIOD_S);
            replace(input, PERIOD_END, end)
        }
        Obstacle::LongPeriod => lengthen_period(input, table, state),
        Obstacle::LongRecoveryPeriod if enables_recovery(input) => {
            set_recovery_period(input, RETENTION_DAYS + 1)
        }
        Obstacle::PeriodWithoutRecovery if !enables_recovery(input) => {
            set_recovery_period(input, 7)
        }
        Obstacle::SameTimeToLive => {
            let pointer = "/TimeToLiveSpecification/Enabled";
            let turns_on = input.at(pointer) == true;
            replace(input, pointer, !turns_on)
        }
        Obstacle::OtherTimeToLive if state.table(table)?.expiry_attribute.is_some() => {
            append(input, "/TimeToLiveSpecification/AttributeName", "2")
        }
        Obstacle::SecondStream => enable_second_stream(input, table, state),
        Obstacle::NewIndex => {
            let projection = json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": ["other"] });
            replace(
                input,
                "/GlobalSecondaryIndexOverride/0/Projection",
                projection,
            )
        }
        Obstacle::RepeatedKey => repeat_first_change(input),
        _ => None,
    }
}

fn name_missing_table(input: &mut Value) -> Option<()> {
    if let Some(tables) = input.get_mut("RequestItems") {
        let (_, changes) = tables.fields("").next()?;
        let change = changes.get(0)?.clone();
        tables.set(&full_name("missing"), json!([change]));
        return Some(());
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
fn take_existing_name(input: &mut Value, operation: Api, state: &State) -> Option<()> {
    let names = state.table_names();
    // Any table will do, and the number of instants varies which one it is.
    let name = names.get(state.instants.len() % names.len().max(1))?;
    replace(
        input,
        created_table_pointer(operation.name())?,
        full_name(name),
    )
}

fn name_latest_backup(
    input: &mut Value,
    state: &State,
    fits: impl Fn(&Backup) -> bool,
) -> Option<()> {
    let number = state.backups.iter().rposition(fits)?;
    replace(input, "/BackupArn", variable("backup", number))
}

fn name_table_without_window(input: &mut Value, state: &State) -> Option<()> {
    // Any time would be outside the window of such a table, which is a second obstacle. Only a restore can do without its time.
    if input.has(PERIOD_START) || input.has(EXPORT_TIME) {
        return None;
    }
    if input.unset(RESTORE_TIME).is_some() {
        input.set("UseLatestRestorableTime", true);
    }
    let mut names = state.table_names().into_iter();
    let name = names.find(|name| state.window(name).is_none())?;
    let arn = arn_of(state, name)?;
    replace(input, "/SourceTableName", full_name(name))
        .or_else(|| replace(input, "/SourceTableArn", arn.clone()))
        .or_else(|| replace(input, "/TableArn", arn))
}

/// Makes the export period too long, starting at the table's first saved instant. The end must be restorable, so that the length is the
/// only error.
fn lengthen_period(input: &mut Value, table: Name, state: &State) -> Option<()> {
    let first = *state.window(table)?.instants.first()?;
    if !state.is_restorable(state.instant(first).s_min + LONG_PERIOD_S) {
        return None;
    }
    let start = variable("instant", first);
    replace(input, PERIOD_END, seconds_after(&start, LONG_PERIOD_S))?;
    replace(input, PERIOD_START, start)
}

fn enables_recovery(input: &Value) -> bool {
    input.at("/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled") == true
}

fn set_recovery_period(input: &mut Value, days: i64) -> Option<()> {
    let specification = input.get_mut("PointInTimeRecoverySpecification")?;
    specification.set("RecoveryPeriodInDays", days);
    Some(())
}

/// Turns the request that disables a table's stream into one that enables another.
fn enable_second_stream(input: &mut Value, table: Name, state: &State) -> Option<()> {
    let requested = &state.table(table)?.requested;
    let other_view = match requested.text("/StreamSpecification/StreamViewType")? {
        "KEYS_ONLY" => "NEW_IMAGE",
        _ => "KEYS_ONLY",
    };
    let stream = json!({ "StreamEnabled": true, "StreamViewType": other_view });
    replace(input, "/StreamSpecification", stream)
}

/// Replaces the changes of a batch or a transaction with two copies of the first.
fn repeat_first_change(input: &mut Value) -> Option<()> {
    let changes = match input.get_mut("RequestItems") {
        Some(tables) => tables.as_object_mut()?.values_mut().next()?,
        None => input.get_mut("TransactItems")?,
    };
    let first = changes.get(0)?.clone();
    let mut second = first.clone();
    let action = second.as_object_mut()?.values_mut().next()?;
    // Equal numbers are one key, however they are written.
    for pointer in ["/Item/pk/N", "/Item/sk/N", "/Key/pk/N", "/Key/sk/N"] {
        if action
            .text(pointer)
            .is_some_and(|it| it.parse::<i64>().is_ok())
        {
            append(action, pointer, ".0");
        }
    }
    *changes = json!([first, second]);
    Some(())
}

/// The variable with the ARN of a table, if that exists.
fn arn_of(state: &State, table: Name) -> Option<String> {
    Some(variable("arn", *state.positions.get(table)?))
}

/// Replaces the time of a restore or of a full export.
fn replace_time(input: &mut Value, time: Value) -> Option<()> {
    if input.has(RESTORE_TIME) {
        replace(input, RESTORE_TIME, time)
    } else {
        replace(input, EXPORT_TIME, time)
    }
}

/// `None` if the request lacks the field.
fn replace(input: &mut Value, pointer: &str, new: impl Into<Value>) -> Option<()> {
    *input.pointer_mut(pointer)? = new.into();
    Some(())
}

/// Adds to the text of a field. `None` if the request lacks it.
fn append(input: &mut Value, pointer: &str, suffix: &str) -> Option<()> {
    let text = format!("{}{suffix}", input.text(pointer)?);
    replace(input, pointer, text)
}
