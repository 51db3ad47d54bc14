//! Appends item writes, and records their effect in the expected history of each table. A write runs alone,
//! concurrently with another request, or in a race with other writes to the same item. Called from `Machine::apply`.

use std::collections::BTreeSet;
use std::rc::Rc;

use lookback_case_format::program::{Action, Call, Group, Overlap};
use serde_json::json;

use super::retries::Token;
use crate::attribute::{Scalar, with_attributes};
use crate::canonical::{KeyId, key_id};
use crate::operation::{Name, Writers};
use crate::state::tokens::SentKind;
use crate::step::{body, full_name, get_item, variable, variable_name};
use crate::write::{AttributeEdit, ItemAction, ItemWrite, RACED, Route, WriteCondition};
use crate::{Item, Known, Machine};

/// How long the runner repeats a batch that leaves writes unprocessed.
const BATCH_S_MAX: i64 = 60;

/// A template that the runner expands to 5,000 dots. It makes the first write of a race large.
const RACE_PADDING: &str = "${repeat:.:5000}";

/// Whether a valid write has to take effect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WriteEffect {
    Certain,
    /// Its table is being deleted. It may be rejected, and the SYSTEM backup may lack it even if it is not.
    Possible,
}

impl Machine {
    pub(super) fn request_of(&self, write: &ItemWrite, token: Option<&str>) -> Call {
        let request =
            if write.by_arn { write.request(&|name| self.arn(name), token) } else { write.request(&full_name, token) };
        request.known("the request of a write")
    }

    pub fn write(&mut self, write: &ItemWrite) {
        if write.route == Route::TRANSACTION_WITH_TOKEN {
            let token = self.new_token();
            self.write_with_token(write, token);
        } else if write.route == Route::StatementBatch && write.fails_its_condition() {
            self.send_batch_with_refusal(write);
        } else {
            let write = &self.with_condition_on_key(write);
            self.send_write(write, self.request_of(write, None), WriteEffect::Certain);
        }
    }

    /// Only the last statement is refused, which the response says beside the others.
    fn send_batch_with_refusal(&mut self, write: &ItemWrite) {
        let mut effective = write.clone();
        effective.changes.pop();
        effective.condition = None;
        let any_error = json!({ "Error": { "$any": true } });
        let mut responses = vec![json!({ "$not": any_error }); effective.changes.len()];
        responses.push(any_error);
        let expected = body(json!({ "Responses": responses }));
        let request = self.request_of(write, None).expect(expected);
        self.send_write(&effective, request, WriteEffect::Certain);
    }

    /// Puts every other condition on the key, where that is certain to have the same outcome, also if the request is
    /// sent twice.
    fn with_condition_on_key(&self, write: &ItemWrite) -> ItemWrite {
        let on_key = || {
            let change = write.changes.last().filter(|_| !write.route.is_partiql())?;
            let table = self.state.table(change.table)?;
            let key = table.definition().key(change.action.item())?;
            let versions = table.history.latest(&key);
            let has_item = versions.iter().all(Option::is_some);
            let is_certain = has_item || versions.iter().all(Option::is_none);
            let holds = !write.fails_its_condition();
            let keeps_item = has_item && !matches!(change.action, ItemAction::Delete(_));
            let is_turn = self.program.steps.len().is_multiple_of(2);
            let is_usable = is_certain && key.contains_key("pk") && (keeps_item || !holds);
            let wants_item = has_item == holds;
            (is_turn && is_usable).then_some(WriteCondition::OnKey { wants_item, holds })
        };
        ItemWrite { condition: write.condition.map(|it| on_key().unwrap_or(it)), ..write.clone() }
    }

    pub fn write_with_token(&mut self, write: &ItemWrite, token: Token) {
        let request = self.request_of(write, Some(&token.text));
        self.remember_request(token, &request, SentKind::Transaction(write.clone()));
        self.send_write(write, request, WriteEffect::Certain);
    }

    /// Sends the request of a write, and records its items in the histories of their tables.
    fn send_write(&mut self, write: &ItemWrite, mut request: Call, effect: WriteEffect) {
        if write.fails_its_condition() {
            self.send_rejected(request, "live table", "ITEM-014");
            return;
        }
        let results = self.state.predict_write(write).known("the result of a write");
        // An observed call accepts any response.
        request.observe = effect == WriteEffect::Possible;
        self.label_next_steps("live table", "ITEM-024");
        // This compares with the histories, so it comes before the results are recorded.
        let is_certain_change = results.iter().any(|it| self.state.is_certain_change(it));
        self.origin.changes_nothing = !is_certain_change;
        self.send(request);

        let now_s = self.state.now.s_min;
        for mut written in results {
            let history = &mut self.state.existing_mut(written.table).history;
            if effect == WriteEffect::Possible {
                let if_not_applied = history.latest(&written.key);
                written.candidates.extend_from_slice(if_not_applied);
            }
            history.record(&written.key, now_s, written.candidates);
        }
        let is_batch = write.route == Route::Batch;
        self.state.may_take(if is_batch { BATCH_S_MAX } else { 0 });
    }

