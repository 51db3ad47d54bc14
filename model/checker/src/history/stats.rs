//! Counts and latencies of a history.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{Entry, Header, History, Kinds, Return, Truncation};

/// The statistics of a history. They are deterministic, including their order.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Stats {
    pub header: Header,
    /// Where the file was truncated, if it was.
    pub truncated: Option<Truncation>,
    /// Whether the history has an `end` entry.
    pub ended: bool,
    /// How many lines there are.
    pub entries: u64,
    /// How many calls there are.
    pub calls: u64,
    /// How many distinct clients made calls.
    pub clients: u64,
    /// The time from the first entry to the last, in microseconds, excluding clock moves.
    pub duration_us: u64,
    /// The total by which the recorder advanced the target's clock, in microseconds.
    pub moved_us: u64,
    /// Completed calls per second.
    pub returns_per_s: f64,
    /// The outcomes and latencies of the calls, by operation name.
    pub operations: BTreeMap<String, OperationStats>,
    /// The number of calls per table; 0 for a declared table without calls.
    pub tables: BTreeMap<String, u64>,
    /// The number of backups, restores and exports, by kind. The artefacts of one call count once, such as the tables
    /// of one restored database.
    pub artefacts: BTreeMap<String, u64>,
    /// The total number of items in all backups, restores and exports.
    pub artefact_items: u64,
    /// The number of injected faults, by kind.
    pub faults: BTreeMap<String, u64>,
}

/// How the calls of one operation ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct OperationStats {
    /// All calls.
    pub calls: u64,
    /// Calls that succeeded.
    pub answered: u64,
    /// The number of rejected calls, by error name.
    pub refused: BTreeMap<String, u64>,
    /// Calls with an unknown outcome: time-outs, broken connections.
    pub uncertain: u64,
    /// Calls without a return entry.
    pub unanswered: u64,
    /// The latency of successful and rejected calls.
    pub latency_us: Latency,
}

/// Percentiles (nearest rank) of latencies, in microseconds; 0 where there are none. Moves of the clock do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Latency {
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    pub max: u64,
}

impl Stats {
    /// Computes the statistics of a whole history.
    pub fn of(history: &History) -> Self {
        let mut tally = Tally::default();
        tally.add(&Entry::History(history.header.clone()));
        history.entries.iter().for_each(|entry| tally.add(entry));
        tally.finish(history.truncated)
    }
}

/// Computes [`Stats`] incrementally, for histories larger than memory.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    stats: Stats,
    clients: BTreeSet<u32>,
    pending_calls: BTreeMap<u64, PendingCall>,
    /// How often each latency occurred, by operation.
    latencies: BTreeMap<String, BTreeMap<u64, u64>>,
    kinds: Kinds,
    /// The calls whose artefacts have been counted.
    counted_calls: BTreeSet<u64>,
    return_count: u64,
    first_us: Option<i64>,
    last_us: Option<i64>,
}

/// A call that has not returned yet.
#[derive(Clone, Debug)]
struct PendingCall {
    op: String,
    at_us: i64,
    /// How far the clock had been moved when the call was made.
    moved_us: u64,
}

