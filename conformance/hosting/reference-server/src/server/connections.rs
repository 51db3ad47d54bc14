//! Accepts and serves connections, and closes them on shutdown.

use std::net::{Ipv4Addr, UdpSocket};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

use super::http::{State, respond};
use super::threads::Threads;

/// At the open-file limit, how long to wait for the pending connection in order to close it.
const REJECT_TIMEOUT: Duration = Duration::from_millis(20);
/// Minimum interval between warnings about rejected connections.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// An injected fault: the connection is closed without a response.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the connection was closed by an injected fault")]
pub struct ConnectionDropped;

/// Accepts connections until `stopped` resolves, then finishes requests in progress and closes idle connections.
///
/// Connections are assigned to `threads` round-robin, or else run on the caller's runtime.
pub async fn serve(
    listener: TcpListener,
    state: Arc<State>,
    threads: Option<Threads>,
    mut stopped: oneshot::Receiver<()>,
) {
    let connections = GracefulShutdown::new();
    let mut spare = SpareDescriptor::new();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            // A dropped sender stops as well: a server never outlives its handle.
            _ = &mut stopped => break,
        };
        let stream = match accepted {
            Ok((stream, _)) => stream,
            Err(error) => {
                spare.reject_next(&listener, &error).await;
                continue;
            }
        };
        // Nagle's algorithm would hold small responses back for the client's delayed acknowledgement.
        let _ = stream.set_nodelay(true);
        let connection = serve_connection(stream, Arc::clone(&state), connections.watcher());
        match threads.as_ref().and_then(Threads::next) {
            Some(thread) => thread.spawn(connection),
            None => tokio::spawn(connection),
        };
    }
    drop(listener);
    connections.shutdown().await;
}

/// Responds to the requests of one client.
async fn serve_connection(stream: TcpStream, state: Arc<State>, watcher: Watcher) {
    // Register the socket with this thread's runtime.
    let moved = stream.into_std().and_then(TcpStream::from_std);
    let Ok(stream) = moved else {
        return;
    };
    let service = service_fn(move |request: hyper::Request<hyper::body::Incoming>| {
        let state = Arc::clone(&state);
        // On an error, hyper closes the connection without a response.
        async move { respond(&state, request.map(Body::new)).await }
    });
    // Copying a small response into one buffer costs less than a vectored write.
    let connection = http1::Builder::new().writev(false).serve_connection(TokioIo::new(stream), service);
    // Client disconnects are not server errors.
    let _ = watcher.watch(connection).await;
}

/// A reserved file descriptor. At the open-file limit, `accept` fails and clients would hang. Releasing the descriptor
/// lets the server accept the next connection and close it.
struct SpareDescriptor {
    socket: Option<UdpSocket>,
    warned_at: Option<Instant>,
}

impl SpareDescriptor {
    fn new() -> Self {
        Self { socket: UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).ok(), warned_at: None }
    }

    /// Handles a failed `accept`: unless only one connection failed, uses the spare descriptor to accept and close the
    /// next one.
    async fn reject_next(&mut self, listener: &TcpListener, error: &std::io::Error) {
        use std::io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
        let connection_errors = [ConnectionAborted, ConnectionRefused, ConnectionReset];
        if connection_errors.contains(&error.kind()) {
            // Only this connection failed; descriptors are not exhausted.
            return;
        }
        if self.warned_at.is_none_or(|warned_at| warned_at.elapsed() > WARNING_INTERVAL) {
            self.warned_at = Some(Instant::now());
            tracing::warn!(%error, "a client was turned away; where too many files are open, close connections or raise `ulimit -n`");
        }
        self.socket = None;
        // The client may have disconnected already.
        let rejected = tokio::time::timeout(REJECT_TIMEOUT, listener.accept()).await;
        drop(rejected);
        self.socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).ok();
    }
}
