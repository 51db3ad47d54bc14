//! Profiles: the parameters of the cluster, the load and the faults.

mod kinds;

use lookback_files::bounded;
use lookback_protocol::time::SECOND_US;
use lookback_traffic::TableShape;
use serde::{Deserialize, Serialize};

/// The name suffix of profiles that use hybrid logical clocks.
const HYBRID: &str = "+hybrid";

/// Cluster, load and hardware parameters. Pairs are minimum and maximum durations in microseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The name on the command line.
    pub name: String,
    /// How many storage nodes there are: at least 3.
    #[serde(deserialize_with = "bounded::count")]
    pub nodes: u32,
    /// How many routers.
    #[serde(deserialize_with = "bounded::count")]
    pub routers: u32,
    /// How many clients.
    #[serde(deserialize_with = "bounded::count")]
    pub clients: u32,
    /// How many partitions a new table has.
    #[serde(deserialize_with = "bounded::count")]
    pub partitions: u32,
    /// The mix of client calls and admin operations.
    pub load: lookback_traffic::Profile,
    /// Whether there is a table whose items expire.
    pub expiry: bool,
    /// How long clients send requests and faults are injected, in microseconds.
    #[serde(deserialize_with = "bounded::time_us")]
    pub load_us: i64,
    /// The time within which pending operations must finish. It starts after the last fault, and restarts whenever an
    /// admin operation finishes.
    #[serde(deserialize_with = "bounded::time_us")]
    pub settle_us: i64,
    /// Whether nodes use hybrid logical clocks, which make backups consistent snapshots.
    pub hybrid: bool,
    /// How far any clock may be from the true time, in microseconds.
    #[serde(deserialize_with = "bounded::time_us")]
    pub skew_us: i64,
    /// The maximum drift of a clock, in microseconds per second.
    pub drift_ppm: i64,
    /// How long a message takes.
    #[serde(deserialize_with = "bounded::time_us")]
    pub latency_us: (i64, i64),
    /// How many messages in a thousand are lost.
    pub loss_per_mille: u32,
    /// How many messages between replicas in a thousand arrive twice.
    pub duplicates_per_mille: u32,
    /// How long a disk sync takes.
    #[serde(deserialize_with = "bounded::time_us")]
    pub sync_us: (i64, i64),
    /// How long a call of the object store takes.
    #[serde(deserialize_with = "bounded::time_us")]
    pub object_us: (i64, i64),
    /// The number of log records between archived snapshots of a partition.
    pub snapshot_every: u64,
    /// After how many log records a partition is split.
    pub split_after: u64,
    /// Fault frequencies.
    #[serde(deserialize_with = "bounded::time_us")]
    pub rates: Rates,
}

/// The mean interval between faults of each kind, in microseconds; `None` disables the kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Rates {
    /// A storage node or a router crashes and comes back.
    pub crash_us: Option<i64>,
    /// The leader of some Raft group crashes.
    pub leader_loss_us: Option<i64>,
    /// A node is partitioned from the network, in one direction or both.
    pub cut_us: Option<i64>,
    /// A disk is slow for a while.
    pub slow_disk_us: Option<i64>,
    /// Calls of the object store fail for a while.
    pub objects_us: Option<i64>,
    /// A clock jumps.
    pub clock_jump_us: Option<i64>,
    /// A clock drifts for a while.
    pub drift_us: Option<i64>,
    /// The links of a node are slow for a while.
    pub delay_us: Option<i64>,
    /// A disk is full for a while.
    pub full_disk_us: Option<i64>,
    /// A disk acknowledges syncs without persisting the data, until its node crashes.
    pub lying_disk_us: Option<i64>,
    /// Uploads to the object store are truncated for a while.
    pub torn_uploads_us: Option<i64>,
    /// A rack or the control plane loses its power, or a node crashes again and again.
    pub outage_us: Option<i64>,
    /// A leader crashes in the middle of a split, a backup or a restore.
    pub moment_us: Option<i64>,
}

/// An entry of the profile catalogue.
#[derive(Clone, Copy, Debug)]
pub struct Named {
    /// Its name on the command line.
    pub name: &'static str,
    build: fn(u64) -> Profile,
}

impl Profile {
    /// All profiles. Each has a variant `NAME+hybrid` with hybrid logical clocks.
    pub const ALL: &'static [Named] = kinds::ALL;

