//! The profile catalogue: `quick`, `swarm`, and variants that provoke rare situations.
//!
//! To add a profile, add a function, an entry in `ALL`, and its description in `sim/options`. The function may use only
//! the seed, so that name and seed reproduce a run.

use lookback_traffic::{AdminOperationKind, Family, Mix};

use super::{Named, Profile, Rates, SECOND_US};
use crate::fault::{Fault, ScheduledFault};

const STALLED: &str = "stalled";

/// Every profile.
pub(super) const ALL: &[Named] = &[
    Named { name: "quick", build: Profile::quick },
    Named { name: "swarm", build: Profile::swarm },
    Named { name: "busy", build: Profile::busy },
    Named { name: "skew", build: Profile::skew },
    Named { name: "storage", build: Profile::storage },
    Named { name: "long", build: Profile::long },
    Named { name: "contended", build: Profile::contended },
    Named { name: "crossing", build: Profile::crossing },
    Named { name: "expiring", build: Profile::expiring },
    Named { name: "lying", build: Profile::lying },
    Named { name: "torn", build: Profile::torn },
    Named { name: "exporting", build: Profile::exporting },
    Named { name: "deposed", build: Profile::deposed },
    Named { name: "splitting", build: Profile::splitting },
    Named { name: STALLED, build: Profile::stalled },
    Named { name: "recreated", build: Profile::recreated },
];

impl Profile {
    /// Frequent events: snapshots, early splits, many backups and restores, recovery toggled, tables deleted.
    pub fn busy(seed: u64) -> Self {
        let mut profile = Self::swarm(seed);
        let load = &mut profile.load;
        load.tables.truncate(2);
        for table in &mut load.tables {
            table.keys = table.keys.min(12);
        }
        load.pace.pause_us = (1_000, 120_000);
        load.pace.quiet_per_mille = 0;
        load.deed_pause_us = (100_000, 1_200_000);
        load.deeds = vec![
            (AdminOperationKind::Backup, 6),
            (AdminOperationKind::BackupTwice, 1),
            (AdminOperationKind::RecoveryOn, 6),
            (AdminOperationKind::RecoveryOff, 2),
            (AdminOperationKind::RestoreToSecond, 3),
            (AdminOperationKind::RestoreToMillisecond, 8),
            (AdminOperationKind::RestoreToLatest, 1),
            (AdminOperationKind::DeleteTable, 2),
        ];
        Self { name: "busy".to_owned(), snapshot_every: 20, split_after: 60, load_us: 15 * SECOND_US, ..profile }
    }

    /// Slow load with an object store outage of over a minute. DynamoDB allows a backup's contents to be a minute off,
    /// so only such a delay exposes a backup that captures the wrong time.
    fn stalled(seed: u64) -> Self {
        let mut profile = Self::quick(seed);
        let load = &mut profile.load;
        load.tables.truncate(1);
        load.mix = Mix([(Family::Put, 5), (Family::Delete, 1)].into_iter().collect());
        load.pace.pause_us = (100_000, 4_000_000);
        load.deed_pause_us = (5_000_000, 16_000_000);
        load.deeds = vec![
            (AdminOperationKind::Backup, 8),
            (AdminOperationKind::RecoveryOn, 3),
            (AdminOperationKind::RestoreToMillisecond, 4),
        ];
        Self {
            name: STALLED.to_owned(),
            clients: 2,
            expiry: false,
            partitions: 1,

            load_us: 125 * SECOND_US,
            rates: Rates::default(),
            ..profile
        }
    }

    /// Deletes and re-creates a table. The run is long enough for the new table to outlive a backup's band, and the
    /// clock skew is too small to explain a missing last write.
    fn recreated(seed: u64) -> Self {
        let mut profile = Self::stalled(seed);
        let load = &mut profile.load;
        load.pace.pause_us = (10_000, 1_000_000);
        load.deed_pause_us = (1_000_000, 12_000_000);
        load.deeds = vec![
            (AdminOperationKind::Backup, 5),
            (AdminOperationKind::RecoveryOn, 4),
            (AdminOperationKind::DeleteTable, 1),
        ];
        Self { name: "recreated".to_owned(), skew_us: 1_000, load_us: 180 * SECOND_US, ..profile }
    }

    /// The object store outage of the profile `stalled`; `None` for other profiles. It is scheduled separately because
    /// the faults that [`Rates`] describes last only seconds.
    pub(crate) fn long_outage(&self) -> Option<ScheduledFault> {
        self.name.starts_with(STALLED).then_some(ScheduledFault {
            at_us: 20 * SECOND_US,
            lasts_us: 100 * SECOND_US,
            fault: Fault::Objects(1_000),
        })
    }

    /// Many transactions on few items, and routers that crash in the middle of them.
    pub fn contended(seed: u64) -> Self {
        let mut profile = Self::quick(seed);
        let load = &mut profile.load;
        load.tables.truncate(1);
        for table in &mut load.tables {
            table.keys = 6;
        }
        let weight = |family| match family {
            Family::TransactWrite | Family::TransactGet => 8,
            Family::GetStrong | Family::Count | Family::Set => 3,
            Family::BatchGet | Family::Delete => 1,
            _ => 0,
        };
        let families = Family::ALL.into_iter().map(|it| (it, weight(it)));
        load.mix = Mix(families.filter(|(_, weight)| *weight > 0).collect());
        load.pace.pause_us = (0, 40_000);
        load.pace.quiet_per_mille = 0;
        load.values.same_token_per_mille = 200;
        Self {
            name: "contended".to_owned(),
            partitions: 4,
            load_us: 8 * SECOND_US,
            rates: Rates { crash_us: Some(2 * SECOND_US), ..Rates::default() },
            ..profile
        }
    }

