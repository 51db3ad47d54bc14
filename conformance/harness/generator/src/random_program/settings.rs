//! Generates the indexes and settings of tables for random programs. `tables`, `imports` and others call it for a new
//! table. The `deck` of usual programs lists [`Generator::change_index`] and [`Generator::change_setting`], which
//! change an existing one.
//!
//! A *setting* is anything that can be configured on a table. The code passes settings on in four forms:
//!
//! | form | for | what it holds |
//! | --- | --- | --- |
//! | [`Definition`] | a new table | its keys, indexes, billing mode and capacity |
//! | [`RequestOptions`] | a new table | what restores and imports can ask for too: the encryption, the maxima, and which defaults are sent |
//! | `fields` | a new table | the rest of CreateTable, as JSON: the stream, the class, the tags and the deletion protection |
//! | [`Setting`] | an existing table | one change |
//!
//! A table or a global index that is billed on demand can have *maxima*: the limits in its OnDemandThroughput.
//! [`maxima`] computes them from an *offset* below the quota. Its value does not matter, but offsets should differ, so
//! that a service which mixes up two limits or ignores a change is noticed. Each of their three sources therefore has
//! its own range:
//!
//! | the maxima of | offset | set by |
//! | --- | --- | --- |
//! | a new table and its indexes | below 30, from the `Options` | `Definition::input` and [`record_maxima_of_indexes`] |
//! | an index that is added or changed later | its `units`, from 180 up | [`derive_maxima_from_units`] |
//! | a table that is changed later | 500 to 900 | [`Generator::change_of_class_encryption_or_maxima`] |

use lookback_findings::json::Json;
use lookback_machine::Feature;
use lookback_machine::attribute::Attribute;
use lookback_machine::definition::{
    CAPACITY_UNITS, Definition, GLOBAL_INDEXES, IndexDefinition, Projection, SECOND_GLOBAL_INDEX,
};
use lookback_machine::operation::Operation::{self, Configure};
use lookback_machine::operation::{Name, Setting};
use lookback_machine::options::{Encryption, RequestOptions, maxima};
use lookback_machine::random::Random;
use serde_json::{Value, json};

use super::Generator;

/// A random number below this is added to each capacity, so that a service which mixes up two capacities is noticed.
const CAPACITY_VARIATION: u64 = 10;
/// Added to the capacity of the second global index. It exceeds [`CAPACITY_VARIATION`], so the two indexes never have
/// the same.
const SECOND_INDEX_EXTRA_UNITS: u64 = 100;

/// The feature that a program needs for the *extras* of a table: its class, encryption, maxima, tags and deletion
/// protection. The variant is named after only one of them. Users know it as "optional settings of tables".
const EXTRAS_FEATURE: Feature = Feature::DeletionProtection;
pub(super) const STREAM_VIEWS: [&str; 4] = ["KEYS_ONLY", "OLD_IMAGE", "NEW_IMAGE", "NEW_AND_OLD_IMAGES"];
const STANDARD: &str = "STANDARD";
const INFREQUENT_ACCESS: &str = "STANDARD_INFREQUENT_ACCESS";
/// What an index may project beside its keys.
const INCLUDED: [&[&str]; 3] = [&["a", "n"], &["m", "b", "s"], &["n"]];
/// How often other clients write while a setting is changed.
const WRITES_DURING_CHANGE_PERCENT: u32 = 20;
/// How often a change of capacity that keeps the billing mode includes a given global index.
const INDEX_CAPACITY_CHANGE_PERCENT: u32 = 60;

impl Generator {
    /// The definition of a table with these keys, which has each possible index with a probability of `index_percent`.
    pub fn any_definition(&mut self, schema: &[Attribute], index_percent: u32) -> Definition {
        let mut definition = Definition::of(schema);
        for name in GLOBAL_INDEXES {
            if self.percent_chance_if(Feature::GlobalIndexes, index_percent) {
                let index = self.global_index(name, &definition);
                definition.indexes.push(index);
            }
        }
        // Only a table with a sort key can have a local index.
        if self.percent_chance_if(Feature::LocalIndexes, index_percent) && schema.len() > 1 {
            let sort_key = self.rng.one_of(&self.world.index_keys());
            let mut index = IndexDefinition::local(vec![definition.partition_key(), sort_key]);
            self.vary_index(&mut index);
            definition.indexes.push(index);
        }
        if self.percent_chance_if(Feature::CapacityChanges, 25) {
            definition.capacity_units = Some(self.capacity_units());
        }
        definition
    }

