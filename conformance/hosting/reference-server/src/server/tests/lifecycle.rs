//! Connections, starting and stopping.
//!
//! The backend is a test double with made-up operations: `Echo` succeeds, `Refuse` returns HTTP 400, `Empty` returns no
//! body, `Panic` panics, and `Slow` blocks until the test opens a gate.

use std::time::Duration;

use tokio::time::timeout;

use super::client::{Client, operation, round_trip};
use super::double::Double;
use super::{HANG_LIMIT, start, start_gated};
use crate::server::clock::ClockKind;
use crate::server::{Config, Error, Server};

#[tokio::test]
async fn a_connection_is_kept_alive_across_requests() {
    let server = start(ClockKind::Manual).await;
    let mut client = Client::connect(server.addr()).await;
    for name in ["Echo", "Refuse", "Empty", "Panic", "Echo"] {
        client.send(&operation(name, b"{}")).await;
        assert!(client.receive().await.is_some(), "{name}");
    }
}

#[tokio::test]
async fn a_backend_panic_fails_only_its_own_request() {
    let server = start(ClockKind::Manual).await;
    for _ in 0..3 {
        let raw = round_trip(server.addr(), &operation("Panic", b"{}")).await;
        assert_eq!((raw.status, &*raw.error()), (500, "InternalServerError"));
        assert_eq!(round_trip(server.addr(), &operation("Echo", b"{}")).await.status, 200);
    }
}

#[tokio::test]
async fn a_slow_operation_does_not_block_the_runtime() {
    // The runtime has one thread. If `Slow` ran on it, the gate could never be opened.
    let (server, gate) = start_gated(ClockKind::Manual).await;
    let slow = operation("Slow", b"{}");
    let open_gate = async {
        gate.wait_until_started(1).await;
        gate.open();
    };
    let (raw, ()) = tokio::join!(round_trip(server.addr(), &slow), open_gate);
    assert_eq!((raw.status, raw.json()["gate_opened"] == true), (200, true));
}

#[tokio::test]
async fn requests_are_answered_one_at_a_time() {
    let (server, gate) = start_gated(ClockKind::Manual).await;
    let slow = operation("Slow", b"{}");
    let open_gate = async {
        gate.wait_until_started(1).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(gate.started_count(), 1, "two requests ran concurrently");
        gate.open();
    };
    tokio::join!(round_trip(server.addr(), &slow), round_trip(server.addr(), &slow), open_gate);
    assert_eq!(gate.started_count(), 2);
}

#[tokio::test]
async fn shutdown_finishes_requests_and_closes_idle_connections() {
    let (server, gate) = start_gated(ClockKind::Manual).await;
    let addr = server.addr();
    let (mut idle, mut busy) = (Client::connect(addr).await, Client::connect(addr).await);
    idle.send(&operation("Echo", b"{}")).await;
    assert_eq!(idle.receive().await.unwrap().status, 200);
    busy.send(&operation("Slow", b"{}")).await;
    gate.wait_until_started(1).await;
    // The server's grace period must not run out. Paused time stands still while a blocking task runs.
    tokio::time::pause();
    let (_release, released) = std::sync::mpsc::channel::<()>();
    tokio::task::spawn_blocking(move || released.recv_timeout(HANG_LIMIT));
    let open_gate = async {
        assert!(idle.is_closed().await);
        gate.open();
    };
    let (raw, (), ()) = tokio::join!(busy.receive(), server.shutdown(), open_gate);
    assert_eq!(raw.unwrap().status, 200);
    assert!(tokio::net::TcpStream::connect(addr).await.is_err());
}

#[tokio::test]
async fn shutdown_does_not_wait_for_a_stalled_client() {
    let server = start(ClockKind::Manual).await;
    let mut client = Client::connect(server.addr()).await;
    client.send(b"POST / HTTP/1.1\r\nContent-Length: 10\r\n\r\nhalf").await;
    tokio::time::pause();
    timeout(HANG_LIMIT, server.shutdown()).await.unwrap();
}

#[tokio::test]
async fn a_dropped_server_stops() {
    let server = start(ClockKind::Manual).await;
    let addr = server.addr();
    drop(server);
    let stopping = async {
        while tokio::net::TcpStream::connect(addr).await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(HANG_LIMIT, stopping).await.expect("still listening");
}

#[tokio::test]
async fn the_error_for_a_port_in_use_suggests_another_port() {
    let server = start(ClockKind::Manual).await;
    let config = Config { listen: server.addr(), ..Config::default() };
    let error = Server::start_with(config, Box::new(Double::default())).await.unwrap_err();
    assert!(matches!(error, Error::PortInUse(addr) if addr == server.addr()));
    assert!(error.to_string().contains("choose another one"), "{error}");
}

#[tokio::test]
async fn the_error_for_a_non_local_listen_address_suggests_a_local_one() {
    let config = Config { listen: "192.0.2.1:0".parse().unwrap(), ..Config::default() };
    let error = Server::start_with(config, Box::new(Double::default())).await.unwrap_err();
    assert!(error.to_string().contains("an address of this machine"), "{error}");
}

#[tokio::test]
async fn the_url_of_a_server_on_every_interface_is_loopback() {
    let config = Config { listen: "0.0.0.0:0".parse().unwrap(), ..Config::default() };
    let server = Server::start_with(config, Box::new(Double::default())).await.unwrap();
    assert_eq!(server.url(), format!("http://127.0.0.1:{}", server.addr().port()));
}
