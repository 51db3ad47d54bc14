//! The hooks of the planted bugs in backups, restores and exports: see [`crate::bugs`].

use std::collections::BTreeMap;

use lookback_protocol::time::SECOND_US;
use lookback_protocol::wire::AnswerItem;

use super::{Job, RestorePoint};
use crate::bugs::PlantedBug;
use crate::control::{Source, Table};

fn bug(job: &Job) -> Option<PlantedBug> {
    job.world().plan.bug
}

fn start_of_second_us(at_us: i64) -> i64 {
    at_us / SECOND_US * SECOND_US
}

/// Under `bug_of_caller`, the oldest table, deleted or not, with the same name.
pub(super) fn incarnation(job: &Job, bug_of_caller: PlantedBug, table: Table) -> Option<Table> {
    if bug(job) != Some(bug_of_caller) {
        return Some(table);
    }
    job.inspect(|it| it.tables.values().find(|it| it.name == table.name).cloned())?
}

pub(super) fn backup_time(job: &Job, at_us: i64) -> i64 {
    match bug(job) {
        Some(PlantedBug::BackupOfTheBuildTime) => i64::MAX,
        Some(PlantedBug::BackupWithoutTheLastSecond) => at_us - SECOND_US,
        _ => at_us,
    }
}

pub(super) fn restore_time(job: &Job, at_us: i64) -> i64 {
    match bug(job) {
        Some(PlantedBug::RestoreToTheEnd) => i64::MAX,
        Some(PlantedBug::RestoreOfTheWholeSecond) => start_of_second_us(at_us) + SECOND_US,
        Some(PlantedBug::RestoreWithoutItsSecond) => start_of_second_us(at_us) - 1,
        _ => at_us,
    }
}

pub(super) fn skips_partition(job: &Job, partition: &Source) -> bool {
    let parent = partition.ancestors.last();
    let is_right_child = parent.is_some_and(|parent| parent.low < partition.meta.low);
    is_right_child && bug(job) == Some(PlantedBug::RestoreMissesAChild)
}

/// Whether the archive is read as it is, before the log is sealed and archived.
pub(super) fn skips_archiving(job: &Job, partition: &Source, at_us: i64) -> bool {
    match bug(job) {
        Some(PlantedBug::SystemBackupWithoutTheLastWrites) => at_us == i64::MAX,
        Some(PlantedBug::BackupOfAnUnsealedLog) => at_us != i64::MAX && !partition.split,
        _ => false,
    }
}

pub(super) fn export_time(job: &Job, at_us: i64) -> i64 {
    match bug(job) {
        Some(PlantedBug::ExportOfTheBuildTime) => i64::MAX,
        _ => at_us,
    }
}

/// The periods whose changes are exported, one after the other.
pub(super) fn export_periods(job: &Job, from_us: i64, to_us: i64) -> Vec<(i64, i64)> {
    let middle_us = from_us + (to_us - from_us) / 2;
    match bug(job) {
        Some(PlantedBug::ChangesFromTheNextSecond) => {
            vec![(start_of_second_us(from_us) + SECOND_US, to_us)]
        }
        Some(PlantedBug::ChangesBeforeTheLastSecond) => vec![(from_us, start_of_second_us(to_us))],
        Some(PlantedBug::ChangesWithTheBoundarySecond) => {
            vec![(from_us, start_of_second_us(to_us) + SECOND_US)]
        }
        Some(PlantedBug::ChangesOfAKeyTwice) => vec![(from_us, middle_us), (middle_us, to_us)],
        _ => vec![(from_us, to_us)],
    }
}

pub(super) fn new_images_point(job: &Job, at_us: i64) -> RestorePoint {
    RestorePoint { at_us, keeps_deleted: bug(job) == Some(PlantedBug::ChangesKeepWhatWasDeleted) }
}

/// `None` if the archive cannot be read yet.
pub(super) async fn old_images(
    job: &Job,
    table: &Table,
    partition: &Source,
    from_us: i64,
    old: &BTreeMap<String, AnswerItem>,
) -> Option<BTreeMap<String, AnswerItem>> {
    match bug(job) {
        Some(PlantedBug::ChangesWithALaterOldImage) => job.items_before(table, partition, from_us + SECOND_US).await,
        _ => Some(old.clone()),
    }
}

pub(super) fn deleted_items(job: &Job, items: BTreeMap<String, AnswerItem>) -> BTreeMap<String, AnswerItem> {
    match bug(job) {
        Some(PlantedBug::ChangesForgetDeletions) => BTreeMap::new(),
        _ => items,
    }
}
