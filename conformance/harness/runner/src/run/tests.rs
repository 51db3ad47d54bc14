//! Tests of the case runner, against a mock target that returns scripted responses.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use lookback_case_format::case::{Case, load};
use lookback_client::{Description, Identities, Need, RawAnswer, Request, Target, Unreachable};
use lookback_judge::stored::{StoredResult, converted};
use serde_json::{Value, json};

use super::{CaseResult, Options, TargetLost, Verdict, judge_case};

mod export;
mod fairness;
mod items;
mod many;
mod polling;
mod propagation;
mod steps;
mod teardown;
mod verdicts;

/// An HTTP status and a JSON body, or a connection error.
type ScriptedAnswer = Result<(u16, Value), Unreachable>;

/// Returns the scripted responses in order, and then repeats the last one.
struct ScriptedTarget {
    description: Description,
    answers: Mutex<VecDeque<ScriptedAnswer>>,
    requests: Mutex<Vec<Request>>,
    /// The sum of all waits, which return at once.
    waited_s: Mutex<f64>,
}

impl ScriptedTarget {
    fn new(answers: impl IntoIterator<Item = ScriptedAnswer>) -> Self {
        let description = Description {
            name: "fake".to_owned(),
            url: None,
            movable_clock: true,
            http: true,
            lacks: [].into(),
            identities: Identities::default(),
        };
        Self {
            description,
            answers: Mutex::new(answers.into_iter().collect()),
            requests: Mutex::default(),
            waited_s: Mutex::default(),
        }
    }

    /// The names of the operations that were called, in order.
    fn operations(&self) -> Vec<String> {
        self.requests.lock().unwrap().iter().map(|request| request.operation.to_string()).collect()
    }
}

impl Target for ScriptedTarget {
    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        self.requests.lock().unwrap().push(request.clone());
        let mut answers = self.answers.lock().unwrap();
        let next = if answers.len() > 1 { answers.pop_front() } else { answers.front().cloned() };
        let answer = next.unwrap().map(|(status, body)| RawAnswer {
            status,
            body: body.to_string().into_bytes(),
            ..RawAnswer::default()
        });
        Box::pin(ready(answer))
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        *self.waited_s.lock().unwrap() += time.as_secs_f64();
        Box::pin(ready(Ok(())))
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(ready(Ok(1_700_000_000.123_4)))
    }
}

/// Parses a case with these steps. `extra_fields` is empty, or further JSON fields that start with a comma.
fn case(extra_fields: &str, steps: &str) -> Case {
    let text = format!(r#"{{"title": "t", "clauses": ["WIRE-001"]{extra_fields}, "steps": {steps}}}"#);
    load::parse("g/n", "g/n.json", &text).unwrap()
}

/// Runs a case with `lb-r-7` as the prefix of its resource names.
async fn try_run(scripted: &ScriptedTarget, case: &Case) -> Result<StoredResult, TargetLost> {
    let options =
        Options { prefix: "lb-r".to_owned(), reconnect_pause: std::time::Duration::from_millis(1), ..Options::new() };
    Ok((&judge_case(scripted, case, 7, &options).await?).into())
}

/// Runs a case that consists of these steps, given as a JSON array.
async fn run_steps(scripted: &ScriptedTarget, steps: &str) -> StoredResult {
    try_run(scripted, &case("", steps)).await.unwrap()
}

/// A DynamoDB error response of this type.
fn error(status: u16, name: &str) -> ScriptedAnswer {
    Ok((status, json!({ "__type": format!("x#{name}"), "message": "m" })))
}

const LIST_TABLES_STEPS: &str = r#"[{"call": "ListTables"}]"#;

fn ok() -> ScriptedAnswer {
    Ok((200, json!({})))
}

/// Runs a single ListTables that gets these responses.
async fn list_tables<const N: usize>(answers: [ScriptedAnswer; N]) -> StoredResult {
    run_steps(&ScriptedTarget::new(answers), LIST_TABLES_STEPS).await
}

async fn run_with(target: &dyn Target, case: &Case, options: &Options) -> StoredResult {
    (&judge_case(target, case, 1, options).await.unwrap()).into()
}

async fn run_all(target: Arc<dyn Target>, cases: &[&Case], options: &Options) -> Vec<StoredResult> {
    let mut runs = Vec::new();
    for (number, case) in cases.iter().enumerate() {
        runs.push(judge_case(&*target, case, number, options).await.unwrap());
    }
    runs.sort_by(|one, other| one.id.cmp(&other.id));
    converted(&runs)
}
