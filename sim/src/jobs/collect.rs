//! Garbage collection of the archive (the partitions' snapshots and log segments in the object store). It keeps the
//! latest snapshot before the oldest time still needed, and everything after it. A deleted table's archive is removed
//! entirely.

use super::Job;
use crate::archive::{self, Snapshot};
use crate::control::{ControlCommand, Table};
use crate::message::GroupId;
use crate::sometimes::Sometimes;
use crate::world::World;

impl Job {
    pub(super) async fn collect_garbage(&self, id: u64) -> Option<()> {
        let table = self.table(id)?;
        let oldest_us = self.inspect(|it| it.oldest_needed_us(id))?;
        for partition in &table.partitions {
            self.collect_partition_garbage(partition.meta.group, oldest_us).await?;
        }
        self.record_done(ControlCommand::Collected(id, oldest_us)).await
    }

    /// Deletes the archive of a deleted table that no job reads any more.
    pub(super) async fn purge_archive(&self, id: u64) -> Option<()> {
        self.delete_archive(&self.table(id)?).await?;
        self.record_done(ControlCommand::ArchiveDeleted(id)).await
    }

    pub(super) async fn delete_archive(&self, table: &Table) -> Option<()> {
        let world = self.world();
        let objects = &world.object_store;
        for partition in &table.partitions {
            let group = partition.meta.group;
            let mut obsolete = objects.list(&archive::segment_prefix(group)).await.ok()?;
            obsolete.extend(objects.list(&archive::snapshot_prefix(group)).await.ok()?);
            if !obsolete.is_empty() {
                objects.delete(&obsolete).await.ok()?;
                world.coverage.count(Sometimes::ArchiveForgotten);
            }
        }
        Some(())
    }

    /// Deletes a partition's segments and snapshots that no restore to `oldest_us` or later needs.
    async fn collect_partition_garbage(&self, group: GroupId, oldest_us: i64) -> Option<()> {
        let world = self.world();
        let objects = &world.object_store;
        let snapshots = objects.list(&archive::snapshot_prefix(group)).await.ok()?;
        let mut oldest_kept_snapshot = None;
        for name in snapshots.iter().rev() {
            let bytes = objects.get(name).await.ok()?;
            let Ok(snapshot) = serde_json::from_slice::<Snapshot>(&bytes?) else {
                continue;
            };
            if snapshot.timestamp_us <= oldest_us {
                oldest_kept_snapshot = Some((name.clone(), snapshot.last_record));
                break;
            }
        }
        let Some((kept_name, last)) = oldest_kept_snapshot else {
            return Some(());
        };
        let mut obsolete = segments_through(world, group, last).await?;
        let segment_count = obsolete.len();
        obsolete.extend(snapshots.into_iter().filter(|name| *name < kept_name));
        if obsolete.is_empty() {
            return Some(());
        }
        world.log.event(self.storage.node(), "collect", format_args!("group {group} through {last}"));
        objects.delete(&obsolete).await.ok()?;
        world.coverage.count_if(segment_count > 0, Sometimes::SegmentsCollected);
        Some(())
    }
}

/// The segments that end at or before record `last`.
async fn segments_through(world: &World, group: GroupId, last: u64) -> Option<Vec<String>> {
    let objects = &world.object_store;
    let mut names = objects.list(&archive::segment_prefix(group)).await.ok()?;
    names.retain(|name| archive::last_record_number(name).is_some_and(|it| it <= last));
    Some(names)
}

/// Planted bug: deletes the segments that end at or before record `last`.
pub async fn delete_segments(world: &World, group: GroupId, last: u64) {
    if let Some(obsolete) = segments_through(world, group, last).await {
        let _deleted = world.object_store.delete(&obsolete).await;
    }
}
