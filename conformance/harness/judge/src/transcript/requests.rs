//! What each request does to the tables of a transcript.

pub use lookback_client::retry::is_read;
use std::sync::Arc;

use lookback_client::{Answer, Caller, Request};
use lookback_findings::finding::RecoveryPath;
use lookback_findings::json::Json;
use serde_json::Value;

use super::filter::Filter;
use super::twin::{definition_of, names_table, with_index_updates};
use super::writes::writes_items;
use super::{CopySource, Span, State, Table, Transcript};

/// How far the latest restorable time lags on DynamoDB, in seconds.
const LAG_S: f64 = 300.0;
/// How long before its request an export without a time may read its items, in seconds.
const EXPORT_BAND_S: f64 = 60.0;
/// Cases give times in milliseconds.
const ROUNDING_S: f64 = 0.001;

const ENABLES_RECOVERY: &str = "/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled";
const PERIOD_START: &str = "/IncrementalExportSpecification/ExportFromTime";
const PERIOD_END: &str = "/IncrementalExportSpecification/ExportToTime";
const VIEW_TYPE: &str = "/IncrementalExportSpecification/ExportViewType";

/// Whether an operation starts work that goes on after its response.
pub fn starts_job(operation: &str) -> bool {
    let starts = ["CreateBackup", "Restore", "Export", "Import", "UpdateTable"];
    starts.iter().any(|it| operation.starts_with(it))
}

/// Items that are already past their time may be deleted as soon as time to live is enabled.
pub fn may_start_expiry(request: &Request) -> bool {
    request.operation == "UpdateTimeToLive"
}

impl Table {
    /// Whether a request is about this table, and no read.
    pub(super) fn is_touched_by(&self, request: &Request) -> bool {
        !self.is_deleted && !is_read(&request.operation) && names_table(request, &self.name)
    }
}

impl CopySource {
    fn of(input: &Value, path: RecoveryPath, states: Vec<State>) -> Self {
        Self {
            path,
            states,
            since: None,
            has_old_images: !input.is(VIEW_TYPE, "NEW_IMAGE"),
            filter: Filter(input.get("FilterSpecification").cloned()),
        }
    }
}

impl Transcript {
    /// The states that this request is about to end, and that a path can be asked for.
    pub fn states_ended_by(&self, request: &Request) -> Vec<State> {
        let is_deletion = request.operation == "DeleteTable";
        if !(is_deletion || writes_items(&request.operation) || may_start_expiry(request)) {
            return Vec::new();
        }
        self.kept_states(|it| (it.is_held || is_deletion) && it.caller == request.caller && it.is_touched_by(request))
    }

    /// The same for a restart, after which any table may have other items.
    pub fn states_ended_by_restart(&self) -> Vec<State> {
        self.kept_states(|it| !it.is_deleted)
    }

    /// The table that a request hands to a path, in its current state. A restore counts for the table of its backup.
    pub fn handed_by(&self, request: &Request) -> Option<(State, RecoveryPath)> {
        if is_read(&request.operation) || writes_items(&request.operation) {
            return None;
        }
        let input: Value = serde_json::from_slice(&request.body).ok()?;
        let named = self.state_named(request.caller, &input);
        let (state, path) = match request.operation.as_str() {
            "CreateBackup" => (named?, RecoveryPath::Backup),
            "RestoreTableFromBackup" => {
                let of = self.backups.get(input.text("BackupArn")?)?.last()?;
                (self.tables().nth(of.table)?.0, RecoveryPath::Backup)
            }
            "UpdateContinuousBackups" | "RestoreTableToPointInTime" => (named?, RecoveryPath::PointInTime),
            "ExportTableToPointInTime" => match input.pointer(PERIOD_START) {
                Some(_) => (named?, RecoveryPath::Incremental),
                None => (named?, RecoveryPath::Export),
            },
            _ => return None,
        };
        self.readable(state).map(|_| (state, path))
    }

    fn state_named(&self, caller: Caller, input: &Value) -> Option<State> {
        let fields = ["TableName", "TableArn", "SourceTableName", "SourceTableArn"];
        let name = fields.iter().find_map(|it| input.get(it)?.as_str())?;
        self.state_for(caller, name)
    }

    /// Whether the transcript needs the time of this request.
    pub fn needs_time_of(&self, request: &Request) -> bool {
        let operations = ["RestoreTableToPointInTime", "ExportTableToPointInTime"];
        let has_past = |it: &Table| it.recoverable_from.is_some_and(|from| from + 1 < it.spans.len());
        operations.contains(&request.operation.as_str()) && self.tables.iter().any(has_past)
    }

    pub(super) fn note_write(&mut self, request: &Arc<Request>, is_accepted: bool, overlaps: bool) {
        for table in &mut self.tables {
            match (table.is_touched_by(request), table.caller == request.caller) {
                (true, true) => table.note_write(request, is_accepted, overlaps),
                (is_namesake, _) => table.is_volatile |= is_namesake,
            }
        }
    }

