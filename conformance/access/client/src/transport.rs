//! The HTTP connections behind all outgoing requests, with their time and size limits.

mod cut;
pub(crate) mod proxy;

use std::sync::OnceLock;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use http_body_util::BodyExt;
use hyper::body::{Body, Incoming};
use hyper::header::{HOST, HeaderValue, PROXY_AUTHORIZATION};
use hyper::{Request, Response};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::connect::{Connect, HttpConnector};
use hyper_util::client::proxy::matcher::Intercept;
use hyper_util::rt::TokioExecutor;
use lookback_command::chain;
use object_store::client::HttpRequestBody;
use rustls::{ClientConfig, ConfigBuilder, RootCertStore, WantsVerifier};
use tokio::time::timeout;
use tower_service::Service;

use crate::environment::route;
use crate::limits::{ANSWER_S_MAX, BODY_BYTES_MAX, CONNECT_S_MAX, UPLOAD_BYTES_PER_S_MIN};
use crate::trust;

/// The most memory reserved on the basis of Content-Length, enough for a Scan page. Larger buffers grow as the bytes
/// arrive.
const PREALLOCATED_BYTES_MAX: u64 = 4 << 20;
/// Emulators' web servers close an idle connection after two to five seconds, and a request that meets that is lost.
/// Without TLS, a new connection costs little.
const PLAIN_IDLE_MAX: Duration = Duration::from_secs(1);

type Pool<C = HttpConnector> = Client<HttpsConnector<C>, HttpRequestBody>;

/// Why a request got no complete response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransportError {
    /// No connection was established, so the request was not sent.
    #[error("{0}")]
    Connect(String),
    /// The connection broke, or the response is not HTTP. The request may have taken effect.
    #[error("{0}")]
    Interrupted(String),
    /// The server stalled for this long.
    #[error("no answer within {} s; check that the endpoint is correct and running", .0.as_secs())]
    Timeout(Duration),
    /// The response body exceeds this number of bytes.
    #[error("the answer is longer than the limit of {} MiB", .0 >> 20)]
    TooLarge(usize),
}

/// Pooled HTTP/1.1 connections. Requests are sent as given: without signing, redirects or retries.
#[derive(Debug)]
pub struct Transport {
    http: OnceLock<Pool>,
    /// Separate, because loading the system's certificates is slow and most targets do not use TLS.
    https: OnceLock<Pool>,
    /// TLS connections through the proxy.
    tunnelled: OnceLock<Pool<Tunnel<HttpsConnector<HttpConnector>>>>,
    /// How long a server may send nothing, before or within a response.
    stall_max: Duration,
    is_to_child: bool,
}

impl Default for Transport {
    fn default() -> Self {
        Self::new(Duration::from_secs(ANSWER_S_MAX))
    }
}

impl Transport {
    pub(crate) fn new(stall_max: Duration) -> Self {
        Self {
            http: OnceLock::new(),
            https: OnceLock::new(),
            tunnelled: OnceLock::new(),
            stall_max,
            is_to_child: false,
        }
    }

    /// Connections over a [`ChildLink`](crate::ChildLink).
    pub(crate) fn to_child() -> Self {
        Self { is_to_child: true, ..Self::default() }
    }

    /// Sends a request and reads the whole response into memory.
    ///
    /// # Errors
    /// The connection fails, or the response exceeds the [limits](crate::limits).
    pub async fn fetch(&self, request: Request<Bytes>) -> Result<Response<Vec<u8>>, TransportError> {
        let fetch = async {
            let (head, body) = self.send(request.map(Into::into)).await?.into_parts();
            let declared_bytes = body.size_hint().lower().min(PREALLOCATED_BYTES_MAX);
            let mut chunks = std::pin::pin!(self.chunks(body, BODY_BYTES_MAX));
            let mut body = Vec::with_capacity(declared_bytes as usize);
            while let Some(chunk) = chunks.try_next().await? {
                body.extend_from_slice(&chunk);
            }
            Ok(Response::from_parts(head, body))
        };
        // An overall deadline also ends a body that trickles in without ever stalling.
        let deadline = self.stall_max + Duration::from_secs(CONNECT_S_MAX);
        timeout(deadline, fetch).await.unwrap_or(Err(TransportError::Timeout(self.stall_max)))
    }

