//! Generates a program that tests every kind of time to live (TTL) value in every kind of table. It is used as `Burst::Expiry` in random
//! runs, and as two fixed scenarios of the catalogue.
//!
//! A service may take a minute of real time to delete expired items, so all tables share one long wait. Before it, they go through the
//! same three [`Stages`]. After it, each is compared. Every item has its own key. An item is *due* if it must be gone after the long
//! wait.

mod changes;
mod items;
mod stages;
mod table;
mod times;

use lookback_traffic::rng::SeededRng;
use stages::{Extent, Stages};
use table::{Design, ExpiringTable, Role};
pub(super) use times::lookalikes;
use times::{DUE, LONG_WAIT_S};

use super::{Draw, Drawn};
use crate::attribute::Scalar::{self, B, N, S};
use crate::operation::Name;
use crate::operation::Operation::{self, Await, CheckExpiry, CreateBackup, SeeExpiry, Wait};
use crate::random::Random;
use crate::state::expiry::{EXPIRES, HARD_EXPIRY_NAMES};
use crate::time::{BAND_S, HOUR_S};
use crate::{Feature, Known};

const fn design(name: Name, role: Role, key_types: &'static [Scalar]) -> Design {
    Design {
        name,
        role,
        key_types,
    }
}

/// The first table of every such program. It shows whether the service deletes expired items at all.
const PLAIN: Design = design("plain", Role::Plain, &[S]);
const ITEMS: Design = design("items", Role::Items, &[S]);
/// Items expire in the first eight tables, and each of those uses one of `HARD_EXPIRY_NAMES` as its TTL attribute. The largest table's
/// name sorts last, so that the runner polls it least often.
const TABLES: [Design; 12] = [
    design("sort-key", Role::Plain, &[S, N]),
    design("number-key", Role::Plain, &[N]),
    design("binary-keys", Role::Plain, &[B, B]),
    design("indexes", Role::Indexes, &[S, S]),
    design("turned-on-again", Role::TurnedOnAgain, &[S]),
    design("other-attribute", Role::OtherAttribute, &[S]),
    design("very-large", Role::Large, &[S]),
    design("string-keys", Role::Plain, &[S, S]),
    design("index-on-expiry", Role::IndexOnExpiry, &[S, S]),
    design("expiry-as-key", Role::ExpiryAsKey, &[S]),
    design("turned-off", Role::TurnedOff, &[S]),
    design("recreated", Role::Recreated, &[S]),
];
/// The tables that no fixed scenario has.
const ONLY_IN_BURST: [Design; 5] = [
    design("off", Role::Off, &[S]),
    design("updated", Role::Updated, &[S]),
    design("restored", Role::Restored, &[S]),
    design("restored-on", Role::RestoredAndTurnedOn, &[S]),
    design("imported", Role::Imported, &[S]),
];

/// The large table has this many items that stay, and as many that are due: just over a hundred, or just over a thousand.
const CROWD: usize = 110;
const LARGE_CROWD: usize = 1_010;

/// The two parts of such a program that need no recovery, each with its name in the catalogue.
pub(crate) fn fixed_scenarios() -> [(&'static str, Vec<Operation>); 2] {
    let scenario = |designs: &[Design], attributes: &[&'static str]| {
        let extent = Extent {
            has_transactions: true,
            crowd_size: CROWD,
        };
        operations(
            &mut SeededRng::new(0, 0),
            tables(designs, attributes),
            extent,
        )
    };
    [
        ("time-to-live-items", scenario(&[ITEMS], &[EXPIRES])),
        ("time-to-live-tables", scenario(&TABLES, &HARD_EXPIRY_NAMES)),
    ]
}

impl Draw {
    /// The burst. Unlike the fixed scenarios, it pairs the tables with attribute names and key types at random.
    pub fn every_expiry(&mut self) -> Drawn {
        self.require(Feature::TimeToLive)?;
        let attributes = self.rng.shuffled(HARD_EXPIRY_NAMES.to_vec());
        let key_types: [&[Scalar]; 4] = [&[S], &[S, N], &[N, B], &[B, S]];
        let mut designs = TABLES.to_vec();
        designs.push(Design {
            key_types: self.rng.one_of(&key_types),
            ..ITEMS
        });
        let mut tables = tables(&designs, &attributes);
        tables.extend(ONLY_IN_BURST.map(|design| ExpiringTable::new(design, EXPIRES)));

        tables.retain(|table| table.role.feature().is_none_or(|feature| self.has(feature)));
        for table in &mut tables {
            table.definition.indexes.retain(|index| {
                let feature = if index.is_local {
                    Feature::LocalIndexes
                } else {
                    Feature::GlobalIndexes
                };
                self.has(feature)
            });
        }
        let extent = Extent {
            has_transactions: self.has(Feature::Transactions),
            crowd_size: self.rng.one_of(&[LARGE_CROWD, CROWD, CROWD, CROWD]),
        };
        for operation in operations(&mut self.rng, tables, extent) {
            self.apply_uncounted(&operation);
        }
        self.prepared_table_count = self.state().tables.len();
        Some(())
    }
}

/// The plain table, and one table of each design. The latter cycle through `attributes` for the name of their TTL attribute.
fn tables(designs: &[Design], attributes: &[&'static str]) -> Vec<ExpiringTable> {
    let mut tables = vec![ExpiringTable::new(PLAIN, EXPIRES)];
    for (&design, attribute) in designs.iter().zip(attributes.iter().cycle()) {
        tables.push(ExpiringTable::new(design, attribute));
    }
    tables
}

/// The whole program for these tables, of which the first is the plain one.
fn operations(
    rng: &mut SeededRng,
    mut tables: Vec<ExpiringTable>,
    extent: Extent,
) -> Vec<Operation> {
    let mut stages = Stages {
        setup: times::definitions(),
        changes: vec![Wait(HOUR_S)],
        last_changes: vec![Await],
    };
    if tables.iter().any(|table| table.role.is_restored()) {
        stages
            .changes
            .extend([CreateBackup(PLAIN.name), Wait(BAND_S)]);
    }
    for table in &mut tables {
        stages.extend(table.stages(rng, extent));
    }
    let mut operations = stages.into_operations();
    operations.extend(long_wait(tables.first_mut().known("the plain table")));
    operations.extend(tables.iter().map(|table| CheckExpiry(table.name)));
    operations
}

/// Waits until every due item must be gone, and asserts that one due item of the plain table is.
fn long_wait(plain: &mut ExpiringTable) -> Vec<Operation> {
    // One more item is due shortly after the wait. A service that rounds its time to a day, or mistakes its zone, would delete it.
    let mut operations = vec![Operation::define_expiry(LONG_WAIT_S + 2 * HOUR_S)];
    let item = plain.new_item("due in two hours", Some(times::next_defined()));
    operations.extend(plain.puts(item.as_slice()));
    operations.push(Wait(LONG_WAIT_S));
    operations.push(SeeExpiry {
        table: plain.name,
        key: plain.key(1, DUE),
    });
    operations
}
