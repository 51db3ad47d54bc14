//! Converts a shrunk item program into a test case that asserts the model's response.
//!
//! This is done only for differences in the returned items or in the outcome of a condition, which clauses determine. For
//! other differences the model may be the one that is wrong, so [`case_file`] only records the response.

use std::sync::Arc;

use lookback_cases::case::load;
use lookback_cases::run::{Options, Verdict, run_case};
use lookback_cases::target::Target;
use lookback_cases::target::model::Model;
use lookback_cases::tier::Tier;
use serde_json::{Value, json};

use crate::campaign::Pair;
use crate::case_file;
use crate::difference::{Cause, Kind};
use crate::execute::{READ_BACK_PREFIX, read_backs};
use crate::shrink::Shrunk;
use crate::side::{Outcome, Side};

const CONDITION_FAILED: &str = "ConditionalCheckFailedException";

/// The text of a case that passes on the model and fails on the target. `None` if no clause supports the assertion, or
/// if running the case does not give those two results.
pub async fn asserting_case(pair: &Pair, shrunk: &Shrunk, command: &str) -> Option<String> {
    // `cause` describes the difference. Its kind is `Accepted` or `Refused` if only one service rejected the request, `at` is
    // its path in the response, and `Tier::Data` is the severity of wrong or lost items.
    let cause = &shrunk.difference.cause;
    let differs_in_condition_check = matches!(cause.kind, Kind::Accepted | Kind::Refused)
        && [&cause.expected, &cause.found]
            .iter()
            .any(|it| it.starts_with(CONDITION_FAILED));
    if cause.tier() != Tier::Data && !differs_in_condition_check {
        return None;
    }
    let mut shrunk = shrunk.clone();
    let steps = &mut shrunk.program.steps;
    let reads = if cause.at.starts_with(READ_BACK_PREFIX) {
        read_backs(steps.last()?)
    } else {
        Vec::new()
    };
    let asserted_step_count = reads.len().max(1);
    steps.extend(reads);
    let new_model = || -> Arc<dyn Target> { Arc::new(Model::new(Default::default())) };
    let mut model_side = Side::new(new_model(), "model");
    model_side.prepare(&shrunk.program).await;
    let mut outcomes = Vec::new();
    for step in &shrunk.program.steps {
        outcomes.push(model_side.call(step).await);
    }
    let mut case: Value =
        serde_json::from_str(&case_file::text(&shrunk, "The service", command)).ok()?;
    let members = case.as_object_mut()?;
    // `unspecified` marks a case that asserts nothing.
    members.remove("unspecified");
    members.insert("title".to_owned(), json!(cause.to_string()));
    for (step, outcome) in members
        .get_mut("steps")?
        .as_array_mut()?
        .iter_mut()
        .rev()
        .zip(outcomes.iter().rev())
        .take(asserted_step_count)
    {
        let step = step.as_object_mut()?;
        let expectation = expectation(cause, outcome, step.contains_key("pages"))?;
        // An eventually consistent read may lag.
        let may_lag = step
            .get("call")
            .is_some_and(|it| it == "GetItem" || it == "Query" || it == "Scan")
            && step.get("in")?.get("ConsistentRead") != Some(&json!(true));
        step.remove("observe");
        step.insert(
            if may_lag { "until" } else { "expect" }.to_owned(),
            expectation,
        );
        step.extend(may_lag.then(|| ("within_s".to_owned(), json!(5))));
    }
    let text = serde_json::to_string_pretty(&case).ok()? + "\n";
    let case = load::parse("traces/found", "found.json", &text).ok()?;
    for (target, verdict) in [
        (new_model(), Verdict::Pass),
        ((pair.target)(), Verdict::Fail),
    ] {
        run_case(&*target, &case, 0, &Options::new())
            .await
            .ok()
            .filter(|run| run.verdict == verdict)?;
    }
    Some(text)
}

/// The `expect` object of a case step that asserts the model's `outcome`.
fn expectation(cause: &Cause, outcome: &Outcome, is_paged: bool) -> Option<Value> {
    let body = match outcome {
        _ if outcome.error() == Some(CONDITION_FAILED) => {
            return Some(json!({ "error": CONDITION_FAILED }));
        }
        Outcome::Answer(answer) if answer.is_ok() => answer.json.as_ref()?,
        Outcome::Pages(body) => body,
        _ => return None,
    };
    if cause.kind != Kind::Body {
        return Some(json!({ "status": 200 }));
    }
    if let Some(items) = body.get("Items").and_then(Value::as_array) {
        let items: Value = items.iter().map(|item| json!({ "$item": item })).collect();
        // The order is asserted only for a Query that was read in a single call.
        let items = if cause.operation == "Query" && !is_paged {
            items
        } else {
            json!({ "$unordered": items })
        };
        return Some(json!({ "body": if is_paged { items } else { json!({ "Items": items }) } }));
    }
    let member = if cause.at.starts_with("/Attributes") {
        "Attributes"
    } else {
        "Item"
    };
    Some(match body.get(member) {
        Some(item) => json!({ "body": { member: { "$item": item } } }),
        None => json!({ "absent": [format!("/{member}")] }),
    })
}
