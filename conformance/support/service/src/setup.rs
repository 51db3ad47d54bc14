//! Sets up the target of `lookback check`: an endpoint, AWS, the embedded server or the in-process model.

use std::sync::Arc;

use lookback_cases::aws::shared_bucket::SharedBucket;
use lookback_cases::case::Need;
use lookback_cases::target::endpoint::Endpoint;
use lookback_cases::target::model::Model;
use lookback_cases::target::{Description, Target, reference};
use lookback_client::account::describe_account;
use lookback_client::connect::{ConnectError, connect_paced};
use lookback_client::credentials::credentials;
use lookback_client::{Identities, RateLimitedTarget};
use lookback_command::CommandError;
use lookback_launch::started::{Instance, Launcher};
use lookback_reference::Settings;
use lookback_reference_server::ChoiceMode;
use lookback_reference_server::server::Running;

use crate::aws::args::AwsArgs;
use crate::connection::At;

/// The target of a run.
pub struct TargetSetup {
    factory: Box<dyn Fn() -> Arc<dyn Target> + Send + Sync>,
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
}

impl TargetSetup {
    /// Connects to real DynamoDB.
    ///
    /// # Errors
    /// See [`connect_to_aws`].
    pub async fn on_aws(
        args: &AwsArgs,
        connection: &At,
        missing_capabilities: impl IntoIterator<Item = Need>,
    ) -> Result<Self, CommandError> {
        let (target, account_description) =
            connect_to_aws(args, connection, missing_capabilities).await?;
        let shared = target.clone();
        Ok(Self {
            description: target.describe().clone(),
            factory: Box::new(move || shared.clone()),
            is_reference: false,
            aws: Some(target),
            account_description,
            embedded_server: None,
            started: None,
        })
    }

    /// Uses a service that is already connected.
    pub fn on_endpoint(endpoint: Endpoint) -> Self {
        Self::with_shared_endpoint(Arc::new(endpoint), false, None)
    }

    /// Uses a service that Lookback has started.
    pub fn on_started(started: (Launcher, Arc<Instance>)) -> Self {
        let mut setup = Self::with_shared_endpoint(started.1.clone(), false, None);
        // Its ports mean nothing after the run.
        setup.description.url = None;
        setup.started = Some(started);
        setup
    }

    /// Gives each case a fresh model, which isolates it from the others.
    pub fn in_process(settings: Settings) -> Self {
        let factory = move || -> Arc<dyn Target> { Arc::new(Model::new(settings.clone())) };
        let description = factory().describe().clone();
        Self {
            factory: Box::new(factory),
            description,
            is_reference: true,
            aws: None,
            embedded_server: None,
            started: None,
            account_description: String::new(),
        }
    }

    /// Starts the reference server.
    ///
    /// # Errors
    /// The server cannot start.
    pub async fn on_embedded_server(
        settings: Settings,
        identities: Identities,
    ) -> Result<Self, CommandError> {
        let started = reference::start(settings, identities).await;
        let started = started.map_err(|error| CommandError(error.to_string()))?;
        Ok(Self::with_shared_endpoint(
            Arc::new(started.endpoint),
            true,
            Some(started.running),
        ))
    }

    /// The target on which to run one test case: a fresh model with `--in-process`, otherwise the shared connection.
    pub fn target(&self) -> Arc<dyn Target> {
        (self.factory)()
    }

    /// Rejects a target whose virtual clock does not advance for all accounts and regions. It creates tables to check that,
    /// and deletes them, also after a signal.
    ///
    /// # Errors
    /// The clock cannot be advanced, or time stands still for some caller.
    pub async fn check_shared_clock(&self, connection: &At) -> Result<(), CommandError> {
        // A clock that Lookback moves is that of whole processes, and has its own proof.
        let is_proved = self
            .started
            .as_ref()
            .is_some_and(|it| it.1.has_moved_clock());
        match self.is_reference || is_proved {
            true => Ok(()),
            false => crate::owned::check_clock(self.target(), connection).await,
        }
    }

    /// A setup in which all cases use the same endpoint.
    fn with_shared_endpoint(
        target: Arc<dyn Target>,
        is_reference: bool,
        embedded_server: Option<Running>,
    ) -> Self {
        let description = target.describe().clone();
        Self {
            factory: Box::new(move || target.clone()),
            description,
            is_reference,
            aws: None,
            embedded_server,
            started: None,
            account_description: String::new(),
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

/// Connects to real DynamoDB, or to a substitute at `--endpoint`, and prints and returns the line that names the account.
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
    let account = describe_account(&credentials, region, url).await;
    lookback_command::print_diagnostic(&format!("{account}, {region}{suffix}"));
    let mut endpoint = Endpoint::aws(credentials, region, url).without(missing_capabilities);
    if let Some(s3) = &connection.s3_endpoint {
        endpoint = endpoint.with_s3(s3).map_err(ConnectError::S3Endpoint)?;
    }
    let mut endpoint: Arc<dyn Target> = Arc::new(endpoint);
    if let Some(location) = &args.bucket {
        endpoint = Arc::new(SharedBucket::new(endpoint, location.clone()));
    }
    let target = connect_paced(endpoint).await?;
    if let (Some(location), Some(buckets)) = (&args.bucket, target.buckets()) {
        buckets.names().await.map_err(|why| CommandError(format!("--bucket {location}: {why}; give a bucket in {region} that the policy allows (docs/aws.md)")))?;
    }
    Ok((Arc::new(target), account))
}

/// The settings of an embedded model. `mode` selects how it behaves where the documentation allows several behaviours.
pub fn model_settings(mode: ChoiceMode, seed: u64) -> Settings {
    Settings {
        choices: mode.choices(seed),
        ..Settings::default()
    }
}
