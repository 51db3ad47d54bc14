//! The HTTP server. [`Server::start`] takes a [`Config`] and returns a [`Running`] handle.
//!
//! ```text
//! connections ── http ──┬── control ── clock          GET/POST /_lookback/clock
//!                       ├── faults                    GET/POST/DELETE /_lookback/faults
//!                       ├── health                    GET /_lookback/health
//!                       ├── s3_api ── storage         signed for s3, no X-Amz-Target
//!                       ├── tagging                   GetResources of the tagging service
//!                       └── operation ── backend      POST /, and the routes of AWS Backup
//! ```
//!
//! The Authorization header identifies the caller, but **signatures are not verified**.
//!
//! One lock protects the model, the in-memory DynamoDB implementation. Restores, exports and imports hold it for one
//! batch at a time (`scheduler`), and a request waits only for the work that it could observe (`dependencies`).
//! `lookback serve` pins each connection to one of its `threads`; an embedded server uses its host program's runtime.

pub(crate) mod accounts;
pub mod backend;
mod body;
pub mod clock;
mod compressed;
mod connections;
pub mod control;
mod dependencies;
mod endpoints;
pub mod faults;
pub mod health;
pub mod http;
mod operation;
mod origin;
mod other_services;
pub(crate) mod patience;
pub(crate) mod s3_api;
mod s3_faults;
pub(crate) mod scheduler;
mod scopes;
mod sts;
mod tagging;
#[cfg(test)]
mod tests;
pub mod threads;
mod xml;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use lookback_reference::{Buckets, Service, Settings};
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::scenario::Session;
use crate::storage::folder::FolderStore;
use crate::storage::{Location, OpenError, Store};
pub use accounts::Accounts;
use backend::Backend;
use clock::{Clock, ClockKind};
use threads::Threads;

/// How long a shutdown waits for requests in progress.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// Server configuration.
#[derive(Clone, Debug)]
pub struct Config {
    /// Where to listen. Port 0 takes any free port. Default: 127.0.0.1, port 0.
    pub listen: SocketAddr,
    /// How the clock runs. Default: [`ClockKind::Real`].
    pub clock: ClockKind,
    /// How the model behaves where DynamoDB's documentation allows several behaviours, and whether it throttles.
    /// Default: the simplest behaviour, no throttling.
    pub settings: Settings,
    /// Where the clock starts, in microseconds since the Unix epoch. Default: this machine's time.
    pub start_us: Option<i64>,
    /// Where exports are written and imports are read. Default: in memory.
    pub s3: Location,
    /// Which access keys share an account. Default: none.
    pub accounts: Accounts,
    /// Whether the client has to sleep through what takes minutes, although the clock is automatic. Default: no.
    pub has_long_waits: bool,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
            clock: ClockKind::Real,
            settings: Settings::default(),
            start_us: None,
            s3: Location::default(),
            accounts: Accounts::default(),
            has_long_waits: false,
        }
    }
}

/// Why a server could not be started. The text is one line that says what to do.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Another process is listening on the port.
    #[error("cannot listen on {0}: the port is in use; choose another one, or port 0 for any free one")]
    PortInUse(SocketAddr),
    /// The port is reserved for privileged users: choose one above 1023.
    #[error("cannot listen on {0}: not permitted; choose a port above 1023")]
    NotPermitted(SocketAddr),
    /// The address is not local, or binding failed for another reason.
    #[error("cannot listen on {addr}: {source}; choose an address of this machine, such as 127.0.0.1")]
    Listen {
        /// The requested address.
        addr: SocketAddr,
        /// The operating system's error.
        source: std::io::Error,
    },
    /// The bucket storage cannot be opened.
    #[error(transparent)]
    Buckets(#[from] OpenError),
}

