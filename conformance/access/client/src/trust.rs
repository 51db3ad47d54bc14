//! Which certificate authorities this process trusts: the system's, or those of a file.

use std::path::Path;
use std::sync::{LazyLock, OnceLock};

use aws_smithy_http_client::tls::rustls_provider::CryptoMode;
use aws_smithy_http_client::tls::{Provider, TlsContext, TrustStore};
use aws_smithy_http_client::{Builder, Connector};
use aws_smithy_runtime_api::client::http::{SharedHttpClient, SharedHttpConnector, http_client_fn};
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::environment::route;

/// The authorities from a PEM file, if they replace the system's.
static TRUSTED: OnceLock<Trusted> = OnceLock::new();

/// Trusted certificate authorities: as PEM text for the AWS SDK, and parsed for rustls.
#[derive(Debug)]
pub struct Trusted {
    /// The PEM text.
    pub pem: Vec<u8>,
    /// The parsed certificates.
    pub roots: RootCertStore,
}

/// From now on this process trusts the certificate authorities of a PEM file, and no others; later calls change
/// nothing.
///
/// # Errors
/// The file cannot be read, or holds no valid CA certificate.
pub fn trust(path: &Path) -> Result<(), String> {
    let pem = lookback_command::read(path).map_err(|error| error.to_string())?;
    let pem = pem.into_bytes();
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(&pem) {
        let certificate = certificate.map_err(|error| error.to_string())?;
        let added = roots.add(certificate);
        added.map_err(|error| error.to_string())?;
    }
    if roots.is_empty() {
        return Err("there is no certificate in it".to_owned());
    }
    TRUSTED.get_or_init(|| Trusted { pem, roots });
    Ok(())
}

/// The authorities loaded by [`trust`], or `None` if the system's are used.
pub fn trusted() -> Option<&'static Trusted> {
    TRUSTED.get()
}

/// The trusted authorities: the file's, else the system's.
pub(crate) fn roots() -> RootCertStore {
    static SYSTEM: LazyLock<RootCertStore> = LazyLock::new(|| {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        roots
    });
    trusted().map_or_else(|| SYSTEM.clone(), |trusted| trusted.roots.clone())
}

/// An HTTP client for the AWS SDK that trusts the same authorities. It also accepts `http:` URLs.
pub(crate) fn sdk_http_client() -> SharedHttpClient {
    let tls = Provider::Rustls(CryptoMode::Ring);
    let Some(proxy) = route().and_then(|route| route.proxies.for_credentials()) else {
        let builder = Builder::new().tls_provider(tls);
        return builder.tls_context(tls_context()).build_https();
    };
    http_client_fn(move |settings, components| {
        let mut builder = Connector::builder().connector_settings(settings.clone());
        builder.set_sleep_impl(components.sleep_impl());
        let builder = builder.proxy_config(proxy.clone()).tls_provider(tls.clone());
        SharedHttpConnector::new(builder.tls_context(tls_context()).build())
    })
}

fn tls_context() -> TlsContext {
    let Some(trusted) = trusted() else {
        return TlsContext::default();
    };
    let store = TrustStore::empty().with_pem_certificate(trusted.pem.as_slice());
    let context = TlsContext::builder().with_trust_store(store).build();
    context.unwrap_or_default()
}