    /// Slow transactions with hybrid clocks, and restores to instants in the middle of them.
    pub fn crossing(seed: u64) -> Self {
        let mut profile = Self::contended(seed).hybrid();
        let load = &mut profile.load;
        load.deed_pause_us = (20_000, 250_000);
        load.deeds = vec![(AdminOperationKind::RecoveryOn, 1), (AdminOperationKind::RestoreToMillisecond, 20)];
        Self { name: "crossing".to_owned(), latency_us: (500, 20_000), rates: Rates::default(), ..profile }
    }

    /// Clocks that are seconds off and jump, within DynamoDB's one-minute band for backups.
    pub fn skew(seed: u64) -> Self {
        let rng = crate::rng::SeededRng::new(seed, crate::rng::Stream::Swarm);
        let skew_us = rng.between(2 * SECOND_US, 25 * SECOND_US);
        let mut profile = Self::quick(seed).skewed(skew_us);
        profile.rates.clock_jump_us = Some(5 * SECOND_US);
        profile
    }

    /// Slow disks, an object store that fails and is slow, frequent snapshots and early splits.
    pub fn storage(seed: u64) -> Self {
        Self {
            name: "storage".to_owned(),
            sync_us: (500, 20_000),
            object_us: (5_000, 400_000),
            snapshot_every: 20,
            split_after: 60,
            rates: Rates {
                crash_us: Some(5 * SECOND_US),
                leader_loss_us: Some(8 * SECOND_US),
                slow_disk_us: Some(4 * SECOND_US),
                objects_us: Some(4 * SECOND_US),
                torn_uploads_us: Some(6 * SECOND_US),
                full_disk_us: Some(10 * SECOND_US),
                ..Rates::default()
            },
            ..Self::quick(seed)
        }
    }

    /// Five weeks, mostly quiet: a few calls each hour, a crash each day.
    pub fn long(seed: u64) -> Self {
        let mut profile = Self::quick(seed);
        let load = &mut profile.load;
        load.pace.pause_us = (1_000, 2 * 1_200 * 1_000_000);
        load.pace.quiet_per_mille = 10;
        load.pace.quiet_us_max = 86_400 * 1_000_000;
        load.deed_pause_us = (3_600 * 1_000_000, 3 * 86_400 * 1_000_000);
        let day_us = 86_400 * SECOND_US;
        Self {
            name: "long".to_owned(),
            load_us: 35 * day_us,
            expiry: false,
            rates: Rates { crash_us: Some(day_us), leader_loss_us: Some(3 * day_us), ..Rates::default() },
            ..profile
        }
    }

    /// A minute of load that includes a TTL table.
    pub fn expiring(seed: u64) -> Self {
        Self { name: "expiring".to_owned(), expiry: true, load_us: 60 * SECOND_US, ..Self::swarm(seed) }
    }

    /// Disks that lose synced data, and crashing leaders.
    pub fn lying(seed: u64) -> Self {
        let profile = Self::quick(seed).with_rates(|rates| {
            rates.lying_disk_us = Some(1_500_000);
            rates.leader_loss_us = Some(2_500_000);
        });
        Self { name: "lying".to_owned(), ..profile }
    }

    /// Like `swarm`, with frequent truncated uploads to the object store.
    pub fn torn(seed: u64) -> Self {
        let profile = Self::swarm(seed).with_rates(|rates| {
            rates.torn_uploads_us = Some(3 * SECOND_US);
        });
        Self { name: "torn".to_owned(), ..profile }
    }

    /// An export each second, most of them incremental, on one table.
    pub fn exporting(seed: u64) -> Self {
        let mut profile = Self::swarm(seed);
        let load = &mut profile.load;
        load.tables.truncate(1);
        for table in &mut load.tables {
            table.keys = 8;
        }
        let mix = [(Family::Put, 5), (Family::Delete, 3), (Family::Count, 2)];
        load.mix = Mix(mix.into_iter().collect());
        load.pace.pause_us = (1_000, 120_000);
        load.deed_pause_us = (50_000, 600_000);
        // The workload replaces one restore in three with an export.
        load.deeds = vec![(AdminOperationKind::RecoveryOn, 1), (AdminOperationKind::RestoreToMillisecond, 12)];
        Self { name: "exporting".to_owned(), expiry: false, load_us: 12 * SECOND_US, ..profile }
    }

    /// Like `busy`, with frequent network partitions: replaced leaders still believe that they lead.
    pub fn deposed(seed: u64) -> Self {
        let profile = Self::busy(seed).with_rates(|rates| {
            *rates = Rates { cut_us: Some(500_000), ..Rates::default() };
        });
        Self { name: "deposed".to_owned(), snapshot_every: 10, ..profile }
    }

    /// Early and frequent splits, many routers and read-heavy clients, so that cached partition maps become stale.
    pub fn splitting(seed: u64) -> Self {
        let mut profile = Self::quick(seed);
        let load = &mut profile.load;
        load.tables.truncate(1);
        for table in &mut load.tables {
            table.keys = 8;
        }
        let mix = [(Family::Put, 3), (Family::GetStrong, 12), (Family::Scan, 1)];
        load.mix = Mix(mix.into_iter().collect());
        load.pace.pause_us = (1_000, 60_000);
        load.pace.quiet_per_mille = 0;
        Self {
            name: "splitting".to_owned(),
            routers: 12,
            clients: 6,
            partitions: 1,
            split_after: 20,
            load_us: 8 * SECOND_US,
            rates: Rates::default(),
            ..profile
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profiles_carry_their_catalogue_name() {
        for entry in Profile::ALL {
            for name in [entry.name.to_owned(), format!("{}+hybrid", entry.name)] {
                assert_eq!(Profile::named(&name, 3).unwrap().name, name);
            }
        }
    }
}
