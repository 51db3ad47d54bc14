//! Calls to the object store fail for a while.

use std::rc::Rc;

use super::active::Effect;
use super::record_fault;
use crate::runtime;
use crate::world::World;

pub(super) async fn fail(world: &Rc<World>, per_mille: u32, lasts_us: i64) {
    record_fault(world, "objects-fail", &format!("{per_mille} of 1000 calls"));
    let strongest = world.faults.begin_with(Effect::ObjectErrors, per_mille);
    world.object_store.set_errors_per_mille(strongest);
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::ObjectErrors, per_mille);
    world
        .object_store
        .set_errors_per_mille(remaining.unwrap_or(0));
    if remaining.is_none() {
        record_fault(world, "objects-work", "");
    }
}
