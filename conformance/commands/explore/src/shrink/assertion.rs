//! Converts an item program into a case (docs/cases.md) that asserts the reference model's response where the service
//! has differed from it. The `save` module uses this to turn a difference into a regression case.
//!
//! An item program has no expectations, so it is first run on the model. Suppose that it is PutItem, GetItem,
//! UpdateItem, Query, and that the Query has differed. The case then has two parts:
//!
//! - the *setup*: CreateTable, a wait for the table, PutItem and UpdateItem. The GetItem cannot have had an effect, and
//!   is dropped.
//! - the *checks*: the Query, made strongly consistent, with a [pattern](super::pattern) for the part of the model's
//!   response that has differed.

use std::sync::Arc;

use lookback_case_format::case::found::{FOUND, Found};
use lookback_case_format::case::{Case, load};
use lookback_case_format::knowledge;
use lookback_client::{Access, Operation};
use lookback_differential_items::difference::{DifferenceKind, ItemCause, body};
use lookback_differential_items::execute::DifferingStep;
use lookback_differential_items::side::{CallOutcome, Side, operation_of};
use lookback_differential_items::steps::{creation, is_write, read_backs};
use lookback_differential_items::{ServicePair, time_of_day_s};
use lookback_findings::finding::{Findings, Tier};
use lookback_findings::json::Json as _;
use lookback_in_process::model::Model;
use lookback_reproduce::{TrackedFailure, case_text, on_model};
use lookback_runner::run::Verdict;
use lookback_traffic::program::{ProgramStep, Reading};
use serde_json::{Value, json};

use super::ShrunkItemProgram;
use super::case_file::{call_step, with_case_prefix};
use super::parallel_scan::ParallelScan;
use super::pattern::{Response, expectation, is_about_item_list};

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

/// The text of a case that passes on the model and fails on the target. `None` if running the case does not give those
/// two results, or if there is a *tolerance*: a known reason why a service may differ from the model in this way.
/// `command` is cited as the case's source.
pub async fn asserting_case(pair: &ServicePair, shrunk: &ShrunkItemProgram, command: &str) -> Option<String> {
    let difference = &shrunk.difference;
    if difference.cause.tolerance(&difference.request).is_some() {
        return None;
    }
    let (case, _failure) = failing_case(pair, shrunk, command, Gaps::Kept).await?;
    Some(case_text(&case.source()))
}

/// A case that passes on the model and fails on the target, with that failure. Unlike [`asserting_case`], this does not
/// ask whether a tolerance excuses the difference.
pub(crate) async fn failing_case(
    pair: &ServicePair,
    shrunk: &ShrunkItemProgram,
    command: &str,
    gaps: Gaps,
) -> Option<(Case, TrackedFailure)> {
    let (case, first_check) = case_of(pair, shrunk, command, gaps).await?;
    let run = pair.run_case(case.program()).await?;
    let failure = failure_of_checks(&run.failure?, first_check)?;
    Some((case, failure))
}

/// A case that passes on the model and asserts what has differed, with the position of the first step that does so.
pub(crate) async fn case_of(
    pair: &ServicePair,
    shrunk: &ShrunkItemProgram,
    command: &str,
    gaps: Gaps,
) -> Option<(Case, usize)> {
    let difference = &shrunk.difference;
    let cause = &difference.cause;
    let CaseSteps { setup, checks } = CaseSteps::of(shrunk, gaps).await?;
    let first_check = setup.len();
    let steps = Value::from([setup, checks].concat());
    let found = Found {
        heading: Some(cause.heading()),
        time_of_day_s: time_of_day_s(&*(pair.target)(), &shrunk.program),
        ..Found::new(cause.to_string(), cause.tier())
    };
    let file = json!({
        "title": cause.heading(),
        "clauses": clause_of(difference).as_slice(),
        "why": format!("Found by `{command}`: expected {}, got {}", difference.expected, difference.found),
        FOUND: found,
        "steps": with_case_prefix(&steps),
    });
    // The requests of an item program are JSON, and may be invalid on purpose. Loading them is their one conversion to
    // a program.
    let case = load::of_file("traces/found", file).ok()?;
    let passes_on_model = on_model(&case).await?.verdict == Verdict::Pass;
    passes_on_model.then_some((case, first_check))
}

