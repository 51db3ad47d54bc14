//! A simple store with one commit log and many clients. Each call takes effect at a random instant of its interval, and
//! each backup, restore or export is read at any instant that its contract permits, so its histories are legal by
//! construction.
//!
//! [`plan`] picks calls, [`run`] executes the writes, [`reads`] serves reads from the log, [`artefacts`] takes backups
//! and exports, and [`wire`] serialises the history.

mod artefacts;
mod plan;
mod reads;
mod run;
mod wire;

use std::cell::OnceCell;
use std::collections::BTreeMap;

use lookback_checker::Contract;
use lookback_checker::contract::Anchor;

use crate::damage::facts::Writer;
use crate::rng::Rng;
pub use plan::Plan;

pub use lookback_protocol::time::SECOND_US;

/// A contract and the matching behaviour of the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreKind {
    /// DynamoDB as documented: each item of a backup may be read at a different instant.
    Dynamodb,
    /// DynamoDB as observed, which is stricter than its documentation.
    DynamodbObserved,
    /// DynamoDB with skew between the service's clocks.
    DynamodbSkewed,
    /// Backups are consistent snapshots that agree with ordinary reads.
    Snapshot,
    /// Backups hold a prefix of the log, whose commits readers may see only later.
    LogPrefix,
    /// Backups are identified by a position in the log instead of a time.
    LogPosition,
    /// Each backup is the snapshot of one SQL statement, taken at some instant of its call.
    SqlStatement,
}

impl StoreKind {
    pub fn contract(self) -> Contract {
        match self {
            Self::Dynamodb => Contract::dynamodb(),
            Self::DynamodbObserved => Contract::dynamodb_observed(),
            Self::DynamodbSkewed => Contract { skew_us: self.skew_us(), ..Contract::dynamodb() },
            Self::Snapshot => Contract::snapshot(),
            Self::LogPrefix => Contract::log_prefix(),
            Self::LogPosition => {
                let mut contract = Contract::log_prefix();
                contract.artefacts.get_mut("snapshot").unwrap().anchor = Anchor::Position;
                contract
            }
            Self::SqlStatement => Contract::statement(),
        }
    }

    fn skew_us(self) -> i64 {
        match self {
            Self::DynamodbSkewed => 700_000,
            _ => 0,
        }
    }

    pub fn is_dynamodb(self) -> bool {
        matches!(self, Self::Dynamodb | Self::DynamodbObserved | Self::DynamodbSkewed)
    }
}

/// The primary key of an item, with the index of its table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub table: u8,
    pub pk: u8,
    pub sk: u8,
}

/// An item without its key. A put gives the attributes `v` and `w` the same number, so a mix of two versions is
/// detectable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ItemBody {
    pub v: Option<i64>,
    pub w: Option<i64>,
    /// A counter.
    pub n: Option<i64>,
    /// When the item expires, in seconds on the clock of the service under test.
    pub ttl_s: Option<i64>,
}

impl ItemBody {
    pub fn with_value(value: i64) -> Self {
        Self { v: Some(value), w: Some(value), ..Self::default() }
    }
}

/// An item, or `None` for its absence.
pub type ItemState = Option<ItemBody>;
pub type Items = BTreeMap<Key, ItemBody>;

/// What a write does to an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Put(ItemBody),
    Delete,
    /// Adds this amount to the counter `n`.
    Add(i64),
    /// Only checks the condition, within a transaction.
    Check,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Absent,
    Present,
    /// The attribute `v` has this value.
    HasV(i64),
}

impl Condition {
    pub fn holds(self, state: ItemState) -> bool {
        match self {
            Self::Absent => state.is_none(),
            Self::Present => state.is_some(),
            Self::HasV(v) => state.is_some_and(|body| body.v == Some(v)),
        }
    }
}

/// What a writing call does to one item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ItemWrite {
    pub key: Key,
    pub action: Action,
    pub condition: Option<Condition>,
}

/// The `ReturnValues` of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Returns {
    Nothing,
    AllOld,
    AllNew,
}

/// The request of a call.
#[derive(Clone, Debug, PartialEq)]
pub enum Operation {
    Write {
        item_write: ItemWrite,
        returns: Returns,
        /// Whether a failed condition returns the item (`ReturnValuesOnConditionCheckFailure`).
        item_on_failure: bool,
    },
    Batch {
        item_writes: Vec<ItemWrite>,
    },
    Transact {
        item_writes: Vec<ItemWrite>,
        /// The `ClientRequestToken`, which makes retries idempotent.
        token: Option<u64>,
        /// Whether a failed condition returns the item (`ReturnValuesOnConditionCheckFailure`).
        item_on_failure: bool,
    },
    Get {
        key: Key,
        strong: bool,
        /// Whether the read asks only for the attribute `v`.
        projected: bool,
    },
    BatchGet {
        keys: Vec<Key>,
        strong: bool,
    },
    TransactGet {
        keys: Vec<Key>,
    },
    /// One page of a Query of partition `pk`, or of a Scan.
    Page {
        table: u8,
        pk: Option<u8>,
        strong: bool,
        limit: usize,
        /// The `ExclusiveStartKey`.
        start: Option<Key>,
    },
    /// A query of a secondary index for the items whose attribute `v` has this value.
    IndexQuery {
        v: i64,
    },
    DeleteTable,
    CreateTable,
    EnableTtl,
    /// Requests a backup, restore or export of this kind.
    RequestArtefact {
        kind: &'static str,
        table: u8,
    },
}

