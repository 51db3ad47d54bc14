//! Builds a trace incrementally.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use indexmap::{IndexMap, IndexSet};
use lookback_protocol::item_op::ItemRules;
use lookback_protocol::key::{Key, KeyRange};
use lookback_protocol::value::Item;
use lookback_protocol::wire::{Operation, WireItem, item_from_wire};
use rustc_hash::FxBuildHasher;
use serde::Deserialize;

use super::artefacts::{ArtefactRequest, UnresolvedArtefact};
use super::duplicates::DuplicateItem;
use super::error_names::{is_indeterminate, without_namespace};
use super::exports::ExportId;
use super::pages::Pagination;
use super::restores::Restores;
use super::segments::{Segment, SegmentReads};
use super::system_backups::SystemBackups;
use super::tables::{Tables, parse_key_rules};
use super::transactions::FirstAttempt;
use super::vanished::MissingTables;
use super::{
    Change, Clock, ExpressionPool, Expressions, ItemAction, Observed, OpSource, SurplusItem, Tie, Trace, TracedCall,
    UnknownWrites, Values,
};
use crate::contract::Contract;
use crate::history::{Call, ClockMove, Entry, Fault, Header, Return, Table};
use crate::register::{Effect, UNBOUNDED_US, ValueId};
use crate::verdict::Rule;

/// Builds a [`Trace`] from the entries of a history, one at a time.
#[derive(Debug, Default)]
pub struct Builder {
    pub(super) header: Header,
    pub(super) tables: Tables,
    /// Interned pairs of table name id and key.
    pub(super) keys: IndexSet<(u32, Key), FxBuildHasher>,
    pub(super) values: Values,
    pub(super) unresolved_ops: Vec<UnresolvedOp>,
    /// The writes that BatchWriteItem returned as unprocessed. They can have happened only if the request was delivered
    /// twice.
    pub(super) unprocessed_writes: Vec<UnresolvedOp>,
    pub(super) range_reads: Vec<RangeRead>,
    pub(super) calls: Vec<TracedCall>,
    /// The groups of operations that must take effect at one instant.
    pub(super) atomic_groups: Vec<Tie>,
    /// The interned operations that are neither plain reads nor plain writes.
    pub(super) changes: IndexSet<Change, FxBuildHasher>,
    pub(super) expressions: ExpressionPool,
    /// The recorded contents of backups, restores and exports.
    pub(super) artefacts: Vec<UnresolvedArtefact>,
    /// The indices in `artefacts` of the restores that replaced their table.
    pub(super) in_place_restores: Vec<usize>,
    /// The kinds of restores that replace their table.
    pub(super) in_place_kinds: BTreeSet<String>,
    /// Whether a client outside the history may delete backups.
    pub(super) allows_other_clients: bool,
    /// Whether the times that the service chooses during calls show the offset of its clock.
    may_infer_offset: bool,
    pub(super) clock: Clock,
    pub(super) faults: Vec<Fault>,
    pub(super) clock_moves: Vec<ClockMove>,
    /// The initial items of declared tables: table name id, time of the declaration, key id and value.
    pub(super) initial_items: Vec<(u32, i64, u32, ValueId)>,
    /// Calls whose request was delivered twice by an injected fault, and so may have taken effect twice.
    pub(super) duplicated_call_ids: BTreeSet<u64>,
    /// The calls that may have requested a backup, restore or export, by call id.
    pub(super) artefact_requests: BTreeMap<u64, ArtefactRequest>,
    /// The unfinished paginated Scan or Query of each client, and of each segment that it reads.
    pub(super) paginations: BTreeMap<(u32, Option<Segment>), Pagination>,
    pub(super) segment_reads: SegmentReads,
    /// The accepted exports, by the id of each call that requested them.
    pub(super) accepted_exports: BTreeMap<u64, ExportId>,
    /// The first attempts of transactions, by their client token and the digest of their actions.
    pub(super) first_attempts_by_token: BTreeMap<(String, u64), FirstAttempt>,
    /// See [`Trace::retries`].
    pub(super) retries: BTreeMap<u32, Vec<(i64, i64)>>,
    /// The number of entries that could not be checked, by reason.
    pub(super) unchecked_counts: BTreeMap<String, u64>,
    pub(super) unknown_writes: UnknownWrites,
    /// The ids of the calls that requested a backup, restore or export whose content is in the history.
    pub(super) calls_with_recorded_content: BTreeSet<u64>,
    /// Whether any call requested a restore or an export.
    pub(super) requests_restore_or_export: bool,
    pub(super) system_backups: SystemBackups,
    pub(super) duplicate_items: Vec<DuplicateItem>,
    pub(super) surplus_items: Vec<SurplusItem>,
    pub(super) restores: Restores,
    pub(super) missing_tables: MissingTables,
    pub(super) control_calls: crate::lifecycle::ControlCalls,
    /// The time from which a table's items may have expired. The key is the table name id and the start of the call
    /// that enabled time to live or reported it as enabled.
    pub(super) expiry_possible_from_us: BTreeMap<(u32, i64), i64>,
    /// When the history ends; unbounded once its end entry was read, since no unrecorded write can follow.
    pub(super) end_us: i64,
    /// The latest time of any call, return, fault or clock jump so far.
    last_us: i64,
    pending_calls: IndexMap<u64, Call, FxBuildHasher>,
    /// Recently rejected calls, with their response times. A later entry may reveal that one was duplicated.
    recently_rejected: VecDeque<(i64, Call)>,
    /// Duplicated calls of which one copy was rejected; the outcome of the other is unknown.
    rejected_duplicates: Vec<Call>,
}