    pub fn global_index(&mut self, name: &'static str, table: &Definition) -> IndexDefinition {
        let group = self.world.group_key;
        let rank = self.world.rank_key;
        // An inverted index has the sort key of the table as its partition key, and the other way round.
        let inverted = table.keys.iter().rev().copied().collect();
        let keys = self.rng.one_of(&[
            vec![group],
            vec![rank],
            vec![group, rank],
            vec![group, rank],
            vec![group, table.partition_key()],
            inverted,
        ]);
        let mut index = IndexDefinition::global(name, keys);
        self.vary_index(&mut index);
        if name == SECOND_GLOBAL_INDEX {
            index.units += SECOND_INDEX_EXTRA_UNITS;
        }
        index
    }

    /// Generates the projection and the capacity of an index.
    fn vary_index(&mut self, index: &mut IndexDefinition) {
        let include = Projection::Include(self.rng.one_of(&INCLUDED));
        index.projection = self.rng.one_of(&[Projection::All, Projection::KeysOnly, include]);
        index.units += self.rng.below(CAPACITY_VARIATION);
    }

    fn capacity_units(&mut self) -> u64 {
        CAPACITY_UNITS + self.rng.below(CAPACITY_VARIATION)
    }

    /// The CreateTable for a definition, with random options and fields.
    pub fn any_creation(&mut self, name: Name, definition: Definition) -> Operation {
        let options = self.any_options(EXTRAS_FEATURE);
        let fields = self.any_fields_of_new_table();
        Self::creation(name, definition, options, fields)
    }

    /// Creates a table with every index, the stream and all extras, as far as the program's features allow them.
    pub fn create_table_with_every_setting(&mut self) {
        let Some(name) = self.free_name(None) else {
            return;
        };
        let schema = self.any_schema();
        let index_percent = 100;
        let definition = self.any_definition(&schema, index_percent);
        let mut options = RequestOptions::default();
        let mut fields = json!({});
        if self.has(Feature::Streams) {
            let view = self.rng.one_of(&STREAM_VIEWS);
            let stream = json!({ "StreamEnabled": true, "StreamViewType": view });
            fields.set("StreamSpecification", stream);
        }
        if self.has(EXTRAS_FEATURE) {
            options = RequestOptions::FULLEST;
            fields.set("TableClass", INFREQUENT_ACCESS);
            fields.set("Tags", self.any_tags());
            fields.set("DeletionProtectionEnabled", self.can_end_protection());
        }
        self.apply(Self::creation(name, definition, options, fields));
    }

    /// The CreateTable of an ordinary program. It has each optional setting now and then, and one of them for certain:
    /// they take turns.
    pub fn everyday_creation(&mut self, name: Name, definition: Definition, turn: u64) -> Operation {
        let [has_stream, has_encryption, has_class, has_maxima, has_tags] = [0, 1, 2, 3, 4]
            .map(|own_turn| (turn % 6 == own_turn || self.rng.chance(15)) && self.has(Feature::InitialSettings));
        let encryption = self.rng.one_of(&[Encryption::ManagedKey, Encryption::NamedKey]);
        let options = RequestOptions {
            encryption: has_encryption.then_some(encryption),
            has_maxima,
            ..RequestOptions::default()
        };
        let view = self.rng.one_of(&STREAM_VIEWS);
        let fields = json!({
            "StreamSpecification": has_stream.then(|| json!({ "StreamEnabled": true, "StreamViewType": view })),
            "TableClass": has_class.then_some(INFREQUENT_ACCESS),
            "Tags": has_tags.then(|| json!([{ "Key": "team", "Value": "billing" }])),
        });
        Self::creation(name, definition, options, fields)
    }

    /// On a real clock, there may be no time to turn deletion protection off again.
    fn can_end_protection(&self) -> bool {
        !self.state().has_real_clock()
    }

    fn any_tags(&mut self) -> Value {
        let team = self.rng.one_of(&["a b", "é/1"]);
        json!([{ "Key": "team", "Value": team }, { "Key": "cost:centre", "Value": "" }])
    }