impl Tally {
    /// Counts one entry.
    pub fn add(&mut self, entry: &Entry) {
        self.stats.entries += 1;
        match entry {
            Entry::History(header) => self.stats.header = header.clone(),
            Entry::Table(table) => {
                self.extend_time_span(table.at_us);
                self.stats.tables.entry(table.name.clone()).or_default();
            }
            Entry::Call(call) => {
                self.extend_time_span(call.at_us);
                self.clients.insert(call.client);
                self.stats.calls += 1;
                self.kinds.add(call);
                for table in call.tables() {
                    increment(&mut self.stats.tables, &table);
                }
                self.operation_stats(&call.op).calls += 1;
                let pending = PendingCall { op: call.op.clone(), at_us: call.at_us, moved_us: self.stats.moved_us };
                self.pending_calls.insert(call.id, pending);
            }
            Entry::Return(returned) => self.add_return(returned),
            Entry::Artefact(artefact) => {
                if artefact.call.is_none_or(|id| self.counted_calls.insert(id)) {
                    increment(&mut self.stats.artefacts, self.kinds.of(artefact));
                }
                self.stats.artefact_items += artefact.items.len() as u64;
            }
            Entry::Fault(fault) => {
                self.extend_time_span(fault.at_us);
                increment(&mut self.stats.faults, &fault.kind);
            }
            Entry::Clock(clock) => {
                self.extend_time_span(clock.at_us);
                self.stats.moved_us += u64::try_from(clock.moved_us).unwrap_or_default();
            }
            Entry::Estimate(estimate) => self.extend_time_span(estimate.at_us),
            Entry::End(end) => {
                self.extend_time_span(end.at_us);
                self.stats.ended = true;
            }
        }
    }

    /// Returns the statistics. `truncated` is the result of [`Reader::finish`](super::Reader::finish).
    pub fn finish(mut self, truncated: Option<Truncation>) -> Stats {
        for pending in std::mem::take(&mut self.pending_calls).into_values() {
            self.operation_stats(&pending.op).unanswered += 1;
        }
        for (op, latencies) in std::mem::take(&mut self.latencies) {
            self.operation_stats(&op).latency_us = percentiles(&latencies);
        }
        let span_us = match (self.first_us, self.last_us) {
            (Some(first), Some(last)) => last.abs_diff(first),
            _ => 0,
        };
        let mut stats = self.stats;
        stats.truncated = truncated;
        stats.clients = self.clients.len() as u64;
        stats.duration_us = span_us.saturating_sub(stats.moved_us);
        if stats.duration_us > 0 {
            stats.returns_per_s = self.return_count as f64 * 1e6 / stats.duration_us as f64;
        }
        stats
    }

    fn add_return(&mut self, returned: &Return) {
        self.extend_time_span(returned.at_us);
        let Some(pending) = self.pending_calls.remove(&returned.id) else {
            return;
        };
        self.return_count += 1;
        let operation = self.operation_stats(&pending.op);
        if returned.uncertain.is_some() {
            operation.uncertain += 1;
            return;
        }
        match &returned.error {
            Some(error) => increment(&mut operation.refused, error),
            None => operation.answered += 1,
        }
        let moved_us = self.stats.moved_us - pending.moved_us;
        let latency_us = returned.at_us.abs_diff(pending.at_us).saturating_sub(moved_us);
        let latencies = self.latencies.entry(pending.op).or_default();
        *latencies.entry(latency_us).or_default() += 1;
    }

    fn operation_stats(&mut self, op: &str) -> &mut OperationStats {
        self.stats.operations.entry(op.to_owned()).or_default()
    }

    fn extend_time_span(&mut self, at_us: i64) {
        self.first_us = Some(self.first_us.map_or(at_us, |first| first.min(at_us)));
        self.last_us = Some(self.last_us.map_or(at_us, |last| last.max(at_us)));
    }
}

fn increment(counts: &mut BTreeMap<String, u64>, name: &str) {
    match counts.get_mut(name) {
        Some(count) => *count += 1,
        None => {
            counts.insert(name.to_owned(), 1);
        }
    }
}

/// Nearest-rank percentiles of a histogram.
fn percentiles(latencies: &BTreeMap<u64, u64>) -> Latency {
    let total: u64 = latencies.values().sum();
    let percentile = |percent: u64| {
        let rank = (total * percent).div_ceil(100).max(1);
        let mut cumulative = 0;
        let bucket = latencies.iter().find(|(_, occurrences)| {
            cumulative += **occurrences;
            cumulative >= rank
        });
        bucket.map_or(0, |(latency_us, _)| *latency_us)
    };
    Latency { p50: percentile(50), p90: percentile(90), p99: percentile(99), max: percentile(100) }
}
