//! A whole comparison: fills tables, times backups, restores and exports, then measures throughput.

use std::time::{Duration, Instant};

use lookback_command::counted;

use crate::artefacts::{self, Kind, summarize};
use crate::call::Failure;
use crate::field::{Participant, SMALL_FILL_TIMEOUT};
use crate::item::INDEXED_TABLE;
use crate::report::{Curve, Memory, Point, Row, ServiceSummary};
use crate::service::Service;
use crate::usage;
use crate::work::{self, Workload};
use crate::{pairs, rounds};

/// The item counts of the tables that are backed up, restored and exported.
const SIZES: [usize; 3] = [1_000, 10_000, 100_000];
/// The numbers of versions per item at which point-in-time restores are timed.
const VERSIONS: [usize; 3] = [1, 10, 50];
/// The name of the table whose items are overwritten to create those versions. Tables are named after their item
/// counts.
const OVERWRITTEN_TABLE: &str = "1000";
/// How many times each backup, restore and export is timed.
const REPETITIONS: usize = 3;
/// An operation that takes this long or longer is not repeated.
const REPEAT_BELOW_MS: f64 = 1_000.0;
/// The share of the time budget for filling tables.
const FILL_SHARE: f64 = 0.35;
/// The share of the time budget for backups, restores and exports.
const BACKUP_SHARE: f64 = 0.25;

/// The scope of a comparison.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The total time budget.
    pub limit: Duration,
    /// The numbers of concurrent connections, one row for each.
    pub connections: Vec<usize>,
    /// Selects the operations whose name contains one of these words; all if empty.
    pub only: Vec<String>,
}

/// The results of a comparison.
#[derive(Debug, Default)]
pub struct Measurements {
    /// The name, startup time and memory of each service.
    pub subjects: Vec<ServiceSummary>,
    /// Throughput and latency, for each operation and number of connections.
    pub rows: Vec<Row>,
    /// The durations of backups, restores and exports at growing sizes.
    pub curves: Vec<Curve>,
    /// The load generator's CPU usage, in percent of one core.
    pub load_cpu_pct: Option<f64>,
    /// The CPU usage of unrelated processes, in percent of all cores.
    pub others_cpu_pct: Option<f64>,
}

impl Plan {
    fn selects(&self, name: &str) -> bool {
        let name = name.to_ascii_lowercase();
        let mut words = self.only.iter();
        self.only.is_empty() || words.any(|word| name.contains(&word.to_ascii_lowercase()))
    }

    /// Whether any operation is selected.
    pub(crate) fn selects_any(&self) -> bool {
        !self.workloads().is_empty() || !self.backup_operations().is_empty()
    }

    /// Each selected workload, paired with each number of connections.
    pub(crate) fn workloads(&self) -> Vec<(Workload, usize)> {
        let workloads = work::every().filter(|workload| self.selects(workload.name));
        workloads.flat_map(|workload| self.connections.iter().map(move |it| (workload, *it))).collect()
    }

    /// The selected backup, restore and export operations.
    pub(crate) fn backup_operations(&self) -> Vec<Kind> {
        let backup_operations = artefacts::ALL.into_iter();
        backup_operations.filter(|kind| self.selects(kind.name())).collect()
    }
}

/// Compares the services with the first of them. `progress` receives status messages.
pub async fn compare(services: Vec<Service>, plan: &Plan, progress: &mut dyn FnMut(&str)) -> Measurements {
    let prefix = lookback_account::names::new_prefix();
    let (measurements, participants) = measure(services, &prefix, plan, progress).await;
    for mut participant in participants {
        participant.clean_up().await;
    }
    measurements
}

