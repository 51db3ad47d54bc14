//! Reads from a history what happened to each table: its writes, its backups, its deletion, and the copies that were
//! made of it.
//!
//! A *copy* is a restored table or an export. All times are microseconds since the run began.

use std::collections::{BTreeMap, BTreeSet};

use lookback_checker::History;
use lookback_checker::history::{Call, Entry, Return};
use lookback_protocol::time::{DAY_US, MINUTE_US};
use lookback_protocol::wire::Operation;
use lookback_sim::time::EPOCH_US;
use serde_json::Value;

#[derive(Default)]
pub struct Events {
    /// In the order of their creation. A name that is used again has a second entry.
    pub tables: Vec<Table>,
    /// The times of the faults, by their kind.
    pub faults_us: BTreeMap<String, Vec<i64>>,
    pub throttled_us: Vec<i64>,
    /// The time of the last call.
    pub end_us: i64,
}

#[derive(Default)]
pub struct Table {
    pub name: String,
    /// Its `TableId`, by which a SYSTEM backup names its source.
    id: Option<String>,
    is_restored: bool,
    pub created_us: i64,
    pub deleted_us: Option<i64>,
    /// Its last `RecoveryPeriodInDays`.
    pub period_us: Option<i64>,
    pub writes_us: Vec<i64>,
    pub backups: Vec<Backup>,
    pub copies: Vec<TableCopy>,
}

pub struct Backup {
    arn: String,
    pub name: String,
    pub created_us: i64,
    pub deleted_us: Option<i64>,
    /// Only a SYSTEM backup has an expiry.
    pub expires_us: Option<i64>,
}

pub struct TableCopy {
    pub kind: CopyKind,
    pub source: Source,
    pub requested_us: i64,
}

#[derive(Clone, Copy, PartialEq)]
pub enum CopyKind {
    /// A restore, with the position of the new table in [`Events::tables`].
    Restore(usize),
    /// A restore of a backup that the service no longer has.
    RefusedRestore,
    Export,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Source {
    /// The backup at this position in [`Table::backups`].
    Backup(usize),
    /// The table as it was at this time.
    Time(i64),
}

/// A call that has returned.
struct Exchange<'a> {
    at_us: i64,
    input: Value,
    output: Value,
    error: Option<&'a str>,
}

impl Table {
    /// Whether the table was only restored in order to be read.
    pub fn is_mere_copy(&self) -> bool {
        self.is_restored && self.writes_us.is_empty() && self.backups.is_empty() && self.copies.is_empty()
    }
}

impl Events {
    pub fn read(history: &History) -> Self {
        let mut events = Self::default();
        let mut pending = BTreeMap::new();
        for entry in &history.entries {
            match entry {
                Entry::Call(call) => {
                    events.end_us = call.at_us - EPOCH_US;
                    pending.insert(call.id, call);
                }
                Entry::Return(returned) => {
                    if let Some(call) = pending.remove(&returned.id) {
                        events.add(call, returned);
                    }
                }
                Entry::Fault(fault) => {
                    let times_us = events.faults_us.entry(fault.kind.clone()).or_default();
                    times_us.push(fault.at_us - EPOCH_US);
                }
                _ => {}
            }
        }
        events
    }

    /// The instants that the axis has to keep apart.
    pub fn instants_us(&self) -> BTreeSet<i64> {
        let mut instants_us = BTreeSet::from([0, self.end_us]);
        for table in &self.tables {
            instants_us.insert(table.created_us);
            instants_us.extend(table.deleted_us);
            for backup in &table.backups {
                if backup.expires_us.is_none() {
                    instants_us.extend([-MINUTE_US, 0, MINUTE_US].map(|it| backup.created_us + it));
                }
                instants_us.extend(backup.deleted_us);
            }
            instants_us.extend(table.copies.iter().map(|copy| copy.requested_us));
        }
        instants_us.retain(|at_us| (0..=self.end_us).contains(at_us));
        instants_us
    }

    /// Adds a call. One that has failed, or is about something unknown, leaves no trace.
    fn add(&mut self, call: &Call, returned: &Return) -> Option<()> {
        let operation = Operation::from_name(&call.op)?;
        if matches!(operation, Operation::Scan | Operation::DescribeTable) {
            // Their responses are long, and say nothing that is drawn.
            return None;
        }
        let exchange = Exchange {
            at_us: call.at_us - EPOCH_US,
            input: call.input.get().parse().ok()?,
            output: returned.output.as_ref()?.get().parse().ok()?,
            error: returned.error.as_deref(),
        };
        match (operation, exchange.error) {
            (_, Some("ThrottlingException")) => self.throttled_us.push(exchange.at_us),
            (Operation::RestoreTableFromBackup, None | Some("BackupNotFoundException")) => {
                self.add_restore_from_backup(&exchange)?;
            }
            (_, None) => self.add_success(operation, &exchange)?,
            (_, Some(_)) => {}
        }
        Some(())
    }