/// How long after a call's return the entry about its duplication may arrive.
const DUPLICATE_REPORT_DELAY_US_MAX: i64 = 20_000_000;

/// An operation whose table name is not yet resolved: a name may have been used for several tables.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnresolvedOp {
    /// The id of the table name and key, as an index into `Builder::keys`.
    pub key: u32,
    /// The earliest and latest instants at which it can have taken effect.
    pub lo_us: i64,
    pub hi_us: i64,
    pub effect: Effect,
    /// Whether it certainly took effect.
    pub is_required: bool,
    /// Whether it is eventually consistent, and so may return any state since the table's creation.
    pub is_eventually_consistent: bool,
    /// Its atomic group, such as a transaction; 0 for none.
    pub atomic_group: u32,
    pub source: OpSource,
}

/// A complete read of a key range: keys that it did not return were absent.
#[derive(Debug)]
pub(super) struct RangeRead {
    /// The id of the table name.
    pub name_id: u32,
    /// The start of the call for the first page, and the end of the call for the last.
    pub lo_us: i64,
    pub hi_us: i64,
    pub is_eventually_consistent: bool,
    pub source: OpSource,
    /// The ids of the returned keys, ascending.
    pub returned_keys: Vec<u32>,
    /// The key range; `None` for the whole table.
    pub range: Option<KeyRange>,
}

impl RangeRead {
    /// The earliest time whose state the read may show.
    pub fn earliest_state_us(&self) -> i64 {
        if self.is_eventually_consistent { i64::MIN } else { self.lo_us }
    }

    /// Whether the read covers a key and did not return it.
    pub fn proves_absent(&self, builder: &Builder, key: u32) -> bool {
        let covers = |range: &KeyRange| {
            let key = builder.keys.get_index(key as usize);
            key.is_some_and(|(_, key)| range.contains(key.as_bytes()))
        };
        self.returned_keys.binary_search(&key).is_err() && self.range.as_ref().is_none_or(covers)
    }
}

/// How a call ended.
#[derive(Clone, Copy, Debug)]
pub(super) enum Outcome<'a> {
    /// It succeeded, with this body.
    Answered(&'a str),
    /// It was rejected, with this error name and optional body.
    Rejected(&'a str, Option<&'a str>),
    /// The outcome is unknown.
    Uncertain,
}

