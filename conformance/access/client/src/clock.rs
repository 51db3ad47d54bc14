//! Reads and advances an emulator's clock: `GET /_lookback/clock` returns `{"now": seconds}`, and `POST` with
//! `{"advance_s": n}` or `{"set": seconds}` moves the clock and returns the same shape.

mod bound;
pub mod expiring;
pub mod shared;

use std::sync::Arc;

use serde_json::{Value, json};

use crate::Unreachable;
use crate::http::HttpClient;
use shared::SharedClock;

/// The clock's URL path, relative to the service's endpoint.
pub const PATH: &str = "/_lookback/clock";

/// The request header that asks for an immediate response. Without it, Lookback's reference server may delay its
/// response to a status poll until the pending operation ends, which suits SDK waiters. Sent only to targets with a
/// movable clock.
pub const AT_ONCE: &str = "x-lookback-at-once";

/// The allowed rounding error of a clock, in seconds.
const TOLERANCE_S: f64 = 0.01;

/// A client for an emulator's clock, which tests advance instead of waiting.
pub struct MovableClock {
    url: String,
    http: HttpClient,
    /// Set if others may use the service too.
    pub(crate) shared: Option<Arc<SharedClock>>,
}

impl MovableClock {
    /// The clock at this URL, if there is one.
    pub async fn probe(url: &str) -> Option<Self> {
        Self::probe_with(HttpClient::default(), url).await
    }

    pub(crate) async fn probe_with(http: HttpClient, url: &str) -> Option<Self> {
        let url = url.to_owned();
        let clock = Self { url, http, shared: None };
        clock.now().await.ok().map(|_| clock)
    }

    /// Seconds since the Unix epoch.
    ///
    /// # Errors
    /// The request fails, or the response violates the protocol.
    pub async fn now(&self) -> Result<f64, Unreachable> {
        match &self.shared {
            Some(shared) => shared.request(self, None).await,
            None => self.send(None).await,
        }
    }

    /// Advances the clock and returns the new time.
    ///
    /// # Errors
    /// The request fails, or the response violates the protocol.
    pub async fn advance(&self, seconds: f64) -> Result<f64, Unreachable> {
        match &self.shared {
            Some(shared) => shared.advance(self, seconds).await,
            None => self.send(Some(seconds)).await,
        }
    }

    /// Checks that the clock works, by advancing it one second.
    ///
    /// # Errors
    /// A request fails, or the clock goes backwards or does not move; the text says which.
    pub(crate) async fn self_test(&self) -> Result<(), Unreachable> {
        let before = self.now().await?;
        let advanced_to = self.advance(1.0).await?;
        let after = self.now().await?;
        let fault = if advanced_to < before || after < advanced_to - TOLERANCE_S {
            "goes backwards"
        } else if after < before + 1.0 - TOLERANCE_S {
            "does not move"
        } else {
            return Ok(());
        };
        Err(Unreachable::Clock(format!(
            "the clock at {} {fault}: it was {before}, answered {advanced_to} to advance_s 1, and then was {after}; see \
             `The clock` in docs/server.md",
            self.url
        )))
    }

    async fn send(&self, move_s: Option<f64>) -> Result<f64, Unreachable> {
        let body = move_s.map(|seconds| json!({ "advance_s": seconds }));
        let (status, bytes) = match body {
            Some(body) => self.http.send(&self.url, Some(body.to_string())).await?,
            None => {
                let answer = self.http.request_retried("GET", &self.url, Vec::new(), None).await?;
                (answer.status, answer.body)
            }
        };
        let answer: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        match answer.get("now").and_then(Value::as_f64).filter(|_| status == 200) {
            Some(now) => Ok(now),
            None => Err(Unreachable::Broken(format!("{} answered HTTP {status}: {answer}", self.url))),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::Router;
    use axum::routing::get;

    use super::*;

    /// A server whose clock gives these times, one for each request, and then the last one again.
    async fn clock(times: &'static [f64]) -> MovableClock {
        let request_count = std::sync::Arc::new(AtomicUsize::new(0));
        let answer = move || {
            let index = request_count.fetch_add(1, Ordering::SeqCst).min(times.len() - 1);
            std::future::ready(json!({ "now": times[index] }).to_string())
        };
        let router = Router::new().route(PATH, get(answer.clone()).post(answer));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}{PATH}", listener.local_addr().unwrap());
        // The test's runtime ends the server with the test.
        tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        MovableClock::probe(&url).await.unwrap()
    }

    async fn self_test_error(times: &'static [f64]) -> String {
        match clock(times).await.self_test().await {
            Ok(()) => "none".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[tokio::test]
    async fn a_working_clock_passes() {
        assert_eq!(self_test_error(&[5.0, 5.0, 6.0, 6.25]).await, "none");
    }

    #[tokio::test]
    async fn a_frozen_clock_is_reported() {
        assert!(self_test_error(&[5.0]).await.contains("does not move"));
    }

    #[tokio::test]
    async fn a_clock_that_goes_backwards_is_reported() {
        assert!(self_test_error(&[5.0, 5.0, 4.0, 6.0]).await.contains("goes backwards"));
        assert!(self_test_error(&[5.0, 5.0, 6.0, 5.5]).await.contains("goes backwards"));
    }
}
