//! Prepares the two services of a gate, and times their turns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use lookback_command::counted;
use oorandom::Rand32;

use super::Gate;
use super::trial::{Round, Trial};
use crate::artefacts::Kind;
use crate::call::Failure;
use crate::field::Participant;
use crate::report::ServiceSummary;
use crate::run::{CpuMeter, Measurements, Plan, SMALL_FILL_TIMEOUT};
use crate::service::Service;
use crate::work::{self, Workload};
use crate::{load, rounds};

/// One service's turn under load. The shorter it is, the more alike the machine is for both, and the more rounds there are.
const TURN: Duration = Duration::from_millis(50);
/// The size of the table that is backed up, restored and exported. A slow emulator has to get through dozens of rounds.
const BACKED_UP_ITEMS: usize = 1_000;
const BACKED_UP_TABLE: &str = "1000";
/// Services keep a table DELETING for much longer than they take to restore it, and waiting for each would cost most rounds.
const DELETING_TABLES_MAX: usize = 16;
/// The time between two lines of progress.
const PROGRESS_PERIOD: Duration = Duration::from_secs(15);
/// Seeds the order of the turns within each round.
const SEED: u64 = 19;

/// What is compared.
#[derive(Clone, Copy)]
enum Operation {
    /// A workload at a number of connections.
    Load(Workload, usize),
    Recovery(Kind),
}

impl Operation {
    fn name(&self) -> String {
        match self {
            Self::Load(workload, connections) => {
                format!("{} ({})", workload.name, counted(connections, "connection"))
            }
            Self::Recovery(kind) => format!("{} ({BACKED_UP_ITEMS} items)", kind.name()),
        }
    }

    /// The name and size of its table. No load writes to the one that is backed up, so it stays the same in both services.
    fn table(&self) -> (&'static str, usize) {
        match self {
            Self::Load(workload, _) => (workload.table(), work::ITEMS),
            Self::Recovery(_) => (BACKED_UP_TABLE, BACKED_UP_ITEMS),
        }
    }

    fn needs_recovery(&self) -> bool {
        match self {
            Self::Load(workload, _) => workload.recovers,
            Self::Recovery(kind) => matches!(kind, Kind::Rewind | Kind::Export),
        }
    }
}

/// One of the two services.
struct Side<'p> {
    role: &'static str,
    participant: &'p mut Participant,
    /// For each operation, its prepared requests, or why it cannot be measured.
    prepared: Vec<Result<Vec<Vec<u8>>, Failure>>,
}

impl<'p> Side<'p> {
    /// Fills the tables, and tries each operation once, which also warms it up.
    async fn prepare(
        role: &'static str,
        participant: &'p mut Participant,
        operations: &[Operation],
    ) -> Self {
        let mut filled = BTreeMap::new();
        for (name, size) in BTreeSet::from_iter(operations.iter().map(Operation::table)) {
            filled.insert(name, fill(participant, name, size).await);
        }
        let mut recovering = BTreeMap::new();
        let needing = operations.iter().filter(|it| it.needs_recovery());
        for (name, _) in BTreeSet::from_iter(needing.map(Operation::table)) {
            recovering.insert(name, participant.enable_recovery(name).await);
        }
        participant.pass_the_lag().await;
        let mut prepared = Vec::new();
        for operation in operations {
            let (table, _) = operation.table();
            let recovery = recovering.get(table).filter(|_| operation.needs_recovery());
            let mut steps = filled.get(table).into_iter().chain(recovery);
            prepared.push(match (steps.find_map(|it| it.clone().err()), operation) {
                (Some(failure), _) => Err(failure),
                (None, Operation::Load(workload, connections)) => {
                    warm_up(participant, workload, *connections).await
                }
                (None, Operation::Recovery(kind)) => {
                    kind.once(participant, table).await.map(|_| Vec::new())
                }
            });
        }
        participant.caller.is_eager = true;
        participant.deleting_max = DELETING_TABLES_MAX;
        Self {
            role,
            participant,
            prepared,
        }
    }

    /// The seconds that one operation takes in one turn. A load that gets no response in time is only known to be that slow, so it
    /// has a time only if `is_lower_bound_enough`.
    async fn turn(
        &mut self,
        (index, operation): (usize, Operation),
        is_lower_bound_enough: bool,
    ) -> Result<f64, String> {
        let located = |why: &dyn std::fmt::Display| format!("{}: {why}", self.role);
        let requests = match self.prepared.get(index) {
            Some(Err(failure)) => return Err(located(failure)),
            Some(Ok(requests)) => requests.as_slice(),
            None => &[],
        };
        match operation {
            Operation::Recovery(kind) => {
                let took_ms = kind.once(self.participant, BACKED_UP_TABLE).await;
                took_ms.map(|ms| ms / 1e3).map_err(|it| located(&it))
            }
            Operation::Load(_, connections) => {
                let Participant { service, pool, .. } = &mut *self.participant;
                let slice = load::run(service, pool, requests, connections, TURN).await;
                match slice.failure {
                    None if slice.per_s > 0.0 => Ok(1.0 / slice.per_s),
                    _ if slice.is_stuck && is_lower_bound_enough => {
                        Ok(load::TIMEOUT.as_secs_f64() / connections as f64)
                    }
                    failure => Err(located(
                        &failure.as_deref().unwrap_or("no request was sent"),
                    )),
                }
            }
        }
    }
}