/// The most informative failure in the steps from `first_check` on.
fn failure_of_checks(findings: &Findings, first_check: usize) -> Option<TrackedFailure> {
    let mut failures = TrackedFailure::all_of(findings);
    failures.retain(|it| it.finding().step.index >= Some(first_check));
    // A wrong `Count` says less than the wrong item that usually comes with it, so it is taken last.
    let is_of_count = |failure: &TrackedFailure| failure.finding().pointer() == Some("/Count");
    failures.into_iter().min_by_key(is_of_count)
}

/// The clause that a case for this difference cites.
fn clause_of(difference: &DifferingStep) -> Option<&'static str> {
    let rule = difference.cause.rule(&difference.request, difference.clause)?;
    // The rule is the id of either a clause (a stated rule of DynamoDB) or a recorded response of AWS. Only a clause is
    // cited.
    knowledge::clause(rule).map(|_| rule)
}

/// The steps of a case.
struct CaseSteps {
    /// The steps before the difference.
    setup: Vec<Value>,
    /// The steps that assert the model's response.
    checks: Vec<Value>,
}

impl CaseSteps {
    /// Runs the program on the model, to learn what each step has to expect.
    async fn of(shrunk: &ShrunkItemProgram, gaps: Gaps) -> Option<Self> {
        // A wrongly stored item shows only when it is read after the last step. Any other difference shows in that step
        // itself.
        let added_reads = match shrunk.program.steps.last() {
            Some(last) if shrunk.difference.cause.is_of_stored_item() => read_backs(last),
            _ => Vec::new(),
        };
        let check_count = added_reads.len().max(1);

        let model = Side::new(Arc::new(Model::new(Default::default())), "model");
        let calls = run_on(&model, shrunk, &added_reads, gaps).await;
        let first_check = calls.len().checked_sub(check_count)?;
        let mut setup = Vec::new();
        let mut checks = Vec::new();
        for (position, (step, outcome)) in calls.iter().enumerate() {
            if step.gap_s > 0 {
                setup.push(json!({ "wait_s": step.gap_s }));
            }
            if position < first_check {
                setup.extend(setup_steps(step, outcome));
                continue;
            }
            // The response has the model's own table names, which become variables again.
            let with_variables = model.unnamed(&body(outcome).to_string());
            let response = Response { error: outcome.error(), body: serde_json::from_str(&with_variables).ok()? };
            checks.extend(checking_steps(shrunk, step, &response)?);
            if let Some((check, clause)) = checks.last_mut().zip(outcome.clause()) {
                check.set("clause", clause);
            }
        }
        Some(Self { setup, checks })
    }
}

/// Creates the tables of a program, and sends its steps and then `added_reads`. Returns each request with its outcome.
async fn run_on(
    model: &Side,
    shrunk: &ShrunkItemProgram,
    added_reads: &[ProgramStep],
    gaps: Gaps,
) -> Vec<(ProgramStep, CallOutcome)> {
    let program = &shrunk.program;
    let mut calls = Vec::new();
    for step in program.tables.iter().map(creation) {
        let outcome = model.call(&step).await;
        calls.push((step, outcome));
    }
    // `difference.step` counts the CreateTable requests first. If it is one of them, the later tables are not needed.
    calls.truncate(shrunk.difference.step + 1);
    for step in program.steps.iter().chain(added_reads) {
        let mut step = step.clone();
        if gaps == Gaps::Omitted {
            step.gap_s = 0;
        }
        let outcome = model.call(&step).await;
        calls.push((step, outcome));
    }
    calls
}

