//! Decides the behaviour that DynamoDB's documentation leaves open.
//!
//! A conforming service may take milliseconds or minutes for an operation, and may read each item of a backup up to a
//! minute before or after the request. The model asks [`Choices`] for every such value. The `serial` argument is the
//! unique number of the table, backup or call, so that each gets its own reproducible value.
//!
//! Citations such as "record S8" are observations of real DynamoDB (the live service), in `corpus/records`. Ids such
//! as A-32 are open questions in `corpus/clauses/ambiguities.json`.

mod durations;
mod kinds;

use lookback_protocol::time::{DAY_US, MILLISECOND_US, SECOND_US};

use crate::seeded_random::{seeded_hash, seeded_in_range};
use crate::storage::{Lag, RefreshSchedule};
pub use kinds::{ChoiceKind, ChoiceKinds};

/// How the model behaves where DynamoDB's documentation permits a range of timings and results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Idealised behaviour: a backup contains precisely the writes before its request, and delays are fixed and
    /// mostly short.
    Exact,
    /// The delays and behaviour that were recorded from real DynamoDB (`corpus/records`).
    Typical,
    /// The worst permitted behaviour, derived from a seed. A backup reads each item at its own instant within a minute
    /// of the request, and delays vary over their whole permitted range.
    Adversarial,
}

/// Configures the behaviour that DynamoDB's documentation leaves open: how long operations take, how stale reads may
/// be, and the instant at which a backup reads each item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choices {
    /// Whether delays and results are idealised, as recorded from AWS, or the worst permitted.
    pub mode: Mode,
    /// The aspects of behaviour that follow `mode`. The others behave as in [`Mode::Exact`]. Default: all.
    pub applies_to: ChoiceKinds,
    /// The seed for identifiers and pseudo-random choices.
    pub seed: u64,
    /// How long a backup is CREATING in exact mode (LIFECYCLE-002), in microseconds.
    pub exact_backup_us: i64,
    /// How long a restored table is CREATING in exact mode (RESTORE-029), in microseconds.
    pub exact_restore_us: i64,
    /// How long a restored table is CREATING in typical mode, in microseconds.
    pub typical_restore_us: i64,
    /// How long an export is IN_PROGRESS in exact mode (EXPORT-FULL-018), in microseconds.
    pub exact_export_us: i64,
    /// How far LatestRestorableDateTime lags, unless the mode is adversarial.
    pub restorable_lag_us: i64,
    /// Whether a SYSTEM backup is kept for the documented 35 days even if its table's recovery period is shorter. By
    /// default it expires after that period, as DynamoDB's was recorded to (SYSTEM-BACKUP-005, record 6.2.7, A-17).
    pub keeps_system_backups_35_days: bool,
    /// Whether adversarial restores take up to the hour that users report, instead of the recorded 13 minutes.
    pub has_long_restores: bool,
    /// Whether every adversarial delay is the longest that is recorded or documented.
    pub takes_longest: bool,
    /// Whether, in exact mode, every job and every change of a table ends within a millisecond.
    pub is_instant: bool,
    /// How long a new table is CREATING in typical mode.
    pub typical_creation_us: i64,
    /// How long a table is UPDATING in typical mode.
    pub typical_update_us: i64,
    /// How long backup operations do not find a restore's table in typical mode.
    pub typical_target_found_us: i64,
}

impl Default for Choices {
    fn default() -> Self {
        Self::exact()
    }
}

impl Choices {
    /// Idealised behaviour: a backup contains precisely the writes before its request and takes 50 ms. Restores and
    /// exports take 1 s.
    pub fn exact() -> Self {
        Self {
            mode: Mode::Exact,
            applies_to: ChoiceKinds::ALL,
            seed: 0,
            exact_backup_us: 50 * MILLISECOND_US,
            exact_restore_us: SECOND_US,
            typical_restore_us: 200 * SECOND_US,
            exact_export_us: SECOND_US,
            restorable_lag_us: 300 * SECOND_US,
            keeps_system_backups_35_days: false,
            has_long_restores: false,
            takes_longest: false,
            is_instant: false,
            typical_creation_us: 3 * SECOND_US,
            typical_update_us: 2 * SECOND_US,
            typical_target_found_us: 9 * SECOND_US,
        }
    }

