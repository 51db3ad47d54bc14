//! The relative frequencies of item operations.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::rng::SeededRng;

/// A kind of item request. Each has its own weight in a [`Mix`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Family {
    /// PutItem.
    Put,
    /// UpdateItem that increments a counter, creating it if needed.
    Count,
    /// UpdateItem that sets a value.
    Set,
    /// DeleteItem.
    Delete,
    /// PutItem under a condition.
    PutIf,
    /// UpdateItem under a condition, such as a compare-and-swap against the client's last write.
    UpdateIf,
    /// DeleteItem under a condition.
    DeleteIf,
    /// GetItem with strong consistency.
    GetStrong,
    /// GetItem with eventual consistency.
    GetEventual,
    /// Query of a table or an index.
    Query,
    /// Scan of a table or an index.
    Scan,
    /// BatchWriteItem.
    BatchWrite,
    /// BatchGetItem.
    BatchGet,
    /// TransactWriteItems with a ClientRequestToken.
    TransactWrite,
    /// TransactGetItems.
    TransactGet,
}

impl Family {
    /// All families.
    pub const ALL: [Self; 15] = [
        Self::Put,
        Self::Count,
        Self::Set,
        Self::Delete,
        Self::PutIf,
        Self::UpdateIf,
        Self::DeleteIf,
        Self::GetStrong,
        Self::GetEventual,
        Self::Query,
        Self::Scan,
        Self::BatchWrite,
        Self::BatchGet,
        Self::TransactWrite,
        Self::TransactGet,
    ];

    /// Whether these requests unconditionally write unique values, which let a read be traced to its write.
    pub fn writes_values(self) -> bool {
        matches!(self, Self::Put | Self::Set | Self::BatchWrite | Self::TransactWrite)
    }

    /// Whether these requests are reads that can be strongly consistent for each item.
    pub fn reads(self) -> bool {
        matches!(self, Self::GetStrong | Self::Query | Self::Scan | Self::BatchGet | Self::TransactGet)
    }
}

/// The weight of each family. A family that is not listed is never used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Mix(pub BTreeMap<Family, u32>);

impl Mix {
    /// Mostly single writes and strong reads, with some of every other family.
    pub(crate) fn balanced() -> Self {
        let weight = |family| match family {
            Family::Put | Family::Set => 12,
            Family::GetStrong => 14,
            Family::Count | Family::UpdateIf => 8,
            Family::Delete | Family::GetEventual => 6,
            Family::PutIf | Family::DeleteIf | Family::BatchWrite | Family::TransactWrite => 4,
            Family::BatchGet | Family::TransactGet | Family::Query => 4,
            Family::Scan => 2,
        };
        Self(Family::ALL.into_iter().map(|family| (family, weight(family))).collect())
    }

    /// The weight of a family.
    pub fn weight(&self, family: Family) -> u32 {
        self.0.get(&family).copied().unwrap_or(0)
    }

    /// Picks a family in proportion to its weight. `None` if all weights are 0.
    pub(crate) fn draw(&self, rng: &mut SeededRng) -> Option<Family> {
        let index = rng.weighted(self.0.values().map(|weight| u64::from(*weight)))?;
        self.0.keys().nth(index).copied()
    }
}
