//! The tables that the state machine expects the service to have, and lookups by name.
//!
//! Deleted tables stay in the state, because their backups and exports still refer to their history of writes.

use std::collections::BTreeSet;

use lookback_findings::json::Json;
use serde_json::{Value, json};

use super::MachineState;
use super::window::Window;
use crate::Known;
use crate::attribute::Attribute;
use crate::contents::TableContents;
use crate::definition::Definition;
use crate::history::{ReadInterval, TableHistory};
use crate::operation::Name;

#[derive(Clone)]
pub struct TableFacts {
    pub name: Name,
    pub shape: Shape,
    /// When its indexes or its capacity last changed.
    pub reshaped_s: Option<i64>,
    pub history: TableHistory,
    /// `None` while its point-in-time recovery is off.
    pub window: Option<Window>,
    /// The attribute of its time to live, while that is on.
    pub expiry_attribute: Option<&'static str>,
    pub time_to_live_changed_s: Option<i64>,
    /// The latest value that a request has given each of its settings, under the name of the request's field.
    pub requested: Value,
    /// When a setting last changed, unless it has been read back since.
    pub unverified_change_s: Option<i64>,
    /// The number of changes so far that DynamoDB allows only a few times, such as a change of the table class.
    pub limited_change_count: usize,
    /// Whether it began with items, from a restore or an import.
    pub is_copy: bool,
    pub deleted_s: Option<i64>,
}

/// The keys, indexes and capacity of a table, which a restored copy inherits.
#[derive(Clone)]
pub struct Shape {
    pub definition: Definition,
    /// Whether `definition` is the whole truth. If not, a correct service may have given the table further indexes, or
    /// another capacity.
    pub is_complete: bool,
    /// The attributes on which it may have an index. A write must give them no value of another type.
    pub indexed: BTreeSet<Attribute>,
}

/// Identifies the contents of a backup, a restore or an export: a table, and the interval in which its items were read.
/// The items are looked up only at the comparison, because a later write may still fall into the interval.
#[derive(Clone, Copy)]
pub struct Snapshot {
    /// The table's position in the state.
    pub table: usize,
    pub interval: ReadInterval,
}

impl TableFacts {
    pub fn definition(&self) -> &Definition {
        &self.shape.definition
    }

    pub fn is_protected(&self) -> bool {
        self.requested.at("DeletionProtectionEnabled") == true
    }

    /// Whether it comes from CreateTable, and so has inherited no setting.
    pub fn comes_from_create_table(&self) -> bool {
        // Only a CreateTable records a key schema among the requested settings.
        self.requested.has("KeySchema")
    }
}

impl Shape {
    pub fn of(definition: &Definition) -> Self {
        Self { definition: definition.clone(), is_complete: true, indexed: definition.attributes() }
    }

    /// The shape of a copy of which only the keys are known.
    pub fn keys_only(&self) -> Self {
        Self { definition: Definition::of(&self.definition.keys), is_complete: false, indexed: self.indexed.clone() }
    }
}

impl MachineState {
    /// The names of the tables that exist, in alphabetical order.
    pub fn table_names(&self) -> Vec<Name> {
        self.positions.keys().copied().collect()
    }

    /// The table that has this name now.
    pub fn table(&self, name: Name) -> Option<&TableFacts> {
        self.tables.get(*self.positions.get(name)?)
    }

    pub fn has_table(&self, name: Name) -> bool {
        self.positions.contains_key(name)
    }

    /// Like [`Self::table`], for a table that is known to exist.
    #[track_caller]
    pub fn existing(&self, name: Name) -> &TableFacts {
        self.table(name).known("a table")
    }

    #[track_caller]
    pub fn existing_mut(&mut self, name: Name) -> &mut TableFacts {
        let position = self.position(name);
        self.tables.get_mut(position).known("a table")
    }

    /// The position of a table that is known to exist.
    #[track_caller]
    pub fn position(&self, name: Name) -> usize {
        *self.positions.get(name).known("a table")
    }

    /// The tables that have or had this name.
    pub fn tables_named(&self, name: Name) -> impl Iterator<Item = &TableFacts> {
        self.tables.iter().filter(move |table| table.name == name)
    }

    /// The table of a snapshot, which may have been deleted since.
    pub fn table_of(&self, snapshot: Snapshot) -> &TableFacts {
        let table = self.tables.get(snapshot.table);
        table.known("the table of a snapshot")
    }

    /// A snapshot of an existing table, at any time that is less than `tolerance_s` from `at_s`.
    pub fn snapshot(&self, name: Name, at_s: i64, tolerance_s: i64) -> Snapshot {
        Snapshot { table: self.position(name), interval: ReadInterval::around(at_s, tolerance_s) }
    }

    pub fn contents(&self, snapshot: Snapshot) -> TableContents {
        self.table_of(snapshot).history.during(snapshot.interval)
    }

    /// Adds a table that begins with these contents.
    pub fn add_table(&mut self, name: Name, shape: Shape, contents: TableContents) {
        let is_copy = !contents.entries.is_empty();
        let mut history = TableHistory::default();
        for entry in contents.entries {
            history.record(&entry.key, self.now.s_min, entry.candidates);
        }
        self.positions.insert(name, self.tables.len());
        self.tables.push(TableFacts {
            name,
            shape,
            reshaped_s: None,
            history,
            window: None,
            expiry_attribute: None,
            time_to_live_changed_s: None,
            requested: json!({}),
            unverified_change_s: None,
            limited_change_count: 0,
            is_copy,
            deleted_s: None,
        });
    }

    pub fn remove_table(&mut self, name: Name, deleted_s: i64) {
        self.existing_mut(name).deleted_s = Some(deleted_s);
        self.positions.remove(name);
        self.forbid_repeating_transactions_on(name);
        self.forbid_repeating_exports_of(name);
    }
}
