//! Chooses the table of the next operation, and generates the creation and the deletion of tables. Most other modules
//! of `generator` call it.
//!
//! One table is in *focus*: it gets most operations, so that they interact.

use lookback_case_format::case::step::OtherCaller;
use lookback_machine::attribute::{Attribute, numbered_key};
use lookback_machine::contents::KeyEntry;
use lookback_machine::operation::Operation::{self, Configure, DeleteTable};
use lookback_machine::operation::{Name, Setting};
use lookback_machine::random::Random;
use lookback_machine::{Feature, Item};

use super::{AddOperations, Generator};

/// Some new tables get further items beside those with the usual keys. These are the number of the first such key, and
/// how many of them share a partition.
const FIRST_FURTHER_KEY: u64 = 100;
const FURTHER_KEYS_PER_PARTITION: u64 = 7;
const ALWAYS_PERCENT: u32 = 100;

impl Generator {
    /// The table for the next operations: usually the one in focus. As side effects, it creates a table if there is
    /// none, and gives every new table its first items.
    pub fn next_table(&mut self) -> Option<Name> {
        if self.state().table_names().is_empty() {
            self.create_table();
        }
        self.prepare_new_tables();
        let any = self.any_table();
        let focus_exists = self.focus.is_some_and(|name| self.state().has_table(name));
        if !focus_exists {
            self.focus = any;
        }
        if self.rng.chance(80) { self.focus } else { any }
    }

    fn prepare_new_tables(&mut self) {
        // The state lists all tables in the order of their creation, including deleted ones, so the new ones are at the
        // end.
        while let Some(table) = self.state().tables.get(self.prepared_table_count) {
            let name = table.name;
            self.prepared_table_count += 1;
            self.prepare_table(name);
        }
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

    /// Every key that a table has had, with the items that it may hold now. Empty if the table does not exist.
    pub fn entries_of(&self, name: Name) -> Vec<KeyEntry> {
        match self.state().table(name) {
            Some(table) => table.history.present().entries,
            None => Vec::new(),
        }
    }

    /// Whether a table exists and has deletion protection.
    pub fn is_protected(&self, name: Name) -> bool {
        self.state().table(name).is_some_and(|it| it.is_protected())
    }

    /// Fills a newly created, restored or imported table, so that it has data to lose. Items are written before and
    /// after point-in-time recovery is enabled.
    fn prepare_table(&mut self, name: Name) {
        let Some(mut early_keys) = self.keys_to_fill(name) else {
            return;
        };
        self.define_first_expiries();
        let count = early_keys.len();
        let early_count = self.rng.one_of(&[0, count / 3, count]);
        let late_keys = early_keys.split_off(early_count);
        self.put_items(name, &early_keys);
        if self.rng.chance(85) {
            self.wait_before_enabling_recovery();
            self.enable_recovery(name);
        }
        self.put_items(name, &late_keys);
        if self.rng.chance(45) {
            self.focus = Some(name);
        }
    }

    /// The keys to write in a new table. `None` if the table no longer exists.
    ///
    /// An empty table usually gets all usual keys of its schema. A restored or imported one has items already, so only
    /// those whose expected value is uncertain are overwritten, which makes it known again.
    fn keys_to_fill(&mut self, name: Name) -> Option<Vec<Item>> {
        let schema = self.schema_of(name)?;
        let entries = self.entries_of(name);
        let gets_usual_keys = entries.is_empty() && self.rng.chance(90);
        if !gets_usual_keys {
            let uncertain = entries.iter().filter(|entry| !entry.is_certain());
            return Some(uncertain.map(KeyEntry::owned_key).collect());
        }
        let mut keys = self.world.keys(&schema).to_vec();
        if !self.world.has_small_data {
            let further_count = self.rng.one_of(&[0, 0, 0, 30]);
            for number in FIRST_FURTHER_KEY..FIRST_FURTHER_KEY + further_count {
                keys.push(numbered_key(&schema, number, FURTHER_KEYS_PER_PARTITION));
            }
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
        self.check_before_history_ends(name);
        self.remove_table(name).then_some(name)
    }

    pub fn create_table(&mut self) {
        self.create_table_with(self.world.index_percent);
    }

    /// Creates a table that has each possible index with a probability of `index_percent`. Returns whether that was
    /// possible.
    fn create_table_with(&mut self, index_percent: u32) -> bool {
        let Some(name) = self.free_name(None) else {
            return false;
        };
        let schema = self.any_schema();
        let definition = self.any_definition(&schema, index_percent);
        let creation = self.any_creation(name, definition);
        self.try_apply(creation)
    }

    /// Like [`Self::create_table_with`], but also gives the table its items, moves the focus to it, and returns its
    /// name.
    pub fn create_table_in_focus(&mut self, index_percent: u32) -> Option<Name> {
        if !self.create_table_with(index_percent) {
            return None;
        }
        // This is called only for its side effect of filling the new table.
        self.next_table()?;
        self.focus = Some(self.state().tables.last()?.name);
        self.focus
    }

    /// Deletes a table, even a protected one. Returns whether that was possible.
    pub fn remove_table(&mut self, table: Name) -> bool {
        self.unprotect(table);
        self.try_apply(DeleteTable(table))
    }

    pub fn unprotect(&mut self, table: Name) {
        if self.is_protected(table) {
            self.apply(Configure(table, Setting::ToggleProtection));
        }
    }

    /// Deletes a table, preferably this one, and makes a successor that is likely to take its name.
    pub fn replace_table(&mut self, preferred: Name) {
        let table = self.rng.pick(preferred, &self.state().table_names());
        self.check_before_history_ends(table);
        if self.world.has_table_races {
            self.recreate_amid_writes(table);
            return;
        }
        if !self.try_apply(DeleteTable(table)) {
            return;
        }
        let generators: [AddOperations; 3] =
            [|generator, _| generator.create_table(), Self::start_restore, |generator, _| generator.start_imports()];
        let make_successor = self.rng.one_of(&generators);
        make_successor(self, table);
    }

    /// Deletes a table while other clients write to it, and creates it again.
    ///
    /// A racing write may wrongly land in the new table. That is created empty instead of being restored, so that no
    /// restore is blamed for the extra item.
    fn recreate_amid_writes(&mut self, name: Name) {
        let Some(table) = self.state().table(name) else {
            return;
        };
        let definition = table.definition().clone();
        self.unprotect(name);
        if self.apply_perhaps_amid_writes(ALWAYS_PERCENT, name, DeleteTable(name)) {
            self.apply(Operation::create_table(name, definition));
        }
    }

    /// Call before an operation ends a table's recovery window. For the table in focus, it usually checks restores and
    /// exports once more, because a defect in its history cannot be detected afterwards.
    pub fn check_before_history_ends(&mut self, table: Name) {
        if self.focus == Some(table) && self.rng.chance(70) {
            self.check_past(table, 1);
            self.send_single_writes(table);
        }
    }

    /// Creates and deletes a table of the same name in another region or account.
    pub fn create_namesake(&mut self, table: Name) {
        let places = vec![
            (Feature::OtherRegions, OtherCaller::OtherRegion),
            (Feature::OtherAccounts, OtherCaller::OtherAccount),
        ];
        for (feature, place) in self.rng.shuffled(places) {
            if self.has(feature) {
                self.apply(Operation::Namesake(table, place));
                return;
            }
        }
    }
}
