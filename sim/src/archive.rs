//! The archive in the object store: each partition's change log in segments, and its snapshots. A partition is
//! identified by the id of its Raft group.
//!
//! ```text
//! wal/<group>/<first record>-<last record>    records, one after the other
//! snap/<group>/<last record>                  all items as of that record, and its time
//! backup/<table>/<backup>                     the items of a backup
//! export/<table>/<export>/...                 the files of an export
//! ```
//!
//! Segments may overlap, because two tasks, or two nodes after a leader change, can upload the same records. Readers
//! apply each record once. A segment's name includes its whole range, so a shorter segment never overwrites a longer
//! one.

mod export;
mod restore;
mod upload;

use std::collections::BTreeMap;

use lookback_protocol::wire::AnswerItem;
use serde::{Deserialize, Serialize};

pub use export::{Change, DataFile, Manifest, data_file, manifest};
pub use restore::{RestorePoint, items_at};

use crate::message::GroupId;

/// All items of a partition as of a log record.
#[derive(Debug, Serialize, Deserialize)]
pub struct Snapshot {
    /// The number of the last record included.
    pub last_record: u64,
    /// No item changed later than this.
    pub timestamp_us: i64,
    /// The items by storage key.
    pub items: BTreeMap<String, AnswerItem>,
}

/// The name prefix of a group's segments.
pub fn segment_prefix(group: GroupId) -> String {
    format!("wal/{group:06}/")
}

fn segment_name(group: GroupId, first: u64, last: u64) -> String {
    format!("wal/{group:06}/{first:012}-{last:012}")
}

/// The name prefix of a group's snapshots.
pub fn snapshot_prefix(group: GroupId) -> String {
    format!("snap/{group:06}/")
}

/// The number of a segment's last record, parsed from its name.
pub fn last_record_number(segment: &str) -> Option<u64> {
    segment.rsplit('-').next()?.parse().ok()
}

fn snapshot_name(group: GroupId, last: u64) -> String {
    format!("snap/{group:06}/{last:012}")
}

/// The object name of a backup.
pub fn backup_name(table: u64, arn: &str) -> String {
    let name = arn.rsplit('/').next().unwrap_or_default();
    format!("backup/{table:06}/{name}")
}
