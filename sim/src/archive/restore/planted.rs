//! The hooks of the planted bugs in reading the archive: see [`crate::bugs`].

use super::{Items, PartitionReader};
use crate::bugs::PlantedBug;
use crate::partition::Record;
use crate::world::World;

pub(super) fn inherited_items(world: &World, items: Items) -> Items {
    match world.plan.bug {
        Some(PlantedBug::RestoreWithoutTheParent) => Items::new(),
        _ => items,
    }
}

pub(super) fn snapshot_time_max(world: &World, at_us: i64) -> i64 {
    match world.plan.bug {
        Some(PlantedBug::NewestSnapshotTaken) => i64::MAX,
        _ => at_us,
    }
}

pub(super) fn stops_at_snapshot(world: &World) -> bool {
    world.plan.plants(PlantedBug::RestoreWithoutTheLog)
}

pub(super) fn segments(world: &World, mut names: Vec<String>) -> Vec<String> {
    if world.plan.plants(PlantedBug::LastSegmentNotRead) && names.len() > 1 {
        names.pop();
    }
    names
}

pub(super) fn required_record(world: &World, through_record: u64) -> u64 {
    match world.plan.bug {
        Some(PlantedBug::LastSegmentNotRead) => u64::MAX,
        _ => through_record,
    }
}

pub(super) fn records(reader: &PartitionReader<'_>, from_snapshot: bool, mut records: Vec<Record>) -> Vec<Record> {
    let plan = &reader.world.plan;
    if plan.plants(PlantedBug::LastRecordOfASegmentSkipped)
        && let Some(last) = records.last_mut()
    {
        last.changes.clear();
    }
    if plan.plants(PlantedBug::FirstRecordOfASegmentSkipped)
        && let Some(first) = records.first_mut()
    {
        first.changes.clear();
    }
    let ignores_deletions = match plan.bug {
        Some(PlantedBug::DeletionsLostAtRestore) => true,
        Some(PlantedBug::DeletionsLostAfterASnapshot) => from_snapshot,
        _ => reader.point.keeps_deleted,
    };
    if ignores_deletions {
        for record in &mut records {
            record.changes.retain(|(_, item)| item.is_some());
        }
    }
    records
}
