//! Schedules the instant at which each call takes effect, between its request and its response. An unanswered write may
//! also take effect later, or never, and a duplicated request may take effect again later.

use super::{Event, Simulation};
use crate::rng::Rng;
use crate::store::{Operation, Outcome};

impl Simulation {
    /// Generates one operation from `seed`, and adds its calls (with any retry or further pages) and their events.
    pub(super) fn plan_call(&mut self, index: usize, seed: u64) {
        let mut rng = Rng::new(seed);
        let interval = self.workload.interval(&mut rng);
        let operation = self.workload.operation(&mut rng, 1_000 + 10 * index as i64);
        let client = index as u64;
        match &operation {
            Operation::Write { .. } | Operation::Batch { .. } => {
                self.plan_write(client, interval, operation, &mut rng);
            }
            Operation::Transact { token, .. } => {
                let is_retried = token.is_some() && rng.one_in(2);
                let first = self.plan_write(client, interval, operation.clone(), &mut rng);
                if is_retried {
                    let from_us = rng.between(interval.0, self.workload.last_us.max(interval.0));
                    let to_us = from_us + interval.1 - interval.0;
                    // A client retries only if the first attempt went unanswered.
                    self.calls[first].outcome = Outcome::Unanswered;
                    self.plan_write(client + 1_000, (from_us, to_us), operation, &mut rng);
                }
            }
            Operation::Page { .. } => {
                let mut pages = Vec::new();
                let mut interval = interval;
                for _ in 0..3 {
                    pages.push(self.add_call(client, interval, operation.clone(), Outcome::Done));
                    let gap = rng.between(0, 3) * self.workload.resolution_us;
                    interval = (interval.1 + gap, interval.1 + gap + interval.1 - interval.0);
                }
                self.paginations.push(pages);
            }
            Operation::RequestArtefact { kind: "in-place-restore", .. } => {
                let already_restored = self
                    .calls
                    .iter()
                    .any(|call| matches!(call.operation, Operation::RequestArtefact { kind: "in-place-restore", .. }));
                if !already_restored && !self.workload.recreates_table {
                    let operation = Operation::RequestArtefact { kind: "in-place-restore", table: 0 };
                    let call = self.add_call(client, interval, operation, Outcome::Done);
                    let at_us = rng.between(interval.0, interval.1);
                    self.schedule(at_us, Event::RestoreInPlace { call, percent_of_lifetime: rng.between(0, 100) });
                }
            }
            _ => {
                self.add_call(client, interval, operation, Outcome::Done);
            }
        }
    }

    /// Adds a write, and schedules the instants at which it takes effect, one per item for a batch. Returns the index
    /// of the call.
    fn plan_write(&mut self, client: u64, interval: (i64, i64), operation: Operation, rng: &mut Rng) -> usize {
        let batch_indices = match &operation {
            Operation::Batch { item_writes } => (0..item_writes.len()).map(Some).collect(),
            _ => vec![None],
        };
        let unanswered = self.workload.faults && rng.one_in(6);
        let call =
            self.add_call(client, interval, operation, if unanswered { Outcome::Unanswered } else { Outcome::Done });
        self.calls[call].has_return_entry = !unanswered || rng.one_in(2);
        self.calls[call].duplicated = self.workload.faults && rng.one_in(12);
        let latest_effect_us = self.workload.last_us.max(interval.1);
        for batch_index in &batch_indices {
            let takes_effect = !unanswered || !rng.one_in(3);
            let last_us = if unanswered { latest_effect_us } else { interval.1 };
            let at_us = rng.between(interval.0, last_us);
            if takes_effect {
                self.schedule(at_us, Event::Write { call, batch_index: *batch_index, is_duplicate: false });
            }
            if self.calls[call].duplicated && !rng.one_in(3) {
                let at_us = rng.between(interval.0, latest_effect_us);
                self.schedule(at_us, Event::Write { call, batch_index: *batch_index, is_duplicate: true });
            }
        }
        call
    }

    /// Schedules the deletion and recreation of table 0, if the workload asks for it.
    pub(super) fn plan_table_recreation(&mut self) {
        if !self.workload.recreates_table {
            return;
        }
        let mut rng = self.rng.clone();
        let tenth_of_run_us = self.workload.last_us / 10;
        // The start and end of DeleteTable, then those of CreateTable.
        let mut times: Vec<i64> = (0..4).map(|_| rng.between(4 * tenth_of_run_us, 7 * tenth_of_run_us)).collect();
        times.sort_unstable();
        // The creation starts only after the deletion was acknowledged.
        times[2] = times[2].max(times[1] + 1);
        times[3] = times[3].max(times[2]);
        self.add_call(6_001, (times[0], times[1]), Operation::DeleteTable, Outcome::Done);
        let creation = self.add_call(6_001, (times[2], times[3]), Operation::CreateTable, Outcome::Done);
        self.schedule(rng.between(times[0], times[1]), Event::DeleteTable);
        let created_us = rng.between(times[2], times[3]);
        self.schedule(created_us, Event::CreateTable { call: creation });
    }
}
