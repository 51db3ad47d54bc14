//! The control plane: the catalogue of tables, backups and exports.
//!
//! It is the state machine of its own Raft group, so it survives the crash of any node. Slow work (creating groups,
//! closing partitions, building backups) runs in jobs: [`Control::work`] lists the pending jobs, the group's leader
//! runs them, and a command records their completion. A new leader derives the same list.

mod api;
mod describe;
mod export;
mod lineage;
mod retention;
mod split;
mod work;

use std::collections::BTreeMap;

use lookback_protocol::wire::Request;
use lookback_protocol::wire::table::{AttributeDefinition, KeySchemaElement};
use serde::{Deserialize, Serialize};

pub use export::{Export, Span};
pub use lineage::Source;
pub use work::Work;

use crate::bugs::PlantedBug;
use crate::message::{GroupId, NodeId, Outcome};
use crate::partition::PartitionMeta;

/// How many nodes hold a partition.
const REPLICAS: usize = 3;

/// The state of the control plane.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Control {
    /// The storage nodes.
    pub nodes: Vec<NodeId>,
    /// How many partitions a new table has.
    pub partitions: u32,
    /// The timestamp of the latest command.
    pub timestamp_us: i64,
    /// The id of the next table.
    pub next_table: u64,
    /// The id of the next group.
    pub next_group: GroupId,
    /// The ids of existing tables by name.
    pub names: BTreeMap<String, u64>,
    /// All tables, deleted ones too: their backups outlive them.
    pub tables: BTreeMap<u64, Table>,
    /// The backups by ARN.
    pub backups: BTreeMap<String, Backup>,
    /// The exports by ARN.
    pub exports: BTreeMap<String, Export>,
}

/// A table's lifecycle state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TableState {
    /// Its Raft groups are being created.
    Creating,
    /// Its groups exist; restored items are being loaded.
    Loading,
    /// It serves requests.
    Active,
    /// Its partitions are being closed.
    Deleting,
    /// All its partitions are closed.
    Deleted,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Table {
    pub name: String,
    /// Its lifecycle state.
    pub state: TableState,
    /// Its primary key schema.
    pub key_schema: Vec<KeySchemaElement>,
    /// The types of the key attributes.
    pub definitions: Vec<AttributeDefinition>,
    /// When it was created.
    pub created_us: i64,
    /// When point-in-time recovery was enabled; `None` while it is off.
    pub recovery_since_us: Option<i64>,
    /// The point-in-time recovery period, in days.
    pub recovery_days: i32,
    pub ttl_attribute: Option<String>,
    /// Whether all partitions have received the TTL setting.
    pub ttl_propagated: bool,
    /// For a restored table: the source and the restore time.
    pub restored: Option<(Origin, i64)>,
    /// Whether its replicas have been removed.
    pub replicas_removed: bool,
    /// Whether its archive (snapshots and log segments in the object store) has been deleted.
    pub archive_deleted: bool,
    /// The time up to which its archive has been garbage-collected.
    pub collected_us: i64,
    /// Its partitions, including those that have been split.
    pub partitions: Vec<PartitionInfo>,
}

/// Where a restored table's items come from.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Origin {
    /// The backup with this ARN.
    Backup(String),
    /// The table with this id, by point-in-time recovery.
    Table(u64),
}

/// A partition as the control plane knows it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PartitionInfo {
    /// Its identity, hash range and replicas.
    pub meta: PartitionMeta,
    /// The partition that it was split from.
    pub parent: Option<GroupId>,
    /// Once a split is planned: the two children, and the time of the split once it is complete.
    pub split: Option<(GroupId, GroupId, Option<i64>)>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Backup {
    pub name: String,
    /// The source table.
    pub table: u64,
    /// The request time, which the contents reflect. A SYSTEM backup holds the table's final items instead.
    pub at_us: i64,
    /// True for a SYSTEM backup, false for a USER backup.
    pub system: bool,
    /// Whether it has been built.
    pub available: bool,
}

