//! The files of an export: data files in JSON Lines, and a manifest that is written last.

use std::sync::Arc;

use lookback_protocol::export::{self, ExportRecord};
use lookback_protocol::wire::AnswerItem;
use serde::{Deserialize, Serialize};

use crate::message::GroupId;

/// The list of an export's files.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Manifest {
    /// The data files.
    pub files: Vec<DataFile>,
}

/// A manifest entry.
#[derive(Debug, Serialize, Deserialize)]
pub struct DataFile {
    /// The object name.
    pub name: String,
    /// How many lines it has.
    pub item_count: usize,
    /// The checksum of its bytes.
    pub checksum: u32,
}

/// One line of a data file: an item in a full export, a change in an incremental one (EXPORT-INCR-012..014).
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct Change {
    /// The item of a full export.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub item: Option<AnswerItem>,
    /// The key of the changed item.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<AnswerItem>,
    /// The item just before the export period starts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old_image: Option<AnswerItem>,
    /// The item just before the export period ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_image: Option<AnswerItem>,
}

impl Change {
    /// Converts the line to an [`ExportRecord`]. `None` if it has neither an item nor keys.
    pub fn record(self) -> Option<ExportRecord> {
        let Some(keys) = self.keys else {
            return self.item.map(|item| ExportRecord::Item(item.0));
        };
        Some(ExportRecord::Change(export::Change {
            write_timestamp_us: 0,
            keys: Arc::unwrap_or_clone(keys.0),
            old_image: self.old_image.map(|item| item.0),
            new_image: self.new_image.map(|item| item.0),
        }))
    }
}

fn folder(table: u64, arn: &str) -> String {
    let name = arn.rsplit('/').next().unwrap_or_default();
    format!("export/{table:06}/{name}")
}

/// The object name of an export's data file.
/// There is one for each partition, named by the id of its Raft group.
pub fn data_file(table: u64, arn: &str, group: GroupId) -> String {
    format!("{}/data/{group:06}", folder(table, arn))
}

/// The object name of an export's manifest.
pub fn manifest(table: u64, arn: &str) -> String {
    format!("{}/manifest-files", folder(table, arn))
}
