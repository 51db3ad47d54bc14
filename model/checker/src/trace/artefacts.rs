//! Records artefacts and the calls that create and configure tables.

use std::collections::BTreeMap;

use lookback_protocol::wire::export::ExportTableToPointInTimeInput;
use lookback_protocol::wire::import::ImportTableInput;
use lookback_protocol::wire::restore::{RestoreTableFromBackupInput, RestoreTableToPointInTimeInput};
use lookback_protocol::wire::table::CreateTableInput;
use lookback_protocol::wire::ttl::{DescribeTimeToLiveInput, DescribeTimeToLiveOutput, UpdateTimeToLiveInput};
use lookback_protocol::wire::{WireItem, item_from_wire};

use super::builder::{Builder, CompletedCall, Outcome};
use super::duplicates::{DuplicateSource, first_repeated_key};
use super::index::TracedIndex;
use super::tables::parse_key_rules;
use crate::history::Artefact;
use crate::register::{ABSENT, UNBOUNDED_US, ValueId};

/// The metadata of a backup, restore or export whose content was read.
#[derive(Clone, Debug)]
pub struct TracedArtefact {
    /// Its id in the history.
    pub id: u64,
    /// Its kind, such as `on-demand-backup`, which selects the guarantees that apply.
    pub kind: String,
    /// Its name in reports.
    pub name: Option<String>,
    /// The source table, in [`super::Trace::tables`]; `None` if it cannot be determined.
    pub table: Option<u32>,
    /// The start and end of the call that requested it, in microseconds.
    pub call_us: Option<(i64, i64)>,
    /// The requested time, if any, in microseconds on the target's clock.
    pub asked_us: Option<i64>,
    /// The time that it represents, in microseconds on the target's clock.
    pub anchor_us: Option<i64>,
    /// The position in the target's log of writes that it represents, if the target reports one.
    pub position: Option<u64>,
    /// Backups or exports with the same group were taken together.
    pub group: Option<u64>,
    /// The indexes of the restored table, each compared with the table's items.
    pub indexes: Vec<TracedIndex>,
    /// The number of items that are malformed or lack the table's key.
    pub unreadable: u64,
}

/// A call that may have requested a backup, restore or export.
#[derive(Clone, Copy, Debug)]
pub(super) struct ArtefactRequest {
    /// The call's start and end, in microseconds on the recorder's clock. A retried export starts with its first
    /// attempt.
    pub interval_us: (i64, i64),
    /// The requested time, in microseconds on the target's clock.
    pub time_us: Option<i64>,
    pub is_export: bool,
}

/// The content of a backup, restore or export whose table name is not yet resolved: a name may have been used for
/// several tables.
#[derive(Debug)]
pub(super) struct UnresolvedArtefact {
    pub metadata: TracedArtefact,
    /// The id of the source table's name.
    pub name_id: u32,
    /// The key id and value of each item, sorted by key id.
    pub items: Vec<(u32, ValueId)>,
    /// The id of the call that requested it, if the history names one.
    pub call: Option<u64>,
    /// Whether `items` is the whole content. If not, the value of an unlisted item is unknown rather than absent.
    pub is_complete: bool,
    /// By key id: when the item's value had been read from the restored table.
    pub read_us: BTreeMap<u32, i64>,
    /// Whether the items were read from a restore that began after the source table's deletion.
    pub is_restored_after_deletion: bool,
    /// The restored table, if the items were derived from the recorded reads of one.
    pub restored_table: Option<String>,
}

impl UnresolvedArtefact {
    /// The value of an item in this backup, restore or export, if known.
    pub fn value_of(&self, key: u32) -> Option<ValueId> {
        match self.items.binary_search_by_key(&key, |(key, _)| *key) {
            Ok(found) => self.items.get(found).map(|(_, value)| *value),
            Err(_) => self.is_complete.then_some(ABSENT),
        }
    }
}

impl Builder {
    /// Adds the recorded content of a backup, restore or export.
    pub(super) fn add_artefact(&mut self, artefact: &Artefact) {
        let name_id = self.tables.intern_name(&artefact.table);
        self.calls_with_recorded_content.extend(artefact.call);
        let mut items = Vec::with_capacity(artefact.items.len());
        let mut unreadable = 0;
        let mut parsed_items = Vec::new();
        for text in &artefact.items {
            let item = serde_json::from_str::<WireItem>(text.get()).ok();
            let item = item.and_then(|item| item_from_wire(item).ok());
            let key = item.as_ref().and_then(|item| self.key_of(name_id, item));
            match (item, key) {
                (Some(item), Some(key)) => {
                    items.push((key, self.values.intern(&item)));
                    if !artefact.indexes.is_empty() {
                        parsed_items.push(item);
                    }
                }
                _ => unreadable += 1,
            }
        }
        items.sort_unstable();
        if let Some(key) = first_repeated_key(&items, false) {
            self.record_duplicate(name_id, key, DuplicateSource::Artefact(self.artefacts.len()));
        }
        if self.in_place_kinds.contains(&artefact.kind) {
            self.in_place_restores.push(self.artefacts.len());
        }
        let table_key = self.tables.common_key_schema(name_id);
        self.artefacts.push(UnresolvedArtefact {
            name_id,
            items,
            call: artefact.call,
            // Any key that seems to be missing may be that of an unreadable item.
            is_complete: unreadable == 0,
            read_us: BTreeMap::new(),
            is_restored_after_deletion: false,
            restored_table: None,
            metadata: TracedArtefact {
                id: artefact.id,
                kind: artefact.kind.clone(),
                name: artefact.name.clone(),
                table: None,
                // `attach_requests` sets these.
                call_us: None,
                asked_us: None,
                anchor_us: artefact.anchor_us,
                position: artefact.position,
                group: artefact.group,
                indexes: artefact
                    .indexes
                    .iter()
                    .filter(|_| unreadable == 0)
                    .map(|index| TracedIndex::new(index, table_key, &parsed_items))
                    .collect(),
                unreadable,
            },
        });
    }

