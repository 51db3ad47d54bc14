//! Wrappers around the reference model: one has a defect, and the other notes which defects its calls would show.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use lookback_client::fault::Shutdown;
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_protocol::error::ErrorCode;
use lookback_runner::run::Shared;
use serde_json::{Value, json};

use crate::defect::{Change, Defect};
use crate::members::{is_empty, visit_request, visit_response};
use crate::occasion::Occasion;

const OK: u16 = 200;

/// So many bytes of requests and responses take about as long to run and to judge as one more call.
const BYTES_PER_COST: usize = 1_500;

fn parsed(body: &[u8]) -> Value {
    let text = str::from_utf8(body).unwrap_or_default();
    text.parse().unwrap_or_default()
}

fn error_of(body: &Value) -> Option<&str> {
    body.get("__type")?.as_str()?.rsplit('#').next()
}

/// A service with one defect.
pub struct Defective {
    pub model: Arc<dyn Target>,
    pub defect: Defect,
    pub occasion: Occasion,
    /// The run is interrupted through `shared` after this many calls.
    pub calls_max: usize,
    pub call_count: AtomicUsize,
    pub shared: Arc<Shared>,
}

impl Defective {
    async fn respond(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let (model, change) = (&*self.model, self.defect.change);
        if request.operation.name() != self.defect.operation || change == Change::Forgets {
            return model.call(request).await;
        }
        if change.is_of_request() {
            let Some(edited) = self.without_member(request) else {
                return model.call(request).await;
            };
            return match (self.occasion.strikes(model, request).await, change) {
                (false, _) => model.call(request).await,
                (true, Change::Rejects) => Ok(rejection()),
                (true, _) => model.call(&edited).await,
            };
        }
        let mut answer = model.call(request).await?;
        if let Some(body) = self.edited_body(&answer)
            && self.occasion.is_chance(&parsed(&answer.body))
            && self.occasion.strikes(model, request).await
        {
            answer.body = body;
        }
        Ok(answer)
    }

    /// The request without the member, if it has it.
    fn without_member(&self, request: &Request) -> Option<Request> {
        let mut body = parsed(&request.body);
        let mut has_member = false;
        visit_request(request.operation.name(), &mut body, &mut |found| {
            if found.path != self.defect.path {
                return true;
            }
            has_member = true;
            let Some(constant) = found.constant() else {
                return false;
            };
            *found.value = constant;
            true
        });
        has_member.then(|| Request { body: body.to_string().into(), ..request.clone() })
    }

    /// The changed body of a response, if the defect changes it.
    fn edited_body(&self, answer: &RawAnswer) -> Option<Vec<u8>> {
        let Defect { change, operation, path } = &self.defect;
        let original = parsed(&answer.body);
        let mut body = original.clone();
        if *change == Change::Swaps && error_of(&body) == Some(path) {
            body["__type"] = other_error(path).wire_type().into();
        }
        visit_response(operation, &mut body, &mut |mut found| {
            if found.path == path && *change == Change::Alters {
                found.alter();
            }
            found.path != path || *change != Change::Drops
        });
        (body != original).then(|| body.to_string().into_bytes())
    }
}

/// The two errors that emulators confuse most often with others.
pub fn other_error(name: &str) -> ErrorCode {
    if name == ErrorCode::ValidationException.name() {
        return ErrorCode::ResourceNotFoundException;
    }
    ErrorCode::ValidationException
}

/// Its message does not name the member, so a failure report that does so has found that out.
fn rejection() -> RawAnswer {
    let code = ErrorCode::ValidationException;
    let body = json!({ "__type": code.wire_type(), "message": "One or more parameter values were invalid" });
    RawAnswer { status: code.http_status(), body: body.to_string().into_bytes(), ..RawAnswer::default() }
}

