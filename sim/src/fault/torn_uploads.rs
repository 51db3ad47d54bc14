//! Uploads to the object store are truncated for a while. The returned checksum reveals it.

use std::rc::Rc;

use super::active::Effect;
use super::{FaultKind, NO_TARGET, Schedule, percent, record_fault};
use crate::runtime;
use crate::world::World;

const PER_MILLE_MIN: i64 = 50;
const PER_MILLE_MAX: i64 = 500;

/// The amount is the rate per mille.
pub(super) static TORN_UPLOADS: FaultKind = FaultKind {
    name: "torn-uploads",
    schedule: Some(Schedule {
        mean_interval_us: |profile| profile.rates.torn_uploads_us,
        lasts_us_max: 5_000_000,
        draw: |draws| TORN_UPLOADS.with(NO_TARGET, draws.rng.between(PER_MILLE_MIN, PER_MILLE_MAX)),
    }),
    describe: |it| format!("{} % of uploads arrive in part", percent(it.count())),
    inject: |world, it, lasts_us| Box::pin(truncate_uploads(world, it.count(), lasts_us)),
};

async fn truncate_uploads(world: &Rc<World>, per_mille: u32, lasts_us: i64) {
    record_fault(world, "torn-uploads", &format!("{per_mille} of 1000"));
    let strongest = world.faults.begin_with(Effect::TornUploads, per_mille);
    world.object_store.set_torn_per_mille(strongest);
    runtime::sleep_us(lasts_us).await;
    let remaining = world.faults.end_with(Effect::TornUploads, per_mille);
    world.object_store.set_torn_per_mille(remaining.unwrap_or(0));
    if remaining.is_none() {
        record_fault(world, "whole-uploads", "");
    }
}
