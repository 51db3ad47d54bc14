//! Edge-case data that storage layers, serialisers and copy loops tend to get wrong.
//!
//! A [`Dataset`] is a table definition and a series of rounds of writes. The first round loads the table; each later
//! one overwrites, deletes and adds items. The dataset records which writes the service acknowledged, so its
//! [`Contents`] can be computed again at any time from a few bytes of JSON.
//!
//! Each write carries the item that it should leave. No expression is evaluated here, so the expected items share no
//! logic with the reference model of DynamoDB.

mod cache;
mod contents;
mod documents;
mod explain;
mod items;
mod mixed;
mod operations;
mod rounds;
mod schema;
pub mod values;

use std::collections::BTreeSet;

use lookback_files::limits::{DATASET, DATASET_LARGE, DATASET_MANY, Limit};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use cache::ContentsCache;
pub use contents::Contents;
pub use operations::{Effect, Expected, Write};
pub use schema::{Index, Key, Scalar, Schema};
pub(crate) use values::edge_case_attributes_json;

/// The class of edge cases that a dataset covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Kind {
    /// The whole range of numbers, as keys and values.
    Numbers,
    /// The whole range of text, as keys, values and attribute names.
    Text,
    /// The whole range of bytes, as keys and values.
    Bytes,
    /// Deep, wide and empty containers, and names that look like metadata.
    Documents,
    /// Items up to the size limit.
    Large,
    /// More items than pages, batches and buffers hold.
    Many,
    /// Many versions of one item, and invalid writes.
    History,
    /// Random writes of every form, in a table with random keys and indexes.
    Mixed,
}

impl Kind {
    /// A short description of the data, for the title of a test case.
    pub fn description(self) -> &'static str {
        match self {
            Self::Numbers => "numbers of the whole range",
            Self::Text => "text of the whole range",
            Self::Bytes => "bytes of the whole range",
            Self::Documents => "deep, wide and empty documents",
            Self::Large => "items up to the size limit",
            Self::Many => "many items",
            Self::History => "long histories and rejected writes",
            Self::Mixed => "random writes",
        }
    }

    /// The default and the maximum of a dataset's `count`, in that order.
    fn count_bounds(self) -> (usize, Limit) {
        match self {
            Self::Numbers | Self::Text | Self::Bytes | Self::Documents => (12, DATASET),
            Self::Large => (4, DATASET_LARGE),
            Self::Many => (10_243, DATASET_MANY),
            Self::History => (35, DATASET),
            Self::Mixed => (300, DATASET),
        }
    }
}

/// A generated table after some rounds of writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Dataset {
    kind: Kind,
    #[serde(default)]
    seed: u64,
    /// According to the kind: the number of generated values or items, or of item versions or random writes per round.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    count: Option<usize>,
    /// The seed of the keys and indexes of a mixed dataset. Without it, the table has one key and no index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    layout: Option<u64>,
    /// Whether the first round writes only items that CSV can represent.
    #[serde(default)]
    flat: bool,
    #[serde(default)]
    rounds: Vec<Round>,
}

/// One completed round of writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Round {
    activity: Activity,
    /// Indexes into the round's [`Effect`]s, counted across all its writes: those whose write was unexpectedly accepted
    /// or rejected.
    deviations: BTreeSet<usize>,
}

/// What a round does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Activity {
    /// Puts the initial items in the first such round. Later ones overwrite, delete and add items.
    Write,
    /// Puts items that expire at this epoch second, beside similar ones that must stay.
    PutExpiring(u64),
    /// Deletes the expiring items, as time to live does.
    Expire,
    /// Puts, overwrites and deletes a few items without any edge case.
    Plain,
    /// Makes this many changes to a few items.
    Churn(u16),
    /// Sends a transaction with a client token, overwrites its items, and sends it again. The number tells the tokens
    /// of one table name apart.
    Replay(u32),
    /// Like [`Self::Plain`], in requests that name the table by its ARN (VALIDATION-004).
    ByArn,
    /// Like [`Self::Plain`], with a trailing zero in each key that is a number. It is still the same key (ITEM-007).
    Respelled,
}

impl Activity {
    /// The rounds that differ from [`Self::Plain`] only in how their requests are written.
    pub(crate) const NOTATIONS: [Self; 2] = [Self::ByArn, Self::Respelled];

    /// Whether it is [`Self::Plain`], in any notation.
    pub fn is_plain(self) -> bool {
        self == Self::Plain || Self::NOTATIONS.contains(&self)
    }
}

impl Dataset {
    pub(crate) fn new(kind: Kind, seed: u64) -> Self {
        Self { kind, seed, count: None, layout: None, flat: false, rounds: Vec::new() }
    }

    pub(crate) fn with_count(self, count: usize) -> Self {
        Self { count: Some(count), ..self }
    }

    /// The same dataset with random keys and indexes from this seed.
    pub(crate) fn with_random_schema(self, layout: u64) -> Self {
        Self { layout: Some(layout), ..self }
    }

