//! Generates the indexes and settings of tables, and changes to them, for the random programs of `draw`.
//!
//! - *Maxima* are the OnDemandThroughput limits of a table or an index.
//! - A *copy* is a table that was made by a restore or an import.

use lookback_cases::json::Json;
use serde_json::{Value, json};

use super::{Draw, Drawn};
use crate::Feature;
use crate::attribute::Attribute;
use crate::definition::{
    CAPACITY_UNITS, Definition, GLOBAL_INDEXES, Index, Projection, SECOND_GLOBAL_INDEX,
};
use crate::operation::Operation::{self, Configure};
use crate::operation::{Name, Setting};
use crate::options::{Encryption, maxima};
use crate::random::Random;

/// Added to the capacity of the second global index. It exceeds the random variation of either index.
const SECOND_INDEX_EXTRA_UNITS: u64 = 100;

/// This feature stands for all optional settings: the class, the encryption, the maxima, the tags and the protection.
const OPTIONAL_SETTINGS: Feature = Feature::DeletionProtection;
const STREAM_VIEWS: [&str; 4] = ["KEYS_ONLY", "OLD_IMAGE", "NEW_IMAGE", "NEW_AND_OLD_IMAGES"];
const STANDARD: &str = "STANDARD";
const INFREQUENT_ACCESS: &str = "STANDARD_INFREQUENT_ACCESS";
/// What an index may project beside its keys.
const INCLUDED: [&[&str]; 3] = [&["a", "n"], &["m", "b", "s"], &["n"]];

impl Draw {
    /// The definition of a table with these keys, which has each possible index with this chance.
    pub fn definition(&mut self, schema: &[Attribute], index_percent: u32) -> Definition {
        let mut definition = Definition::of(schema);
        for name in GLOBAL_INDEXES {
            if self.maybe(Feature::GlobalIndexes, index_percent) {
                let index = self.global_index(name, &definition);
                definition.indexes.push(index);
            }
        }
        // Only a table with a sort key can have a local index.
        if self.maybe(Feature::LocalIndexes, index_percent) && schema.len() > 1 {
            let sort_key = self.rng.one_of(&self.world.index_keys());
            let mut index = Index::local(vec![definition.partition_key(), sort_key]);
            self.vary_index(&mut index);
            definition.indexes.push(index);
        }
        if self.maybe(Feature::CapacityChanges, 25) {
            definition.capacity_units = Some(self.capacity_units());
        }
        definition
    }

    fn global_index(&mut self, name: &'static str, table: &Definition) -> Index {
        let [group, rank] = self.world.index_keys();
        let inverted = table.keys.iter().rev().copied().collect();
        let keys = self.rng.one_of(&[
            vec![group],
            vec![rank],
            vec![group, rank],
            vec![group, rank],
            vec![group, table.partition_key()],
            inverted,
        ]);
        let mut index = Index::global(name, keys);
        self.vary_index(&mut index);
        // The two global indexes never have the same capacity.
        if name == SECOND_GLOBAL_INDEX {
            index.units += SECOND_INDEX_EXTRA_UNITS;
        }
        index
    }

    /// Draws the projection and the capacity of an index.
    fn vary_index(&mut self, index: &mut Index) {
        let include = Projection::Include(self.rng.one_of(&INCLUDED));
        index.projection = self
            .rng
            .one_of(&[Projection::All, Projection::KeysOnly, include]);
        index.units += self.rng.below(10);
    }

    fn capacity_units(&mut self) -> u64 {
        CAPACITY_UNITS + self.rng.below(10)
    }

    /// The CreateTable for a definition, with drawn options and settings.
    pub fn creation(&mut self, name: Name, mut definition: Definition) -> Operation {
        let options = self
            .machine
            .state
            .any_options(&mut self.rng, OPTIONAL_SETTINGS);
        // The definition has to know the maxima that the options give its global indexes, so that they are read back.
        if options.has_maxima && !definition.is_provisioned() {
            let global = definition.indexes.iter_mut().filter(|it| !it.is_local);
            for (position, index) in global.enumerate() {
                index.maxima_offset = Some(options.maxima_offset_of_index(position));
            }
        }
        Operation::CreateTable {
            name,
            definition,
            options,
            fields: self.settings_of_new_table(),
        }
    }

    /// Optional fields of CreateTable. Those that the request leaves out are null.
    fn settings_of_new_table(&mut self) -> Value {
        let stream = match self.perhaps_one_of(80, &STREAM_VIEWS) {
            Some(view) => json!({ "StreamEnabled": true, "StreamViewType": view }),
            None => json!({ "StreamEnabled": false }),
        };
        let team = self.rng.one_of(&["a b", "é/1"]);
        let tags = json!([{ "Key": "team", "Value": team }, { "Key": "cost:centre", "Value": "" }]);
        let has_stream = self.maybe(Feature::Streams, 20);
        let class = self.rng.one_of(&[STANDARD, INFREQUENT_ACCESS]);
        let has_class = self.maybe(OPTIONAL_SETTINGS, 20);
        let has_tags = self.maybe(OPTIONAL_SETTINGS, 15);
        let has_protection = self.maybe(OPTIONAL_SETTINGS, 15);
        // On a real clock, there may be no time to turn deletion protection off again.
        let is_protected = has_protection && self.chance(50) && !self.state().has_real_clock();
        json!({
            "StreamSpecification": has_stream.then_some(stream),
            "TableClass": has_class.then_some(class),
            "Tags": has_tags.then_some(tags),
            "DeletionProtectionEnabled": has_protection.then_some(is_protected),
        })
    }