    fn creation(name: Name, mut definition: Definition, options: RequestOptions, fields: Value) -> Operation {
        record_maxima_of_indexes(&mut definition, options);
        Operation::CreateTable { name, definition, options, fields }
    }

    /// Random options for a request, or the default options if the program does not use `feature`.
    pub fn any_options(&mut self, feature: Feature) -> RequestOptions {
        self.machine.state.any_options(&mut self.rng, feature)
    }

    /// The `fields` of a CreateTable. Those that the request leaves out are null.
    fn any_fields_of_new_table(&mut self) -> Value {
        let stream = match self.perhaps_one_of(80, &STREAM_VIEWS) {
            Some(view) => json!({ "StreamEnabled": true, "StreamViewType": view }),
            None => json!({ "StreamEnabled": false }),
        };
        let tags = self.any_tags();
        let has_stream = self.percent_chance_if(Feature::Streams, 20);
        let class = self.rng.one_of(&[STANDARD, INFREQUENT_ACCESS]);
        let has_class = self.percent_chance_if(EXTRAS_FEATURE, 20);
        let has_tags = self.percent_chance_if(EXTRAS_FEATURE, 15);
        let has_protection = self.percent_chance_if(EXTRAS_FEATURE, 15);
        let is_protected = has_protection && self.rng.chance(50) && self.can_end_protection();
        json!({
            "StreamSpecification": has_stream.then_some(stream),
            "TableClass": has_class.then_some(class),
            "Tags": has_tags.then_some(tags),
            "DeletionProtectionEnabled": has_protection.then_some(is_protected),
        })
    }

    /// Generates a global index, and creates it. If the table already has one of that name, deletes that instead.
    pub fn change_index(&mut self, name: Name) {
        if !self.has(Feature::IndexChanges) {
            return;
        }
        let Some(table) = self.state().table(name) else {
            return;
        };
        let definition = table.definition().clone();
        // No writes race on a restored or imported table. If the new index lost one, the restore or import would be
        // blamed.
        let has_race = self.world.has_table_races && !table.is_copy;
        let race_percent = if has_race { 100 } else { 0 };

        let index_name = self.rng.one_of(&GLOBAL_INDEXES);
        let mut index = self.global_index(index_name, &definition);
        if self.percent_chance_if(EXTRAS_FEATURE, 25) && !definition.is_provisioned() {
            derive_maxima_from_units(&mut index);
        }
        // A run creates few indexes, so most use the form that is harder for a service: AttributeDefinitions lists only
        // the new index's keys.
        let setting = Setting::ToggleIndex { index, defines_only_own_keys: self.rng.chance(85) };
        self.apply_perhaps_amid_writes(race_percent, name, Configure(name, setting));
    }

    /// Changes the stream, the capacity, the protection or another setting of a table. A protected table then has to
    /// reject its deletion.
    pub fn change_setting(&mut self, table: Name) {
        let Some(setting) = self.any_change(table) else {
            return;
        };
        let change = Configure(table, setting);
        let is_changed = self.apply_perhaps_amid_writes(WRITES_DURING_CHANGE_PERCENT, table, change);
        // The service has to reject the deletion, so the table stays.
        if is_changed && self.is_protected(table) {
            self.apply(Operation::DeleteTable(table));
        }
    }

    /// One of the changes that are possible for this table with the program's features.
    fn any_change(&mut self, table: Name) -> Option<Setting> {
        let view = self.rng.one_of(&STREAM_VIEWS);
        // Each change with the feature that it needs. Those that are listed twice are twice as likely.
        let candidates = vec![
            (Feature::Streams, Some(Setting::ToggleStream(view))),
            (Feature::CapacityChanges, self.change_of_capacity(table)),
            (Feature::CapacityChanges, self.change_of_capacity(table)),
            (EXTRAS_FEATURE, self.change_of_class_encryption_or_maxima(table)),
            (EXTRAS_FEATURE, self.change_of_class_encryption_or_maxima(table)),
            (EXTRAS_FEATURE, Some(Setting::ToggleProtection)),
            (EXTRAS_FEATURE, Some(Setting::ToggleTag)),
        ];
        for (feature, setting) in self.rng.shuffled(candidates) {
            if self.has(feature) && setting.is_some() {
                return setting;
            }
        }
        None
    }

