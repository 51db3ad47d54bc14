//! Imitates the product AWS Emulator (see docs/services.md) with a proxy in front of the reference server: TLS with a
//! private CA, generated keys, one account, one region, and S3 on the same port.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use lookback_reference_server::server::{Config, Running, Server};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use tempfile::TempDir;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;

/// The only accepted access key, which is also the account id.
const ACCESS_KEY: &str = "000000000000";

/// A TLS proxy for a reference server, with the client configuration files that it writes at start.
pub struct Emulator {
    folder: TempDir,
    /// The proxy's HTTPS URL.
    pub url: String,
    _upstream: Option<Running>,
}

impl Emulator {
    pub async fn start() -> Self {
        let upstream = Server::start(Config::default()).await.unwrap();
        let emulator = Self::in_front_of(upstream.addr()).await;
        Self { _upstream: Some(upstream), ..emulator }
    }

    /// The proxy for another server than its own.
    pub async fn in_front_of(target: SocketAddr) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (acceptor, authority) = tls_acceptor();
        std::fs::write(folder.path().join("ca.pem"), authority).unwrap();
        let keys = format!("[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = written-at-start\n");
        std::fs::write(folder.path().join("credentials"), keys).unwrap();
        std::fs::write(folder.path().join("config"), "[default]\nregion = us-east-1\n").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://{}", listener.local_addr().unwrap());
        // The task ends when the test's runtime is dropped.
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let acceptor = acceptor.clone();
                tokio::spawn(async move {
                    if let Ok(client) = acceptor.accept(client).await {
                        let server = TcpStream::connect(target).await.unwrap();
                        proxy_connection(client, server).await;
                    }
                });
            }
        });
        Self { folder, url, _upstream: None }
    }

    /// The path of a client configuration file: `ca.pem`, `config` or `credentials`.
    pub fn file(&self, name: &str) -> PathBuf {
        let folder: &Path = self.folder.path();
        folder.join(name)
    }
}

/// A TLS acceptor for 127.0.0.1, and the PEM certificate of the CA that signed its certificate.
fn tls_acceptor() -> (TlsAcceptor, String) {
    let mut authority = CertificateParams::new(Vec::new()).unwrap();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
    let certificate = certificate.signed_by(&key, &authority).unwrap();
    let secret = PrivatePkcs8KeyDer::from(key.serialize_der()).into();
    let config = ServerConfig::builder_with_provider(lookback_client::transport::tls_provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let config = config.with_single_cert(vec![certificate.der().clone()], secret).unwrap();
    (TlsAcceptor::from(Arc::new(config)), authority.pem())
}

/// Forwards requests, but closes the connection on one signed with another key or for another region.
async fn proxy_connection(client: impl AsyncRead + AsyncWrite, server: TcpStream) {
    let (mut from_client, mut to_client) = tokio::io::split(client);
    let (mut from_server, mut to_server) = server.into_split();
    let to_downstream = tokio::io::copy(&mut from_server, &mut to_client);
    let to_upstream = async {
        let mut bytes = vec![0; 1 << 16];
        while let Ok(count) = from_client.read(&mut bytes).await {
            let text = String::from_utf8_lossy(&bytes[..count]);
            // A SigV4 credential scope is `key/date/region/service/aws4_request`.
            let scope = text.split_once("Credential=").map(|(_, scope)| scope);
            let mut parts = scope.into_iter().flat_map(|scope| scope.split('/'));
            let (key, region) = (parts.next(), parts.nth(1));
            let is_authorized =
                key.is_none_or(|key| key == ACCESS_KEY) && region.is_none_or(|region| region == "us-east-1");
            if count == 0 || !is_authorized || to_server.write_all(&bytes[..count]).await.is_err() {
                return;
            }
        }
    };
    tokio::select! {
        _ = to_downstream => {}
        () = to_upstream => {}
    }
}