    /// Creates or deletes a global index.
    pub fn change_index(&mut self, name: Name) -> Drawn {
        self.require(Feature::IndexChanges)?;
        let table = self.state().table(name)?;
        let definition = table.definition().clone();
        // Do not race on a copy: if the new index lost a write, the failure would be wrongly attributed to the restore or import.
        let races = self.world.has_table_races && !table.is_copy;

        let index_name = self.rng.one_of(&GLOBAL_INDEXES);
        let mut index = self.global_index(index_name, &definition);
        if self.maybe(OPTIONAL_SETTINGS, 25) && !definition.is_provisioned() {
            index.maxima_offset = Some(index.units);
        }
        // A run creates few indexes, so most use the form that is harder for a service: AttributeDefinitions lists only the new index's
        // keys.
        let setting = Setting::ToggleIndex {
            index,
            defines_only_own_keys: self.chance(85),
        };
        self.perhaps_amid_writes(if races { 100 } else { 0 }, name, Configure(name, setting))
    }

    /// Changes the stream, the capacity, the protection or another setting of a table. A protected table then has to reject its deletion.
    pub fn change_setting(&mut self, table: Name) -> Drawn {
        let view = self.rng.one_of(&STREAM_VIEWS);
        let candidates = vec![
            (Feature::Streams, Some(Setting::ToggleStream(view))),
            (Feature::CapacityChanges, self.other_capacity(table)),
            (Feature::CapacityChanges, self.other_capacity(table)),
            (OPTIONAL_SETTINGS, self.other_field(table)),
            (OPTIONAL_SETTINGS, self.other_field(table)),
            (OPTIONAL_SETTINGS, Some(Setting::ToggleProtection)),
        ];
        let candidates = self.rng.shuffled(candidates).into_iter();
        let mut offered = candidates.filter(|&(feature, _)| self.has(feature));
        let setting = offered.find_map(|(_, setting)| setting)?;
        self.perhaps_amid_writes(20, table, Configure(table, setting))?;
        if self.state().table(table)?.is_protected() {
            self.apply(Operation::DeleteTable(table));
        }
        Some(())
    }

    /// The other billing mode, or more capacity. It never draws less, because decreases have a quota (TABLE-022).
    fn other_capacity(&mut self, table: Name) -> Option<Setting> {
        let old = self.state().table(table)?.definition().clone();
        let mut new = old.clone();
        if self.chance(45) {
            self.switch_billing_mode(&mut new);
        } else {
            self.raise_capacity(&mut new);
        }
        (new != old).then_some(Setting::Capacity(new))
    }

    fn switch_billing_mode(&mut self, definition: &mut Definition) {
        definition.capacity_units = match definition.capacity_units {
            Some(_) => None,
            None => Some(self.capacity_units()),
        };
        for index in &mut definition.indexes {
            index.maxima_offset = None;
        }
    }

    /// May raise the capacity of the table, and that of each global index. If they are billed on demand, an index gets new maxima.
    fn raise_capacity(&mut self, definition: &mut Definition) {
        let is_provisioned = definition.is_provisioned();
        if let Some(units) = &mut definition.capacity_units {
            *units += self.rng.below(3);
        }
        for index in definition.indexes.iter_mut().filter(|it| !it.is_local) {
            if self.chance(60) && (is_provisioned || self.has(OPTIONAL_SETTINGS)) {
                index.units += 1;
                if !is_provisioned {
                    index.maxima_offset = Some(index.units);
                }
            }
        }
    }

    /// A change of the table's class, encryption or maxima. `None` for a copy, whose inherited settings are unknown.
    fn other_field(&mut self, name: Name) -> Option<Setting> {
        let table = self.machine.state.table(name)?;
        if !table.is_created() {
            return None;
        }
        let class = if table.requested.is("TableClass", INFREQUENT_ACCESS) {
            STANDARD
        } else {
            INFREQUENT_ACCESS
        };
        let encryption = if table.requested.at("/SSESpecification/Enabled") == true {
            Encryption::Default
        } else {
            self.rng
                .one_of(&[Encryption::ManagedKey, Encryption::NamedKey])
        };
        let maxima = maxima(self.rng.between(500, 900));
        let mut fields = vec![
            json!({ "TableClass": class }),
            json!({ "SSESpecification": encryption.sse_specification() }),
        ];
        if !table.definition().is_provisioned() {
            fields.push(json!({ "OnDemandThroughput": maxima }));
        }
        Some(Setting::Field(self.rng.one_of(&fields)))
    }
}
