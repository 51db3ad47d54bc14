//! Counts of the missing, extra and changed items of a backup, restore or export. A *permitted instant* is one at which
//! the service's guarantees allow it to have read an item.
//!
//! If a short search cannot tell whether an item is extra, it counts as changed. An item whose ordinary reads already
//! contradict its writes is not counted.

use std::fmt;

use serde::Serialize;

use crate::register::{ABSENT, Changes, Effect, Op, Order, Solver, ValueId};
use crate::trace::{ItemChanges, Trace, TracedItem};

/// How many items of one backup, restore or export contradict the writes.
///
/// An item is not counted if its ordinary reads and writes already contradict each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Differences {
    /// Absent items that existed at every permitted instant.
    pub missing: u64,
    /// Present items that existed at no permitted instant.
    pub extra: u64,
    /// Other present items whose attributes are wrong, too old or too new.
    pub changed: u64,
}

impl fmt::Display for Differences {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} missing, {} extra, {} changed", self.missing, self.extra, self.changed)
    }
}

impl Differences {
    /// Counts one wrong item. `ops` holds its writes, followed by the read that contradicts them.
    pub(crate) fn count(&mut self, trace: &Trace, item: &TracedItem, mut ops: Vec<Op>) {
        let Some(read) = ops.last_mut() else { return };
        if read.effect == Effect::Sees(ABSENT) {
            self.missing += 1;
            return;
        }
        read.effect = Effect::Changes(EXISTS);
        let changes = ItemChanges::new(trace, item);
        let may_expire = changes.may_expire();
        let mut solver = Solver::new(STEPS_PER_OPERATION * ops.len() as u64);
        match solver.order(item.initial, &ops, &mut WithExists(changes), may_expire) {
            Order::Impossible => self.extra += 1,
            Order::Possible | Order::Unknown => self.changed += 1,
        }
    }
}

/// Bounds the search that tells extra items from changed ones. The verdict does not depend on it.
const STEPS_PER_OPERATION: u64 = 200;
/// The id of a synthetic read that accepts any value of an existing item.
const EXISTS: u32 = u32::MAX;

/// An item's operations, extended by [`EXISTS`].
struct WithExists<'a>(ItemChanges<'a>);

impl Changes for WithExists<'_> {
    fn apply(&mut self, change: u32, value: ValueId) -> Option<ValueId> {
        match change {
            EXISTS => (value != ABSENT).then_some(value),
            _ => self.0.apply(change, value),
        }
    }

    fn is_read(&self, change: u32) -> bool {
        change == EXISTS || self.0.is_read(change)
    }

    fn writes(&self, change: u32) -> Option<ValueId> {
        (change != EXISTS).then(|| self.0.writes(change))?
    }

    fn expires_us(&mut self, value: ValueId) -> Option<i64> {
        self.0.expires_us(value)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::{Contract, Options, history, judge};

    /// The difference counts of a backup with these items. Keys 0 to 6 were put and key 6 was deleted long before the
    /// backup. Key 7 was put within its last minute, so it may be absent.
    fn backup_differences(items: &[(u32, &str)]) -> Option<String> {
        let item = |key: u32, value: &str| json!({ "pk": { "S": key.to_string() }, "v": { "S": value } });
        let mut lines = vec![
            json!({ "history": { "version": 1 } }),
            json!({ "table": { "name": "t", "at_us": 0, "key_schema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
                "attribute_definitions": [{ "AttributeName": "pk", "AttributeType": "S" }] } }),
        ];
        let mut call = |at_us: u32, op: &str, member: &str, value: Value| {
            lines.push(
                json!({ "call": { "id": at_us, "at_us": at_us, "op": op, "in": { "TableName": "t", member: value } } }),
            );
            lines.push(json!({ "return": { "id": at_us, "at_us": at_us + 1, "out": {} } }));
        };
        (0..7).for_each(|key| call(10 + key * 10, "PutItem", "Item", item(key, "a")));
        call(100, "DeleteItem", "Key", json!({ "pk": { "S": "6" } }));
        call(98_000_000, "PutItem", "Item", item(7, "a"));
        let items: Vec<Value> = items.iter().map(|(key, value)| item(*key, value)).collect();
        lines.push(json!({ "artefact": { "id": 4, "kind": "on-demand-backup", "table": "t", "anchor_us": 99_000_000, "items": items } }));
        lines.push(json!({ "end": { "at_us": 99_000_001 } }));
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        let verdict = judge(&history::read(text.as_bytes()).unwrap(), &Contract::dynamodb(), &Options::default());
        verdict.differences.get(&4).map(ToString::to_string)
    }

    #[test]
    fn every_wrong_item_is_counted_by_kind() {
        let backup_items = [(0, "a"), (1, "altered"), (7, "altered"), (6, "a"), (8, "a"), (9, "a")];
        assert_eq!(backup_differences(&backup_items).unwrap(), "4 missing, 3 extra, 2 changed");
        assert_eq!(backup_differences(&[0, 1, 2, 3, 4, 5].map(|key| (key, "a"))), None);
    }
}
