//! Chooses the table of the next operation, and draws the creation and the deletion of tables.
//!
//! The other modules of `draw` call it.
//!
//! - The table in *focus* gets most operations, so that they interact.
//! - A *pool* is the set of keys that get most writes in the tables of one key schema.
//! - A *copy* is a table that was made by a restore or an import.

use lookback_cases::case::step::OtherCaller;

use super::{Choice, Draw, Drawn};
use crate::attribute::{Attribute, numbered_key};
use crate::contents::Entry;
use crate::operation::Operation::{self, Configure, DeleteTable};
use crate::operation::{Name, Setting};
use crate::random::Random;
use crate::{Feature, Item};

impl Draw {
    /// The table for the next operations: usually the one in focus. It is created if there is none, and every new table first gets
    /// its items.
    pub fn table(&mut self) -> Option<Name> {
        if self.state().table_names().is_empty() {
            self.create_table();
        }
        while let Some(table) = self.state().tables.get(self.prepared_table_count) {
            let name = table.name;
            self.prepared_table_count += 1;
            self.prepare_table(name);
        }
        let any = self.any_table();
        if !self.focus.is_some_and(|name| self.state().has_table(name)) {
            self.focus = any;
        }
        if self.chance(80) { self.focus } else { any }
    }

    /// Any table that exists, whether or not it is in focus.
    pub fn any_table(&mut self) -> Option<Name> {
        let names = self.state().table_names();
        self.rng.choose(&names)
    }

    /// The keys of a table, if it exists.
    pub fn schema_of(&self, table: Name) -> Option<Vec<Attribute>> {
        Some(self.state().table(table)?.definition().keys.clone())
    }

    /// Fills a newly created, restored or imported table, so that it has data to lose. Items are written before and after point-in-time
    /// recovery is enabled.
    fn prepare_table(&mut self, name: Name) -> Drawn {
        let mut early_keys = self.keys_to_fill(name)?;
        self.define_first_expiries();
        let count = early_keys.len();
        let late_keys = early_keys.split_off(self.rng.one_of(&[0, count / 3, count]));
        self.fill(name, &early_keys);
        if self.chance(85) {
            self.keep_distance_from_window();
            self.enable_recovery(name);
        }
        self.fill(name, &late_keys);
        if self.chance(45) {
            self.focus = Some(name);
        }
        Some(())
    }

    /// The keys to write in a new table. An empty table usually gets its whole pool. Otherwise, only the items whose expected value is
    /// uncertain are overwritten, so that it is known again.
    fn keys_to_fill(&mut self, name: Name) -> Option<Vec<Item>> {
        let schema = self.schema_of(name)?;
        let entries = self.state().table(name)?.history.present().entries;
        if !entries.is_empty() || !self.chance(90) {
            let uncertain = entries.iter().filter(|entry| !entry.is_certain());
            return Some(uncertain.map(Entry::owned_key).collect());
        }
        let mut keys = self.world.keys(&schema).to_vec();
        if !self.world.has_small_data {
            let further_count = self.rng.one_of(&[0, 0, 0, 30]);
            keys.extend((0..further_count).map(|it| numbered_key(&schema, 100 + it, 7)));
        }
        Some(keys)
    }

    /// A free name for a new table. If all are taken, a table other than the `spared` one may be deleted to make room.
    pub fn free_name(&mut self, spared: Option<Name>) -> Option<Name> {
        let mut names = self.world.names.clone();
        if let Some(free) = names.iter().find(|name| !self.state().has_table(name)) {
            return Some(free);
        }
        names.retain(|&name| Some(name) != spared);
        let name = self.perhaps_one_of(45, &names)?;
        self.before_history_ends(name);
        self.remove_table(name)?;
        Some(name)
    }

    pub fn create_table(&mut self) -> Drawn {
        self.create_table_with(self.world.index_percent)
    }

    /// Creates a table that has each possible index with this chance.
    fn create_table_with(&mut self, index_percent: u32) -> Drawn {
        let name = self.free_name(None)?;
        let schema = self.any_schema();
        let definition = self.definition(&schema, index_percent);
        let creation = self.creation(name, definition);
        self.apply(creation)
    }

    /// Creates a table that has each possible index with this chance, gives it its items, and moves the focus to it.
    pub fn create_table_in_focus(&mut self, index_percent: u32) -> Option<Name> {
        self.create_table_with(index_percent)?;
        self.table()?;
        self.focus = Some(self.state().tables.last()?.name);
        self.focus
    }

    /// Deletes a table, even a protected one.
    pub fn remove_table(&mut self, table: Name) -> Drawn {
        self.unprotect(table);
        self.apply(DeleteTable(table))
    }

    fn unprotect(&mut self, name: Name) {
        if let Some(table) = self.state().table(name)
            && table.is_protected()
        {
            self.apply(Configure(name, Setting::ToggleProtection));
        }
    }

    /// Deletes a table, preferably this one, and makes a successor that is likely to take its name.
    pub fn replace_table(&mut self, preferred: Name) -> Drawn {
        let table = self.rng.pick(preferred, &self.state().table_names());
        self.before_history_ends(table);
        if self.world.has_table_races {
            // A racing write may wrongly land in the next table of the same name. Create that table empty instead of restoring it, so that
            // the extra item is not attributed to a restore.
            let definition = self.state().table(table)?.definition().clone();
            self.unprotect(table);
            self.perhaps_amid_writes(100, table, DeleteTable(table))?;
            return self.apply(Operation::create_table(table, definition));
        }
        self.apply(DeleteTable(table))?;
        let successors: [Choice; 3] = [
            |draw, _| draw.create_table(),
            Self::restore,
            |draw, _| draw.imports(),
        ];
        let successor = self.rng.one_of(&successors);
        successor(self, table)
    }

    /// Call before an operation ends a table's recovery window. For the table in focus, it usually checks restores and exports once more,
    /// because a defect in its history cannot be detected afterwards.
    pub fn before_history_ends(&mut self, table: Name) {
        if self.focus == Some(table) && self.chance(70) {
            self.check_past(table, 1);
            self.single_writes(table);
        }
    }

    /// Creates and deletes a table of the same name in another region or account.
    pub fn namesake(&mut self, table: Name) -> Drawn {
        let places = vec![
            (Feature::OtherRegions, OtherCaller::OtherRegion),
            (Feature::OtherAccounts, OtherCaller::OtherAccount),
        ];
        let mut places = self.rng.shuffled(places).into_iter();
        let (_, place) = places.find(|&(feature, _)| self.has(feature))?;
        self.apply(Operation::Namesake(table, place))
    }
}