    /// The behaviour recorded from real DynamoDB: restores of small tables take about 200 s (record S8).
    pub fn typical() -> Self {
        Self { mode: Mode::Typical, ..Self::exact() }
    }

    /// The worst behaviour that the documentation permits, with delays and read times derived from `seed`. Odd
    /// seeds keep SYSTEM backups for 35 days, so that a few seeds show both lifetimes.
    pub fn adversarial(seed: u64) -> Self {
        Self { mode: Mode::Adversarial, seed, keeps_system_backups_35_days: seed % 2 == 1, ..Self::exact() }
    }

    /// The mode that governs this aspect of behaviour.
    pub(crate) fn mode_of(&self, kind: ChoiceKind) -> Mode {
        if self.applies_to.contains(kind) { self.mode } else { Mode::Exact }
    }

    /// Returns `exact`, `typical` or a seeded value from the inclusive `permitted` range, depending on the mode.
    /// `choice_name` identifies the quantity, and `serial` the table, backup or call that it is for.
    pub(crate) fn choose(
        &self,
        choice_name: &str,
        serial: u64,
        exact: i64,
        typical: i64,
        permitted: (i64, i64),
    ) -> i64 {
        let kind = ChoiceKind::from_choice_name(choice_name);
        match self.mode_of(kind) {
            Mode::Exact if self.is_instant && kind.is_duration() && choice_name != "ttl" => exact.min(100),
            Mode::Exact => exact,
            Mode::Typical => typical,
            Mode::Adversarial if self.takes_longest && kind != ChoiceKind::PartialBatches => permitted.1,
            Mode::Adversarial => {
                let mut hash_input = choice_name.as_bytes().to_vec();
                hash_input.extend_from_slice(&serial.to_le_bytes());
                seeded_in_range(self.seed, &hash_input, permitted.0, permitted.1)
            }
        }
    }

    /// Whether ExportTime may be later than the latest restorable time. AWS accepts it, but one recorded rejection may
    /// say otherwise, so adversarial mode gives both responses (EXPORT-FULL-008; C8 in
    /// `corpus/records/conflicts.json`).
    pub(crate) fn allows_recent_export_time(&self, serial: u64) -> bool {
        self.choose("recent export", serial, 1, 1, (0, 1)) == 1
    }

    /// Whether an incremental export includes a key that was rewritten with the same content. This is undocumented
    /// (EXPORT-INCR-018, A-33).
    pub(crate) fn exports_unchanged_items(&self, serial: u64) -> bool {
        self.choose("rewrites", serial, 1, 1, (0, 1)) == 1
    }

    /// Whether a restored table and its indexes report a throughput decrease, because extra capacity is provisioned
    /// during the restore and removed when it ends (record S5).
    pub(crate) fn restore_lowers_capacity(&self) -> bool {
        self.mode_of(ChoiceKind::RestoreTime) == Mode::Typical
    }

    /// Whether ListImports reports the S3KeyPrefix of an import. It is documented, and no recorded summary has it
    /// (record 20.1).
    pub(crate) fn lists_import_prefixes(&self) -> bool {
        self.mode_of(ChoiceKind::ImportTime) != Mode::Typical
    }

    /// Whether most lines of an export in Ion begin with a space (record 4.26).
    pub(crate) fn indents_ion(&self) -> bool {
        self.mode_of(ChoiceKind::ExportRules) == Mode::Typical
    }

    /// How far LatestRestorableDateTime lags: five minutes on the live service, and one to ten are considered valid
    /// (PITR-CFG-014, A-04). Without a lag, a restore to the latest restorable time would just copy the current table
    /// (PITR-RESTORE-008).
    pub(crate) fn latest_restorable_lag_us(&self, serial: u64) -> i64 {
        let usual_us = self.restorable_lag_us;
        let permitted = (60 * SECOND_US, 600 * SECOND_US);
        self.choose("lag", serial, usual_us, usual_us, permitted)
    }

