//! Writes, alone and in races.

use std::collections::BTreeSet;
use std::rc::Rc;

use lookback_cases::program::{self, Call, Group, Overlap};
use serde_json::json;

use crate::history::key_id;
use crate::operation::Name;
use crate::state::tokens::Kind;
use crate::step::{body, call, full_name, variable};
use crate::write::{Action, Edit, Route, Write};
use crate::{Item, Known, Machine};

impl Machine {
    pub(super) fn request_of(&self, write: &Write, token: &str) -> Call {
        let table = |name| match write.by_arn {
            true => self.arn(name),
            false => full_name(name),
        };
        write.step(table, token).known("the request of a write")
    }

    /// A write that `is_late` goes to a table that is being deleted. It may be rejected, and the SYSTEM backup may lack it either way.
    pub(super) fn write(&mut self, write: &Write, is_late: bool) {
        let results = self.state.results_of(write).known("the result of a write");
        let token = (write.route == Route::Transaction { has_token: true }).then(|| self.token());
        let mut step = self.request_of(write, token.as_deref().unwrap_or(""));
        step.observe = is_late;
        if let Some(token) = token {
            self.remember(token, &step, Kind::Transaction(write.clone()));
        }
        if write.condition == Some(false) {
            return self.reject(step, "live table", "ITEM-014");
        }
        self.about("live table", "ITEM-024");
        self.send(step);
        let now_s = self.state.now.s_min;
        for (name, key, mut candidates) in results {
            let history = &mut self.state.existing_mut(name).history;
            candidates.extend(history.latest(&key).iter().filter(|_| is_late).cloned());
            history.record(&key, now_s, candidates);
        }
        // A batch is repeated for up to a minute.
        self.state
            .pass(0, if write.route == Route::Batch { 60 } else { 0 });
    }

    pub(super) fn invalid_write(&mut self, write: &Write) {
        let clause = match write.changes.last() {
            Some((_, Action::Put(_))) => "ITEM-004",
            _ => "ITEM-015",
        };
        let step = write.step(full_name, "").known("the request of a write");
        self.reject(step, "live table", clause);
    }

    /// Lets all steps since the one at `first` overlap with it. The runner sends them ahead of their turn, and only once.
    fn overlap_from(&mut self, overlap: Overlap, first: usize) {
        let steps = self
            .program
            .steps
            .get_mut(first..)
            .filter(|it| it.len() > 1);
        for step in steps.into_iter().flatten() {
            if let program::Action::Call(call) = step {
                (call.group, call.fault) = (Some(Group { overlap, first }), None);
            }
        }
    }

    /// Adds those writes of the other clients that can overlap with the last step. No two have a key in common, so their order does
    /// not matter.
    pub(super) fn write_beside(&mut self, deleted: Option<Name>) {
        let Some(writers) = self.beside.take() else {
            return;
        };
        let (origin, first) = (self.origin.clone(), self.program.steps.len() - 1);
        let mut keys = BTreeSet::new();
        for write in &writers.writes {
            let is_disjoint = write.changes.iter().all(|(name, action)| {
                let result = self.state.result_of(write.route, name, action);
                result.is_some_and(|(key, _)| keys.insert((*name, key_id(&key))))
            });
            let is_late = write.changes.iter().any(|it| Some(it.0) == deleted);
            if is_disjoint && write.has_request() && (!is_late || write.route == Route::Single) {
                self.write(write, is_late);
            }
        }
        match writers.at_once {
            true => self.overlap_from(Overlap::Together, first),
            false => self.overlap_from(Overlap::Meanwhile, first),
        }
        self.origin = origin;
    }

    /// The versions differ in their attribute `v`. A read says which has won, and that has to come back on every path.
    pub(super) fn race(&mut self, name: Name, item: &Item, clients: usize) {
        let with_version = |version: &str| {
            let mut item = item.clone();
            item.insert("v".to_owned(), json!({ "S": version }));
            item
        };
        let key = self
            .state
            .key_of_race(name, item)
            .known("the key of a race");
        let (number, first) = (self.next_number(), self.program.steps.len());
        for client in 0..clients {
            // A service takes longer over a larger item, so a later request may overtake it halfway.
            let padding = if client == 0 { "${repeat:.:5000}" } else { "" };
            let version = format!("client {client} of race {number}{padding}");
            let put = Action::Put(with_version(&version));
            let edits = [("v", Edit::Set(json!({ "S": version })))];
            let write = match (client + number) % 4 {
                0 => Write::single(name, Action::Update(key.clone(), edits.into())),
                1 => Write::new(Route::Batch, name, [put]),
                _ => Write::single(name, put),
            };
            self.write(&write, false);
        }
        self.overlap_from(Overlap::Together, first);
        let read = call(
            "GetItem",
            json!({ "TableName": full_name(name), "Key": key, "ConsistentRead": true }),
        );
        let any_version = json!({ "Item": { "v": { "S": { "$regex": format!("^client . of race {number}[.]*$") } } } });
        self.send(
            read.expect(body(any_version))
                .bind(format!("race{number}"), "/Item/v/S"),
        );
        let (winner, now_s) = (
            with_version(&variable("race", number)),
            self.state.now.s_min,
        );
        self.state
            .existing_mut(name)
            .history
            .record(&key, now_s, vec![Some(Rc::new(winner))]);
    }
}
