//! Defines the tables of the time to live (TTL) program in `expiry`: what each one tests (its `Role`), and its keys and
//! indexes.

use lookback_machine::Feature;
use lookback_machine::attribute::{Attribute, Scalar};
use lookback_machine::definition::{Definition, GLOBAL_INDEX, IndexDefinition, Projection};
use lookback_machine::operation::Name;
use lookback_machine::state::expiry::EXPIRES;

/// What a table tests. Unless a variant says otherwise, TTL is turned on after some of the table's initial items are
/// written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// It has only a few items, and its settings never change.
    Plain,
    /// Its items have every kind of time to live, and every change of it.
    Items,
    /// Expired items have to leave its indexes too.
    Indexes,
    /// The time to live is the sort key of its indexes.
    IndexOnExpiry,
    /// The time to live is its sort key.
    ExpiryAsKey,
    /// Its first page and its first hundreds of keys have nothing to delete.
    Large,
    /// Its time to live is never turned on.
    Off,
    /// Its time to live is turned off again, so nothing may expire.
    TurnedOff,
    /// Its time to live is turned off, and later on again.
    TurnedOnAgain,
    /// An UpdateTable follows, which must leave the time to live on.
    Updated,
    /// The time to live is first turned on for another attribute.
    OtherAttribute,
    /// It is deleted and created again, and must not inherit the time to live.
    Recreated,
    /// It is restored from a backup of the plain table, and must not inherit the time to live.
    Restored,
    /// It is restored, and then gets a time to live for items that were never written to it.
    RestoredAndTurnedOn,
    /// It is imported, and then gets a time to live for the imported items.
    Imported,
}

impl Role {
    pub fn is_restored(self) -> bool {
        matches!(self, Self::Restored | Self::RestoredAndTurnedOn)
    }

    /// The feature that such a table needs, beside the time to live.
    pub fn feature(self) -> Option<Feature> {
        match self {
            Self::Restored | Self::RestoredAndTurnedOn => Some(Feature::Backups),
            Self::Updated => Some(Feature::Streams),
            Self::Imported => Some(Feature::Imports),
            _ => None,
        }
    }
}

/// The specification of a table, without the name of its TTL attribute.
#[derive(Clone, Copy)]
pub(super) struct TableWithoutTtl {
    pub name: Name,
    pub role: Role,
    /// The types of its partition key `pk`, and of its sort key `sk` if it has one.
    pub key_types: &'static [Scalar],
}

/// A table of the program while its items and operations are generated.
pub(super) struct ExpiringTable {
    pub name: Name,
    pub role: Role,
    /// The attribute of its time to live.
    pub attribute: &'static str,
    pub definition: Definition,
    /// How many items have been made for it, which is also the number in the latest key.
    pub item_count: u64,
}

impl ExpiringTable {
    /// A table whose TTL attribute is `attribute`. If the role makes that attribute a key, `EXPIRES` is used instead.
    pub fn new(spec: TableWithoutTtl, attribute: &'static str) -> Self {
        let attribute = match spec.role {
            Role::IndexOnExpiry | Role::ExpiryAsKey => EXPIRES,
            _ => attribute,
        };
        Self {
            name: spec.name,
            role: spec.role,
            attribute,
            definition: definition(spec, Attribute::new(attribute, Scalar::N)),
            item_count: 0,
        }
    }
}

/// The keys and indexes of a table whose TTL attribute is `expiry`.
fn definition(spec: TableWithoutTtl, expiry: Attribute) -> Definition {
    let mut keys = Vec::new();
    for (name, &kind) in ["pk", "sk"].into_iter().zip(spec.key_types) {
        keys.push(Attribute::new(name, kind));
    }
    let mut definition = Definition::of(&keys);
    let partition = definition.partition_key();
    let group = Attribute::new("g", Scalar::S);
    match spec.role {
        Role::ExpiryAsKey => definition.keys.push(expiry),
        Role::Indexes => {
            definition.indexes = vec![
                keys_only(IndexDefinition::global(GLOBAL_INDEX, vec![group, partition])),
                IndexDefinition::local(vec![partition, group]),
            ];
        }
        Role::IndexOnExpiry => {
            definition.indexes = vec![
                IndexDefinition::global(GLOBAL_INDEX, vec![group, expiry]),
                keys_only(IndexDefinition::local(vec![partition, expiry])),
            ];
        }
        _ => {}
    }
    definition
}

fn keys_only(mut index: IndexDefinition) -> IndexDefinition {
    index.projection = Projection::KeysOnly;
    index
}