/// Like [`compare`], but leaves the clean-up to the caller. Every name begins with `run_prefix`.
pub async fn measure(
    services: Vec<Service>,
    run_prefix: &str,
    plan: &Plan,
    progress: &mut dyn FnMut(&str),
) -> (Measurements, Vec<Participant>) {
    let begun = Instant::now();
    let mut participants: Vec<Participant> =
        services.into_iter().map(|service| Participant::of_run(service, run_prefix)).collect();
    let mut measurements = Measurements::default();
    // Time left over from filling and from backups, restores and exports goes to the throughput measurements.
    let fill_deadline = begun + plan.limit.mul_f64(FILL_SHARE);
    let backup_deadline = fill_deadline + plan.limit.mul_f64(BACKUP_SHARE);
    // Filling also yields each service's startup time and memory.
    measurements.subjects = fill(&mut participants, fill_deadline, progress).await;
    let (backup_operations, workloads) = (plan.backup_operations(), plan.workloads());
    let mut backup_rows = Vec::new();
    let backup_meter = CpuMeter::start(&participants);
    if !backup_operations.is_empty() {
        measurements.curves = measure_by_size(&mut participants, &backup_operations, backup_deadline, progress).await;
        // Each comparison gets as much time as a row of throughput, and the curves keep their share.
        let row_count = (backup_operations.len() + workloads.len()) as f64;
        let time_per_row = plan.limit.mul_f64((1.0 - FILL_SHARE - BACKUP_SHARE) / row_count);
        let pairs_begun = Instant::now();
        for (kind, curve) in backup_operations.iter().zip(&measurements.curves) {
            progress(&format!("{}, in turns", kind.name()));
            if let Some(smallest) = curve.points.first() {
                let deadline = Instant::now() + time_per_row;
                backup_rows.extend(pairs::measure(&mut participants, *kind, smallest, deadline).await);
            }
        }
        let backup_deadline = backup_deadline + pairs_begun.elapsed();
        if backup_operations.contains(&Kind::Rewind) {
            measurements.curves.push(measure_by_versions(&mut participants, backup_deadline, progress).await);
        }
    }
    if workloads.iter().any(|(it, _)| it.table() == INDEXED_TABLE) {
        for participant in &mut participants {
            progress(&format!("{}: filling the table with an index", participant.service.name));
            participant.index_failure = match participant.create(INDEXED_TABLE).await {
                Ok(()) => participant.fill_whole(INDEXED_TABLE, work::ITEMS).await.err(),
                Err(failure) => Some(failure),
            };
        }
    }
    let meter = if workloads.is_empty() { backup_meter } else { CpuMeter::start(&participants) };
    for (index, (workload, connections)) in workloads.iter().enumerate() {
        progress(&format!(
            "{}, {} ({} of {})",
            workload.name,
            counted(connections, "connection"),
            index + 1,
            workloads.len()
        ));
        let now = Instant::now();
        let remaining = (begun + plan.limit).saturating_duration_since(now);
        let time_budget = remaining / u32::try_from(workloads.len() - index).unwrap_or(1);
        measurements.rows.push(rounds::measure(&mut participants, workload, *connections, now + time_budget).await);
    }
    measurements.rows.append(&mut backup_rows);
    (measurements.load_cpu_pct, measurements.others_cpu_pct) = meter.read(&participants);
    (measurements, participants)
}

/// Fills the tables, and measures memory before any other operation affects it. Then tries to enable point-in-time
/// recovery on the tables of [`SIZES`], and to advance the service's clock.
async fn fill(
    participants: &mut [Participant],
    deadline: Instant,
    progress: &mut dyn FnMut(&str),
) -> Vec<ServiceSummary> {
    let mut summaries = Vec::new();
    let count = participants.len();
    for (index, participant) in participants.iter_mut().enumerate() {
        progress(&format!("{}: filling tables", participant.service.name));
        let empty_bytes = participant.service.memory_bytes();
        let remaining = deadline.saturating_duration_since(Instant::now());
        let limit = remaining / u32::try_from(count - index + 1).unwrap_or(1);
        let mut item_count = 0;
        // Small tables ignore the time budget, because all services must serve the same items.
        let mut tables = Vec::from(SIZES.map(|size| (size.to_string(), size)));
        tables.push(("items".to_owned(), work::ITEMS));
        tables.sort_by_key(|(_, size)| *size);
        for (name, size) in tables {
            let limit = if size > work::ITEMS { limit } else { SMALL_FILL_TIMEOUT };
            let filled = match participant.create(&name).await {
                Ok(()) => participant.fill(&name, (0, size), 0, limit).await,
                Err(error) => Err(error),
            };
            let items = filled.unwrap_or_else(|error| {
                progress(&format!("{}: {error}", participant.service.name));
                if name != "items" {
                    participant.fill_failures.insert(size, error);
                }
                0
            });
            item_count += items;
            // The table "items" is only for throughput measurements. The others are named after their sizes.
            if name != "items" {
                participant.sizes.insert(size, items);
            }
        }
        let mb = |bytes: u64| bytes as f64 / 1e6;
        let filled_bytes = participant.service.memory_bytes();
        let memory = empty_bytes.zip(filled_bytes).map(|(empty, filled)| Memory {
            items: item_count,
            empty_mb: mb(empty),
            filled_mb: mb(filled),
        });
        for size in SIZES {
            let _ = participant.enable_recovery(&size.to_string()).await;
        }
        participant.pass_the_lag().await;
        summaries.push(ServiceSummary {
            name: participant.service.name.clone(),
            start_ms: participant.service.start_ms,
            memory,
        });
    }
    summaries
}

/// Times each operation on tables of each size.
async fn measure_by_size(
    participants: &mut [Participant],
    backup_operations: &[Kind],
    deadline: Instant,
    progress: &mut dyn FnMut(&str),
) -> Vec<Curve> {
    let mut curves = Vec::new();
    for kind in backup_operations {
        let mut points = Vec::new();
        for size in SIZES {
            progress(&format!("{} of {size} items", kind.name()));
            let cells = measure_interleaved(participants, *kind, size, deadline).await;
            points.push(Point { size, cells });
        }
        curves.push(Curve { work: kind.name().to_owned(), axis: "items".to_owned(), points });
    }
    curves
}

