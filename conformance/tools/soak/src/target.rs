//! Connects `lookback soak` to its target, directly and through the fault proxy.

use std::sync::Arc;

use lookback_client::{ConnectOptions, Need, Target, clock};
use lookback_command::CommandError;
use lookback_launch::started::{Instance, Launcher};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use lookback_reporting::incidents::IncidentLog;
use lookback_runner::run::{Options, UnsupportedCapabilities};
use lookback_setup::owned::{OwnedRun, check_clock};
use lookback_setup::setup::{self, Named, TargetSetup};
use lookback_workload::faults::proxy::Proxy;

use crate::LoadSettings;
use crate::args::SoakArgs;

/// The service under test, and the connections over which the load reaches it.
pub struct SoakTarget {
    /// The direct connection.
    pub target: Arc<dyn Target>,
    /// With `--faults`: the connection through the proxy, and the proxy.
    pub fault_proxy: Option<(Arc<dyn Target>, Proxy)>,
    /// The name in reports.
    pub name: String,
    /// Whether it is the embedded server.
    pub is_embedded: bool,
    /// Tracks what the run creates, for the clean-up. Set if the service outlives the run.
    pub owned: Option<OwnedRun>,
    /// Set with `--start-cmd`.
    pub instance: Option<Arc<Instance>>,
    /// Keeps the reference server alive.
    _embedded_server: Option<Running>,
}

impl SoakTarget {
    /// Connects to the target that the options name, or starts the embedded server.
    ///
    /// # Errors
    /// The service does not respond, or cannot be reached through a proxy.
    pub async fn start(
        args: &SoakArgs,
        load: &LoadSettings,
        launcher: &mut Option<Launcher>,
        incidents: &IncidentLog,
    ) -> Result<Self, CommandError> {
        if args.aws.aws && load.faults {
            return Err(CommandError(
                "a saved run with faults cannot be repeated with --aws; leave out --regressions".to_owned(),
            ));
        }
        let lacks = UnsupportedCapabilities::declare(&args.lacks, &[]).map_err(CommandError)?;
        lookback_command::accept_options();
        let (mut at, mut server) = (args.at.clone(), None);
        let mut name = at.endpoint.clone().unwrap_or_else(|| "aws".to_owned());
        if !args.aws.aws && args.start_cmd.is_none() && at.endpoint.is_none() {
            at.endpoint = Some(server.insert(start_embedded_server(load).await?).url());
            name = format!("reference ({})", load.choices.name());
        }
        let setup = match launcher.clone() {
            Some(launcher) => {
                let instance = launcher.start().await?;
                TargetSetup::on_started((launcher, instance))
            }
            None => {
                TargetSetup::open(Named {
                    aws: &args.aws,
                    start_cmd: args.start_cmd.as_deref(),
                    at: &at,
                    name: &name,
                    // The load itself avoids the other missing features.
                    lacks: lacks.needs().filter(|it| args.start_cmd.is_some() || *it == Need::MovableClock).collect(),
                    model: Default::default(),
                    in_process: false,
                    incidents,
                })
                .await?
            }
        };
        let (prefix, endpoint, options) = (Options::new().prefix, setup.target(), at.connect_options());
        // A request that the proxy delays, or that a restart cuts off, may create something after its call has ended.
        let persistent = || args.persistent.then(|| OwnedRun::on_endpoint(endpoint.clone(), &prefix, &at));
        let owned = setup.own(&args.aws, &args.at, &prefix).or_else(persistent);
        let owned = owned.map(|it| it.searching().announced());
        let instance;
        (*launcher, instance) = setup.started.unzip();
        if let (Some(launcher), Some(instance), true) = (launcher, &instance, args.persistent) {
            launcher.allow_restarts(instance, args.clean_stops);
        }
        if instance.is_some() {
            name.clone_from(&setup.description.name);
        }
        let url = endpoint.describe().url.as_deref().unwrap_or_default();
        let url = url.trim_end_matches('/');
        let connect = async |url: &str, clock_url: Option<String>| match &instance {
            Some(instance) => instance.connect_through(url, clock_url).await,
            None => {
                Ok(ConnectOptions { clock_url, ignores_clock: !endpoint.describe().movable_clock, ..options.clone() }
                    .connect(url, &name)
                    .await?)
            }
        };
        if server.is_none() && !args.aws.aws && endpoint.describe().http {
            let lacks = lacks.needs().chain([Need::TwoAccounts, Need::TwoRegions]);
            let probed = Arc::new(connect(url, options.clock_url.clone()).await?.without(lacks));
            check_clock(probed, &args.at).await?;
        }
        let fault_proxy = if load.faults {
            if !url.starts_with("http://") {
                return Err(CommandError(format!("--faults needs an http:// endpoint, but the endpoint is {url}")));
            }
            let proxy = Proxy::start(url, load.seed).await;
            let proxy = proxy.map_err(|error| CommandError(format!("--faults: {error}")))?;
            // Clock requests bypass the proxy, because their outcome must be certain.
            let direct = connect(url, options.clock_url.clone()).await?;
            let own_clock_url = direct.describe().movable_clock.then(|| format!("{url}{}", clock::PATH));
            let proxied = connect(&proxy.url(), options.clock_url.clone().or(own_clock_url)).await?;
            let proxied: Arc<dyn Target> = Arc::new(proxied);
            Some((proxied, proxy))
        } else {
            None
        };
        Ok(Self {
            target: owned.as_ref().map_or(endpoint.clone(), |it| it.target.clone()),
            fault_proxy,
            is_embedded: server.is_some(),
            name,
            owned,
            instance,
            _embedded_server: server,
        })
    }
}

/// Starts a reference server whose clock runs in real time and can also be moved forward.
async fn start_embedded_server(load: &LoadSettings) -> Result<Running, CommandError> {
    let config = Config {
        clock: ClockKind::Real,
        settings: setup::model_settings(load.choices, load.seed),
        ..Config::default()
    };
    let server = Server::start(config).await;
    server.map_err(|error| CommandError(error.to_string()))
}
