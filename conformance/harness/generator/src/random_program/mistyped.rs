//! Generates an index over items of which one has a value of the wrong type in its key. `Plan::script` calls it for a
//! few programs.
//!
//! Such an item was valid when it was written. The table has to keep it, and the index has to leave it out, also in a
//! restored copy.

use lookback_machine::Feature;
use lookback_machine::attribute::{Attribute, Scalar, with_attributes};
use lookback_machine::definition::{Definition, GLOBAL_INDEX, IndexDefinition};
use lookback_machine::operation::Operation::{self, CheckTable, Configure, CreateBackup, DeleteTable, Wait};
use lookback_machine::operation::{Name, Setting};
use lookback_machine::sample::{KEYS, key};
use lookback_machine::time::BAND_S;
use lookback_machine::write::ItemAction;

use super::Generator;

/// No other table of a random program has this name.
const TABLE: Name = "mistyped";
const INDEX_KEY: Attribute = Attribute::new("g", Scalar::N);

impl Generator {
    pub fn index_mistyped_items(&mut self) {
        let creation = Operation::create_table(TABLE, Definition::of(&KEYS));
        if !self.has(Feature::IndexChanges) || !self.try_apply(creation) {
            return;
        }
        // The text looks like a number, so a service that compares only the contents indexes it.
        for (name, kind) in [("a", Scalar::N), ("b", Scalar::S)] {
            let item = with_attributes(&key(name), [(INDEX_KEY.name, kind.value("1"))]);
            self.apply(Operation::single_write(TABLE, ItemAction::Put(item)));
        }
        let creation_of_index = Setting::ToggleIndex {
            index: IndexDefinition::global(GLOBAL_INDEX, vec![INDEX_KEY]),
            defines_only_own_keys: false,
        };
        self.apply_all([Configure(TABLE, creation_of_index), CheckTable(TABLE)]);
        if self.has(Feature::Backups) {
            // The last check of the program restores this backup.
            self.apply_all([Wait(BAND_S), CreateBackup(TABLE)]);
        }
        self.apply(DeleteTable(TABLE));
    }
}
