//! Runs the measurements of a *gate*, which decides whether a candidate build is slower than its baseline. It prepares
//! both services, and then runs *rounds*, in which each service gets one short *turn* at the same operation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use lookback_client::retry::Backoff;
use lookback_command::counted;
use oorandom::Rand32;

use super::trial::{Round, Trial, Turn};
use super::{Gate, Totals};
use crate::artefacts::Kind;
use crate::call::Failure;
use crate::field::Participant;
use crate::item::INDEXED_TABLE;
use crate::report::ServiceSummary;
use crate::run::{CpuMeter, Measurements, Plan};
use crate::service::Service;
use crate::work::{self, Workload};
use crate::{load, rounds};

/// One service's turn under load. The shorter it is, the more alike the machine is for both, and the more rounds there
/// are.
const TURN: Duration = Duration::from_millis(50);
/// The size of the table that is backed up, restored and exported. A slow emulator has to get through dozens of rounds.
const BACKED_UP_ITEMS: usize = 1_000;
const BACKED_UP_TABLE: &str = "1000";
/// Services keep a table DELETING for much longer than they take to restore it, and waiting for each would cost most
/// rounds.
const DELETING_TABLES_MAX: usize = 16;
/// The time between two lines of progress.
const PROGRESS_PERIOD: Duration = Duration::from_secs(15);
/// No further try of a step of the preparation begins after this time.
const PREPARATION_RETRY_TIME: Duration = Duration::from_secs(10);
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

    /// The name and size of its table. No load writes to the one that is backed up, so it stays the same in both
    /// services.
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

/// Why a service is not ready for an operation.
#[derive(Clone)]
enum Unready {
    /// Its table could not be filled, which says nothing about the operation.
    NoTable(Failure),
    /// The service has answered, with a rejection or without doing the work.
    Rejects(Failure),
    /// A time-out, a throttle or a server error.
    Unavailable(Failure),
}

impl Unready {
    fn after(failure: Failure, participant: &Participant) -> Self {
        match failure != Failure::Lacks && participant.caller.was_unavailable {
            true => Self::Unavailable(failure),
            false => Self::Rejects(failure),
        }
    }
}

/// One of the two services.
struct Side<'p> {
    role: &'static str,
    participant: &'p mut Participant,
    /// For each operation, its prepared requests, or why it cannot be measured.
    prepared: Vec<Result<Vec<Vec<u8>>, Unready>>,
}

impl<'p> Side<'p> {
    /// Fills the tables, and tries each operation once, which also warms it up.
    async fn prepare(role: &'static str, participant: &'p mut Participant, operations: &[Operation]) -> Self {
        let mut filled = BTreeMap::new();
        for (name, size) in BTreeSet::from_iter(operations.iter().map(Operation::table)) {
            filled.insert(name, fill(participant, name, size).await);
        }
        let mut recovering = BTreeMap::new();
        let needing = operations.iter().filter(|it| it.needs_recovery());
        for (name, _) in BTreeSet::from_iter(needing.map(Operation::table)) {
            let enabled = retried(async || participant.enable_recovery(name).await).await;
            recovering.insert(name, enabled.map_err(|it| Unready::after(it, participant)));
        }
        participant.pass_the_lag().await;
        let mut prepared = Vec::new();
        for operation in operations {
            let (table, _) = operation.table();
            let recovery = recovering.get(table).filter(|_| operation.needs_recovery());
            let mut steps = filled.get(table).into_iter().chain(recovery);
            let unready = steps.find_map(|it| it.clone().err());
            prepared.push(match unready {
                Some(unready) => Err(unready),
                None => retried(async || warm_up(participant, operation).await)
                    .await
                    .map_err(|it| Unready::after(it, participant)),
            });
        }
        participant.caller.is_eager = true;
        participant.deleting_max = DELETING_TABLES_MAX;
        Self { role, participant, prepared }
    }