    /// Whether to report the undocumented PointInTimeRecoveryWindowDays and TableThroughputModeSummary (records S17,
    /// 21.6). Adversarial mode omits them to expose clients that depend on them.
    pub(crate) fn reports_undocumented_members(&self) -> bool {
        self.mode_of(ChoiceKind::WindowDays) != Mode::Adversarial
    }

    /// Invents the last three digits of the nanosecond timestamp in the error for an invalid restore time (record S10),
    /// because the model's clock has only microseconds. The result is never zero, so the digits are always printed.
    /// `window_age_us` only serves to vary the result.
    pub(crate) fn nanosecond_digits(&self, window_age_us: i64) -> i64 {
        let mut hash_input = b"nanoseconds".to_vec();
        hash_input.extend_from_slice(&window_age_us.to_le_bytes());
        seeded_in_range(self.seed, &hash_input, 1, 999)
    }

    /// When a table's item count and size are refreshed: about every six hours (TABLE-019, BACKUP-DESCRIBE-008, A-45).
    /// In adversarial mode the first refresh comes at any time in that period, and one table in four always has current
    /// statistics, so clients cannot assume that they are either stale or current.
    pub(crate) fn statistics_refresh(&self, serial: u64) -> RefreshSchedule {
        if self.mode_of(ChoiceKind::Statistics) != Mode::Adversarial {
            return RefreshSchedule::default();
        }
        let choose_up_to = |choice_name, maximum| self.choose(choice_name, serial, 0, 0, (0, maximum));
        let is_always_current = choose_up_to("refresh", 3) == 0;
        if is_always_current {
            return RefreshSchedule { first_us: 0, period_us: 1 };
        }
        RefreshSchedule {
            first_us: choose_up_to("first refresh", RefreshSchedule::PERIOD_US),
            period_us: RefreshSchedule::PERIOD_US,
        }
    }

    /// How stale the OnDemandThroughput setting that a backup records is. On the live service a change was missing
    /// after five seconds and present after some minutes (BACKUP-CREATE-019, record 1.10). No other setting was seen to
    /// lag.
    pub(crate) fn backup_metadata_lag_us(&self, serial: u64) -> i64 {
        let permitted = (0, 300 * SECOND_US);
        self.choose("metadata", serial, 0, 60 * SECOND_US, permitted)
    }

    /// The delay until readers see a tag change: about 2 s, at most 3 (TAG-001).
    pub(crate) fn tag_propagation_us(&self, serial: u64) -> i64 {
        self.choose("tag", serial, 0, 2 * SECOND_US, (0, 3 * SECOND_US))
    }

    /// The minimum interval between two changes of the TTL setting: an hour is documented, 1,811.6 to 1,871.7 s were
    /// observed (TTL-004, A-43).
    pub(crate) fn ttl_change_interval_us(&self, serial: u64) -> i64 {
        let documented_us = 3_600 * SECOND_US;
        let permitted = (1_811_600 * MILLISECOND_US, documented_us);
        self.choose("ttl", serial, documented_us, 1_840 * SECOND_US, permitted)
    }

    /// The delay between an item's expiry and its deletion: up to about 48 hours, during which it stays readable
    /// (TTL-006).
    pub(crate) fn expiry_lag(&self, serial: u64) -> Lag {
        let (min_us, max_us) = match self.mode_of(ChoiceKind::Expiry) {
            Mode::Exact => (600 * SECOND_US, 600 * SECOND_US),
            Mode::Typical => (6 * 3_600 * SECOND_US, 6 * 3_600 * SECOND_US),
            Mode::Adversarial if self.takes_longest => (2 * DAY_US, 2 * DAY_US),
            Mode::Adversarial => (0, 2 * DAY_US),
        };
        Lag { min_us, max_us, seed: seeded_hash(self.seed, &serial.to_le_bytes()) }
    }

    /// The delay until a write appears in a global index, which the documentation does not bound (ITEM-013).
    /// Adversarial mode uses up to 10 s, varying by item. Typical mode has none because no delay was recorded.
    pub(crate) fn global_index_lag(&self, serial: u64) -> Lag {
        let max_us = match self.mode_of(ChoiceKind::IndexLag) {
            Mode::Exact | Mode::Typical => 0,
            Mode::Adversarial => 10 * SECOND_US,
        };
        let mut hash_input = b"global index".to_vec();
        hash_input.extend_from_slice(&serial.to_le_bytes());
        Lag { min_us: if self.takes_longest { max_us } else { 0 }, max_us, seed: seeded_hash(self.seed, &hash_input) }
    }

