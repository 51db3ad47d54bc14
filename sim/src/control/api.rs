//! Requests that change the catalogue.

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::backup::{
    BackupDescription, BackupDetails, CreateBackupInput, CreateBackupOutput, DeleteBackupInput, DeleteBackupOutput,
};
use lookback_protocol::wire::continuous_backups::{UpdateContinuousBackupsInput, UpdateContinuousBackupsOutput};
use lookback_protocol::wire::restore::{
    RestoreTableFromBackupInput, RestoreTableFromBackupOutput, RestoreTableToPointInTimeInput,
    RestoreTableToPointInTimeOutput,
};
use lookback_protocol::wire::table::{
    AttributeDefinition, CreateTableInput, CreateTableOutput, DeleteTableInput, DeleteTableOutput, KeySchemaElement,
};
use lookback_protocol::wire::ttl::{UpdateTimeToLiveInput, UpdateTimeToLiveOutput};
use lookback_protocol::wire::{Operation, Request, Response, Timestamp};

use super::{Backup, Control, Origin, Table, TableState};
use crate::bugs::PlantedBug;
use crate::partition::rules;

/// The default point-in-time recovery period (PITR-CFG-009).
const RECOVERY_DAYS: i32 = 35;
/// Planted bug: how far ahead an unsynchronised clock is.
const FAST_CLOCK_AHEAD_US: i64 = 20_000_000;

impl Control {
    /// Executes a client request.
    ///
    /// # Errors
    /// The error for the client.
    pub(super) fn execute(
        &mut self,
        operation: &str,
        body: &str,
        bug: Option<PlantedBug>,
    ) -> Result<Response, ServiceError> {
        let operation = Operation::from_name(operation).ok_or_else(unsupported)?;
        match Request::parse(operation, body.as_bytes())? {
            Request::CreateTable(input) => self.create_table(*input),
            Request::DeleteTable(input) => self.delete_table(&input),
            Request::CreateBackup(input) => self.create_backup(*input, bug),
            Request::DeleteBackup(input) => self.delete_backup(&input),
            Request::ExportTableToPointInTime(input) => self.create_export(&input),
            Request::UpdateContinuousBackups(input) => self.set_recovery(&input, bug),
            Request::UpdateTimeToLive(input) => self.set_ttl(*input),
            Request::RestoreTableFromBackup(input) => self.restore_backup(*input, bug),
            Request::RestoreTableToPointInTime(input) => self.restore_to_time(*input, bug),
            _ => Err(unsupported()),
        }
    }

    fn create_table(&mut self, input: CreateTableInput) -> Result<Response, ServiceError> {
        let (Some(key_schema), Some(definitions)) = (input.key_schema, input.attribute_definitions) else {
            return Err(ServiceError::validation("a table needs a key"));
        };
        if rules(&key_schema, &definitions).is_none() {
            return Err(ServiceError::validation("the key cannot be read"));
        }
        if self.names.contains_key(&input.table_name) {
            return Err(ServiceError::new(
                ErrorCode::ResourceInUseException,
                format!("Table already exists: {}", input.table_name),
            ));
        }
        let id = self.insert_table(input.table_name, key_schema, definitions);
        let table_description = self.tables.get(&id).map(Table::description);
        Ok(CreateTableOutput { table_description }.into())
    }

    /// Adds a table that is being created, and returns its id.
    fn insert_table(
        &mut self,
        name: String,
        key_schema: Vec<KeySchemaElement>,
        definitions: Vec<AttributeDefinition>,
    ) -> u64 {
        let id = self.next_table;
        self.next_table += 1;
        self.names.insert(name.clone(), id);
        let table = Table {
            name,
            state: TableState::Creating,
            partitions: self.new_partitions(id, &key_schema, &definitions),
            key_schema,
            definitions,
            created_us: self.timestamp_us,
            recovery_since_us: None,
            recovery_days: RECOVERY_DAYS,
            ttl_attribute: None,
            ttl_propagated: true,
            restored: None,
            replicas_removed: false,
            archive_deleted: false,
            collected_us: 0,
        };
        self.tables.insert(id, table);
        id
    }

