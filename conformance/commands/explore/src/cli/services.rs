//! Connects to, or starts, the services that the options name, for runs with and without a baseline.

use std::sync::Arc;

use lookback_account::propagation_delay::PropagationDelayTarget;
use lookback_client::{Need, Target};
use lookback_command::CommandError;
use lookback_launch::no_tables::TableWatch;
use lookback_launch::started::Instance;
use lookback_reference::Settings;
use lookback_reporting::incidents::IncidentLog;
use lookback_runner::run::Options;
use lookback_setup::AwsArgs;
use lookback_setup::connection::At;
use lookback_setup::owned::OwnedRun;
use lookback_setup::setup::{Named, TargetSetup};

use super::args::{ExploreArgs, MODEL};
use crate::run::{Explorer, TargetFactory};
use crate::settings;

/// One side of the comparison: the service under test, or the one it is compared with.
pub struct OpenedService {
    /// The connection, or the started process, with what the service can do.
    pub setup: TargetSetup,
    /// Creates the [`Target`] through which one program sends its requests. If `owned` is set, that target refuses to
    /// change what the run did not create.
    pub factory: TargetFactory,
    pub name: String,
    /// The prefix of the names of all resources of the run.
    pub prefix: String,
    /// Set if the service outlives the run. It records what the run creates there, and deletes that at the end.
    pub owned: Option<OwnedRun>,
    /// Notices if a service at an endpoint creates no table at all.
    pub table_watch: Option<Arc<TableWatch>>,
}

/// How to reach or start a service.
struct Connection<'a> {
    aws: &'a AwsArgs,
    start_cmd: Option<&'a str>,
    at: At,
    /// What the user has declared that a started service does not offer.
    lacks: Vec<Need>,
    /// The settings of the reference model, if that is the service.
    model: Settings,
    incidents: &'a IncidentLog,
}

impl OpenedService {
    /// Opens a service under test: the one that `command` starts, or else the one at the endpoint in `at`. With
    /// `--persistent`, this also restarts it once. Its crashes are recorded in `incidents`.
    pub async fn open(
        command: Option<&str>,
        at: At,
        args: &ExploreArgs,
        seed: u64,
        incidents: &IncidentLog,
    ) -> Result<Self, CommandError> {
        let mut lacks = Vec::new();
        if command.is_some() {
            lacks.extend(args.declared_lacks()?.needs());
        }
        lookback_command::accept_options();
        let model = args.model_settings(seed);
        // Each new `Options` has a fresh prefix for the names of resources.
        let prefix = Options::new().prefix;
        let connection = Connection { aws: &args.aws, start_cmd: command, at, lacks, model, incidents };
        let mut service = Self::connect(connection, &prefix).await?;
        if args.persistent
            && let Some((launcher, first)) = &mut service.setup.started
        {
            launcher.allow_restarts(first, args.clean_stops);
            // Try one restart now, so that a service that cannot restart ends the run at once, and does not fail every
            // program.
            first.crash_and_restart().await?;
        }
        Ok(service)
    }

    /// The model, with which item programs are compared. It has the account and the region of `at`.
    pub async fn model(at: &At, prefix: &str) -> Result<Self, CommandError> {
        let at = At { endpoint: Some(MODEL.to_owned()), clock_url: None, s3_endpoint: None, ..at.clone() };
        let aws = AwsArgs::default();
        let connection = Connection {
            aws: &aws,
            start_cmd: None,
            at,
            lacks: Vec::new(),
            model: Settings::default(),
            incidents: &IncidentLog::default(),
        };
        Self::connect(connection, prefix).await
    }

    async fn connect(connection: Connection<'_>, prefix: &str) -> Result<Self, CommandError> {
        let Connection { aws, start_cmd, mut at, lacks, model, incidents } = connection;
        let is_aws = aws.aws;
        // For AWS, the defaults were resolved before the user was asked about the cost.
        if !is_aws {
            let profile = None;
            at.resolve_defaults(is_aws, profile).await?;
        }
        let endpoint = at.endpoint.clone();
        // `model` is a name, and no address to connect to.
        let in_process = endpoint.as_deref() == Some(MODEL);
        if in_process {
            at.endpoint = None;
        }
        let name = endpoint.as_deref().unwrap_or_default();
        let setup =
            TargetSetup::open(Named { aws, start_cmd, at: &at, name, lacks, model, in_process, incidents }).await?;
        // A request may crash a started service, which is then started again.
        if let Some((_, instance)) = &setup.started {
            instance.keep_running();
        }
        // On AWS, `announced` prints the command that cleans up if this process is killed.
        let owned = setup.own(aws, &at, prefix).map(OwnedRun::announced);
        let mut service = Self {
            factory: setup.factory.clone(),
            name: endpoint.unwrap_or_else(|| setup.description.name.clone()),
            setup,
            prefix: prefix.to_owned(),
            owned,
            table_watch: None,
        };
        service.route_through_owned_run();
        Ok(service)
    }

    /// If the service outlives the run, makes all programs send their requests through `owned`. Except on AWS, they
    /// also pass through a new `table_watch`.
    fn route_through_owned_run(&mut self) {
        let Some(run) = &self.owned else {
            return;
        };
        let mut target: Arc<dyn Target> = run.target.clone();
        if run.aws.is_none() {
            let watch = Arc::new(TableWatch::new(run.target.clone(), &self.prefix));
            target = watch.clone();
            self.table_watch = Some(watch);
        }
        self.factory = Arc::new(move || target.clone());
    }

    /// Completes when the credentials for AWS have expired. For another service, it never does.
    pub async fn until_credentials_expire(&self) {
        match &self.owned {
            Some(run) => {
                run.until_expired().await;
            }
            None => std::future::pending().await,
        }
    }

    /// Completes with an error message if `table_watch` finds that the service creates no table at all. Otherwise it
    /// never does.
    pub async fn until_no_table_is_created(&self) -> String {
        match &self.table_watch {
            Some(watch) => watch.problem().await,
            None => std::future::pending().await,
        }
    }

    /// Whether this is the in-process reference model, of which each program gets a fresh instance.
    pub fn is_in_process(&self) -> bool {
        self.setup.is_reference && self.setup.embedded_server.is_none()
    }

    /// The first process of the service, if Lookback has started it.
    pub fn instance(&self) -> Option<&Instance> {
        let (_, instance) = self.setup.started.as_ref()?;
        Some(instance)
    }

    /// Whether Lookback can advance the clock of the service, so that waits take no real time.
    pub fn has_movable_clock(&self) -> bool {
        self.setup.description.movable_clock
    }

    /// The prefix of the table names of item programs. Recovery programs append a number from 1 upwards to `prefix`, so
    /// the 0 is free.
    pub fn item_prefix(&self) -> String {
        format!("{}-0", self.prefix)
    }

    /// The target factory for item programs. On AWS, its targets wait for eventual consistency.
    pub fn item_factory(&self) -> TargetFactory {
        let factory = self.factory.clone();
        match self.setup.aws {
            Some(_) => Arc::new(move || Arc::new(PropagationDelayTarget::new(factory()))),
            None => factory,
        }
    }

    /// Creates the [`Explorer`] that runs recovery programs on this service. If Lookback has started the service, the
    /// explorer can start further processes of it.
    pub fn explorer(&self, args: &ExploreArgs, settings: settings::Settings) -> Explorer {
        match self.setup.started.clone() {
            Some((launcher, first)) => Explorer::started(launcher, first, args.jobs.map(usize::from), settings),
            None => Explorer::new(self.factory.clone(), settings),
        }
    }
}
