//! `lookback explore --aws`, which explores real DynamoDB once the user has accepted the estimated cost. The estimate
//! comes from a dry run of the same programs on the reference model.

use std::sync::Arc;

use lookback_account::cost::Estimate;
use lookback_case_format::case::Case;
use lookback_command::CommandError;
use lookback_runner::aws::plan;
use lookback_runner::run::Options;
use lookback_setup::aws::confirm_cost;
use lookback_setup::connection::At;
use lookback_setup::setup::TargetSetup;

use super::args::{Focus, MODEL};
use super::services::OpenedService;
use super::{ExploreCommand, Inputs};
use crate::judge::recovery::RecoverySummary;
use crate::report::corpus;
use crate::run::{Explorer, TargetFactory};
use crate::search::items::explore_saving;
use crate::settings::CampaignControl;

impl ExploreCommand<'_> {
    /// Checks that the user accepts the cost, explores, and deletes what the run has created. Returns the exit status.
    pub(super) async fn explore_aws(&mut self, inputs: Inputs) -> Result<u8, CommandError> {
        let args = self.args;
        let mut connection = args.at.clone();
        let is_aws = true;
        connection.resolve_defaults(is_aws, args.aws.profile_name.as_deref()).await?;
        let estimate = self.estimate(inputs.seed, &inputs.saved_cases);
        confirm_cost(&args.aws, args.budget, &connection.region, false, estimate).await?;
        let start_cmd = None;
        let service = OpenedService::open(start_cmd, connection, args, inputs.seed, &self.incidents).await?;
        self.explore_and_clean_up(service, inputs).await
    }

    /// Runs the same programs on a reference model that prices each call. Returns a description of the run, and its
    /// cost.
    async fn estimate(&self, seed: u64, saved_cases: &[Case]) -> Result<(String, Estimate), CommandError> {
        let args = self.args;
        let estimate = Estimate::default();
        let metered = metered_model(estimate.clone());

        let prefix = None;
        let mut settings =
            args.base_recovery_settings(seed, metered.has_movable_clock(), prefix, &metered.setup.incidents)?;
        // Price the whole run, even if the real one may stop at a finding.
        settings.keeps_going = true;
        self.apply_expectations(&mut settings);
        settings.estimate = Some(estimate.clone());
        let explorer = Explorer::new(metered.factory.clone(), settings);
        let mut summary = RecoverySummary::default();
        explorer.replay(saved_cases, &mut summary).await;
        if args.focus()? != Focus::Items {
            explorer.explore(&mut summary).await;
        }
        if args.focus()? != Focus::Recovery {
            self.estimate_item_programs(&metered, seed, &estimate).await?;
        }
        Ok((format!("an exploration with --seed {seed}"), estimate))
    }

    /// Runs the item programs on the `metered` model, which adds their price to `estimate`.
    async fn estimate_item_programs(
        &self,
        metered: &OpenedService,
        seed: u64,
        estimate: &Estimate,
    ) -> Result<(), CommandError> {
        let args = self.args;
        // Item programs are compared with another model, whose calls are free.
        let reference = OpenedService::model(&At::default(), &metered.prefix).await?;
        let (_, matchers) = corpus::load(&self.corpus_source, args.target.as_deref())?;
        let (pair, mut plan) = self.plan_item_programs(metered, &reference, matchers, seed)?;
        plan.keeps_going = true;
        let control = CampaignControl::default();
        let drafts = None;
        explore_saving(&pair, &plan, args.shard, &control, drafts).await;
        // The estimate includes the duration, so it has to know that these programs run together, `jobs` at a time.
        estimate.end_batch(plan.jobs);
        Ok(())
    }
}

/// A reference model that adds the price of each call to `estimate`.
fn metered_model(estimate: Estimate) -> OpenedService {
    let factory: TargetFactory = Arc::new(move || plan::metered_model(&estimate));
    let mut setup = TargetSetup::on_target(factory());
    // Report a real clock, as AWS has, so that the estimate uses the same item programs, which have no waits.
    setup.description.movable_clock = false;
    OpenedService {
        setup,
        factory,
        name: MODEL.to_owned(),
        prefix: Options::new().prefix,
        owned: None,
        table_watch: None,
    }
}
