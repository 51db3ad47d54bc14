//! Runs a store under load and faults, then checks the history.

use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_checker::history::Entry;
use lookback_checker::judge::judge_with_minimal_witnesses;
use lookback_checker::trace::Trace;
use lookback_checker::verdict::{Remark, Rule};
use lookback_checker::{History, Options, Verdict};

use crate::BrokenPromise;
use crate::event_log::{Level, LogSummary};
use crate::plan::{Plan, StepList};
use crate::recorder::Recorder;
use crate::recovery::faults::{Faults, PlannedFault};
use crate::runtime::{self, Sleep};
use crate::specimen::Specimen;
use crate::system::{RunContext, Store, System};
use crate::workload::{AdminStats, Workload};

/// Polling interval while waiting for operations to finish after the last fault.
const POLL_INTERVAL_US: i64 = 200_000;
const CREATE_TABLES_TIMEOUT_US: i64 = 30_000_000;

/// The text of the remark that counts the faults which a store ignored.
pub(crate) const NOT_APPLIED: &str =
    "not applied: the store ignores them (see `KeyValueStore::crash` and `Store::fault`)";

/// What to record of a run. These options do not affect its behaviour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RunOptions {
    /// How much of the log is kept.
    pub level: Level,
    /// Whether the report lists the generated steps.
    pub list_steps: bool,
    /// Whether the caller needs only the findings, and so no minimal witness.
    pub findings_only: bool,
}

impl RunOptions {
    pub(crate) fn for_shrinking() -> Self {
        Self { findings_only: true, ..Self::default() }
    }

    /// Keeps the whole log.
    pub fn traced() -> Self {
        Self { level: Level::Trace, ..Self::default() }
    }
}

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The plan that was run.
    pub plan: Plan,
    /// The calls that the clients made, and the content of their backups, restores and exports.
    pub history: History,
    /// The checker's verdict on the history.
    pub verdict: Verdict,
    /// Operations that did not finish in time: liveness violations.
    pub unfinished: Vec<String>,
    /// Violations that the workload detected and that a history cannot express.
    pub broken: Vec<BrokenPromise>,
    /// Coverage counts ("sometimes" assertions): how often each rare situation occurred, by name, including zeros.
    pub sometimes: BTreeMap<&'static str, u64>,
    /// The event log's digest, counts and, if requested, entries.
    pub logged: LogSummary,
    /// Statistics.
    pub stats: Stats,
    /// The executed steps, if requested. A plan with these steps repeats the run.
    pub steps: Option<StepList>,
    /// The faults of a recovery run. A scenario that lists them repeats the run.
    pub struck: Vec<PlannedFault>,
}

/// Statistics of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Virtual time, in microseconds.
    pub virtual_us: i64,
    /// Recorded calls.
    pub calls: u64,
    /// The number of backups, restores and exports whose content was read.
    pub artefacts: u64,
    /// Messages that were sent.
    pub messages: u64,
    /// Raft groups that had a leader.
    pub groups: usize,
    /// Statistics of the admin operations: backups, restores, exports and table deletions.
    pub deeds: AdminStats,
}

impl Report {
    /// Whether there is no violation and every operation finished. Checks that the checker could not decide (too
    /// many unanswered writes of one item) are reported, but do not count as findings.
    pub fn is_good(&self) -> bool {
        self.verdict.violations.is_empty() && self.unfinished.is_empty() && self.broken.is_empty()
    }

    /// The number of faults in the plan or, if it has none, in the history: a recovery run picks its faults call by
    /// call.
    pub fn fault_count(&self) -> usize {
        match self.plan.faults.len() {
            0 => self.history.entries.iter().filter(|entry| matches!(entry, Entry::Fault(_))).count(),
            planned_count => planned_count,
        }
    }
}

#[cfg(test)]
impl Report {
    /// A run in which nothing happened.
    pub(crate) fn empty(plan: &Plan) -> Self {
        Self {
            plan: plan.clone(),
            history: History::default(),
            verdict: Verdict::default(),
            unfinished: Vec::new(),
            broken: Vec::new(),
            sometimes: BTreeMap::new(),
            logged: LogSummary::default(),
            stats: Stats::default(),
            steps: None,
            struck: Vec::new(),
        }
    }
}

/// What a workload reports beside the history.
pub(crate) struct WorkloadResult {
    pub unfinished: Vec<String>,
    pub admin_stats: AdminStats,
    /// Coverage counts: how often each rare situation occurred, by name.
    pub sometimes: BTreeMap<&'static str, u64>,
    pub steps: Option<StepList>,
}

/// Runs a plan on the [`Specimen`] and checks the history.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run(plan: &Plan) -> Result<Report, String> {
    run_on(&Specimen, plan, RunOptions::default())
}

/// Runs a plan on any store and checks the history.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run_on(system: &dyn System, plan: &Plan, options: RunOptions) -> Result<Report, String> {
    let contract = system.contract(&plan.profile);
    run_and_judge(system, plan, Faults::default(), options, |context, store| async move {
        let workload = Workload::new(&context, &store, &contract, options.list_steps);
        let mut unfinished = Vec::new();
        if runtime::within_us(CREATE_TABLES_TIMEOUT_US, workload.create_tables()).await.is_none() {
            unfinished.push("the initial tables were never created".to_owned());
        }
        run_safety_phase(&context, &store, &workload).await;
        unfinished.extend(run_liveness_phase(&context, &store, &workload).await);
        workload.report_operations_that_always_failed();
        WorkloadResult {
            unfinished,
            admin_stats: workload.admin_stats(),
            sometimes: BTreeMap::new(),
            steps: workload.executed_steps(),
        }
    })
}