    fn add_success(&mut self, operation: Operation, exchange: &Exchange<'_>) -> Option<()> {
        let (at_us, input, output) = (exchange.at_us, &exchange.input, &exchange.output);
        match operation {
            Operation::CreateTable => {
                self.add_table(text(input, "/TableName")?, at_us, false);
            }
            Operation::ImportTable => {
                let name = text(input, "/TableCreationParameters/TableName")?;
                self.add_table(name, at_us, false);
            }
            Operation::DeleteTable => {
                let table = self.table_mut(text(input, "/TableName")?)?;
                table.deleted_us = Some(at_us);
                table.id = text(output, "/TableDescription/TableId").map(str::to_owned);
            }
            Operation::PutItem
            | Operation::UpdateItem
            | Operation::DeleteItem
            | Operation::BatchWriteItem
            | Operation::TransactWriteItems => {
                self.table_mut(written_table(input)?)?.writes_us.push(at_us);
            }
            Operation::UpdateContinuousBackups => {
                let days = input.pointer("/PointInTimeRecoverySpecification/RecoveryPeriodInDays");
                let table = self.table_mut(text(input, "/TableName")?)?;
                table.period_us = days.and_then(Value::as_i64).map(|days| days * DAY_US);
            }
            Operation::CreateBackup => {
                let backup = backup(output.get("BackupDetails")?)?;
                let table = self.table_mut(text(input, "/TableName")?)?;
                table.backups.push(backup);
            }
            Operation::DeleteBackup => {
                let (table, backup) = self.find_backup(text(input, "/BackupArn")?)?;
                let backup = self.tables.get_mut(table)?.backups.get_mut(backup)?;
                backup.deleted_us = Some(at_us);
            }
            Operation::ListBackups => {
                for summary in output.get("BackupSummaries")?.as_array()? {
                    self.add_system_backup(summary);
                }
            }
            Operation::RestoreTableToPointInTime => self.add_restore_to_time(exchange)?,
            Operation::ExportTableToPointInTime => self.add_export(exchange)?,
            _ => {}
        }
        Some(())
    }

    /// Returns the table's position.
    fn add_table(&mut self, name: &str, created_us: i64, is_restored: bool) -> usize {
        self.tables.push(Table { name: name.to_owned(), created_us, is_restored, ..Table::default() });
        self.tables.len() - 1
    }

    /// The latest table of this name.
    fn table_mut(&mut self, name: &str) -> Option<&mut Table> {
        self.tables.iter_mut().rfind(|table| table.name == name)
    }

    /// The position of a backup's table, and that of the backup in it.
    fn find_backup(&self, arn: &str) -> Option<(usize, usize)> {
        self.tables.iter().enumerate().find_map(|(index, table)| {
            let backup = table.backups.iter().position(|it| it.arn == arn)?;
            Some((index, backup))
        })
    }

    /// No call creates a SYSTEM backup, so it is added when it is first listed.
    fn add_system_backup(&mut self, summary: &Value) -> Option<()> {
        let backup = backup(summary)?;
        if backup.expires_us.is_some() && self.find_backup(&backup.arn).is_none() {
            let id = text(summary, "/TableId")?;
            let mut tables = self.tables.iter_mut();
            let table = tables.find(|table| table.id.as_deref() == Some(id))?;
            table.backups.push(backup);
        }
        Some(())
    }

    fn add_restore_from_backup(&mut self, exchange: &Exchange<'_>) -> Option<()> {
        let (table, backup) = self.find_backup(text(&exchange.input, "/BackupArn")?)?;
        let target = text(&exchange.input, "/TargetTableName")?;
        let kind = match exchange.error {
            None => CopyKind::Restore(self.add_table(target, exchange.at_us, true)),
            Some(_) => CopyKind::RefusedRestore,
        };
        self.tables.get_mut(table)?.copies.push(TableCopy {
            kind,
            source: Source::Backup(backup),
            requested_us: exchange.at_us,
        });
        Some(())
    }

    fn add_restore_to_time(&mut self, exchange: &Exchange<'_>) -> Option<()> {
        let reported = "/TableDescription/RestoreSummary/RestoreDateTime";
        let time_us = time_us(&exchange.input, "/RestoreDateTime")
            .or(time_us(&exchange.output, reported))
            .unwrap_or(exchange.at_us);
        let target = text(&exchange.input, "/TargetTableName")?;
        let kind = CopyKind::Restore(self.add_table(target, exchange.at_us, true));
        let source = self.table_mut(text(&exchange.input, "/SourceTableName")?)?;
        source.copies.push(TableCopy { kind, source: Source::Time(time_us), requested_us: exchange.at_us });
        Some(())
    }

    fn add_export(&mut self, exchange: &Exchange<'_>) -> Option<()> {
        let period_end = "/IncrementalExportSpecification/ExportToTime";
        let time_us =
            time_us(&exchange.input, "/ExportTime").or(time_us(&exchange.input, period_end)).unwrap_or(exchange.at_us);
        let (_, name) = text(&exchange.input, "/TableArn")?.rsplit_once('/')?;
        self.table_mut(name)?.copies.push(TableCopy {
            kind: CopyKind::Export,
            source: Source::Time(time_us),
            requested_us: exchange.at_us,
        });
        Some(())
    }
}

/// Reads `BackupDetails` or a `BackupSummary`.
fn backup(details: &Value) -> Option<Backup> {
    Some(Backup {
        arn: text(details, "/BackupArn")?.to_owned(),
        name: text(details, "/BackupName")?.to_owned(),
        created_us: time_us(details, "/BackupCreationDateTime")?,
        deleted_us: None,
        expires_us: time_us(details, "/BackupExpiryDateTime"),
    })
}

/// The table of a write. The batches and transactions of these runs have only one.
fn written_table(input: &Value) -> Option<&str> {
    if let Some(tables) = input.get("RequestItems") {
        return tables.as_object()?.keys().next().map(String::as_str);
    }
    let request = match input.pointer("/TransactItems/0") {
        Some(action) => action.as_object()?.values().next()?,
        None => input,
    };
    text(request, "/TableName")
}

fn text<'a>(body: &'a Value, pointer: &str) -> Option<&'a str> {
    body.pointer(pointer)?.as_str()
}

fn time_us(body: &Value, pointer: &str) -> Option<i64> {
    let epoch_s = body.pointer(pointer)?.as_f64()?;
    Some((epoch_s * 1e6).round() as i64 - EPOCH_US)
}
