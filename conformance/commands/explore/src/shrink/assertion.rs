//! Converts an item program into a case that asserts the model's response where the service has differed from it.
//!
//! The `save` module uses this to turn a difference into a regression case.
//!
//! *Evidence* is a clause (a rule of DynamoDB) or a recorded AWS response that shows the model to be right.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_cases::case::found::{FOUND, Found};
use lookback_cases::case::{Case, load};
use lookback_cases::json::Json as _;
use lookback_cases::program::Program;
use lookback_cases::run::{CaseResult, Options, Verdict, judge_program};
use lookback_cases::target::model::Model;
use lookback_cases::tier::Tier;
use lookback_protocol::wire::Operation;
use lookback_reproduce::{Failure, case_text, on_model};
use lookback_traffic::program::ProgramStep;
use serde_json::{Value, json};

use super::Shrunk;
use super::case_file::{call_step, general_clause, with_case_prefix};
use super::pattern::{Response, expectation, is_about_item_list};
use crate::judge::items::Pair;
use crate::judge::items::difference::{Kind, body};
use crate::judge::items::execute::Difference;
use crate::judge::items::steps::{creation, is_write, read_backs};
use crate::run::side::{Outcome, Side, operation_of};

/// How long an eventually consistent read may lag, in seconds.
const LAG_S: u32 = 5;
/// How long a table or an index may take to become ACTIVE, in seconds.
const ACTIVE_WITHIN_S: u32 = 1800;

/// Whether a case keeps the waits (`gap_s`) between the steps of its item program.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Gaps {
    Kept,
    Omitted,
}

impl Pair {
    /// Runs a case on the target.
    pub(crate) async fn run_case(&self, case: &Program) -> Option<CaseResult> {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let options = Options {
            prefix: format!("{}-c", self.prefix),
            ..Options::new()
        };
        let target = (self.target)();
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let run = Box::pin(judge_program(&*target, case, number, &options)).await;
        run.ok()
    }
}

/// The text of a case that passes on the model and fails on the target. `None` if no clause supports the assertion, or
/// if running the case does not give those two results.
pub async fn asserting_case(pair: &Pair, shrunk: &Shrunk, command: &str) -> Option<String> {
    let difference = &shrunk.difference;
    difference.cause.evidence(&difference.request)?;
    let (case, _) = failing_case(pair, shrunk, command, Gaps::Kept).await?;
    Some(case_text(&case.source))
}

/// A case that passes on the model and fails on the target, with that failure. The difference needs no evidence.
pub(crate) async fn failing_case(
    pair: &Pair,
    shrunk: &Shrunk,
    command: &str,
    gaps: Gaps,
) -> Option<(Case, Failure)> {
    let difference = &shrunk.difference;
    let cause = &difference.cause;
    let Steps { setup, checks } = Steps::of(shrunk, gaps).await?;
    let first_check = setup.len();
    let steps = Value::from([setup, checks].concat());
    let found = Found {
        heading: Some(cause.heading()),
        ..Found::new(cause.to_string(), cause.tier())
    };
    let file = json!({
        "title": cause.heading(),
        "clauses": clause_of(difference).as_slice(),
        "why": format!("Found by `{command}`: expected {}, got {}", difference.expected, difference.found),
        FOUND: found,
        "steps": with_case_prefix(&steps),
    });
    let case = load::of_file("traces/found", file).ok()?;
    if on_model(&case).await?.verdict != Verdict::Pass {
        return None;
    }
    let run = pair.run_case(&case.program()).await?;
    // Prefer any other failure to a wrong `Count`, because a wrong item is more informative.
    let failure = Failure::all_of(&run.failure?)
        .into_iter()
        .filter(|it| it.0.step.index >= Some(first_check))
        .min_by_key(|it| it.0.pointer() == Some("/Count"))?;
    Some((case, failure))
}

/// The clause that a case for this difference cites; `None` without evidence.
fn clause_of(difference: &Difference) -> Option<&'static str> {
    let cited = difference.cause.evidence(&difference.request)?;
    // The id of a clause begins with a letter, and that of a record with a digit.
    let clause = cited.iter().find(|it| it.starts_with(char::is_alphabetic));
    Some(clause.map_or(general_clause(&difference.cause.operation), String::as_str))
}

/// The steps of a case.
struct Steps {
    /// The steps before the difference.
    setup: Vec<Value>,
    /// The steps that assert the model's response.
    checks: Vec<Value>,
}

