//! A partition: the items in a range of hash values, and the part of their change log that is not archived yet.

mod expiry;
mod key;
mod planted;
mod read;
mod transaction;
mod write;

use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_protocol::item_op::ItemRules;
use lookback_protocol::key::{KeyAttribute, KeySchema, KeyType};
use lookback_protocol::value::Item;
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::table::{AttributeDefinition, KeySchemaElement};
use serde::{Deserialize, Serialize};

pub use key::{hash_of, storage_key_of};
pub use read::PartitionRead;
pub use transaction::{Action, Decision, Prepare};
pub use write::{WriteRequest, evaluate_early};

use crate::bugs::PlantedBug;
use crate::machine::Applied;
use crate::message::{GroupId, NodeId, Outcome};

/// A partition's identity, hash range, replicas and schema.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PartitionMeta {
    /// Its Raft group.
    pub group: GroupId,
    /// Its table's id. A table that is recreated under the same name gets a new one.
    pub table: u64,
    /// The first hash value.
    pub low: u32,
    /// The last hash value.
    pub high: u32,
    /// The nodes that hold it.
    pub replicas: Vec<NodeId>,
    /// The table's primary key schema.
    pub key_schema: Rc<[KeySchemaElement]>,
    /// The types of the key attributes.
    pub definitions: Rc<[AttributeDefinition]>,
    pub ttl_attribute: Option<String>,
}

/// An item or its tombstone.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Slot {
    pub item: Option<AnswerItem>,
    /// The number of the record that last changed it.
    pub version: u64,
}

/// A record of the change log: the effect of one command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Record {
    /// Its number: 1, 2, 3, ... After a split, both children continue the numbering of their parent.
    pub number: u64,
    /// Its timestamp, by the clock of the leader that proposed it.
    pub at_us: i64,
    /// The new items by storage key; `None` for a deletion.
    pub changes: Vec<(String, Option<AnswerItem>)>,
}

/// A partition's lifecycle state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PartitionStatus {
    /// It serves requests.
    Open,
    /// Its table was deleted.
    Closed,
    /// It was split: the groups of its two children, and the first hash value of the second.
    Split(GroupId, GroupId, u32),
}

/// The state of a partition.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Partition {
    /// Its identity, hash range, replicas and schema.
    pub meta: PartitionMeta,
    /// Its lifecycle state.
    pub status: PartitionStatus,
    /// The latest time of a record or of a [`PartitionCommand::Seal`].
    pub timestamp_us: i64,
    /// The number of the last record.
    pub last_record: u64,
    /// The number of the last record of the partition that it was split from; 0 if there is none.
    pub parent_last_record: u64,
    /// The items by storage key.
    pub items: BTreeMap<String, Slot>,
    /// The records that are not in the archive yet.
    pub records: Vec<Record>,
    /// The number of the last archived record.
    pub last_archived_record: u64,
    /// The last record that a snapshot in the archive holds.
    pub last_snapshot_record: u64,
    /// The id of the locking transaction, by storage key.
    pub locks: BTreeMap<String, String>,
    /// The prepared transactions by id.
    pub prepared: BTreeMap<String, transaction::Prepared>,
    /// The states of the transactions whose commit decision this partition records, by id.
    pub decisions: BTreeMap<String, Decision>,
    /// The transaction id of the latest attempt with each client request token.
    pub tokens: BTreeMap<String, String>,
}

/// A command in a partition's log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PartitionCommand {
    /// One write.
    Write(Box<WriteRequest>),
    /// Lock a transaction's items if its conditions are met.
    Prepare(Box<Prepare>),
    /// Record the decision on the transaction with this id: commit at this time, or abort (`None`). The first decision
    /// wins.
    Decide(String, Option<i64>),
    /// Apply a transaction at its commit time, or discard it (`None`), and release its locks.
    Finish(String, Option<i64>),
    /// Guarantee that all future records are later than this time.
    Seal(i64),
    /// Stop serving, because the table is being deleted.
    Close,
    /// Split into these two groups.
    Split(GroupId, GroupId),
    /// The last archived record, and the last record of a new snapshot if one was uploaded.
    Archived(u64, Option<u64>),
    /// Insert restored items.
    Load(Vec<AnswerItem>),
    /// Set the TTL attribute.
    SetTtl(Option<String>),
    /// A time in seconds, and storage keys: delete each of these items if it has expired by then.
    Expire(i64, Vec<String>),
}

