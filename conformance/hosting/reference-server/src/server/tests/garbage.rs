//! Randomly corrupted requests never cause a 5xx response or stop the server.
//!
//! The backend is a test double whose made-up operation `Echo` accepts any body.

use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};

use super::client::{Client, authorization, operation, request, round_trip};
use super::start;
use crate::server::clock::ClockKind;

/// So many requests have to get a response.
const ANSWERED_MIN: usize = 101;
/// How long the others are awaited after that. An incomplete request gets no response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A small deterministic random number generator, so that every run sends the same input.
struct Rng(u64);

impl Rng {
    /// A number in `0..bound`, from a linear congruential generator with Knuth's MMIX constants.
    fn next(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn bytes(&mut self, length_max: usize) -> Vec<u8> {
        (0..self.next(length_max)).map(|_| self.next(256) as u8).collect()
    }
}

/// A request with some of its bytes replaced, dropped or doubled.
fn corrupted_request(rng: &mut Rng) -> Vec<u8> {
    let authorization_header = authorization("k", "us-east-1");
    let mut bytes = match rng.next(4) {
        0 => operation("Echo", &rng.bytes(64)),
        1 => request("POST /_lookback/clock", &[], br#"{"advance_s": 1}"#),
        2 => request("GET /", &[("Authorization", &authorization_header), ("Expect", "100-continue")], b""),
        _ => rng.bytes(400),
    };
    for _ in 0..rng.next(6) {
        if bytes.is_empty() {
            break;
        }
        let offset = rng.next(bytes.len());
        match rng.next(3) {
            0 => bytes[offset] = rng.next(256) as u8,
            1 => drop(bytes.remove(offset)),
            _ => bytes.insert(offset, bytes[offset]),
        }
    }
    bytes
}

#[tokio::test]
async fn garbage_never_gets_a_5xx_and_never_stops_the_server() {
    let server = &start(ClockKind::Manual).await;
    let mut rng = Rng(7);
    let requests: Vec<Vec<u8>> = (0..400).map(|_| corrupted_request(&mut rng)).collect();
    let rounds = requests.iter().enumerate().map(|(round, bytes)| async move {
        let mut client = Client::connect(server.addr()).await;
        client.send(bytes).await;
        let raw = client.receive().await?;
        assert!(raw.status < 500, "round {round}: {} for {:?}", raw.head, String::from_utf8_lossy(bytes));
        Some(())
    });
    let mut answered = FuturesUnordered::from_iter(rounds).filter_map(std::future::ready);
    assert_eq!(answered.by_ref().take(ANSWERED_MIN).count().await, ANSWERED_MIN);
    let _ = tokio::time::timeout(RESPONSE_TIMEOUT, answered.count()).await;
    assert_eq!(round_trip(server.addr(), &operation("Echo", b"{}")).await.status, 200);
}

#[tokio::test]
async fn a_disconnect_does_not_affect_other_clients() {
    let server = start(ClockKind::Manual).await;
    for _ in 0..20 {
        let mut client = Client::connect(server.addr()).await;
        client.send(&operation("Echo", b"{}")).await;
    }
    assert_eq!(round_trip(server.addr(), &operation("Echo", b"{}")).await.status, 200);
}