/// Times point-in-time restores of one table whose items are overwritten more and more often.
async fn measure_by_versions(
    participants: &mut [Participant],
    deadline: Instant,
    progress: &mut dyn FnMut(&str),
) -> Curve {
    let size = SIZES.first().copied().unwrap_or_default();
    let (mut points, mut versions_written) = (Vec::new(), 1);
    for versions in VERSIONS {
        progress(&format!("{} of {size} items, each written {}", Kind::Rewind.name(), counted(versions, "time")));
        for participant in participants.iter_mut().filter(|participant| participant.recovers) {
            for version in versions_written..versions {
                let remaining = deadline.saturating_duration_since(Instant::now());
                let items = participant.fill(OVERWRITTEN_TABLE, (0, size), version, remaining).await;
                if let Err(error) = &items {
                    participant.fill_failures.insert(size, error.clone());
                }
                if !items.is_ok_and(|items| items == size) {
                    participant.sizes.remove(&size);
                    break;
                }
            }
        }
        versions_written = versions;
        let cells = measure_interleaved(participants, Kind::Rewind, size, deadline).await;
        points.push(Point { size: versions, cells });
    }
    Curve { work: format!("{} of {size} items", Kind::Rewind.name()), axis: "versions of each item".to_owned(), points }
}

/// Times one operation on each service. The services take turns, so that unrelated load affects them alike.
async fn measure_interleaved(
    participants: &mut [Participant],
    kind: Kind,
    size: usize,
    deadline: Instant,
) -> Vec<crate::report::Duration> {
    let mut attempts = vec![Vec::new(); participants.len()];
    for _ in 0..REPETITIONS {
        for (participant, attempts) in participants.iter_mut().zip(&mut attempts) {
            let is_repeatable =
                |attempt: &Result<f64, _>| attempt.as_ref().is_ok_and(|took_ms| *took_ms < REPEAT_BELOW_MS);
            // The smallest size is tried once even after the deadline.
            let is_late = Instant::now() > deadline && !(attempts.is_empty() && SIZES.first() == Some(&size));
            if !attempts.last().is_none_or(|last| is_repeatable(last) && !is_late) {
                continue;
            }
            attempts.push(match participant.sizes.get(&size) {
                Some(items) if *items == size && !is_late => kind.once(participant, &size.to_string()).await,
                _ => Err(Failure::Other(match participant.fill_failures.get(&size) {
                    Some(error) => format!("filling failed: {error}"),
                    None => "not reached in time".to_owned(),
                })),
            });
        }
    }
    attempts.into_iter().map(summarize).collect()
}

/// A snapshot of CPU usage counters.
pub(crate) struct CpuMeter {
    begun: Instant,
    load_generator_ms: Option<u64>,
    machine_ms: Option<u64>,
    services_ms: Option<u64>,
}

impl CpuMeter {
    pub(crate) fn start(participants: &[Participant]) -> Self {
        Self {
            begun: Instant::now(),
            load_generator_ms: usage::own_cpu_ms(),
            machine_ms: usage::machine_cpu_ms(),
            services_ms: participants.iter().map(|participant| participant.service.cpu_ms()).sum(),
        }
    }

    /// The usage since the snapshot: the load generator's in percent of one core, and that of unrelated processes in
    /// percent of all cores.
    pub(crate) fn read(&self, participants: &[Participant]) -> (Option<f64>, Option<f64>) {
        let now = Self::start(participants);
        let took_ms = self.begun.elapsed().as_secs_f64() * 1e3;
        let delta_ms = |after: Option<u64>, before: Option<u64>| Some(after? as f64 - before? as f64);
        let load_generator = delta_ms(now.load_generator_ms, self.load_generator_ms);
        let unrelated_pct = || {
            let services = delta_ms(now.services_ms, self.services_ms)?;
            let unrelated_ms = delta_ms(now.machine_ms, self.machine_ms)? - services - load_generator?;
            let processors = std::thread::available_parallelism().map_or(1, usize::from);
            Some(unrelated_ms.max(0.0) * 100.0 / took_ms / processors as f64)
        };
        (load_generator.map(|load_generator| load_generator * 100.0 / took_ms), unrelated_pct())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_fill_is_not_reported_as_slow() {
        // This service closes every connection.
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let service =
            Service { name: String::new(), address: listener.local_addr().unwrap(), process: None, start_ms: None };
        tokio::spawn(async move { while listener.accept().await.is_ok() {} });
        let mut participants = [Participant::new(service, "test")];
        let deadline = Instant::now() + Duration::from_secs(600);
        fill(&mut participants, deadline, &mut |_| {}).await;
        let cells = measure_interleaved(&mut participants, Kind::Rewind, SIZES[0], deadline).await;
        let failure = cells[0].failure.as_deref().unwrap();
        assert!(failure.starts_with("filling failed"), "{failure}");
    }
}