/// A call that has ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct CompletedCall<'a> {
    pub call: &'a Call,
    /// When the call ended; unbounded if it never returned.
    pub at_us: i64,
    pub outcome: Outcome<'a>,
    /// The error name, including one that leaves the outcome uncertain.
    pub error: Option<&'a str>,
    /// The position of the write in the tested service's log of writes, if the service returned it.
    pub position: Option<u64>,
}

impl<'a> CompletedCall<'a> {
    /// Parses the body of the request.
    pub fn input<T: Deserialize<'a>>(&self) -> Option<T> {
        serde_json::from_str(self.call.input.get()).ok()
    }

    /// Parses a response body. An empty one counts as `{}`.
    pub fn output<T: Deserialize<'a>>(&self, body: &'a str) -> Option<T> {
        serde_json::from_str(if body.is_empty() { "{}" } else { body }).ok()
    }

    /// An operation of this call outside a transaction. Unless it `took_effect`, it may do so at any later time, or
    /// never.
    pub fn op(&self, key: u32, effect: Effect, took_effect: bool, source: OpSource) -> UnresolvedOp {
        UnresolvedOp {
            key,
            lo_us: self.call.at_us,
            hi_us: if took_effect { self.at_us } else { UNBOUNDED_US },
            effect,
            is_required: took_effect,
            is_eventually_consistent: false,
            atomic_group: 0,
            source,
        }
    }
}

impl Builder {
    /// Creates a builder. Restores of `in_place_kinds` replace their source table.
    pub fn new(header: Header, in_place_kinds: BTreeSet<String>) -> Self {
        let placeholder = Tie { rule: Rule::ItemOrder, call: u32::MAX };
        Self { header, in_place_kinds, atomic_groups: vec![placeholder], ..Self::default() }
    }

    /// Creates a builder for a history that will be judged by `contract`.
    pub fn for_contract(header: Header, contract: &Contract) -> Self {
        Self {
            allows_other_clients: contract.allows_other_clients(),
            may_infer_offset: contract.stamps_calls_by_one_clock(),
            ..Self::new(header, contract.in_place_kinds())
        }
    }

    /// Adds the next entry.
    pub fn push(&mut self, entry: &Entry) {
        self.control_calls.push(entry, &mut self.tables.home);
        match entry {
            Entry::History(header) => self.header = header.clone(),
            Entry::Table(table) => self.add_declared_table(table),
            Entry::Call(call) => {
                self.last_us = self.last_us.max(call.at_us);
                self.pending_calls.insert(call.id, call.clone());
            }
            Entry::Return(return_entry) => self.add_return(return_entry),
            Entry::Artefact(artefact) => self.add_artefact(artefact),
            Entry::Fault(fault) => {
                self.last_us = self.last_us.max(fault.at_us);
                if fault.kind == "restore-interrupted" {
                    self.restores.interrupted.extend(fault.call);
                }
                if fault.kind == "duplicated"
                    && let Some(call) = fault.call
                {
                    self.duplicated_call_ids.insert(call);
                    if let Some(index) = self.recently_rejected.iter().position(|(_, it)| it.id == call) {
                        self.rejected_duplicates.extend(self.recently_rejected.remove(index).map(|(_, call)| call));
                    }
                }
                self.faults.push(fault.clone());
            }
            Entry::Clock(clock_jump) => {
                self.last_us = self.last_us.max(clock_jump.at_us.saturating_add(clock_jump.moved_us));
                self.clock_moves.push(*clock_jump);
            }
            Entry::Estimate(estimate) => self.clock.add(*estimate),
            Entry::End(_) => self.end_us = UNBOUNDED_US,
        }
    }

    /// Completes the trace. Calls without a return get an unknown outcome.
    pub fn finish(mut self) -> Trace {
        let mut pending_calls = std::mem::take(&mut self.pending_calls);
        pending_calls.sort_unstable_keys();
        let rejected_duplicates = std::mem::take(&mut self.rejected_duplicates);
        for call in &rejected_duplicates {
            self.duplicated_call_ids.remove(&call.id);
        }
        for call in pending_calls.values().chain(&rejected_duplicates) {
            self.add_completed_call(&CompletedCall {
                call,
                at_us: UNBOUNDED_US,
                outcome: Outcome::Uncertain,
                error: None,
                position: None,
            });
        }
        if self.end_us != UNBOUNDED_US {
            self.end_us = self.last_us;
        }
        self.clock.set_end(self.last_us);
        if self.may_infer_offset {
            self.clock.infer_offset(self.control_calls.stamps_us());
        }
        self.attach_requests();
        self.join_segments();
        self.report_vanished_tables();
        super::finish::finish(self)
    }

