//! The contradiction about one item as data, for reports that word it themselves: what a read returned, and what it had
//! to return.
//!
//! Items and keys are in DynamoDB JSON, and `None` stands for no item.

use super::{key_json, source_of};
use crate::register::{Changes as _, Effect, Op, ValueId};
use crate::trace::{ItemChanges, OpSource, Trace, TracedItem, TracedOp};
use crate::verdict::Source;

/// A read, or a backup, restore or export, with an item that the other calls rule out.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct WrongRead {
    pub read: Source,
    pub table: String,
    pub key: String,
    pub got: Option<String>,
    pub anomaly: Anomaly,
    /// The item before all recorded writes.
    pub initial: Option<String>,
    /// The last write that surely came before the read.
    pub last_write: Option<LastWrite>,
    /// The other writes that may have come between that one and the read.
    pub rivals: Vec<Source>,
    /// The write that has put exactly the item that was read.
    pub origin: Option<Source>,
    /// If no write has put that item: a sentence on the attributes in which it differs from the most similar one.
    pub alteration: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct LastWrite {
    pub call: Source,
    /// How long before the read it had taken effect.
    pub age_us: i64,
    pub effect: WriteEffect,
}

#[derive(Clone, Debug, PartialEq)]
pub enum WriteEffect {
    Put(String),
    Deleted,
    /// The result depends on what the item was before.
    Updated,
}

/// Why the item that was read is wrong.
#[derive(Clone, Debug, PartialEq)]
pub enum Anomaly {
    /// No write explains it.
    Unwritten,
    /// A write that came before the read has left no trace in it.
    MissedWrite,
    /// It is the result of a write that was sent only this long after the read.
    FutureWrite { delay_us: i64 },
    /// An earlier read had already returned a newer item.
    OlderThanEarlierRead { item: Option<String> },
    /// A later read still returned an older item.
    NewerThanLaterRead { item: Option<String> },
    /// No order of the calls explains it, and no single one is to blame.
    Unordered,
}

/// The read of a [`WrongRead`], as the checker knows it.
pub(super) struct Read<'a> {
    pub source: OpSource,
    pub op: &'a Op,
    pub value: ValueId,
    /// The time up to which the age of a write is measured.
    pub at_us: i64,
}

impl WrongRead {
    pub(super) fn new(
        trace: &Trace,
        item: &TracedItem,
        read: &Read<'_>,
        anomaly: Anomaly,
        alteration: Option<String>,
    ) -> Self {
        let changes = ItemChanges::new(trace, item);
        let written_by = |write: &TracedOp| match write.op.effect {
            Effect::Writes(value) => Some(value),
            Effect::Changes(change) => changes.writes(change),
            Effect::Sees(_) => None,
        };
        let text = |value| trace.values.text(value).map(str::to_owned);
        let ops = trace.ops_of(item).iter();
        let writes = ops.filter(|it| !super::is_read(&changes, &it.op));
        // A write of the very item that was read cannot be the one that the read has missed.
        let last_write = writes
            .clone()
            .filter(|it| it.op.must && it.op.hi_us < read.op.lo_us)
            .filter(|it| anomaly != Anomaly::MissedWrite || written_by(it) != Some(read.value))
            .max_by_key(|it| it.op.hi_us);
        let since_us = last_write.map_or(i64::MIN, |it| it.op.lo_us);
        let contenders = writes.clone().filter(|it| it.op.hi_us >= since_us && it.op.lo_us <= read.op.hi_us);
        let got = text(read.value);
        let origin = writes.clone().find(|it| got.is_some() && written_by(it) == Some(read.value));
        Self {
            read: source_of(trace, read.source),
            table: trace.table_of(item).map(|it| it.name.clone()).unwrap_or_default(),
            key: key_json(trace, item),
            got,
            anomaly,
            initial: text(item.initial),
            rivals: contenders
                .filter(|it| last_write.is_none_or(|last| last.source != it.source))
                .map(|it| source_of(trace, it.source))
                .collect(),
            last_write: last_write.map(|write| LastWrite {
                call: source_of(trace, write.source),
                age_us: read.at_us.saturating_sub(write.op.hi_us),
                effect: match written_by(write) {
                    Some(value) => text(value).map_or(WriteEffect::Deleted, WriteEffect::Put),
                    None => WriteEffect::Updated,
                },
            }),
            origin: origin.map(|write| source_of(trace, write.source)),
            alteration,
        }
    }
}