/// How a call ended.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    Done,
    /// A condition failed. Holds the previous state of each item, and whether its condition held.
    Cancelled(Vec<(ItemState, bool)>),
    /// The call failed with this error code.
    Rejected(&'static str),
    Unanswered,
}

/// A call with its outcome.
#[derive(Clone, Debug)]
pub struct RecordedCall {
    pub id: u64,
    pub client: u64,
    pub from_us: i64,
    pub to_us: i64,
    /// Whether the history has a return entry for it.
    pub has_return_entry: bool,
    pub operation: Operation,
    pub outcome: Outcome,
    /// The states before and after a successful write.
    pub before_and_after: Option<(ItemState, ItemState)>,
    /// The result of a read: all requested keys, or the items of a page.
    pub observed: Vec<(Key, ItemState)>,
    /// The `LastEvaluatedKey` of a page.
    pub last_evaluated_key: Option<Key>,
    /// The position of its commit in the log, if the store reports one.
    pub position: Option<u64>,
    /// Whether the request was delivered twice.
    pub duplicated: bool,
}

impl RecordedCall {
    /// Whether the client received a successful response.
    pub fn succeeded(&self) -> bool {
        self.outcome == Outcome::Done
    }
}

/// What an index of the restored table held.
#[derive(Clone, Debug)]
pub struct Index {
    pub global: bool,
    /// Whether the index has caught up with its table.
    pub settled: bool,
    /// Whether the index projects all attributes.
    pub projects_all: bool,
    pub entries: Items,
}

/// The content and metadata of a backup, restore or export.
#[derive(Clone, Debug)]
pub struct Artefact {
    pub id: u64,
    pub kind: &'static str,
    pub table: u8,
    /// The id of the call that requested it.
    pub call: Option<u64>,
    /// The point in time that it represents, on the clock of the service under test.
    pub anchor_us: Option<i64>,
    /// The position in the store's commit log that it represents.
    pub position: Option<u64>,
    /// An id shared by the backups of tables that were backed up together.
    pub group: Option<u64>,
    pub items: Items,
    pub indexes: Vec<Index>,
    /// An interval on the recorder's clock (see [`Clocks`]) that contains all its reads, including clock uncertainty.
    pub read_interval_us: (i64, i64),
}

/// The offset and drift of the clock of the service under test (the target), relative to the clock of the client that
/// records the history (the recorder).
#[derive(Clone, Copy, Debug, Default)]
pub struct Clocks {
    pub offset_us: i64,
    pub drift_ppm: i64,
    /// How far an estimate of the offset may be off, in either direction.
    pub uncertainty_us: i64,
    /// The time between estimates of the offset; 0 if there are none.
    pub estimate_period_us: i64,
}

impl Clocks {
    /// Converts a time on the recorder's clock to the clock of the service under test (the target).
    pub fn target_time_us(&self, at_us: i64) -> i64 {
        at_us + self.offset_us + at_us * self.drift_ppm / 1_000_000
    }

    /// The first instant on the recorder's clock at which the target's clock has reached `target_us`.
    pub fn recorder_time_us(&self, target_us: i64) -> i64 {
        let mut at_us = target_us - self.offset_us;
        for _ in 0..4 {
            at_us += target_us - self.target_time_us(at_us);
        }
        while self.target_time_us(at_us) < target_us {
            at_us += 1;
        }
        at_us
    }
}

/// A generated history with its ground truth.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub store_kind: StoreKind,
    pub clocks: Clocks,
    pub calls: Vec<RecordedCall>,
    /// The backups, restores and exports that were taken.
    pub artefacts: Vec<Artefact>,
    /// The initial items of each table.
    pub initial: Vec<Items>,
    /// The clock estimates: the time, and the lower and upper bound of the offset.
    pub estimates: Vec<(i64, i64, i64)>,
    pub end_us: i64,
    /// Whether a backup, restore or export was requested while its table was being replaced, so that it may belong to
    /// either table.
    pub has_ambiguous_source_table: bool,
    /// A cache of the possible writes of each item.
    pub writers: OnceCell<BTreeMap<Key, Vec<Writer>>>,
}

impl Scenario {
    /// Generates the calls from the seeds in `plan`, and simulates them on this kind of store.
    pub fn from_plan(plan: &Plan, store_kind: StoreKind) -> Self {
        let mut run = run::Simulation::new(plan, store_kind);
        run.execute();
        reads::answer(&mut run);
        artefacts::take_all_requested(&mut run);
        run.into_scenario()
    }

    /// Generates a random scenario from a seed.
    pub fn generate(seed: u64, store_kind: StoreKind) -> Self {
        let mut rng = Rng::new(seed);
        Self::from_plan(&Plan::generate(&mut rng), store_kind)
    }
}