    /// Adds a table that the history declares, with its initial items.
    fn add_declared_table(&mut self, table: &Table) {
        let name_id = self.tables.intern_name(&table.name);
        let key_schema = serde_json::from_str::<Vec<_>>(table.key_schema.get());
        let definitions = serde_json::from_str::<Vec<_>>(table.attribute_definitions.get());
        let rules = match (key_schema, definitions) {
            (Ok(key_schema), Ok(definitions)) => parse_key_rules(&key_schema, &definitions),
            _ => None,
        };
        if rules.is_none() {
            self.skip_unchecked("a table whose key cannot be read");
        }
        self.tables.create(name_id, table.at_us, table.at_us, rules);
        for item in &table.items {
            let item = serde_json::from_str::<WireItem>(item.get()).ok();
            let item = item.and_then(|item| item_from_wire(item).ok());
            let key = item.as_ref().and_then(|item| self.key_of(name_id, item));
            match (item, key) {
                (Some(item), Some(key)) => {
                    let value = self.values.intern(&item);
                    self.initial_items.push((name_id, table.at_us, key, value));
                }
                _ => self.record_unknown_write(
                    "table",
                    "one of its initial items cannot be read",
                    Some(&table.name),
                    (table.at_us, None),
                ),
            }
        }
    }

    fn add_return(&mut self, return_entry: &Return) {
        self.last_us = self.last_us.max(return_entry.at_us);
        let Some(call) = self.pending_calls.swap_remove(&return_entry.id) else {
            return self.skip_unchecked("a return without a call");
        };
        let output = return_entry.output.as_deref().map(|body| body.get());
        let error = return_entry.error.as_deref().map(without_namespace);
        let outcome = match (error, &return_entry.uncertain) {
            (_, Some(_)) => Outcome::Uncertain,
            (Some(error), None) if is_indeterminate(error) => Outcome::Uncertain,
            (Some(error), None) => Outcome::Rejected(error, output),
            (None, None) => Outcome::Answered(output.unwrap_or("{}")),
        };
        self.add_completed_call(&CompletedCall {
            call: &call,
            at_us: return_entry.at_us,
            outcome,
            error,
            position: return_entry.position,
        });
        if matches!(outcome, Outcome::Rejected(..)) {
            self.remember_rejected(call, return_entry.at_us);
        }
    }

    /// Keeps a rejected call for a while: if its request turns out to have been duplicated, the other copy may have
    /// taken effect.
    fn remember_rejected(&mut self, call: Call, at_us: i64) {
        if self.duplicated_call_ids.contains(&call.id) {
            return self.rejected_duplicates.push(call);
        }
        let cutoff_us = self.last_us.saturating_sub(DUPLICATE_REPORT_DELAY_US_MAX);
        while self.recently_rejected.front().is_some_and(|(at_us, _)| *at_us < cutoff_us) {
            self.recently_rejected.pop_front();
        }
        self.recently_rejected.push_back((at_us, call));
    }

    fn add_completed_call(&mut self, completed: &CompletedCall<'_>) {
        match completed.call.op.as_str() {
            "PutItem" => self.add_write(completed, Self::parse_put_item),
            "UpdateItem" => self.add_write(completed, Self::parse_update_item),
            "DeleteItem" => self.add_write(completed, Self::parse_delete_item),
            "GetItem" => self.add_get_item(completed),
            "BatchWriteItem" => self.add_batch_write_item(completed),
            "BatchGetItem" => self.add_batch_get_item(completed),
            "TransactWriteItems" => self.add_transact_write_items(completed),
            "TransactGetItems" => self.add_transact_get_items(completed),
            "Scan" => self.add_scan(completed),
            "Query" => self.add_query(completed),
            operation => {
                if operation == "DeleteTable" {
                    self.track_deletion(completed);
                }
                return self.add_control_plane_call(completed);
            }
        }
        self.track_not_found(completed);
    }

