//! Updates the table tracker for each request of a case: which tables exist, and from which *state* of its source (the
//! contents between two series of writes) each backup, restored table and export was made.
//!
//! For example, CreateBackup ties the returned ARN to the table's current state. RestoreTableFromBackup then adds a new
//! table that has to match that state, whatever was written to the source since.

use std::sync::Arc;

use lookback_client::Operation::{
    self, CreateBackup, CreateTable, DeleteTable, ExportTableToPointInTime, ImportTable, ListBackups,
    RestoreTableFromBackup, RestoreTableToPointInTime, UpdateContinuousBackups, UpdateTable, UpdateTimeToLive,
};
use lookback_client::{Answer, Caller, Input, Request};
use lookback_findings::finding::RecoveryPath;
use lookback_findings::json::Json;
use serde_json::Value;

use super::filter::Filter;
use super::twin::{definition_of, names_table, with_index_updates};
use super::{CopySource, Span, State, Table, TableTracker};

/// How far the latest restorable time lags on DynamoDB, in seconds.
const LAG_S: f64 = 300.0;
/// How long before its request an export without a time may read its items, in seconds.
const EXPORT_BAND_S: f64 = 60.0;
/// Cases give times in milliseconds.
const ROUNDING_S: f64 = 0.001;

/// Whether an operation starts work that goes on after its response.
pub fn starts_job(operation: Operation) -> bool {
    operation.is_restore() || matches!(operation, CreateBackup | ExportTableToPointInTime | ImportTable | UpdateTable)
}

/// Items that are already past their time may be deleted as soon as time to live is enabled.
pub fn may_start_expiry(request: &Request) -> bool {
    request.operation == UpdateTimeToLive
}

impl Table {
    /// Whether a request is about this table, and no read.
    pub(super) fn is_touched_by(&self, request: &Request) -> bool {
        !self.is_deleted && !request.operation.is_read() && names_table(request, &self.name)
    }
}

impl CopySource {
    fn of(input: &Input, path: RecoveryPath, states: Vec<State>) -> Self {
        Self {
            path,
            states,
            since: None,
            has_old_images: input.incremental.is_none_or(|it| it.has_old_images),
            filter: Filter(input.export_filter.clone()),
        }
    }
}

impl TableTracker {
    /// The states that this request is about to end, if a backup, restore or export has used them or can still do so.
    pub fn states_ended_by(&self, request: &Request) -> Vec<State> {
        let is_deletion = request.operation == DeleteTable;
        if !(is_deletion || request.operation.writes_items() || may_start_expiry(request)) {
            return Vec::new();
        }
        self.kept_states(|it| (it.is_held || is_deletion) && it.caller == request.caller && it.is_touched_by(request))
    }

    /// The same for a restart, after which any table may have other items.
    pub fn states_ended_by_restart(&self) -> Vec<State> {
        self.kept_states(|it| !it.is_deleted)
    }

    /// The source table of a backup, restore or export request, in its current state. A restore counts for the table of
    /// its backup.
    pub fn source_of_recovery(&self, request: &Request) -> Option<(State, RecoveryPath)> {
        if request.operation.is_read() || request.operation.writes_items() {
            return None;
        }
        let input = request.input();
        let source = self.state_of_source(request);
        let (state, path) = match request.operation {
            CreateBackup => (source?, RecoveryPath::Backup),
            RestoreTableFromBackup => {
                let backed_up = self.backups.get(input.backup_arn.as_ref()?)?.last()?;
                (self.tables().nth(backed_up.table)?.0, RecoveryPath::Backup)
            }
            UpdateContinuousBackups | RestoreTableToPointInTime => (source?, RecoveryPath::PointInTime),
            ExportTableToPointInTime if input.incremental.is_some() => (source?, RecoveryPath::Incremental),
            ExportTableToPointInTime => (source?, RecoveryPath::Export),
            _ => return None,
        };
        self.readable(state).map(|_| (state, path))
    }

    fn state_of_source(&self, request: &Request) -> Option<State> {
        self.state_for(request.caller, request.input().source_table.as_ref()?)
    }

    /// Whether the tracker needs the time of this request.
    pub fn needs_time_of(&self, request: &Request) -> bool {
        let operations = [RestoreTableToPointInTime, ExportTableToPointInTime];
        let has_past = |it: &Table| it.recoverable_from.is_some_and(|from| from + 1 < it.spans.len());
        operations.contains(&request.operation) && self.tables.iter().any(has_past)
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
        let (caller, input) = (request.caller, request.input());
        let state = self.state_of_source(request);
        let states_at = |at_s, lag_s| {
            let earliest_s = now_s.map(|now| now - lag_s);
            state.map_or_else(Vec::new, |it| self.states_at(it, at_s, earliest_s))
        };
        match request.operation {
            CreateTable => {
                let definition = definition_of(&request.body.json(), None);
                self.add(caller, request.created_table()?, definition, None);
            }
            ImportTable => self.add_imported(request, answer)?,
            RestoreTableToPointInTime => {
                let states = states_at(input.time_s, LAG_S);
                self.add_restored(request, CopySource::of(input, RecoveryPath::PointInTime, states));
            }
            RestoreTableFromBackup => {
                let backup = input.backup_arn.as_ref()?;
                let (path, states) = match self.backups.get(backup) {
                    Some(states) => (RecoveryPath::Backup, states.clone()),
                    None => (RecoveryPath::SystemBackup, self.sources_of_system(backup)),
                };
                self.add_restored(request, CopySource::of(input, path, states));
            }
            ExportTableToPointInTime => {
                let source = match input.incremental {
                    None => CopySource::of(input, RecoveryPath::Export, states_at(input.time_s, EXPORT_BAND_S)),
                    Some(period) => CopySource {
                        since: states_at(period.from_s, 0.0).pop(),
                        ..CopySource::of(input, RecoveryPath::Incremental, states_at(input.time_s, 0.0))
                    },
                };
                // A repeated token returns the first export.
                let arn = answer.text("/ExportDescription/ExportArn")?;
                self.exports.entry(arn.to_owned()).or_insert(source);
            }
            CreateBackup => {
                let arn = answer.text("/BackupDetails/BackupArn")?;
                self.note_backup(arn, state?);
                let table = self.tables.get_mut(state?.table)?;
                table.has_backup_of_state = true;
                let definition = table.definition.clone()?;
                self.backup_definitions.insert(arn.to_owned(), definition);
            }
            ListBackups if input.lists_system_backups() => {
                let mut new = Vec::new();
                for summary in answer.at("/BackupSummaries")?.as_array()? {
                    let arn = summary.text("BackupArn")?;
                    if self.backups.contains_key(arn) {
                        self.note_backup(arn, state?);
                    } else {
                        new.push(arn);
                    }
                }
                self.note_listing(caller, &new, input.created_since_s.unwrap_or(f64::MIN));
            }
            _ => self.tables.get_mut(state?.table)?.note_change(request),
        }
        Some(())
    }

