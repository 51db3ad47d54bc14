//! A loopback proxy that drops, delays and duplicates the clients' requests and responses.
//!
//! Requests without [`CALL_HEADER`] pass unchanged. Each fault is recorded in the history before it is injected.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use lookback_client::in_flight::InFlight;
use lookback_client::transport::Transport;
use lookback_faults::Fault;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::draw::{Delivery, choose_delivery};
use crate::caller::CALL_HEADER;
use crate::recorder::Recorder;
use crate::tasks::lock;

/// How long the end of a run waits for requests in flight.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum size of a request or response body.
const BODY_BYTES_MAX: usize = 32 * 1024 * 1024;

/// A running proxy. Dropping it stops it.
#[derive(Debug)]
pub struct Proxy {
    addr: SocketAddr,
    state: Arc<ProxyState>,
    task: JoinHandle<()>,
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The state that all connections share.
#[derive(Debug)]
struct ProxyState {
    upstream: String,
    seed: u64,
    client: Transport,
    recorder: Mutex<Option<Arc<Recorder>>>,
    /// The requests that are delayed or wait for the target.
    in_flight: InFlight,
}

/// Why the proxy closes a connection without a response.
#[derive(Debug, thiserror::Error)]
enum Disconnect {
    #[error("an injected fault")]
    Injected,
    #[error("the service: {0}")]
    Upstream(String),
}

impl Proxy {
    /// Starts a proxy to the service at `upstream`, an `http://` URL.
    ///
    /// # Errors
    /// It cannot listen on a loopback port.
    pub async fn start(upstream: &str, seed: u64) -> std::io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let addr = listener.local_addr()?;
        let state = Arc::new(ProxyState {
            upstream: upstream.trim_end_matches('/').to_owned(),
            seed,
            client: Transport::default(),
            recorder: Mutex::default(),
            in_flight: InFlight::default(),
        });
        let task = tokio::spawn(serve(listener, state.clone()));
        Ok(Self { addr, state, task })
    }

    /// The proxy's URL.
    pub fn url(&self) -> String {
        format!("http://{}", self.addr)
    }

    /// Starts injecting faults, and records each one with `recorder`.
    pub(crate) fn record_to(&self, recorder: Arc<Recorder>) {
        *lock(&self.state.recorder) = Some(recorder);
    }

    /// Waits until no request to the target is in flight, or until a timeout.
    pub async fn settled(&self) {
        // A request that outlasts the timeout is recorded as uncertain, so the verdict does not depend on it.
        self.state.in_flight.wait_until_idle(DRAIN_TIMEOUT).await;
    }
}

async fn serve(listener: TcpListener, state: Arc<ProxyState>) {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(10)).await;
            continue;
        };
        let _ = stream.set_nodelay(true);
        let state = state.clone();
        tokio::spawn(async move {
            let service = service_fn(move |request| {
                let state = state.clone();
                async move { state.handle(request).await }
            });
            // On an error, hyper closes the connection without a response, like a broken network.
            let _ = hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
        });
    }
}

impl ProxyState {
    /// Forwards a request, and injects the fault chosen for it, if any.
    async fn handle(self: Arc<Self>, request: Request<Incoming>) -> Result<Response<Full<Bytes>>, Disconnect> {
        let header = |name: &str| request.headers().get(name)?.to_str().ok();
        let call: Option<u64> = header(CALL_HEADER).and_then(|id| id.parse().ok());
        let is_write_call = header("x-amz-target").is_some_and(is_write);
        let recorder = lock(&self.recorder).clone();
        let (head, body) = request.into_parts();
        let body = http_body_util::Limited::new(body, BODY_BYTES_MAX).collect().await;
        let body = body.map_err(|error| Disconnect::Upstream(error.to_string()))?.to_bytes();
        let request = (head, body);
        let (Some(call), Some(recorder)) = (call, recorder) else {
            return self.forward(&request).await;
        };
        let delivery = choose_delivery(self.seed, call, is_write_call);
        if let Some((kind, note)) = describe(&delivery) {
            recorder.fault(kind, Some(call), note);
        }
        if delivery.fault == Some(Fault::LoseRequest) {
            return Err(Disconnect::Injected);
        }
        if let Some(delay) = delivery.repeat_after {
            self.forward_after(request.clone(), delay);
        }
        let answer = match delivery.delay {
            None => self.forward(&request).await?,
            Some(delay) => {
                self.forward_after(request, delay).await.map_err(|error| Disconnect::Upstream(error.to_string()))??
            }
        };
        if let Some(fault) = delivery.fault {
            if fault.breaks_connection() {
                return Err(Disconnect::Injected);
            }
            tokio::time::sleep(fault.delay()).await;
        }
        Ok(answer)
    }

