//! Draws the indexes and the settings of a table, and their changes.

use lookback_cases::json::Json;
use serde_json::{Value, json};

use super::Draw;
use crate::Feature;
use crate::definition::{Attribute, CAPACITY_UNITS, Definition, Index};
use crate::invariant::{GLOBAL_INDEXES, LOCAL_INDEX};
use crate::operation::Operation::{self, Configure};
use crate::operation::{Name, Setting};
use crate::options::{Encryption, Options, maxima};

/// It stands for all optional settings.
const SETTINGS: Feature = Feature::DeletionProtection;
const VIEWS: [&str; 4] = ["KEYS_ONLY", "OLD_IMAGE", "NEW_IMAGE", "NEW_AND_OLD_IMAGES"];
const CLASSES: [&str; 2] = ["STANDARD", "STANDARD_INFREQUENT_ACCESS"];

impl Draw {
    fn any_index(&mut self, name: &'static str, schema: &[Attribute]) -> Option<Index> {
        let ([g, h], hash) = (self.world.index_keys, *schema.first()?);
        let keys = match name {
            LOCAL_INDEX => vec![schema.get(1).map(|_| hash)?, self.rng.pick(g, &[h])],
            _ => self.rng.choose(&[
                vec![g],
                vec![h],
                vec![g, h],
                vec![g, h],
                vec![g, hash],
                schema.iter().rev().copied().collect(),
            ])?,
        };
        let mut index = Index::new(name, keys, name == LOCAL_INDEX);
        let included = self.rng.pick(&["a", "n"][..], &[&["m", "b", "s"], &["n"]]);
        index.included = self.rng.pick(None, &[Some(&[][..]), Some(included)]);
        index.units += self.rng.below(10)
            + if GLOBAL_INDEXES.last() == Some(&name) {
                100
            } else {
                0
            };
        Some(index)
    }

    pub(super) fn definition(&mut self, schema: &[Attribute]) -> Definition {
        let mut definition = Definition::of(schema);
        let global = GLOBAL_INDEXES.map(|it| (it, Feature::GlobalIndexes));
        for (name, feature) in global
            .into_iter()
            .chain([(LOCAL_INDEX, Feature::LocalIndexes)])
        {
            if self.maybe(feature, self.world.index_percent) {
                definition.indexes.extend(self.any_index(name, schema));
            }
        }
        definition.capacity_units = self
            .maybe(Feature::CapacityChanges, 25)
            .then(|| CAPACITY_UNITS + self.rng.below(10));
        definition
    }

    pub(super) fn create_table(&mut self, _: Name) -> Option<()> {
        let (name, (schema, _)) = (self.target(None)?, self.rng.choose(&self.world.schemas)?);
        let (mut definition, options) = (
            self.definition(&schema),
            self.machine.any_options(&mut self.rng, SETTINGS),
        );
        // The maxima that the options give the indexes.
        let global = definition
            .indexes
            .iter_mut()
            .filter(|it| !it.is_local && options.has_maxima);
        for (index, position) in global
            .zip(1..)
            .filter(|_| definition.capacity_units.is_none())
        {
            index.maxima = Some(10 * position + options.offset);
        }
        let stream = self.rng.choose(&VIEWS).filter(|_| self.chance(80));
        let stream = stream.map_or(
            json!({ "StreamEnabled": false }),
            |it| json!({ "StreamEnabled": true, "StreamViewType": it }),
        );
        let tags = [
            ("team", self.rng.pick("a b", &["é/1"])),
            ("cost:centre", ""),
        ];
        let may_protect = self.machine.state.wait_s_left.is_none();
        let fields = json!({
            "StreamSpecification": self.maybe(Feature::Streams, 20).then_some(stream),
            "TableClass": self.rng.choose(&CLASSES).filter(|_| self.maybe(SETTINGS, 20)),
            "Tags": self.maybe(SETTINGS, 15).then(|| tags.map(|it| json!({ "Key": it.0, "Value": it.1 }))),
            "DeletionProtectionEnabled": self.maybe(SETTINGS, 15).then(|| self.chance(50) && may_protect),
        });
        self.apply(Operation::CreateTableWith(
            name, definition, options, fields,
        ))
    }