    /// Runs and times one turn. If a request of the load times out, only a lower bound of its time is known. The turn
    /// then has a time only if `is_lower_bound_enough`, which holds for the candidate: the bound can prove it slower.
    async fn turn(&mut self, (index, operation): (usize, Operation), is_lower_bound_enough: bool) -> Turn {
        let (time_s, totals, failure) = match operation {
            Operation::Recovery(kind) => {
                let took_ms = kind.once(self.participant, BACKED_UP_TABLE).await;
                let time_s = took_ms.as_ref().ok().map(|ms| ms / 1e3);
                let totals = Totals { tries: 1, failures: took_ms.is_err().into(), took_s: time_s.unwrap_or_default() };
                (time_s, totals, took_ms.err().map(|it| it.to_string()))
            }
            Operation::Load(_, connections) => {
                let requests = self.prepared.get(index).and_then(|it| it.as_deref().ok());
                let requests = requests.unwrap_or_default();
                let slice = self.participant.run_load(requests, connections, TURN).await;
                let time_s = match slice.is_stuck {
                    true => is_lower_bound_enough.then(|| load::TIMEOUT.as_secs_f64() / connections as f64),
                    false => (slice.per_s > 0.0).then(|| 1.0 / slice.per_s),
                };
                let totals = Totals {
                    tries: slice.answers + slice.failures,
                    failures: slice.failures,
                    took_s: slice.latencies_us.iter().map(|us| f64::from(*us) / 1e6).sum(),
                };
                (time_s, totals, slice.failure)
            }
        };
        let failure = failure.map(|why| format!("{}: {why}", self.role));
        Turn { time_s, totals, failure }
    }
}

/// Repeats a step of the preparation like a request after HTTP 500, so that an occasional error does not decide for the
/// whole run.
async fn retried<T>(mut step: impl AsyncFnMut() -> Result<T, Failure>) -> Result<T, Failure> {
    let (begun, mut backoff) = (Instant::now(), Backoff::default());
    loop {
        match (step().await, backoff.server_error()) {
            (Err(Failure::Other(_)), Some(pause)) if begun.elapsed() < PREPARATION_RETRY_TIME => {
                tokio::time::sleep(pause).await;
            }
            (result, _) => return result,
        }
    }
}

async fn fill(participant: &mut Participant, name: &str, size: usize) -> Result<(), Unready> {
    let created = retried(async || participant.create(name).await).await;
    let created = created.map_err(|failure| match name {
        // A service may lack indexes.
        INDEXED_TABLE => Unready::after(failure, participant),
        _ => Unready::NoTable(failure),
    });
    // A try that failed may have created the table, and then the later ones fail too.
    let filled = retried(async || participant.fill_whole(name, size).await).await;
    filled.map_err(|failure| created.err().unwrap_or(Unready::NoTable(failure)))
}

/// Runs an operation without timing it. Returns its prepared requests, or none for a backup, restore or export.
async fn warm_up(participant: &mut Participant, operation: &Operation) -> Result<Vec<Vec<u8>>, Failure> {
    let (workload, connections) = match operation {
        Operation::Load(workload, connections) => (workload, *connections),
        Operation::Recovery(kind) => {
            return kind.once(participant, BACKED_UP_TABLE).await.map(|_| Vec::new());
        }
    };
    let requests = rounds::requests(participant, workload).await?;
    participant.run_load(&requests, connections, rounds::WARM_UP).await;
    Ok(requests)
}

/// Gives each service one turn.
async fn round(
    [baseline, candidate]: &mut [Side<'_>; 2],
    operation: (usize, Operation),
    is_baseline_first: bool,
) -> Round {
    use Unready::{NoTable, Rejects, Unavailable};
    let with_role = |side: &Side<'_>, why: &Failure| format!("{}: {why}", side.role);
    let unready = [&*baseline, &*candidate].map(|it| it.prepared.get(operation.0)?.as_ref().err());
    match (unready, operation.1) {
        // What the baseline cannot do either is not the candidate's fault.
        ([Some(Rejects(Failure::Lacks)), _], _) => return Round::LeftOut(None),
        ([Some(Rejects(why)), _] | [Some(Unavailable(why)), Some(Rejects(_) | Unavailable(_))], _) => {
            return Round::LeftOut(Some(with_role(baseline, why)));
        }
        ([Some(NoTable(why) | Unavailable(why)), _], _) => {
            return Round::Unprepared(with_role(baseline, why));
        }
        ([_, Some(NoTable(why))], _) | ([_, Some(Rejects(why) | Unavailable(why))], Operation::Load(..)) => {
            return Round::Unprepared(with_role(candidate, why));
        }
        _ => {}
    }
    // Each has its turn even if the other fails, or their errors could not be compared.
    Round::Turns(if is_baseline_first {
        [baseline.turn(operation, false).await, candidate.turn(operation, true).await]
    } else {
        let first = candidate.turn(operation, true).await;
        [baseline.turn(operation, false).await, first]
    })
}

/// Compares the second service with the first, until every operation has a verdict or the time is up. The clean-up is
/// left to the caller. Every name begins with `run_prefix`.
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
    let recoveries = plan.backup_operations().into_iter().map(Operation::Recovery);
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
    let measurements =
        Measurements { subjects: subjects.collect(), load_cpu_pct, others_cpu_pct, ..Measurements::default() };
    (trial.gate, measurements, participants.into())
}
