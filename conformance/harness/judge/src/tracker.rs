//! What a running case has done to its tables, and what they have shown. Nothing here does I/O.
//!
//! - [`evidence`]: the facts of the journal that it follows from;
//! - this file: the states that the tables go through;
//! - [`requests`]: which of them each backup, copy and export is of;
//! - [`writes`]: what the writes have asked for each key;
//! - [`readings`]: when a table is read, and the [`source_scan`] that this gives;
//! - [`bystanders`]: the tables that a wait, a removal or a refused request has to leave alone;
//! - [`twin`]: the requests that give a new live table the history of another.
//!
//! It follows from the requests of the case and from when they were sent, and not from what the service says of its
//! copies.

pub mod bystanders;
pub mod evidence;
pub mod filter;
pub mod readings;
pub mod requests;
pub mod source_scan;
pub mod twin;
pub mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_client::Caller;
use lookback_client::body::table_name;
use lookback_findings::finding::{RecoveryPath, StepId};
use lookback_traffic::dataset::Dataset;
use serde_json::Value;

use crate::judge::agreement::key_names;
pub use crate::judge::agreement::key_of;
use filter::Filter;
use readings::Reading;
use source_scan::SourceScan;
use twin::Twin;
use writes::TableWrites;

/// One table between two bursts of writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct State {
    table: usize,
    number: usize,
}

impl State {
    /// The states of the same table up to this one, the latest first.
    pub(crate) fn and_earlier(self) -> impl Iterator<Item = Self> {
        (0..=self.number).rev().map(move |number| Self { number, ..self })
    }
}

/// What a copy or an export has to hold.
#[derive(Clone, Debug)]
pub struct CopySource {
    pub path: RecoveryPath,
    /// The states that it may be of, the earliest first: several if the request leaves the instant to the service, and
    /// none for an import of uploaded files or a table that the tracker has not seen.
    pub states: Vec<State>,
    /// For an incremental export, the state at the start of its period.
    pub since: Option<State>,
    pub has_old_images: bool,
    pub filter: Filter,
}

/// Items that a case has listed or generated.
#[derive(Clone, Debug)]
pub enum KnownItems {
    Listed(Vec<Value>),
    Generated(Dataset),
}

/// One table, from its creation to its deletion.
#[derive(Debug, Default)]
pub struct Table {
    pub name: String,
    pub caller: Caller,
    /// Its keys and indexes, as the requests of the case define them.
    pub definition: Option<Value>,
    /// `None` for a *live table*, which CreateTable has made.
    pub source: Option<CopySource>,
    /// For an imported table, the ARN of its import.
    pub import_arn: Option<String>,
    /// Whether its items may change without a write to it: they expire, or the service may confuse it with a namesake.
    pub is_volatile: bool,
    writes: TableWrites,
    /// Grows with everything that a twin has to repeat.
    revision: usize,
    spans: Vec<Span>,
    /// Whether anything but a write has happened in the current state. Only then can a path be asked for it.
    is_held: bool,
    has_backup_of_state: bool,
    /// While point-in-time recovery is on: the number of the earliest state that the latest restorable time can be in.
    recoverable_from: Option<usize>,
    /// The attribute by which its items expire, or once did.
    pub(crate) expiry_attribute: Option<String>,
    /// The number of the first state in which they could.
    expiring_from: Option<usize>,
    is_deleted: bool,
    /// The ARNs that were listed when the case asked for the SYSTEM backup of this table.
    system_backups: Vec<String>,
}

/// What is known of one state.
#[derive(Debug, Default)]
struct Span {
    /// The number of writes that have led to it.
    write_count: usize,
    /// When the next write came, if recovery was on.
    ended_s: Option<f64>,
    readings: Vec<Reading>,
    /// The steps that have deleted other tables, in this state or an earlier one.
    deletions: Vec<StepId>,
}

#[derive(Debug, Default)]
pub struct TableTracker {
    /// Whether each state is read before it is handed to a path. Otherwise a reading may show what the path has done to
    /// it.
    pub reads_first: bool,
    /// Whether the case injects faults, which its twins do not get.
    pub has_faults: bool,
    /// The top-level steps whose calls overlap, so that their writes take effect in any order.
    pub overlapping_steps: BTreeSet<usize>,
    tables: Vec<Table>,
    /// For each ARN, every state for which the service has returned it. A correct service returns it for one.
    backups: BTreeMap<String, Vec<State>>,
    /// For each ARN, the keys and indexes that its table had then.
    backup_definitions: BTreeMap<String, Value>,
    exports: BTreeMap<String, CopySource>,
    /// What each twin has shown; `None` if it could not be made or read.
    twins: BTreeMap<Twin, Option<Arc<SourceScan>>>,
    /// A part of the ARNs of the other region's tables.
    other_region: String,
}

