//! The plan of an *ordinary* program: one that does what an everyday application does, and asserts nothing but its recoveries.

use std::collections::BTreeSet;

use super::ProgramPlan;
use crate::{Feature, Script};

/// What is known of an ordinary program before it is drawn.
#[derive(Clone, Debug)]
pub struct OrdinaryPlan {
    pub seed: u64,
    /// Below [`Self::COUNT`].
    pub number: u64,
    /// The features that it may use.
    ///
    /// Each of [`Feature::Backups`], [`Feature::SystemBackups`], [`Feature::PointInTime`] and [`Feature::Exports`] stands for its path
    /// alone here, whatever [`Feature::needs`] says. To keep a program off a path, remove that one feature, and keep those that need
    /// it. For example, with `Exports` and without `PointInTime`, it turns recovery on and exports, but restores no time.
    pub features: BTreeSet<Feature>,
    /// The limit on the total of its waits. `None` on a movable clock.
    pub wait_s_max: Option<i64>,
}

impl OrdinaryPlan {
    /// How many programs a run has, numbered from 0. Together they reach every pair.
    pub const COUNT: u64 = 8;

    /// The features that such programs can use, each after those that it needs. On a real clock, they also gain from
    /// [`Feature::NoLag`], if the caller knows that the service has it.
    pub fn features() -> impl Iterator<Item = Feature> {
        let unused = [
            Feature::IncrementalExports,
            Feature::OpenPeriods,
            Feature::FilteredExports,
            Feature::IonImports,
            Feature::CsvImports,
            Feature::ZstdImports,
            Feature::ImportOptions,
            Feature::GzipMembers,
            Feature::ZstdFrames,
        ];
        Feature::all().filter(move |feature| !unused.contains(feature))
    }

    /// Draws the program. It depends on nothing but the plan. It has no steps if the plan leaves it nothing to do.
    pub fn script(&self) -> Script {
        let has_small_data = true;
        let mut plan = ProgramPlan::new(self.seed, self.number, has_small_data);
        if let Some(wait_s_max) = self.wait_s_max {
            plan = plan.on_real_clock(wait_s_max.unsigned_abs());
        }
        plan.features.retain(|it| self.features.contains(it));
        let mut script = plan.script();
        script.program.circumstances.time_of_day_s = Some(0);
        script
    }
}
