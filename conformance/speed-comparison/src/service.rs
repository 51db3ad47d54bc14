//! A service that takes part: one that runs, or one that is started here.

use std::net::{SocketAddr, TcpListener, ToSocketAddrs as _};
use std::time::{Duration, Instant};

use lookback_command::NotMade;
use serde_json::json;

use crate::call::{Caller, Failure};
use crate::process::{Process, Recipe};
use crate::ratio::median;

/// How long a service may take from its start to its first answer.
const START: Duration = Duration::from_secs(60);
/// How often a service that starts is asked.
const ASK_EVERY: Duration = Duration::from_millis(1);

/// A service.
#[derive(Debug)]
pub struct Service {
    /// What it is called in tables.
    pub name: String,
    /// Where it listens.
    pub address: SocketAddr,
    /// What it runs in, where it was started here.
    pub process: Option<Process>,
    /// From the start to the first answer, in milliseconds: the median of some starts.
    pub start_ms: Option<f64>,
}

impl Service {
    /// One that runs, such as `http://127.0.0.1:8000`.
    ///
    /// # Errors
    /// The address is none of plain HTTP, or nobody answers there.
    pub async fn at(url: &str) -> Result<Self, NotMade> {
        let wrong = |why: &str| NotMade(format!("--endpoint {url}: {why}"));
        let rest = url
            .strip_prefix("http://")
            .ok_or_else(|| wrong("give an address of plain HTTP, such as http://127.0.0.1:8000"))?;
        let host = rest.trim_end_matches('/');
        let full = match host.contains(':') {
            true => host.to_owned(),
            false => format!("{host}:80"),
        };
        let found: Vec<SocketAddr> = full.to_socket_addrs().into_iter().flatten().collect();
        // `localhost` has two addresses, and most services listen on the older one.
        let address = found
            .iter()
            .find(|address| address.is_ipv4())
            .or(found.first())
            .copied();
        let address = address.ok_or_else(|| wrong("no such host, or no port behind it"))?;
        let service = Self {
            name: host.to_owned(),
            address,
            process: None,
            start_ms: None,
        };
        match service.answers().await {
            Ok(()) => Ok(service),
            Err(error) => Err(wrong(&format!(
                "ListTables did not succeed ({error}); start the service first"
            ))),
        }
    }

    /// Starts one so many times on a free port, and keeps the last.
    ///
    /// # Errors
    /// It does not start, or does not answer.
    pub async fn start(recipe: &Recipe, times: usize) -> Result<Self, NotMade> {
        let wrong = |why: String| NotMade(format!("{}: {why}", recipe.name));
        let mut took_ms = Vec::new();
        let mut started = None;
        for _ in 0..times.max(1) {
            drop(started.take());
            let port = free_port().map_err(|error| wrong(format!("no free port: {error}")))?;
            let begun = Instant::now();
            let process = Process::start(recipe, port)
                .map_err(|error| wrong(format!("cannot be started: {error}")))?;
            let mut service = Self {
                name: recipe.name.clone(),
                address: SocketAddr::from(([127, 0, 0, 1], port)),
                process: Some(process),
                start_ms: None,
            };
            while service.answers().await.is_err() {
                let process = service.process.as_mut();
                let ended =
                    process.is_some_and(|process| process.has_ended() || begun.elapsed() > START);
                if ended {
                    let said = service.process.as_mut().map(Process::said);
                    return Err(wrong(format!(
                        "did not answer on port {port}; it printed:\n{}",
                        said.unwrap_or_default()
                    )));
                }
                tokio::time::sleep(ASK_EVERY).await;
            }
            took_ms.push(begun.elapsed().as_secs_f64() * 1e3);
            started = Some(service);
        }
        took_ms.sort_by(f64::total_cmp);
        let mut service = started.ok_or_else(|| wrong("was not started".to_owned()))?;
        service.start_ms = median(&took_ms);
        Ok(service)
    }

    async fn answers(&self) -> Result<(), Failure> {
        Caller::new(self)
            .call("ListTables", &json!({}))
            .await
            .map(drop)
    }

    /// What requests name as their host.
    pub fn host(&self) -> String {
        self.address.to_string()
    }

    /// Processor time so far, in milliseconds, where it was started here.
    pub fn cpu_ms(&self) -> Option<u64> {
        crate::usage::cpu_ms(self.process.as_ref()?.id())
    }

    /// Resident memory, where it was started here.
    pub fn memory_bytes(&self) -> Option<u64> {
        crate::usage::memory_bytes(self.process.as_ref()?.id())
    }
}

fn free_port() -> std::io::Result<u16> {
    Ok(TcpListener::bind(("127.0.0.1", 0))?.local_addr()?.port())
}
