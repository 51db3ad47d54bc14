//! Connects to, or starts, the services that the options name.

use std::sync::Arc;

use lookback_cases::aws::cost::Estimate;
use lookback_cases::aws::plan;
use lookback_cases::aws::propagation_delay::PropagationDelayTarget;
use lookback_cases::case::Case;
use lookback_cases::run::Options;
use lookback_cases::target::model::Model;
use lookback_cases::target::{Target, reference};
use lookback_command::CommandError;
use lookback_launch::no_tables::TableWatch;
use lookback_launch::started::{Instance, Launcher};
use lookback_reference::Settings;
use lookback_reference_server::server::Running;
use lookback_service::aws;
use lookback_service::aws::confirm_cost;
use lookback_service::connection::At;
use lookback_service::owned::OwnedRun;

use super::Session;
use super::args::{ExploreArgs, Focus, MODEL};
use crate::campaign::{CampaignControl, TargetFactory, explore_shard};
use crate::known::Matchers;
use crate::recovery::{Explorer, Summary};
use crate::{corpus, recovery};

/// One side of the comparison: the service under test, or the one it is compared with.
pub struct Service {
    /// Creates the target on which one program runs.
    pub factory: TargetFactory,
    pub name: String,
    /// Whether this is the in-process reference model, of which each program gets a fresh instance.
    pub is_in_process: bool,
    /// Whether the service has a virtual clock that the run can advance.
    pub has_movable_clock: bool,
    /// The prefix of the names of all resources of the run.
    pub prefix: String,
    /// Set if the service outlives the run.
    pub owned: Option<OwnedRun>,
    /// Set for a service at an endpoint.
    pub table_watch: Option<Arc<TableWatch>>,
    /// Set if Lookback has started the service.
    pub started: Option<(Launcher, Arc<Instance>)>,
    /// Keeps the reference server alive.
    _embedded_server: Option<Running>,
}

impl Service {
    fn with_real_clock(factory: TargetFactory, name: &str) -> Self {
        Self {
            factory,
            name: name.to_owned(),
            is_in_process: false,
            has_movable_clock: false,
            prefix: Options::new().prefix,
            owned: None,
            table_watch: None,
            started: None,
            _embedded_server: None,
        }
    }

    /// The target factory for item programs, which are random sequences of item operations. On AWS, its targets
    /// wait for eventual consistency.
    pub fn item_factory(&self) -> TargetFactory {
        let factory = self.factory.clone();
        match self.owned.as_ref().and_then(|it| it.aws.as_ref()) {
            Some(_) => Arc::new(move || Arc::new(PropagationDelayTarget::new(factory()))),
            None => factory,
        }
    }

    /// A service that outlives the run.
    fn owned(run: OwnedRun, name: &str) -> Self {
        let target = run.target.clone();
        Self {
            has_movable_clock: target.describe().movable_clock,
            prefix: run.prefix.clone(),
            owned: Some(run),
            ..Self::with_real_clock(Arc::new(move || target.clone()), name)
        }
    }

    /// The service that `command` starts, or else the one at the endpoint in `connection`.
    pub async fn open(
        command: Option<&str>,
        connection: At,
        args: &ExploreArgs,
        seed: u64,
    ) -> Result<Self, CommandError> {
        match command {
            Some(command) => Self::start(command, connection, args).await,
            None => {
                Self::connect(
                    connection,
                    args.model_settings(seed),
                    &Options::new().prefix,
                )
                .await
            }
        }
    }

    /// The explorer of its recovery programs.
    pub fn explorer(&self, args: &ExploreArgs, settings: recovery::Settings) -> Explorer {
        match self.started.clone() {
            Some((launcher, first)) => {
                Explorer::started(launcher, first, args.jobs.map(usize::from), settings)
            }
            None => Explorer::new(self.factory.clone(), settings),
        }
    }

    /// Starts a service, and starts it again whenever a request ends it.
    async fn start(
        command: &str,
        mut connection: At,
        args: &ExploreArgs,
    ) -> Result<Self, CommandError> {
        connection.resolve_defaults(false, None).await?;
        let lacks = args.unsupported()?.needs().collect();
        let (launcher, instance) =
            Launcher::start_first(command, connection.connect_options(), lacks).await?;
        instance.keep_running();
        let description = instance.describe().clone();
        Ok(Self {
            has_movable_clock: description.movable_clock,
            started: Some((launcher, instance.clone())),
            ..Self::with_real_clock(Arc::new(move || instance.clone()), &description.name)
        })
    }

    /// Connects to the endpoint in `connection`: a URL, the in-process model, or by default a new reference server.
    pub async fn connect(
        mut connection: At,
        settings: Settings,
        prefix: &str,
    ) -> Result<Self, CommandError> {
        connection.resolve_defaults(false, None).await?;
        match connection.endpoint.as_deref() {
            Some(MODEL) => Ok(Self {
                is_in_process: true,
                has_movable_clock: true,
                ..Self::with_real_clock(
                    Arc::new(move || Arc::new(Model::new(settings.clone()))),
                    MODEL,
                )
            }),
            Some(url) => {
                let endpoint = Arc::new(connection.connect(url, url).await?);
                let run = OwnedRun::on_endpoint(endpoint, prefix, &connection);
                let watch = Arc::new(TableWatch::new(run.target.clone(), prefix));
                Ok(Self {
                    table_watch: Some(watch.clone()),
                    factory: Arc::new(move || watch.clone()),
                    ..Self::owned(run, url)
                })
            }
            None => {
                let started = reference::start(settings, connection.identities()).await;
                let started = started.map_err(|error| CommandError(error.to_string()))?;
                let shared: Arc<dyn Target> = Arc::new(started.endpoint);
                Ok(Self {
                    has_movable_clock: shared.describe().movable_clock,
                    _embedded_server: Some(started.running),
                    ..Self::with_real_clock(Arc::new(move || shared.clone()), "reference")
                })
            }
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
        let run = aws::start(&args.aws, &connection).await?;
        let service = Service::owned(run, connection.endpoint.as_deref().unwrap_or("aws"));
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
        let metered = Service::with_real_clock(
            Arc::new(move || plan::metered_model(&shared_estimate)),
            MODEL,
        );
        let mut settings = args.recovery_settings(seed, false, None)?;
        settings.keeps_going = true;
        let (explorer, mut summary) = (
            Explorer::new(metered.factory.clone(), settings),
            Summary::default(),
        );
        explorer.replay(regression_cases, &mut summary).await;
        if args.focus()? != Focus::Items {
            explorer.explore(&mut summary).await;
        }
        if args.focus()? != Focus::Recovery {
            let model = Service::connect(
                At {
                    endpoint: Some(MODEL.to_owned()),
                    ..At::default()
                },
                Settings::default(),
                &metered.prefix,
            )
            .await?;
            let (pair, mut item_plan) = self.plan_item_programs(
                &metered,
                &model,
                corpus::load(&self.corpus_source, args.target.as_deref())?.1,
                seed,
            )?;
            item_plan.keeps_going = true;
            explore_shard(&pair, &item_plan, args.shard, &CampaignControl::default()).await;
        }
        Ok((format!("an exploration with --seed {seed}"), estimate))
    }
}
