//! The definition of a table, and how restores change it.

use std::collections::BTreeSet;

use super::Overrides;
use crate::dataset::{Dataset, Index};

/// The schema and settings that a restored table inherits from its source.
#[derive(Clone, Debug)]
pub struct Definition {
    /// The generated data, which also determines the keys and the possible indexes.
    pub data: Dataset,
    /// The names of the indexes. `None` if the contract does not specify which ones the table has.
    pub indexes: Option<BTreeSet<&'static str>>,
    pub is_provisioned: bool,
}

impl Definition {
    /// An on-demand table with those indexes of the dataset's schema that `includes_index` selects.
    pub fn new(data: &Dataset, includes_index: impl Fn(&Index) -> bool) -> Self {
        let indexes = data.schema().indexes.into_iter().filter(includes_index);
        Self { data: data.clone(), indexes: Some(indexes.map(|index| index.name).collect()), is_provisioned: false }
    }

    /// Whether the table is known to have this index.
    pub fn has_index(&self, index: &Index) -> bool {
        self.indexes.iter().any(|names| names.contains(index.name))
    }

    /// The definition that a backup or restore of the table inherits. Unless `are_indexes_known`, its indexes are
    /// unspecified.
    pub fn inherited(&self, are_indexes_known: bool) -> Self {
        Self { indexes: self.indexes.clone().filter(|_| are_indexes_known), ..self.clone() }
    }

    /// The definition after a restore with these overrides.
    pub fn with_overrides(&self, overrides: Overrides) -> Self {
        let kept = Self::new(&self.data, |index| {
            self.has_index(index)
                && match overrides {
                    Overrides::None => true,
                    Overrides::WithoutGlobalIndexes => index.is_local,
                    Overrides::Provisioned => false,
                }
        });
        Self {
            is_provisioned: self.is_provisioned || overrides == Overrides::Provisioned,
            ..kept.inherited(self.indexes.is_some())
        }
    }
}
