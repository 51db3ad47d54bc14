//! Histories of two or three items and up to seven operations within a few whole seconds.

mod execute;
mod generator;
mod notation;
mod wire;

use self::execute::{corrupt_response, execute};
use self::generator::Generator;
use crate::rng::Rng;

pub use lookback_protocol::time::SECOND_US;

/// A value of an item, or its absence.
pub type ItemState = Option<u8>;

/// A value of `EXPIRING + s`, with `s` below 50, denotes an item that expires at second `s`.
pub const EXPIRING: u8 = 100;

const ITEMS_MAX: usize = 3;
/// The latest expiry time, in seconds. Operations start at least three seconds earlier.
const LAST_S: i64 = 12;

/// The outcome of a conditional put.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutOutcome {
    Done,
    Rejected,
    Unanswered,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutCondition {
    Absent,
    /// The item has this value.
    Has(u8),
    /// It has this value, or is absent.
    AbsentOrHas(u8),
}

impl PutCondition {
    pub fn holds(self, state: ItemState) -> bool {
        match self {
            Self::Absent => state.is_none(),
            Self::Has(value) => state == Some(value),
            Self::AbsentOrHas(value) => state.is_none_or(|it| it == value),
        }
    }
}

/// Whether a backup, restore or export reads all items at one instant, and whether it is checked against the writes
/// only, so that it need not agree with ordinary reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArtefactMode {
    PerItem,
    Atomic,
    WritesOnly,
    AtomicWritesOnly,
}

impl ArtefactMode {
    pub const ALL: [Self; 4] = [Self::PerItem, Self::Atomic, Self::WritesOnly, Self::AtomicWritesOnly];

    /// The name of this mode in the test's contract.
    pub fn kind(self) -> &'static str {
        match self {
            Self::PerItem => "loose",
            Self::Atomic => "tied",
            Self::WritesOnly => "alone",
            Self::AtomicWritesOnly => "alone-tied",
        }
    }

    pub fn is_atomic(self) -> bool {
        matches!(self, Self::Atomic | Self::AtomicWritesOnly)
    }

    pub fn is_writes_only(self) -> bool {
        matches!(self, Self::WritesOnly | Self::AtomicWritesOnly)
    }
}

/// An operation with its result: `observed` is what a read returned, and `written` what a write stores.
#[derive(Clone, Debug)]
pub enum Operation {
    /// A put, or a deletion.
    Write {
        item: usize,
        written: ItemState,
        unanswered: bool,
    },
    /// Adds one; an absent item counts as zero.
    Add {
        item: usize,
        unanswered: bool,
        /// The new value, if the response returned it.
        returned: Option<u8>,
    },
    /// A put under a condition.
    ConditionalPut {
        item: usize,
        written: u8,
        put_condition: PutCondition,
        put_outcome: PutOutcome,
    },
    TransactWrite {
        writes: Vec<(usize, ItemState)>,
        /// An item that it does not write, with the state that its condition requires.
        check: Option<(usize, ItemState)>,
        unanswered: bool,
    },
    Get {
        item: usize,
        observed: ItemState,
        /// Whether the read is strongly consistent.
        strong: bool,
    },
    TransactGet {
        observed: Vec<(usize, ItemState)>,
    },
    /// A backup, restore or export of the table as of the operation's start. It holds one state for each item.
    Artefact {
        mode: ArtefactMode,
        observed: Vec<ItemState>,
    },
}

/// An operation, with the seconds between which it happened.
#[derive(Clone, Debug)]
pub struct TinyOp {
    pub from_s: i64,
    pub to_s: i64,
    /// Whether its request uses DynamoDB's legacy parameters instead of expressions.
    pub legacy: bool,
    pub operation: Operation,
}

/// A history that is small enough to check by brute force.
#[derive(Clone, Debug)]
pub struct TinyHistory {
    pub initial: Vec<ItemState>,
    pub ops: Vec<TinyOp>,
    /// Whether time to live is enabled.
    pub expires: bool,
}

impl TinyHistory {
    /// Generates a legal history, and usually corrupts one of its responses.
    pub fn generate(rng: &mut Rng) -> Self {
        let mut generator = Generator {
            items: 2 + rng.below(ITEMS_MAX - 1),
            unique_values: !rng.one_in(3),
            counters: rng.one_in(3),
            atomic_groups: !rng.one_in(3),
            contended: rng.one_in(3),
            expires: false,
            last_unique_value: 0,
        };
        generator.atomic_groups |= generator.contended;
        generator.expires = !generator.counters && rng.one_in(4);
        let initial = (0..generator.items).map(|item| rng.one_in(4).then_some(201 + item as u8));
        let initial: Vec<ItemState> = initial.collect();
        let count = 2 + rng.below(6);
        let mut ops: Vec<TinyOp> = (0..count)
            .map(|number| {
                // In a contended history the first operations overlap, and the others show their result.
                let (from_s, duration_s_min) = match (generator.contended, number) {
                    (true, 0..4) => (rng.between(0, 1), 2),
                    (true, _) => (LAST_S - 3, 0),
                    (false, _) => (rng.between(0, LAST_S - 3), 0),
                };
                let to_s = from_s + rng.between(duration_s_min, 5);
                TinyOp { from_s, to_s, legacy: rng.one_in(2), operation: generator.operation(rng, from_s) }
            })
            .collect();
        execute(&initial, &mut ops, generator.expires, rng);
        if !rng.one_in(3) {
            let corrupted = rng.below(ops.len());
            corrupt_response(&mut ops[corrupted].operation, &mut generator, rng);
        }
        Self { initial, ops, expires: generator.expires }
    }

    /// Whether any write uses legacy parameters.
    pub fn has_legacy_writes(&self) -> bool {
        let has_legacy_form =
            |op: &TinyOp| matches!(op.operation, Operation::Add { .. } | Operation::ConditionalPut { .. });
        self.ops.iter().any(|op| op.legacy && has_legacy_form(op))
    }
}