/// A command in the control plane's log. A `u64` is a table id; backups and exports are identified by ARN.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ControlCommand {
    /// A request of a client: operation and body.
    Api(String, String),
    /// The Raft groups of a table were created.
    GroupsCreated(u64),
    /// The items of a restored table were loaded.
    Loaded(u64),
    /// The partitions of a table were closed.
    Closed(u64),
    /// All partitions of a table have received this TTL attribute.
    TtlPropagated(u64, Option<String>),
    /// A backup was built.
    Built(String),
    /// The files of an export were written.
    Exported(String),
    /// The replicas of a deleted table were removed.
    ReplicasRemoved(u64),
    /// A table's archive was garbage-collected up to this time.
    Collected(u64, i64),
    /// The archive of a deleted table was deleted.
    ArchiveDeleted(u64),
    /// A partition of a table has grown too large.
    SplitWanted(u64, GroupId),
    /// A partition was split at this time.
    WasSplit(u64, GroupId, i64),
}

impl ControlCommand {
    /// The id of the table that the command names.
    fn table(&self) -> Option<u64> {
        match self {
            Self::Api(..) | Self::Built(_) | Self::Exported(_) => None,
            Self::GroupsCreated(id)
            | Self::Loaded(id)
            | Self::Closed(id)
            | Self::TtlPropagated(id, _)
            | Self::ReplicasRemoved(id)
            | Self::Collected(id, _)
            | Self::ArchiveDeleted(id)
            | Self::SplitWanted(id, _)
            | Self::WasSplit(id, ..) => Some(*id),
        }
    }
}

/// A read of the control plane.
#[derive(Clone, Debug)]
pub enum ControlRead {
    /// The partition map of a table.
    Map(String),
    /// A read-only client request.
    Api(Request),
    /// Whether a table of this name exists, even if it is being deleted: [`Outcome::Done`] if so, else
    /// [`Outcome::Gone`].
    TableExists(String),
}

/// A table's partition map.
#[derive(Clone, Debug)]
pub struct TableMap {
    /// The table's primary key schema.
    pub key_schema: Vec<KeySchemaElement>,
    /// The types of the key attributes.
    pub definitions: Vec<AttributeDefinition>,
    /// The partitions in the order of hash values.
    pub partitions: Vec<PartitionMeta>,
}

impl Control {
    /// An empty control plane that manages these storage nodes.
    pub fn new(nodes: Vec<NodeId>, partitions: u32) -> Self {
        Self {
            nodes,
            partitions: partitions.max(1),
            timestamp_us: 0,
            next_table: 1,
            next_group: 1,
            names: BTreeMap::new(),
            tables: BTreeMap::new(),
            backups: BTreeMap::new(),
            exports: BTreeMap::new(),
        }
    }

    /// Applies a command that the leader proposed when its clock showed `at_us`.
    pub fn apply(&mut self, at_us: i64, command: &ControlCommand, bug: Option<PlantedBug>) -> Outcome {
        // Planted bugs that lose committed entries can lose a table.
        debug_assert!(
            bug.is_some() || command.table().is_none_or(|id| self.tables.contains_key(&id)),
            "{command:?} names an unknown table"
        );
        self.timestamp_us = at_us.max(self.timestamp_us + 1);
        match command {
            ControlCommand::Api(operation, body) => {
                return Outcome::Response(self.execute(operation, body, bug).into());
            }
            ControlCommand::Built(arn) => {
                if let Some(backup) = self.backups.get_mut(arn) {
                    backup.available = true;
                }
            }
            ControlCommand::Exported(arn) => {
                if let Some(export) = self.exports.get_mut(arn) {
                    export.completed = true;
                }
            }
            ControlCommand::SplitWanted(table, group) => self.plan_split(*table, *group),
            ControlCommand::WasSplit(table, group, at_us) => {
                self.complete_split(*table, *group, *at_us);
            }
            _ => self.record_done(command),
        }
        Outcome::Done
    }

    /// Records that a job on a table has finished. A job may run twice, so repeated completions are ignored.
    fn record_done(&mut self, command: &ControlCommand) {
        let Some(table) = command.table().and_then(|id| self.tables.get_mut(&id)) else {
            return;
        };
        match (command, table.state) {
            (ControlCommand::GroupsCreated(_), TableState::Creating) if table.restored.is_some() => {
                table.state = TableState::Loading;
            }
            (ControlCommand::GroupsCreated(_), TableState::Creating)
            | (ControlCommand::Loaded(_), TableState::Loading) => table.state = TableState::Active,
            (ControlCommand::Closed(_), TableState::Deleting) => {
                table.state = TableState::Deleted;
                self.names.remove(&table.name);
            }
            (ControlCommand::TtlPropagated(_, attribute), _) if table.ttl_attribute == *attribute => {
                table.ttl_propagated = true;
            }
            (ControlCommand::ReplicasRemoved(_), _) => table.replicas_removed = true,
            (ControlCommand::Collected(_, oldest_us), _) => {
                table.collected_us = (*oldest_us).min(self.timestamp_us);
            }
            (ControlCommand::ArchiveDeleted(_), _) => table.archive_deleted = true,
            _ => {}
        }
    }

