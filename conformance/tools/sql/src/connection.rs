//! Connections by libpq's conventions, so that Lookback reaches the same server in the same way as the commands of a
//! profile.

pub mod address;
pub mod secrets;
pub mod settings;
mod tls;

use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error, NoTls};

use crate::store::{StoreError, error_message};
use settings::{Endpoint, Mode, Settings};

/// Why there is no connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The server is still starting, and will accept connections later.
    Starting,
    /// The address, the credentials, TLS or a resource limit is at fault, or the attempt timed out: this says nothing
    /// about the server's data.
    Access,
    /// Any other failure, such as a refused or closed connection, or a database that does not exist.
    Absent,
}

/// A connection that failed.
#[derive(Debug)]
pub struct ConnectError {
    pub cause: Cause,
    url: String,
    why: String,
}

impl From<ConnectError> for StoreError {
    fn from(ConnectError { cause, url, why }: ConnectError) -> Self {
        Self::Connect { url, why, is_starting: cause == Cause::Starting }
    }
}

/// The connection settings for `url`, completed from this process's environment.
pub fn settings(url: &str) -> Result<Settings, ConnectError> {
    Settings::resolve(url, &|name| std::env::var(name).ok()).map_err(|why| ConnectError {
        cause: Cause::Access,
        // Where the password of an invalid address ends is unknown, so no part of it is printed.
        url: "the given address".to_owned(),
        why,
    })
}

/// Connects to the first host of the address that accepts.
pub async fn open(url: &str) -> Result<Client, ConnectError> {
    let settings = settings(url)?;
    let (mut cause, mut reasons) = (Cause::Absent, Vec::new());
    for endpoint in &settings.endpoints {
        let attempt = tokio::time::timeout(settings.timeout, negotiate(&settings, endpoint));
        let why;
        (cause, why) = match attempt.await {
            Ok(Ok(client)) => return Ok(client),
            Ok(Err(failure)) => failure,
            Err(_) => (Cause::Access, format!("no response within {} s (connect_timeout)", settings.timeout.as_secs())),
        };
        reasons.push(why);
    }
    if cause == Cause::Access {
        reasons.extend(settings.warning);
    }
    Err(ConnectError { cause, url: address::without_password(url), why: reasons.join("; ") })
}

/// Tries TLS and plain text in the order that `sslmode` prescribes.
async fn negotiate(settings: &Settings, endpoint: &Endpoint) -> Result<Client, (Cause, String)> {
    let modes: &[SslMode] = match settings.mode {
        _ if endpoint.is_socket => &[SslMode::Disable],
        Mode::Disable => &[SslMode::Disable],
        Mode::Allow => &[SslMode::Disable, SslMode::Prefer],
        Mode::Prefer => &[SslMode::Prefer, SslMode::Disable],
        Mode::Require | Mode::VerifyCa | Mode::VerifyFull => &[SslMode::Require],
    };
    let mut reasons = Vec::new();
    for mode in modes {
        let mut config = endpoint.config.clone();
        config.ssl_mode(*mode);
        let connected = match mode {
            SslMode::Disable => config.connect(NoTls).await.map(spawn_connection),
            _ => match tls::connector(settings) {
                Ok(tls) => config.connect(tls).await.map(spawn_connection),
                Err(why) => {
                    reasons.push(why);
                    continue;
                }
            },
        };
        let error = match connected {
            Ok(client) => return Ok(client),
            Err(error) => error,
        };
        let cause = cause_of(&error);
        if cause != Cause::Access || error.code() == Some(&SqlState::INVALID_PASSWORD) {
            return Err((cause, error_message(&error)));
        }
        reasons.push(
            error_message(&error)
                .replace("password missing", "password missing: set PGPASSWORD, or add a line to ~/.pgpass"),
        );
    }
    reasons.dedup();
    Err((Cause::Access, reasons.join("; ")))
}

/// Drives the connection in a background task, which ends when the returned client is dropped.
fn spawn_connection(
    (client, connection): (Client, impl Future<Output = Result<(), Error>> + Send + 'static),
) -> Client {
    tokio::spawn(connection);
    client
}

fn cause_of(error: &Error) -> Cause {
    use std::io::ErrorKind::{InvalidData, InvalidInput, PermissionDenied};
    let io = std::error::Error::source(error).and_then(|it| it.downcast_ref::<std::io::Error>());
    match (error.code(), io) {
        (Some(&SqlState::CANNOT_CONNECT_NOW), _) => Cause::Starting,
        // The SQLSTATE classes for failed authorisation (28), missing privileges or bad options (42), and lack of
        // resources (53).
        (Some(code), _) if ["28", "42", "53"].iter().any(|it| code.code().starts_with(it)) => Cause::Access,
        (None, Some(io)) if matches!(io.kind(), InvalidData | InvalidInput | PermissionDenied) => Cause::Access,
        (None, None) if !error.is_closed() => Cause::Access,
        _ => Cause::Absent,
    }
}