/// The steps for a call before the difference, with its `outcome` on the model. A call that cannot have caused it gets
/// none.
fn setup_steps(step: &ProgramStep, outcome: &CallOutcome) -> Vec<Value> {
    let mut call = call_step(step);
    let operation = operation_of(step);
    let writes_items = operation.access() == Access::ItemWrite;
    // A write of items counts even if the model rejects it, because the service may have applied it.
    let may_have_effect = writes_items || (is_write(step) && outcome.is_ok());
    // Only a body that the generator has damaged on purpose is sent as raw text, and such a request changes nothing.
    let has_malformed_body = call.has("raw");
    if !may_have_effect || has_malformed_body {
        return Vec::new();
    }
    // An `observe` step only records its response. Without that field, the call has to succeed.
    if outcome.is_ok() {
        call.unset("observe");
    }
    let table = call.at("/in/TableName").clone();
    if operation == Operation::CreateTable
        && let Some(placeholder) = table.as_str()
    {
        // Later requests refer to the ARN of the table `${t}` as `${t.arn}`.
        let variable = format!("{}.arn", placeholder.trim_matches(['$', '{', '}']));
        call.set("bind", json!({ variable: "/TableDescription/TableArn" }));
    }
    let changes_indexes = call.has("/in/GlobalSecondaryIndexUpdates");
    let mut steps = vec![call];
    if matches!(operation, Operation::CreateTable | Operation::UpdateTable) {
        steps.push(json!({ "table": table, "becomes": "ACTIVE", "within_s": ACTIVE_WITHIN_S }));
    }
    if changes_indexes {
        steps.push(wait_for_indexes(&table));
    }
    steps
}

/// A step that polls until the table has no global index that is not ACTIVE.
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
fn checking_steps(shrunk: &ShrunkItemProgram, step: &ProgramStep, response: &Response<'_>) -> Option<Vec<Value>> {
    let cause = &shrunk.difference.cause;
    // Each service divides the items of a parallel Scan among the segments in its own way. So check the items in a Scan
    // without segments (`scan.whole`), and then that the counts of the segments add up.
    if cause.kind == DifferenceKind::Body
        && let Some(scan) = ParallelScan::of(step)
    {
        let mut steps = checking_steps(shrunk, &scan.whole, response)?;
        let is_consistent = !may_need_retry(shrunk, step);
        if !is_consistent {
            steps.push(json!({ "wait_s": LAG_S }));
        }
        steps.extend(scan.counting_steps(is_consistent));
        return Some(steps);
    }
    let mut check = match response.error {
        // There is no further page, and only a single call tells the shrinker why the model rejects it.
        Some(_) => request_step(&ProgramStep { reading: Reading::Outcome, ..step.clone() }, cause),
        None => request_step(step, cause),
    };
    let expectation = expectation(shrunk, &check, response)?;

    // Only the items of a response can lag behind a write.
    let is_about_items = cause.tier() == Tier::Data;
    if is_about_items && may_need_retry(shrunk, step) {
        // Poll a single call until it matches. A `pages` step cannot poll, and gets a wait before it instead.
        if check.has("call") {
            check.set("until", expectation);
            check.set("within_s", LAG_S);
            return Some(vec![check]);
        }
        check.set("expect", expectation);
        return Some(vec![json!({ "wait_s": LAG_S }), check]);
    }

    let has_consistent_read_option =
        matches!(operation_of(step), Operation::GetItem | Operation::Query | Operation::Scan);
    if is_about_items
        && has_consistent_read_option
        && let Some(input) = check.get_mut("in")
    {
        input.set("ConsistentRead", true);
    }
    check.set("expect", expectation);
    Some(vec![check])
}

/// The step that sends the request of a check, still without an expectation.
fn request_step(step: &ProgramStep, cause: &ItemCause) -> Value {
    let mut check = call_step(step);
    check.unset("observe");
    if !check.has("pages") || cause.kind != DifferenceKind::Body {
        return check;
    }
    // A `pages` step follows a read through all its pages, and collects nothing but the items. It is needed only if the
    // items differ, and a `Limit` splits them into pages. Otherwise a single call is used.
    let needs_pages = is_about_item_list(cause) && check.has("/in/Limit");
    if needs_pages {
        return check;
    }
    // The model's response is that of all pages together, which a single call gives only without a limit.
    check.unset("/in/Limit");
    json!({ "call": step.operation, "in": check.at("in") })
}

/// Whether one response to a read may be stale or incomplete, whatever the request asks for.
fn may_need_retry(shrunk: &ShrunkItemProgram, step: &ProgramStep) -> bool {
    // A batch may leave keys unprocessed.
    if operation_of(step) == Operation::BatchGetItem {
        return true;
    }
    let call = call_step(step);
    if !call.has("/in/IndexName") {
        return false;
    }
    // A local index can be read consistently, and a global one cannot.
    let index_name = call.at("/in/IndexName");
    let tables = shrunk.program.tables.iter();
    let mut local_indexes = tables.flat_map(|table| table.list("LocalSecondaryIndexes"));
    !local_indexes.any(|index| index.at("IndexName") == index_name)
}
