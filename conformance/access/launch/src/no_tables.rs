//! Detects a service that answers every CreateTable with a server error, so that the run can stop with one message.
//! Otherwise every test case would fail, slowly and for the same reason.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_client::ledger::Ledger;
use lookback_client::{Answer, RawAnswer, Request, Target, Unreachable};
use serde_json::json;
use tokio::sync::{Mutex, watch};

/// Enough tries to accept a service that fails most requests, or that needs a few seconds after its start.
const TRIES: usize = 40;
const PAUSE: Duration = Duration::from_millis(75);

/// HTTP 503 is a throttle.
fn is_server_error(raw: &RawAnswer) -> bool {
    raw.status >= 500 && raw.status != 503
}

/// The plainest table of each billing mode.
fn requests(prefix: &str) -> [Request; 2] {
    let throughput = json!({ "ReadCapacityUnits": 1, "WriteCapacityUnits": 1 });
    let modes = [("BillingMode", json!("PAY_PER_REQUEST")), ("ProvisionedThroughput", throughput)];
    modes.map(|(member, value)| {
        let input = json!({
            "TableName": format!("{prefix}-plain-{}", member.to_ascii_lowercase()),
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            member: value,
        });
        Request::of("CreateTable", &input)
    })
}

/// Tries to create a table, and records it in `ledger` for the clean-up. Describes the problem if no try succeeds
/// because of server errors.
pub(crate) async fn probe(target: &dyn Target, prefix: &str, ledger: &mut Ledger) -> Option<String> {
    let mut error = None;
    for request in requests(prefix).iter().cycle().take(TRIES) {
        let answer = target.call(request).await.ok().map(Answer::new);
        ledger.note(request, answer.as_ref());
        match answer? {
            answer if is_server_error(&answer.raw) => {
                // A crash has no error type, but its page may have the cause.
                error = Some(answer.error().map_or_else(|| answer.shown(), |_| answer.outline()));
            }
            // An earlier try has created the table in spite of its error.
            answer if answer.error() == Some("ResourceInUseException") => {}
            _ => return None,
        }
        tokio::time::sleep(PAUSE).await;
    }
    Some(format!("fails at every CreateTable ({}), so nothing can be checked; fix that first", error?))
}

/// Probes a target if the first CreateTable of a run has a server error. A service that works gets no further request.
pub struct TableWatch {
    target: Arc<dyn Target>,
    prefix: String,
    /// Whether a CreateTable has ended with anything but an HTTP 4xx. Until then, tables are created one at a time,
    /// because each failed request may have created a table that the clean-up has to look for.
    is_settled: Mutex<bool>,
    problem: watch::Sender<Option<String>>,
}

impl TableWatch {
    /// The name of the probe's table begins with `prefix`. The run's own clean-up deletes that table.
    pub fn new(target: Arc<dyn Target>, prefix: &str) -> Self {
        Self { target, prefix: format!("{prefix}-0"), is_settled: false.into(), problem: watch::Sender::new(None) }
    }

    /// Waits until a probe has failed, and describes the problem.
    pub async fn problem(&self) -> String {
        drop(self.problem.subscribe().wait_for(Option::is_some).await);
        let problem = self.problem.borrow().clone().unwrap_or_default();
        format!("{} {problem}", self.target.describe().name)
    }
}

impl lookback_client::wrapper::Wrapper for TableWatch {
    fn inner(&self) -> &dyn Target {
        self.target.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            if request.operation != "CreateTable".into() {
                return self.target.call(request).await;
            }
            let mut is_settled = self.is_settled.lock().await;
            if let Some(problem) = self.problem.borrow().clone() {
                return Err(Unreachable::Refused(problem));
            }
            if *is_settled {
                drop(is_settled);
                return self.target.call(request).await;
            }
            let result = self.target.call(request).await;
            // A rejection may be what a case has asked for.
            *is_settled = !result.as_ref().is_ok_and(|it| (400..500).contains(&it.status));
            if result.as_ref().is_ok_and(is_server_error) {
                let mut ledger = Ledger::new(&self.prefix);
                let problem = probe(self.target.as_ref(), &self.prefix, &mut ledger).await;
                self.problem.send_replace(problem);
            }
            result
        })
    }
}

lookback_client::target_from_wrapper!(TableWatch);
