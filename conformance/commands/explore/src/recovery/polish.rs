//! Makes the case of a shrunk program easier to read: its data is spelled out, and the steps that it does not need are left out.
//!
//! Requests and items are spelled out if they fit in 64 KB and the case still fails in that form. Expiring items, incremental
//! exports and generated import files always stay generated data. Steps are left out only on a movable clock.

use lookback_cases::case::{Case, load, plain_data};
use serde_json::{Value, json};

use super::{Explorer, model_failure};

/// The calls that a case with spelled-out data may do without. It always keeps its waits, because a correct service may need what
/// the model does not.
const OPTIONAL_CALLS: [&str; 6] = [
    "PutItem",
    "UpdateItem",
    "DeleteItem",
    "BatchWriteItem",
    "TransactWriteItems",
    "DescribeTable",
];
/// The most steps that are tried, from the end.
const TRIES_MAX: usize = 40;

fn parse(text: &str) -> Option<Case> {
    load::parse("recovery/saved", "recovery/saved", text).ok()
}

fn is_optional(step: &Value) -> bool {
    let is_call = OPTIONAL_CALLS
        .iter()
        .any(|it| step.get("call") == Some(&json!(it)));
    step.get("items").is_some() || (is_call && step.get("until").or(step.get("bind")).is_none())
}

/// The text of a case without one of its steps, if it may do without that. Each step has a line.
fn without_step(text: &str, position: usize) -> Option<String> {
    let mut members = parse(text)?.source.as_object()?.clone();
    let mut steps = members.remove("steps")?.as_array()?.clone();
    steps.get(position).filter(|it| is_optional(it))?;
    steps.remove(position);
    let head = members
        .iter()
        .map(|(name, value)| format!("  {}: {value},\n", json!(name)));
    let steps = Vec::from_iter(steps.iter().map(Value::to_string)).join(",\n    ");
    Some(format!(
        "{{\n{}  \"steps\": [\n    {steps}\n  ]\n}}\n",
        String::from_iter(head)
    ))
}

impl Explorer {
    /// The simplest text that passes on the model, and for which `reproduce` returns something, with that.
    pub(crate) async fn polish<T, F: Future<Output = Option<T>>>(
        &self,
        mut best: (String, T),
        tries_max: u32,
        reproduce: impl Fn(Case) -> F,
    ) -> (String, T) {
        let reproduce = &reproduce;
        let attempt = |text: Option<String>| async move {
            let text = text.filter(|_| !self.is_interrupted())?;
            let case = parse(&text)?;
            model_failure(&case).await.is_none().then_some(())?;
            Some((text, reproduce(case).await?))
        };
        let plain = parse(&best.0).and_then(|it| plain_data::similar_text(&it));
        best = attempt(plain).await.unwrap_or(best);
        // On a real clock, each try would take all the waits of the case.
        let tries = TRIES_MAX.min(tries_max as usize) * usize::from(self.has_movable_clock);
        let count = parse(&best.0).map_or(0, |it| it.steps.len());
        for position in (0..count).rev().take(tries).take_while(|_| !self.is_late()) {
            best = attempt(without_step(&best.0, position))
                .await
                .unwrap_or(best);
        }
        best
    }
}
