//! A history prepared for checking: operations grouped by item, with interned values.
//!
//! [`Builder`] consumes entries one by one, so the history itself need not fit into memory. [`Builder::finish`] groups
//! the operations by item. Calls that cannot be checked are counted in [`Trace::unread`].

/// The backups, restores and exports, and the calls that create and configure tables.
mod artefacts;
mod batch_reads;
mod batch_writes;
mod builder;
mod changes;
mod clock;
mod duplicates;
mod error_names;
mod exports;
mod expressions;
mod finish;
mod index;
mod interner;
mod legacy;
mod pages;
mod reads;
mod restores;
mod segments;
mod system_backups;
mod tables;
mod transactions;
/// Writes whose effect is unknown.
mod unjudged;
mod values;
mod vanished;
mod writes;

use std::collections::{BTreeMap, BTreeSet};

pub use artefacts::TracedArtefact;
pub(crate) use batch_reads::SurplusItem;
pub use builder::Builder;
pub use changes::ItemChanges;
pub(crate) use changes::{Change, ItemAction, ItemFeatures, Observed};
pub use clock::Clock;
pub(crate) use duplicates::DuplicateSource;
pub(crate) use error_names::{is_indeterminate, without_namespace};
pub(crate) use exports::ExportCounts;
pub(crate) use expressions::{ExpressionPool, Expressions};
pub use index::IndexFlaw;
pub use index::TracedIndex;
pub(crate) use legacy::Legacy;
use lookback_protocol::key::Key;
use lookback_protocol::wire::Operation;
pub(crate) use restores::{Backup, CallSummary};
pub(crate) use system_backups::MissingSystemBackup;
pub use tables::TableSpan;
pub(crate) use unjudged::UnknownWrites;
pub use values::Values;
pub(crate) use values::read_text;

use crate::contract::Contract;
use crate::history::{ClockMove, Fault, Header, History};
use crate::register::{Op, ValueId};
use crate::verdict::Rule;

/// The only reason in [`Trace::unread`] that does not make the verdict unknown: both the old table and the new one
/// may explain such a read.
pub(crate) const READ_DURING_REPLACEMENT: &str = "a read while its table was replaced";

/// A history whose operations are grouped by item.
#[derive(Debug, Default)]
pub struct Trace {
    /// Metadata of the recording.
    pub header: Header,
    /// The tables, one for each time that a name was created.
    pub tables: Vec<TableSpan>,
    /// Every item that was written, read or requested.
    pub items: Vec<TracedItem>,
    /// The values that items had.
    pub values: Values,
    /// The operations, sorted by item and then by start time.
    pub ops: Vec<TracedOp>,
    /// The calls that operations come from.
    pub calls: Vec<TracedCall>,
    /// The groups of operations that must happen at one instant. Index 0 is a placeholder for "no group".
    pub ties: Vec<Tie>,
    /// The backups, restores and exports whose content was recorded.
    pub artefacts: Vec<TracedArtefact>,
    /// How the target's clock relates to the recorder's.
    pub clock: Clock,
    /// Injected faults, which reports show as context.
    pub faults: Vec<Fault>,
    pub(crate) clock_moves: Vec<ClockMove>,
    /// When the history ends; [`crate::register::UNBOUNDED_US`] after a regular end, since no unrecorded write can
    /// follow.
    pub end_us: i64,
    /// The number of entries that could not be checked, by reason.
    pub unread: BTreeMap<String, u64>,
    /// For each of `artefacts`: the id of the call that determines its content, if that is known.
    pub(crate) artefact_origins: Vec<Option<u64>>,
    /// The ids of the `artefacts` that were restored from a backup after its table's deletion.
    pub(crate) restores_after_deletion: BTreeSet<u64>,
    /// By the id of an artefact: the restored table whose recorded reads it was derived from.
    pub(crate) restored_tables: BTreeMap<u64, String>,
    /// Whether any call requested a restore or an export.
    requests_restore_or_export: bool,
    /// The items that one backup, restore, export, Scan or Query returned twice, by item index.
    pub(crate) duplicate_items: BTreeMap<u32, DuplicateSource>,
    /// The items that BatchGetItem returned more often than they were requested.
    pub(crate) surplus_items: Vec<SurplusItem>,
    pub(crate) export_counts: ExportCounts,
    /// The table deletions that had to leave a SYSTEM backup and did not.
    pub(crate) missing_system_backups: Vec<MissingSystemBackup>,
    /// Acknowledged, undeleted backups that the service failed to restore.
    pub(crate) unrestorable_backups: Vec<Backup>,
    /// When each transaction was sent again with its token, and answered, by its index in `ties`. Those calls have no
    /// effect.
    pub(crate) retries: BTreeMap<u32, Vec<(i64, i64)>>,
    /// Writes whose effect is unknown.
    pub(crate) unknown_writes: UnknownWrites,
    /// The distinct operations that are neither plain reads nor plain writes.
    pub(crate) changes: Vec<Change>,
    pub(crate) expressions: ExpressionPool,
    pub(crate) control_calls: crate::lifecycle::ControlCalls,
}

