//! A discrete-event simulation of the calls.
//!
//! An *artefact* is the recorded content of a backup, restore or export.

mod execute;
mod log;
mod schedule;

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{Plan, Workload};
use super::{
    Artefact, Body, Clocks, Items, Key, Operation, Outcome, RecordedCall, SECOND_US, State,
    StoreKind,
};
use crate::rng::Rng;

/// A change of one item in the log.
#[derive(Clone, Copy, Debug)]
pub struct Commit {
    pub commit_index: usize,
    pub span: usize,
    pub key: Key,
    pub after: State,
}

/// The lifetime of a table, from its creation or in-place restore.
#[derive(Clone, Debug)]
pub struct Span {
    pub table: u8,
    /// When its creation began, happened and was acknowledged.
    pub created_us: (i64, i64, i64),
    pub deleted_us: Option<i64>,
    pub initial: Items,
    pub expires: bool,
}

#[derive(Clone, Debug)]
enum Event {
    Write {
        call: usize,
        part: Option<usize>,
        is_duplicate: bool,
    },
    Expire {
        span: usize,
        key: Key,
        version: usize,
        from_us: i64,
    },
    Drop,
    Create {
        call: usize,
    },
    Replace {
        call: usize,
        share: i64,
    },
}

pub struct Run {
    pub store_kind: StoreKind,
    pub workload: Workload,
    pub rng: Rng,
    pub clocks: Clocks,
    pub calls: Vec<RecordedCall>,
    /// For each commit: when it became visible, and its timestamp in the log.
    pub commit_times: Vec<(i64, i64)>,
    pub log: Vec<Commit>,
    pub spans: Vec<Span>,
    pub artefacts: Vec<Artefact>,
    pub ambiguous: bool,
    /// The calls of each paginated read.
    pub chains: Vec<Vec<usize>>,
    pub left_out: BTreeSet<usize>,
    queue: BTreeMap<(i64, u64, usize), Event>,
    live: BTreeMap<Key, (Body, usize)>,
    current: [Option<usize>; 2],
    tokens: BTreeSet<u64>,
    versions: usize,
    /// For each write of a batch: whether its table existed.
    found: BTreeMap<usize, Vec<bool>>,
}

impl Run {
    pub fn of(plan: &Plan, store_kind: StoreKind) -> Self {
        let workload = Workload::draw(plan.workload, store_kind);
        let mut rng = Rng::new(plan.workload ^ 0x51de);
        let last_us = workload.last_us;
        let clocks = match rng.one_in(2) {
            true => Clocks::default(),
            false => Clocks {
                ahead_us: *rng.of(&[0, 5_000 * SECOND_US]),
                drift_ppm: rng.between(-200, 200),
                uncertain_us: rng.between(0, last_us / 50),
                every_us: last_us / 5,
            },
        };
        let mut initial = [Items::new(), Items::new()];
        for (index, key) in workload.keys.iter().enumerate() {
            if rng.one_in(2) {
                initial[usize::from(key.table)].insert(*key, Body::of(900_000 + index as i64));
            }
        }
        let mut run = Self {
            store_kind,
            rng,
            clocks,
            calls: Vec::new(),
            commit_times: Vec::new(),
            log: Vec::new(),
            spans: Vec::new(),
            artefacts: Vec::new(),
            ambiguous: false,
            chains: Vec::new(),
            left_out: BTreeSet::new(),
            queue: BTreeMap::new(),
            live: BTreeMap::new(),
            current: [None, None],
            tokens: BTreeSet::new(),
            versions: 0,
            found: BTreeMap::new(),
            workload,
        };
        for (table, items) in initial.into_iter().enumerate() {
            run.begin_span(table as u8, (0, 0, 0), items, run.workload.expires);
        }
        if run.workload.expires {
            for client in [5_001, 5_002] {
                run.call(client, (0, 0), Operation::EnableTtl, Outcome::Done);
            }
        }
        for (index, seed) in plan.calls.iter().enumerate() {
            run.plan(index, *seed);
        }
        run.plan_replacement();
        run
    }

    fn call(
        &mut self,
        client: u64,
        (from_us, to_us): (i64, i64),
        operation: Operation,
        outcome: Outcome,
    ) -> usize {
        self.calls.push(RecordedCall {
            id: self.calls.len() as u64 + 1,
            client,
            from_us,
            to_us,
            returns: true,
            operation,
            outcome,
            change: None,
            seen: Vec::new(),
            next: None,
            position: None,
            duplicated: false,
        });
        self.calls.len() - 1
    }

    fn at(&mut self, at_us: i64, event: Event) {
        let order = (at_us, self.rng.draw(), self.queue.len());
        self.queue.insert(order, event);
    }
    fn begin_span(
        &mut self,
        table: u8,
        created_us: (i64, i64, i64),
        initial: Items,
        expires: bool,
    ) {
        let span = self.spans.len();
        self.spans.push(Span {
            table,
            created_us,
            deleted_us: None,
            initial: initial.clone(),
            expires,
        });
        self.current[usize::from(table)] = Some(span);
        self.live.retain(|key, _| key.table != table);
        for (key, body) in initial {
            self.set(span, key, Some(body), created_us.1);
        }
    }

    /// Sets the state of an item and schedules its expiry.
    fn set(&mut self, span: usize, key: Key, state: State, now_us: i64) {
        self.versions += 1;
        let version = self.versions;
        let Some(body) = state else {
            self.live.remove(&key);
            return;
        };
        self.live.insert(key, (body, version));
        if let Some(ttl_s) = body.ttl_s.filter(|_| self.spans[span].expires)
            && !self.rng.one_in(3)
        {
            let from_us = self.clocks.first_at(ttl_s * SECOND_US).max(now_us);
            let at_us = from_us + self.rng.between(0, self.workload.last_us / 4);
            self.at(
                at_us,
                Event::Expire {
                    span,
                    key,
                    version,
                    from_us,
                },
            );
        }
    }
}
