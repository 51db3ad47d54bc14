//! A reserved loopback address that refuses connections.

use std::sync::OnceLock;

use tokio::net::TcpSocket;

/// The URL of the reserved address. As the default endpoint, it keeps a faulty test from reaching
/// AWS.
pub fn url() -> String {
    // Bound and never listening, until the test's process ends.
    static RESERVED_SOCKET: OnceLock<TcpSocket> = OnceLock::new();
    let reserved = RESERVED_SOCKET.get_or_init(|| {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        socket
    });
    format!("http://{}", reserved.local_addr().unwrap())
}