/// Starts the system in a new simulation, runs a workload on it, and checks the history.
pub(crate) fn run_and_judge<F: Future<Output = WorkloadResult>>(
    system: &dyn System,
    plan: &Plan,
    faults: Faults,
    options: RunOptions,
    workload: impl FnOnce(RunContext, Rc<dyn Store>) -> F + Send,
) -> Result<Report, String> {
    let contract = &system.contract(&plan.profile);
    let mut report = runtime::run(plan.seed, system.pace(), || async move {
        let mut names = vec![system.name(), &plan.profile.name];
        names.dedup();
        let recorder = Recorder::new(plan.seed, names.join(" "), &contract.name);
        let context = RunContext::new(plan.clone(), faults, options.level, recorder);
        let store = system.start(&context);
        context.injector.attach(&store);
        let result = workload(context.clone(), Rc::clone(&store)).await;
        let report = report_without_verdict(&context, &*store, result);
        store.stop();
        // Aborted tasks are dropped only when the executor runs again.
        runtime::sleep_us(1).await;
        report
    })?;
    // A store with a bug can have a hundred wrong items, and a report begins with the first.
    let minimal_count = usize::from(!options.findings_only);
    let trace = Trace::new(&report.history, contract);
    let verdict = judge_with_minimal_witnesses(&trace, contract, &Options::default(), minimal_count);
    let remarks = std::mem::replace(&mut report.verdict, verdict).remarks;
    report.verdict.remarks.extend(remarks);
    Ok(report)
}

fn report_without_verdict(context: &RunContext, store: &dyn Store, result: WorkloadResult) -> Report {
    let (calls, artefacts) = context.recorder.counts();
    let mut store_stats = store.figures();
    store_stats.sometimes.extend(result.sometimes);
    let unapplied_count = context.recorder.unapplied_faults.get();
    let unapplied = (unapplied_count > 0).then(|| Remark {
        rule: Rule::ItemOrder,
        subject: format!("{unapplied_count} of {} planned faults", context.plan.faults.len()),
        text: NOT_APPLIED.to_owned(),
    });
    let mut broken = Vec::from_iter(result.admin_stats.broken.keys().cloned());
    // Later ones often only follow from the first.
    broken.sort_by_key(|it| it.at_us);
    let history = context.recorder.end();
    for entry in &history.entries {
        let body = match entry {
            Entry::Call(call) => Some(&call.input),
            Entry::Return(returned) => returned.output.as_ref(),
            _ => None,
        };
        context.log.digest(body.map_or("", |it| it.get()).as_bytes());
    }
    Report {
        plan: Plan::clone(&context.plan),
        history,
        struck: context.injector.struck(),
        verdict: Verdict { remarks: Vec::from_iter(unapplied), ..Verdict::default() },
        unfinished: result.unfinished,
        broken,
        sometimes: store_stats.sometimes,
        logged: context.log.take(),
        stats: Stats {
            virtual_us: runtime::elapsed_us(),
            calls,
            artefacts,
            messages: store_stats.messages,
            groups: store_stats.groups,
            deeds: result.admin_stats,
        },
        steps: result.steps,
    }
}

/// The safety phase: runs the workload while the plan's faults are injected.
async fn run_safety_phase(context: &RunContext, store: &Rc<dyn Store>, workload: &Rc<Workload>) {
    for planned_fault in context.plan.faults.iter().cloned() {
        let (store, context) = (Rc::clone(store), context.clone());
        runtime::spawn(async move {
            Sleep::until(runtime::EPOCH_US + planned_fault.at_us).await;
            let recorder = &context.recorder;
            let state = || (runtime::now_us(), recorder.entry_count());
            let (before, crash_count) = (state(), store.crash_count());
            let fault = Rc::clone(&store).fault(planned_fault);
            if store.crash_count() > crash_count {
                context.fault("crashed", "the store");
            }
            fault.await;
            recorder.unapplied_faults.update(|it| it + usize::from(state() == before));
        });
    }
    workload.start();
    Sleep::until(runtime::EPOCH_US + context.plan.profile.load_us).await;
}

/// The liveness phase: after the last fault, waits for the running operations and scans the tables. Returns the
/// operations that do not finish.
async fn run_liveness_phase(context: &RunContext, store: &Rc<dyn Store>, workload: &Rc<Workload>) -> Vec<String> {
    let faults = context.plan.faults.iter();
    let last_fault_end_us = faults.map(|it| it.at_us + it.lasts_us).max().unwrap_or(0);
    Sleep::until(runtime::EPOCH_US + last_fault_end_us + 1).await;
    // Tells the store that the faults have ended. From now on, operations must finish within `settle_us`.
    store.settle();
    context.log.event("run", "settle", format_args!(""));
    // A deletion waits for other operations on its table, so the timeout restarts whenever an operation finishes.
    let count_unfinished = || workload.admin_stats().open.len();
    let mut unfinished = count_unfinished();
    let mut deadline_us = runtime::now_us() + context.plan.profile.settle_us;
    while unfinished > 0 && runtime::now_us() < deadline_us {
        runtime::sleep_us(POLL_INTERVAL_US).await;
        if count_unfinished() < unfinished {
            unfinished = count_unfinished();
            deadline_us = runtime::now_us() + context.plan.profile.settle_us;
        }
    }
    // Lets calls in flight return or time out.
    runtime::sleep_us(10_000_000).await;
    let unfinished_scans = workload.scan_all_tables().await;
    let open = workload.admin_stats().open.into_values();
    open.chain(unfinished_scans).collect()
}