    /// The table of this name and its id; an error unless it is active.
    fn active_table(&mut self, name: &str, not_found_code: ErrorCode) -> Result<(u64, &mut Table), ServiceError> {
        let id = self.names.get(name).copied();
        let found = id.and_then(|id| Some((id, self.tables.get_mut(&id)?)));
        match found {
            Some((_, table)) if table.state != TableState::Active => {
                Err(ServiceError::new(ErrorCode::ResourceInUseException, format!("Table is in use: {name}")))
            }
            Some(found) => Ok(found),
            None => Err(table_not_found(not_found_code, name)),
        }
    }

    fn delete_table(&mut self, input: &DeleteTableInput) -> Result<Response, ServiceError> {
        let timestamp_us = self.timestamp_us;
        let not_found_code = ErrorCode::ResourceNotFoundException;
        let (id, table) = self.active_table(&input.table_name, not_found_code)?;
        table.state = TableState::Deleting;
        let description = table.description();
        let name = table.name.clone();
        if table.recovery_since_us.is_some() {
            let backup = Backup {
                name: format!("{name}$DeletedTableBackup"),
                table: id,
                at_us: timestamp_us,
                system: true,
                available: false,
            };
            self.backups.insert(backup_arn(&name, timestamp_us), backup);
        }
        Ok(DeleteTableOutput { table_description: Some(description) }.into())
    }

    fn create_backup(&mut self, input: CreateBackupInput, bug: Option<PlantedBug>) -> Result<Response, ServiceError> {
        let clock_error_us = match bug {
            Some(PlantedBug::MarkerOfAFastClock) => FAST_CLOCK_AHEAD_US,
            _ => 0,
        };
        let at_us = self.timestamp_us + clock_error_us;
        let not_found_code = ErrorCode::TableNotFoundException;
        let (table, _) = self.active_table(&input.table_name, not_found_code)?;
        let arn = backup_arn(&input.table_name, at_us);
        let backup = Backup { name: input.backup_name, table, at_us, system: false, available: false };
        let backup_details = Some(backup.details(&arn));
        self.backups.insert(arn, backup);
        Ok(CreateBackupOutput { backup_details }.into())
    }

    fn delete_backup(&mut self, input: &DeleteBackupInput) -> Result<Response, ServiceError> {
        let backup = self.backups.get(&input.backup_arn);
        let Some(backup) = backup.filter(|backup| backup.available) else {
            return Err(backup_not_found(&input.backup_arn));
        };
        let details = BackupDetails { backup_status: "DELETED".to_owned(), ..backup.details(&input.backup_arn) };
        self.backups.remove(&input.backup_arn);
        Ok(DeleteBackupOutput {
            backup_description: Some(BackupDescription {
                backup_details: Some(details),
                ..BackupDescription::default()
            }),
        }
        .into())
    }

    fn set_recovery(
        &mut self,
        input: &UpdateContinuousBackupsInput,
        bug: Option<PlantedBug>,
    ) -> Result<Response, ServiceError> {
        let timestamp_us = self.timestamp_us;
        let not_found_code = ErrorCode::TableNotFoundException;
        let (_, table) = self.active_table(&input.table_name, not_found_code)?;
        let specification = &input.point_in_time_recovery_specification;
        if !specification.point_in_time_recovery_enabled {
            table.recovery_since_us = None;
        } else if table.recovery_since_us.is_none() {
            let keeps_old_window = bug == Some(PlantedBug::WindowNotReset);
            table.recovery_since_us = Some(if keeps_old_window { table.created_us } else { timestamp_us });
        }
        table.recovery_days = specification.recovery_period_in_days.unwrap_or(RECOVERY_DAYS);
        Ok(UpdateContinuousBackupsOutput {
            continuous_backups_description: Some(table.continuous_backups(timestamp_us)),
        }
        .into())
    }

    fn set_ttl(&mut self, input: UpdateTimeToLiveInput) -> Result<Response, ServiceError> {
        let not_found_code = ErrorCode::ResourceNotFoundException;
        let (_, table) = self.active_table(&input.table_name, not_found_code)?;
        let specification = input.time_to_live_specification;
        let attribute = specification.attribute_name.clone();
        table.ttl_attribute = specification.enabled.then_some(attribute);
        table.ttl_propagated = false;
        Ok(UpdateTimeToLiveOutput { time_to_live_specification: Some(specification) }.into())
    }