impl Partition {
    /// A partition without items.
    pub fn new(meta: PartitionMeta, timestamp_us: i64) -> Self {
        Self {
            meta,
            status: PartitionStatus::Open,
            timestamp_us,
            last_record: 0,
            parent_last_record: 0,
            items: BTreeMap::new(),
            records: Vec::new(),
            last_archived_record: 0,
            last_snapshot_record: 0,
            locks: BTreeMap::new(),
            prepared: BTreeMap::new(),
            decisions: BTreeMap::new(),
            tokens: BTreeMap::new(),
        }
    }

    /// Applies a command that a leader proposed when its clock showed `at_us`.
    pub fn apply(&mut self, at_us: i64, command: &PartitionCommand, bug: Option<PlantedBug>) -> Applied {
        if let Some(outcome) = self.outcome_if_closed_or_split(command) {
            return outcome.into();
        }
        match command {
            PartitionCommand::Write(request) => self.write(at_us, request, bug).into(),
            PartitionCommand::Prepare(prepare) => self.prepare(at_us, prepare, bug).into(),
            PartitionCommand::Decide(id, commit_us) => self.decide(id, *commit_us).into(),
            PartitionCommand::Finish(id, commit_us) => self.finish(id, *commit_us, bug).into(),
            PartitionCommand::Seal(until_us) => {
                // A prepared transaction may still commit with a time before the seal.
                let lock = self.any_lock();
                if let Some(lock) = lock.filter(|_| bug != Some(PlantedBug::SealThroughALock)) {
                    return Outcome::Locked(lock).into();
                }
                self.timestamp_us = self.timestamp_us.max(*until_us);
                Outcome::Sealed(self.last_record).into()
            }
            PartitionCommand::Close => match self.any_lock() {
                Some(lock) => Outcome::Locked(lock).into(),
                None => {
                    self.status = PartitionStatus::Closed;
                    self.next_timestamp(at_us);
                    Outcome::Sealed(self.last_record).into()
                }
            },
            PartitionCommand::Split(left, right) => self.split(at_us, *left, *right, bug),
            PartitionCommand::Archived(through_record, snapshot) => {
                self.last_archived_record = self.last_archived_record.max(*through_record);
                self.last_snapshot_record = self.last_snapshot_record.max(snapshot.unwrap_or(0));
                let archived = self.last_archived_record;
                self.records.retain(|record| record.number > archived);
                Outcome::Done.into()
            }
            PartitionCommand::Load(items) => {
                let rules = self.rules();
                let changes = items.iter().filter_map(|item| {
                    let storage_key = storage_key_of(rules.as_ref()?, item)?;
                    Some((storage_key, Some(item.clone())))
                });
                let changes = changes.collect();
                let timestamp_us = self.next_timestamp(at_us);
                self.record(timestamp_us, changes);
                Outcome::Done.into()
            }
            PartitionCommand::SetTtl(attribute) => {
                self.meta.ttl_attribute.clone_from(attribute);
                Outcome::Done.into()
            }
            PartitionCommand::Expire(now_s, storage_keys) => self.expire(at_us, *now_s, storage_keys, bug).into(),
        }
    }

    /// Asserts, in constant or logarithmic time, the invariants that hold after every command.
    pub fn assert_invariants(&self) {
        debug_assert!(
            self.last_snapshot_record <= self.last_archived_record,
            "a snapshot is ahead of the archived log"
        );
        debug_assert_eq!(
            self.last_archived_record + self.records.len() as u64,
            self.last_record,
            "every record must be either archived or pending"
        );
        debug_assert!(
            self.records.last().is_none_or(|record| record.at_us <= self.timestamp_us),
            "a record is later than the partition's timestamp"
        );
        debug_assert!(
            matches!(self.status, PartitionStatus::Open) || self.locks.is_empty(),
            "a closed or split partition holds locks"
        );
        let outermost = [self.items.first_key_value(), self.items.last_key_value()];
        debug_assert!(
            outermost.iter().flatten().all(|(key, _)| self.holds(key)),
            "an item is outside the partition's hash range"
        );
    }

    /// The response of a closed or split partition; `None` if the command is to be applied.
    fn outcome_if_closed_or_split(&self, command: &PartitionCommand) -> Option<Outcome> {
        let bookkeeping = matches!(command, PartitionCommand::Archived(..) | PartitionCommand::Decide(..));
        match &self.status {
            PartitionStatus::Open => None,
            _ if bookkeeping => None,
            // A repeated split returns the time of the first.
            PartitionStatus::Split(..) if matches!(command, PartitionCommand::Split(..)) => {
                Some(Outcome::Prepared(self.timestamp_us))
            }
            // Its log is final already.
            _ if matches!(command, PartitionCommand::Seal(_) | PartitionCommand::Close) => Some(match self.status {
                PartitionStatus::Split(..) => Outcome::Moved,
                _ => Outcome::Sealed(self.last_record),
            }),
            PartitionStatus::Closed => Some(Outcome::Gone),
            PartitionStatus::Split(..) => Some(Outcome::Moved),
        }
    }

