//! The states that the tables of a case go through, and which of them each backup, copy and export is of.
//!
//! It follows from the requests of the case and from when they were sent, and not from what the service says of its copies.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_client::{Answer, Caller, Request};
use lookback_traffic::dataset::Dataset;
use serde_json::Value;

use super::control::Control;
use super::filter::Filter;
use super::twin::{definition_of, names_table, with_index_updates};
use crate::finding::RecoveryPath;

/// How far the latest restorable time lags on DynamoDB, in seconds.
const LAG_S: f64 = 300.0;
/// How long before its request an export without a time may read its items, in seconds.
const EXPORT_BAND_S: f64 = 60.0;
/// Cases give times in milliseconds.
const ROUNDING_S: f64 = 0.001;

const ITEM_WRITES: [&str; 8] = [
    "PutItem",
    "UpdateItem",
    "DeleteItem",
    "BatchWriteItem",
    "TransactWriteItems",
    "ExecuteStatement",
    "BatchExecuteStatement",
    "ExecuteTransaction",
];

pub fn writes_items(operation: &str) -> bool {
    ITEM_WRITES.contains(&operation)
}

/// Whether an operation is read-only, and so safe to repeat.
pub(crate) fn is_read(operation: &str) -> bool {
    [
        "Describe",
        "Get",
        "List",
        "Query",
        "Scan",
        "BatchGet",
        "TransactGet",
    ]
    .iter()
    .any(|start| operation.starts_with(start))
}

/// One table between two bursts of writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct State {
    pub table: usize,
    number: usize,
}

/// What a copy or an export has to hold.
#[derive(Clone, Debug)]
pub struct Source {
    pub path: RecoveryPath,
    /// The states that it may be of, the earliest first: several if the request leaves the instant to the service, and none for
    /// an import of uploaded files or a table that the timeline has not seen.
    pub states: Vec<State>,
    /// For an incremental export, the state at the start of its period.
    pub since: Option<State>,
    pub has_old_images: bool,
    pub filter: Filter,
}

/// Items that a case has listed or generated.
#[derive(Clone, Debug)]
pub enum Items {
    Listed(Vec<Value>),
    Generated(Dataset),
}

/// One table, from its creation to its deletion.
#[derive(Debug)]
pub struct Table {
    pub name: String,
    /// Its keys and indexes, as the requests of the case define them.
    pub definition: Option<Value>,
    /// `None` for a table that CreateTable has made.
    pub source: Option<Source>,
    /// For an imported table, what the case expects it to hold before its first write.
    pub imported: Option<Items>,
    /// For an imported table, the ARN of its import.
    pub import_arn: Option<String>,
    /// Every write that it got, accepted or not.
    pub(super) writes: Vec<(Request, bool)>,
    pub(super) spans: Vec<Span>,
    /// Whether anything but a write has happened in the current state. Only then can a path be asked for it.
    is_held: bool,
    has_backup_of_state: bool,
    /// While point-in-time recovery is on: the number of the earliest state that the latest restorable time can be in.
    recoverable_from: Option<usize>,
    pub(super) expires_items: bool,
    is_deleted: bool,
}

/// What is known of one state.
#[derive(Debug, Default)]
pub(super) struct Span {
    /// The number of writes that have led to it.
    pub write_count: usize,
    /// When the next write came, if recovery was on.
    ended_s: Option<f64>,
    pub control: Option<Arc<Control>>,
}

#[derive(Debug, Default)]
pub struct Timeline {
    pub(super) tables: Vec<Table>,
    /// For each ARN, every state for which the service has returned it. A correct service returns it for one.
    backups: BTreeMap<String, Vec<State>>,
    exports: BTreeMap<String, Source>,
    /// A part of the ARNs of another region's tables, which the timeline does not follow.
    other_region: String,
}

impl Timeline {
    pub fn new(other_region: &str) -> Self {
        Self {
            other_region: format!(":{other_region}:"),
            ..Self::default()
        }
    }

    pub fn table(&self, state: State) -> Option<&Table> {
        self.tables.get(state.table)
    }

    fn current(&self, table: usize) -> State {
        let spans = self.tables.get(table).map_or(1, |it| it.spans.len());
        State {
            table,
            number: spans - 1,
        }
    }