impl TableTracker {
    pub fn new(other_region: &str, reads_first: bool) -> Self {
        Self { reads_first, other_region: format!(":{other_region}:"), ..Self::default() }
    }

    pub fn table(&self, state: State) -> Option<&Table> {
        self.tables.get(state.table)
    }

    /// Every table, with its current state.
    pub fn tables(&self) -> impl DoubleEndedIterator<Item = (State, &Table)> {
        self.tables.iter().enumerate().map(|(table, it)| {
            let number = it.spans.len() - 1;
            (State { table, number }, it)
        })
    }

    /// The current state of the latest table that has this name or ARN for a caller.
    pub fn state_for(&self, caller: Caller, name: &str) -> Option<State> {
        let caller = match caller {
            _ if name.contains(&self.other_region) => Caller::OtherRegion,
            Caller::OtherRegion if name.starts_with("arn:") => Caller::Own,
            caller => caller,
        };
        let mut tables = self.tables();
        let found = tables.rfind(|(_, it)| it.caller == caller && it.name == table_name(name));
        Some(found?.0)
    }

    pub fn state_of(&self, name: &str) -> Option<State> {
        self.state_for(Caller::Own, name)
    }

    /// Where a table has its first items from; `None` for a live table.
    pub fn source_of(&self, state: State) -> Option<&CopySource> {
        self.table(state)?.source.as_ref()
    }

    pub fn source_of_export(&self, arn: &str) -> Option<&CopySource> {
        self.exports.get(arn)
    }

    /// Whether the items of a table change only by writes to it.
    pub fn is_stable(&self, state: State) -> bool {
        self.table(state).is_some_and(|it| !it.is_volatile)
    }

    pub fn write_count(&self, state: State) -> usize {
        self.span(state).map_or(0, |it| it.write_count)
    }

    /// The table, if it is still in this state.
    pub fn readable(&self, state: State) -> Option<&Table> {
        self.table(state).filter(|it| !it.is_deleted && state.number + 1 == it.spans.len())
    }

    fn span(&self, state: State) -> Option<&Span> {
        self.table(state)?.spans.get(state.number)
    }

    fn span_mut(&mut self, state: State) -> Option<&mut Span> {
        let table = self.tables.get_mut(state.table)?;
        table.spans.get_mut(state.number)
    }

    /// The states that a wait of days may end, by the deletion of expired items.
    pub fn states_ended_by_expiry(&self) -> Vec<State> {
        self.kept_states(|it| it.expiry_attribute.is_some())
    }

    /// The current states of these tables, if a path has them or can be asked for them.
    fn kept_states(&self, is_wanted: impl Fn(&Table) -> bool) -> Vec<State> {
        let tables = self.tables().filter(|(state, it)| {
            let was_handed = self.readings(*state).iter().any(Reading::is_handed);
            let is_kept = was_handed || it.has_backup_of_state || it.recoverable_from.is_some();
            is_kept && !it.is_deleted && is_wanted(it)
        });
        tables.map(|(state, _)| state).collect()
    }

    /// Whether a path can be asked for this state by its time.
    pub fn is_timed(&self, state: State) -> bool {
        self.table(state).is_some_and(|it| it.recoverable_from.is_some())
    }

    /// Begins the next state of a table. It keeps the last reading until a write arrives, unless items may `expire` in
    /// it.
    fn end(&mut self, state: State, ended_s: Option<f64>, expire: bool) {
        let Some(last) = self.span_mut(state) else {
            return;
        };
        last.ended_s = ended_s;
        let next = Span {
            write_count: last.write_count,
            ended_s: None,
            deletions: last.deletions.clone(),
            readings: Vec::from_iter(last.readings.last().filter(|_| !expire).cloned()),
        };
        if let Some(table) = self.tables.get_mut(state.table) {
            table.spans.push(next);
            (table.is_held, table.has_backup_of_state) = (false, false);
        }
    }
}

impl Table {
    pub fn key_names(&self) -> Vec<String> {
        self.definition.as_ref().map(key_names).unwrap_or_default()
    }
}
