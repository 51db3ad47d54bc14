//! Makes the settings of a run from its options, from what its services can do, and from its `--expectations`, the file
//! of known failures. Runs with and without a baseline both use this.
//!
//! The *target* is the service under test. Item programs compare its responses with those of the model, their
//! *reference*.

use std::sync::Arc;
use std::time::Duration;

use lookback_command::CommandError;
use lookback_differential_items::ServicePair;
use lookback_differential_items::known::Matchers;
use lookback_differential_items::message::EquivalentMessages;
use lookback_launch::started::Monotonic;
use lookback_traffic::program::Programs;

use super::ExploreCommand;
use super::services::OpenedService;
use crate::settings::{CampaignControl, ItemSettings, Settings};

/// The default number of concurrent item programs. Programs that share a movable clock run one at a time instead.
const ITEM_JOBS: usize = 8;

impl ExploreCommand<'_> {
    /// The settings of the recovery programs that run on `target`.
    pub(super) fn recovery_settings(&self, seed: u64, target: &OpenedService) -> Result<Settings, CommandError> {
        let mut settings = self.args.base_recovery_settings(
            seed,
            target.has_movable_clock(),
            Some(&target.prefix),
            &target.setup.incidents,
        )?;
        self.apply_expectations(&mut settings);
        if let Some(budget) = self.args.time_budget() {
            settings.searches_until = Some(self.started + budget.for_recovery);
            settings.ends_at = Some(self.started + budget.whole);
            settings.shared.time_limit.set((self.started + budget.limit).into());
        }
        Ok(settings)
    }

    /// Sets the `gate`, which decides which differences fail the run, and the features that the programs avoid.
    pub(super) fn apply_expectations(&self, settings: &mut Settings) {
        settings.gate = self.args.gate(&self.expectations);
        if self.args.update_expectations {
            // Everything that this run finds will be expected, wherever it shows, and must then hide nothing.
            settings.gate.judges_whole_programs = true;
            settings.gate.passed_steps.clear();
        } else {
            settings.avoided = self.expectations.avoided_features(settings.seed);
        }
    }

    /// The progress and the limits of the item programs.
    pub(super) fn item_control(&self, settings: &Settings, target: &OpenedService) -> Arc<CampaignControl> {
        let budget = self.args.time_budget();
        Arc::new(CampaignControl {
            wait_max: Some(Duration::from_secs(settings.wait_s_max)),
            searches_until: budget.map(|it| self.started + it.for_search),
            time_limit: settings.shared.time_limit.clone(),
            confirms: settings.confirms,
            incidents: target.setup.incidents.clone(),
            ..CampaignControl::default()
        })
    }

    /// The two services to compare and the plan for the item programs. `matchers` recognise the differences that are
    /// already known.
    pub(super) fn plan_item_programs(
        &self,
        target: &OpenedService,
        reference: &OpenedService,
        matchers: Matchers,
        seed: u64,
    ) -> Result<(ServicePair, ItemSettings), CommandError> {
        // Each program gets an in-process model of its own. Any other service has one clock for all programs.
        let shares_movable_clock = target.has_movable_clock() && !target.is_in_process();
        // Beside a baseline, a timer that stands still does so on both builds.
        let has_unmoved_timers = !self.args.has_baseline()
            && target.instance().is_some_and(|it| it.has_moved_clock() && it.monotonic() != Monotonic::Moved);
        let pair = ServicePair {
            target: target.item_factory(),
            reference: reference.factory.clone(),
            permitted: Arc::new(EquivalentMessages::load(&self.corpus_source)?),
            matchers: Arc::new(matchers),
            prefix: target.item_prefix(),
            // An in-process model is dropped with its program, so its tables need not be deleted.
            tears_down: !target.is_in_process(),
            has_unmoved_timers,
        };
        // A wait of one program would move the service's clock for all, and so end the tokens of the others too early.
        let jobs = if shares_movable_clock { 1 } else { self.args.jobs.map_or(ITEM_JOBS, usize::from) };
        let plan = ItemSettings {
            seed,
            steps: self.args.item_steps(),
            jobs,
            keeps_going: self.args.keeps_going(),
            programs: Programs {
                // Gaps are waits between calls. Programs contain them only if the clock can be advanced.
                gaps: target.has_movable_clock(),
                ..Programs::default()
            },
        };
        Ok((pair, plan))
    }
}
