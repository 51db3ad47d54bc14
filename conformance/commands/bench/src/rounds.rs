//! Measures one operation at one number of connections. The services take turns until the ratios are precise enough.
//!
//! A turn lasts 0.2 s, on 10,000 items. After at least six rounds, measuring ends when every confidence interval is
//! within 5 % of its median, or when the time is up. A service that cannot finish six rounds gets no interval. One that
//! does not respond within 5 s is dropped from that operation, and its late responses are awaited for up to 120 s.

use std::time::{Duration, Instant};

use crate::call::Failure;
use crate::field::Participant;
use crate::item::INDEXED_TABLE;
use crate::load::Slice;
use crate::ratio::{PAIRS_MIN, Ratio, median};
use crate::report::{Cell, Row};
use crate::wire;
use crate::work::Workload;

/// The length of a slice: one service's turn under load. In a round, every service has a turn. Short slices keep the
/// machine's conditions similar within a round.
const SLICE: Duration = Duration::from_millis(200);
/// The duration of the unmeasured load that warms up JIT compilers.
pub(crate) const WARM_UP: Duration = Duration::from_millis(300);
/// Extra time for completing the minimum number of rounds.
pub(crate) const GRACE_PERIOD: Duration = Duration::from_secs(10);
/// Measuring stops when both ends of every interval are within this fraction of the median.
const RELATIVE_WIDTH_MAX: f64 = 0.05;

/// One service's samples so far.
#[derive(Default)]
struct Samples {
    requests: Vec<Vec<u8>>,
    /// Why the service is excluded from the measurement.
    excluded: Option<String>,
    /// The throughput in each slice, in requests per second.
    per_s: Vec<f64>,
    /// The throughput relative to the first service, in each round.
    ratios: Vec<f64>,
    latencies_us: Vec<u32>,
    failures: usize,
    failure: Option<String>,
    cpu_ms: Option<u64>,
}

impl Samples {
    fn add(&mut self, slice: Slice) {
        self.per_s.push(slice.per_s);
        self.latencies_us.extend(slice.latencies_us);
        self.failures += slice.failures;
        if slice.is_stuck {
            self.excluded.clone_from(&slice.failure);
        }
        self.failure = self.failure.take().or(slice.failure);
    }

    /// Summarises the samples. `noise` is the first service's throughput ratio to itself.
    fn into_cell(mut self, noise: Option<&Ratio>) -> Cell {
        if self.excluded.is_some() {
            return Cell { failure: self.excluded, ..Cell::default() };
        }
        self.per_s.sort_by(f64::total_cmp);
        self.latencies_us.sort_unstable();
        let success_count = self.latencies_us.len();
        let latency_ms = |percent: usize| {
            let index = (success_count * percent / 100).min(success_count.saturating_sub(1));
            f64::from(self.latencies_us.get(index).copied().unwrap_or_default()) / 1e3
        };
        let request_count = success_count + self.failures;
        let ratio = Ratio::of(self.ratios);
        Cell {
            per_s: median(&self.per_s).unwrap_or_default(),
            latency_ms_p50: latency_ms(50),
            latency_ms_p99: latency_ms(99),
            cpu_us: self.cpu_ms.map(|cpu_ms| cpu_ms as f64 * 1e3 / request_count.max(1) as f64),
            // Whether the ratio is significantly above or below 1.
            finding: ratio.zip(noise).map(|(ratio, noise)| ratio.finding(noise)),
            ratio,
            failed_pct: self.failures as f64 * 100.0 / request_count.max(1) as f64,
            failure: self.failure,
        }
    }
}

