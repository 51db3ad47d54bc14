//! Draws the fields of restores, exports and imports. Each is drawn by itself, so that any two meet.

use std::collections::BTreeSet;

use lookback_traffic::rng::SeededRng;

use crate::invariant::{GLOBAL_INDEXES, LOCAL_INDEX};
use crate::operation::{Export, Name, Overrides, Scope};
use crate::options::{Defaults, Encryption, Filter, Options};
use crate::{Feature, Machine};

impl Machine {
    pub(crate) fn any_options(&self, rng: &mut SeededRng, feature: Feature) -> Options {
        if !self.has(feature) {
            return Options::default();
        }
        let keys = [Encryption::ManagedKey, Encryption::NamedKey];
        Options {
            defaults: rng.pick(Defaults::Usual, &[Defaults::Stated, Defaults::Omitted]),
            encryption: (rng.below(3) == 0).then(|| rng.pick(Encryption::Default, &keys)),
            names_bucket_owner: rng.below(4) == 0,
            has_maxima: rng.below(4) == 0,
            offset: rng.below(10),
        }
    }

    fn any_filter(&self, rng: &mut SeededRng, table: Name, scope: Scope) -> Filter {
        // No clause says what the other two expressions do to the records of an incremental export.
        let is_full = !matches!(scope, Scope::Period { .. });
        let [has_key_condition, has_projection] = [3, 2].map(|it| is_full && rng.below(it) == 0);
        let has_condition = !(has_key_condition || has_projection) || rng.below(2) == 0;
        let filters = [(); 4].map(|()| Filter {
            has_condition,
            has_key_condition,
            has_projection,
            seed: Some(rng.below(u64::MAX)),
        });
        // One that selects all items or none says least.
        let splits = |filter: &Filter| {
            self.state.table(table).is_some_and(|table| {
                let (selection, contents) = (
                    filter.selection(&table.shape.definition),
                    table.history.present(),
                );
                let verdicts = contents
                    .certain_items()
                    .take(20)
                    .map(|it| selection.view(it).is_some());
                BTreeSet::from_iter(verdicts).len() == 2
            })
        };
        let [first, ..] = filters;
        filters.into_iter().find(splits).unwrap_or(first)
    }

    pub(crate) fn any_export(&self, rng: &mut SeededRng, table: Name, scope: Scope) -> Export {
        let prefixes = ["out", "out", "out", "out2", "out/deep"].map(Some);
        // An export without a prefix needs a whole bucket, which a run on AWS may not have.
        let shortest = Some("out").filter(|_| !self.has(Feature::ExportOptions));
        Export {
            table,
            scope,
            prefix: rng.pick(shortest, &prefixes),
            is_open_ended: false,
            is_ion: rng.chance_per_mille(400) && self.has(Feature::IonExports),
            filter: (rng.chance_per_mille(200) && self.has(Feature::FilteredExports))
                .then(|| self.any_filter(rng, table, scope)),
            options: self.any_options(rng, Feature::ExportOptions),
        }
    }

    pub(crate) fn any_overrides(&self, rng: &mut SeededRng) -> Overrides {
        let mut is_drawn = |feature, per_mille| {
            rng.chance_per_mille(per_mille) && self.has(feature) && self.has(Feature::Overrides)
        };
        let global = is_drawn(Feature::GlobalIndexes, 250);
        let local = is_drawn(Feature::LocalIndexes, 350);
        let provisions = is_drawn(Feature::CapacityChanges, if global { 250 } else { 100 });
        let is_on_demand = is_drawn(Feature::RestoreOptions, 150);
        let mut some =
            |names: &[&'static str]| names.iter().copied().filter(|_| rng.below(3) > 0).collect();
        Overrides {
            global: global.then(|| some(&GLOBAL_INDEXES)),
            local: local.then(|| some(&[LOCAL_INDEX])),
            provisions,
            is_on_demand,
            options: self.any_options(rng, Feature::RestoreOptions),
        }
    }
}
