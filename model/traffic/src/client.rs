//! The generator of one client's requests and pauses.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::wire::{Request, WireItem};

use crate::key_values::KeyValues;
use crate::mix::Family;
use crate::op;
use crate::profile::Profile;
use crate::rng::SeededRng;
use crate::step::{Call, Pause, Step};
use crate::table::TableShape;

/// A burst of calls starts up to this long before the instant that it targets: a whole second, or the end of the
/// interval in which a backup may read its items.
const BURST_LEAD_US_MAX: u64 = 30_000;

/// The endless stream of one client: calls and pauses.
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) rng: SeededRng,
    /// A separate random stream, so that a seed gives the same calls with and without edge-case values.
    pub(crate) edge_case_rng: Option<SeededRng>,
    pub(crate) profile: Profile,
    /// The key values of each table.
    pub(crate) key_values: Arc<[KeyValues]>,
    table_names: Vec<String>,
    /// The id of this client.
    number: u32,
    /// The number of calls so far.
    calls: u64,
    /// The number of calls left in the current burst, which has no pauses.
    burst_calls_left: u64,
    last_step_was_pause: bool,
    /// The last value that this client wrote, by table index and key number.
    written: BTreeMap<(usize, u32), String>,
    /// A transaction to repeat with the same token.
    pending_repeat: Option<Request>,
}

/// The table that a request goes to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TableRef<'a> {
    /// Its index in the profile.
    pub index: usize,
    pub name: &'a str,
    /// Its key types, indexes and number of keys.
    pub shape: &'a TableShape,
    pub key_values: &'a KeyValues,
}

impl TableRef<'_> {
    /// The primary key of the item with this number.
    pub fn key(self, number: u32) -> WireItem {
        self.key_values.primary_key(self.shape, number)
    }
}

impl Client {
    pub(crate) fn new(seed: u64, profile: &Profile, table_names: &[String], number: u32) -> Self {
        Self {
            rng: SeededRng::new(seed, u64::from(number)),
            edge_case_rng: None,
            key_values: Arc::default(),
            profile: profile.clone(),
            table_names: table_names.to_vec(),
            number,
            calls: 0,
            burst_calls_left: 0,
            last_step_was_pause: false,
            written: BTreeMap::new(),
            pending_repeat: None,
        }
    }

    /// A unique value for the current write. `batch_position` distinguishes the writes of a batch or transaction.
    pub(crate) fn unique_write_value(&self, batch_position: Option<usize>) -> String {
        let (number, call) = (self.number, self.calls);
        batch_position
            .map_or_else(|| format!("c{number}-{call}"), |batch_position| format!("c{number}-{call}.{batch_position}"))
    }

    /// The last value that this client wrote to an item.
    pub(crate) fn last_written(&self, table: usize, key: u32) -> Option<&String> {
        self.written.get(&(table, key))
    }

    /// Records the value that this client wrote to an item, for later compare-and-swap conditions.
    pub(crate) fn record_written_value(&mut self, table: usize, key: u32, value: &str) {
        self.written.insert((table, key), value.to_owned());
    }

    /// Picks a random table and passes it to `work`.
    pub(crate) fn with_table<T>(&mut self, work: impl FnOnce(&mut Self, TableRef<'_>) -> T) -> Option<T> {
        let index = self.rng.below(self.table_names.len() as u64) as usize;
        // Moved out temporarily, because `work` borrows the client mutably.
        let table_names = std::mem::take(&mut self.table_names);
        let tables = std::mem::take(&mut self.profile.tables);
        let (key_values_by_table, ordinary_keys) = (self.key_values.clone(), KeyValues::default());
        let key_values = key_values_by_table.get(index).unwrap_or(&ordinary_keys);
        let result = table_names
            .get(index)
            .zip(tables.get(index))
            .map(|(name, shape)| work(self, TableRef { index, name, shape, key_values }));
        self.table_names = table_names;
        self.profile.tables = tables;
        result
    }

    /// Whether the next single-item write uses AttributeUpdates and Expected instead of expressions.
    pub(crate) fn uses_legacy_parameters(&mut self) -> bool {
        let per_mille = self.profile.values.legacy_per_mille;
        // At 0, use no random number, so that profiles without legacy parameters keep their request sequences.
        per_mille > 0 && self.rng.chance_per_mille(per_mille)
    }

    /// Picks the number of a key, following the profile's key distribution.
    pub(crate) fn random_key_number(&mut self, shape: &TableShape) -> u32 {
        self.profile.popularity.draw(&mut self.rng, shape.keys)
    }

    fn next_call(&mut self) -> Option<Step> {
        let call = |family, request| Some(Step::Call(Box::new(Call { family, request })));
        if let Some(request) = self.pending_repeat.take() {
            return call(Family::TransactWrite, request);
        }
        self.calls += 1;
        let family = self.profile.mix.draw(&mut self.rng)?;
        let request = op::request(self, family)?;
        let repeat_per_mille = self.profile.values.same_token_per_mille;
        if family == Family::TransactWrite && self.rng.chance_per_mille(repeat_per_mille) {
            self.pending_repeat = Some(request.clone());
        }
        call(family, request)
    }

    fn next_pause(&mut self) -> Pause {
        let pace = self.profile.pace;
        // An occasional long pause.
        if self.rng.chance_per_mille(pace.quiet_per_mille) {
            let us = self.rng.between(pace.quiet_us_max / 2, pace.quiet_us_max);
            return Pause::For { us };
        }
        if self.rng.chance_per_mille(pace.burst_per_mille) {
            self.burst_calls_left = self.rng.between(2, u64::from(pace.burst_calls_max));
            let before_us = self.rng.below(BURST_LEAD_US_MAX);
            // Wait until just before a whole second (`SecondEdge`), or the end of the interval in which a backup may
            // read its items (`BandEdge`).
            return if self.rng.chance_per_mille(500) {
                Pause::SecondEdge { before_us }
            } else {
                Pause::BandEdge { before_us }
            };
        }
        let us = self.rng.between(pace.pause_us.0, pace.pause_us.1);
        Pause::For { us }
    }
}

impl Iterator for Client {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        self.last_step_was_pause = !self.last_step_was_pause && self.burst_calls_left == 0;
        if self.last_step_was_pause {
            return Some(Step::Pause(self.next_pause()));
        }
        self.burst_calls_left = self.burst_calls_left.saturating_sub(1);
        self.next_call()
    }
}
