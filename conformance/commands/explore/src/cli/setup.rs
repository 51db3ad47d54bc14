//! Makes the settings of a run from its options, its expectations, and what its services can do.
//!
//! Runs with and without a baseline both use this. The *expectations* are the file of a service's known failures.

use std::sync::Arc;
use std::time::Duration;

use lookback_command::CommandError;
use lookback_launch::started::Monotonic;
use lookback_service::connection::At;
use lookback_traffic::program::Programs;

use super::Session;
use super::services::Service;
use crate::judge::items::Pair;
use crate::judge::items::known::Matchers;
use crate::judge::items::message::EquivalentMessages;
use crate::run::Explorer;
use crate::settings::{CampaignControl, Plan, Settings};

/// The default number of concurrent item programs. Programs that share a movable clock run one at a time instead.
const ITEM_JOBS: usize = 8;

impl Session<'_> {
    /// The service that item programs are compared with.
    pub(super) async fn connect_reference(
        &self,
        target: &Service,
    ) -> Result<Service, CommandError> {
        let address = At {
            endpoint: Some(self.args.against.clone()),
            clock_url: None,
            s3_endpoint: None,
            ..self.args.at.clone()
        };
        Service::reference(address, &target.prefix).await
    }

    pub(super) fn recovery_settings(
        &self,
        seed: u64,
        target: &Service,
    ) -> Result<Settings, CommandError> {
        let args = self.args;
        let mut settings =
            args.recovery_settings(seed, target.has_movable_clock(), Some(&target.prefix))?;
        settings.gate = self.expectations.gate(args.tier);
        // An older expectations file was written from simpler programs and fewer checks. Keep those settings, so that no new causes
        // appear, unless `--update-expectations` is rewriting the file.
        settings.gate.judges_whole_programs |= args.update_expectations;
        settings.gate.omits_probes &= !args.update_expectations;
        settings.programs.has_situations =
            args.update_expectations || !self.expectations.predates_situations();
        settings.programs.has_every_state =
            args.update_expectations || !self.expectations.predates_every_state();
        settings.is_guided = args.expectations.is_none();
        if let Some(budget) = args.budget_of_time() {
            settings.searches_until = Some(self.started + budget.for_recovery);
            settings.ends_at = Some(self.started + budget.whole);
            let is_up_at = (self.started + budget.whole).into();
            settings.shared.time_limit.set(is_up_at, budget.excess_max);
        }
        Ok(settings)
    }

    /// With `--minutes`, restarts the time limit for shrinking, so that a search that overran does not take time from it.
    pub(super) fn begin_time_of_shrinking(&self, explorer: &Explorer) {
        let time = self.args.save_options().duration_max;
        if let (Some(budget), Some(time)) = (self.args.budget_of_time(), time) {
            let is_up_at = tokio::time::Instant::now() + time + explorer.confirmation_time();
            explorer.time_limit().set(is_up_at, budget.excess_max);
        }
    }

    /// The progress and the limits of the item programs.
    pub(super) fn control(&self, settings: &Settings, target: &Service) -> Arc<CampaignControl> {
        let budget = self.args.budget_of_time();
        Arc::new(CampaignControl {
            wait_max: Some(Duration::from_secs(settings.wait_s_max)),
            searches_until: budget.map(|it| self.started + it.for_search),
            time_limit: settings.shared.time_limit.clone(),
            confirms: settings.confirms,
            closes_gaps: settings.is_guided,
            has_unmoved_timers: target
                .instance()
                .is_some_and(|it| it.has_moved_clock() && it.monotonic() != Monotonic::Moved),
            ..CampaignControl::default()
        })
    }

    /// The two services to compare and the plan for the item programs.
    pub(super) fn plan_item_programs(
        &self,
        target: &Service,
        reference: &Service,
        matchers: Matchers,
        seed: u64,
    ) -> Result<(Pair, Plan), CommandError> {
        let shares_movable_clock = [target, reference]
            .iter()
            .any(|it| it.has_movable_clock() && !it.is_in_process());
        let pair = Pair {
            target: target.item_factory(),
            reference: reference.factory.clone(),
            permitted: Arc::new(EquivalentMessages::load(&self.corpus_source)?),
            matchers: Arc::new(matchers),
            // The suffix 0 keeps these table names apart from those of recovery programs, which are numbered from 1.
            prefix: format!("{}-0", target.prefix),
            tears_down: !(target.is_in_process() && reference.is_in_process()),
        };
        let default_jobs = if shares_movable_clock { 1 } else { ITEM_JOBS };
        let plan = Plan {
            seed,
            steps: self.args.item_steps(),
            jobs: self.args.jobs.map_or(default_jobs, usize::from),
            keeps_going: self.args.keeps_going(),
            programs: Programs {
                // Programs contain waits only if both clocks can be advanced.
                gaps: target.has_movable_clock() && reference.has_movable_clock(),
                ..Programs::default()
            },
        };
        Ok((pair, plan))
    }
}
