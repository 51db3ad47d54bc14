//! The parameters of one random program: its table names, its keys, and whether it has hard values, rejected requests or races. `Draw::new`
//! chooses them from the plan.
//!
//! - *Hard* keys and values are those that a careless service alters or confuses (see `hard`).
//! - A *pool* is the set of keys that get most writes in the tables of one key schema.
//! - A *burst* is a scheduled program with much data, or with every variant of one thing.
//! - A *goal* is something that a run should try at least once, such as a kill during an export.

use lookback_traffic::rng::SeededRng;

use super::bursts::{Burst, DELETED_ITEMS_MAX};
use super::keys::KeyPool;
use super::{Draw, Plan};
use crate::attribute::Attribute;
use crate::attribute::Scalar::{self, B, N, S};
use crate::object::Encoding;
use crate::operation::Name;
use crate::random::Random;
use crate::state::expiry::{EXPIRES, expiry_names};
use crate::{Item, Known};

/// The types of the partition key and of the sort key. Consecutive programs begin at consecutive entries, so a short run has them all.
const KEY_TYPES: [&[Scalar]; 11] = [
    &[S, S],
    &[B, N],
    &[S, N],
    &[N, B],
    &[S, S],
    &[S],
    &[N, S],
    &[B],
    &[N, N],
    &[S, B],
    &[N],
];
/// The names of the partition key and of the sort key. One pair is not in alphabetical order, and one needs placeholders.
const KEY_NAMES: [[&str; 2]; 5] = [
    ["pk", "sk"],
    ["pk", "sk"],
    ["pk", "sk"],
    ["sk", "pk"],
    ["user.id", "name"],
];
const FIRST_TABLE: Name = "t";
/// Names that a service would confuse with `t` or with each other if it matched by prefix, or normalised case or punctuation.
const FURTHER_TABLES: [Name; 5] = ["t2", "t-2", "t.2", "t_2", "T"];
/// The usual chance that a table has each of its possible indexes.
const INDEX_PERCENT: u32 = 45;

#[derive(Clone)]
pub(super) struct World {
    /// The names that its tables can have.
    pub names: Vec<Name>,
    /// One for each key schema of its tables.
    pub key_pools: Vec<KeyPool>,
    /// The attribute `g`, a key of indexes. Several items share each of its values.
    pub group_key: Attribute,
    /// The attribute `h`, a key of indexes. Fewer items share one of its values, so an index can sort them by it.
    pub rank_key: Attribute,
    /// The attribute that usually holds the time to live, and one that sometimes does.
    pub expiry_name: &'static str,
    pub other_expiry_name: &'static str,
    /// The folders of its uploads so far.
    pub folders: Vec<Folder>,
    /// The chance that a table has each of its possible indexes.
    pub index_percent: u32,
    pub has_small_data: bool,
    pub has_hard_values: bool,
    /// Whether it has requests that are rejected, and jobs that fail.
    pub has_rejections: bool,
    /// Whether writes race with DeleteTable and with the creation of indexes.
    pub has_table_races: bool,
}

/// What all objects in one folder have in common.
#[derive(Clone)]
pub(super) struct Folder {
    pub encoding: Encoding,
    pub schema: Vec<Attribute>,
}

impl World {
    pub fn new(rng: &mut SeededRng, plan: &Plan) -> Self {
        let key_pools = key_pools(rng, plan);
        // Each key schema can have a table at the same time.
        let further_count = rng.one_of(&[1, 1, 2]).max(key_pools.len() - 1);
        let mut names = vec![FIRST_TABLE];
        names.extend(rng.sample(FURTHER_TABLES.to_vec(), further_count));
        let expiry_names: Vec<&str> = expiry_names().collect();
        Self {
            names,
            key_pools,
            group_key: Attribute::new("g", rng.one_of(&[S, N])),
            rank_key: Attribute::new("h", rng.one_of(&[S, N, B])),
            expiry_name: rng.pick(EXPIRES, &expiry_names),
            other_expiry_name: rng.pick(EXPIRES, &expiry_names),
            folders: Vec::new(),
            index_percent: match plan.burst {
                Some(Burst::Writes) => 100,
                Some(_) => INDEX_PERCENT,
                None => rng.one_of(&[15, INDEX_PERCENT, 85]),
            },
            has_small_data: plan.has_small_data,
            has_hard_values: !rng.one_in(5) || plan.burst == Some(Burst::Keys),
            has_rejections: plan.burst.is_none() && !rng.one_in(4),
            has_table_races: plan.number % 8 == 1,
        }
    }

    pub fn index_keys(&self) -> [Attribute; 2] {
        [self.group_key, self.rank_key]
    }

    /// The keys that get most writes in a table with this schema.
    pub fn keys(&self, schema: &[Attribute]) -> &[Item] {
        let pool = self.key_pools.iter().find(|pool| pool.schema == schema);
        &pool.known("the keys of a schema").keys
    }

    /// Turns off races and rejected requests, which could end a program before it reaches its goals. Also makes indexes likely, because
    /// many goals need them.
    pub fn prepare_for_goals(&mut self) {
        self.has_table_races = false;
        self.has_rejections = false;
        self.index_percent = self.index_percent.max(INDEX_PERCENT);
    }

    /// Removes the hard keys and values.
    pub fn make_plain(&mut self) {
        self.has_hard_values = false;
        for pool in &mut self.key_pools {
            pool.make_plain();
        }
    }
}

fn key_pools(rng: &mut SeededRng, plan: &Plan) -> Vec<KeyPool> {
    let names = rng.one_of(&KEY_NAMES);
    let key_types = key_types(rng, plan);
    let hard_pair_count = match plan.burst {
        Some(Burst::Keys) => usize::MAX,
        Some(_) => 0,
        // A service that rejects some hard key must still get through some programs.
        None => rng.one_of(&[0, 3, 3, 3]),
    };
    let mut pools = Vec::new();
    for types in key_types {
        let keys = names.into_iter().zip(types);
        let schema = keys
            .map(|(name, &kind)| Attribute::new(name, kind))
            .collect();
        pools.push(KeyPool::new(rng, schema, hard_pair_count));
    }
    pools
}

/// The types of each key schema of a program.
fn key_types(rng: &mut SeededRng, plan: &Plan) -> Vec<&'static [Scalar]> {
    let first = plan.seed.wrapping_add(plan.number) % KEY_TYPES.len() as u64;
    let in_turn = KEY_TYPES
        .into_iter()
        .cycle()
        .skip(first as usize)
        .step_by(3);
    match plan.burst {
        None => in_turn.take(rng.one_of(&[1, 2])).collect(),
        Some(Burst::Keys) => vec![&[S, S], &[B, B], &[N, N]],
        Some(Burst::Items(..DELETED_ITEMS_MAX) | Burst::Versions(_)) => in_turn.take(1).collect(),
        // The items of the other bursts have a sort key, and have to fit into CSV.
        Some(_) => in_turn
            .filter(|types| types.len() == 2 && !types.contains(&B))
            .take(1)
            .collect(),
    }
}

impl Draw {
    /// One of the program's key schemas.
    pub fn any_schema(&mut self) -> Vec<Attribute> {
        self.rng.one_of(&self.world.key_pools).schema
    }
}
