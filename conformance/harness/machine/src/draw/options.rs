//! Generates the optional fields of restores, exports and imports. Each field is chosen independently, so that every pair of them
//! eventually occurs in one request.
//!
//! These are methods of `State` rather than `Draw`, because `invariant` also calls them, with its own random generator.

use lookback_traffic::rng::SeededRng;

use crate::Feature;
use crate::definition::{GLOBAL_INDEXES, LOCAL_INDEX};
use crate::object::Format;
use crate::operation::{Export, Name, Overrides, Scope};
use crate::options::{Defaults, Encryption, Options};
use crate::random::Random;
use crate::selection::{Expressions, Filter};
use crate::state::State;

/// How many filters are drawn in search of one that selects only some items.
const FILTER_TRIES: usize = 4;
/// On how many items each of them is tried.
const FILTER_SAMPLE: usize = 20;

impl State {
    /// Random options for a request, or the default options if the program does not use `feature`.
    pub fn any_options(&self, rng: &mut SeededRng, feature: Feature) -> Options {
        if !self.has(feature) {
            return Options::default();
        }
        let encryptions = [
            Encryption::Default,
            Encryption::ManagedKey,
            Encryption::NamedKey,
        ];
        Options {
            defaults: rng.one_of(&[Defaults::Usual, Defaults::Stated, Defaults::Omitted]),
            encryption: rng.one_in(3).then(|| rng.one_of(&encryptions)),
            names_bucket_owner: rng.one_in(4),
            has_maxima: rng.one_in(4),
            offset: rng.below(10),
        }
    }

    pub fn any_export(&self, rng: &mut SeededRng, table: Name, scope: Scope) -> Export {
        let usual = Some("out");
        // An export without a prefix needs a whole bucket, which a run on AWS may not have.
        let shortest = if self.has(Feature::ExportOptions) {
            None
        } else {
            usual
        };
        let prefix = rng.one_of(&[
            shortest,
            usual,
            usual,
            usual,
            Some("out2"),
            Some("out/deep"),
        ]);
        let is_ion = rng.chance(40) && self.has(Feature::IonExports);
        let has_filter = rng.chance(20) && self.has(Feature::FilteredExports);
        Export {
            table,
            scope,
            prefix,
            format: if is_ion { Format::Ion } else { Format::Json },
            is_open_ended: false,
            filter: has_filter.then(|| self.any_filter(rng, table, scope)),
            options: self.any_options(rng, Feature::ExportOptions),
        }
    }

    fn any_filter(&self, rng: &mut SeededRng, table: Name, scope: Scope) -> Filter {
        // No clause says what a key condition or a projection does to the records of an incremental export.
        let is_full = !scope.is_incremental();
        let has_key_condition = is_full && rng.one_in(3);
        let has_projection = is_full && rng.one_in(2);
        let needs_filter = !has_key_condition && !has_projection;
        let expressions = Expressions {
            has_filter: needs_filter || rng.one_in(2),
            has_projection,
        };
        let filters: [Filter; FILTER_TRIES] = std::array::from_fn(|_| Filter {
            expressions,
            has_key_condition,
            seed: Some(rng.new_seed()),
        });
        // Prefer a filter that selects some items but not all, because it can reveal errors in both directions.
        let best = filters.into_iter().find(|&it| self.is_split_by(table, it));
        let [first, ..] = filters;
        best.unwrap_or(first)
    }

    /// Whether a filter selects some of a table's first items, but not all.
    fn is_split_by(&self, name: Name, filter: Filter) -> bool {
        let Some(table) = self.table(name) else {
            return false;
        };
        let selection = filter.selection(table.definition());
        let contents = table.history.present();
        let items = contents.certain_items().take(FILTER_SAMPLE);
        let verdicts: Vec<bool> = items.map(|item| selection.view(item).is_some()).collect();
        verdicts.contains(&true) && verdicts.contains(&false)
    }

    pub fn any_overrides(&self, rng: &mut SeededRng) -> Overrides {
        let mut overrides = |feature, percent| {
            rng.chance(percent) && self.has(feature) && self.has(Feature::Overrides)
        };
        let names_global = overrides(Feature::GlobalIndexes, 25);
        let names_local = overrides(Feature::LocalIndexes, 35);
        let provisions = overrides(Feature::CapacityChanges, if names_global { 25 } else { 10 });
        let is_on_demand = overrides(Feature::RestoreOptions, 15);
        Overrides {
            global: names_global.then(|| most_of(rng, &GLOBAL_INDEXES)),
            local: names_local.then(|| most_of(rng, &[LOCAL_INDEX])),
            provisions,
            is_on_demand,
            options: self.any_options(rng, Feature::RestoreOptions),
        }
    }
}

/// Keeps each name two times in three.
fn most_of(rng: &mut SeededRng, names: &[&'static str]) -> Vec<&'static str> {
    names.iter().copied().filter(|_| !rng.one_in(3)).collect()
}