    /// The current state of the latest table with this name or ARN.
    pub fn state_of(&self, name: &str) -> Option<State> {
        let plain = name.split_once(":table/").map_or(name, |(_, it)| it);
        let table = self.tables.iter().rposition(|it| it.name == plain);
        Some(self.current(table.filter(|_| !name.contains(&self.other_region))?))
    }

    pub fn source_of_export(&self, arn: &str) -> Option<&Source> {
        self.exports.get(arn)
    }

    pub(super) fn span(&self, state: State) -> Option<&Span> {
        self.table(state)?.spans.get(state.number)
    }

    /// The states of the same table up to this one, the latest first.
    pub(super) fn back_from(state: State) -> impl Iterator<Item = State> {
        (0..=state.number)
            .rev()
            .map(move |number| State { number, ..state })
    }

    /// Every state that writes alone have led to.
    pub fn live_states(&self) -> Vec<State> {
        let tables = self.tables.iter().enumerate();
        let live = tables.filter(|(_, it)| !it.has_no_twin());
        let states = live.flat_map(|(table, _)| Self::back_from(self.current(table)));
        states.filter(|it| self.write_count(*it) > 0).collect()
    }

    pub fn write_count(&self, state: State) -> usize {
        self.span(state).map_or(0, |it| it.write_count)
    }

    pub fn control(&self, state: State) -> Option<Arc<Control>> {
        self.span(state)?.control.clone()
    }

    pub fn set_control(&mut self, state: State, control: Arc<Control>) {
        let table = self.tables.get_mut(state.table);
        if let Some(span) = table.and_then(|it| it.spans.get_mut(state.number)) {
            span.control = Some(control);
        }
    }

    /// The name of the table, if it is still in this state.
    pub fn readable_name(&self, state: State) -> Option<&str> {
        let table = self.table(state).filter(|it| !it.is_deleted)?;
        (self.current(state.table) == state).then_some(&table.name)
    }

    /// Notes what an imported table has to hold, unless it has been written to.
    pub fn note_expected(&mut self, name: &str, items: impl FnOnce() -> Items) {
        let table = self
            .state_of(name)
            .and_then(|it| self.tables.get_mut(it.table));
        let is_import = |it: &Source| it.path == RecoveryPath::Import;
        if let Some(table) = table
            && table.writes.is_empty()
            && table.source.as_ref().is_some_and(is_import)
        {
            table.imported.get_or_insert_with(items);
        }
    }

    /// Notes a step that writes no item.
    pub fn hold(&mut self) {
        self.tables.iter_mut().for_each(|it| it.is_held = true);
    }

    /// Notes that the present has become restorable.
    pub fn note_lag_passed(&mut self) {
        for table in &mut self.tables {
            table.recoverable_from = table.recoverable_from.map(|_| table.spans.len() - 1);
        }
    }

    /// The states that this request is about to end, and that a path can be asked for.
    pub fn states_ended_by(&self, request: &Request) -> Vec<State> {
        let is_deletion = request.operation == "DeleteTable";
        let may_change_items =
            is_deletion || writes_items(&request.operation) || Self::may_start_expiry(request);
        if request.caller != Caller::Own || !may_change_items {
            return Vec::new();
        }
        self.states_where(|it| (it.is_held || is_deletion) && names_table(request, &it.name))
    }

    /// Items that are already past their time may be deleted as soon as time to live is enabled.
    pub(crate) fn may_start_expiry(request: &Request) -> bool {
        request.operation == "UpdateTimeToLive"
    }

    /// The states that a wait of days may end, by the deletion of expired items.
    pub fn states_ended_by_expiry(&self) -> Vec<State> {
        self.states_where(|it| it.expires_items)
    }

    fn states_where(&self, is_ended: impl Fn(&Table) -> bool) -> Vec<State> {
        let tables = self.tables.iter().enumerate().filter(|(_, it)| {
            let is_kept = it.has_backup_of_state || it.recoverable_from.is_some();
            is_kept && !it.is_deleted && is_ended(it)
        });
        tables.map(|(table, _)| self.current(table)).collect()
    }

    /// Whether a path can be asked for this state by its time.
    pub fn is_timed(&self, state: State) -> bool {
        self.table(state)
            .is_some_and(|it| it.recoverable_from.is_some())
    }

