//! Benchmarks the deterministic cluster simulation in three ways: runs of 35 simulated days with clients, backups and
//! faults; many short runs; and request throughput through routers and Raft. Prints the process's CPU time, the history
//! checker's share of it, wall time and peak memory (Linux). The event count is the number of messages plus the lines
//! of the event log.
//!
//! `simulate [SEEDS]` sets the number of short runs; the default is 200.

use std::error::Error;
use std::time::Instant;

use lookback_benches::{Figures, cpu_ns, median, milliseconds, peak_resident_bytes, process_cpu_ns, reset_peak};
use lookback_checker::{History, Options, judge};
use lookback_protocol::time::SECOND_US;
use lookback_sim::contract::contract;
use lookback_sim::{Plan, Profile, Rates, Report, run};
use lookback_traffic::{Family, Mix, TableShape};

/// The number of 35-day runs, each with its own seed.
const LONG_RUNS: u64 = 3;
/// The number of clients in the throughput run.
const CLIENTS: u32 = 100;
/// The number of threads that share the short runs.
const JOBS: u64 = 2;

fn main() -> Result<(), Box<dyn Error>> {
    let seeds = std::env::args().nth(1).map_or(Ok(200), |text| text.parse())?;
    let mut figures = Figures::of("simulate");
    let mut peak_mb = 0;

    let mut long_runs_ns = Vec::new();
    for seed in 1..=LONG_RUNS {
        let long_run = measure_run(Profile::long(seed), seed)?;
        long_run.print(&format!("window of 35 days, seed {seed}"));
        long_runs_ns.push(long_run.cpu_ns);
        peak_mb = peak_mb.max(long_run.peak_mb);
    }
    let long_run_ns = median(long_runs_ns);
    figures.add("window_ms", milliseconds(long_run_ns));

    let short = short_runs(seeds)?;
    short.print(&format!("{seeds} quick seeds on {JOBS} threads"));
    figures.add("quick_seeds", seeds);
    figures.add("quick_ms", milliseconds(short.cpu_ns));
    figures.add("quick_wall_ms", milliseconds(short.wall_ns));

    let throughput_run = measure_run(throughput_profile(1), 1)?;
    throughput_run.print(&format!("{CLIENTS} clients without pauses"));
    let simulation_only = throughput_run.without_checker();
    let per_second = simulation_only.per_second(throughput_run.calls);
    figures.add("requests_per_second", per_second);
    figures.add("judged_requests_per_second", throughput_run.per_second(throughput_run.calls));
    peak_mb = peak_mb.max(throughput_run.peak_mb);

    figures.add("peak_mb", peak_mb);
    figures.report(&format!(
        "a window of 35 days: {} ms; {seeds} quick seeds: {} ms, {} ms of wall time; {per_second} requests/s; {peak_mb} MB",
        milliseconds(long_run_ns),
        milliseconds(short.cpu_ns),
        milliseconds(short.wall_ns),
    ))
}

/// Many clients that read and write single items without pauses or faults.
fn throughput_profile(seed: u64) -> Profile {
    let mut profile = Profile::quick(seed);
    let load = &mut profile.load;
    load.tables = vec![TableShape::hash_only(1_000)];
    let families = [Family::Put, Family::Set, Family::Delete, Family::GetStrong, Family::GetEventual];
    load.mix = Mix(families.into_iter().map(|family| (family, 1)).collect());
    load.pace.pause_us = (0, 0);
    load.pace.burst_per_mille = 0;
    load.pace.quiet_per_mille = 0;
    // No admin operations, such as backups and restores.
    load.deeds.clear();
    Profile {
        clients: CLIENTS,
        load_us: 5 * SECOND_US,
        expiry: false,
        split_after: u64::MAX,
        rates: Rates::default(),
        ..profile
    }
}

/// The totals and costs of one or more runs.
#[derive(Default)]
struct Measurements {
    calls: u64,
    events: u64,
    virtual_us: i64,
    cpu_ns: u64,
    /// The checker's part of `cpu_ns`; 0 if it was not measured.
    checker_ns: u64,
    wall_ns: u64,
    peak_mb: u64,
}

