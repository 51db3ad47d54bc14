//! Runs a program on a fresh reference model. `oracle` uses this to compute what a shrunk case has to expect, and to
//! verify that a correct service passes it.
//!
//! An *era* is a number that shifts the model's clock and the names of resources. Expectations are computed in the
//! first era, and verified in later ones. That exposes an expectation which only holds for one particular time or name.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use lookback_case_format::case::Expectation;
use lookback_case_format::program::{Action, Program};
use lookback_client::Operation::{DescribeImport, TransactWriteItems};
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{Identities, RawAnswer, Request, Target};
use lookback_in_process::model::Model;
use lookback_in_process::reference;
use lookback_reference::{Choices, Settings};
use lookback_runner::run::{CaseResult, Options, Policy, judge_program};
use lookback_sequence::json::Json;
use lookback_sequence::step::{Access, IMPORT_STATUS};
use serde_json::Value;

use super::OracleError;
use crate::edit;

/// The era in which expectations are computed.
pub const FIRST_ERA: u64 = 0;
/// By how much the clock of each era starts later than that of the one before. It is no round number, so the time of
/// day differs too.
const ERA_S: u64 = 1_000_003;

/// The prefix of resource names. It is the same for all runs in this process, so that error messages which name a table
/// can be compared.
static PREFIX: OnceLock<String> = OnceLock::new();

/// What a program has done on the model.
pub struct ModelRun {
    pub result: CaseResult,
    /// Whether an import has ended as FAILED.
    pub has_failed_job: bool,
}

/// A wrapper around the model that translates generated PartiQL statements, and records whether an import has failed.
struct Adapter {
    model: Arc<dyn Target>,
    has_failed_job: AtomicBool,
}

/// `None` for a body that is no JSON, which a case may send.
fn parsed(body: &[u8]) -> Option<Value> {
    serde_json::from_slice(body).ok()
}

/// The TransactWriteItems that has the same effect as a request with PartiQL. The model has no PartiQL, but the
/// statements that Lookback generates can be translated. `None` for any other request.
fn as_transaction(request: &Request) -> Option<Request> {
    if request.operation.access() != Access::Statement {
        return None;
    }
    let input = edit::as_transaction(&parsed(&request.body)?)?;
    Some(Request::of(TransactWriteItems, &input))
}

fn shows_failed_import(request: &Request, answer: &RawAnswer) -> bool {
    request.operation == DescribeImport && parsed(&answer.body).is_some_and(|body| body.is(IMPORT_STATUS, "FAILED"))
}

impl Wrapper for Adapter {
    fn inner(&self) -> &dyn Target {
        &*self.model
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let transaction = as_transaction(request);
            let sent = transaction.as_ref().unwrap_or(request);
            let answer = self.model.call(sent).await?;
            if shows_failed_import(request, &answer) {
                self.has_failed_job.store(true, Ordering::Relaxed);
            }
            Ok(answer)
        })
    }
}

lookback_client::target_from_wrapper!(Adapter);

/// Runs a program on a model whose `choices` decide what DynamoDB leaves open. Each `era` has its own resource names
/// and start time.
pub async fn run(program: Program, choices: Choices, era: u64) -> Result<ModelRun, OracleError> {
    // The model never yields, so in the caller's task it would hold up signals and the progress display.
    let task = tokio::spawn(run_in_this_task(program, choices, era));
    task.await.map_err(OracleError::by)?
}

async fn run_in_this_task(program: Program, choices: Choices, era: u64) -> Result<ModelRun, OracleError> {
    let settings = Settings { choices, ..Settings::default() };
    let (model, server): (Arc<dyn Target>, _) = if program.steps.iter().any(needs_http) {
        let started = reference::start(settings, Identities::default()).await.map_err(OracleError::by)?;
        (Arc::new(started.endpoint), Some(started.running))
    } else {
        (Arc::new(Model::new(settings)), None)
    };
    // The model's time is virtual, so this only moves its clock.
    let start_of_era = Duration::from_secs(era * ERA_S);
    model.wait(start_of_era).await.map_err(OracleError::by)?;
    let adapter = Adapter { model, has_failed_job: AtomicBool::new(false) };
    let options = Options {
        prefix: PREFIX.get_or_init(|| Options::new().prefix).clone(),
        // The caller reads the model's responses from the variables in which the program has stored them.
        policy: Policy { keeps_variables: true, ..Policy::default() },
        ..Options::new()
    };
    // The runner puts the number of a case into the names of its resources.
    let case_number = era as usize;
    let result = Box::pin(judge_program(&adapter, &program, case_number, &options)).await;
    if let Some(server) = server {
        server.shutdown().await;
    }
    Ok(ModelRun {
        result: result.map_err(OracleError::by)?,
        has_failed_job: adapter.has_failed_job.load(Ordering::Relaxed),
    })
}

/// Whether a step sends a raw request or asserts on HTTP details, so that the model must run behind a real server.
fn needs_http(step: &Action) -> bool {
    let is_raw = step.call().is_some_and(|call| call.raw.is_some());
    is_raw || step.expectation().is_some_and(Expectation::looks_at_http)
}