    fn restore_backup(
        &mut self,
        input: RestoreTableFromBackupInput,
        bug: Option<PlantedBug>,
    ) -> Result<Response, ServiceError> {
        let backup = self.backups.get(&input.backup_arn);
        let backup = backup.filter(|backup| backup.available);
        let backup = backup.ok_or_else(|| backup_not_found(&input.backup_arn))?;
        let (table, at_us) = (backup.table, backup.at_us);
        let origin = Origin::Backup(input.backup_arn);
        let table = self.restore(table, input.target_table_name, origin, at_us, bug)?;
        Ok(RestoreTableFromBackupOutput { table_description: Some(table) }.into())
    }

    fn restore_to_time(
        &mut self,
        input: RestoreTableToPointInTimeInput,
        bug: Option<PlantedBug>,
    ) -> Result<Response, ServiceError> {
        let timestamp_us = self.timestamp_us;
        let name = input.source_table_name.unwrap_or_default();
        let (id, table) = self.active_table(&name, ErrorCode::TableNotFoundException)?;
        let (earliest_us, latest_us) = table.required_window_us(timestamp_us)?;
        let at_us = input.restore_date_time.map_or(latest_us, |it| it.0);
        if at_us < earliest_us || at_us > latest_us {
            return Err(ServiceError::new(
                ErrorCode::InvalidRestoreTimeException,
                format!("{at_us} is not between {earliest_us} and {latest_us}"),
            ));
        }
        let origin = Origin::Table(id);
        let table = self.restore(id, input.target_table_name, origin, at_us, bug)?;
        Ok(RestoreTableToPointInTimeOutput { table_description: Some(table) }.into())
    }

    /// Creates the target table of a restore, with the schema of the table `source`. A background job loads its items.
    fn restore(
        &mut self,
        source: u64,
        name: String,
        origin: Origin,
        at_us: i64,
        bug: Option<PlantedBug>,
    ) -> Result<lookback_protocol::wire::table::TableDescription, ServiceError> {
        if self.names.contains_key(&name) {
            return Err(ServiceError::new(
                ErrorCode::TableAlreadyExistsException,
                format!("Table already exists: {name}"),
            ));
        }
        let template = self.tables.get(&source).cloned();
        let template = template.ok_or_else(|| table_not_found(ErrorCode::TableNotFoundException, &name))?;
        let id = self.insert_table(name, template.key_schema, template.definitions);
        if let Some(table) = self.tables.get_mut(&id) {
            match bug {
                Some(PlantedBug::TableSharesItsSource) => table.partitions = template.partitions,
                _ => table.restored = Some((origin, at_us)),
            }
        }
        let table = self.tables.get(&id);
        Ok(table.map(Table::description).unwrap_or_default())
    }
}

impl Table {
    /// The recovery window, for a request that needs one.
    pub(super) fn required_window_us(&self, now_us: i64) -> Result<(i64, i64), ServiceError> {
        let name = &self.name;
        self.recovery_window_us(now_us).ok_or_else(|| {
            let message = format!("Point in time recovery is not enabled for table '{name}'");
            ServiceError::new(ErrorCode::PointInTimeRecoveryUnavailableException, message)
        })
    }
}

impl Backup {
    /// The backup's description in responses.
    pub(super) fn details(&self, arn: &str) -> BackupDetails {
        BackupDetails {
            backup_arn: arn.to_owned(),
            backup_name: self.name.clone(),
            backup_status: if self.available { "AVAILABLE" } else { "CREATING" }.to_owned(),
            backup_type: if self.system { "SYSTEM" } else { "USER" }.to_owned(),
            backup_creation_date_time: Timestamp(self.at_us),
            ..BackupDetails::default()
        }
    }
}

/// A backup's ARN. It is unique because the timestamps of commands are.
fn backup_arn(table: &str, at_us: i64) -> String {
    format!("arn:aws:dynamodb:us-east-1:000000000000:table/{table}/backup/{at_us:017}-00000000")
}

pub(super) fn table_not_found(code: ErrorCode, name: &str) -> ServiceError {
    ServiceError::new(code, format!("Table not found: {name}"))
}

pub(super) fn backup_not_found(arn: &str) -> ServiceError {
    ServiceError::new(ErrorCode::BackupNotFoundException, format!("Backup not found: {arn}"))
}

pub(super) fn unsupported() -> ServiceError {
    ServiceError::validation("the specimen does not support this operation")
}
