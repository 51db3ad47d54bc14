//! What the documentation of AWS Backup leaves open. The first words of a choice's name decide its kind.

use lookback_protocol::time::{HOUR_US, MILLISECOND_US, MINUTE_US, SECOND_US};

use crate::choices::Choices;

/// How long the one recorded backup job waited, and how long it then ran (rule 17). No other job is on record, so all
/// typical jobs take these times.
const RECORDED_WAIT_US: i64 = 175 * SECOND_US;
const RECORDED_RUN_US: i64 = 155 * SECOND_US;

impl Choices {
    /// When a backup job starts: at any time in its start window (rule 11). Adversarial jobs start at once, within
    /// minutes or within hours.
    pub(super) fn backup_job_wait_us(&self, serial: u64, window_us: i64) -> i64 {
        let longest_us = match self.choose("job start: scale", serial, 0, 0, (0, 2)) {
            0 => 0,
            1 => 10 * MINUTE_US,
            _ => window_us.min(8 * HOUR_US),
        };
        self.choose("job start", serial, 0, RECORDED_WAIT_US, (0, longest_us))
    }

    /// Whether a backup job reads its table as of the request, instead of its own start (rule 18).
    pub(super) fn job_reads_at_request(&self, serial: u64) -> bool {
        self.choose("job start: cut", serial, 0, 0, (0, 1)) == 1
    }

    /// How long a copy or restore job waits before it runs (rules 33 and 38).
    pub(super) fn job_wait_us(&self, serial: u64, is_from_cold_storage: bool) -> i64 {
        let exact_us = 50 * MILLISECOND_US;
        let (typical_us, longest_us) = match is_from_cold_storage {
            true => (3 * HOUR_US, 3 * HOUR_US),
            false => (RECORDED_WAIT_US, 20 * MINUTE_US),
        };
        let permitted_us = (exact_us, longest_us);
        self.choose("job time: wait", serial, exact_us, typical_us, permitted_us)
    }

    /// How long a backup or copy job runs. It ends after its last item is read, even by a date in milliseconds.
    pub(super) fn job_run_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (self.exact_backup_us, (MINUTE_US, HOUR_US));
        self.choose("job time", serial, exact_us, RECORDED_RUN_US, permitted_us)
            .max(self.backup_read_tolerance_us() + MILLISECOND_US)
    }

    /// How long an expired point stays (rule 42).
    pub(super) fn point_expiry_lag_us(&self, serial: u64) -> i64 {
        self.choose("job time: expiry", serial, 0, 4 * HOUR_US, (0, 8 * HOUR_US))
    }

    /// How long listings take to show that a point was created or deleted (rule 24).
    pub(super) fn point_listing_lag_us(&self, serial: u64) -> i64 {
        self.choose("listing: lag", serial, 0, 0, (0, 2 * MINUTE_US))
    }

    /// The place of an entry in a shuffled listing, or the same number for all if the newest come first (rule 24).
    pub(super) fn listing_place(&self, serial: u64) -> i64 {
        self.choose("listing: order", serial, 0, 0, (0, i64::MAX))
    }

    /// Whether entries have places of their own. Otherwise a listing has the newest first.
    pub(super) fn shuffles_listings(&self) -> bool {
        self.choose("listing: order", 0, 0, 0, (1, 1)) == 1
    }

    /// The most entries of the page that begins with this entry. A page may be short (rule 6).
    pub(super) fn page_entries_max(&self, serial: u64) -> i64 {
        self.choose("listing: page", serial, i64::MAX, i64::MAX, (1, 3))
    }

    /// Whether MaxResults may exceed its documented limit, as it did for a user (rule 6).
    pub(super) fn tolerates_large_pages(&self) -> bool {
        self.choose("job rules: limit", 0, 0, 1, (0, 1)) == 1
    }

    /// Whether a doubtful request is rejected at once. Otherwise a restore or a copy that cannot succeed fails as a
    /// job, a used token returns its first job, and a second validation result is ignored (rules 4, 35, 37 and 39).
    pub(super) fn rejects_at_once(&self, serial: u64) -> bool {
        self.choose("job rules: rejection", serial, 1, 1, (0, 1)) == 1
    }

    /// Whether a rule fires an hour later where daylight saving skips its time, instead of not at all (rule 47).
    pub(super) fn fires_in_gap(&self, serial: u64) -> bool {
        self.choose("job rules: gap", serial, 1, 1, (0, 1)) == 1
    }

    /// Whether a restore that names no key keeps the table's, instead of taking the one that AWS owns (rule 37).
    pub(super) fn restore_keeps_key(&self, serial: u64) -> bool {
        self.choose("job rules: key", serial, 1, 1, (0, 1)) == 1
    }
}
