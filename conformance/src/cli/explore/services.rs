//! Connects to, or starts, the services that the options name.

use std::sync::Arc;

use lookback_reference::Settings;

use super::args::MODEL;
use crate::cli::CommandError;
use crate::cli::at::At;
use crate::explore::campaign::TargetFactory;
use crate::server::Running;
use crate::target::model::Model;
use crate::target::{Target, reference};

/// One of the two services.
pub struct Service {
    pub factory: TargetFactory,
    pub name: String,
    /// Whether each program gets an instance of its own.
    pub is_in_process: bool,
    pub has_movable_clock: bool,
    /// Keeps the reference server alive.
    _running: Option<Running>,
}

impl Service {
    /// The service at `at.endpoint`: a URL, the model, or by default a new reference server.
    pub async fn connect(mut at: At, settings: Settings) -> Result<Self, CommandError> {
        at.settle(false, None).await?;
        let (endpoint, running) = match at.endpoint.as_deref() {
            Some(MODEL) => {
                let factory: TargetFactory =
                    Arc::new(move || Arc::new(Model::new(settings.clone())));
                return Ok(Self {
                    factory,
                    name: MODEL.to_owned(),
                    is_in_process: true,
                    has_movable_clock: true,
                    _running: None,
                });
            }
            Some(url) => (at.connect(url, url).await?, None),
            None => {
                let started = reference::start(settings, at.identities())
                    .await
                    .map_err(|error| CommandError(error.to_string()))?;
                (started.endpoint, Some(started.running))
            }
        };
        let shared: Arc<dyn Target> = Arc::new(endpoint);
        Ok(Self {
            has_movable_clock: shared.describe().movable_clock,
            factory: Arc::new(move || shared.clone()),
            name: at.endpoint.unwrap_or_else(|| "reference".to_owned()),
            is_in_process: false,
            _running: running,
        })
    }
}
