//! Uploads to the object store are truncated for a while. The returned checksum reveals it.

use std::rc::Rc;

use super::active::Effect;
use super::record_fault;
use crate::runtime;
use crate::world::World;

pub(super) async fn truncate_uploads(world: &Rc<World>, per_mille: u32, lasts_us: i64) {
    record_fault(world, "torn-uploads", &format!("{per_mille} of 1000"));
    let strongest = world.faults.begin_with(Effect::TornUploads, per_mille);
    world.object_store.set_torn_per_mille(strongest);
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::TornUploads, per_mille);
    world
        .object_store
        .set_torn_per_mille(remaining.unwrap_or(0));
    if remaining.is_none() {
        record_fault(world, "whole-uploads", "");
    }
}
