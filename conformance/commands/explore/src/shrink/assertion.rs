//! Converts an item program into a case that asserts the model's response where the service has differed from it.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_cases::case::found::{FOUND, Found};
use lookback_cases::case::{Case, load};
use lookback_cases::json::Json as _;
use lookback_cases::program::Program;
use lookback_cases::run::{CaseResult, Options, Verdict, judge_program};
use lookback_cases::target::model::Model;
use lookback_cases::tier::Tier;
use lookback_reproduce::{Failure, case_text, on_model};
use lookback_traffic::program::ProgramStep;
use serde_json::{Value, json};

use super::Shrunk;
use super::case_file::{call_step, requirement_id, with_case_prefix};
use crate::judge::items::difference::{Cause, Kind, body};
use crate::judge::items::execute::{READ_BACK_PREFIX, creation, is_write, read_backs};
use crate::judge::items::{Pair, normalise};
use crate::run::side::{Outcome, Side};

/// How long an eventually consistent read may lag, in seconds.
const LAG_S: u32 = 5;

impl Pair {
    /// Runs a case on the target.
    pub(crate) async fn run_case(&self, case: &Program) -> Option<CaseResult> {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let options = Options {
            prefix: format!("{}-c", self.prefix),
            ..Options::new()
        };
        let (target, number) = ((self.target)(), NUMBER.fetch_add(1, Ordering::Relaxed));
        let run = Box::pin(judge_program(&*target, case, number, &options)).await;
        run.ok()
    }
}

/// The text of a case that passes on the model and fails on the target. `None` if no clause supports the assertion, or
/// if running the case does not give those two results.
pub async fn asserting_case(pair: &Pair, shrunk: &Shrunk, command: &str) -> Option<String> {
    let difference = &shrunk.difference;
    difference.cause.evidence(&difference.request)?;
    let (case, _) = failing_case(pair, shrunk, command, true).await?;
    Some(case_text(&case.source))
}

/// Such a case for any difference, with its failure. Unless it `may_wait`, it has no gaps, which would move the clock of other programs.
pub(crate) async fn failing_case(
    pair: &Pair,
    shrunk: &Shrunk,
    command: &str,
    may_wait: bool,
) -> Option<(Case, Failure)> {
    let (difference, cause) = (&shrunk.difference, &shrunk.difference.cause);
    let (mut steps, checks) = steps(shrunk, may_wait).await?;
    let first_check = steps.len();
    steps.extend(checks);
    let clause = cause.evidence(&difference.request).map(|cited| {
        // The id of a record is a number.
        let clause = cited.iter().find(|it| it.starts_with(char::is_alphabetic));
        clause.map_or(requirement_id(&cause.operation), String::as_str)
    });
    let file = json!({
        "title": cause.heading(),
        "clauses": Vec::from_iter(clause),
        "why": format!("Found by `{command}`: expected {}, got {}", difference.expected, difference.found),
        FOUND: Found { heading: Some(cause.heading()), ..Found::new(cause.to_string(), cause.tier()) },
        "steps": with_case_prefix(&steps.into()),
    });
    let case = load::of_file("traces/found", file).ok()?;
    on_model(&case)
        .await
        .filter(|it| it.verdict == Verdict::Pass)?;
    let run = pair.run_case(&case.program()).await?;
    let failure = Failure::all_of(&run.failure?)
        .into_iter()
        .filter(|it| it.0.step.index >= Some(first_check))
        .min_by_key(|it| it.0.pointer() == Some("/Count"))?;
    Some((case, failure))
}

