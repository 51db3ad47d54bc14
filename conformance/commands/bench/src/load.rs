//! A closed-loop load generator: each connection sends its next request as soon as the last response arrives.
//!
//! Such a loop hides queueing delay, and on a small machine it competes with the services.

use std::time::{Duration, Instant};

use futures::future::join_all;
use tokio::time::{error::Elapsed, timeout};

use crate::call::error_summary;
use crate::service::Service;
use crate::wire::Connection;

/// How often a batch with unprocessed items or a server error is repeated while a table is filled.
const REPEATS_MAX: u32 = 8;

/// The response timeout. A service that exceeds it is excluded from the rest of the measurement.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);
/// How much longer to wait for a request that has timed out. If the request were abandoned, the service would keep
/// working on it and distort the next measurement.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(120);

/// The results of one short period of load on one service.
#[derive(Clone, Debug, Default)]
pub struct Slice {
    /// The number of requests that succeeded.
    pub answers: usize,
    /// The number of requests that were rejected, were processed only in part, or got no response.
    pub failures: usize,
    /// Successful requests per second, summed over the connections. Each connection is timed up to its own last
    /// successful response, so that requests in flight at the end do not penalise slow services.
    pub per_s: f64,
    /// How long each successful request took, in microseconds.
    pub latencies_us: Vec<u32>,
    /// The first failure.
    pub failure: Option<String>,
    /// Whether any request timed out.
    pub is_stuck: bool,
}

/// Connections that are reused across measurements, so that connecting is not timed. Each has the index of its next
/// request.
#[derive(Debug, Default)]
pub struct Pool(Vec<(Connection, usize)>);

impl Pool {
    fn grow(&mut self, service: &Service, connections: usize) {
        while self.0.len() < connections {
            self.0.push((Connection::new(service.address), 0));
        }
    }
}

/// Puts a service under load for `duration`. Connection `n` of `c` sends the requests `n`, `n + c`, `n + 2c`, ..., so
/// no two connections send the same request.
pub async fn run(
    service: &Service,
    pool: &mut Pool,
    requests: &[Vec<u8>],
    connections: usize,
    duration: Duration,
) -> Slice {
    pool.grow(service, connections);
    let begun = Instant::now();
    let clients = pool.0.iter_mut().take(connections);
    let clients = clients.enumerate().map(|(index, (connection, next_request))| {
        run_connection(connection, next_request, requests, (index, connections), begun, duration)
    });
    let mut total = Slice::default();
    for slice in join_all(clients).await {
        total.answers += slice.answers;
        total.failures += slice.failures;
        total.per_s += slice.per_s;
        total.latencies_us.extend(slice.latencies_us);
        total.failure = total.failure.or(slice.failure);
        total.is_stuck |= slice.is_stuck;
    }
    total
}

/// Sends each request once.
///
/// # Errors
/// The first failure.
pub async fn once(service: &Service, pool: &mut Pool, requests: &[Vec<u8>], connections: usize) -> Result<(), String> {
    pool.grow(service, connections);
    let clients = pool.0.iter_mut().take(connections).enumerate();
    let clients = clients.map(async |(index, (connection, _))| {
        for request in requests.iter().skip(index).step_by(connections) {
            send_until_processed(connection, request).await?;
        }
        Ok(())
    });
    join_all(clients).await.into_iter().collect()
}

/// Sends a request, and repeats it with growing pauses while the service leaves items unprocessed or has a server
/// error. Both are ordinary now and then, and repeating a put changes nothing.
async fn send_until_processed(connection: &mut Connection, request: &[u8]) -> Result<(), String> {
    let mut pauses = (0..REPEATS_MAX).map(|repeat| Duration::from_millis(10 << repeat));
    while let Some((status, failure)) = try_request(connection, request).await {
        let pause = pauses.next().filter(|_| matches!(status, Some(200 | 500 | 502..=504)));
        tokio::time::sleep(pause.ok_or(failure)?).await;
    }
    Ok(())
}

/// Like `timeout`, but a late request gets up to [`DRAIN_TIMEOUT`] to complete before the time-out is reported.
async fn timeout_and_drain<T>(limit: Duration, request: impl Future<Output = T>) -> Result<T, Elapsed> {
    let mut request = std::pin::pin!(request);
    let result = timeout(limit, &mut request).await;
    if result.is_err() {
        let _ = timeout(DRAIN_TIMEOUT, request).await;
    }
    result
}