    pub(super) fn note_success(&mut self, request: &Request, answer: &Answer, now_s: Option<f64>) -> Option<()> {
        let input: &Value = &serde_json::from_slice(&request.body).ok()?;
        let caller = request.caller;
        let state = self.state_named(caller, input);
        let states_at = |pointer, lag_s| {
            let at_s = input.pointer(pointer).and_then(Value::as_f64);
            let earliest_s = now_s.map(|now| now - lag_s);
            state.map_or_else(Vec::new, |it| self.states_at(it, at_s, earliest_s))
        };
        match request.operation.as_str() {
            "CreateTable" => {
                let definition = definition_of(input, None);
                self.add(caller, input.text("TableName")?, definition, None);
            }
            "ImportTable" => self.add_imported(caller, input, answer)?,
            "RestoreTableToPointInTime" => {
                let states = states_at("/RestoreDateTime", LAG_S);
                self.add_restored(caller, input, CopySource::of(input, RecoveryPath::PointInTime, states));
            }
            "RestoreTableFromBackup" => {
                let backup = input.text("BackupArn")?;
                let (path, states) = match self.backups.get(backup) {
                    Some(states) => (RecoveryPath::Backup, states.clone()),
                    None => (RecoveryPath::SystemBackup, self.sources_of_system(backup)),
                };
                self.add_restored(caller, input, CopySource::of(input, path, states));
            }
            "ExportTableToPointInTime" => {
                let source = match input.pointer(PERIOD_START) {
                    None => CopySource::of(input, RecoveryPath::Export, states_at("/ExportTime", EXPORT_BAND_S)),
                    Some(_) => CopySource {
                        since: states_at(PERIOD_START, 0.0).pop(),
                        ..CopySource::of(input, RecoveryPath::Incremental, states_at(PERIOD_END, 0.0))
                    },
                };
                // A repeated token returns the first export.
                let arn = answer.text("/ExportDescription/ExportArn")?;
                self.exports.entry(arn.to_owned()).or_insert(source);
            }
            "CreateBackup" => {
                let arn = answer.text("/BackupDetails/BackupArn")?;
                self.note_backup(arn, state?);
                let table = self.tables.get_mut(state?.table)?;
                table.has_backup_of_state = true;
                let definition = table.definition.clone()?;
                self.backup_definitions.insert(arn.to_owned(), definition);
            }
            "ListBackups" if input.is("BackupType", "SYSTEM") => {
                let mut new = Vec::new();
                for summary in answer.at("/BackupSummaries")?.as_array()? {
                    let arn = summary.text("BackupArn")?;
                    if self.backups.contains_key(arn) {
                        self.note_backup(arn, state?);
                    } else {
                        new.push(arn);
                    }
                }
                let since_s = input.get("TimeRangeLowerBound").and_then(Value::as_f64);
                self.note_listing(caller, &new, since_s.unwrap_or(f64::MIN));
            }
            operation => {
                let table = self.tables.get_mut(state?.table)?;
                table.note_change(operation, input);
            }
        }
        Some(())
    }

    /// An import of an export has the source of that export.
    fn add_imported(&mut self, caller: Caller, input: &Value, answer: &Answer) -> Option<()> {
        let arn = answer.text("/ImportTableDescription/ImportArn");
        // A request that is repeated with its token gets the first import again, and does not bring back a table that
        // was deleted.
        if arn.is_some() && self.tables.iter().any(|it| it.import_arn.as_deref() == arn) {
            return None;
        }
        let parameters = input.get("TableCreationParameters")?;
        let prefix = input.text("/S3BucketSource/S3KeyPrefix");
        let path = RecoveryPath::Import;
        let source = match prefix.and_then(|it| self.export_at(it)) {
            Some(export) => CopySource { path, ..export.clone() },
            None => CopySource::of(input, path, Vec::new()),
        };
        let name = parameters.text("TableName")?;
        let table = self.add(caller, name, definition_of(parameters, None), Some(source))?;
        table.import_arn = arn.map(str::to_owned);
        Some(())
    }

    /// The full export whose files lie under this prefix.
    fn export_at(&self, prefix: &str) -> Option<&CopySource> {
        let is_named = |arn: &str| arn.rsplit('/').next().is_some_and(|id| prefix.contains(&format!("/{id}/")));
        let (_, export) = self.exports.iter().find(|(arn, _)| is_named(arn))?;
        (export.path == RecoveryPath::Export).then_some(export)
    }

    fn note_backup(&mut self, arn: &str, state: State) {
        let states = self.backups.entry(arn.to_owned()).or_default();
        if !states.contains(&state) {
            states.push(state);
        }
    }

