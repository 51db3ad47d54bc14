//! Connects to the service under test (the *target*), or starts it. The options name AWS, a command that starts the
//! service, or an endpoint. Without any of them, the target is the reference model, behind an embedded server or called
//! directly.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use lookback_account::shared_bucket::SharedBucket;
use lookback_client::account::describe_account;
use lookback_client::connect::{ConnectError, ConnectOptions, connect_paced};
use lookback_client::credentials::credentials;
use lookback_client::endpoint::Endpoint;
use lookback_client::{Description, Need, RateLimitedTarget, Target};
use lookback_command::CommandError;
use lookback_in_process::model::Model;
use lookback_in_process::reference;
use lookback_launch::started::{Instance, Launcher};
use lookback_reference::Settings;
use lookback_reference_server::ChoiceMode;
use lookback_reference_server::server::Running;
use lookback_reporting::incidents::IncidentLog;

use crate::aws::args::AwsArgs;
use crate::aws::{Location, sweep_command_with_connection};
use crate::connection::At;
use crate::owned::OwnedRun;

/// The services in this process, by the URLs that stand for them.
static IN_PROCESS: Mutex<BTreeMap<String, Arc<dyn Target>>> = Mutex::new(BTreeMap::new());

/// Makes `--endpoint URL` mean a service in this process. Whole commands can then run in virtual time, which sockets
/// would not follow.
pub fn serve_in_process(url: &str, service: Arc<dyn Target>) {
    let mut services = IN_PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    services.insert(url.to_owned(), service);
}

fn in_process_at(url: &str) -> Option<Arc<dyn Target>> {
    let services = IN_PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    services.get(url).cloned()
}

/// What the options of a command say about its service. The first of `aws`, `start_cmd` and the endpoint that is given
/// counts.
pub struct Named<'a> {
    pub aws: &'a AwsArgs,
    pub start_cmd: Option<&'a str>,
    pub at: &'a At,
    /// What reports call an endpoint.
    pub name: &'a str,
    /// What the service is declared not to offer.
    pub lacks: Vec<Need>,
    /// The reference model, which is the service if no other is named.
    pub model: Settings,
    /// Whether each case gets a fresh model in this process, instead of the embedded server.
    pub in_process: bool,
    /// The log of crashes and other incidents. The command owns it, because it is also needed if opening the service
    /// fails.
    pub incidents: &'a IncidentLog,
}

/// The target of a run.
pub struct TargetSetup {
    /// Yields the target of one case or program.
    pub factory: Arc<dyn Fn() -> Arc<dyn Target> + Send + Sync>,
    /// The target's name and capabilities.
    pub description: Description,
    /// Whether the target is the reference model, which must pass every case.
    pub is_reference: bool,
    /// Set for real DynamoDB, which needs a final clean-up.
    pub aws: Option<Arc<RateLimitedTarget>>,
    /// On real DynamoDB, the line that names the account and the caller.
    pub account_description: String,
    /// Keeps the reference server alive.
    pub embedded_server: Option<Running>,
    /// With `--start-cmd`: what starts instances of the service, and the first one.
    pub started: Option<(Launcher, Arc<Instance>)>,
    /// What has gone wrong with the service.
    pub incidents: IncidentLog,
}

impl TargetSetup {
    /// Connects to the service, or starts it.
    ///
    /// # Errors
    /// It cannot be started, or does not respond.
    pub async fn open(named: Named<'_>) -> Result<Self, CommandError> {
        let incidents = named.incidents.clone();
        let setup = Self::connect(named).await?;
        Ok(Self { incidents, ..setup })
    }

    async fn connect(named: Named<'_>) -> Result<Self, CommandError> {
        let Named { at, lacks, .. } = named;
        if named.aws.aws {
            let (target, account_description) = connect_to_aws(named.aws, at, lacks).await?;
            return Ok(Self { aws: Some(target.clone()), account_description, ..Self::on_target(target) });
        }
        if let Some(command) = named.start_cmd {
            let incidents = named.incidents.clone();
            let started = Launcher::start_first(command, at.connect_options(), lacks, incidents).await?;
            return Ok(Self::on_started(started));
        }
        if let Some(service) = at.endpoint.as_deref().and_then(in_process_at) {
            return Ok(Self::on_target(service));
        }
        if let Some(url) = &at.endpoint {
            let options = ConnectOptions { ignores_clock: lacks.contains(&Need::MovableClock), ..at.connect_options() };
            let endpoint = options.connect(url, named.name).await?.without(lacks);
            return Ok(Self::on_target(Arc::new(endpoint)));
        }
        let settings = named.model;
        if named.in_process {
            let factory = move || -> Arc<dyn Target> { Arc::new(Model::new(settings.clone())) };
            let first = Self::on_target(factory());
            return Ok(Self { factory: Arc::new(factory), is_reference: true, ..first });
        }
        let started = reference::start(settings, at.identities()).await;
        let started = started.map_err(|error| CommandError(error.to_string()))?;
        Ok(Self {
            is_reference: true,
            embedded_server: Some(started.running),
            ..Self::on_target(Arc::new(started.endpoint))
        })
    }