/// Measures until the ratios are precise enough or `deadline` passes. To reach [`PAIRS_MIN`] rounds, it continues for a
/// grace period after the deadline.
pub async fn measure(
    participants: &mut [Participant],
    workload: &Workload,
    connections: usize,
    deadline: Instant,
) -> Row {
    let mut all_samples = Vec::new();
    for participant in participants.iter_mut() {
        all_samples.push(prepare(participant, workload, connections).await);
    }
    let mut noise_ratios = Vec::new();
    let mut rounds = 0;
    // With a very slow service, stop before there are enough rounds for a confidence interval rather than use up all
    // the time.
    let hard_deadline = deadline.max(Instant::now()) + GRACE_PERIOD;
    while Instant::now() < hard_deadline
        && (rounds < PAIRS_MIN || (Instant::now() < deadline && !are_precise(&all_samples, &noise_ratios)))
    {
        rounds += 1;
        let mut baseline_per_s = None;
        for (participant, samples) in participants.iter_mut().zip(&mut all_samples) {
            if samples.excluded.is_some() {
                continue;
            }
            let slice = run_slice(participant, samples, connections).await;
            if slice.is_stuck {
                participant.timed_out_workloads.insert(workload.name, connections);
            }
            let per_s = slice.per_s;
            samples.add(slice);
            match baseline_per_s {
                None => {
                    // The first service runs twice: its ratio to itself is the noise.
                    let second_slice = run_slice(participant, samples, connections).await;
                    noise_ratios.push(second_slice.per_s / per_s);
                    baseline_per_s = Some(f64::midpoint(per_s, second_slice.per_s));
                    samples.add(second_slice);
                }
                Some(baseline_per_s) => samples.ratios.push(per_s / baseline_per_s),
            }
        }
        if baseline_per_s.is_none() {
            break;
        }
    }
    let noise = Ratio::of(noise_ratios);
    // Without the first service there is nothing to compare with.
    let has_baseline = all_samples.first().is_some_and(|samples| samples.excluded.is_none());
    let cells = all_samples.into_iter().map(|mut samples| {
        if !has_baseline {
            samples.ratios.clear();
        }
        samples.into_cell(noise.as_ref())
    });
    Row { work: workload.name.to_owned(), connections, cells: cells.collect(), noise }
}

/// Whether all confidence intervals are narrow enough to stop measuring.
fn are_precise(all_samples: &[Samples], noise_ratios: &[f64]) -> bool {
    let ratios = all_samples.iter().filter(|samples| !samples.ratios.is_empty());
    let ratios = ratios.map(|samples| samples.ratios.clone());
    ratios
        .chain([noise_ratios.to_vec()])
        .all(|ratios| Ratio::of(ratios).is_some_and(|ratio| ratio.is_within(RELATIVE_WIDTH_MAX)))
}

/// Builds the requests, checks that the service supports the operation, and warms it up.
async fn prepare(participant: &mut Participant, workload: &Workload, connections: usize) -> Samples {
    let mut samples = Samples::default();
    // A service that timed out with fewer connections would only build up a backlog that it cannot finish in time.
    if participant
        .timed_out_workloads
        .get(workload.name)
        .is_some_and(|timed_out_at_connections| *timed_out_at_connections < connections)
    {
        samples.excluded = Some("too slow with fewer connections".to_owned());
        return samples;
    }
    match requests(participant, workload).await {
        Err(failure) => samples.excluded = Some(failure.to_string()),
        Ok(_) if workload.recovers && !participant.recovers => {
            samples.excluded = Some("no recovery".to_owned());
        }
        Ok(requests) => samples.requests = requests,
    }
    if samples.excluded.is_some() {
        return samples;
    }
    let warm_up = participant.run_load(&samples.requests, connections, WARM_UP);
    let warm_up = warm_up.await;
    if warm_up.is_stuck {
        participant.timed_out_workloads.insert(workload.name, connections);
        samples.excluded = warm_up.failure;
    }
    samples
}

/// Builds the requests of a workload, and checks that the first succeeds.
pub(crate) async fn requests(participant: &mut Participant, workload: &Workload) -> Result<Vec<Vec<u8>>, Failure> {
    if let (INDEXED_TABLE, Some(failure)) = (workload.table(), &participant.index_failure) {
        return Err(failure.clone());
    }
    let (table, host) = (participant.table(workload.table()), participant.service.host());
    let bodies = workload.bodies(&table).into_iter();
    let requests = Vec::from_iter(bodies.map(|body| wire::operation(&host, workload.operation, &body)));
    if let Some(request) = requests.first() {
        participant.caller.succeed(workload.operation, request).await?;
    }
    Ok(requests)
}

async fn run_slice(participant: &mut Participant, samples: &mut Samples, connections: usize) -> Slice {
    let before_ms = participant.service.cpu_ms();
    let slice = participant.run_load(&samples.requests, connections, SLICE).await;
    let spent_ms =
        participant.service.cpu_ms().zip(before_ms).map(|(after_ms, before_ms)| after_ms.saturating_sub(before_ms));
    samples.cpu_ms = spent_ms.map(|spent_ms| spent_ms + samples.cpu_ms.unwrap_or_default());
    slice
}