    /// The next timestamp: the proposer's time, raised to keep timestamps strictly increasing.
    fn next_timestamp(&mut self, at_us: i64) -> i64 {
        self.timestamp_us = at_us.max(self.timestamp_us.saturating_add(1));
        self.timestamp_us
    }

    fn item(&self, storage_key: &str) -> Option<AnswerItem> {
        self.items.get(storage_key)?.item.clone()
    }

    /// Applies changes and appends them to the change log.
    fn record(&mut self, at_us: i64, changes: Vec<(String, Option<AnswerItem>)>) {
        self.last_record += 1;
        for (storage_key, item) in &changes {
            let slot = Slot { item: item.clone(), version: self.last_record };
            self.items.insert(storage_key.clone(), slot);
        }
        self.records.push(Record { number: self.last_record, at_us, changes });
    }

    /// The table's validation rules for items.
    pub fn rules(&self) -> Option<ItemRules> {
        let rules = rules(&self.meta.key_schema, &self.meta.definitions);
        debug_assert!(rules.is_some(), "CreateTable accepted an invalid key");
        rules
    }

    /// Whether a storage key is in this partition's hash range.
    fn holds(&self, storage_key: &str) -> bool {
        self.meta.holds(storage_key)
    }

    fn split(&mut self, at_us: i64, left: GroupId, right: GroupId, bug: Option<PlantedBug>) -> Applied {
        if let Some(lock) = self.any_lock() {
            return Outcome::Locked(lock).into();
        }
        let middle = self.meta.low + (self.meta.high - self.meta.low) / 2 + 1;
        let timestamp_us = self.next_timestamp(at_us);
        self.status = PartitionStatus::Split(left, right, middle);
        Applied { outcome: Outcome::Prepared(timestamp_us), children: self.children(bug) }
    }

    /// The initial states of this partition's children; empty unless it was split.
    pub fn children(&self, bug: Option<PlantedBug>) -> Vec<Self> {
        let PartitionStatus::Split(left, right, middle) = self.status else {
            return Vec::new();
        };
        let boundary = format!("{middle:08x}");
        let child = |group, low, high, is_upper_half: bool| {
            let mut child = Self::new(PartitionMeta { group, low, high, ..self.meta.clone() }, self.timestamp_us);
            let items = self.items.iter();
            let items = items.filter(|(storage_key, _)| (storage_key.as_str() >= boundary.as_str()) == is_upper_half);
            child.items = items.map(|(storage_key, slot)| (storage_key.clone(), slot.clone())).collect();
            child.last_record = self.last_record;
            child.last_archived_record = self.last_record;
            child.parent_last_record = self.last_record;
            child.last_snapshot_record = self.last_record;
            child.decisions.clone_from(&self.decisions);
            child.tokens.clone_from(&self.tokens);
            planted::child(bug, is_upper_half, child)
        };
        vec![child(left, self.meta.low, middle - 1, false), child(right, middle, self.meta.high, true)]
    }
}

impl PartitionMeta {
    /// Whether a storage key is in this partition's hash range.
    pub fn holds(&self, storage_key: &str) -> bool {
        let hash = storage_key.get(..8).and_then(|it| u32::from_str_radix(it, 16).ok());
        hash.is_some_and(|hash| (self.low..=self.high).contains(&hash))
    }
}

/// The key attributes of an item.
pub fn key_attributes(key_schema: &[KeySchemaElement], item: &AnswerItem) -> AnswerItem {
    let names = key_schema.iter().map(|it| &it.attribute_name);
    let mut keys = Item::new();
    for name in names {
        if let Some(value) = item.get(name) {
            keys.insert(name.clone(), value.clone());
        }
    }
    keys.into()
}

/// The validation rules for items of a table with this key. `None` if the definition is invalid.
pub fn rules(key_schema: &[KeySchemaElement], definitions: &[AttributeDefinition]) -> Option<ItemRules> {
    let attribute = |role: &str| {
        let element = key_schema.iter().find(|it| it.key_type == role)?;
        let name = &element.attribute_name;
        let definition = definitions.iter().find(|it| it.attribute_name == *name)?;
        Some(KeyAttribute { name: name.clone(), kind: KeyType::from_name(&definition.attribute_type)? })
    };
    Some(ItemRules { key: KeySchema { hash: attribute("HASH")?, range: attribute("RANGE") }, indexes: Vec::new() })
}
