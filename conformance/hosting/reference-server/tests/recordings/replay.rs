//! Sends the steps of one recording to a server of its own, and collects the steps that differ.

use std::collections::BTreeMap;
use std::fmt;

use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Server};
use serde_json::Value;

use crate::bindings::{ACCOUNT, Bindings};
use crate::compare::{self, Difference, Kind};
use crate::connection::{Connection, Sent};
use crate::recording::{Match, Mode, Output, Recording, Step};

/// 2026-10-12 00:00:00.25 UTC, near the time of the recordings, since some of their requests have fixed times.
const START_US: i64 = 1_791_763_200_250_000;

/// The time between a response and the next request, as within one region.
const ROUND_TRIP_S: f64 = 0.01;

/// A step whose response is not the recorded one.
pub struct DifferingStep {
    pub index: usize,
    pub operation: String,
    pub request: String,
    pub differences: Vec<Difference>,
}

impl DifferingStep {
    /// The gravest kind of its differences.
    pub fn kind(&self) -> Kind {
        self.differences.iter().map(|it| it.kind).min().unwrap()
    }
}

impl fmt::Display for DifferingStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (index, operation) = (self.index, &self.operation);
        write!(f, "step {index}: {operation} {:.2000}", self.request)?;
        self.differences.iter().try_for_each(|it| write!(f, "\n{it}"))
    }
}

/// Replays a recording on the default server, with a clock that only the replay moves.
pub async fn on_the_model(recording: &Recording) -> Vec<DifferingStep> {
    let config = Config { clock: ClockKind::Manual, start_us: Some(START_US), ..Config::default() };
    let server = Server::start(config).await.unwrap();
    let mut replay = Replay {
        connection: Connection::open(server.addr()).await,
        bindings: Bindings::new(recording),
        bodies: BTreeMap::new(),
    };
    let mut differing = Vec::new();
    for step in &recording.steps {
        differing.extend(replay.run(step).await);
    }
    differing
}

struct Replay<'r> {
    connection: Connection,
    bindings: Bindings<'r>,
    /// The model's responses so far, by the index of their step.
    bodies: BTreeMap<usize, Value>,
}

impl Replay<'_> {
    async fn run(&mut self, step: &Step) -> Option<DifferingStep> {
        let sent = self.request(step);
        let mut pause_s = ROUND_TRIP_S + step.delay_before_s;
        let mut attempt_count = 0;
        let differences = loop {
            self.connection.sleep(pause_s).await;
            let response = self.connection.send(&sent).await;
            attempt_count += 1;
            self.bindings.mint(step.index, &response.body);
            self.bodies.insert(step.index, response.body.clone());
            if let Some(poll) = step.poll.as_ref().filter(|it| !it.is_ended_by(&response)) {
                if attempt_count >= poll.max_attempts {
                    break vec![Difference::endless_poll(&response)];
                }
                pause_s = poll.delay_s;
                continue;
            }
            let differences = self.compare(step, &response);
            let statuses = step.retry_on_status.as_ref();
            let may_retry = statuses.is_none_or(|it| it.contains(&response.status));
            if differences.is_empty() || !may_retry || attempt_count > step.retry_max {
                break differences;
            }
            pause_s = step.retry_delay_s;
        };
        (!differences.is_empty() && !step.optional).then(|| DifferingStep {
            index: step.index,
            operation: step.operation.clone(),
            request: sent.body,
            differences,
        })
    }

    fn request(&mut self, step: &Step) -> Sent {
        let mut headers = step.input.headers.clone();
        if step.input.auth.as_deref() != Some("unsigned") {
            let scope = format!("{ACCOUNT}/20261012/{}/{}", step.region, step.service);
            let signature =
                format!("AWS4-HMAC-SHA256 Credential={scope}/aws4_request, SignedHeaders=host, Signature=0");
            headers.insert("Authorization".to_owned(), signature);
        }
        let json = step.input.body.as_ref().map_or("", |body| body.get());
        Sent {
            method: step.input.method.clone(),
            path: self.bindings.fill(&step.input.path),
            headers,
            body: match serde_json::from_str::<String>(json) {
                Ok(text) => self.bindings.fill(&text),
                Err(_) => self.bindings.fill_json(json),
            },
        }
    }

    fn compare(&mut self, step: &Step, response: &Output) -> Vec<Difference> {
        let recorded = self.bindings.fill_json(step.output.get());
        let recorded: Output = serde_json::from_str(&recorded).unwrap();
        let rules = self.bindings.fill_json(step.r#match.get());
        let mut rules: Match = serde_json::from_str(&rules).unwrap();
        if step.grade_body {
            rules.mode = Mode::Golden;
        }
        compare::responses(&recorded, response, &rules, &self.bodies)
    }
}
