//! The *table tracker*: a record of what a running case has done to its tables, and of what scans of them returned.
//! `blame` uses it to decide whose fault a wrong item is. Nothing here does I/O.
//!
//! For example, a case puts item `a`, takes a backup, puts item `b` and restores the backup. The tracker gives the
//! table two *states*, `{a}` and `{a, b}`, and records that the restored table has to match the first. If `a` is
//! missing there, the *source scan* of that state, a scan of the original table before the backup, shows whether `a`
//! was already missing.
//!
//! A *live table* is made by CreateTable, and a *copy* by a restore or an import. A *recovery path* is a kind of
//! backup, restore, export or import.
//!
//! - [`evidence`]: the journal entries that update the tracker;
//! - this file: the states that the tables go through;
//! - [`requests`]: which state each backup, copy and export was made from;
//! - [`writes`]: what each key should hold, given the writes;
//! - [`readings`]: when a table has to be scanned, and [`source_scan`]: the result of such a scan;
//! - [`bystanders`]: the tables that a wait, a deletion or a rejected request must not change;
//! - [`twin`]: how to replay the writes of one table on a new live table.
//!
//! The tracker relies on the requests of the case and on when they were sent. It does not trust what the service
//! reports about its copies.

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

/// Identifies the contents of one table between two series of writes.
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

/// The origin of a copy or an export, which determines the items that it has to hold.
#[derive(Clone, Debug)]
pub struct CopySource {
    pub path: RecoveryPath,
    /// The source states that it may have been made from, the earliest first. There are several if the request lets the
    /// service choose the instant, and none for an import of uploaded files or for an untracked source table.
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
    /// Whether its items may change without a write to it: they expire, or the service may confuse the table with one
    /// of the same name in another account or region.
    pub is_volatile: bool,
    writes: TableWrites,
    /// Incremented by every change that a twin would have to repeat, so that an outdated twin is not reused.
    revision: usize,
    spans: Vec<Span>,
    /// Whether a step other than a write has run in the current state. If not, no restore or export can ask for the
    /// state, so the next write need not begin a new one.
    is_held: bool,
    has_backup_of_state: bool,
    /// While point-in-time recovery is on: the number of the earliest state that the latest restorable time can be in.
    recoverable_from: Option<usize>,
    /// The attribute by which its items expire, or once did.
    pub(crate) expiry_attribute: Option<String>,
    /// The number of the first state in which items could expire.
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
    /// When the state ended, if point-in-time recovery was on.
    ended_s: Option<f64>,
    readings: Vec<Reading>,
    /// The steps that have deleted other tables, in this state or an earlier one.
    deletions: Vec<StepId>,
}

#[derive(Debug, Default)]
pub struct TableTracker {
    /// Whether each state is scanned before it is backed up, restored or exported. Otherwise the scan comes later, and
    /// may show damage that the recovery path has done to the source table.
    pub reads_first: bool,
    /// Whether the case injects faults, which its twins do not get.
    pub has_faults: bool,
    /// The top-level steps whose calls overlap, so that their writes take effect in any order.
    pub overlapping_steps: BTreeSet<usize>,
    tables: Vec<Table>,
    /// For each backup ARN, every state for which the service has returned that ARN. A correct service has only one.
    backups: BTreeMap<String, Vec<State>>,
    /// For each backup ARN, the keys and indexes that its table had at the time of the backup.
    backup_definitions: BTreeMap<String, Value>,
    exports: BTreeMap<String, CopySource>,
    /// The scan of each twin; `None` if the twin could not be created or read.
    twins: BTreeMap<Twin, Option<Arc<SourceScan>>>,
    /// The other region as it appears in an ARN, between colons.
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

    /// Where a table's initial items came from; `None` for a live table.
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

    /// The current states of the wanted tables, if they were backed up or exported, or can be asked for by time.
    fn kept_states(&self, is_wanted: impl Fn(&Table) -> bool) -> Vec<State> {
        let tables = self.tables().filter(|(state, it)| {
            let was_handed = self.readings(*state).iter().any(Reading::is_handed);
            let is_kept = was_handed || it.has_backup_of_state || it.recoverable_from.is_some();
            is_kept && !it.is_deleted && is_wanted(it)
        });
        tables.map(|(state, _)| state).collect()
    }

    /// Whether point-in-time recovery is on for the table, so that a restore or an export can ask for a state by time.
    pub fn is_timed(&self, state: State) -> bool {
        self.table(state).is_some_and(|it| it.recoverable_from.is_some())
    }

    /// Begins the next state of a table. The new state inherits the last scan until a write arrives, unless items may
    /// `expire` in it.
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
