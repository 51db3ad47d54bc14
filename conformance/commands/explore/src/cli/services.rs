//! Connects to, or starts, the services that the options name.

use std::sync::Arc;

use lookback_cases::aws::cost::Estimate;
use lookback_cases::aws::plan;
use lookback_cases::aws::propagation_delay::PropagationDelayTarget;
use lookback_cases::case::{Case, Need};
use lookback_cases::run::Options;
use lookback_cases::target::Target;
use lookback_command::CommandError;
use lookback_launch::no_tables::TableWatch;
use lookback_reference::Settings;
use lookback_service::AwsArgs;
use lookback_service::aws::confirm_cost;
use lookback_service::connection::At;
use lookback_service::owned::OwnedRun;
use lookback_service::setup::{Named, TargetSetup};

use super::Session;
use super::args::{ExploreArgs, Focus, MODEL};
use crate::judge::items::known::Matchers;
use crate::judge::recovery::Summary;
use crate::report::corpus;
use crate::run::{Explorer, TargetFactory};
use crate::search::items::explore_shard;
use crate::settings::{self, CampaignControl};

/// One side of the comparison: the service under test, or the one it is compared with.
pub struct Service {
    pub setup: TargetSetup,
    /// Creates the target on which one program runs, behind the guard of `owned`.
    pub factory: TargetFactory,
    pub name: String,
    /// The prefix of the names of all resources of the run.
    pub prefix: String,
    /// Set if the service outlives the run.
    pub owned: Option<OwnedRun>,
    /// Set for a service at an endpoint.
    pub table_watch: Option<Arc<TableWatch>>,
}

impl Service {
    /// The service that `command` starts, or else the one at the endpoint in `at`.
    pub async fn open(
        command: Option<&str>,
        at: At,
        args: &ExploreArgs,
        seed: u64,
    ) -> Result<Self, CommandError> {
        let lacks = command.map(|_| args.unsupported()).transpose()?;
        let lacks = lacks.iter().flat_map(|it| it.needs()).collect();
        let (model, prefix) = (args.model_settings(seed), Options::new().prefix);
        let mut service = Self::new(&args.aws, command, at, lacks, model, &prefix).await?;
        if let Some((launcher, first)) = service.setup.started.as_mut().filter(|_| args.persistent)
        {
            launcher.allow_restarts(first, args.clean_stops);
            // A service that cannot be restarted is an error of the command line, and no result.
            first.crash_and_restart().await?;
        }
        Ok(service)
    }

    /// The service that item programs are compared with.
    pub async fn reference(at: At, prefix: &str) -> Result<Self, CommandError> {
        Self::new(
            &AwsArgs::default(),
            None,
            at,
            Vec::new(),
            Settings::default(),
            prefix,
        )
        .await
    }

    async fn new(
        aws: &AwsArgs,
        start_cmd: Option<&str>,
        mut at: At,
        lacks: Vec<Need>,
        model: Settings,
        prefix: &str,
    ) -> Result<Self, CommandError> {
        if !aws.aws {
            at.resolve_defaults(false, None).await?;
        }
        let given = at.endpoint.clone();
        let in_process = at.endpoint.take_if(|it| it == MODEL).is_some();
        let name = given.as_deref().unwrap_or_default();
        let setup = TargetSetup::open(Named {
            aws,
            start_cmd,
            at: &at,
            name,
            lacks,
            model,
            in_process,
        })
        .await?;
        // A request may end a started service.
        setup.started.iter().for_each(|it| it.1.keep_running());
        let owned = setup.own(aws, &at, prefix).map(OwnedRun::announced);
        let watched = owned.as_ref().filter(|it| it.aws.is_none());
        let table_watch = watched.map(|it| Arc::new(TableWatch::new(it.target.clone(), prefix)));
        let factory: TargetFactory = match (
            table_watch.clone(),
            owned.as_ref().map(|it| it.target.clone()),
        ) {
            (Some(watch), _) => Arc::new(move || watch.clone() as Arc<dyn Target>),
            (None, Some(guarded)) => Arc::new(move || guarded.clone() as Arc<dyn Target>),
            (None, None) => setup.factory.clone(),
        };
        let name = given.unwrap_or_else(|| setup.description.name.clone());
        Ok(Self {
            setup,
            factory,
            name,
            prefix: prefix.to_owned(),
            owned,
            table_watch,
        })
    }

