//! The random parameters that hold throughout one program: its table names, its keys, and whether it has edge-case
//! values, rejected requests or races. `Generator::new` chooses them from the [`ProgramPlan`], and all generators read
//! them.

use lookback_machine::attribute::Attribute;
use lookback_machine::attribute::Scalar::{self, B, N, S};
use lookback_machine::object::ImportEncoding;
use lookback_machine::operation::Name;
use lookback_machine::random::Random;
use lookback_machine::state::expiry::{EXPIRES, expiry_names};
use lookback_machine::{Item, Known};
use lookback_traffic::rng::SeededRng;

use super::bursts::{Burst, DELETED_ITEMS_MAX};
use super::keys::KeyPool;
use super::{Generator, ProgramPlan, everyday};

/// The types of the partition key and of the sort key. Consecutive programs begin at consecutive entries, so a short
/// run has them all.
const KEY_TYPES: [&[Scalar]; 11] =
    [&[S, S], &[B, N], &[S, N], &[N, B], &[S, S], &[S], &[N, S], &[B], &[N, N], &[S, B], &[N]];
/// The names of the partition key and of the sort key. One pair is not in alphabetical order, and one needs
/// placeholders.
const KEY_NAMES: [[&str; 2]; 5] = [["pk", "sk"], ["pk", "sk"], ["pk", "sk"], ["sk", "pk"], ["user.id", "name"]];
const FIRST_TABLE: Name = "t";
/// Names that a service would confuse with `t` or with each other if it matched by prefix, or normalised case or
/// punctuation.
const FURTHER_TABLES: [Name; 5] = ["t2", "t-2", "t.2", "t_2", "T"];
/// The usual chance that a table has each of its possible indexes.
const INDEX_PERCENT: u32 = 45;
/// How far apart in [`KEY_TYPES`] the key schemas of one program are.
const KEY_TYPE_STRIDE: usize = 3;

#[derive(Clone)]
pub(super) struct World {
    /// The names that its tables can have.
    pub names: Vec<Name>,
    /// For each key schema of its tables, the keys that get most writes.
    pub key_pools: Vec<KeyPool>,
    /// The attribute `g`, a key of indexes. Several items share each of its values.
    pub group_key: Attribute,
    /// The attribute `h`, a key of indexes. Fewer items share one of its values, so an index can sort them by it.
    pub rank_key: Attribute,
    /// The attribute that usually holds the time to live, and one that sometimes does.
    pub expiry_name: &'static str,
    pub other_expiry_name: &'static str,
    /// A number that differs by one between consecutive programs, for choices that they take turns at.
    pub rotation: u64,
    /// The folders of its uploads so far.
    pub folders: Vec<UploadFolder>,
    /// The chance that a table has each of its possible indexes.
    pub index_percent: u32,
    /// Whether it avoids large amounts of data.
    pub has_small_data: bool,
    /// Whether its items have [edge cases](super::hard) that a careless service alters or confuses.
    pub has_hard_values: bool,
    /// Whether its items have the [names and values](super::everyday) of an everyday application.
    pub has_everyday_values: bool,
    /// Whether it has requests that are rejected, and jobs that fail.
    pub has_rejections: bool,
    /// Whether writes race with DeleteTable and with the creation of indexes.
    pub has_table_races: bool,
}

/// What all uploaded objects in one S3 folder have in common.
#[derive(Clone)]
pub(super) struct UploadFolder {
    pub encoding: ImportEncoding,
    pub schema: Vec<Attribute>,
}

