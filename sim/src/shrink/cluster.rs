//! Simplifies the cluster: fewer nodes and partitions, a reliable network, exact clocks.

use super::Search;
use crate::plan::Profile;

/// Tries each simplification in turn, and keeps it if the plan still fails the same way.
pub(super) fn simplify(search: &mut Search<'_>) {
    let simplifications: [fn(&mut Profile); 7] = [
        |it| it.loss_per_mille = 0,
        |it| it.duplicates_per_mille = 0,
        |it| it.drift_ppm = 0,
        |it| it.skew_us = 0,
        |it| it.partitions = 1,
        |it| it.routers = 1,
        |it| it.nodes = 3,
    ];
    for simplify in simplifications {
        let mut plan = search.plan.clone();
        simplify(&mut plan.profile);
        if plan != search.plan {
            search.try_plan(plan);
        }
    }
}