    /// Uses a service that Lookback has started.
    pub fn on_started(started: (Launcher, Arc<Instance>)) -> Self {
        let mut setup = Self::on_target(started.1.clone());
        // Its ports mean nothing after the run.
        setup.description.url = None;
        setup.incidents = started.0.incidents().clone();
        setup.started = Some(started);
        setup
    }

    /// A setup in which all cases use the same target.
    pub fn on_target(target: Arc<dyn Target>) -> Self {
        Self {
            description: target.describe().clone(),
            factory: Arc::new(move || target.clone()),
            is_reference: false,
            aws: None,
            embedded_server: None,
            started: None,
            incidents: IncidentLog::default(),
            account_description: String::new(),
        }
    }

    /// Wraps the target so that the run's resources are recorded, and deleted afterwards. `None` if the service ends
    /// with the run, and needs no clean-up.
    pub fn own(&self, args: &AwsArgs, at: &At, prefix: &str) -> Option<OwnedRun> {
        let Some(target) = self.aws.clone() else {
            return at.endpoint.as_ref().map(|_| OwnedRun::on_endpoint(self.target(), prefix, at));
        };
        let mut run = OwnedRun::on_aws(target, prefix, sweep_command_with_connection(args, at, prefix));
        run.location = Some(Location::new(&at.region, &self.account_description));
        Some(run)
    }

    /// Completes [`Self::incidents`] with the crashes that no request has noticed.
    pub async fn look_for_crashes(&self) {
        if let Some((launcher, _)) = &self.started {
            launcher.look_for_crashes().await;
        }
    }

    /// Stops a started service, which completes [`Self::incidents`].
    pub async fn stop(&self) {
        if let Some((launcher, _)) = &self.started {
            launcher.stop_all().await;
        }
    }

    /// The target on which to run one test case: a fresh model with `--in-process`, otherwise the shared connection.
    pub fn target(&self) -> Arc<dyn Target> {
        (self.factory)()
    }

    /// Rejects a target whose virtual clock does not advance for all accounts and regions. It creates tables to check
    /// that, and deletes them, also after a signal.
    ///
    /// # Errors
    /// The clock cannot be advanced, or time stands still for some caller.
    pub async fn check_shared_clock(&self, connection: &At) -> Result<(), CommandError> {
        // If Lookback moves the clock from outside, that affects the whole process, and is verified elsewhere.
        let is_proved = self.started.as_ref().is_some_and(|it| it.1.has_moved_clock());
        match self.is_reference || is_proved {
            true => Ok(()),
            false => crate::owned::check_clock(self.target(), connection).await,
        }
    }
}

/// Rejects `--target NAME` without an address: the embedded server would run instead, and its results would be
/// reported under that name. The name `reference` is allowed, since it means the embedded server.
///
/// # Errors
/// `--target` names a service, and no option says where to run.
pub fn require_address(target: Option<&str>, has_address: bool) -> Result<(), CommandError> {
    match target {
        Some(name) if !has_address && name != "reference" => Err(CommandError(format!(
            "--target {name} names a service, but not its address; add --endpoint URL or --start-cmd COMMAND"
        ))),
        _ => Ok(()),
    }
}

/// Connects to real DynamoDB, or to a substitute at `--endpoint`, and prints and returns the line that names the
/// account.
///
/// # Errors
/// There are no credentials, the service does not respond or rejects ListTables, or `--bucket` cannot be listed.
pub async fn connect_to_aws(
    args: &AwsArgs,
    connection: &At,
    missing_capabilities: impl IntoIterator<Item = Need>,
) -> Result<(Arc<RateLimitedTarget>, String), CommandError> {
    let (url, region) = (connection.endpoint.as_deref(), &connection.region);
    let credentials = credentials(region, args.profile_name.as_deref()).await;
    let credentials = credentials.map_err(|error| CommandError(error.to_string()))?;
    let suffix = url.map_or_else(String::new, |url| format!(" at {url}"));
    let in_process = url.and_then(in_process_at);
    let account = match in_process {
        Some(_) => "the account is not known".to_owned(),
        None => describe_account(&credentials, region, url).await,
    };
    lookback_command::print_diagnostic(&format!("{account}, {region}{suffix}"));
    let mut endpoint = Endpoint::aws(credentials, region, url).without(missing_capabilities);
    if let Some(s3) = &connection.s3_endpoint {
        endpoint = endpoint.with_s3(s3).map_err(ConnectError::S3Endpoint)?;
    }
    let mut endpoint = in_process.unwrap_or_else(|| Arc::new(endpoint));
    if let Some(location) = &args.bucket {
        endpoint = Arc::new(SharedBucket::new(endpoint, location.clone()));
    }
    let target = connect_paced(endpoint).await?;
    if let (Some(location), Some(buckets)) = (&args.bucket, target.buckets()) {
        buckets.names().await.map_err(|why| {
            CommandError(format!(
                "--bucket {location}: {why}; give a bucket in {region} that the policy allows (docs/aws.md)"
            ))
        })?;
    }
    Ok((Arc::new(target), account))
}

/// The settings of an embedded model. `mode` selects how it behaves where the documentation allows several behaviours.
pub fn model_settings(mode: ChoiceMode, seed: u64) -> Settings {
    Settings { choices: mode.choices(seed), ..Settings::default() }
}