    /// An import of an export has the source of that export.
    fn add_imported(&mut self, request: &Request, answer: &Answer) -> Option<()> {
        let arn = answer.text("/ImportTableDescription/ImportArn");
        // A request that is repeated with its token gets the first import again, and does not bring back a table that
        // was deleted.
        if arn.is_some() && self.tables.iter().any(|it| it.import_arn.as_deref() == arn) {
            return None;
        }
        let input = request.input();
        let path = RecoveryPath::Import;
        let source = match input.prefix.as_ref().and_then(|it| self.export_at(it)) {
            Some(export) => CopySource { path, ..export.clone() },
            None => CopySource::of(input, path, Vec::new()),
        };
        let definition = definition_of(request.body.json().get("TableCreationParameters")?, None);
        let table = self.add(request.caller, request.created_table()?, definition, Some(source))?;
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

    /// The final states of the deleted tables that may have left the SYSTEM backup with this ARN.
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

    /// Ties listed SYSTEM backups to the tables that were asked for: those deleted since `since_s`. If a deleted table
    /// has no SYSTEM backup yet, one that was listed before may be its backup, so both tables stay candidates.
    fn note_listing(&mut self, caller: Caller, arns: &[&str], since_s: f64) {
        let mut ties = Vec::new();
        for arn in arns {
            let mut candidates = self.deleted_states(arn);
            candidates.retain(|it| self.table(*it).is_some_and(|it| it.caller == caller));
            candidates.retain(|it| {
                let deleted_s = it.and_earlier().find_map(|it| self.span(it)?.ended_s);
                deleted_s.is_none_or(|it| it + ROUNDING_S >= since_s)
            });
            let mut tables = candidates.iter().filter_map(|it| self.table(*it));
            if tables.any(|it| it.system_backups.is_empty()) || self.tied_to(arn).is_empty() {
                ties.extend(candidates.iter().map(|it| (it.table, arn)));
            }
        }
        for (table, arn) in ties {
            if let Some(table) = self.tables.get_mut(table) {
                table.system_backups.push((*arn).to_owned());
            }
        }
    }

    /// The final states of the tables to which a listing has tied this SYSTEM backup.
    fn tied_to(&self, arn: &str) -> Vec<State> {
        let is_tied = |table: &Table| table.system_backups.iter().any(|it| it == arn);
        let tied = self.tables().filter(|(_, table)| is_tied(table));
        tied.map(|(state, _)| state).collect()
    }

    fn sources_of_system(&self, arn: &str) -> Vec<State> {
        let known_sources = self.tied_to(arn);
        if known_sources.is_empty() { self.deleted_states(arn) } else { known_sources }
    }

    /// Whether a copy is of a SYSTEM backup that any of several tables may have left.
    pub fn is_ambiguous(&self, source: &CopySource) -> bool {
        source.path == RecoveryPath::SystemBackup && source.states.len() > 1
    }

    fn add_restored(&mut self, request: &Request, source: CopySource) -> Option<()> {
        let current_definition = source.states.last().and_then(|it| self.table(*it)?.definition.as_ref());
        let definition_at_backup = request.input().backup_arn.as_ref().and_then(|it| self.backup_definitions.get(it));
        let original = definition_at_backup.or(current_definition);
        let definition = original.and_then(|it| definition_of(it, Some(&request.body.json())));
        self.add(request.caller, request.created_table()?, definition, Some(source)).map(drop)
    }

    /// Adds a table. `None` if it exists already, as when an import is repeated with its token.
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
    fn note_change(&mut self, request: &Request) {
        let input = request.input();
        match request.operation {
            UpdateContinuousBackups => {
                let from = self.recoverable_from.unwrap_or(self.spans.len() - 1);
                self.recoverable_from = input.enables_recovery.then_some(from);
            }
            UpdateTimeToLive if input.enables_time_to_live => {
                self.expiry_attribute = Some(input.time_to_live_attribute.clone().unwrap_or_default());
                self.is_volatile = true;
                self.expiring_from.get_or_insert(self.spans.len() - 1);
            }
            UpdateTable => {
                self.revise();
                let before = self.definition.take();
                self.definition = before.and_then(|it| with_index_updates(it, &request.body.json()));
            }
            DeleteTable => self.is_deleted = true,
            _ => {}
        }
    }
}
