//! Chooses the periods of the incremental exports that show how a table changed around the restored instant.
//!
//! A restore may read each item at any time within a tolerance window around that instant (the *band*), and so may a
//! full export. Each incremental export samples the table's state at one time in or near those windows.
//!
//! A period lasts at least 15 minutes, so all periods share one distant boundary, the *base*. For example, samples at
//! 11:59:00, 11:59:05 and 11:59:10 take three exports, which all begin at 11:44:00.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use lookback_checker::Contract;
use lookback_protocol::time::{DAY_US, MINUTE_US, SECOND_US};

use crate::record::Band;

/// The shortest period of an incremental export (EXPORT-INCR-006).
const PERIOD_US_MIN: i64 = 15 * MINUTE_US;
/// The longest period of an incremental export.
const PERIOD_US_MAX: i64 = DAY_US;
/// The number of sampling intervals per tolerance window. Fewer are used if they would be shorter than a second.
const INTERVALS_PER_WINDOW: i64 = 24;

/// The export periods. All times are whole seconds, given in microseconds since the Unix epoch.
#[derive(Debug)]
pub struct ExportPeriods {
    /// The time window in which the restore may read each item.
    pub tolerance_window_us: RangeInclusive<i64>,
    /// The part of the tolerance window in which a matching state proves a key right. It is narrower only for
    /// [`Band::Unknown`], where the copy may be a point-in-time restore.
    pub proving_window_us: RangeInclusive<i64>,
    /// The boundary that all periods share: their start if the point-in-time recovery window reaches back far enough,
    /// else their end.
    pub base_us: i64,
    /// The other boundary of each period. These times are spread across the tolerance windows of the restore and of the
    /// full export.
    pub sample_times_us: BTreeSet<i64>,
    /// The largest distance between two consecutive sample times.
    pub step_us: i64,
}

fn floor_to_second(instant_us: i64) -> i64 {
    instant_us - instant_us.rem_euclid(SECOND_US)
}

impl ExportPeriods {
    /// Chooses the periods for a restore of `instant_us`. `None` if the point-in-time recovery window, which starts at
    /// `earliest_us`, does not reach back far enough, or if the band is longer than an export's period can be.
    pub fn new(instant_us: i64, band: Band, earliest_us: i64) -> Option<Self> {
        let (contract, is_backup) = (Contract::dynamodb(), !matches!(band, Band::PointInTime(_)));
        // A sample excludes the writes at its own instant, so the last one is taken after the window's end.
        let tolerance_window = |kind: &str| {
            // The documented margins before and after the requested time, for this kind of backup, restore or export.
            let margins_us = contract.artefacts.get(kind)?.band_us;
            Some((
                floor_to_second(instant_us - margins_us.before),
                floor_to_second(instant_us + margins_us.after) + SECOND_US,
            ))
        };
        let (start_us, end_us) = match band {
            Band::RecoveryPoint([from, to]) => (floor_to_second(from.0), floor_to_second(to.0) + SECOND_US),
            Band::PointInTime(_) => tolerance_window("point-in-time-restore")?,
            Band::Backup(_) | Band::Unknown => tolerance_window("on-demand-backup")?,
        };
        let (proving_start_us, proving_end_us) = match band {
            Band::Unknown => tolerance_window("point-in-time-restore")?,
            _ => (start_us, end_us),
        };
        let (export_start_us, export_end_us) = tolerance_window("export-at")?;
        // Unlike a backup, a point-in-time restore cannot hold a state from before the recovery window.
        let recovery_start_us = floor_to_second(earliest_us + SECOND_US - 1);
        if recovery_start_us > if is_backup { start_us } else { instant_us } {
            return None;
        }
        let step = |from_us, to_us| floor_to_second((to_us - from_us) / INTERVALS_PER_WINDOW).max(SECOND_US);
        let spread = |from_us: i64, to_us: i64| (from_us..to_us).step_by(step(from_us, to_us) as usize).chain([to_us]);
        let mut sample_times_us = BTreeSet::from_iter(spread(start_us, end_us));
        let mut step_us = step(export_start_us, export_end_us);
        if let Band::RecoveryPoint(_) = band {
            // This band may last hours. It is sampled as closely as a backup's only where the table is likely to be
            // read: around the request, and around the start of the job, which is the instant.
            let request_end_us = end_us.min(start_us + 2 * MINUTE_US + SECOND_US);
            sample_times_us.retain(|it| *it > request_end_us);
            sample_times_us.extend(spread(start_us, request_end_us));
            sample_times_us.retain(|it| !(export_start_us..=export_end_us).contains(it));
            sample_times_us.extend([start_us, end_us]);
            step_us = step_us.max(step(start_us, end_us));
        } else {
            sample_times_us.extend(spread(proving_start_us, proving_end_us));
        }
        let sample_times_us: BTreeSet<i64> = sample_times_us
            .into_iter()
            .chain(spread(export_start_us, export_end_us))
            .map(|sample_us| sample_us.max(recovery_start_us))
            .collect();
        if sample_times_us.last()? - sample_times_us.first()? + PERIOD_US_MIN > PERIOD_US_MAX {
            return None;
        }
        let early_base_us = sample_times_us.first()? - PERIOD_US_MIN;
        // Once the recovery window has its full length, its start advances while the exports are requested, so keep a
        // minute of margin.
        let base_us = if early_base_us >= recovery_start_us + MINUTE_US {
            early_base_us
        } else {
            sample_times_us.last()? + PERIOD_US_MIN
        };
        Some(Self {
            tolerance_window_us: start_us.max(recovery_start_us)..=end_us,
            proving_window_us: proving_start_us.max(recovery_start_us)..=proving_end_us,
            base_us,
            sample_times_us,
            step_us,
        })
    }

    /// The latest instant that any period reaches.
    pub fn end_us(&self) -> i64 {
        self.sample_times_us.iter().copied().fold(self.base_us, i64::max)
    }
}
