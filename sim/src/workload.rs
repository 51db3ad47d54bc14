//! Runs the load of `lookback-traffic` against a store, through its public API only.

mod admin;
mod artefact;
mod attempts;
mod backoff;
mod client;
mod expiry;
mod export;
mod script;
mod table;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use lookback_checker::Contract;
use lookback_protocol::wire::Request;
use lookback_traffic::Traffic;

use crate::plan::{Action, Lane, Step, StepList, Steps};
use crate::runtime;
use crate::specimen::CLIENT_TIMEOUT_US;
use crate::system::{CallResult, RunContext, Store};

pub use admin::AdminStats;

/// The clients and the admin operations (backups, restores, exports and table deletions) of one run.
pub struct Workload {
    context: RunContext,
    store: Rc<dyn Store>,
    traffic: Traffic,
    /// When the clients stop, in microseconds of simulated time without clock skew.
    stop_us: i64,
    next_client_number: Cell<u32>,
    /// The number in the name of the next restored table.
    next_restored_number: Cell<u32>,
    /// The number of running admin operations by table. A deletion needs exclusive access.
    running_by_table: RefCell<BTreeMap<String, u32>>,
    /// The names of the tables that are being deleted.
    deleting: RefCell<BTreeSet<String>>,
    /// The tables whose deletion was requested but not confirmed. It may still take effect at any time.
    deletion_in_doubt: RefCell<BTreeSet<String>>,
    admin_stats: RefCell<AdminStats>,
    /// Which kinds of operation have succeeded, and which have failed.
    attempts: RefCell<attempts::Attempts>,
    /// The executed steps, if they are to be listed.
    executed_steps: Option<RefCell<Vec<Step>>>,
    /// When point-in-time recovery was last disabled, by table: the recovery window must not start earlier.
    recovery_disabled_us: RefCell<BTreeMap<String, i64>>,
    /// The tables for which a call to disable recovery failed. It may still take effect at any time.
    recovery_in_doubt: RefCell<BTreeSet<String>>,
    /// Whether the store's contract covers SYSTEM backups.
    promises_system_backups: bool,
    /// The ARNs of the SYSTEM backups of earlier deletions.
    known_system_backups: RefCell<BTreeSet<Option<String>>>,
}

/// A client of the store: one call at a time.
pub struct Caller {
    workload: Rc<Workload>,
    number: u32,
    /// Whether this client has recorded the content of a backup, restore or export.
    has_recorded_artefact: Cell<bool>,
}

impl Workload {
    /// The load of a plan.
    pub fn new(context: &RunContext, store: &Rc<dyn Store>, contract: &Contract, list_steps: bool) -> Rc<Self> {
        let plan = &context.plan;
        Rc::new(Self {
            context: context.clone(),
            store: Rc::clone(store),
            traffic: Traffic::new(plan.seed, &plan.profile.load, "sim"),
            stop_us: runtime::EPOCH_US + plan.profile.load_us,
            next_client_number: Cell::new(plan.profile.clients),
            next_restored_number: Cell::new(0),
            running_by_table: RefCell::default(),
            deleting: RefCell::default(),
            deletion_in_doubt: RefCell::default(),
            admin_stats: RefCell::default(),
            attempts: RefCell::default(),
            executed_steps: list_steps.then(RefCell::default),
            recovery_disabled_us: RefCell::default(),
            recovery_in_doubt: RefCell::default(),
            promises_system_backups: contract.promise("system-backup").is_some(),
            known_system_backups: RefCell::default(),
        })
    }

    /// Spawns the clients and the admin operations.
    pub fn start(self: &Rc<Self>) {
        for number in 0..self.context.plan.profile.clients {
            runtime::spawn(self.caller_with_number(number).run_actor(Lane::Client(number)));
        }
        runtime::spawn(Rc::clone(self).run_admin_operations());
        if self.has_ttl_table() {
            runtime::spawn(self.track_until_finished("the expiring table", |it| async move {
                it.caller().run_ttl_workload().await;
            }));
        }
    }

    /// Statistics of the admin operations so far.
    pub fn admin_stats(&self) -> AdminStats {
        self.admin_stats.borrow().clone()
    }

    /// The executed steps in order of time, if they were recorded.
    pub fn executed_steps(&self) -> Option<StepList> {
        let mut steps = self.executed_steps.as_ref()?.borrow().clone();
        steps.sort_by_key(|step| (step.at_us, step.by));
        let mut tables = self.tables();
        // The TTL table is created even if no step uses it.
        if self.has_ttl_table() {
            tables.push(expiry::TABLE.to_owned());
        }
        Some(StepList { tables, steps, read_at_end: self.scans_tables_at_end() })
    }

    /// The tables to create, except the TTL table.
    fn tables(&self) -> Vec<String> {
        match &self.context.plan.steps {
            // The steps are generated from the seed.
            Steps::Drawn => self.traffic.names().to_vec(),
            Steps::Listed(step_list) => {
                let names = step_list.tables.iter();
                names.filter(|name| *name != expiry::TABLE).cloned().collect()
            }
        }
    }

    fn scans_tables_at_end(&self) -> bool {
        match &self.context.plan.steps {
            Steps::Drawn => true,
            Steps::Listed(step_list) => step_list.read_at_end,
        }
    }

    /// Records the start of a step.
    fn record_step(&self, actor: Lane, action: &Action) {
        if let Some(executed_steps) = &self.executed_steps {
            executed_steps.borrow_mut().push(Step { at_us: runtime::elapsed_us(), by: actor, doing: action.clone() });
        }
    }

    /// Whether the clients are to stop.
    fn load_has_ended(&self) -> bool {
        runtime::now_us() >= self.stop_us
    }

    /// A new client.
    fn caller(self: &Rc<Self>) -> Caller {
        let number = self.next_client_number.get();
        self.next_client_number.set(number + 1);
        self.caller_with_number(number)
    }

    fn caller_with_number(self: &Rc<Self>, number: u32) -> Caller {
        let workload = Rc::clone(self);
        Caller { workload, number, has_recorded_artefact: Cell::new(false) }
    }
}

impl Caller {
    /// Makes a recorded call; returns its id and result.
    async fn call(&self, request: Request) -> (u64, CallResult) {
        let recorder = &self.workload.context.recorder;
        let id = recorder.call(self.number, &request);
        // An edited plan can delete a table with a plain call.
        if let Request::DeleteTable(input) = &request {
            let mut in_doubt = self.workload.deletion_in_doubt.borrow_mut();
            in_doubt.insert(input.table_name.clone());
        }
        let result = self.call_unrecorded(request).await;
        recorder.returned(id, result.as_ref());
        (id, result)
    }

    /// Makes a call that the history omits.
    async fn call_unrecorded(&self, request: Request) -> CallResult {
        let log = &self.workload.context.log;
        let sent = log.sent(self.number, &request);
        let answer = Rc::clone(&self.workload.store).call(self.number, request);
        let result = runtime::within_us(CLIENT_TIMEOUT_US, answer).await.flatten();
        log.returned(sent, &result, Vec::new());
        result
    }

    /// Logs an event of this client.
    fn log(&self, kind: &str, details: std::fmt::Arguments<'_>) {
        let log = &self.workload.context.log;
        log.event(format_args!("c{}", self.number), kind, details);
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        self.workload.store.leave(self.number);
    }
}
