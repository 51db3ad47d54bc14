//! Generates a program that tests every kind of time to live (TTL) value in every kind of table. Random runs use it as
//! `Burst::Expiry`, and the catalogue has two parts of it as fixed scenarios.
//!
//! A service may take a minute of real time to delete expired items, so all tables share one long wait:
//!
//! 1. The tables are created, filled and changed, in three [`Stages`]. Every item has its own key.
//! 2. The program waits for days of virtual time. An item is *due* if it must be gone after that.
//! 3. Each table is compared with its expected items.

mod changes;
mod items;
mod stages;
mod table;
mod times;

use lookback_traffic::rng::SeededRng;

use stages::{ProgramSize, Stages};
use table::{ExpiringTable, Role, TableWithoutTtl};
pub(super) use times::lookalikes;
use times::{DUE, LONG_WAIT_S};

use super::Generator;
use lookback_machine::attribute::Scalar::{self, B, N, S};
use lookback_machine::operation::Name;
use lookback_machine::operation::Operation::{self, Await, CheckExpiry, CreateBackup, SeeExpiry, Wait};
use lookback_machine::random::Random;
use lookback_machine::state::expiry::{EXPIRES, HARD_EXPIRY_NAMES};
use lookback_machine::time::{BAND_S, HOUR_S};
use lookback_machine::{Feature, Known};

const fn spec(name: Name, role: Role, key_types: &'static [Scalar]) -> TableWithoutTtl {
    TableWithoutTtl { name, role, key_types }
}

/// The first table of every such program. It shows whether the service deletes expired items at all.
const PLAIN: TableWithoutTtl = spec("plain", Role::Plain, &[S]);
/// The table with every kind of TTL value, and every change of one.
const ITEMS: TableWithoutTtl = spec("items", Role::Items, &[S]);
/// The tables that differ in their keys, indexes and settings.
///
/// The order matters: the tables take their TTL attributes from `HARD_EXPIRY_NAMES` in turn, and the first eight, in
/// which items expire, cover all those names. The name "very-large" sorts last, so that the runner polls that table
/// least often.
const TABLES: [TableWithoutTtl; 12] = [
    spec("sort-key", Role::Plain, &[S, N]),
    spec("number-key", Role::Plain, &[N]),
    spec("binary-keys", Role::Plain, &[B, B]),
    spec("indexes", Role::Indexes, &[S, S]),
    spec("turned-on-again", Role::TurnedOnAgain, &[S]),
    spec("other-attribute", Role::OtherAttribute, &[S]),
    spec("very-large", Role::Large, &[S]),
    spec("string-keys", Role::Plain, &[S, S]),
    spec("index-on-expiry", Role::IndexOnExpiry, &[S, S]),
    spec("expiry-as-key", Role::ExpiryAsKey, &[S]),
    spec("turned-off", Role::TurnedOff, &[S]),
    spec("recreated", Role::Recreated, &[S]),
];
/// The tables that only random runs have.
const ONLY_IN_BURST: [TableWithoutTtl; 5] = [
    spec("off", Role::Off, &[S]),
    spec("updated", Role::Updated, &[S]),
    spec("restored", Role::Restored, &[S]),
    spec("restored-on", Role::RestoredAndTurnedOn, &[S]),
    spec("imported", Role::Imported, &[S]),
];

/// The large table has this many items that stay, and as many that are due: just over a hundred, or sometimes just over
/// a thousand.
const BULK_COUNT: usize = 110;
const LARGE_BULK_COUNT: usize = 1_010;