    /// Whether this is the in-process reference model, of which each program gets a fresh instance.
    pub fn is_in_process(&self) -> bool {
        self.setup.is_reference && self.setup.embedded_server.is_none()
    }

    pub fn has_movable_clock(&self) -> bool {
        self.setup.description.movable_clock
    }

    /// The target factory for item programs. On AWS, its targets wait for eventual consistency.
    pub fn item_factory(&self) -> TargetFactory {
        let factory = self.factory.clone();
        match self.setup.aws {
            Some(_) => Arc::new(move || Arc::new(PropagationDelayTarget::new(factory()))),
            None => factory,
        }
    }

    /// The explorer of its recovery programs.
    pub fn explorer(&self, args: &ExploreArgs, settings: settings::Settings) -> Explorer {
        match self.setup.started.clone() {
            Some((launcher, first)) => {
                Explorer::started(launcher, first, args.jobs.map(usize::from), settings)
            }
            None => Explorer::new(self.factory.clone(), settings),
        }
    }
}

impl Session<'_> {
    /// Explores real DynamoDB: checks that the user accepts the cost, runs, and deletes all
    /// resources.
    pub(super) async fn explore_aws(
        &mut self,
        matchers: Matchers,
        seed: u64,
        regression_cases: &[Case],
    ) -> Result<u8, CommandError> {
        let (args, mut connection) = (self.args, self.args.at.clone());
        connection
            .resolve_defaults(true, args.aws.profile_name.as_deref())
            .await?;
        confirm_cost(
            &args.aws,
            args.budget,
            &connection.region,
            self.estimate(seed, regression_cases),
        )
        .await?;
        let service = Service::open(None, connection, args, seed).await?;
        self.explore_and_clean_up(service, matchers, seed, regression_cases)
            .await
    }

    /// Estimates the cost by running the same programs on a reference model that prices each call.
    async fn estimate(
        &self,
        seed: u64,
        regression_cases: &[Case],
    ) -> Result<(String, Estimate), CommandError> {
        let (args, estimate) = (self.args, Estimate::default());
        let shared_estimate = estimate.clone();
        let factory: TargetFactory = Arc::new(move || plan::metered_model(&shared_estimate));
        let mut setup = TargetSetup::on_target(factory());
        // As on AWS, its programs have no waits.
        setup.description.movable_clock = false;
        let metered = Service {
            setup,
            factory,
            name: MODEL.to_owned(),
            prefix: Options::new().prefix,
            owned: None,
            table_watch: None,
        };
        let mut settings = args.recovery_settings(seed, false, None)?;
        (settings.keeps_going, settings.is_guided) = (true, args.expectations.is_none());
        settings.estimate = Some(estimate.clone());
        let (explorer, mut summary) = (
            Explorer::new(metered.factory.clone(), settings),
            Summary::default(),
        );
        explorer.replay(regression_cases, &mut summary).await;
        if args.focus()? != Focus::Items {
            explorer.explore(&mut summary).await;
        }
        if args.focus()? != Focus::Recovery {
            let at = At {
                endpoint: Some(MODEL.to_owned()),
                ..At::default()
            };
            let model = Service::reference(at, &metered.prefix).await?;
            let (pair, mut item_plan) = self.plan_item_programs(
                &metered,
                &model,
                corpus::load(&self.corpus_source, args.target.as_deref())?.1,
                seed,
            )?;
            item_plan.keeps_going = true;
            let control = CampaignControl {
                closes_gaps: args.expectations.is_none(),
                ..CampaignControl::default()
            };
            explore_shard(&pair, &item_plan, args.shard, &control).await;
            estimate.end_batch(item_plan.jobs);
        }
        Ok((format!("an exploration with --seed {seed}"), estimate))
    }
}