impl World {
    pub fn new(rng: &mut SeededRng, plan: &ProgramPlan) -> Self {
        let key_pools = key_pools(rng, plan);
        // There are two or three names, and at least one for each key schema.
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
            rotation: plan.number,
            folders: Vec::new(),
            index_percent: index_percent(rng, plan),
            has_small_data: plan.has_small_data,
            has_hard_values: !rng.one_in(5) || plan.burst == Some(Burst::Keys),
            has_everyday_values: false,
            has_rejections: plan.burst.is_none() && !rng.one_in(4),
            // One program in eight has such races.
            has_table_races: plan.number % 8 == 1,
        }
    }

    /// The world of an ordinary program with this position in a rotation of key types. Its first two names begin alike.
    pub fn everyday(rng: &mut SeededRng, rotation: u64) -> Self {
        let mut names = rng.shuffled(FURTHER_TABLES.to_vec());
        names.insert(rng.position_below(2), FIRST_TABLE);
        let key_names = rng.one_of(&everyday::KEY_NAMES);
        let first = rotation % KEY_TYPES.len() as u64;
        let from_first = KEY_TYPES.into_iter().cycle().skip(first as usize);
        let mut key_pools = Vec::new();
        for types in from_first.step_by(KEY_TYPE_STRIDE).take(2) {
            key_pools.push(KeyPool::everyday(rng, schema(key_names, types)));
        }
        Self {
            names,
            key_pools,
            group_key: Attribute::new("g", rng.one_of(&[S, N])),
            rank_key: Attribute::new("h", rng.one_of(&[S, N, B])),
            expiry_name: EXPIRES,
            other_expiry_name: EXPIRES,
            rotation,
            folders: Vec::new(),
            index_percent: rng.one_of(&[15, INDEX_PERCENT]),
            has_small_data: true,
            has_hard_values: false,
            has_everyday_values: true,
            has_rejections: false,
            has_table_races: false,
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

    /// Turns off races and rejected requests, which could end a program before it reaches its goals. Also makes indexes
    /// likely, because many goals need them.
    pub fn prepare_for_goals(&mut self) {
        self.has_table_races = false;
        self.has_rejections = false;
        self.index_percent = self.index_percent.max(INDEX_PERCENT);
    }

    /// Removes the edge-case keys and values.
    pub fn remove_edge_cases(&mut self) {
        self.has_hard_values = false;
        for pool in &mut self.key_pools {
            pool.remove_edge_cases();
        }
    }
}

fn index_percent(rng: &mut SeededRng, plan: &ProgramPlan) -> u32 {
    match plan.burst {
        // This burst has every kind of write, and each should reach every kind of index.
        Some(Burst::Writes) => 100,
        Some(_) => INDEX_PERCENT,
        None => rng.one_of(&[15, INDEX_PERCENT, 85]),
    }
}

fn key_pools(rng: &mut SeededRng, plan: &ProgramPlan) -> Vec<KeyPool> {
    let names = rng.one_of(&KEY_NAMES);
    let key_types = key_types(rng, plan);
    // How many pairs of easily confused values each key attribute gets. The burst of keys takes all that there are.
    let hard_pair_count = match plan.burst {
        Some(Burst::Keys) => usize::MAX,
        Some(_) => 0,
        // A service that rejects some edge-case key must still get through some programs.
        None => rng.one_of(&[0, 3, 3, 3]),
    };
    let mut pools = Vec::new();
    for types in key_types {
        pools.push(KeyPool::new(rng, schema(names, types), hard_pair_count));
    }
    pools
}

fn schema(names: [&'static str; 2], types: &[Scalar]) -> Vec<Attribute> {
    let parts = names.into_iter().zip(types);
    parts.map(|(name, &kind)| Attribute::new(name, kind)).collect()
}

/// The types of each key schema of a program.
fn key_types(rng: &mut SeededRng, plan: &ProgramPlan) -> Vec<&'static [Scalar]> {
    let first = plan.seed.wrapping_add(plan.number) % KEY_TYPES.len() as u64;
    // This sequence never ends. From the first entry, for example, it is `[S, S]`, `[N, B]`, `[N, S]` and so on.
    let from_first = KEY_TYPES.into_iter().cycle().skip(first as usize);
    let candidates = from_first.step_by(KEY_TYPE_STRIDE);
    match plan.burst {
        None => {
            let schema_count = rng.one_of(&[1, 2]);
            candidates.take(schema_count).collect()
        }
        Some(Burst::Keys) => vec![&[S, S], &[B, B], &[N, N]],
        Some(Burst::Versions { .. }) => candidates.take(1).collect(),
        Some(Burst::SmallItems { count }) if count < DELETED_ITEMS_MAX => candidates.take(1).collect(),
        // The other bursts need a sort key, and keys that a CSV file can hold.
        Some(_) => {
            let suitable = candidates.filter(|types| types.len() == 2 && !types.contains(&B));
            suitable.take(1).collect()
        }
    }
}

impl Generator {
    /// One of the program's key schemas.
    pub fn any_schema(&mut self) -> Vec<Attribute> {
        self.rng.one_of(&self.world.key_pools).schema
    }
}