    /// Counts an entry that cannot be checked.
    pub(super) fn skip_unchecked(&mut self, reason: &str) {
        match self.unchecked_counts.get_mut(reason) {
            Some(count) => *count += 1,
            None => {
                self.unchecked_counts.insert(reason.to_owned(), 1);
            }
        }
    }

    /// Counts a call whose item cannot be identified as unchecked, if its response says something about the item.
    pub(super) fn skip_unknown_item(&mut self, completed: &CompletedCall<'_>) {
        if let Outcome::Answered(_)
        | Outcome::Rejected("ConditionalCheckFailedException" | "TransactionCanceledException", _) =
            completed.outcome
        {
            self.skip_unchecked(&format!(
                "a call on {}, whose key or first content is not known; check the name, or add a `table` line",
                completed.call.tables().join(", ")
            ));
        }
    }

    /// The key schema of the newest table of this name whose schema is known.
    pub(super) fn newest_key_rules(&self, name_id: u32) -> Option<&ItemRules> {
        self.tables.key_rules_newest_first(name_id).next()
    }

    /// The key id of an item.
    pub(super) fn key_of(&mut self, name_id: u32, item: &Item) -> Option<u32> {
        let key = {
            let mut rules = self.tables.key_rules_newest_first(name_id);
            rules.find_map(|rules| rules.key.key_of_item(item).ok())?
        };
        Some(self.intern_key(name_id, key))
    }

    /// The key id of a `Key` parameter.
    pub(super) fn key_of_argument(&mut self, name_id: u32, key: WireItem) -> Option<u32> {
        let key = item_from_wire(key).ok()?;
        let key = {
            let mut rules = self.tables.key_rules_newest_first(name_id);
            rules.find_map(|rules| rules.key.key_of_argument(&key).ok())?
        };
        Some(self.intern_key(name_id, key))
    }

    /// The id of the table name of a key.
    pub(super) fn name_id_of(&self, key: u32) -> Option<u32> {
        Some(self.keys.get_index(key as usize)?.0)
    }

    /// Interns a key of the table with this name, and returns its id.
    pub(super) fn intern_key(&mut self, name_id: u32, key: Key) -> u32 {
        to_id(self.keys.insert_full((name_id, key)).0)
    }

    /// Records a call as the source of operations.
    pub(super) fn register_call(&mut self, completed: &CompletedCall<'_>) -> OpSource {
        self.calls.push(TracedCall {
            id: completed.call.id,
            at_us: completed.call.at_us,
            answered_us: match completed.outcome {
                Outcome::Uncertain => UNBOUNDED_US,
                _ => completed.at_us,
            },
            client: completed.call.client,
            operation: Operation::from_name(&completed.call.op),
            position: completed.position,
        });
        OpSource::Call(to_id(self.calls.len() - 1))
    }

    /// Creates an atomic group ([`Tie`]): operations of one call that must take effect at one instant. Returns its id.
    pub(super) fn new_atomic_group(&mut self, rule: Rule, source: OpSource) -> u32 {
        let OpSource::Call(call) = source else {
            return 0;
        };
        self.atomic_groups.push(Tie { rule, call });
        to_id(self.atomic_groups.len() - 1)
    }

    /// Interns an operation that is neither a plain read nor a plain write.
    pub(super) fn intern_change(&mut self, action: ItemAction, expressions: Expressions, observed: Observed) -> Effect {
        let expressions = self.expressions.intern(expressions);
        let change = Change { action, expressions, observed };
        Effect::Changes(to_id(self.changes.insert_full(change).0))
    }
}

/// Converts an index to an id. A trace with more than `u32::MAX` operations would not fit into memory.
pub(super) fn to_id(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}
