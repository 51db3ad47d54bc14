//! The parameters of a load.

use lookback_files::bounded;
use serde::{Deserialize, Serialize};

use crate::admin::AdminOperationKind;
use crate::keys::Popularity;
use crate::mix::Mix;
use crate::table::{KeyType, Projected, TableShape};

/// The parameters of a load, as stored in JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    pub tables: Vec<TableShape>,
    /// The distribution of accesses over each table's keys.
    pub popularity: Popularity,
    /// How large items are.
    pub sizes: Sizes,
    /// The frequencies of item operations.
    pub mix: Mix,
    /// How often writes reuse a value, repeat a transaction or use legacy parameters.
    pub values: Values,
    /// The timing of each client's calls.
    pub pace: Pace,
    /// The admin operations and their weights.
    pub deeds: Vec<(AdminOperationKind, u32)>,
    /// The minimum and maximum pause between admin operations, in microseconds.
    #[serde(deserialize_with = "bounded::time_us")]
    pub deed_pause_us: (u64, u64),
}

/// The size of the padding that is added to each item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sizes {
    /// The minimum, in bytes.
    #[serde(deserialize_with = "bounded::padding")]
    pub bytes_min: u32,
    /// The maximum, in bytes.
    #[serde(deserialize_with = "bounded::padding")]
    pub bytes_max: u32,
}

/// How often writes reuse a value, repeat a transaction or use legacy parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Values {
    /// How many writes in a thousand use one of a few shared values instead of a unique one.
    pub repeated_per_mille: u32,
    /// How many transactions in a thousand are repeated with the same token. The repetition must have no effect.
    #[serde(default)]
    pub same_token_per_mille: u32,
    /// How many single-item writes in a thousand use AttributeUpdates and Expected instead of expressions.
    #[serde(default)]
    pub legacy_per_mille: u32,
}

/// The timing of each client's calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pace {
    /// The minimum and maximum pause between two calls, in microseconds.
    #[serde(deserialize_with = "bounded::time_us")]
    pub pause_us: (u64, u64),
    /// How many pauses in a thousand are followed by a burst: several calls without pauses.
    pub burst_per_mille: u32,
    /// The maximum number of calls in a burst.
    pub burst_calls_max: u32,
    /// How many pauses in a thousand are long.
    pub quiet_per_mille: u32,
    /// The maximum length of a long pause, in microseconds.
    #[serde(deserialize_with = "bounded::time_us")]
    pub quiet_us_max: u64,
}

impl Profile {
    /// A fixed profile: [`Mix::balanced`] and every admin operation, on three tables with different schemas.
    pub fn steady() -> Self {
        let with_sort_key = TableShape {
            range: Some(KeyType::N),
            per_hash: 8,
            local_index: Some(Projected::All),
            global_index: Some(Projected::All),
            ..TableShape::hash_only(24)
        };
        let with_global_index =
            TableShape { hash: KeyType::N, global_index: Some(Projected::KeysOnly), ..TableShape::hash_only(16) };
        Self {
            tables: vec![TableShape::hash_only(32), with_sort_key, with_global_index],
            popularity: Popularity::Zipf,
            sizes: Sizes { bytes_min: 0, bytes_max: 200 },
            mix: Mix::balanced(),
            values: Values { repeated_per_mille: 50, same_token_per_mille: 100, legacy_per_mille: 100 },
            pace: Pace {
                pause_us: (1_000, 400_000),
                burst_per_mille: 30,
                burst_calls_max: 12,
                quiet_per_mille: 5,
                quiet_us_max: 3_000_000,
            },
            deeds: AdminOperationKind::ALL.into_iter().map(|kind| (kind, kind.usual_weight())).collect(),
            deed_pause_us: (2_000_000, 12_000_000),
        }
    }
}
