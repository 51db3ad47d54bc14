//! Plans the calls of a random history. Each has its own seed, so that shrinking can remove one without changing
//! the others.

use super::{Action, Condition, ItemBody, ItemWrite, Key, Operation, Returns, SECOND_US, StoreKind};
use crate::rng::Rng;

/// The seeds of a history.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seed of the workload settings.
    pub workload: u64,
    /// One seed for each call or sequence of pages.
    pub calls: Vec<u64>,
}

impl Plan {
    pub fn generate(rng: &mut Rng) -> Self {
        let count = 10 + rng.below(70);
        Self { workload: rng.next_u64(), calls: (0..count).map(|_| rng.next_u64()).collect() }
    }
}

/// The workload settings of one history.
#[derive(Clone, Debug)]
pub struct Workload {
    pub store_kind: StoreKind,
    pub keys: Vec<Key>,
    /// The keys of the items that are only ever incremented. Sort keys from 90 on are reserved for them.
    pub counters: Vec<Key>,
    /// The latest time at which a call starts.
    pub last_us: i64,
    /// Times are multiples of this. Larger values make more events simultaneous.
    pub resolution_us: i64,
    pub duration_us_max: i64,
    /// Whether several writes may store the same value.
    pub has_repeated_values: bool,
    /// Whether time to live is enabled.
    pub expires: bool,
    /// Whether writes may go unanswered or be delivered twice.
    pub faults: bool,
    pub recreates_table: bool,
}

impl Workload {
    pub fn generate(seed: u64, store_kind: StoreKind) -> Self {
        let mut rng = Rng::new(seed);
        let count = 2 + rng.below(6);
        let keys =
            (0..count).map(|index| Key { table: u8::from(index % 3 == 2), pk: (index / 3 % 2) as u8, sk: index as u8 });
        let last_us = match store_kind.is_dynamodb() {
            true => 400 * SECOND_US,
            false => *rng.choose(&[100, 20_000, 30 * SECOND_US]),
        };
        Self {
            store_kind,
            keys: keys.collect(),
            counters: vec![Key { table: 0, pk: 0, sk: 90 }, Key { table: 1, pk: 1, sk: 91 }],
            last_us,
            resolution_us: *rng.choose(&[1, last_us / 400 + 1, last_us / 40]),
            duration_us_max: *rng.choose(&[0, last_us / 1_000 + 1, last_us / 40, last_us / 8]),
            has_repeated_values: rng.one_in(3),
            expires: rng.one_in(3),
            faults: !rng.one_in(3),
            recreates_table: rng.one_in(3),
        }
    }

    /// Generates the start and end of a call.
    pub fn interval(&self, rng: &mut Rng) -> (i64, i64) {
        let last_tick = self.last_us / self.resolution_us;
        let from_us = rng.between(1, last_tick) * self.resolution_us;
        let duration_ticks = rng.between(0, self.duration_us_max / self.resolution_us);
        (from_us, from_us + duration_ticks * self.resolution_us)
    }

    pub fn key(&self, rng: &mut Rng) -> Key {
        *rng.choose(&self.keys)
    }