    /// The state of a table at a time, or without one, those that it has had since `earliest_s`.
    fn states_at(&self, current: State, at_s: Option<f64>, earliest_s: Option<f64>) -> Vec<State> {
        let lasts_until = |state: &State, time_s: f64| {
            let ended_s = self.span(*state).and_then(|it| it.ended_s);
            *state == current || ended_s.is_some_and(|it| it + ROUNDING_S >= time_s)
        };
        let from = self.table(current).and_then(|it| it.recoverable_from);
        let states = (0..=current.number).map(|number| State { number, ..current });
        match at_s {
            Some(at_s) => states.filter(|it| lasts_until(it, at_s)).take(1).collect(),
            None => states
                .filter(|it| Some(it.number) >= from)
                .filter(|it| lasts_until(it, earliest_s.unwrap_or(f64::INFINITY)))
                .collect(),
        }
    }

    /// The last states of the deleted tables that a SYSTEM backup with this ARN may be of.
    fn deleted_states(&self, arn: &str) -> Vec<State> {
        let is_named = |it: &Table| arn.contains(&format!("/{}/", it.name));
        let has_name = self.tables.iter().any(is_named);
        let deleted = self.tables().filter(|(_, it)| {
            it.is_deleted
                && it.recoverable_from.is_some()
                && (it.caller == Caller::OtherRegion) == arn.contains(&self.other_region)
                && (!has_name || is_named(it))
        });
        deleted.map(|(state, _)| state).collect()
    }

    /// Ties listed SYSTEM backups to the tables that were asked for: those deleted since `since_s`. A known backup gets
    /// a further table only while one lacks its own, since the case may then take it for that.
    fn note_listing(&mut self, caller: Caller, arns: &[&str], since_s: f64) {
        let mut ties = Vec::new();
        for arn in arns {
            let mut asked = self.deleted_states(arn);
            asked.retain(|it| self.table(*it).is_some_and(|it| it.caller == caller));
            asked.retain(|it| {
                let deleted_s = it.and_earlier().find_map(|it| self.span(it)?.ended_s);
                deleted_s.is_none_or(|it| it + ROUNDING_S >= since_s)
            });
            let mut tables = asked.iter().filter_map(|it| self.table(*it));
            if tables.any(|it| it.system_backups.is_empty()) || self.tied_to(arn).is_empty() {
                ties.extend(asked.iter().map(|it| (it.table, arn)));
            }
        }
        for (table, arn) in ties {
            if let Some(table) = self.tables.get_mut(table) {
                table.system_backups.push((*arn).to_owned());
            }
        }
    }

    fn tied_to(&self, arn: &str) -> Vec<State> {
        let is_tied = |table: &Table| table.system_backups.iter().any(|it| it == arn);
        let tied = self.tables().filter(|(_, table)| is_tied(table));
        tied.map(|(state, _)| state).collect()
    }

    fn sources_of_system(&self, arn: &str) -> Vec<State> {
        match self.tied_to(arn) {
            tied if !tied.is_empty() => tied,
            _ => self.deleted_states(arn),
        }
    }

    /// Whether a copy is of a SYSTEM backup that any of several tables may have left.
    pub fn is_ambiguous(&self, source: &CopySource) -> bool {
        source.path == RecoveryPath::SystemBackup && source.states.len() > 1
    }

    fn add_restored(&mut self, caller: Caller, input: &Value, source: CopySource) -> Option<()> {
        let original = source.states.last();
        let original = original.and_then(|it| self.table(*it)?.definition.as_ref());
        let backup = input.text("BackupArn");
        let of_backup = backup.and_then(|it| self.backup_definitions.get(it));
        let original = of_backup.or(original);
        let definition = original.and_then(|it| definition_of(it, Some(input)));
        let name = input.text("TargetTableName")?;
        self.add(caller, name, definition, Some(source)).map(drop)
    }

    /// `None` if the table exists: an import that is repeated with its token makes no second one.
    fn add(
        &mut self,
        caller: Caller,
        name: &str,
        definition: Option<Value>,
        source: Option<CopySource>,
    ) -> Option<&mut Table> {
        let known = self.state_for(caller, name);
        if known.is_some_and(|it| self.readable(it).is_some()) {
            return None;
        }
        self.tables.push(Table {
            name: name.to_owned(),
            caller,
            definition,
            source,
            spans: vec![Span::default()],
            ..Table::default()
        });
        self.tables.last_mut()
    }
}

impl Table {
    fn note_change(&mut self, operation: &str, input: &Value) {
        let is_on = |pointer| input.pointer(pointer) == Some(&Value::Bool(true));
        match operation {
            "UpdateContinuousBackups" => {
                let from = self.recoverable_from.unwrap_or(self.spans.len() - 1);
                self.recoverable_from = is_on(ENABLES_RECOVERY).then_some(from);
            }
            "UpdateTimeToLive" if is_on("/TimeToLiveSpecification/Enabled") => {
                let name = input.text("/TimeToLiveSpecification/AttributeName");
                self.expiry_attribute = Some(name.unwrap_or_default().to_owned());
                self.is_volatile = true;
                self.expiring_from.get_or_insert(self.spans.len() - 1);
            }
            "UpdateTable" => {
                self.revise();
                let before = self.definition.take();
                self.definition = before.and_then(|it| with_index_updates(it, input));
            }
            "DeleteTable" => self.is_deleted = true,
            _ => {}
        }
    }
}