    pub(super) fn index(&mut self, table: Name) -> Option<()> {
        self.require(Feature::IndexChanges)?;
        let definition = self.machine.state.table(table)?.shape.definition.clone();
        let name = self.rng.choose(&GLOBAL_INDEXES)?;
        let mut index = self.any_index(name, &definition.keys)?;
        index.maxima = (self.maybe(SETTINGS, 25) && definition.capacity_units.is_none())
            .then_some(index.units);
        // A run creates few indexes, and the request that defines only their own attributes is the harder one.
        let change = Configure(table, Setting::ToggleIndex(index, self.chance(85)));
        // No twin repeats a race, so on a copy its path would be blamed.
        let races = self.world.has_table_races && !self.machine.state.table(table)?.is_copy;
        self.amid_writes(table, if races { 100 } else { 0 }, change)
    }

    pub(super) fn setting(&mut self, table: Name) -> Option<()> {
        let settings = vec![
            (
                Feature::Streams,
                self.rng.choose(&VIEWS).map(Setting::ToggleStream),
            ),
            (
                Feature::CapacityChanges,
                self.capacity(table).map(Setting::Capacity),
            ),
            (
                Feature::CapacityChanges,
                self.capacity(table).map(Setting::Capacity),
            ),
            (SETTINGS, self.field(table).map(Setting::Field)),
            (SETTINGS, self.field(table).map(Setting::Field)),
            (SETTINGS, Some(Setting::ToggleProtection)),
        ];
        let mut settings = self.rng.sample(settings, usize::MAX).into_iter();
        let setting =
            settings.find_map(|(feature, it)| it.filter(|_| self.machine.has(feature)))?;
        self.amid_writes(table, 20, Configure(table, setting))?;
        self.machine
            .state
            .table(table)?
            .is_protected()
            .then_some(())?;
        self.apply(Operation::DeleteTable(table))
    }

    /// The other billing mode, or more capacity for the table, for an index or for both. A decrease has a quota (TABLE-022).
    fn capacity(&mut self, table: Name) -> Option<Definition> {
        let old = self.machine.state.table(table)?.shape.definition.clone();
        let (mut new, switches) = (old.clone(), self.chance(45));
        new.capacity_units = match old.capacity_units {
            None => switches.then(|| CAPACITY_UNITS + self.rng.below(10)),
            Some(units) => (!switches).then(|| units + self.rng.below(3)),
        };
        for index in new.indexes.iter_mut().filter(|it| !it.is_local) {
            let is_raised = !switches
                && self.chance(60)
                && (old.capacity_units.is_some() || self.machine.has(SETTINGS));
            index.units += u64::from(is_raised);
            index.maxima = match new.capacity_units {
                None if is_raised => Some(index.units),
                _ => index.maxima.filter(|_| !switches),
            };
        }
        (new != old).then_some(new)
    }

    /// Another class, encryption or maxima than the table has. What a copy has inherited is not known.
    fn field(&mut self, table: Name) -> Option<Value> {
        let table = self
            .machine
            .state
            .table(table)
            .filter(|it| it.is_created())?;
        let class = CLASSES
            .into_iter()
            .find(|it| *it != table.requested.text("TableClass").unwrap_or("STANDARD"));
        let encryption = match table.requested.at("/SSESpecification/Enabled") == true {
            true => Encryption::Default,
            false => self
                .rng
                .pick(Encryption::ManagedKey, &[Encryption::NamedKey]),
        };
        let encryption = Options {
            encryption: Some(encryption),
            ..Options::default()
        };
        let mut fields = vec![
            json!({ "TableClass": class }),
            json!({ "SSESpecification": encryption.table_encryption() }),
        ];
        let own = json!({ "OnDemandThroughput": maxima(self.rng.between(500, 900)) });
        fields.extend(
            table
                .shape
                .definition
                .capacity_units
                .is_none()
                .then_some(own),
        );
        self.rng.choose(&fields)
    }
}
