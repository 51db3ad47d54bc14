//! Detects whether a repair would delete an item or remove an attribute. A repair from an export with a filter or a
//! projection would do that to good data.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use lookback_command::CommandError;
use lookback_protocol::value::{AttributeValue, Item};

use super::PENDING_KEYS_MAX;
use crate::compared_inputs::ComparedInputs;
use crate::line_set::LineSet;
use crate::lookup;
use crate::spill::RecordPosition;

/// The hashes of an item's document paths. A projection can also leave out members of maps and elements of lists.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Paths(BTreeSet<u64>);

impl Paths {
    fn of(item: &Item) -> Self {
        let mut paths = Self::default();
        item.iter().for_each(|(name, it)| paths.add(0, name, it));
        paths
    }

    fn add(&mut self, parent: u64, step: impl Hash, value: &AttributeValue) {
        let mut hasher = DefaultHasher::new();
        (parent, step).hash(&mut hasher);
        let path = hasher.finish();
        self.0.insert(path);
        match value {
            AttributeValue::M(members) => {
                members.iter().for_each(|(name, it)| self.add(path, name, it));
            }
            AttributeValue::L(elements) => {
                (0_usize..).zip(elements.iter()).for_each(|(index, it)| self.add(path, index, it));
            }
            _ => {}
        }
    }

    fn lacks_any_of(&self, item: &Item) -> bool {
        !Self::of(item).0.is_subset(&self.0)
    }
}

/// Tracks whether any request of a repair deletes an item or removes an attribute.
#[derive(Default)]
pub struct Losses {
    is_found: bool,
    /// The positions of items that are replaced, each with that of its replacement.
    pending: BTreeMap<RecordPosition, RecordPosition>,
}

impl Losses {
    /// Notes that an item is deleted.
    pub fn add_deletion(&mut self) {
        self.is_found = true;
    }

    /// Notes that `expected` takes the place of `found`.
    pub fn add_change(&mut self, expected: &Item, found: &Item) {
        self.is_found = self.is_found || Paths::of(expected).lacks_any_of(found);
    }

    /// Like [`Self::add_change`], for items that have yet to be read.
    pub fn add_change_at(
        &mut self,
        inputs: &ComparedInputs,
        expected: RecordPosition,
        found: RecordPosition,
    ) -> Result<(), CommandError> {
        self.pending.insert(found, expected);
        if self.pending.len() >= PENDING_KEYS_MAX {
            self.exist(inputs)?;
        }
        Ok(())
    }

    /// Whether any request so far deletes or removes.
    pub fn exist(&mut self, inputs: &ComparedInputs) -> Result<bool, CommandError> {
        let pending = std::mem::take(&mut self.pending);
        if self.is_found {
            return Ok(true);
        }
        // Most items of a table have the same paths, which are therefore stored once.
        let (mut distinct, mut expected) = (BTreeSet::<Rc<Paths>>::new(), BTreeMap::new());
        read_items(inputs, pending.values(), |position, item| {
            let paths = Rc::new(Paths::of(item));
            let paths = distinct.get(&paths).cloned().unwrap_or(paths);
            distinct.insert(Rc::clone(&paths));
            expected.insert(position, paths);
        })?;
        read_items(inputs, pending.keys(), |position, found| {
            let paths = pending.get(&position).and_then(|it| expected.get(it));
            self.is_found |= paths.is_none_or(|it| it.lacks_any_of(found));
        })?;
        Ok(self.is_found)
    }
}

/// Visits the items at these positions, apart from those that their table no longer has.
fn read_items<'p>(
    inputs: &ComparedInputs,
    positions: impl Iterator<Item = &'p RecordPosition>,
    mut visit: impl FnMut(RecordPosition, &Item),
) -> Result<(), CommandError> {
    let mut lines = LineSet::default();
    for &position in positions {
        let Some(table) = inputs.table(position.export) else {
            lines.insert(position);
            continue;
        };
        if let Some(item) = table.item(position)? {
            visit(position, &item);
        }
    }
    lines.read(inputs, |position, record| {
        if let Some(item) = lookup::new_image(&record) {
            visit(position, item);
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use lookback_protocol::wire::item_from_wire;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_removal_is_seen_at_any_depth_and_a_new_value_is_none() {
        let item = |value: Value| item_from_wire(serde_json::from_value(json!({ "a": value })).unwrap()).unwrap();
        let (x, y) = (json!({ "S": "x" }), json!({ "N": "1" }));
        let found = item(json!({ "M": { "b": x, "c": { "L": [x, x] } } }));
        for (members, is_loss) in [
            (json!({ "b": y, "c": { "L": [y, y, y] }, "d": y }), false),
            (json!({ "c": { "L": [x, x] } }), true),
            (json!({ "b": x, "c": { "L": [x] } }), true),
        ] {
            let mut losses = Losses::default();
            losses.add_change(&item(json!({ "M": members })), &found);
            assert_eq!(losses.is_found, is_loss, "{members}");
        }
    }
}