/// The steps before the difference, and those that check it.
async fn steps(shrunk: &Shrunk, may_wait: bool) -> Option<(Vec<Value>, Vec<Value>)> {
    let (program, cause) = (&shrunk.program, &shrunk.difference.cause);
    let mut model = Side::new(Arc::new(Model::new(Default::default())), "model");
    let creations = program
        .tables
        .iter()
        .map(creation)
        .zip(model.prepare(program).await);
    let mut calls = Vec::from_iter(creations.take(shrunk.difference.step + 1));
    let reads = program
        .steps
        .last()
        .filter(|_| cause.at.starts_with(READ_BACK_PREFIX))
        .map(read_backs)
        .unwrap_or_default();
    for step in program.steps.iter().chain(&reads) {
        let step = ProgramStep {
            gap_s: if may_wait { step.gap_s } else { 0 },
            ..step.clone()
        };
        let outcome = model.call(&step).await;
        calls.push((step, outcome));
    }
    let first_check = calls.len().checked_sub(reads.len().max(1))?;
    let (mut setup, mut checks) = (Vec::new(), Vec::new());
    for (position, (step, outcome)) in calls.iter().enumerate() {
        setup.extend((step.gap_s > 0).then(|| json!({ "wait_s": step.gap_s })));
        if position < first_check {
            setup.extend(unchecked(step, outcome));
        } else {
            let response = serde_json::from_str(&model.unnamed(&body(outcome).to_string())).ok()?;
            checks.extend(checked(shrunk, step, outcome.error(), &response)?);
        }
    }
    Some((setup, checks))
}

/// A step before the difference. Of the calls that have no effect on the model, only writes of items are suspects.
fn unchecked(step: &ProgramStep, outcome: &Outcome) -> Vec<Value> {
    let mut call = call_step(step);
    if !is_write(&step.operation)
        || call.has("raw")
        || !(outcome.is_ok() || step.operation.contains("Item"))
    {
        return Vec::new();
    } else if outcome.is_ok() {
        call.unset("observe");
    }
    let table = call.at("/in/TableName").clone();
    if let ("CreateTable", Some(name)) = (&*step.operation, table.as_str()) {
        let variable = format!("{}.arn", name.trim_matches(['$', '{', '}']));
        call.set("bind", json!({ variable: "/TableDescription/TableArn" }));
    }
    let is_busy = json!({ "GlobalSecondaryIndexes": { "$contains": [{ "IndexStatus": { "$not": "ACTIVE" } }] } });
    let indexes = json!({ "call": "DescribeTable", "in": { "TableName": table }, "until": { "body": { "Table": { "$not": is_busy } } }, "within_s": 1800 });
    let polls = [
        matches!(&*step.operation, "CreateTable" | "UpdateTable")
            .then(|| json!({ "table": table, "becomes": "ACTIVE", "within_s": 1800 })),
        call.has("/in/GlobalSecondaryIndexUpdates")
            .then_some(indexes),
    ];
    [call]
        .into_iter()
        .chain(polls.into_iter().flatten())
        .collect()
}

/// The steps that assert the model's `error` or `response`.
fn checked(
    shrunk: &Shrunk,
    step: &ProgramStep,
    error: Option<&str>,
    response: &Value,
) -> Option<Vec<Value>> {
    let (cause, mut check) = (&shrunk.difference.cause, call_step(step));
    check.unset("observe");
    let path = Vec::from_iter(cause.at.split('/').skip(1));
    let is_of_list = matches!(path.first(), Some(&("Items" | "(order of the index)")));
    if check.has("pages") && cause.kind == Kind::Body {
        // A case cannot join segments, and only the items of pages.
        check.unset("/in/TotalSegments");
        if !(is_of_list && check.has("/in/Limit")) {
            check.unset("/in/Limit");
            check = json!({ "call": step.operation, "in": check.at("in") });
        }
    }
    let mut expectation = json!({});
    error
        .into_iter()
        .for_each(|it| expectation.set("error", it));
    match cause.kind {
        Kind::Message => {
            let message = response
                .get("message")
                .or(response.get("Message"))?
                .as_str()?;
            expectation.set("message", regex::escape(message.split("${").next()?));
        }
        // The items say more than their count, if they are wrong too.
        Kind::Body if path == ["Count"] && response.has("Items") => {
            let items = items_pattern(shrunk, &check, response);
            expectation.set(
                "body",
                json!({ "Items": items, "Count": response.at("Count") }),
            );
        }
        Kind::Body if is_of_list => match items_pattern(shrunk, &check, response) {
            items if check.has("pages") => expectation.set("body", items),
            items => expectation.set("body", json!({ "Items": items })),
        },
        Kind::Body if let Some(field) = path.first().filter(|it| !response.has(it)) => {
            expectation.set("absent", json!([format!("/{field}")]))
        }
        Kind::Body => expectation.set("body", pattern(response, &path, cause)),
        _ => {}
    }
    let may_lag = cause.tier() == Tier::Data && !make_consistent(shrunk, &mut check);
    if may_lag && check.has("call") {
        check.set("until", expectation);
        check.set("within_s", LAG_S);
        return Some(vec![check]);
    }
    check.set("expect", expectation);
    let wait = may_lag.then(|| json!({ "wait_s": LAG_S }));
    Some(wait.into_iter().chain([check]).collect())
}

