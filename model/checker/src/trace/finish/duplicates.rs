//! Separates the duplicate items that are certainly wrong from those that a concurrent change may explain.

use std::collections::BTreeMap;

use super::{Resolver, is_read};
use crate::trace::TracedArtefact;
use crate::trace::builder::{Builder, to_id};
use crate::trace::duplicates::{DuplicateItem, DuplicateSource};

impl Resolver {
    /// The duplicates that are violations, by item index. The others make the verdict unknown.
    pub(super) fn confirm_duplicates(
        &mut self,
        builder: &mut Builder,
        artefacts: &[TracedArtefact],
    ) -> BTreeMap<u32, DuplicateSource> {
        let mut confirmed = BTreeMap::new();
        let mut duplicates = std::mem::take(&mut builder.duplicate_items);
        // An ordinary read that repeats an item is reported in place of a copy that does.
        duplicates.sort_by_key(|it| !it.found_in.is_read());
        for duplicate in duplicates {
            match self.confirmed_duplicate_item(builder, artefacts, &duplicate) {
                Some(item) => {
                    confirmed.entry(item).or_insert(duplicate.found_in);
                }
                None => {
                    self.skip_unchecked("one key was returned twice, but its item or table may have changed meanwhile")
                }
            }
        }
        confirmed
    }

    /// The index of the item that was returned twice; `None` if a change of the item or its table may explain that.
    fn confirmed_duplicate_item(
        &self,
        builder: &Builder,
        artefacts: &[TracedArtefact],
        duplicate: &DuplicateItem,
    ) -> Option<u32> {
        let table = match &duplicate.found_in {
            DuplicateSource::Artefact(index) => artefacts.get(*index)?.table?,
            DuplicateSource::Page(call) | DuplicateSource::Pages { last: call, .. } => {
                self.unique_table(duplicate.name_id, call.interval_us.0, call.interval_us.1)?
            }
        };
        // If the name was reused with another key schema, the keys may have been extracted with the wrong one.
        let schema = |table: &u32| Some(&self.tables.get(*table as usize)?.rules.as_ref()?.key);
        let table_schema = schema(&table)?;
        let mut schemas = self.tables_by_name.get(duplicate.name_id as usize)?.iter().filter_map(schema);
        if schemas.any(|other| other != table_schema) {
            return None;
        }
        let item = to_id(self.items.get_index_of(&(table, duplicate.key))?);
        let DuplicateSource::Pages { last, from_us } = &duplicate.found_in else {
            return Some(item);
        };
        // Scan promises no order (ITEM-021), so a write may move an item past the cursor.
        let mut ops = self.ops.iter().filter(|it| it.item == item).map(|it| it.traced.op);
        let may_have_moved = !builder.unknown_writes.is_empty()
            || ops.any(|op| !is_read(builder, op.effect) && op.lo_us <= last.interval_us.1 && op.hi_us >= *from_us);
        (!may_have_moved).then_some(item)
    }
}