impl Measurements {
    fn add(&mut self, report: &Report) {
        self.calls += report.stats.calls;
        self.events += report.stats.messages + report.logged.lines;
        self.virtual_us += report.stats.virtual_us;
    }

    /// The same without the checker's time.
    fn without_checker(&self) -> Self {
        Self { cpu_ns: self.cpu_ns.saturating_sub(self.checker_ns), ..*self }
    }

    /// `count` per second of CPU time.
    fn per_second(&self, count: u64) -> u64 {
        count * 1_000_000_000 / self.cpu_ns.max(1)
    }

    fn print(&self, label: &str) {
        let virtual_s = self.virtual_us / SECOND_US;
        let checker_note = match self.checker_ns {
            0 => String::new(),
            ns => format!(" ({} of the judge)", milliseconds(ns)),
        };
        println!(
            "{label}: {} ms of CPU{checker_note}, {} ms of wall time; {} calls, {}/s; {} events, {}/s; {virtual_s} virtual s, {} times real time; at most {} MB",
            milliseconds(self.cpu_ns),
            milliseconds(self.wall_ns),
            self.calls,
            self.per_second(self.calls),
            self.events,
            self.per_second(self.events),
            self.per_second(virtual_s.unsigned_abs()),
            self.peak_mb,
        );
    }
}

/// Runs `work` and records its time and memory.
fn timed(work: impl FnOnce(&mut Measurements) -> Result<(), String>) -> Result<Measurements, Box<dyn Error>> {
    let mut measured = Measurements::default();
    reset_peak()?;
    let (cpu_ns, wall) = (process_cpu_ns(), Instant::now());
    work(&mut measured)?;
    measured.cpu_ns = process_cpu_ns().saturating_sub(cpu_ns);
    measured.wall_ns = u64::try_from(wall.elapsed().as_nanos())?;
    measured.peak_mb = peak_resident_bytes()? / 1_000_000;
    Ok(measured)
}

/// Measures one run. The checker's part is found by checking the history a second time.
fn measure_run(profile: Profile, seed: u64) -> Result<Measurements, Box<dyn Error>> {
    let mut history = History::default();
    let contract = contract(&profile);
    let mut measured = timed(|measured| {
        let report = run_expecting_no_findings(seed, profile)?;
        measured.add(&report);
        history = report.history;
        Ok(())
    })?;
    let (_verdict, checker_ns) = cpu_ns(|| judge(&history, &contract, &Options::default()));
    measured.checker_ns = checker_ns;
    Ok(measured)
}

fn short_runs(seeds: u64) -> Result<Measurements, Box<dyn Error>> {
    timed(|measured| {
        let job = |job_index: u64| {
            let mut totals = Measurements::default();
            for seed in (1..=seeds).filter(|seed| seed % JOBS == job_index) {
                totals.add(&run_expecting_no_findings(seed, Profile::quick(seed))?);
            }
            Ok(totals)
        };
        let jobs: Vec<Result<Measurements, String>> = std::thread::scope(|scope| {
            let jobs: Vec<_> = (0..JOBS).map(|index| scope.spawn(move || job(index))).collect();
            let joined = jobs.into_iter().map(std::thread::ScopedJoinHandle::join);
            joined.map(|result| result.unwrap_or_else(|_| Err("a panic".to_owned()))).collect()
        });
        for job in jobs {
            let job = job?;
            measured.calls += job.calls;
            measured.events += job.events;
            measured.virtual_us += job.virtual_us;
        }
        Ok(())
    })
}

/// Runs the simulation with one seed. Fails if it finds a violation or an operation does not finish.
fn run_expecting_no_findings(seed: u64, profile: Profile) -> Result<Report, String> {
    let report = run(&Plan::new(seed, profile))?;
    if report.is_good() {
        Ok(report)
    } else {
        Err(format!("seed {seed}: a violation was found, or an operation did not finish"))
    }
}
