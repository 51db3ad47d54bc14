//! A log of a test's item writes, and of when each was sent. The model that predicts the other fields gets no item
//! writes, so this log bounds the [`count`] of a backup's items, and the [`times`] of an incremental export's records.
//!
//! Only plain puts and deletes are understood. Any other write widens the bounds.

mod count;
mod times;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use lookback_case_format::program::{self, Overlap, Program};
use lookback_client::body::{ItemWrite, WriteKind, item_writes, table_name};
use lookback_client::{Access, Request};
use serde_json::Value;

/// By how much the times of an export may differ from the service's clock (CONSISTENCY-010).
const BAND_S: f64 = 60.0;

struct KeyWrite {
    step: usize,
    /// An index into `KeyWrites::readings_s`. The write was sent between that reading of the clock and the next.
    reading: usize,
    is_accepted: bool,
    request: Request,
    /// Parsed when a record or a count is first checked.
    actions: OnceLock<Vec<KeyAction>>,
    /// Whether it is a PartiQL request. Its keys are not parsed, so it may have written any item.
    is_statement: bool,
}

/// What a request does to one key.
struct KeyAction {
    table: String,
    item_or_key: Value,
    /// For a plain put or delete: whether an item exists afterwards. `None` for an update, and within a transaction,
    /// which has no effect if it repeats an earlier one.
    leaves_item: Option<bool>,
    may_delete: bool,
}

#[derive(Default)]
pub(super) struct KeyWrites {
    /// False if the test has steps that may write without going through this log, such as a restart under load.
    pub are_complete: bool,
    /// The steps whose writes may overtake each other.
    racing_steps: BTreeSet<usize>,
    /// The model's ids of the tables that began without items.
    pub empty_tables: BTreeSet<String>,
    /// Whether the test has called UpdateTimeToLive, so that an item may be deleted without a write.
    pub has_expiry: bool,
    /// Each reading of the service's clock.
    readings_s: Vec<f64>,
    list: Vec<KeyWrite>,
}

impl KeyWrite {
    fn actions(&self) -> &[KeyAction] {
        self.actions.get_or_init(|| {
            let input = self.request.body.json();
            let writes = item_writes(self.request.operation, &input);
            writes.iter().map(KeyAction::of).collect()
        })
    }
}

impl KeyAction {
    fn of(write: &ItemWrite<'_>) -> Self {
        let has_field = |name: &str| write.fields.get(name).is_some();
        let is_plain = !write.is_in_transaction && write.kind != WriteKind::Update;
        let leaves_item = has_field("Item");
        let sets_attributes = has_field("UpdateExpression") || has_field("AttributeUpdates");
        Self {
            table: table_name(write.table).to_owned(),
            item_or_key: write.item_or_key.clone(),
            leaves_item: is_plain.then_some(leaves_item),
            may_delete: !leaves_item && !sets_attributes,
        }
    }
}

impl KeyWrites {
    pub fn of(program: &Program) -> Self {
        let races = program.groups().filter(|(_, overlap, _)| *overlap == Overlap::Together);
        let is_special = |it: &_| matches!(it, program::Action::Round(_) | program::Action::Restart(_));
        Self {
            are_complete: !program.steps.iter().any(is_special),
            racing_steps: races.flat_map(|(first, _, steps)| first..first + steps.len()).collect(),
            ..Self::default()
        }
    }

    pub fn note_time(&mut self, now_s: f64) {
        self.readings_s.push(now_s);
    }

    pub fn note(&mut self, step: usize, request: &Request, is_accepted: bool) {
        self.list.push(KeyWrite {
            step,
            reading: self.readings_s.len().saturating_sub(1),
            is_accepted,
            request: request.clone(),
            actions: OnceLock::new(),
            is_statement: request.operation.access() == Access::Statement,
        });
    }

    fn reading_s(&self, index: usize) -> f64 {
        self.readings_s.get(index).copied().unwrap_or(f64::INFINITY)
    }

    /// The earliest time at which a write may have been sent.
    fn sent_s(&self, write: &KeyWrite) -> f64 {
        self.reading_s(write.reading)
    }

    /// The latest time at which a write may have been answered.
    fn done_s(&self, write: &KeyWrite) -> f64 {
        self.reading_s(write.reading + 1)
    }

    fn sent_until(&self, end_s: f64) -> impl Iterator<Item = &KeyWrite> {
        self.list.iter().take_while(move |it| self.sent_s(it) <= end_s)
    }
}
