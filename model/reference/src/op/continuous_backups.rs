//! DescribeContinuousBackups and UpdateContinuousBackups (clauses `PITR-CFG-*` in `corpus/clauses`).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::continuous_backups::{
    ContinuousBackupsDescription, DescribeContinuousBackupsInput, DescribeContinuousBackupsOutput,
    PointInTimeRecoveryDescription, UpdateContinuousBackupsInput, UpdateContinuousBackupsOutput,
};

use super::create_backup::backups_being_enabled_error;
use crate::service::{Call, Service};
use crate::table::Table;
use crate::tenant::table_name;

pub(crate) fn describe_continuous_backups(
    service: &mut Service,
    call: &Call<'_>,
    input: &DescribeContinuousBackupsInput,
) -> Result<DescribeContinuousBackupsOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let reports_window_days = service.choices.reports_undocumented_members();
    let table = service.tenant(call.caller).table_for_backup(name, call.now_us)?;
    Ok(DescribeContinuousBackupsOutput {
        continuous_backups_description: Some(describe(table, call.now_us, reports_window_days)),
    })
}

pub(crate) fn update_continuous_backups(
    service: &mut Service,
    call: &Call<'_>,
    input: &UpdateContinuousBackupsInput,
) -> Result<UpdateContinuousBackupsOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let specification = &input.point_in_time_recovery_specification;
    let period_days = specification.recovery_period_in_days.map(i64::from);
    if !specification.point_in_time_recovery_enabled && period_days.is_some() {
        return Err(ServiceError::validation(
            "Invalid Request: Cannot specify RecoveryPeriodInDays when disabling point-in-time recovery.",
        ));
    }
    let serial = service.next_serial();
    let reports_window_days = service.choices.reports_undocumented_members();
    let lag_us = service.choices.latest_restorable_lag_us(serial);
    let position = service.commit_position();
    let history_us_max = service.history_us_max;
    let table = service.tenant(call.caller).table_for_backup(name, call.now_us)?;
    if !table.is_ready_for_backups(call.now_us) {
        return Err(backups_being_enabled_error(name));
    }
    let was_enabled = table.pitr.window().is_some();
    if specification.point_in_time_recovery_enabled {
        table.pitr.enable(position, table.active_us, period_days, lag_us);
        if let Some(max_us) = history_us_max {
            table.pitr.cap_window_length(max_us);
        }
    } else {
        table.pitr.disable();
    }
    let description = describe(table, call.now_us, reports_window_days);
    let (store, window) = (table.store, table.pitr.window().copied());
    service.storage.store_mut(store).set_recovery_window(window);
    if let Some(window) = window.filter(|_| !was_enabled) {
        let opened_at = service.recall_items_at(store, window.earliest_us(call.now_us));
        let enabled_at = service.commit_position();
        let table = service.tenant(call.caller).table_for_backup(name, call.now_us)?;
        table.pitr.set_start(opened_at, enabled_at);
    }
    Ok(UpdateContinuousBackupsOutput { continuous_backups_description: Some(description) })
}

/// Describes a table's continuous backups. ContinuousBackupsStatus becomes ENABLED automatically, independently of
/// point-in-time recovery (PITR-CFG-002). The restorable period is reported only while recovery is enabled
/// (PITR-CFG-003, -004).
fn describe(table: &Table, now_us: i64, reports_window_days: bool) -> ContinuousBackupsDescription {
    let recovery = match table.pitr.window() {
        Some(window) => PointInTimeRecoveryDescription {
            point_in_time_recovery_status: Some("ENABLED".to_owned()),
            recovery_period_in_days: Some(window.period_days as i32),
            earliest_restorable_date_time: Some(Timestamp(window.earliest_us(now_us))),
            latest_restorable_date_time: Some(Timestamp(window.latest_us(now_us))),
            point_in_time_recovery_window_days: reports_window_days.then_some(window.period_days as i32),
        },
        None => PointInTimeRecoveryDescription {
            point_in_time_recovery_status: Some("DISABLED".to_owned()),
            ..PointInTimeRecoveryDescription::default()
        },
    };
    ContinuousBackupsDescription {
        continuous_backups_status: if table.is_ready_for_backups(now_us) { "ENABLED" } else { "DISABLED" }.to_owned(),
        point_in_time_recovery_description: Some(recovery),
    }
}