/// The two parts of the program that need no recovery, each with its name in the catalogue.
pub(crate) fn fixed_scenarios() -> [(&'static str, Vec<Operation>); 2] {
    [
        ("time-to-live-items", fixed_scenario(&[ITEMS], &[EXPIRES])),
        ("time-to-live-tables", fixed_scenario(&TABLES, &HARD_EXPIRY_NAMES)),
    ]
}

fn fixed_scenario(specs: &[TableWithoutTtl], attributes: &[&'static str]) -> Vec<Operation> {
    let size = ProgramSize { has_transactions: true, bulk_count: BULK_COUNT };
    // The generator only shuffles items, so any constant seed will do.
    let mut rng = SeededRng::new(0, 0);
    program(&mut rng, tables_of(specs, attributes), size)
}

impl Generator {
    /// Generates the program for a random run.
    pub fn every_expiry(&mut self) {
        if !self.has(Feature::TimeToLive) {
            return;
        }
        let mut tables = self.any_expiring_tables();
        self.remove_unsupported(&mut tables);
        let size = ProgramSize {
            has_transactions: self.has(Feature::Transactions),
            bulk_count: self.weighted_choice(&[(LARGE_BULK_COUNT, 1), (BULK_COUNT, 3)]),
        };
        for operation in program(&mut self.rng, tables, size) {
            self.apply_uncounted(&operation);
        }
        // These tables have their items, so `next_table` must not fill them again.
        self.prepared_table_count = self.state().tables.len();
    }

    /// All tables, with the names of their TTL attributes in random order, and with random key types for [`ITEMS`].
    fn any_expiring_tables(&mut self) -> Vec<ExpiringTable> {
        let attributes = self.rng.shuffled(HARD_EXPIRY_NAMES.to_vec());
        let key_types: [&[Scalar]; 4] = [&[S], &[S, N], &[N, B], &[B, S]];
        let mut specs = TABLES.to_vec();
        specs.push(TableWithoutTtl { key_types: self.rng.one_of(&key_types), ..ITEMS });
        let mut tables = tables_of(&specs, &attributes);
        for spec in ONLY_IN_BURST {
            tables.push(ExpiringTable::new(spec, EXPIRES));
        }
        tables
    }

    /// Removes the tables and the indexes that need a feature which the program does not use.
    fn remove_unsupported(&self, tables: &mut Vec<ExpiringTable>) {
        tables.retain(|table| table.role.feature().is_none_or(|it| self.has(it)));
        for table in tables {
            table.definition.indexes.retain(|index| {
                if index.is_local { self.has(Feature::LocalIndexes) } else { self.has(Feature::GlobalIndexes) }
            });
        }
    }
}

/// The plain table, and one table of each spec. The latter cycle through `attributes` for the name of their TTL
/// attribute.
fn tables_of(specs: &[TableWithoutTtl], attributes: &[&'static str]) -> Vec<ExpiringTable> {
    let mut tables = vec![ExpiringTable::new(PLAIN, EXPIRES)];
    for (&spec, attribute) in specs.iter().zip(attributes.iter().cycle()) {
        tables.push(ExpiringTable::new(spec, attribute));
    }
    tables
}

/// The whole program for these tables, of which the first is the plain one.
fn program(rng: &mut SeededRng, mut tables: Vec<ExpiringTable>, size: ProgramSize) -> Vec<Operation> {
    let mut stages = Stages { setup: times::definitions(), changes: vec![Wait(HOUR_S)], last_changes: vec![Await] };
    if tables.iter().any(|table| table.role.is_restored()) {
        // The restored tables are made from this backup, which is the only one of the program.
        stages.changes.extend([CreateBackup(PLAIN.name), Wait(BAND_S)]);
    }
    for table in &mut tables {
        stages.extend(table.stages(rng, size));
    }
    let mut operations = stages.into_operations();
    operations.extend(long_wait(tables.first_mut().known("the plain table")));
    operations.extend(tables.iter().map(|table| CheckExpiry(table.name)));
    operations
}

/// Waits until every due item must be gone, and asserts that one due item of the plain table is.
fn long_wait(plain: &mut ExpiringTable) -> Vec<Operation> {
    // One more item is due shortly after the wait. A service that rounds its time to a day, or mistakes its zone, would
    // delete it.
    let mut operations = vec![Operation::define_expiry(LONG_WAIT_S + 2 * HOUR_S)];
    let item = plain.new_item("due in two hours", Some(times::next_defined()));
    if let Some(item) = item {
        operations.extend(plain.puts(&[item]));
    }
    operations.push(Wait(LONG_WAIT_S));
    // Items are numbered from 1, and the first of every table is due.
    let first_item_key = plain.key(1, DUE);
    operations.push(SeeExpiry { table: plain.name, key: first_item_key });
    operations
}