    /// Begins the next state of a table. It keeps the control until a write arrives, unless items may `expire` in it.
    pub fn end(&mut self, state: State, ended_s: Option<f64>, expire: bool) {
        let Some(table) = self.tables.get_mut(state.table) else {
            return;
        };
        let Some(last) = table.spans.last_mut() else {
            return;
        };
        last.ended_s = ended_s;
        let next = Span {
            write_count: last.write_count,
            ended_s: None,
            control: last.control.clone().filter(|_| !expire),
        };
        table.spans.push(next);
        (table.is_held, table.has_backup_of_state) = (false, false);
    }

    /// Whether [`Self::note`] needs the time of this request.
    pub fn needs_time_of(&self, request: &Request) -> bool {
        let operations = ["RestoreTableToPointInTime", "ExportTableToPointInTime"];
        let has_past = |it: &Table| {
            it.recoverable_from
                .is_some_and(|from| from + 1 < it.spans.len())
        };
        operations.contains(&request.operation.as_str()) && self.tables.iter().any(has_past)
    }

    /// Notes a request and its response.
    pub fn note(&mut self, request: &Request, answer: &Answer, now_s: Option<f64>) {
        let operation = request.operation.as_str();
        if request.caller != Caller::Own || answer.is_throttle() {
            return;
        }
        if writes_items(operation) {
            let tables = self.tables.iter_mut();
            for table in tables.filter(|it| !it.is_deleted && names_table(request, &it.name)) {
                table.writes.push((request.clone(), answer.is_ok()));
                if let Some(span) = table.spans.last_mut() {
                    (span.write_count, span.control) = (table.writes.len(), None);
                }
            }
        } else if answer.is_ok() && (!is_read(operation) || operation == "ListBackups") {
            let input = serde_json::from_slice(&request.body).unwrap_or_default();
            self.note_success(operation, &input, answer, now_s);
        }
    }

    fn note_success(
        &mut self,
        operation: &str,
        input: &Value,
        answer: &Answer,
        now_s: Option<f64>,
    ) -> Option<()> {
        let text = |pointer| input.pointer(pointer).and_then(Value::as_str);
        let arn = |pointer| Some(answer.at(pointer)?.as_str()?.to_owned());
        let names = [
            "/TableName",
            "/TableArn",
            "/SourceTableName",
            "/SourceTableArn",
        ];
        let state = names
            .into_iter()
            .find_map(text)
            .and_then(|it| self.state_of(it));
        let source = |path, states| Source {
            path,
            states,
            since: None,
            has_old_images: text("/IncrementalExportSpecification/ExportViewType")
                != Some("NEW_IMAGE"),
            filter: Filter(input.get("FilterSpecification").cloned()),
        };
        let states_at = |pointer, lag_s| {
            let at_s = input.pointer(pointer).and_then(Value::as_f64);
            state.map_or_else(Vec::new, |it| {
                self.states_at(it, at_s, now_s.map(|now| now - lag_s))
            })
        };
        match operation {
            "CreateTable" => self.add(text("/TableName")?, definition_of(input, None), None),
            "ImportTable" => {
                let parameters = input.get("TableCreationParameters")?;
                let name = parameters.get("TableName")?;
                let source =
                    match text("/S3BucketSource/S3KeyPrefix").and_then(|it| self.export_at(it)) {
                        Some(export) => Source {
                            path: RecoveryPath::Import,
                            ..export.clone()
                        },
                        None => source(RecoveryPath::Import, Vec::new()),
                    };
                self.add(
                    name.as_str()?,
                    definition_of(parameters, None),
                    Some(source),
                );
                let table = self.state_of(name.as_str()?)?.table;
                self.tables.get_mut(table)?.import_arn = arn("/ImportTableDescription/ImportArn");
            }
            "RestoreTableToPointInTime" => {
                let source = source(
                    RecoveryPath::PointInTime,
                    states_at("/RestoreDateTime", LAG_S),
                );
                self.add_restored(input, source)?;
            }
            "RestoreTableFromBackup" => {
                let source = match self.backups.get(text("/BackupArn")?) {
                    Some(states) => source(RecoveryPath::Backup, states.clone()),
                    None => source(
                        RecoveryPath::SystemBackup,
                        self.deleted_states(text("/BackupArn")?),
                    ),
                };
                self.add_restored(input, source)?;
            }
            "ExportTableToPointInTime" => {
                let period = "/IncrementalExportSpecification/ExportFromTime";
                let source = match input.pointer(period) {
                    None => source(
                        RecoveryPath::Export,
                        states_at("/ExportTime", EXPORT_BAND_S),
                    ),
                    Some(_) => Source {
                        since: states_at(period, 0.0).pop(),
                        ..source(
                            RecoveryPath::Incremental,
                            states_at("/IncrementalExportSpecification/ExportToTime", 0.0),
                        )
                    },
                };
                // A repeated token returns the first export.
                self.exports
                    .entry(arn("/ExportDescription/ExportArn")?)
                    .or_insert(source);
            }
            "CreateBackup" => {
                self.note_backup(&arn("/BackupDetails/BackupArn")?, state?);
                self.tables.get_mut(state?.table)?.has_backup_of_state = true;
            }
            "ListBackups" if text("/BackupType") == Some("SYSTEM") => {
                for summary in answer.at("/BackupSummaries")?.as_array()? {
                    let arn = summary.get("BackupArn")?.as_str()?;
                    if self.backups.contains_key(arn) {
                        self.note_backup(arn, state?);
                    }
                }
            }
            _ => self
                .tables
                .get_mut(state?.table)?
                .note_change(operation, input),
        }
        Some(())
    }