    /// How many requests of a batch are processed. DynamoDB may return some as unprocessed, but never all (ITEM-016,
    /// ITEM-017).
    pub(crate) fn batch_processed_count(&self, serial: u64, request_count: usize) -> usize {
        // In adversarial mode, one batch in four is partial.
        let is_partial = self.choose("batch", serial, 0, 0, (0, 3)) == 3;
        let maximum = i64::try_from(request_count).unwrap_or(i64::MAX);
        if is_partial && maximum > 1 {
            let processed = self.choose("part of a batch", serial, maximum, maximum, (1, maximum - 1));
            usize::try_from(processed).unwrap_or(request_count)
        } else {
            request_count
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::BAND_US;

    #[test]
    fn exact_mode_has_the_documented_default_delays() {
        let choices = Choices::exact();
        assert_eq!(choices.backup_creation_us(1), 50_000);
        assert_eq!(choices.restore_us(1, 3), 1_000_000);
        assert_eq!(choices.restore_us(1, 5_000_000), 5_000_000);
        let instant_restores = Choices { exact_restore_us: 0, ..choices };
        assert_eq!(instant_restores.restore_us(1, 5_000_000), 0);
        assert_eq!(choices.backup_read_tolerance_us(), 0);
    }

    #[test]
    fn restores_reach_an_hour_only_on_request() {
        let longest_minutes = |has_long_restores| {
            let choices = Choices { has_long_restores, ..Choices::adversarial(1) };
            let minutes = (0..500).map(|serial| choices.restore_us(serial, 0) / (60 * SECOND_US));
            minutes.max()
        };
        assert_eq!([false, true].map(longest_minutes), [Some(12), Some(59)]);
    }

    #[test]
    fn an_adversarial_backup_is_creating_until_its_last_item_is_read() {
        // A backup may read items up to `BAND_US` (a minute) after the request.
        for seed in 0..200 {
            assert!(Choices::adversarial(seed).backup_creation_us(seed) >= BAND_US);
        }
    }

    #[test]
    fn only_adversarial_batches_are_partial_and_they_always_make_progress() {
        let processed = |choices: Choices| -> Vec<usize> {
            let serials = 0..200;
            serials.map(|serial| choices.batch_processed_count(serial, 25)).collect()
        };
        assert_eq!(processed(Choices::exact()), [25; 200]);
        assert_eq!(processed(Choices::typical()), [25; 200]);
        let samples = processed(Choices::adversarial(1));
        assert!(samples.iter().all(|count| (1..=25).contains(count)), "{samples:?}");
        let partial_count = samples.iter().filter(|count| **count < 25).count();
        assert!((20..100).contains(&partial_count), "{partial_count} of 200");
        assert_eq!(Choices::adversarial(1).batch_processed_count(3, 1), 1);
    }

    #[test]
    fn adversarial_statistics_range_from_current_to_six_hours_old() {
        let refresh = |seed| Choices::adversarial(seed).statistics_refresh(seed);
        let samples: Vec<RefreshSchedule> = (0..200).map(refresh).collect();
        let is_permitted = |refresh: &RefreshSchedule| {
            (0..=RefreshSchedule::PERIOD_US).contains(&refresh.first_us)
                && (1..=RefreshSchedule::PERIOD_US).contains(&refresh.period_us)
        };
        assert!(samples.iter().all(is_permitted), "{samples:?}");
        let always_current_count = samples.iter().filter(|refresh| refresh.period_us == 1).count();
        assert!((20..100).contains(&always_current_count), "{always_current_count} of 200");
    }

    #[test]
    fn adversarial_delays_depend_on_the_serial_number_and_the_seed_only() {
        let choices = Choices::adversarial(3);
        assert_eq!(choices.restore_us(4, 0), choices.restore_us(4, 0));
        assert_ne!(choices.restore_us(4, 0), choices.restore_us(5, 0));
    }
}