    fn some_keys(&self, rng: &mut Rng) -> Vec<Key> {
        let mut keys: Vec<Key> = (0..2 + rng.below(2)).map(|_| self.key(rng)).collect();
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    fn body(&self, rng: &mut Rng, unique_value: i64) -> ItemBody {
        let value = match self.has_repeated_values && rng.one_in(2) {
            true => rng.between(1, 3),
            false => unique_value,
        };
        let expires = self.expires && rng.one_in(3);
        ItemBody { ttl_s: expires.then(|| rng.between(0, self.last_us / SECOND_US + 1)), ..ItemBody::with_value(value) }
    }

    fn condition(&self, rng: &mut Rng) -> Option<Condition> {
        match rng.below(8) {
            0 => Some(Condition::Absent),
            1 => Some(Condition::Present),
            2 => Some(Condition::HasV(rng.between(1, 3))),
            _ => None,
        }
    }

    /// Generates the write of one item. Only if `conditional` may it have a condition or be an increment.
    fn item_write(&self, rng: &mut Rng, unique_value: i64, conditional: bool) -> ItemWrite {
        if conditional && rng.one_in(5) {
            return ItemWrite {
                key: *rng.choose(&self.counters),
                action: Action::Add(rng.between(1, 3)),
                condition: None,
            };
        }
        let action = match rng.below(8) {
            0 | 1 => Action::Delete,
            2 if conditional && self.has_repeated_values => Action::Add(rng.between(-1, 2)),
            _ => Action::Put(self.body(rng, unique_value)),
        };
        let condition = if conditional { self.condition(rng) } else { None };
        ItemWrite { key: self.key(rng), action, condition }
    }

    /// Generates the item writes of one call, with distinct keys.
    fn item_writes(&self, rng: &mut Rng, unique_value: i64, conditional: bool) -> Vec<ItemWrite> {
        let mut item_writes: Vec<ItemWrite> = Vec::new();
        for index in 0..2 + rng.below(2) {
            let item_write = self.item_write(rng, unique_value + index as i64, conditional);
            if item_writes.iter().all(|existing| existing.key != item_write.key) {
                item_writes.push(item_write);
            }
        }
        item_writes
    }

    /// Generates an operation. The values `unique_value..unique_value + 10` are reserved for this call.
    pub fn operation(&self, rng: &mut Rng, unique_value: i64) -> Operation {
        let strong = !rng.one_in(3);
        match rng.below(30) {
            0..=8 => {
                let item_write = self.item_write(rng, unique_value, true);
                let returns = match (rng.below(4), item_write.action) {
                    (0, Action::Add(_)) => Returns::AllNew,
                    (0 | 1, _) => Returns::AllOld,
                    _ => Returns::Nothing,
                };
                Operation::Write { item_write, returns, item_on_failure: rng.one_in(2) }
            }
            9 | 10 => Operation::Batch { item_writes: self.item_writes(rng, unique_value, false) },
            11..=13 => {
                let conditional = rng.one_in(2);
                let mut item_writes = self.item_writes(rng, unique_value, conditional);
                if conditional && rng.one_in(3) {
                    let key = self.key(rng);
                    if let Some(condition) = self.condition(rng)
                        && item_writes.iter().all(|item_write| item_write.key != key)
                    {
                        item_writes.push(ItemWrite { key, action: Action::Check, condition: Some(condition) });
                    }
                }
                let token = rng.one_in(3).then_some(unique_value as u64);
                Operation::Transact { item_writes, token, item_on_failure: rng.one_in(2) }
            }
            14..=18 => {
                let key = if rng.one_in(4) { *rng.choose(&self.counters) } else { self.key(rng) };
                Operation::Get { key, strong, projected: rng.one_in(5) }
            }
            19 => Operation::BatchGet { keys: self.some_keys(rng), strong },
            20 | 21 => Operation::TransactGet { keys: self.some_keys(rng) },
            22 | 23 => {
                let table = u8::from(rng.one_in(3));
                let pk = rng.one_in(2).then(|| rng.below(2) as u8);
                Operation::Page { table, pk, strong, limit: 1 + rng.below(6), start: None }
            }
            24 => Operation::IndexQuery { v: rng.between(1, 3) },
            _ => Operation::RequestArtefact { kind: self.artefact_kind(rng), table: u8::from(rng.one_in(4)) },
        }
    }

    /// Generates a kind of backup, restore or export that the store supports.
    fn artefact_kind(&self, rng: &mut Rng) -> &'static str {
        let kinds: &[&'static str] = match self.store_kind {
            StoreKind::Dynamodb | StoreKind::DynamodbObserved | StoreKind::DynamodbSkewed => {
                &["on-demand-backup", "export", "export-at", "point-in-time-restore"]
            }
            StoreKind::LogPosition | StoreKind::SqlStatement => &["snapshot"],
            StoreKind::Snapshot | StoreKind::LogPrefix => &["snapshot", "snapshot", "export-at", "in-place-restore"],
        };
        kinds[rng.below(kinds.len())]
    }
}
