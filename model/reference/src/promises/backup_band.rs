//! The time window of an on-demand backup: it reads each item within one minute of the request (CONSISTENCY-001..006).
//!
//! - A write committed a minute or more before the request is in the backup.
//! - A write committed more than a minute after the request is not.
//! - In between, each item is read at its own instant. A backup can contain a later write without an
//!   earlier one, or a part of a transaction.
//!
//! The same applies to an export without an ExportTime (EXPORT-FULL-009). Only [`Mode::Adversarial`] makes use of this
//! band; the other modes take an exact snapshot. Tested in `tests/service/adversarial.rs`.

use lookback_protocol::time::{MILLISECOND_US, MINUTE_US};

use crate::choices::{ChoiceKind, Choices, Mode};
use crate::seeded_random::seeded_hash;
use crate::service::{Call, Service};
use crate::storage::Snapshot;

/// The band of a backup: how long before or after the request an item may be read, in microseconds
/// (CONSISTENCY-001).
pub const BAND_US: i64 = MINUTE_US;

/// Selects the item versions for a backup that is requested now. `serial` identifies the backup.
pub(crate) fn backup_snapshot(service: &Service, call: &Call<'_>, serial: u64) -> Snapshot {
    match service.choices.backup_read_tolerance_us() {
        0 => Snapshot::Before { first_excluded: service.commit_position() },
        tolerance_us => Snapshot::Fuzzy {
            requested_us: call.now_us,
            tolerance_us,
            seed: seeded_hash(service.choices.seed, &serial.to_le_bytes()),
        },
    }
}

impl Choices {
    /// How long before or after a backup request this service actually reads items: zero or the permitted minute.
    pub(crate) fn backup_read_tolerance_us(&self) -> i64 {
        match self.mode_of(ChoiceKind::BackupCut) {
            Mode::Exact | Mode::Typical => 0,
            Mode::Adversarial => BAND_US,
        }
    }

    /// The time from CreateBackup to AVAILABLE: milliseconds to minutes (LIFECYCLE-002). It is at least the
    /// band, so every item has been read by then and the contents of an AVAILABLE backup never change.
    pub(crate) fn backup_creation_us(&self, serial: u64) -> i64 {
        let permitted_us = (BAND_US, 5 * BAND_US);
        self.choose("backup", serial, self.exact_backup_us, 50 * MILLISECOND_US, permitted_us)
            .max(self.backup_read_tolerance_us())
    }
}