/// An item: a key of a table.
#[derive(Clone, Debug)]
pub struct TracedItem {
    /// Its table, in [`Trace::tables`].
    pub table: u32,
    /// Its key, encoded.
    pub key: Key,
    /// Its value before all operations.
    pub initial: ValueId,
    /// Where its operations begin in [`Trace::ops`].
    pub ops_from: u32,
    /// Where its operations end, exclusive.
    pub ops_to: u32,
}

/// An operation on an item, and where it comes from.
#[derive(Clone, Copy, Debug)]
pub struct TracedOp {
    /// Its effect and its interval.
    pub op: Op,
    /// The call, backup, restore or export that it comes from.
    pub source: OpSource,
    /// Its group of simultaneous operations, as an index into [`Trace::ties`]; 0 for none.
    pub tie: u32,
}

/// Where an operation comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OpSource {
    /// A call, in [`Trace::calls`].
    Call(u32),
    /// A backup, restore or export, as an index into [`Trace::artefacts`].
    Artefact(u32),
}

/// A call that operations come from.
#[derive(Clone, Copy, Debug)]
pub struct TracedCall {
    /// Its id in the history.
    pub id: u64,
    /// When it was sent, in microseconds.
    pub at_us: i64,
    /// When the response arrived; [`crate::register::UNBOUNDED_US`] if its outcome is unknown.
    pub answered_us: i64,
    /// The calling client.
    pub client: u32,
    /// The operation; `None` if its name is unknown.
    pub operation: Option<Operation>,
    /// The position of the write in the target's log of writes, if the target returned it.
    pub position: Option<u64>,
}

/// An atomic group: the operations of one call, such as a transaction, that must take effect at one instant.
#[derive(Clone, Copy, Debug)]
pub struct Tie {
    /// The rule that requires the group to be atomic.
    pub rule: Rule,
    /// The call that the operations come from, in [`Trace::calls`].
    pub call: u32,
}

impl TracedCall {
    /// The operation's name.
    pub fn operation_name(&self) -> &'static str {
        self.operation.map_or("?", Operation::name)
    }
}

impl Trace {
    /// Prepares a history. The contract says which kinds of restores replace their table.
    pub fn new(history: &History, contract: &Contract) -> Self {
        let mut builder = Builder::for_contract(history.header.clone(), contract);
        for entry in &history.entries {
            builder.push(entry);
        }
        builder.finish()
    }

    /// Whether the history requests restores or exports but records the content of none. Such a history must not pass.
    pub fn has_only_unread_artefacts(&self) -> bool {
        self.requests_restore_or_export && self.artefacts.is_empty()
    }

    /// The operations of an item.
    pub fn ops_of(&self, item: &TracedItem) -> &[TracedOp] {
        let range = item.ops_from as usize..item.ops_to as usize;
        self.ops.get(range).unwrap_or_default()
    }

    /// The table of an item.
    pub fn table_of(&self, item: &TracedItem) -> Option<&TableSpan> {
        self.tables.get(item.table as usize)
    }
}
