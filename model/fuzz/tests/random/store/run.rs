//! A discrete-event simulation of the calls.

mod execute;
mod log;
mod schedule;

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{Plan, Workload};
use super::{
    Artefact, Clocks, ItemBody, ItemState, Items, Key, Operation, Outcome, RecordedCall, SECOND_US, StoreKind,
};
use crate::rng::Rng;

/// A change of one item in the log.
#[derive(Clone, Copy, Debug)]
pub struct Commit {
    /// The index of its commit in [`Simulation::commit_times`]; the changes of one transaction share it.
    pub commit_index: usize,
    /// The index of its table's lifetime in [`Simulation::lifetimes`].
    pub lifetime_index: usize,
    pub key: Key,
    /// The state of the item after the change.
    pub after: ItemState,
}

/// When the creation of a table was requested, took effect and was acknowledged.
#[derive(Clone, Copy, Debug, Default)]
pub struct CreationTimes {
    pub requested_us: i64,
    pub effective_us: i64,
    pub acknowledged_us: i64,
}

/// The lifetime of a table, from its creation or in-place restore.
#[derive(Clone, Debug)]
pub struct TableLifetime {
    pub table: u8,
    pub creation: CreationTimes,
    pub deleted_us: Option<i64>,
    pub initial: Items,
    /// Whether time to live is enabled.
    pub expires: bool,
}

/// Something that happens to the store at one instant. Each `call` is an index into [`Simulation::calls`].
#[derive(Clone, Debug)]
enum Event {
    Write {
        call: usize,
        /// Which write of a batch this is; `None` for any other call.
        batch_index: Option<usize>,
        is_duplicate: bool,
    },
    /// Deletes an item whose time to live has passed.
    Expire {
        lifetime_index: usize,
        key: Key,
        /// The version of the item that expires; the event has no effect if the item has changed since.
        version: usize,
        /// The earliest time at which the item may be deleted.
        from_us: i64,
    },
    DeleteTable,
    CreateTable {
        call: usize,
    },
    RestoreInPlace {
        call: usize,
        /// The time to restore to, as a percentage of the way from the table's creation to the restore.
        percent_of_lifetime: i64,
    },
}

/// The state of the test store.
pub struct Simulation {
    pub store_kind: StoreKind,
    pub workload: Workload,
    pub rng: Rng,
    pub clocks: Clocks,
    pub calls: Vec<RecordedCall>,
    /// For each commit: when it became visible, and its timestamp in the log.
    pub commit_times: Vec<(i64, i64)>,
    pub log: Vec<Commit>,
    /// The lifetimes of all tables, in order of creation.
    pub lifetimes: Vec<TableLifetime>,
    /// The backups, restores and exports taken so far.
    pub artefacts: Vec<Artefact>,
    /// Whether a backup, restore or export was requested while its table was being replaced.
    pub has_ambiguous_source_table: bool,
    /// For each paginated read: the indices of its calls.
    pub paginations: Vec<Vec<usize>>,
    /// Planned pages that were not requested because their read had already ended.
    pub omitted_calls: BTreeSet<usize>,
    /// The pending events by time, a random tie-breaker and a sequence number.
    queue: BTreeMap<(i64, u64, usize), Event>,
    /// The current value and version of each existing item.
    live_items: BTreeMap<Key, (ItemBody, usize)>,
    /// For each table: the index of its current lifetime in `lifetimes`; `None` while it is deleted.
    current_lifetimes: [Option<usize>; 2],
    /// The client tokens of the transactions that took effect.
    committed_tokens: BTreeSet<u64>,
    last_version: usize,
    /// For each batch, by call index: whether the table of each write executed so far existed.
    batch_tables_existed: BTreeMap<usize, Vec<bool>>,
}

impl Simulation {
    pub fn new(plan: &Plan, store_kind: StoreKind) -> Self {
        let workload = Workload::generate(plan.workload, store_kind);
        let mut rng = Rng::new(plan.workload ^ 0x51de);
        let last_us = workload.last_us;
        let clocks = match rng.one_in(2) {
            true => Clocks::default(),
            false => Clocks {
                offset_us: *rng.choose(&[0, 5_000 * SECOND_US]),
                drift_ppm: rng.between(-200, 200),
                uncertainty_us: rng.between(0, last_us / 50),
                estimate_period_us: last_us / 5,
            },
        };
        let mut initial = [Items::new(), Items::new()];
        for (index, key) in workload.keys.iter().enumerate() {
            if rng.one_in(2) {
                initial[usize::from(key.table)].insert(*key, ItemBody::with_value(900_000 + index as i64));
            }
        }
        let mut run = Self {
            store_kind,
            rng,
            clocks,
            calls: Vec::new(),
            commit_times: Vec::new(),
            log: Vec::new(),
            lifetimes: Vec::new(),
            artefacts: Vec::new(),
            has_ambiguous_source_table: false,
            paginations: Vec::new(),
            omitted_calls: BTreeSet::new(),
            queue: BTreeMap::new(),
            live_items: BTreeMap::new(),
            current_lifetimes: [None, None],
            committed_tokens: BTreeSet::new(),
            last_version: 0,
            batch_tables_existed: BTreeMap::new(),
            workload,
        };
        for (table, items) in initial.into_iter().enumerate() {
            run.begin_lifetime(table as u8, CreationTimes::default(), items, run.workload.expires);
        }
        if run.workload.expires {
            for client in [5_001, 5_002] {
                run.add_call(client, (0, 0), Operation::EnableTtl, Outcome::Done);
            }
        }
        for (index, seed) in plan.calls.iter().enumerate() {
            run.plan_call(index, *seed);
        }
        run.plan_table_recreation();
        run
    }

    fn add_call(&mut self, client: u64, (from_us, to_us): (i64, i64), operation: Operation, outcome: Outcome) -> usize {
        self.calls.push(RecordedCall {
            id: self.calls.len() as u64 + 1,
            client,
            from_us,
            to_us,
            has_return_entry: true,
            operation,
            outcome,
            before_and_after: None,
            observed: Vec::new(),
            last_evaluated_key: None,
            position: None,
            duplicated: false,
        });
        self.calls.len() - 1
    }

    fn schedule(&mut self, at_us: i64, event: Event) {
        let order = (at_us, self.rng.next_u64(), self.queue.len());
        self.queue.insert(order, event);
    }
    fn begin_lifetime(&mut self, table: u8, creation: CreationTimes, initial: Items, expires: bool) {
        let lifetime_index = self.lifetimes.len();
        self.lifetimes.push(TableLifetime { table, creation, deleted_us: None, initial: initial.clone(), expires });
        self.current_lifetimes[usize::from(table)] = Some(lifetime_index);
        self.live_items.retain(|key, _| key.table != table);
        for (key, body) in initial {
            self.set_item(lifetime_index, key, Some(body), creation.effective_us);
        }
    }

    /// Sets the state of an item and schedules its expiry.
    fn set_item(&mut self, lifetime_index: usize, key: Key, state: ItemState, now_us: i64) {
        self.last_version += 1;
        let version = self.last_version;
        let Some(body) = state else {
            self.live_items.remove(&key);
            return;
        };
        self.live_items.insert(key, (body, version));
        if let Some(ttl_s) = body.ttl_s.filter(|_| self.lifetimes[lifetime_index].expires)
            && !self.rng.one_in(3)
        {
            let from_us = self.clocks.recorder_time_us(ttl_s * SECOND_US).max(now_us);
            let at_us = from_us + self.rng.between(0, self.workload.last_us / 4);
            self.schedule(at_us, Event::Expire { lifetime_index, key, version, from_us });
        }
    }
}
