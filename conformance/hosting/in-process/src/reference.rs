//! The reference server on a free loopback port, driven over HTTP like any other endpoint.

use lookback_client::endpoint::Endpoint;
use lookback_client::{Identities, Unreachable};
use lookback_reference::Settings;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Error, Running, Server};

/// An embedded reference server and a connection to it.
pub struct Reference {
    /// Ends the server when it is dropped.
    pub running: Running,
    /// The connection to the server.
    pub endpoint: Endpoint,
}

/// Why the embedded reference server is unavailable.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// It does not start.
    #[error(transparent)]
    Server(#[from] Error),
    /// It does not respond.
    #[error(transparent)]
    Unreachable(#[from] Unreachable),
}

/// Starts a server. Its clock stands still until a case moves it, so that a busy machine changes no verdict.
///
/// # Errors
/// The server does not start.
pub async fn start(settings: Settings, identities: Identities) -> Result<Reference, StartError> {
    let config = Config { clock: ClockKind::Manual, settings, ..Config::default() };
    let running = Server::start(config).await?;
    let endpoint = Endpoint::connect(&running.url(), "reference", identities, None).await?;
    Ok(Reference { running, endpoint })
}