    /// The other billing mode, more capacity, or new maxima for indexes. It never generates less capacity, because
    /// decreases have a quota (clause TABLE-022). `None` if the generate has changed nothing.
    fn change_of_capacity(&mut self, table: Name) -> Option<Setting> {
        let old = self.state().table(table)?.definition().clone();
        let mut new = old.clone();
        if self.rng.chance(45) {
            self.switch_billing_mode(&mut new);
        } else if old.is_provisioned() {
            self.raise_provisioned_capacity(&mut new);
        } else {
            self.change_maxima_of_indexes(&mut new);
        }
        (new != old).then_some(Setting::Capacity(new))
    }

    pub fn switch_billing_mode(&mut self, definition: &mut Definition) {
        definition.capacity_units = match definition.capacity_units {
            Some(_) => None,
            None => Some(self.capacity_units()),
        };
        for index in &mut definition.indexes {
            index.maxima_offset = None;
        }
    }

    /// May raise the capacity of a provisioned table, and that of each global index.
    fn raise_provisioned_capacity(&mut self, definition: &mut Definition) {
        if let Some(units) = &mut definition.capacity_units {
            *units += self.rng.below(3);
        }
        for index in global_indexes(definition) {
            if self.rng.chance(INDEX_CAPACITY_CHANGE_PERCENT) {
                index.units += 1;
            }
        }
    }

    /// May give new maxima to each global index of a table that is billed on demand.
    fn change_maxima_of_indexes(&mut self, definition: &mut Definition) {
        for index in global_indexes(definition) {
            if self.percent_chance_if(EXTRAS_FEATURE, INDEX_CAPACITY_CHANGE_PERCENT) {
                // This asks for no capacity: `units` is not sent while the table is billed on demand. It is raised only
                // to get an offset that the index has not had yet.
                index.units += 1;
                derive_maxima_from_units(index);
            }
        }
    }

    /// A change of the table's class, encryption or maxima. `None` for a restored or imported table, whose inherited
    /// settings are unknown.
    fn change_of_class_encryption_or_maxima(&mut self, name: Name) -> Option<Setting> {
        let changes = self.changes_of_fields(name)?;
        Some(Setting::Field(self.rng.one_of(&changes)))
    }

    /// One field of UpdateTable for each of the changes that [`Self::change_of_class_encryption_or_maxima`] chooses
    /// from.
    pub fn changes_of_fields(&mut self, name: Name) -> Option<Vec<Value>> {
        let table = self.machine.state.table(name)?;
        // An ordinary program accepts a rejection, such as that of a class which the table has already.
        if !table.comes_from_create_table() && !self.machine.is_ordinary() {
            return None;
        }
        let class = if table.requested.is("TableClass", INFREQUENT_ACCESS) { STANDARD } else { INFREQUENT_ACCESS };
        let has_kms_key = table.requested.at("/SSESpecification/Enabled") == true;
        let encryption = if has_kms_key {
            Encryption::Default
        } else {
            self.rng.one_of(&[Encryption::ManagedKey, Encryption::NamedKey])
        };
        let maxima = maxima(self.rng.between(500, 900));
        let mut changes =
            vec![json!({ "TableClass": class }), json!({ "SSESpecification": encryption.sse_specification() })];
        if !table.definition().is_provisioned() {
            changes.push(json!({ "OnDemandThroughput": maxima }));
        }
        Some(changes)
    }
}

fn global_indexes(definition: &mut Definition) -> impl Iterator<Item = &mut IndexDefinition> {
    definition.indexes.iter_mut().filter(|it| !it.is_local)
}

/// Records the maxima that a CreateTable with these options gives to the global indexes. Descriptions are compared with
/// the definition, so it must have the same offsets that `Definition::input` puts into the request.
fn record_maxima_of_indexes(definition: &mut Definition, options: RequestOptions) {
    if options.has_maxima && !definition.is_provisioned() {
        for (position, index) in global_indexes(definition).enumerate() {
            index.maxima_offset = Some(options.maxima_offset_of_index(position));
        }
    }
}

/// Gives maxima to an index of an existing table. Its `units` serve as the offset, because they differ between the
/// global indexes.
fn derive_maxima_from_units(index: &mut IndexDefinition) {
    index.maxima_offset = Some(index.units);
}
