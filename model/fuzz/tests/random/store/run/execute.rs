//! Executes the events in time order.

use super::{Commit, CreationTimes, Event, Simulation};
use crate::store::{Action, Artefact, ItemBody, ItemState, ItemWrite, Items, Key, Operation, Outcome, StoreKind};

impl Simulation {
    pub fn execute(&mut self) {
        while let Some(((at_us, ..), event)) = self.queue.pop_first() {
            match event {
                Event::Write { call, batch_index, is_duplicate } => self.write(at_us, call, batch_index, is_duplicate),
                Event::Expire { lifetime_index, key, version, from_us } => {
                    let is_unchanged = self.live_items.get(&key).is_some_and(|(_, it)| *it == version);
                    if is_unchanged && self.current_lifetimes[usize::from(key.table)] == Some(lifetime_index) {
                        self.commit(at_us, from_us, &[(key, None)]);
                    }
                }
                Event::DeleteTable => self.end_lifetime(0, at_us),
                Event::CreateTable { call } => {
                    let call = &self.calls[call];
                    let creation =
                        CreationTimes { requested_us: call.from_us, effective_us: at_us, acknowledged_us: call.to_us };
                    self.begin_lifetime(0, creation, Items::new(), false);
                }
                Event::RestoreInPlace { call, percent_of_lifetime } => {
                    self.restore_in_place(at_us, call, percent_of_lifetime)
                }
            }
        }
    }

    fn end_lifetime(&mut self, table: u8, at_us: i64) {
        if let Some(lifetime_index) = self.current_lifetimes[usize::from(table)].take() {
            self.lifetimes[lifetime_index].deleted_us = Some(at_us);
        }
        self.live_items.retain(|key, _| key.table != table);
    }

    /// Restores the table in place to an earlier instant of its lifetime.
    fn restore_in_place(&mut self, at_us: i64, call: usize, percent_of_lifetime: i64) {
        let Some(lifetime_index) = self.current_lifetimes[0] else {
            return;
        };
        let from_us = self.lifetimes[lifetime_index].creation.effective_us;
        let restore_time_us = from_us + (at_us - from_us) / 100 * percent_of_lifetime;
        let log_length = self.log_length_at(restore_time_us).min(self.commit_times.len());
        let items = self.items_at(lifetime_index, log_length);
        let recorded = &self.calls[call];
        let creation =
            CreationTimes { requested_us: recorded.from_us, effective_us: at_us, acknowledged_us: recorded.to_us };
        let expires = self.lifetimes[lifetime_index].expires;
        let id = recorded.id;
        // The restored content.
        self.artefacts.push(Artefact {
            id: 1_000,
            kind: "in-place-restore",
            table: 0,
            call: Some(id),
            anchor_us: Some(self.clocks.target_time_us(restore_time_us)),
            position: None,
            group: None,
            items: items.clone(),
            indexes: Vec::new(),
            read_interval_us: (restore_time_us, restore_time_us),
        });
        self.end_lifetime(0, at_us);
        self.begin_lifetime(0, creation, items, expires);
    }

    /// Commits the changes atomically. They become visible at `at_us`; their log time may be as early as `from_us`.
    fn commit(&mut self, at_us: i64, from_us: i64, changes: &[(Key, ItemState)]) {
        let commit_index = self.commit_times.len();
        // Log timestamps never decrease, but may precede the time at which the commit becomes visible.
        let previous_log_us = self.commit_times.last().map_or(i64::MIN, |(_, log_us)| *log_us);
        let log_us = match self.store_kind {
            StoreKind::LogPrefix => self.rng.between(previous_log_us.max(from_us).min(at_us), at_us),
            _ => at_us,
        };
        self.commit_times.push((at_us, log_us));
        for (key, after) in changes {
            let Some(lifetime_index) = self.current_lifetimes[usize::from(key.table)] else {
                continue;
            };
            self.log.push(Commit { commit_index, lifetime_index, key: *key, after: *after });
            self.set_item(lifetime_index, *key, *after, at_us);
        }
    }

    fn write(&mut self, at_us: i64, call: usize, batch_index: Option<usize>, is_duplicate: bool) {
        let operation = self.calls[call].operation.clone();
        let from_us = self.calls[call].from_us;
        let (item_writes, token) = match (&operation, batch_index) {
            (Operation::Batch { item_writes }, Some(index)) => (vec![item_writes[index]], None),
            (Operation::Transact { item_writes, token, .. }, _) => (item_writes.clone(), *token),
            (Operation::Write { item_write, .. }, _) => (vec![*item_write], None),
            _ => unreachable!("only writes have write events"),
        };
        let has_response = !is_duplicate && self.calls[call].outcome != Outcome::Unanswered;
        let tables_exist =
            item_writes.iter().all(|item_write| self.current_lifetimes[usize::from(item_write.key.table)].is_some());
        if matches!(operation, Operation::Batch { .. }) && has_response {
            let existed = self.batch_tables_existed.entry(call).or_default();
            existed.push(tables_exist);
            let (any_existed, all_existed) = (existed.contains(&true), !existed.contains(&false));
            if !all_existed {
                // A partly applied batch has an unknown outcome.
                self.calls[call].outcome = match any_existed {
                    true => Outcome::Unanswered,
                    false => Outcome::Rejected("ResourceNotFoundException"),
                };
            }
        } else if !tables_exist {
            if has_response {
                self.calls[call].outcome = Outcome::Rejected("ResourceNotFoundException");
            }
            return;
        }
        if !tables_exist || token.is_some_and(|token| self.committed_tokens.contains(&token)) {
            return;
        }
        let current_state = |item_write: &ItemWrite| self.live_items.get(&item_write.key).map(|(body, _)| *body);
        let condition_results: Vec<(ItemState, bool)> = item_writes
            .iter()
            .map(|item_write| {
                let state = current_state(item_write);
                (state, item_write.condition.is_none_or(|condition| condition.holds(state)))
            })
            .collect();
        if condition_results.iter().any(|(_, holds)| !holds) {
            if has_response {
                self.calls[call].outcome = Outcome::Cancelled(condition_results);
            }
            return;
        }
        let changes: Vec<(Key, ItemState)> = item_writes
            .iter()
            .zip(&condition_results)
            .filter(|(item_write, _)| item_write.action != Action::Check)
            .map(|(item_write, (state, _))| (item_write.key, apply_action(item_write.action, *state)))
            .collect();
        if has_response {
            self.calls[call].before_and_after =
                Some((condition_results[0].0, changes.first().and_then(|(_, after)| *after)));
            let is_atomic = !matches!(operation, Operation::Batch { .. });
            let position = self.commit_times.len() as u64 + 1;
            self.calls[call].position = (is_atomic && self.store_kind == StoreKind::LogPosition).then_some(position);
        }
        if let Some(token) = token {
            self.committed_tokens.insert(token);
        }
        self.commit(at_us, from_us, &changes);
    }
}

fn apply_action(action: Action, state: ItemState) -> ItemState {
    match action {
        Action::Put(body) => Some(body),
        Action::Delete => None,
        Action::Check => state,
        Action::Add(by) => {
            let body = state.unwrap_or_default();
            Some(ItemBody { n: Some(body.n.unwrap_or(0) + by), ..body })
        }
    }
}