    /// Sends a request and waits for the response headers. Read the body with [`Self::chunks`].
    ///
    /// The future is boxed because an `async fn` is compiled again in each crate that awaits it, here with all of
    /// hyper's client.
    pub(crate) fn send(
        &self,
        request: Request<HttpRequestBody>,
    ) -> BoxFuture<'_, Result<Response<Incoming>, TransportError>> {
        let upload_s = request.body().content_length() as u64 / UPLOAD_BYTES_PER_S_MIN;
        let wait_max = self.stall_max + Duration::from_secs(upload_s);
        Box::pin(async move {
            let response = timeout(wait_max, self.dispatch(request)).await;
            response.unwrap_or(Err(TransportError::Timeout(wait_max)))
        })
    }

    async fn dispatch(&self, request: Request<HttpRequestBody>) -> Result<Response<Incoming>, TransportError> {
        let proxy = route().and_then(|route| route.proxies.for_url(request.uri()));
        let tunnel = |proxy: &Intercept| {
            let tunnel = Tunnel::new(proxy.uri().clone(), tls(tcp(), trust::roots()));
            let tunnel = proxy.basic_auth().cloned().into_iter().fold(tunnel, Tunnel::with_auth);
            pool(tls(tunnel, trust::roots()))
        };
        let response = match (&proxy, request.uri().scheme_str()) {
            (Some(proxy), Some("https")) => self.tunnelled.get_or_init(|| tunnel(proxy)).request(request),
            (Some(proxy), _) => return forward(proxy, request).await,
            (None, Some("https")) if self.is_to_child => {
                self.https.get_or_init(|| pool(with_tls(tcp(), crate::link::tls_config()))).request(request)
            }
            (None, Some("https")) => self.https.get_or_init(|| pool(tls(tcp(), trust::roots()))).request(request),
            (None, _) => self
                .http
                .get_or_init(|| {
                    let mut builder = Client::builder(TokioExecutor::new());
                    let connector = tls(tcp(), RootCertStore::empty());
                    builder.pool_idle_timeout(PLAIN_IDLE_MAX).build(connector)
                })
                .request(request),
        };
        response.await.map_err(|error| match &proxy {
            _ if !error.is_connect() => TransportError::Interrupted(chain(&error)),
            Some(proxy) => proxy_error(proxy, &error),
            None => TransportError::Connect(chain(&error)),
        })
    }

    /// Streams a response body. The stream fails if it stalls or exceeds `bytes_max`.
    pub(crate) fn chunks(
        &self,
        body: Incoming,
        bytes_max: usize,
    ) -> impl Stream<Item = Result<Bytes, TransportError>> + use<> {
        let stall_max = self.stall_max;
        stream::try_unfold((body.into_data_stream(), bytes_max), move |(mut body, remaining)| async move {
            match timeout(stall_max, body.next()).await {
                Ok(Some(Ok(chunk))) => match remaining.checked_sub(chunk.len()) {
                    Some(remaining) => Ok(Some((chunk, (body, remaining)))),
                    None => Err(TransportError::TooLarge(bytes_max)),
                },
                Ok(Some(Err(error))) => Err(TransportError::Interrupted(chain(&error))),
                Ok(None) => Ok(None),
                Err(_) => Err(TransportError::Timeout(stall_max)),
            }
        })
    }
}

fn proxy_error(proxy: &Intercept, error: &(dyn std::error::Error + 'static)) -> TransportError {
    TransportError::Connect(format!("through the proxy {}: {}", proxy.uri(), chain(error)))
}

/// Sends a request without TLS to a proxy, on a connection of its own: the pool would leave the server out of the
/// request line.
async fn forward(
    proxy: &Intercept,
    mut request: Request<HttpRequestBody>,
) -> Result<Response<Incoming>, TransportError> {
    let authority = request.uri().authority();
    let host = authority.and_then(|it| HeaderValue::from_str(it.as_str()).ok());
    for (name, value) in [(HOST, host), (PROXY_AUTHORIZATION, proxy.basic_auth().cloned())] {
        request.headers_mut().extend(value.map(|value| (name, value)));
    }
    let stream = tls(tcp(), trust::roots()).call(proxy.uri().clone()).await;
    let stream = stream.map_err(|error| proxy_error(proxy, error.as_ref()))?;
    let interrupted = |error: hyper::Error| TransportError::Interrupted(chain(&error));
    let handshake = hyper::client::conn::http1::handshake(stream).await;
    let (mut sender, connection) = handshake.map_err(interrupted)?;
    tokio::spawn(connection);
    sender.send_request(request).await.map_err(interrupted)
}

fn tcp() -> HttpConnector {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_connect_timeout(Some(Duration::from_secs(CONNECT_S_MAX)));
    tcp
}

/// The algorithms of TLS.
#[expect(deprecated, reason = "the other provider takes minutes to compile")]
pub fn tls_provider() -> std::sync::Arc<rustls::crypto::CryptoProvider> {
    rustls::crypto::ring::default_provider().into()
}

#[expect(clippy::expect_used, reason = "ring has cipher suites for every version of TLS")]
pub(crate) fn tls_builder() -> ConfigBuilder<ClientConfig, WantsVerifier> {
    ClientConfig::builder_with_provider(tls_provider())
        .with_safe_default_protocol_versions()
        .expect("the provider supports the default versions")
}

/// Adds TLS to the connections for `https:` URLs.
fn tls<C>(connector: C, roots: RootCertStore) -> HttpsConnector<C> {
    let config = tls_builder().with_root_certificates(roots).with_no_client_auth();
    with_tls(connector, config)
}

fn with_tls<C>(connector: C, config: ClientConfig) -> HttpsConnector<C> {
    let builder = HttpsConnectorBuilder::new().with_tls_config(config);
    builder.https_or_http().enable_http1().wrap_connector(connector)
}

fn pool<C: Connect + Clone>(connector: C) -> Client<C, HttpRequestBody> {
    Client::builder(TokioExecutor::new()).build(connector)
}
