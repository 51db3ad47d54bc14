//! Bursts that take every hard key, every hard value or every kind of write through each path.
//!
//! In the other programs, a later write often replaces an item before a recovery has seen it. Here each has a key of its own.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Draw;
use super::hard::{hard_attributes, lookalikes};
use super::values::{numbered_key, plain};
use crate::history::key_id;
use crate::object::Encoding;
use crate::operation::{Export, Name, Number, Operation, Scope};
use crate::state::{BAND_S, PERIOD_S_MIN};
use crate::write::{ALIASED, Action, Edit, Route, Write};
use crate::{Feature, Item};

fn with<'a>(item: &Item, attributes: impl IntoIterator<Item = (&'a str, Value)>) -> Item {
    let attributes = attributes
        .into_iter()
        .map(|(name, it)| (name.to_owned(), it));
    item.clone().into_iter().chain(attributes).collect()
}

impl Draw {
    pub(super) fn every_key(&mut self) -> Option<()> {
        let tables = Vec::from_iter(
            self.world
                .names
                .iter()
                .copied()
                .zip(self.world.schemas.clone()),
        );
        for (table, (schema, keys)) in &tables {
            let definition = self.definition(schema);
            self.apply(Operation::CreateTable(table, definition))?;
            self.fill(table, keys);
            self.enable_recovery(table);
            let mut seen = BTreeSet::new();
            let keys = Vec::from_iter(keys.iter().filter(|it| seen.insert(key_id(it))));
            let changes = Vec::from_iter(keys.iter().map(|&it| match self.chance(6) {
                true => Action::Delete(it.clone()),
                false => Action::Put(self.item(it)),
            }));
            self.change_and_recover(table, &[], Write::batches(table, &changes));
            for format in self.formats(schema) {
                let items = Vec::from_iter(keys.iter().map(|it| self.row(it, format)));
                self.import_items(schema, Encoding::of(format, None), &items, usize::MAX);
            }
        }
        self.known_tables = tables.len();
        Some(())
    }

    /// Each value replaces one that resembles it, by a put or an update.
    pub(super) fn every_value(&mut self) -> Option<()> {
        let (table, schema) = self.recoverable_table()?;
        let (mut items, mut earlier, mut puts, mut updates) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for (attributes, number) in hard_attributes(&mut self.rng).into_iter().zip(1_000..) {
            let key = numbered_key(&schema, number, 7);
            let item = with(&key, attributes);
            let value = item.get("a")?.clone();
            let similar = self
                .rng
                .choose(&lookalikes(&value))
                .unwrap_or(plain("S", 0));
            earlier.push(Action::Put(with(&item, [("a", similar)])));
            match self.chance(50) {
                true => puts.push(Action::Put(item.clone())),
                false => updates.push(Write::single(
                    table,
                    Action::Update(key, [("a", Edit::Set(value))].into()),
                )),
            }
            items.push(item);
        }
        self.change_and_recover(
            table,
            &earlier,
            [Write::batches(table, &puts), updates].concat(),
        );
        for format in self.formats(&schema) {
            self.import_items(&schema, Encoding::of(format, None), &items, usize::MAX);
        }
        Some(())
    }

    /// Each action by each kind of request, on an item and on a free key, with a condition that holds or fails, and without one.
    pub(super) fn every_write(&mut self) -> Option<()> {
        let (table, schema) = self.recoverable_table()?;
        let transaction = Route::Transaction { has_token: false };
        let mut requests = vec![(Route::Batch, None)];
        requests.extend([None, Some(true), Some(false)].map(|it| (Route::Single, it)));
        requests.extend(
            self.require(Feature::LegacyUpdates)
                .map(|()| (Route::Legacy, None)),
        );
        if self.machine.has(Feature::Transactions) {
            requests.extend([(transaction, None), (transaction, Some(false))]);
        }
        let (mut earlier, mut writes) = (Vec::new(), Vec::new());
        for ((route, condition), exists) in requests
            .into_iter()
            .flat_map(|it| [(it, true), (it, false)])
        {
            for kind in 0.. {
                let key = numbered_key(&schema, 1_000 + writes.len() as u64, 3);
                let Some(action) = self.actions(&key, route).into_iter().nth(kind) else {
                    break;
                };
                earlier.extend(exists.then(|| Action::Put(self.editable_item(&key))));
                writes.push(Write {
                    condition,
                    ..Write::new(route, table, [action])
                });
            }
        }
        let writes = self.rng.sample(writes, usize::MAX);
        self.change_and_recover(table, &earlier, writes);
        Some(())
    }