    /// The full export whose files lie under this prefix.
    fn export_at(&self, prefix: &str) -> Option<&Source> {
        let is_named = |arn: &str| {
            arn.rsplit('/')
                .next()
                .is_some_and(|id| prefix.contains(&format!("/{id}/")))
        };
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
        let tables = self.tables.iter().enumerate();
        let deleted = tables.filter(|(_, it)| it.is_deleted && it.recoverable_from.is_some());
        let is_named = |it: &Table| arn.contains(&format!("/{}/", it.name));
        let has_name = self.tables.iter().any(is_named);
        let deleted = deleted
            .filter(|(_, it)| !arn.contains(&self.other_region) && (!has_name || is_named(it)));
        deleted.map(|(table, _)| self.current(table)).collect()
    }

    fn add_restored(&mut self, input: &Value, source: Source) -> Option<()> {
        let original = source
            .states
            .last()
            .and_then(|it| self.table(*it)?.definition.as_ref());
        let definition = original.and_then(|it| definition_of(it, Some(input)));
        self.add(
            input.get("TargetTableName")?.as_str()?,
            definition,
            Some(source),
        );
        Some(())
    }

    fn add(&mut self, name: &str, definition: Option<Value>, source: Option<Source>) {
        // An import that is repeated with its token makes no second table.
        if self
            .tables
            .iter()
            .any(|it| it.name == name && !it.is_deleted)
        {
            return;
        }
        self.tables.push(Table {
            name: name.to_owned(),
            definition,
            source,
            imported: None,
            import_arn: None,
            writes: Vec::new(),
            spans: vec![Span::default()],
            is_held: false,
            has_backup_of_state: false,
            recoverable_from: None,
            expires_items: false,
            is_deleted: false,
        });
    }
}

impl Table {
    /// Whether no twin can stand for its states. A twin repeats no expiry, and cannot tell which of two paths in a row has lost
    /// an item.
    pub fn has_no_twin(&self) -> bool {
        self.expires_items || self.source.is_some()
    }

    fn note_change(&mut self, operation: &str, input: &Value) {
        let is_on = |pointer| input.pointer(pointer) == Some(&Value::Bool(true));
        match operation {
            "UpdateContinuousBackups" => {
                let is_on = is_on("/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled");
                let from = self.recoverable_from.unwrap_or(self.spans.len() - 1);
                self.recoverable_from = is_on.then_some(from);
            }
            "UpdateTimeToLive" => self.expires_items |= is_on("/TimeToLiveSpecification/Enabled"),
            "UpdateTable" => {
                self.definition = self
                    .definition
                    .take()
                    .and_then(|it| with_index_updates(it, input));
            }
            "DeleteTable" => self.is_deleted = true,
            _ => {}
        }
    }
}