    /// Serves a read.
    pub fn read(&self, read: &ControlRead) -> Outcome {
        match read {
            ControlRead::Map(name) => Outcome::Map(self.table_map(name).map(Into::into)),
            ControlRead::Api(request) => Outcome::Response(self.describe(request).into()),
            ControlRead::TableExists(name) if self.names.contains_key(name) => Outcome::Done,
            ControlRead::TableExists(_) => Outcome::Gone,
        }
    }

    fn table_map(&self, name: &str) -> Option<TableMap> {
        let id = self.names.get(name)?;
        debug_assert!(self.tables.contains_key(id), "{name} names no table");
        let table = self.tables.get(id)?;
        if table.state != TableState::Active {
            return None;
        }
        // A partition serves requests until its split is complete; only then are its children routed to.
        let routable = table.serving_partitions().filter(|it| {
            let parent = it.parent.and_then(|group| table.partition(group));
            parent.is_none_or(|parent| !parent.is_serving())
        });
        let mut partitions: Vec<PartitionMeta> = routable.map(|it| it.meta.clone()).collect();
        partitions.sort_by_key(|meta| meta.low);
        debug_assert!(covers_each_hash_once(&partitions), "{partitions:?}");
        Some(TableMap { key_schema: table.key_schema.clone(), definitions: table.definitions.clone(), partitions })
    }

    /// Assigns hash ranges, groups and replicas to a new table's partitions.
    fn new_partitions(
        &mut self,
        table: u64,
        key_schema: &[KeySchemaElement],
        definitions: &[AttributeDefinition],
    ) -> Vec<PartitionInfo> {
        let width = u32::MAX / self.partitions;
        let partitions = (0..self.partitions).map(|index| {
            let low = index * width + u32::from(index > 0);
            let high = if index + 1 == self.partitions { u32::MAX } else { (index + 1) * width };
            let group = self.next_group;
            self.next_group += 1;
            let first = usize::try_from(group).unwrap_or(0);
            let nodes = self.nodes.iter().cycle().skip(first % self.nodes.len().max(1));
            PartitionInfo {
                meta: PartitionMeta {
                    group,
                    table,
                    low,
                    high,
                    replicas: nodes.take(REPLICAS).copied().collect(),
                    key_schema: key_schema.into(),
                    definitions: definitions.into(),
                    ttl_attribute: None,
                },
                parent: None,
                split: None,
            }
        });
        partitions.collect()
    }
}

/// Whether the partitions' hash ranges have neither gaps nor overlaps.
pub fn covers_each_hash_once<'a>(partitions: impl IntoIterator<Item = &'a PartitionMeta>) -> bool {
    let mut ranges: Vec<_> = partitions.into_iter().map(|meta| (u64::from(meta.low), u64::from(meta.high))).collect();
    ranges.sort_unstable();
    let end = ranges.into_iter().try_fold(0, |next, (low, high)| (low == next).then_some(high + 1));
    end == Some(1 << u32::BITS)
}

impl Table {
    /// A partition of the table.
    pub fn partition(&self, group: GroupId) -> Option<&PartitionInfo> {
        self.partitions.iter().find(|it| it.meta.group == group)
    }

    fn partition_mut(&mut self, group: GroupId) -> Option<&mut PartitionInfo> {
        self.partitions.iter_mut().find(|it| it.meta.group == group)
    }

    /// The partitions that no completed split has replaced.
    pub fn serving_partitions(&self) -> impl Iterator<Item = &PartitionInfo> {
        self.partitions.iter().filter(|it| it.is_serving())
    }
}

impl PartitionInfo {
    /// Whether it has not been split. A split that is only planned does not count.
    pub fn is_serving(&self) -> bool {
        !matches!(self.split, Some((_, _, Some(_))))
    }
}
