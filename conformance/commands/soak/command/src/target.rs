//! Connects `lookback soak` to its target, directly and through the fault proxy.

use std::sync::Arc;

use lookback_cases::case::Need;
use lookback_cases::run::{Options, UnsupportedCapabilities};
use lookback_cases::target::{Target, clock};
use lookback_client::ConnectOptions;
use lookback_command::CommandError;
use lookback_launch::started::{Instance, Launcher};
use lookback_reference_server::ChoiceMode;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use lookback_service::owned::{OwnedRun, check_clock};
use lookback_service::{aws, setup};
use lookback_soak::faults::proxy::Proxy;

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
    /// Set if the service outlives the run.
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
    ) -> Result<Self, CommandError> {
        if args.aws.aws {
            if load.faults {
                return Err(CommandError("a saved run with faults cannot be repeated with --aws; leave out --regressions".to_owned()));
            }
            let run = aws::start(&args.aws, &args.at).await?;
            return Ok(Self {
                target: run.target.clone(),
                fault_proxy: None,
                name: args.at.endpoint.clone().unwrap_or_else(|| "aws".to_owned()),
                is_embedded: false,
                owned: Some(run),
                instance: None,
                _embedded_server: None,
            });
        }
        let options = args.at.connect_options();
        let mut instance = None;
        let lacks = UnsupportedCapabilities::declare(&args.lacks, &[]).map_err(CommandError)?;
        if let Some(launcher) = launcher {
            instance = Some(launcher.start().await?);
        } else if let Some(command) = &args.start_cmd {
            let first = Launcher::start_first(command, options.clone(), lacks.needs().collect());
            (*launcher, instance) = Some(first.await?).unzip();
        }
        let started = instance.as_ref().map(|it| it.describe());
        let (url, server, name) = match started.map_or(&args.at.endpoint, |it| &it.url) {
            Some(url) => (
                url.clone(),
                None,
                started.map_or(url, |it| &it.name).clone(),
            ),
            None => {
                let server = start_embedded_server(load).await?;
                let name = format!("reference ({})", mode_name(load.choices));
                (server.url(), Some(server), name)
            }
        };
        let url = url.trim_end_matches('/').to_owned();
        let connect = async |url: &str, clock_url: Option<String>| match &instance {
            Some(instance) => instance.connect_through(url, clock_url).await,
            None => Ok(ConnectOptions {
                clock_url,
                ..options.clone()
            }
            .connect(url, &name)
            .await?),
        };
        let endpoint = connect(&url, options.clock_url.clone()).await?;
        if server.is_none() {
            let lacks = lacks.needs().chain([Need::TwoAccounts, Need::TwoRegions]);
            let probed = Arc::new(
                connect(&url, options.clock_url.clone())
                    .await?
                    .without(lacks),
            );
            check_clock(probed, &args.at).await?;
        }
        let fault_proxy = if load.faults {
            if !url.starts_with("http://") {
                return Err(CommandError(format!(
                    "--faults needs an http:// endpoint, but the endpoint is {url}"
                )));
            }
            let proxy = Proxy::start(&url, load.seed).await;
            let proxy = proxy.map_err(|error| CommandError(format!("--faults: {error}")))?;
            // Clock requests bypass the proxy, because their outcome must be certain.
            let own_clock_url = endpoint
                .describe()
                .movable_clock
                .then(|| format!("{url}{}", clock::PATH));
            let proxied =
                connect(&proxy.url(), options.clock_url.clone().or(own_clock_url)).await?;
            let proxied: Arc<dyn Target> = Arc::new(proxied);
            Some((proxied, proxy))
        } else {
            None
        };
        let endpoint: Arc<dyn Target> = match &instance {
            Some(instance) => instance.clone(),
            None => Arc::new(endpoint),
        };
        // A request that the proxy delays, or that a restart cuts off, may create something after its call has ended.
        let own = || {
            OwnedRun::on_endpoint(endpoint.clone(), &Options::new().prefix, &args.at).searching()
        };
        let owned = (args.at.endpoint.is_some() || args.persistent).then(own);
        Ok(Self {
            target: owned.as_ref().map_or(endpoint, |it| it.target.clone()),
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

fn mode_name(choices: ChoiceMode) -> &'static str {
    match choices {
        ChoiceMode::Exact => "exact",
        ChoiceMode::Typical => "typical",
        ChoiceMode::Adversarial => "adversarial",
    }
}
