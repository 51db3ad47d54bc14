//! A service to measure: already running, or started by the benchmark.

use std::net::{SocketAddr, ToSocketAddrs as _};
use std::time::{Duration, Instant};

use lookback_command::CommandError;
use lookback_launch::Port;
use serde_json::json;

use crate::call::{Caller, Failure};
use crate::process::{LaunchSpec, Process};
use crate::ratio::median;

/// How long a service may take from its start to its first response.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// A process that ends before it answers may have found its port taken, and gets another one.
const START_TRIES_MAX: usize = 2;
/// Poll interval during startup.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A running DynamoDB-compatible service.
#[derive(Debug)]
pub struct Service {
    /// Its name in reports.
    pub name: String,
    /// Where it listens.
    pub address: SocketAddr,
    /// Its process, if the benchmark started it.
    pub process: Option<Process>,
    /// From the start to the first response, in milliseconds: the median over repeated starts.
    pub start_ms: Option<f64>,
}

impl Service {
    /// Connects to a running service, such as `http://127.0.0.1:8000`.
    ///
    /// # Errors
    /// The URL is not plain HTTP, or the service does not respond.
    pub async fn at(url: &str) -> Result<Self, CommandError> {
        let error_with = |reason: &str| CommandError(format!("--endpoint {url}: {reason}"));
        let after_scheme = url
            .strip_prefix("http://")
            .ok_or_else(|| error_with("give an address of plain HTTP, such as http://127.0.0.1:8000"))?;
        let host = after_scheme.trim_end_matches('/');
        let host_and_port = match host.contains(':') {
            true => host.to_owned(),
            false => format!("{host}:80"),
        };
        let addresses: Vec<SocketAddr> = host_and_port.to_socket_addrs().into_iter().flatten().collect();
        // `localhost` has two addresses, and most services listen on IPv4.
        let address = addresses.iter().find(|address| address.is_ipv4()).or(addresses.first()).copied();
        let address = address.ok_or_else(|| error_with("the host name does not resolve, or the port is invalid"))?;
        let service = Self { name: host.to_owned(), address, process: None, start_ms: None };
        match service.probe().await {
            Ok(()) => Ok(service),
            Err(error) => Err(error_with(&format!("ListTables did not succeed ({error}); start the service first"))),
        }
    }

    /// Starts a service repeatedly on a free port to time its startup, and keeps the last instance.
    ///
    /// # Errors
    /// The service does not start, or does not respond.
    pub async fn start(spec: &LaunchSpec, times: usize) -> Result<Self, CommandError> {
        let mut took_ms = Vec::new();
        let mut last_instance = None;
        for _ in 0..times.max(1) {
            drop(last_instance.take());
            let service = Self::start_once(spec).await?;
            took_ms.extend(service.start_ms);
            last_instance = Some(service);
        }
        took_ms.sort_by(f64::total_cmp);
        let mut service = last_instance.ok_or_else(|| CommandError(format!("{}: was not started", spec.name)))?;
        service.start_ms = median(&took_ms);
        Ok(service)
    }

    async fn start_once(spec: &LaunchSpec) -> Result<Self, CommandError> {
        let error_with = |reason: String| CommandError(format!("{}: {reason}", spec.name));
        let mut try_count = 0;
        loop {
            try_count += 1;
            let reserved = Port::reserve().map_err(|error| error_with(error.to_string()))?;
            let port = reserved.number();
            let begun = Instant::now();
            let mut process =
                Process::start(spec, port).map_err(|error| error_with(format!("cannot be started: {error}")))?;
            let mut service = Self {
                name: spec.name.clone(),
                address: SocketAddr::from(([127, 0, 0, 1], port)),
                process: None,
                start_ms: None,
            };
            while !process.has_ended() && begun.elapsed() <= START_TIMEOUT {
                if service.probe().await.is_ok() {
                    service.start_ms = Some(begun.elapsed().as_secs_f64() * 1e3);
                    service.process = Some(process);
                    return Ok(service);
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            if !process.has_ended() || try_count == START_TRIES_MAX {
                return Err(error_with(format!(
                    "did not answer on port {port}; it printed:\n{}",
                    process.output_tail()
                )));
            }
        }
    }

    async fn probe(&self) -> Result<(), Failure> {
        Caller::new(self).call("ListTables", &json!({})).await.map(drop)
    }

    /// The value of the `Host` header.
    pub fn host(&self) -> String {
        self.address.to_string()
    }

    /// Its CPU time so far, if the benchmark started it and the system counts all of it.
    pub(crate) fn cpu_ms(&self) -> Option<u64> {
        self.process.as_ref()?.usage()?.cpu_ms
    }

    /// Its resident memory, if the benchmark started it.
    pub(crate) fn memory_bytes(&self) -> Option<u64> {
        Some(self.process.as_ref()?.usage()?.resident_bytes)
    }
}
