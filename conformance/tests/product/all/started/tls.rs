//! TLS in front of the test service, with a certificate that is made at its start.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;

/// If it `redirects`, plain HTTP is sent to HTTPS on the same port.
pub async fn forward(listener: TcpListener, to: SocketAddr, redirects: bool) {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let config = ServerConfig::builder_with_provider(lookback_client::transport::tls_provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let config = config.with_single_cert(vec![made.cert.der().clone()], key.into());
    let acceptor = TlsAcceptor::from(Arc::new(config.unwrap()));
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.set_nodelay(true).unwrap();
        let acceptor = acceptor.clone();
        tokio::spawn(async move {
            let mut start = [0; 8192];
            stream.peek(&mut start).await?;
            if redirects && start[0].is_ascii_uppercase() {
                let address = stream.local_addr()?;
                let head = format!(
                    "HTTP/1.1 301 Moved\r\nlocation: https://{address}/\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
                );
                stream.write_all(head.as_bytes()).await?;
                return stream.read_to_end(&mut Vec::new()).await.map(drop);
            }
            let mut plain = TcpStream::connect(to).await?;
            let mut accepted = acceptor.accept(stream).await?;
            tokio::io::copy_bidirectional(&mut accepted, &mut plain).await.map(drop)
        });
    }
}
