//! Connects to, or starts, the services that the options name, for runs with and without a baseline.

use std::sync::Arc;

use lookback_cases::aws::propagation_delay::PropagationDelayTarget;
use lookback_cases::case::Need;
use lookback_cases::run::Options;
use lookback_cases::target::Target;
use lookback_command::CommandError;
use lookback_launch::no_tables::TableWatch;
use lookback_launch::started::Instance;
use lookback_reference::Settings;
use lookback_service::AwsArgs;
use lookback_service::connection::At;
use lookback_service::owned::OwnedRun;
use lookback_service::setup::{Named, TargetSetup};

use super::args::{ExploreArgs, MODEL};
use crate::run::{Explorer, TargetFactory};
use crate::settings;

/// One side of the comparison: the service under test, or the one it is compared with.
pub struct Service {
    pub setup: TargetSetup,
    /// Creates the target on which one program runs. If `owned` is set, its guard protects the resources that the run did not create.
    pub factory: TargetFactory,
    pub name: String,
    /// The prefix of the names of all resources of the run.
    pub prefix: String,
    /// Set if the service outlives the run.
    pub owned: Option<OwnedRun>,
    /// Notices if a service at an endpoint creates no table at all.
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
        let mut lacks = Vec::new();
        if command.is_some() {
            lacks.extend(args.unsupported()?.needs());
        }
        let model = args.model_settings(seed);
        let prefix = Options::new().prefix;
        let mut service = Self::new(&args.aws, command, at, lacks, model, &prefix).await?;
        if args.persistent
            && let Some((launcher, first)) = &mut service.setup.started
        {
            launcher.allow_restarts(first, args.clean_stops);
            // Try one restart now, so that a service that cannot restart is reported as a usage error and not as a failed test.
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
        let endpoint = at.endpoint.clone();
        let in_process = at.endpoint.take_if(|it| it == MODEL).is_some();
        let name = endpoint.as_deref().unwrap_or_default();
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
        // A request may crash a started service, which is then started again.
        if let Some((_, instance)) = &setup.started {
            instance.keep_running();
        }
        let owned = setup.own(aws, &at, prefix).map(OwnedRun::announced);
        let mut factory = setup.factory.clone();
        let mut table_watch = None;
        if let Some(run) = &owned {
            let mut target: Arc<dyn Target> = run.target.clone();
            if run.aws.is_none() {
                let watch = Arc::new(TableWatch::new(run.target.clone(), prefix));
                target = watch.clone();
                table_watch = Some(watch);
            }
            factory = Arc::new(move || target.clone());
        }
        let name = endpoint.unwrap_or_else(|| setup.description.name.clone());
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

    /// The first process of the service, if Lookback has started it.
    pub fn instance(&self) -> Option<&Instance> {
        let (_, instance) = self.setup.started.as_ref()?;
        Some(instance)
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