async fn fill(participant: &mut Participant, name: &str, size: usize) -> Result<(), Failure> {
    participant.create(name).await?;
    match participant
        .fill(name, (0, size), 0, SMALL_FILL_TIMEOUT)
        .await?
    {
        items if items == size => Ok(()),
        items => Err(Failure::Other(format!(
            "only {items} of {size} items were written in {} s",
            SMALL_FILL_TIMEOUT.as_secs()
        ))),
    }
}

async fn warm_up(
    participant: &mut Participant,
    workload: &Workload,
    connections: usize,
) -> Result<Vec<Vec<u8>>, Failure> {
    let requests = rounds::requests(participant, workload).await?;
    let Participant { service, pool, .. } = participant;
    load::run(service, pool, &requests, connections, rounds::WARM_UP).await;
    Ok(requests)
}

/// Gives each service one turn.
async fn round(
    [baseline, candidate]: &mut [Side<'_>; 2],
    operation: (usize, Operation),
    is_baseline_first: bool,
) -> Round {
    // What the baseline cannot do either is not the candidate's fault, whoever is first.
    match baseline.prepared.get(operation.0) {
        Some(Err(Failure::Lacks)) => return Round::NotOffered,
        Some(Err(failure)) => return Round::Failed(format!("{}: {failure}", baseline.role)),
        _ => {}
    }
    let ratio = async {
        let (baseline_s, candidate_s);
        if is_baseline_first {
            baseline_s = baseline.turn(operation, false).await?;
            candidate_s = candidate.turn(operation, true).await?;
        } else {
            candidate_s = candidate.turn(operation, true).await?;
            baseline_s = baseline.turn(operation, false).await?;
        }
        Ok(candidate_s / baseline_s)
    };
    ratio.await.map_or_else(Round::Failed, Round::Ratio)
}

/// Compares the second service with the first, until every operation has a verdict or the time is up. The clean-up is left to
/// the caller. Every name begins with `run_prefix`.
pub async fn measure(
    services: [Service; 2],
    run_prefix: &str,
    plan: &Plan,
    slowdown_pct_max: f64,
    progress: &mut dyn FnMut(&str),
) -> (Gate, Measurements, Vec<Participant>) {
    let deadline = Instant::now() + plan.limit;
    let mut participants = services.map(|service| Participant::of_run(service, run_prefix));
    let loads = plan.workloads().into_iter();
    let loads = loads.map(|(workload, connections)| Operation::Load(workload, connections));
    let recoveries = plan
        .backup_operations()
        .into_iter()
        .map(Operation::Recovery);
    let operations = Vec::from_iter(loads.chain(recoveries));
    let meter = CpuMeter::start(&participants);

    let [baseline, candidate] = &mut participants;
    progress("filling the tables, and warming up");
    let (baseline, candidate) = futures::join!(
        Side::prepare("the baseline", baseline, &operations),
        Side::prepare("the candidate", candidate, &operations)
    );
    let mut sides = [baseline, candidate];
    let mut trial = Trial::new(operations.iter().map(Operation::name), slowdown_pct_max);
    // A fixed order could favour one service, or fall in step with periodic load.
    let mut coin = Rand32::new(SEED);
    let mut next_progress = Instant::now();
    while let Some(index) = trial.next_operation()
        && let Some(operation) = operations.get(index)
        && let begun = Instant::now()
        && begun < deadline
    {
        if begun >= next_progress {
            next_progress = begun + PROGRESS_PERIOD;
            progress(&format!(
                "{} of {} without a verdict, at most {} s left",
                trial.open_count(),
                counted(operations.len(), "operation"),
                (deadline - begun).as_secs()
            ));
        }
        let round = round(&mut sides, (index, *operation), coin.rand_float() < 0.5).await;
        trial.record(index, round, begun.elapsed());
    }

    let (load_cpu_pct, others_cpu_pct) = meter.read(&participants);
    let subjects = participants.iter().map(|it| ServiceSummary {
        name: it.service.name.clone(),
        start_ms: it.service.start_ms,
        memory: None,
    });
    let measurements = Measurements {
        subjects: subjects.collect(),
        load_cpu_pct,
        others_cpu_pct,
        ..Measurements::default()
    };
    (trial.gate, measurements, participants.into())
}
