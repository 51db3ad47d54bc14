//! Runs a store under load and faults, then checks the history.

use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_checker::history::Entry;
use lookback_checker::{History, Options, Verdict, judge};

use crate::Broken;
use crate::event_log::{EventLog, Level, LogSummary};
use crate::plan::{Listed, Plan};
use crate::recorder::Recorder;
use crate::runtime::{self, Sleep};
use crate::specimen::Specimen;
use crate::system::{Stage, Store, System};
use crate::workload::{Tally, Workload};

/// Polling interval of the liveness phase.
const POLL_INTERVAL_US: i64 = 200_000;
/// Timeout for creating the initial tables.
const START_US: i64 = 30_000_000;

/// What to record of a run. These options do not affect its behaviour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Watch {
    /// How much is logged.
    pub level: Level,
    /// Whether the log's text is kept.
    pub keep_log: bool,
    /// Whether the report lists the generated steps.
    pub list_steps: bool,
}

impl Watch {
    /// Logs at trace level and keeps the text.
    pub fn traced() -> Self {
        Self {
            level: Level::Trace,
            keep_log: true,
            ..Self::default()
        }
    }
}

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The plan that was run.
    pub plan: Plan,
    /// The calls and artefacts that the clients observed.
    pub history: History,
    /// The checker's verdict on the history.
    pub verdict: Verdict,
    /// Operations that did not finish in time: liveness violations.
    pub unfinished: Vec<String>,
    /// Violations that the workload detected and that a history cannot express.
    pub broken: Vec<Broken>,
    /// Occurrences of each rare situation, by name, including zeros.
    pub sometimes: BTreeMap<&'static str, u64>,
    /// The event log.
    pub logged: Logged,
    /// Statistics.
    pub stats: Stats,
    /// The executed steps, if requested. A plan with these steps repeats the run.
    pub steps: Option<Listed>,
}

/// Statistics of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Virtual time, in microseconds.
    pub virtual_us: i64,
    /// Recorded calls.
    pub calls: u64,
    /// Artefacts that were read.
    pub artefacts: u64,
    /// Messages that were sent.
    pub messages: u64,
    /// Groups that had a leader.
    pub groups: usize,
    /// Admin operations: backups, restores, exports and table deletions.
    pub deeds: Tally,
}

impl Report {
    /// Whether there is no violation and every operation finished. Questions that the checker could not decide (too
    /// many unanswered writes of one item) are reported, but do not count as findings.
    pub fn is_good(&self) -> bool {
        self.verdict.violations.is_empty() && self.unfinished.is_empty() && self.broken.is_empty()
    }

    /// The number of planned faults or, in a run that decides them call by call, of recorded ones.
    pub fn fault_count(&self) -> usize {
        match self.plan.faults.len() {
            0 => self
                .history
                .entries
                .iter()
                .filter(|entry| matches!(entry, Entry::Fault(_)))
                .count(),
            planned => planned,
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
        }
    }
}

/// What a workload reports beside the history.
pub(crate) struct WorkloadResult {
    pub unfinished: Vec<String>,
    pub tally: Tally,
    pub sometimes: BTreeMap<&'static str, u64>,
    pub steps: Option<Listed>,
}

/// Runs a plan on the specimen and checks the history.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run(plan: &Plan) -> Result<Report, String> {
    run_on(&Specimen, plan, Watch::default())
}

/// Runs a plan on any store and checks the history.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run_on(system: &dyn System, plan: &Plan, watch: Watch) -> Result<Report, String> {
    run_and_judge(system, plan, watch, |stage, store| async move {
        let workload = Workload::new(&stage, &store, watch.list_steps);
        let mut unfinished = Vec::new();
        if runtime::within_us(START_US, workload.create_tables())
            .await
            .is_none()
        {
            unfinished.push("the initial tables were never created".to_owned());
        }
        safety(&stage, &store, &workload).await;
        unfinished.extend(liveness(&stage, &store, &workload).await);
        WorkloadResult {
            unfinished,
            tally: workload.tally(),
            sometimes: BTreeMap::new(),
            steps: workload.listed(),
        }
    })
}

/// Starts the system in a new simulation, runs a workload on it, and checks the history.
pub(crate) fn run_and_judge<F: Future<Output = WorkloadResult>>(
    system: &dyn System,
    plan: &Plan,
    watch: Watch,
    workload: impl FnOnce(Stage, Rc<dyn Store>) -> F + Send,
) -> Result<Report, String> {
    let contract = &system.contract(&plan.profile);
    let mut report = runtime::run(plan.seed, system.pace(), || async move {
        let mut names = vec![system.name(), &plan.profile.name];
        names.dedup();
        let stage = Stage {
            plan: Rc::new(plan.clone()),
            log: Rc::new(EventLog::new(plan.seed, watch.level, watch.keep_log)),
            recorder: Rc::new(Recorder::new(plan.seed, names.join(" "), &contract.name)),
        };
        let store = system.start(&stage);
        let result = workload(stage.clone(), Rc::clone(&store)).await;
        let report = unjudged_report(&stage, &*store, result);
        store.stop();
        // Aborted tasks are dropped only when the executor runs again.
        runtime::sleep_us(1).await;
        report
    })?;
    report.verdict = judge(&report.history, contract, &Options::default());
    Ok(report)
}

fn unjudged_report(stage: &Stage, store: &dyn Store, result: WorkloadResult) -> Report {
    let (calls, artefacts) = stage.recorder.counts();
    let mut figures = store.figures();
    figures.sometimes.extend(result.sometimes);
    Report {
        plan: Plan::clone(&stage.plan),
        history: stage.recorder.end(),
        verdict: Verdict::default(),
        unfinished: result.unfinished,
        broken: result.tally.broken.keys().cloned().collect(),
        sometimes: figures.sometimes,
        logged: stage.log.take(),
        stats: Stats {
            virtual_us: runtime::elapsed_us(),
            calls,
            artefacts,
            messages: figures.messages,
            groups: figures.groups,
            deeds: result.tally,
        },
        steps: result.steps,
    }
}

/// The safety phase: load and faults.
async fn safety(stage: &Stage, store: &Rc<dyn Store>, workload: &Rc<Workload>) {
    for planned in stage.plan.faults.iter().cloned() {
        let store = Rc::clone(store);
        runtime::spawn(async move {
            Sleep::until(runtime::EPOCH_US + planned.at_us).await;
            store.fault(planned).await;
        });
    }
    workload.start();
    Sleep::until(runtime::EPOCH_US + stage.plan.profile.load_us).await;
}

/// The liveness phase. Returns the operations that do not finish after the last fault.
async fn liveness(stage: &Stage, store: &Rc<dyn Store>, workload: &Rc<Workload>) -> Vec<String> {
    let faults = stage.plan.faults.iter();
    let last_us = faults.map(|it| it.at_us + it.lasts_us).max().unwrap_or(0);
    Sleep::until(runtime::EPOCH_US + last_us + 1).await;
    store.settle();
    stage.log.event("run", "settle", format_args!(""));
    // A deletion waits for other operations on its table, so each completion restarts the timeout.
    let left = || workload.tally().open.len();
    let mut open = left();
    let mut until_us = runtime::now_us() + stage.plan.profile.settle_us;
    while open > 0 && runtime::now_us() < until_us {
        runtime::sleep_us(POLL_INTERVAL_US).await;
        if left() < open {
            open = left();
            until_us = runtime::now_us() + stage.plan.profile.settle_us;
        }
    }
    // Lets calls in flight return or time out.
    runtime::sleep_us(10_000_000).await;
    workload.read_all().await;
    workload.tally().open.into_values().collect()
}
