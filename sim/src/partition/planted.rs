//! The hooks of the planted bugs in splits and expiry: see [`crate::bugs`].

use super::Partition;
use crate::bugs::PlantedBug;

pub(super) fn child(bug: Option<PlantedBug>, is_upper_half: bool, mut child: Partition) -> Partition {
    match bug {
        Some(PlantedBug::SplitLosesTheBoundary) if is_upper_half => drop(child.items.pop_first()),
        Some(PlantedBug::ChildLogBeginsAnew) => {
            child = Partition { items: child.items, ..Partition::new(child.meta, child.timestamp_us) };
        }
        _ => {}
    }
    child
}

pub(super) fn ignores_renewal(bug: Option<PlantedBug>, partition: &Partition, storage_key: &str) -> bool {
    bug == Some(PlantedBug::ExpiryIgnoresALaterPut) && !partition.locks.contains_key(storage_key)
}

/// Returns whether it has deleted the item, without a record in the log.
pub(super) fn deletes_unlogged(bug: Option<PlantedBug>, partition: &mut Partition, storage_key: &str) -> bool {
    bug == Some(PlantedBug::ExpiryNotLogged) && partition.items.remove(storage_key).is_some()
}