    /// Sends a write whose last change is invalid, and asserts that it is rejected.
    pub fn invalid_write(&mut self, write: &ItemWrite) {
        let clause = match write.changes.last().known("a change").action {
            ItemAction::Put(_) => "ITEM-004",
            _ => "ITEM-015",
        };
        let request = write.request(&full_name, None).known("a request");
        self.send_rejected(request, "live table", clause);
    }

    /// Sends a request, and lets the `writers`, if any, write while it waits for its response.
    pub fn send_with_writers(&mut self, request: Call, writers: Option<&Writers>) {
        self.send(request);
        if let Some(writers) = writers {
            self.add_concurrent_writes(writers, None);
        }
    }

    /// Appends the writes of other clients, to run concurrently with the last step. `deleted_table` is set if that step
    /// deletes a table. A write is skipped if it is invalid or shares a key with an earlier one, so the order in which
    /// they take effect does not matter.
    pub fn add_concurrent_writes(&mut self, writers: &Writers, deleted_table: Option<Name>) {
        // Each write sets its own label. That of the request is put back at the end, for the steps that follow.
        let origin_of_request = self.origin.clone();
        let position_of_request = self.program.steps.len() - 1;
        let mut used_keys = BTreeSet::new();
        for write in &writers.writes {
            let has_own_valid_keys = self.claim_keys(write, &mut used_keys);
            if !has_own_valid_keys || !write.has_request() {
                continue;
            }
            if !deleted_table.is_some_and(|table| write.changes_table(table)) {
                self.write(write);
            } else if write.route == Route::Single {
                // A table that is being deleted gets only single writes, which may or may not take effect.
                self.send_write(write, self.request_of(write, None), WriteEffect::Possible);
            }
        }
        let overlap = if writers.at_once { Overlap::Together } else { Overlap::Meanwhile };
        self.overlap_from(position_of_request, overlap);
        self.origin = origin_of_request;
    }

    /// Adds the keys of a write to the used ones. Returns false at the first change that is invalid, or whose key was
    /// used already. The keys that were added stay used, even if the write is then skipped.
    fn claim_keys(&self, write: &ItemWrite, used_keys: &mut BTreeSet<(Name, KeyId)>) -> bool {
        for change in &write.changes {
            let Some(written) = self.state.predict_change(write.route, change.table, &change.action) else {
                return false;
            };
            let is_new_key = used_keys.insert((change.table, key_id(&written.key)));
            if !is_new_key {
                return false;
            }
        }
        true
    }

    /// Lets the step at `first` and all later ones overlap. The runner sends such calls only once, so none can have a
    /// fault.
    fn overlap_from(&mut self, first: usize, overlap: Overlap) {
        let has_later_step = first + 1 < self.program.steps.len();
        if !has_later_step {
            return;
        }
        for step in self.program.steps.iter_mut().skip(first) {
            if let Action::Call(call) = step {
                call.group = Some(Group { overlap, first });
                call.fault = None;
            }
        }
    }

    /// Lets several clients write different versions of one item concurrently. A read then saves the winning version,
    /// which every later recovery must return.
    pub fn race(&mut self, name: Name, item: &Item, client_count: usize) {
        let key = self.state.key_of_race(name, item).known("the key of a race");

        let number = self.next_number();
        let first = self.program.steps.len();
        for client in 0..client_count {
            // A service takes longer over a larger item, so a later request may overtake the first one halfway.
            let padding = if client == 0 { RACE_PADDING } else { "" };
            let version = format!("client {client} of race {number}{padding}");
            // Adding the race's number varies the kind of write that a race begins with.
            let turn = client + number;
            self.write(&racing_write(name, item, &key, &version, turn));
        }
        self.overlap_from(first, Overlap::Together);

        // This has to match each `version` above: a client number of one digit, and the dots of `RACE_PADDING` or none.
        let any_version = json!({ "$regex": format!("^client . of race {number}[.]*$") });
        let read = get_item(&full_name(name), &key)
            .expect(body(json!({ "Item": { RACED: { "S": any_version } } })))
            .bind(variable_name("race", number), &format!("/Item/{RACED}/S"));
        self.send(read);

        let winner = with_version(item, &variable("race", number));
        let now_s = self.state.now.s_min;
        let history = &mut self.state.existing_mut(name).history;
        history.record(&key, now_s, vec![Some(Rc::new(winner))]);
    }
}

/// One client's write in a race. Successive `turn`s rotate through UpdateItem, BatchWriteItem and, twice as often,
/// PutItem.
fn racing_write(table: Name, item: &Item, key: &Item, version: &str, turn: usize) -> ItemWrite {
    let put = ItemAction::Put(with_version(item, version));
    match turn % 4 {
        0 => {
            let edit = AttributeEdit::Set(Scalar::S.value(version));
            ItemWrite::single(table, ItemAction::update(key.clone(), [(RACED, edit)]))
        }
        1 => ItemWrite::new(Route::Batch, table, [put]),
        _ => ItemWrite::single(table, put),
    }
}

/// The item with a text that tells which client of a race has written it.
fn with_version(item: &Item, version: &str) -> Item {
    with_attributes(item, [(RACED, Scalar::S.value(version))])
}