    /// The names of the profiles, without their variants.
    pub fn names() -> Vec<&'static str> {
        Self::ALL.iter().map(|it| it.name).collect()
    }

    /// Builds the profile of this name from a seed; `None` if the name is unknown.
    pub fn named(name: &str, seed: u64) -> Option<Self> {
        if let Some(name) = name.strip_suffix(HYBRID) {
            return Self::named(name, seed).map(Self::hybrid);
        }
        let entry = Self::ALL.iter().find(|it| it.name == name)?;
        Some((entry.build)(seed))
    }

    /// A small run: half a minute of load over two or three tables, with crashes of random nodes and of leaders.
    pub fn quick(seed: u64) -> Self {
        let mut load = lookback_traffic::Profile::drawn(seed);
        for table in &mut load.tables {
            // The specimen has no secondary indexes.
            *table = TableShape { local_index: None, global_index: None, ..table.clone() };
        }
        // The pause between admin operations: backups, restores, exports and table deletions.
        load.deed_pause_us = (300_000, 3_000_000);
        load.pace.quiet_us_max = load.pace.quiet_us_max.min(5_000_000);
        Self {
            name: "quick".to_owned(),
            nodes: 4,
            routers: 2,
            clients: 4,
            partitions: 2,
            load,
            expiry: seed.is_multiple_of(2),
            load_us: 25 * SECOND_US,
            settle_us: 60 * SECOND_US,
            hybrid: false,
            skew_us: 200_000,
            drift_ppm: 100,
            latency_us: (200, 3_000),
            loss_per_mille: 0,
            duplicates_per_mille: 5,
            sync_us: (100, 2_000),
            object_us: (2_000, 40_000),
            snapshot_every: 60,
            split_after: 150,
            rates: Rates { crash_us: Some(6 * SECOND_US), leader_loss_us: Some(9 * SECOND_US), ..Rates::default() },
        }
    }

    /// Swarm testing: like `quick`, with each kind of fault randomly disabled, normal or frequent.
    pub fn swarm(seed: u64) -> Self {
        let rng = crate::rng::SeededRng::new(seed, crate::rng::Stream::Swarm);
        let rate = |usual_us: i64| {
            let (off, normal, heavy) = (None, Some(usual_us), Some(usual_us / 4));
            rng.weighted(&[(off, 4), (normal, 4), (heavy, 2)]).flatten()
        };
        Self {
            name: "swarm".to_owned(),
            rates: Rates {
                crash_us: rate(8 * SECOND_US),
                leader_loss_us: rate(10 * SECOND_US),
                cut_us: rate(8 * SECOND_US),
                slow_disk_us: rate(10 * SECOND_US),
                objects_us: rate(8 * SECOND_US),
                clock_jump_us: rate(6 * SECOND_US),
                drift_us: rate(8 * SECOND_US),
                delay_us: rate(8 * SECOND_US),
                full_disk_us: rate(12 * SECOND_US),
                lying_disk_us: rate(12 * SECOND_US),
                torn_uploads_us: rate(8 * SECOND_US),
                outage_us: rate(15 * SECOND_US),
                moment_us: rate(8 * SECOND_US),
            },
            loss_per_mille: u32::try_from(rng.between(0, 10)).unwrap_or(0),
            nodes: u32::try_from(rng.between(3, 5)).unwrap_or(3),
            partitions: u32::try_from(rng.between(1, 3)).unwrap_or(1),
            skew_us: rng.between(0, 2_000_000),
            ..Self::quick(seed)
        }
    }

    /// Changes the fault frequencies.
    pub fn with_rates(mut self, change: impl FnOnce(&mut Rates)) -> Self {
        change(&mut self.rates);
        self
    }

    /// Enables hybrid logical clocks.
    pub fn hybrid(self) -> Self {
        Self {
            name: format!("{}{HYBRID}", self.name),
            hybrid: true,
            // Each response is delayed until the clock uncertainty has passed, so the skew must be small.
            skew_us: self.skew_us.min(5_000),
            ..self
        }
    }

    /// Sets the maximum clock skew, allows operations more time to finish, and renames the profile to `skew`.
    pub fn skewed(self, skew_us: i64) -> Self {
        Self { name: "skew".to_owned(), skew_us, settle_us: self.settle_us + 4 * skew_us, ..self }
    }
}
