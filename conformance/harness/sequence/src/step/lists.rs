//! Reads and changes the items and records that an `items` or `export` step expects, for the shrinker and the test
//! writer.
//!
//! An `items` step reads a whole table, and an `export` step reads the files of an export. A list is *literal* if it is
//! written out in the step. An `export` step may have a variable such as `${expected}` in its place.

use serde_json::Value;

use super::{Action, Step};

/// The fields of a step that list items or records, under their names in a case file. `List` is a slice for reading
/// them, and a `Vec` for changing them.
#[derive(Default)]
pub struct ItemLists<List> {
    /// Exactly the items that have to be there.
    pub are: Option<List>,
    /// Partial items, each with only some attributes. Each has to match an item that is there.
    pub contain: Option<List>,
    /// Partial items that must match no item.
    pub lack: Option<List>,
    /// The records of an incremental export.
    pub changes: Option<List>,
}

impl<List> ItemLists<List> {
    /// The lists that are given.
    pub fn all(self) -> impl Iterator<Item = List> {
        let lists = [self.are, self.contain, self.lack, self.changes];
        lists.into_iter().flatten()
    }
}

fn literal_list(field: &Option<Value>) -> Option<&[Value]> {
    Some(field.as_ref()?.as_array()?)
}

/// Takes a literal list out of a field. A variable stays there.
fn take_list(field: &mut Option<Value>) -> Option<Vec<Value>> {
    match field.take_if(|value| value.is_array())? {
        Value::Array(list) => Some(list),
        _ => None,
    }
}

/// The reverse of [`take_list`]. Without a list the field stays as it is, so that a variable in it survives.
fn put_back(field: &mut Option<Value>, list: Option<Vec<Value>>) {
    if let Some(list) = list {
        *field = Some(Value::Array(list));
    }
}

impl Step {
    /// Its literal lists. One that is given by a variable is left out.
    pub fn lists(&self) -> ItemLists<&[Value]> {
        match &self.action {
            Action::Items(step) => ItemLists {
                are: step.are.as_deref(),
                contain: step.contain.as_deref(),
                lack: step.lack.as_deref(),
                changes: None,
            },
            Action::Export(step) => ItemLists {
                are: literal_list(&step.are),
                contain: literal_list(&step.contain),
                lack: literal_list(&step.lack),
                changes: literal_list(&step.changes),
            },
            _ => ItemLists::default(),
        }
    }

    /// Removes its literal lists, and returns them.
    pub fn take_lists(&mut self) -> ItemLists<Vec<Value>> {
        match &mut self.action {
            Action::Items(step) => {
                ItemLists { are: step.are.take(), contain: step.contain.take(), lack: step.lack.take(), changes: None }
            }
            Action::Export(step) => ItemLists {
                are: take_list(&mut step.are),
                contain: take_list(&mut step.contain),
                lack: take_list(&mut step.lack),
                changes: take_list(&mut step.changes),
            },
            _ => ItemLists::default(),
        }
    }

    /// Replaces its literal lists. Does nothing to a kind of step that has none.
    pub fn set_lists(&mut self, lists: ItemLists<Vec<Value>>) {
        // Clear the old lists, because `put_back` leaves a field alone if it gets no new one.
        self.take_lists();
        match &mut self.action {
            Action::Items(step) => {
                step.are = lists.are;
                step.contain = lists.contain;
                step.lack = lists.lack;
            }
            Action::Export(step) => {
                put_back(&mut step.are, lists.are);
                put_back(&mut step.contain, lists.contain);
                put_back(&mut step.lack, lists.lack);
                put_back(&mut step.changes, lists.changes);
            }
            _ => {}
        }
    }

    /// Removes all its lists, also those that are given by a variable.
    pub fn remove_lists(&mut self) {
        self.take_lists();
        if let Action::Export(step) = &mut self.action {
            step.are = None;
            step.contain = None;
            step.lack = None;
            step.changes = None;
        }
    }

    /// Whether it compares the records of an incremental export.
    pub fn checks_records(&self) -> bool {
        matches!(&self.action, Action::Export(step) if step.changes.is_some())
    }
}