    fn editable_item(&self, key: &Item) -> Item {
        let attributes = [
            ("a", plain("S", 0)),
            ("n", plain("N", 1)),
            ("s", json!({ "SS": ["x"] })),
            ("l", json!({ "L": [plain("N", 1), plain("N", 2)] })),
            ("m", json!({ "M": { "a": plain("N", 1) } })),
        ];
        let index_keys = self.world.index_keys.map(|it| (it.0, plain(it.1, 1)));
        with(key, attributes.into_iter().chain(index_keys))
    }

    /// One action of each kind that a route has.
    fn actions(&self, key: &Item, route: Route) -> Vec<Action> {
        let [indexed, _] = self.world.index_keys;
        let edits = [
            ("a", Edit::Set(plain("S", 1))),
            ("a", Edit::SetIfAbsent(plain("S", 1))),
            (ALIASED, Edit::Set(plain("S", 1))),
            ("a", Edit::Remove),
            (indexed.0, Edit::Set(plain(indexed.1, 2))),
            (indexed.0, Edit::Remove),
            // The sum does not fit a 64-bit float.
            ("n", Edit::Add(1 << 53)),
            ("s", Edit::AddToSet("y")),
            ("s", Edit::DeleteFromSet("x")),
            ("l", Edit::Append(plain("N", 3))),
            ("l", Edit::RemoveFirst),
            ("m", Edit::SetEntry(plain("N", 2))),
        ];
        let swap = [("a", Edit::SetFrom("n")), ("n", Edit::SetFrom("a"))];
        let edits = edits.map(|it| [it].into()).into_iter().chain([swap.into()]);
        let updates = Vec::from_iter(edits.map(|it| Action::Update(key.clone(), it)));
        let whole = [
            Action::Put(key.clone()),
            Action::Put(self.editable_item(key)),
            Action::Delete(key.clone()),
        ];
        match route {
            Route::Batch => whole.into(),
            Route::Legacy => updates,
            Route::Single | Route::Statement => [&whole[..], &updates].concat(),
            Route::Transaction { .. } => {
                [&whole[..], &updates, &[Action::ConditionCheck(key.clone())]].concat()
            }
        }
    }

    /// Writes the `earlier` items, changes them right after a backup, and recovers both states and the period between them.
    fn change_and_recover(&mut self, table: Name, earlier: &[Action], changes: Vec<Write>) {
        let from = self.machine.state.instants.len();
        self.send_batches(table, earlier);
        self.quiet_instant(BAND_S);
        self.apply_all(
            self.require(Feature::Backups)
                .map(|()| Operation::CreateBackup(table)),
        );
        for write in changes {
            // They count as one operation, so that they do not use up the steps of a run.
            self.machine.attempt(&Operation::Write(write));
        }
        self.quiet_instant(PERIOD_S_MIN);
        self.apply_all(
            self.require(Feature::Backups)
                .map(|()| Operation::CreateBackup(table)),
        );
        for instant in [from, from + 1] {
            self.recover(table, instant);
            self.apply(Operation::Await);
        }
        self.export_in_each_format(table, from);
    }

    fn export_in_each_format(&mut self, table: Name, from: Number) {
        let period = Scope::Period {
            from,
            to: from + 1,
            has_old_images: true,
        };
        for (feature, scope, is_ion) in [
            (Feature::Exports, Scope::Present, true),
            (Feature::IncrementalExports, period, false),
            (Feature::IncrementalExports, period, true),
        ] {
            if self.machine.has(feature) && (!is_ion || self.machine.has(Feature::IonExports)) {
                let export = Export {
                    is_ion,
                    ..Export::plain(table, scope)
                };
                self.apply_all([Operation::Export(export), Operation::Await]);
            }
        }
    }
}
