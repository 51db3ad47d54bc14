//! Generates the optional fields of restores, exports and imports. Each field is chosen independently, so that every
//! pair of them eventually occurs in one request.
//!
//! Both the generator of programs and `invariant` call these, each with its own source of random numbers.

use lookback_traffic::rng::SeededRng;

use crate::Feature;
use crate::definition::{GLOBAL_INDEXES, LOCAL_INDEX};
use crate::object::ImportFormat;
use crate::operation::{Export, ExportScope, Name, Overrides};
use crate::options::{Defaults, Encryption, RequestOptions};
use crate::random::Random;
use crate::selection::{ExportFilter, Expressions};
use crate::state::MachineState;

/// How many filters are generated in search of one that selects only some items.
const FILTER_TRIES: usize = 4;
/// On how many items each of them is tried.
const FILTER_SAMPLE: usize = 20;

impl MachineState {
    /// Random options for a request, or the default options if the program does not use `feature`.
    pub fn any_options(&self, rng: &mut SeededRng, feature: Feature) -> RequestOptions {
        if !self.has(feature) {
            return RequestOptions::default();
        }
        let encryptions = [Encryption::Default, Encryption::ManagedKey, Encryption::NamedKey];
        RequestOptions {
            defaults: rng.one_of(&[Defaults::Usual, Defaults::Stated, Defaults::Omitted]),
            encryption: if rng.one_in(3) { Some(rng.one_of(&encryptions)) } else { None },
            names_bucket_owner: rng.one_in(4),
            has_maxima: rng.one_in(4),
            // Shifts the capacities in the request, so that they differ from those of other requests.
            offset: rng.below(10),
        }
    }

    /// An export of this scope, with a random prefix, format, filter and options.
    pub fn any_export(&self, rng: &mut SeededRng, table: Name, scope: ExportScope) -> Export {
        let prefix = self.any_export_prefix(rng);
        let is_ion = rng.chance(40) && self.has(Feature::IonExports);
        let has_filter = rng.chance(20) && self.has(Feature::FilteredExports);
        Export {
            table,
            scope,
            prefix,
            format: if is_ion { ImportFormat::Ion } else { ImportFormat::Json },
            is_open_ended: false,
            filter: has_filter.then(|| self.any_filter(rng, table, scope)),
            options: self.any_options(rng, Feature::ExportOptions),
        }
    }

    /// Usually "out", and sometimes a prefix that begins with it, or none.
    fn any_export_prefix(&self, rng: &mut SeededRng) -> Option<&'static str> {
        let usual = Some("out");
        // An export without a prefix needs a whole bucket, which a run on AWS may not have.
        let none_if_allowed = if self.has(Feature::ExportOptions) { None } else { usual };
        rng.one_of(&[none_if_allowed, usual, usual, usual, Some("out2"), Some("out/deep")])
    }

    /// A filter with at least one of a key condition, a filter expression and a projection.
    fn any_filter(&self, rng: &mut SeededRng, table: Name, scope: ExportScope) -> ExportFilter {
        // Nothing documents what a key condition or a projection does to the records of an incremental export, so that
        // gets neither.
        let is_full = !scope.is_incremental();
        let has_key_condition = is_full && rng.one_in(3);
        let has_projection = is_full && rng.one_in(2);
        let needs_filter = !has_key_condition && !has_projection;
        let expressions = Expressions { has_filter: needs_filter || rng.one_in(2), has_projection };
        let filters: [ExportFilter; FILTER_TRIES] =
            std::array::from_fn(|_| ExportFilter { expressions, has_key_condition, seed: Some(rng.new_seed()) });
        // Prefer a filter that selects some items but not all, because it can reveal errors in both directions.
        let [first, ..] = filters;
        let splitting = filters.into_iter().find(|&it| self.is_split_by(table, it));
        splitting.unwrap_or(first)
    }

    /// Whether a filter selects some of a table's first items, but not all.
    fn is_split_by(&self, name: Name, filter: ExportFilter) -> bool {
        let Some(table) = self.table(name) else {
            return false;
        };
        let selection = filter.selection(table.definition());
        let contents = table.history.present();
        let items = contents.certain_items().take(FILTER_SAMPLE);
        let verdicts: Vec<bool> = items.map(|item| selection.view(item).is_some()).collect();
        verdicts.contains(&true) && verdicts.contains(&false)
    }

    /// Random ways in which a restored table differs from its source.
    pub fn any_overrides(&self, rng: &mut SeededRng) -> Overrides {
        let lists_global_indexes = rng.chance(25) && self.may_override(Feature::GlobalIndexes);
        let lists_local_indexes = rng.chance(35) && self.may_override(Feature::LocalIndexes);
        let provisioned_percent = if lists_global_indexes { 25 } else { 10 };
        let provisions = rng.chance(provisioned_percent) && self.may_override(Feature::CapacityChanges);
        let is_on_demand = rng.chance(15) && self.may_override(Feature::RestoreOptions);
        Overrides {
            global: lists_global_indexes.then(|| most_of(rng, &GLOBAL_INDEXES)),
            local: lists_local_indexes.then(|| most_of(rng, &[LOCAL_INDEX])),
            provisions,
            is_on_demand,
            options: self.any_options(rng, Feature::RestoreOptions),
        }
    }

    fn may_override(&self, feature: Feature) -> bool {
        self.has(Feature::Overrides) && self.has(feature)
    }
}

/// Keeps each name two times in three.
fn most_of(rng: &mut SeededRng, names: &[&'static str]) -> Vec<&'static str> {
    names.iter().copied().filter(|_| !rng.one_in(3)).collect()
}