    /// Forwards a request after a delay, in a task of its own, so that it is delivered even if the client disconnects.
    fn forward_after(
        self: &Arc<Self>,
        request: (hyper::http::request::Parts, Bytes),
        delay: Duration,
    ) -> JoinHandle<Result<Response<Full<Bytes>>, Disconnect>> {
        let (state, in_flight) = (self.clone(), self.in_flight.enter());
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            let response = state.forward(&request).await;
            drop(in_flight);
            response
        })
    }

    async fn forward(
        &self,
        (head, body): &(hyper::http::request::Parts, Bytes),
    ) -> Result<Response<Full<Bytes>>, Disconnect> {
        let _in_flight = self.in_flight.enter();
        let failed = |error: &dyn std::fmt::Display| Disconnect::Upstream(error.to_string());
        let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
        let mut request = Request::builder()
            .method(head.method.clone())
            .uri(format!("{}{path}", self.upstream))
            .body(body.clone())
            .map_err(|error| failed(&error))?;
        *request.headers_mut() = end_to_end(&head.headers);
        let answer = self.client.fetch(request).await;
        let (head, body) = answer.map_err(|error| failed(&error))?.into_parts();
        let mut answer = Response::new(Full::from(body));
        *answer.status_mut() = head.status;
        *answer.headers_mut() = end_to_end(&head.headers);
        Ok(answer)
    }
}

/// Whether a header applies to one connection only and must not be forwarded.
fn is_hop_by_hop(name: &str) -> bool {
    matches!(name, "connection" | "keep-alive" | "transfer-encoding" | "content-length" | "upgrade" | "te")
}

/// Whether the operation in an `X-Amz-Target` header can change anything.
fn is_write(target: &str) -> bool {
    let operation = target.rsplit('.').next().unwrap_or_default();
    let read_prefixes = ["Get", "BatchGet", "TransactGet", "Query", "Scan", "Describe", "List"];
    !read_prefixes.iter().any(|prefix| operation.starts_with(prefix))
}

/// The kind and note of a fault's entry in the history.
fn describe(delivery: &Delivery) -> Option<(&'static str, Option<String>)> {
    let ms = |delay: Duration| Some(format!("{} ms", delay.as_millis()));
    match (&delivery.fault, delivery.delay, delivery.repeat_after) {
        (Some(Fault::LoseRequest), ..) => Some(("reset", Some("before the request reached the service".to_owned()))),
        (Some(Fault::LoseAnswer), ..) => Some(("answer-dropped", None)),
        (_, Some(delay), _) => Some(("delayed", ms(delay))),
        (&Some(Fault::Slow(delay)), ..) => Some(("answer-delayed", ms(delay))),
        (.., Some(delay)) => Some(("duplicated", ms(delay))),
        _ => None,
    }
}

fn end_to_end(headers: &HeaderMap) -> HeaderMap {
    let kept = headers.iter().filter(|it| !is_hop_by_hop(it.0.as_str()));
    kept.map(|it| (it.0.clone(), it.1.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A proxy, and its upstream listener, which never responds.
    async fn proxy_to_silent_target() -> (Proxy, TcpListener) {
        let upstream = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let url = format!("http://{}", upstream.local_addr().unwrap());
        (Proxy::start(&url, 1).await.unwrap(), upstream)
    }

    #[tokio::test]
    async fn a_cancelled_request_is_no_longer_in_flight() {
        let (proxy, upstream) = proxy_to_silent_target().await;
        let request = Request::new(Bytes::new()).into_parts();
        let mut forwarding = Box::pin(proxy.state.forward(&request));
        let _connection = tokio::select! {
            connection = upstream.accept() => connection,
            response = &mut forwarding => panic!("the target answered: {response:?}"),
        };
        assert_eq!(proxy.state.in_flight.count(), 1);
        drop(forwarding);
        assert_eq!(proxy.state.in_flight.count(), 0);
    }

    #[tokio::test]
    async fn a_delayed_request_is_in_flight_during_its_delay() {
        let (proxy, _upstream) = proxy_to_silent_target().await;
        let request = Request::new(Bytes::new()).into_parts();
        proxy.state.forward_after(request, Duration::from_secs(60));
        assert_eq!(proxy.state.in_flight.count(), 1);
    }
}