impl Steps {
    /// Runs the program on the model, to learn what each step has to expect.
    async fn of(shrunk: &Shrunk, gaps: Gaps) -> Option<Self> {
        let program = &shrunk.program;
        let mut model = Side::new(Arc::new(Model::new(Default::default())), "model");
        let creations = program
            .tables
            .iter()
            .map(creation)
            .zip(model.prepare(program).await);
        let mut calls: Vec<(ProgramStep, Outcome)> =
            creations.take(shrunk.difference.step + 1).collect();
        // A wrongly stored item shows in the reads after the last step. Any other difference shows in that step itself.
        let reads = match program.steps.last() {
            Some(last) if shrunk.difference.cause.is_of_stored_item() => read_backs(last),
            _ => Vec::new(),
        };
        for step in program.steps.iter().chain(&reads) {
            let mut step = step.clone();
            if gaps == Gaps::Omitted {
                step.gap_s = 0;
            }
            let outcome = model.call(&step).await;
            calls.push((step, outcome));
        }

        let first_check = calls.len().checked_sub(reads.len().max(1))?;
        let mut setup = Vec::new();
        let mut checks = Vec::new();
        for (position, (step, outcome)) in calls.iter().enumerate() {
            if step.gap_s > 0 {
                setup.push(json!({ "wait_s": step.gap_s }));
            }
            if position < first_check {
                setup.extend(setup_steps(step, outcome));
            } else {
                let with_placeholders = model.unnamed(&body(outcome).to_string());
                let response = Response {
                    error: outcome.error(),
                    body: serde_json::from_str(&with_placeholders).ok()?,
                };
                checks.extend(checking_steps(shrunk, step, &response)?);
            }
        }
        Some(Self { setup, checks })
    }
}

/// The steps for a call before the difference, with its `outcome` on the model. A call that cannot have caused it gets none.
fn setup_steps(step: &ProgramStep, outcome: &Outcome) -> Vec<Value> {
    let mut call = call_step(step);
    // Keep an item write even if the model rejects it, because the service may have applied it.
    let may_have_effect = is_write(step) && (outcome.is_ok() || step.operation.contains("Item"));
    if !may_have_effect || call.has("raw") {
        return Vec::new();
    }
    if outcome.is_ok() {
        call.unset("observe");
    }
    let operation = operation_of(step);
    let table = call.at("/in/TableName").clone();
    if operation == Some(Operation::CreateTable)
        && let Some(placeholder) = table.as_str()
    {
        let variable = format!("{}.arn", placeholder.trim_matches(['$', '{', '}']));
        call.set("bind", json!({ variable: "/TableDescription/TableArn" }));
    }
    let changes_indexes = call.has("/in/GlobalSecondaryIndexUpdates");
    let mut steps = vec![call];
    if matches!(
        operation,
        Some(Operation::CreateTable | Operation::UpdateTable)
    ) {
        steps.push(json!({ "table": table, "becomes": "ACTIVE", "within_s": ACTIVE_WITHIN_S }));
    }
    if changes_indexes {
        steps.push(wait_for_indexes(&table));
    }
    steps
}

fn wait_for_indexes(table: &Value) -> Value {
    let busy_index = json!({ "IndexStatus": { "$not": "ACTIVE" } });
    let busy_table = json!({ "GlobalSecondaryIndexes": { "$contains": [busy_index] } });
    json!({
        "call": "DescribeTable",
        "in": { "TableName": table },
        "until": { "body": { "Table": { "$not": busy_table } } },
        "within_s": ACTIVE_WITHIN_S,
    })
}

/// The steps that send a request, and assert the model's `response`.
fn checking_steps(
    shrunk: &Shrunk,
    step: &ProgramStep,
    response: &Response<'_>,
) -> Option<Vec<Value>> {
    let cause = &shrunk.difference.cause;
    let mut check = call_step(step);
    check.unset("observe");
    if check.has("pages") && cause.kind == Kind::Body {
        // A `pages` step cannot join Scan segments, and collects only the items of each page. So drop the segments, and use one call
        // without a Limit unless the difference is in the items of a paginated read.
        check.unset("/in/TotalSegments");
        if !(is_about_item_list(cause) && check.has("/in/Limit")) {
            check.unset("/in/Limit");
            check = json!({ "call": step.operation, "in": check.at("in") });
        }
    }
    let expectation = expectation(shrunk, &check, response)?;
    if cause.tier() != Tier::Data || make_consistent(shrunk, step, &mut check) {
        check.set("expect", expectation);
        return Some(vec![check]);
    }
    // The read is eventually consistent or may be incomplete. Poll a single call until it matches. A `pages` step gets a wait before
    // it instead.
    if check.has("call") {
        check.set("until", expectation);
        check.set("within_s", LAG_S);
        return Some(vec![check]);
    }
    check.set("expect", expectation);
    Some(vec![json!({ "wait_s": LAG_S }), check])
}

/// Makes the read in `check` strongly consistent. Returns whether one response is then certain to be complete and current.
fn make_consistent(shrunk: &Shrunk, step: &ProgramStep, check: &mut Value) -> bool {
    let index = check.at("/in/IndexName");
    let mut local_indexes = shrunk
        .program
        .tables
        .iter()
        .flat_map(|it| it.list("LocalSecondaryIndexes"));
    let reads_global_index =
        check.has("/in/IndexName") && !local_indexes.any(|it| it.at("IndexName") == index);
    if reads_global_index {
        return false;
    }
    match operation_of(step) {
        Some(Operation::GetItem | Operation::Query | Operation::Scan) => {
            if let Some(input) = check.get_mut("in") {
                input.set("ConsistentRead", true);
            }
            true
        }
        // A batch may leave keys unprocessed.
        Some(Operation::BatchGetItem) => false,
        _ => true,
    }
}