    /// The same dataset, whose first round writes only items that CSV can represent ("flat" items).
    pub(crate) fn restricted_to_csv(self) -> Self {
        Self { flat: true, ..self }
    }

    /// Candidates for shrinking: datasets with fewer items or a simpler schema, the smallest first.
    pub(crate) fn simplifications(&self) -> Vec<Self> {
        let smallest = if self.flat {
            Self::new(Kind::Many, 0).with_count(1).restricted_to_csv()
        } else {
            Self::new(Kind::Mixed, 0).with_count(0)
        };
        let mut simpler = vec![smallest];
        if self.kind != Kind::Mixed && !self.flat {
            simpler.push(Self::new(Kind::Mixed, self.seed).with_count(12));
        }
        let counts = [0, self.count() / 2].into_iter().filter(|count| *count < self.count());
        simpler.extend(counts.map(|count| self.clone().with_count(count)));
        simpler.push(Self { layout: None, ..self.clone() });
        simpler.retain(|it| it != self && it.problem().is_none());
        simpler
    }

    /// The class of edge cases that it covers.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// The keys and indexes of its table.
    pub fn schema(&self) -> Schema {
        self.layout.map_or_else(|| Schema::for_kind(self.kind), Schema::random)
    }

    /// The key of an item that a mixed dataset writes in its first round, and never again.
    pub(crate) fn lasting_key(&self) -> Map<String, Value> {
        self.ordinary_key(mixed::WRITE_ONCE_KEYS_START)
    }

    fn ordinary_key(&self, number: usize) -> Map<String, Value> {
        let schema = self.schema();
        let key = schema.key_item(&schema.ordinary_key(number));
        let members = key.iter().map(|(name, value)| (name.clone(), serde_json::json!(value)));
        members.collect()
    }

    /// The same dataset with its seed incremented.
    #[must_use]
    pub fn with_next_seed(&self) -> Self {
        Self { seed: self.seed.wrapping_add(1), ..self.clone() }
    }

    /// Why the dataset cannot be generated, or `None` if its parameters are valid.
    pub fn problem(&self) -> Option<String> {
        let (_, limit) = self.kind.count_bounds();
        if let Err(exceeded) = limit.check(self.count()) {
            Some(exceeded.to_string())
        } else if self.flat && self.kind == Kind::Bytes {
            Some("binary keys cannot be flat".to_owned())
        } else if self.flat && self.kind == Kind::Mixed {
            Some("random writes cannot be flat".to_owned())
        } else if self.layout.is_some() && self.kind != Kind::Mixed {
            Some("only the kind mixed has a `layout`".to_owned())
        } else if self.kind == Kind::Many && self.count() == 0 {
            Some("`count` is at least 1 for this kind".to_owned())
        } else {
            None
        }
    }

    /// Whether its items can be written as CSV.
    pub fn is_flat(&self) -> bool {
        self.flat && self.rounds.len() <= 1
    }

    /// The number of rounds so far.
    pub fn round_count(&self) -> usize {
        self.rounds.len()
    }

    /// The writes of the next round.
    pub fn next_writes(&self, activity: Activity) -> Vec<Write> {
        self.writes_after(|| self.contents(), activity)
    }

    /// Whether this is `earlier` after zero or more further rounds.
    fn is_continuation_of(&self, earlier: &Self) -> bool {
        let Self { kind, seed, count, layout, flat, rounds } = earlier;
        (self.kind, self.seed, self.count, self.layout, self.flat) == (*kind, *seed, *count, *layout, *flat)
            && self.rounds.starts_with(rounds)
    }

    /// The writes of the next round. `contents` supplies the current items, and is called only if they are needed.
    fn writes_after(&self, contents: impl FnOnce() -> Contents, activity: Activity) -> Vec<Write> {
        // Only the writes of a mixed dataset depend on the current items.
        let before = if self.kind == Kind::Mixed { contents() } else { Contents::default() };
        rounds::writes(self, &items::initial_items(self), &before, self.rounds.len(), activity)
    }

    /// The dataset after the next round. `deviations` holds indexes into the round's [`Effect`]s, counted across all
    /// its writes: those whose write did not get the [`Expected`] response.
    #[must_use]
    pub fn after(&self, activity: Activity, deviations: BTreeSet<usize>) -> Self {
        let mut next = self.clone();
        next.rounds.push(Round { activity, deviations });
        next
    }

    /// The items that result from the acknowledged writes.
    pub fn contents(&self) -> Contents {
        let mut contents = Contents::default();
        contents.replay(self, 0, |_, _| {});
        contents
    }

    /// The acknowledged effects of the writes from a round on, in order.
    pub fn effects_since(&self, round: usize) -> Vec<Effect> {
        let mut effects = Vec::new();
        Contents::default().replay(self, 0, |number, effect| effects.extend((number >= round).then(|| effect.clone())));
        effects
    }

    fn count(&self) -> usize {
        self.count.unwrap_or(self.kind.count_bounds().0)
    }
}

#[cfg(test)]
mod tests;
