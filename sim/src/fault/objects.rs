//! Calls to the object store fail for a while.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, NO_TARGET, Schedule, percent, record_fault};
use crate::runtime;
use crate::world::World;

const PER_MILLE_MIN: i64 = 50;
const PER_MILLE_MAX: i64 = 700;

/// The amount is the rate per mille.
pub(super) static OBJECTS: FaultKind = FaultKind {
    name: "objects",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.objects_us,
        lasts_us_max: 5_000_000,
        draw: |draws| OBJECTS.with(NO_TARGET, draws.rng.between(PER_MILLE_MIN, PER_MILLE_MAX)),
    }),
    describe: |it| format!("{} % of calls to the object store fail", percent(it.count())),
    inject: |world, it, lasts_us| Box::pin(fail(world, it.count(), lasts_us)),
};

async fn fail(world: &Rc<World>, per_mille: u32, lasts_us: i64) {
    record_fault(world, "objects-fail", &format!("{per_mille} of 1000 calls"));
    let strongest = world.faults.begin_with(Effect::ObjectErrors, per_mille);
    world.object_store.set_errors_per_mille(strongest);
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::ObjectErrors, per_mille);
    world.object_store.set_errors_per_mille(remaining.unwrap_or(0));
    if remaining.is_none() {
        record_fault(world, "objects-work", "");
    }
}
