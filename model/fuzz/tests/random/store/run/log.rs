//! Queries on the commit log.

use super::Simulation;
use crate::store::{ItemState, Items, Key, Scenario};

impl Simulation {
    /// The number of commits whose log timestamp is before `at_us`, plus a random number of those exactly at it.
    pub fn log_length_at(&mut self, at_us: i64) -> usize {
        let length_min = self.commit_times.partition_point(|(_, log_us)| *log_us < at_us);
        let length_max = self.commit_times.partition_point(|(_, log_us)| *log_us <= at_us);
        self.rng.between(length_min as i64, length_max as i64) as usize
    }

    /// Like `log_length_at`, but by the time at which commits became visible.
    pub fn visible_length_at(&mut self, at_us: i64) -> usize {
        let length_min = self.commit_times.partition_point(|(visible_us, _)| *visible_us < at_us);
        let length_max = self.commit_times.partition_point(|(visible_us, _)| *visible_us <= at_us);
        self.rng.between(length_min as i64, length_max as i64) as usize
    }

    /// The state of an item after a prefix of the log.
    pub fn state_at(&self, lifetime_index: usize, key: Key, log_length: usize) -> ItemState {
        let commits = self.log.iter().rev();
        let mut commits =
            commits.filter(|it| it.lifetime_index == lifetime_index && it.key == key && it.commit_index < log_length);
        match commits.next() {
            Some(commit) => commit.after,
            None => self.lifetimes[lifetime_index].initial.get(&key).copied(),
        }
    }

    /// All keys of a table that the workload uses.
    pub fn keys_of(&self, table: u8) -> Vec<Key> {
        let keys = self.workload.keys.iter().chain(&self.workload.counters);
        let mut keys: Vec<Key> = keys.copied().filter(|key| key.table == table).collect();
        keys.sort_unstable();
        keys
    }

    /// The items of a table lifetime after a prefix of the log.
    pub fn items_at(&self, lifetime_index: usize, log_length: usize) -> Items {
        let keys = self.keys_of(self.lifetimes[lifetime_index].table).into_iter();
        keys.filter_map(|key| Some((key, self.state_at(lifetime_index, key, log_length)?))).collect()
    }

    pub fn into_scenario(self) -> Scenario {
        let mut calls_made = self.calls;
        let omitted_calls = self.omitted_calls;
        let mut index = 0;
        calls_made.retain(|_| {
            index += 1;
            !omitted_calls.contains(&(index - 1))
        });
        let ends = calls_made.iter().map(|call| call.to_us);
        let end_us = ends.max().unwrap_or(0).max(self.workload.last_us) + 1;
        let mut estimates = Vec::new();
        let mut rng = self.rng.clone();
        let mut at_us = 0;
        while self.clocks.estimate_period_us > 0 && at_us < end_us + self.clocks.estimate_period_us {
            let offset_us = self.clocks.target_time_us(at_us) - at_us;
            let mut random_error_us = || rng.between(0, self.clocks.uncertainty_us);
            estimates.push((at_us, offset_us - random_error_us(), offset_us + random_error_us()));
            at_us += self.clocks.estimate_period_us;
        }
        let initial = self.lifetimes.iter().take(2).map(|lifetime| lifetime.initial.clone());
        Scenario {
            store_kind: self.store_kind,
            clocks: self.clocks,
            calls: calls_made,
            artefacts: self.artefacts,
            initial: initial.collect(),
            end_us: end_us + 2 * self.clocks.estimate_period_us,
            estimates,
            has_ambiguous_source_table: self.has_ambiguous_source_table,
            writers: std::cell::OnceCell::new(),
        }
    }
}
