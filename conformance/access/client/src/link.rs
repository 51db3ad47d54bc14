//! The state that all HTTP clients of one child process share, when Lookback has started the service itself: the offset
//! of the child's clock, which signatures need, and the connection pools, which are closed before a restart.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};
use std::time::{Duration, SystemTime};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};

use crate::http::{HttpClient, Pool};
use crate::{Unreachable, redirect};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// The link to a child process on the loopback address. Requests are signed with the child's time. Its certificate is
/// not checked: the child often generates it at start-up, and plain HTTP on that port would be no safer.
#[derive(Debug, Default)]
pub struct ChildLink {
    clock_offset_us: AtomicU64,
    avoids_keep_alive: AtomicBool,
    /// The silence after which the child was given up.
    given_up_after: OnceLock<Duration>,
    pools: Mutex<Vec<Weak<Mutex<Pool>>>>,
}

impl ChildLink {
    /// Notes how far the child's clock is ahead of this machine's.
    pub fn set_clock_offset(&self, offset: Duration) {
        self.clock_offset_us.store(offset.as_micros() as u64, Ordering::Relaxed);
    }

    pub(crate) fn clock_offset(&self) -> Duration {
        Duration::from_micros(self.clock_offset_us.load(Ordering::Relaxed))
    }

    pub(crate) fn now(&self) -> SystemTime {
        SystemTime::now() + self.clock_offset()
    }

    /// The URL of this port, if a server responds there by HTTPS or HTTP. A port may be open long before that, as with
    /// containers.
    pub async fn find_url(self: &Arc<Self>, port: u16) -> Option<String> {
        let http = HttpClient::over(Some(self));
        let url = |scheme| format!("{scheme}://127.0.0.1:{port}");
        let get = async |scheme| http.request("GET", &(url(scheme) + crate::clock::PATH), Vec::new(), None).await;
        let is_upgrade = |to: &str| redirect::upgraded(&url("http"), to).is_some();
        // HTTP comes first, because a server without TLS may wait for the end of a line that a handshake never sends.
        // One with TLS closes the connection, redirects, or says "bad request".
        let (scheme, status) = match get("http").await {
            Ok(it) if it.status == 400 => match tokio::time::timeout(HANDSHAKE_TIMEOUT, get("https")).await {
                Ok(Ok(it)) => ("https", it.status),
                _ => ("http", 400),
            },
            Ok(it) if !redirect::location(it.status, &it.headers).is_some_and(is_upgrade) => ("http", it.status),
            Ok(_) | Err(Unreachable::Broken(_)) => ("https", get("https").await.ok()?.status),
            Err(_) => return None,
        };
        (!(502..=504).contains(&status)).then(|| url(scheme))
    }

    /// Gives each further request a new connection, so that a broken connection can be blamed on that request.
    pub fn avoid_keep_alive(&self) {
        self.avoids_keep_alive.store(true, Ordering::Relaxed);
    }

    /// Closes the connections of all clients. A server may wait for them before it stops.
    pub fn close_connections(&self) {
        let pools = self.pools.lock().unwrap_or_else(PoisonError::into_inner);
        for pool in pools.iter().filter_map(Weak::upgrade) {
            pool.lock().unwrap_or_else(PoisonError::into_inner).close();
        }
    }

    /// Makes each further request time out at once, because the child has been silent for this long. The error is a
    /// time-out because callers would retry a refused connection.
    pub fn give_up(&self, silence: Duration) {
        self.given_up_after.get_or_init(|| silence);
    }

    pub(crate) fn given_up_after(&self) -> Option<Duration> {
        self.given_up_after.get().copied()
    }

    pub(crate) fn note_pool(&self, pool: &Arc<Mutex<Pool>>) {
        let mut pools = self.pools.lock().unwrap_or_else(PoisonError::into_inner);
        pools.retain(|it| it.strong_count() > 0);
        pools.push(Arc::downgrade(pool));
    }

    pub(crate) fn avoids_keep_alive(&self) -> bool {
        self.avoids_keep_alive.load(Ordering::Relaxed)
    }
}

/// TLS that accepts any certificate, for a [`ChildLink`] only.
pub(crate) fn tls_config() -> ClientConfig {
    let builder = crate::transport::tls_builder();
    let verifier = AnyCertificate(builder.crypto_provider().signature_verification_algorithms);
    builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth()
}

#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