impl Error {
    fn listen(addr: SocketAddr, source: std::io::Error) -> Self {
        match source.kind() {
            std::io::ErrorKind::AddrInUse => Self::PortInUse(addr),
            std::io::ErrorKind::PermissionDenied => Self::NotPermitted(addr),
            _ => Self::Listen { addr, source },
        }
    }
}

/// A reference model whose exports, imports and restores are driven by the server's scheduler.
pub fn new_service(settings: Settings) -> Service {
    Service::new(settings).with_buckets(Buckets::Served).with_deferred_restores().with_staged_exports()
}

/// Starts reference servers.
#[derive(Clone, Copy, Debug)]
pub struct Server;

impl Server {
    /// Serves the reference model.
    pub async fn start(config: Config) -> Result<Running, Error> {
        let service = new_service(config.settings.clone());
        Self::start_with(config, Box::new(service)).await
    }

    /// Serves any backend, such as a test double or a deliberately faulty model. Ignores `config.settings`.
    pub async fn start_with(config: Config, backend: Box<dyn Backend>) -> Result<Running, Error> {
        Self::start_on(None, config, backend, None).await
    }

    /// Like [`Server::start_with`], optionally on dedicated `threads`, and with the faults of a scenario's `session`.
    pub async fn start_on(
        threads: Option<Threads>,
        config: Config,
        mut backend: Box<dyn Backend>,
        session: Option<Arc<Session>>,
    ) -> Result<Running, Error> {
        // Export ids can collide with those of an earlier run only if the start time is fixed. `files()` is the
        // backend's model.
        if let (Some(_), Location::Folder(folder)) = (config.start_us, &config.s3)
            && let Some(service) = backend.files()
        {
            service.reserve_export_ids(FolderStore(folder.clone()).export_ids());
        }
        let listener = TcpListener::bind(config.listen).await.map_err(|error| Error::listen(config.listen, error))?;
        Self::serve(listener, threads, config, backend, session)
    }

    /// Not `async`, so that the server is compiled here, with this crate's optimisation, and not in each crate that
    /// awaits it.
    fn serve(
        listener: TcpListener,
        threads: Option<Threads>,
        config: Config,
        backend: Box<dyn Backend>,
        session: Option<Arc<Session>>,
    ) -> Result<Running, Error> {
        let addr = listener.local_addr().map_err(|error| Error::listen(config.listen, error))?;
        let patience = (config.has_long_waits && config.clock == ClockKind::Auto)
            .then(|| session.as_ref().map(|it| it.patience()).unwrap_or_default());
        let state = Arc::new(
            http::State::new(Clock::new(config.clock, config.start_us), backend, Arc::new(Store::open(&config.s3)?))
                .with_accounts(config.accounts)
                .with_session(session, patience),
        );
        tokio::spawn(scheduler::run_background_work(Arc::downgrade(&state.scheduler)));
        let (stop, stopped) = oneshot::channel::<()>();
        let task = tokio::spawn(connections::serve(listener, state, threads, stopped));
        Ok(Running { addr, stop: Some(stop), task })
    }
}

/// A running server. Dropping the handle stops it without waiting.
#[derive(Debug)]
pub struct Running {
    addr: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<()>,
}

impl Running {
    /// The address it listens on, with the real port.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// The endpoint URL for clients, without a final slash. A server that listens on every interface is
    /// reached by way of the loopback address.
    pub fn url(&self) -> String {
        let mut addr = self.addr;
        if addr.ip().is_unspecified() {
            addr.set_ip(match addr {
                SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
                SocketAddr::V6(_) => std::net::Ipv6Addr::LOCALHOST.into(),
            });
        }
        format!("http://{addr}")
    }

    /// Stops accepting, lets requests in progress end (for at most five seconds), closes idle connections.
    pub async fn shutdown(mut self) {
        if let Some(stop) = self.stop.take() {
            let _ = stop.send(());
        }
        if tokio::time::timeout(SHUTDOWN_GRACE, &mut self.task).await.is_err() {
            self.task.abort();
        }
    }
}
