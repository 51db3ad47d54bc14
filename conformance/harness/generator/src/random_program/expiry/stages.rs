//! Generates what happens to each table of the time to live (TTL) program before the long wait in which items expire.
//! That depends on the table's [`Role`]. `expiry::program` merges the [`Stages`] of all tables.

use lookback_machine::object::{ImportEncoding, ImportFormat, Object};
use lookback_machine::operation::Operation::{self, Configure, DeleteTable, Upload};
use lookback_machine::operation::{Import, ImportFiles, Overrides, RestoreSource, Setting};
use lookback_machine::random::Random;
use lookback_machine::state::expiry::expiry_names;
use lookback_machine::{Item, Known};
use lookback_traffic::rng::SeededRng;

use super::table::{ExpiringTable, Role};
use super::times::{self, FOUR_YEARS_OLD, PAST};

/// How many items [`ExpiringTable::basic_items`] makes at most.
const BASIC_ITEM_COUNT: usize = 6;

/// All tables go through one stage before any begins the next, so that they share the waits between changes of their
/// settings.
#[derive(Default)]
pub(super) struct Stages {
    /// The table is created and gets its items, and its time to live is turned on.
    pub setup: Vec<Operation>,
    /// An hour later, its items or its settings change, or it is made from a backup or from files.
    pub changes: Vec<Operation>,
    /// When those restores and imports have ended, its time to live may be turned on.
    pub last_changes: Vec<Operation>,
}

impl Stages {
    pub fn extend(&mut self, other: Self) {
        self.setup.extend(other.setup);
        self.changes.extend(other.changes);
        self.last_changes.extend(other.last_changes);
    }

    pub fn into_operations(self) -> Vec<Operation> {
        [self.setup, self.changes, self.last_changes].concat()
    }
}

/// The options that determine the size of the program.
#[derive(Clone, Copy)]
pub(super) struct ProgramSize {
    /// Whether items are also changed by transactions.
    pub has_transactions: bool,
    /// The large table has this many items that stay, and as many that expire.
    pub bulk_count: usize,
}

impl ExpiringTable {
    pub fn stages(&mut self, rng: &mut SeededRng, size: ProgramSize) -> Stages {
        let mut items = match self.role {
            Role::Large => self.bulk_items(size.bulk_count),
            _ => Vec::new(),
        };
        items.extend(self.basic_items());
        match self.role {
            Role::Items => self.stages_with_every_item(rng, items, size),
            Role::Restored | Role::RestoredAndTurnedOn => self.stages_of_restore(),
            Role::Imported => self.stages_of_import(items),
            _ => self.stages_of_settings(&items),
        }
    }

    /// The stages of a table whose items are written once, and whose settings may change.
    fn stages_of_settings(&self, items: &[Item]) -> Stages {
        let mut stages = Stages { setup: self.setup(items), ..Stages::default() };
        match self.role {
            Role::TurnedOff => stages.changes.push(self.toggle_time_to_live()),
            // The first toggle turns the time to live off, and the second turns it on for the table's own attribute.
            Role::TurnedOnAgain | Role::OtherAttribute => {
                stages.changes.push(self.toggle_time_to_live());
                stages.last_changes.push(self.toggle_time_to_live());
            }
            Role::Updated => {
                let stream = Setting::ToggleStream("KEYS_ONLY");
                stages.changes.push(Configure(self.name, stream));
            }
            Role::Recreated => {
                stages.changes.extend([DeleteTable(self.name), self.create()]);
                stages.changes.extend(self.puts(items));
            }
            _ => {}
        }
        stages
    }

    /// The stages of the table that gets every kind of TTL value and every change of one, beside the given `items`.
    fn stages_with_every_item(&mut self, rng: &mut SeededRng, mut items: Vec<Item>, size: ProgramSize) -> Stages {
        items.extend(self.items_with_every_time());
        // Already expired items are written just before their second writes, so that the service has probably not
        // deleted them yet.
        let mut expired_items = Vec::new();
        let mut second_writes = Vec::new();
        for changed in self.changed_items(size.has_transactions) {
            if changed.is_expired {
                expired_items.push(changed.first_version);
            } else {
                items.push(changed.first_version);
            }
            second_writes.extend(changed.writes.into_iter().map(Operation::Write));
        }
        // These items expired long before they are written. A service that sweeps only the times since its previous
        // sweep would miss them.
        for name in [PAST, FOUR_YEARS_OLD] {
            let label = format!("{name}, and written late");
            expired_items.extend(self.new_item(&label, times::value_of(name)));
        }
        Stages {
            setup: self.setup(&rng.shuffled(items)),
            changes: [self.puts(&expired_items), second_writes].concat(),
            last_changes: Vec::new(),
        }
    }

    /// The stages of a table that is restored from the program's only backup, which `expiry::program` takes of the
    /// first table.
    fn stages_of_restore(&self) -> Stages {
        let mut stages = Stages::default();
        stages.changes.push(Operation::Restore {
            source: RestoreSource::Backup(0),
            name: Some(self.name),
            overrides: Overrides::default(),
        });
        if self.role == Role::RestoredAndTurnedOn {
            stages.last_changes.push(self.toggle_time_to_live());
        }
        stages
    }

    /// The stages of a table that is imported with these items, and then gets a time to live.
    fn stages_of_import(&self, items: Vec<Item>) -> Stages {
        let encoding = ImportEncoding::uncompressed(ImportFormat::Json);
        let object = Object::new("in/a".to_owned(), &encoding, items);
        let files = ImportFiles::under("in/".to_owned(), encoding);
        let import = Import { name: Some(self.name), ..Import::plain(files, self.definition.clone()) };
        Stages {
            setup: vec![Upload(object)],
            changes: vec![Operation::Import(import)],
            last_changes: vec![self.toggle_time_to_live()],
        }
    }

    /// Creates the table, and writes some items before its time to live is turned on and the others after that.
    fn setup(&self, items: &[Item]) -> Vec<Operation> {
        // A small table gets only its first item early. That item is due, so one from before the setting has to expire.
        let early_count = if items.len() > BASIC_ITEM_COUNT { items.len() / 2 } else { 1 };
        let (early, late) = items.split_at(early_count);
        let mut operations = vec![self.create()];
        operations.extend(self.puts(early));
        match self.role {
            Role::Off => {}
            Role::OtherAttribute => {
                let other = expiry_names().find(|&name| name != self.attribute);
                let setting = Setting::ToggleTimeToLive(other.known("another attribute"));
                operations.push(Configure(self.name, setting));
            }
            _ => operations.push(self.toggle_time_to_live()),
        }
        operations.extend(self.puts(late));
        operations
    }

    fn create(&self) -> Operation {
        Operation::create_table(self.name, self.definition.clone())
    }

    /// Turns the time to live off if it is on, and otherwise on for the table's attribute.
    fn toggle_time_to_live(&self) -> Operation {
        Configure(self.name, Setting::ToggleTimeToLive(self.attribute))
    }
}