/// Sends a request and returns its failure, if any, with the status of its response.
async fn try_request(connection: &mut Connection, request: &[u8]) -> Option<(Option<u16>, String)> {
    match timeout_and_drain(TIMEOUT, connection.send(request)).await {
        Ok(Ok(200)) => {
            has_unprocessed_items(connection.body()).then(|| (Some(200), "some items were not processed".to_owned()))
        }
        Ok(Ok(status)) => Some((Some(status), format!("HTTP {status}: {}", error_summary(connection.body())))),
        Ok(Err(error)) => Some((None, error.to_string())),
        Err(_) => Some((None, format!("no answer within {} s", TIMEOUT.as_secs()))),
    }
}

/// Whether a response returns writes as `UnprocessedItems`. Only its start is searched, so that large responses cost no
/// more than small ones: the batches sent here ask for no other field.
fn has_unprocessed_items(body: &[u8]) -> bool {
    const START_BYTES: usize = 256;
    let start = String::from_utf8_lossy(body.get(..START_BYTES).unwrap_or(body));
    start.contains("\"UnprocessedItems\"") && start.contains("\"PutRequest\"")
}

/// The request loop of one connection, which is number `index` of `connection_count`.
async fn run_connection(
    connection: &mut Connection,
    next_request: &mut usize,
    requests: &[Vec<u8>],
    (index, connection_count): (usize, usize),
    begun: Instant,
    duration: Duration,
) -> Slice {
    let mut slice = Slice::default();
    // Resume near the previous position, within this connection's share of the requests.
    *next_request = *next_request / connection_count * connection_count + index;
    let mut sent_at = begun;
    let mut last_success_at = begun;
    while sent_at.duration_since(begun) < duration {
        let Some(request) = requests.get(*next_request).or_else(|| requests.get(index)) else {
            break;
        };
        *next_request =
            if *next_request < requests.len() { *next_request + connection_count } else { index + connection_count };
        let failure = try_request(connection, request).await;
        let now = Instant::now();
        if let Some((_, failure)) = failure {
            slice.failures += 1;
            slice.is_stuck |= now.duration_since(sent_at) >= TIMEOUT;
            slice.failure.get_or_insert(failure);
        } else {
            slice.answers += 1;
            let took_us = now.duration_since(sent_at).as_micros();
            slice.latencies_us.push(u32::try_from(took_us).unwrap_or(u32::MAX));
            last_success_at = now;
        }
        sent_at = now;
    }
    if slice.answers > 0 {
        slice.per_s = slice.answers as f64 / last_success_at.duration_since(begun).as_secs_f64().max(1e-6);
    }
    slice
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_late_request_is_completed_before_the_next_measurement() {
        let mut completed = false;
        let request = async {
            // The second sleep begins after the timeout, however busy the machine is.
            for _ in 0..2 {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            completed = true;
        };
        assert!(timeout_and_drain(Duration::ZERO, request).await.is_err());
        assert!(completed);
    }

    #[tokio::test]
    async fn a_fill_repeats_a_batch_until_it_is_processed() {
        const PARTIAL: &str = "HTTP/1.1 200 OK\r\ncontent-length: 46\r\n\r\n\
                               {\"UnprocessedItems\":{\"t\":[{\"PutRequest\":{}}]}}";
        const REJECTED: &str = "HTTP/1.1 400 No\r\ncontent-length: 2\r\n\r\n{}";
        const COMPLETE: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}";
        const FAILED: &str = "HTTP/1.1 500 No\r\ncontent-length: 2\r\n\r\n{}";
        let responses = vec![vec![PARTIAL, FAILED, COMPLETE, PARTIAL, REJECTED]];
        let mut connection = Connection::new(crate::wire::tests::start_scripted_server(responses).await);
        send_until_processed(&mut connection, b"x").await.unwrap();
        let error = send_until_processed(&mut connection, b"x").await.unwrap_err();
        assert!(error.starts_with("HTTP 400"), "{error}");
    }

    #[test]
    fn unprocessed_items_are_recognised() {
        assert!(has_unprocessed_items(br#"{"UnprocessedItems": {"t": [{"PutRequest": {"Item": {}}}]}}"#));
        for body in ["{}", r#"{"UnprocessedItems":{}}"#, r#"{"UnprocessedItems":{"t":[]}}"#] {
            assert!(!has_unprocessed_items(body.as_bytes()), "{body}");
        }
    }
}