/// Makes a read strongly consistent. Returns whether one response is then certain to be complete and current.
fn make_consistent(shrunk: &Shrunk, check: &mut Value) -> bool {
    let is_read = ["GetItem", "Query", "Scan"]
        .iter()
        .any(|it| check.at("call") == it || check.at("pages") == it);
    let mut local = shrunk
        .program
        .tables
        .iter()
        .flat_map(|it| it.list("LocalSecondaryIndexes"));
    let is_global = check.has("/in/IndexName")
        && !local.any(|it| it.at("IndexName") == check.at("/in/IndexName"));
    if let Some(input) = check.get_mut("in").filter(|_| is_read && !is_global) {
        input.set("ConsistentRead", true);
    }
    !is_global && check.at("call") != "BatchGetItem"
}

fn whole_items(items: &Value) -> Value {
    Value::from_iter(items.list("").iter().map(|it| json!({ "$item": it })))
}

/// Only a Query has an order, and in an index only that of its sort keys.
fn items_pattern(shrunk: &Shrunk, check: &Value, response: &Value) -> Value {
    let (cause, items) = (&shrunk.difference.cause, response.at("Items"));
    let index = check.text("/in/IndexName");
    let sort_key =
        index.and_then(|it| normalise::index_sort_key(&shrunk.program, check.at("in"), it));
    match sort_key.filter(|_| cause.at.starts_with("/(order")) {
        Some(name) => items
            .list("")
            .iter()
            .map(|it| json!({ &name: it.get(&name) }))
            .collect(),
        None if cause.operation == "Query" && !check.has("/in/IndexName") => whole_items(items),
        None => json!({ "$unordered": whole_items(items) }),
    }
}

/// The pattern for the part of a response at the path of a cause, in which `*` is any element.
fn pattern(value: &Value, path: &[&str], cause: &Cause) -> Value {
    match (value, path) {
        (Value::Null, _) => json!({ "$not": { "$any": true } }),
        (_, [field @ ("Item" | "Attributes" | "LastEvaluatedKey"), ..]) if value.has(field) => {
            json!({ *field: { "$item": value.at(field) } })
        }
        (_, ["Responses", ..]) => {
            let responses: Value = match value.at("Responses") {
                Value::Array(list) => list
                    .iter()
                    .map(|it| pattern(it, &["Item"], cause))
                    .collect(),
                tables => tables
                    .fields("")
                    .map(|(table, it)| (table, json!({ "$unordered": whole_items(it) })))
                    .collect(),
            };
            json!({ "Responses": responses })
        }
        (Value::Array(list), ["*", rest @ ..]) => {
            json!({ "$unordered": Value::from_iter(list.iter().map(|it| pattern(it, rest, cause))) })
        }
        (Value::Object(fields), ["*", rest @ ..]) => fields
            .iter()
            .map(|(name, it)| (name, pattern(it, rest, cause)))
            .collect(),
        (Value::Object(_), [field, rest @ ..]) if *field != ".." => {
            json!({ *field: pattern(value.at(field), rest, cause) })
        }
        (_, []) if cause.found == "nothing" => json!({ "$any": true }),
        _ => value.clone(),
    }
}