    /// Copies to each backup, restore and export the times of the call that requested it. This comes last, because a
    /// history may record the content before the call's end.
    pub(super) fn attach_requests(&mut self) {
        for (id, request) in self.artefact_requests.iter_mut().filter(|it| it.1.is_export) {
            let first_us = self.control_calls.first_attempt_us(*id);
            request.interval_us.0 = first_us.unwrap_or(request.interval_us.0);
        }
        for artefact in &mut self.artefacts {
            let request = artefact.call.and_then(|call| self.artefact_requests.get(&call));
            artefact.metadata.call_us = request.map(|request| request.interval_us);
            artefact.metadata.asked_us = request.and_then(|request| request.time_us);
        }
    }

    /// Handles a call that is about tables, backups, restores or exports rather than items.
    pub(super) fn add_control_plane_call(&mut self, completed: &CompletedCall<'_>) {
        self.requests_restore_or_export |=
            completed.call.op.starts_with("RestoreTable") || completed.call.op.starts_with("ExportTable");
        self.track_system_backups(completed);
        let restored_key_rules = self.track_backup_call(completed);
        if matches!(completed.outcome, Outcome::Rejected(..)) {
            return;
        }
        let interval = match completed.outcome {
            Outcome::Uncertain => (completed.call.at_us, UNBOUNDED_US),
            _ => (completed.call.at_us, completed.at_us),
        };
        let mut request = ArtefactRequest {
            interval_us: interval,
            time_us: None,
            is_export: completed.call.op == "ExportTableToPointInTime",
        };
        match completed.call.op.as_str() {
            "CreateTable" => {
                if let Some(input) = completed.input::<CreateTableInput>() {
                    let key_schema = input.key_schema.unwrap_or_default();
                    let definitions = input.attribute_definitions.unwrap_or_default();
                    let rules = parse_key_rules(&key_schema, &definitions);
                    let name_id = self.tables.intern_name(&input.table_name);
                    self.tables.create(name_id, interval.0, interval.1, rules);
                }
            }
            "RestoreTableFromBackup" => {
                if let Some(input) = completed.input::<RestoreTableFromBackupInput>() {
                    let name_id = self.tables.intern_name(&input.target_table_name);
                    self.tables.create(name_id, interval.0, interval.1, restored_key_rules);
                }
            }
            // No call of the history wrote the imported items, so the content is unknown.
            "ImportTable" => {
                if let Some(input) = completed.input::<ImportTableInput>() {
                    let name = &input.table_creation_parameters.table_name;
                    let name_id = self.tables.intern_name(name);
                    self.tables.create(name_id, interval.0, interval.1, None);
                }
            }
            "RestoreTableToPointInTime" => {
                if let Some(input) = completed.input::<RestoreTableToPointInTimeInput>() {
                    let name_id = self.tables.intern_name(&input.target_table_name);
                    self.tables.create(name_id, interval.0, interval.1, restored_key_rules);
                    request.time_us = input.restore_date_time.map(|time| time.0);
                }
            }
            "ExportTableToPointInTime" => {
                self.track_export(completed);
                if let Some(input) = completed.input::<ExportTableToPointInTimeInput>() {
                    request.time_us = input.export_time.map(|time| time.0);
                }
            }
            "UpdateTimeToLive" => {
                if let Some(input) = completed.input::<UpdateTimeToLiveInput>()
                    && input.time_to_live_specification.enabled
                {
                    let name_id = self.tables.intern_name(&input.table_name);
                    let attribute = input.time_to_live_specification.attribute_name;
                    self.expiry_possible_from_us.insert((name_id, interval.0), interval.0);
                    self.tables.enable_ttl(name_id, &attribute);
                }
            }
            // For a table that predates the history, this is the only evidence of time to live.
            "DescribeTimeToLive" => {
                if let Outcome::Answered(body) = completed.outcome
                    && let Some(input) = completed.input::<DescribeTimeToLiveInput>()
                    && let Some(output) = completed.output::<DescribeTimeToLiveOutput>(body)
                    && let Some(description) = output.time_to_live_description
                    && let Some(attribute) = description.attribute_name
                {
                    let name_id = self.tables.intern_name(&input.table_name);
                    self.expiry_possible_from_us.insert((name_id, interval.0), i64::MIN);
                    self.tables.enable_ttl(name_id, &attribute);
                }
            }
            _ => self.add_unmodelled_call(completed),
        }
        self.artefact_requests.insert(completed.call.id, request);
    }
}