impl Wrapper for Defective {
    fn inner(&self) -> &dyn Target {
        &*self.model
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        if self.call_count.fetch_add(1, Ordering::Relaxed) == self.calls_max {
            self.shared.interrupted.store(true, Ordering::Relaxed);
        }
        Box::pin(async move {
            self.occasion.note_request(&*self.model, request).await;
            let answer = self.respond(request).await?;
            self.occasion.note_response(&*self.model, request, &answer).await;
            Ok(answer)
        })
    }
}

lookback_client::target_from_wrapper!(Defective);

/// How a case or a program meets a defect.
#[derive(Clone, Copy, Debug)]
pub struct Use {
    /// How many calls precede the first that the defect would change.
    pub first_call: usize,
    /// The cost of the run up to that call.
    pub first_cost: usize,
    /// How often a change would be plain, because the request is accepted and the member is not empty.
    pub plain_count: usize,
}

/// What a run on the correct model has used.
#[derive(Default)]
pub struct Usage {
    pub uses: BTreeMap<Defect, Use>,
    pub call_count: usize,
    /// An estimate of the CPU time, in calls of ordinary size. Unlike a measured time, it is the same in each run.
    pub cost: usize,
    /// The accepted calls since the last restart, by operation.
    accepted_counts: BTreeMap<String, usize>,
}

impl Usage {
    fn note(&mut self, change: Change, operation: &str, path: &str, is_plain: bool) {
        let unused = Use { first_call: self.call_count, first_cost: self.cost, plain_count: 0 };
        let known = self.uses.entry(Defect::new(change, operation, path)).or_insert(unused);
        if is_plain && known.plain_count == 0 {
            *known = unused;
        }
        known.plain_count += usize::from(is_plain);
    }

    fn note_call(&mut self, request: &Request, answer: &RawAnswer) {
        let operation = &request.operation;
        let is_accepted = answer.status == OK;
        visit_request(operation.name(), &mut parsed(&request.body), &mut |found| {
            if found.constant().as_ref() != Some(&*found.value) {
                self.note(Change::Ignores, operation.name(), found.path, is_accepted && !is_empty(found.value));
            }
            self.note(Change::Rejects, operation.name(), found.path, is_accepted);
            true
        });
        let mut response = parsed(&answer.body);
        visit_response(operation.name(), &mut response, &mut |found| {
            self.note(Change::Drops, operation.name(), found.path, !is_empty(found.value));
            if found.can_be_altered() {
                self.note(Change::Alters, operation.name(), found.path, true);
            }
            true
        });
        if let Some(error) = error_of(&response) {
            self.note(Change::Swaps, operation.name(), error, true);
        }
        if is_accepted {
            *self.accepted_counts.entry(operation.clone().to_string()).or_default() += 1;
        }
        self.call_count += 1;
        self.cost += 1 + (request.body.len() + answer.body.len()) / BYTES_PER_COST;
    }

    fn note_restart(&mut self) {
        for operation in std::mem::take(&mut self.accepted_counts).keys() {
            self.note(Change::Forgets, operation, "", true);
        }
    }
}

/// A correct service that notes its [`Usage`].
pub struct Observed {
    pub model: Arc<dyn Target>,
    pub usage: Arc<Mutex<Usage>>,
    /// If set, only the calls that it makes in a step count. Those of the clean-up are not drawn.
    pub runner: Option<Arc<Shared>>,
}

impl Wrapper for Observed {
    fn inner(&self) -> &dyn Target {
        &*self.model
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let answer = self.model.call(request).await?;
            if self.runner.as_ref().is_none_or(|it| it.longest_step().is_some()) {
                self.usage.lock().unwrap().note_call(request, &answer);
            }
            Ok(answer)
        })
    }

    fn stop_and_start(&self, shutdown: Shutdown) -> Option<Pending<'_, (), String>> {
        let restart = self.model.stop_and_start(shutdown)?;
        Some(Box::pin(async move {
            self.usage.lock().unwrap().note_restart();
            restart.await
        }))
    }
}

lookback_client::target_from_wrapper!(Observed);
