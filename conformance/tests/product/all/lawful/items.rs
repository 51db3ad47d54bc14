//! Each tolerance of item programs, with a lawful service that passes and a broken one that still fails.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use lookback_client::Target;
use lookback_differential_items::ServicePair;
use lookback_explore::run::TargetFactory;
use lookback_explore::search::items::explore;
use lookback_explore::settings::{CampaignControl, ItemSettings};
use lookback_in_process::model::Model;
use lookback_reference::{Answer, Buckets, ChoiceKind, Choices, Service, Settings};
use lookback_traffic::program::Programs;
use regex::bytes::Regex;
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

/// Responds to a call. It also gets how many calls with the same body have come directly before.
type Behaviour = fn(Call<'_>, usize) -> Answer;

const NONE: [&str; 0] = [];

static TOKEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#""ClientRequestToken":"[^"]*""#).unwrap());

fn service(choices: Choices, behaviour: Behaviour) -> TargetFactory {
    Arc::new(move || -> Arc<dyn Target> {
        let settings = Settings { choices: choices.clone(), ..Settings::default() };
        let (mut last_body, mut repeats) = (Vec::new(), 0);
        let model = Service::new(settings).with_buckets(Buckets::Absent);
        let backend = ModifiedBackend::new(model, move |call| {
            // Each attempt gets a new token, as when an application calls its SDK again.
            let body = TOKEN.replace(call.body, b"").into_owned();
            repeats = if body == last_body { repeats + 1 } else { 0 };
            last_body = body;
            behaviour(call, repeats)
        });
        Arc::new(Model::with(Box::new(backend)))
    })
}

/// The operations in which a service differs from the model, and `not compared` if a call was not.
async fn accused_with(choices: Choices, behaviour: Behaviour) -> Vec<String> {
    let pair = ServicePair {
        target: service(choices, behaviour),
        reference: service(Choices::exact(), |call, _| call.forward()),
        permitted: Arc::default(),
        matchers: Arc::default(),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    };
    let plan = ItemSettings { seed: 7, steps: 1_500, jobs: 1, keeps_going: true, programs: Programs::default() };
    let campaign = explore(&pair, &plan, &CampaignControl::default()).await;
    let causes = campaign.causes.into_keys();
    let mut accused = BTreeSet::from_iter(causes.map(|(_, cause)| cause.operation.to_string()));
    if campaign.indeterminate > 0 || campaign.timed_out.is_some() {
        accused.insert("not compared".to_owned());
    }
    accused.into_iter().collect()
}

async fn accused(behaviour: Behaviour) -> Vec<String> {
    accused_with(Choices::exact(), behaviour).await
}

fn error(status: u16, name: &str) -> Answer {
    response(status, &json!({ "__type": format!("x#{name}") }))
}

/// Selects about one call in 50. Each attempt at a program has names of its own, and so gets other calls selected.
fn is_struck(call: &Call<'_>, repeats: usize) -> bool {
    let sum: usize = call.body.iter().map(|it| usize::from(*it)).sum();
    repeats == 0 && sum.is_multiple_of(50)
}

fn is_eventual_lookup(call: &Call<'_>) -> bool {
    call.operation == "GetItem" && call.input["ConsistentRead"] != true
}

/// Forwards a call, and edits the body of a success.
fn edited(call: Call<'_>, edit: fn(&mut Value)) -> Answer {
    let answer = call.forward();
    match serde_json::from_slice(&answer.body) {
        Ok(mut body) if answer.status == 200 => {
            edit(&mut body);
            response(200, &body)
        }
        _ => answer,
    }
}

fn remove_item(body: &mut Value) {
    body.as_object_mut().unwrap().remove("Item");
}

#[tokio::test]
async fn a_rare_server_error_passes_even_if_its_write_was_applied() {
    let behaviour: Behaviour = |call, repeats| {
        let is_struck = is_struck(&call, repeats);
        let answer = call.forward();
        if is_struck { error(500, "InternalServerError") } else { answer }
    };
    assert_eq!(accused(behaviour).await, NONE);
}

#[tokio::test]
async fn a_server_error_that_stays_or_spoils_every_attempt_fails() {
    let stays: Behaviour = |call, _| match call.operation {
        "Query" => error(500, "InternalServerError"),
        _ => call.forward(),
    };
    assert_eq!(accused(stays).await, ["Query"]);
    let follows_each_creation: Behaviour = |call, _| {
        let is_creation = call.operation == "CreateTable";
        let answer = call.forward();
        if is_creation && answer.status == 200 { error(500, "InternalServerError") } else { answer }
    };
    assert_eq!(accused(follows_each_creation).await, ["CreateTable"]);
}

#[tokio::test]
async fn rare_server_errors_hide_no_defect() {
    let behaviour: Behaviour = |call, repeats| match call.operation {
        _ if is_struck(&call, repeats) => error(500, "InternalServerError"),
        "TransactGetItems" => edited(call, |body| body["Responses"] = json!([])),
        _ => call.forward(),
    };
    assert_eq!(accused(behaviour).await, ["TransactGetItems"]);
}

#[tokio::test]
async fn a_transaction_may_be_cancelled_by_a_throttle_but_not_for_another_reason() {
    fn cancelling(call: Call<'_>, is_due: bool, code: &str) -> Answer {
        if call.operation != "TransactWriteItems" || !is_due {
            return call.forward();
        }
        let reasons = json!([{ "Code": code }]);
        let body = json!({ "__type": "x#TransactionCanceledException", "CancellationReasons": reasons });
        response(400, &body)
    }
    let once: Behaviour = |call, repeats| cancelling(call, repeats == 0, "ThrottlingError");
    assert_eq!(accused(once).await, NONE);
    let always: Behaviour = |call, _| cancelling(call, true, "ThrottlingError");
    assert_eq!(accused(always).await, ["not compared"]);
    let invalid: Behaviour = |call, repeats| cancelling(call, repeats == 0, "ValidationError");
    assert_eq!(accused(invalid).await, ["TransactWriteItems"]);
}

#[tokio::test]
async fn a_change_of_tags_may_be_refused_for_a_while_but_not_for_ever() {
    fn refusing(call: Call<'_>, is_due: bool) -> Answer {
        match call.operation {
            "TagResource" if is_due => error(400, "LimitExceededException"),
            _ => call.forward(),
        }
    }
    assert_eq!(accused(|call, repeats| refusing(call, repeats < 3)).await, NONE);
    assert_eq!(accused(|call, _| refusing(call, true)).await, ["TagResource"]);
}

#[tokio::test]
async fn a_new_member_of_a_read_accuses_no_write_but_a_lost_item_does() {
    let has_more: Behaviour = |call, _| match call.operation {
        "GetItem" => edited(call, |body| body["SomethingNew"] = json!(1)),
        _ => call.forward(),
    };
    assert_eq!(accused(has_more).await, ["GetItem"]);
    let has_less: Behaviour = |call, _| match call.operation {
        "GetItem" => edited(call, remove_item),
        _ => call.forward(),
    };
    assert!(accused(has_less).await.contains(&"UpdateItem".to_owned()));
}

#[tokio::test]
async fn a_global_index_may_lag() {
    let choices = Choices { applies_to: [ChoiceKind::IndexLag].into_iter().collect(), ..Choices::adversarial(1) };
    assert_eq!(accused_with(choices, |call, _| call.forward()).await, NONE);
}

#[tokio::test]
async fn an_eventually_consistent_read_may_be_stale_but_has_to_converge() {
    let late: Behaviour = |call, repeats| match is_eventual_lookup(&call) && repeats < 3 {
        true => edited(call, remove_item),
        false => call.forward(),
    };
    assert_eq!(accused(late).await, NONE);
    let never: Behaviour = |call, _| match is_eventual_lookup(&call) {
        true => edited(call, remove_item),
        false => call.forward(),
    };
    assert_eq!(accused(never).await, ["GetItem"]);
}

#[tokio::test]
async fn a_state_that_never_existed_fails_although_the_next_read_is_right() {
    let behaviour: Behaviour = |call, repeats| match is_eventual_lookup(&call) && repeats == 0 {
        true => edited(call, |body| body["Item"]["torn"] = json!({ "S": "x" })),
        false => call.forward(),
    };
    assert_eq!(accused(behaviour).await, ["GetItem"]);
}

#[tokio::test]
async fn a_consistent_read_that_is_stale_once_fails() {
    let behaviour: Behaviour = |call, repeats| {
        let is_consistent_scan = call.operation == "Scan" && call.input["ConsistentRead"] == true;
        match is_consistent_scan && repeats == 0 {
            true => edited(call, |body| (body["Items"], body["Count"]) = (json!([]), json!(0))),
            false => call.forward(),
        }
    };
    assert_eq!(accused(behaviour).await, ["Scan"]);
}

#[tokio::test]
async fn a_page_may_end_early_but_needs_its_cursor() {
    fn shortening(mut call: Call<'_>, edit: fn(&mut Value)) -> Answer {
        let has_valid_limit = call.input["Limit"].as_i64().is_none_or(|it| it > 0);
        if call.operation != "Query" || !call.input.is_object() || !has_valid_limit {
            return call.forward();
        }
        if call.input["Limit"].is_null() || call.input["Limit"].is_u64() {
            call.input["Limit"] = 1.into();
        }
        let body = call.input.to_string().into_bytes();
        edited(Call { body: &body, ..call }, edit)
    }
    assert_eq!(accused(|call, _| shortening(call, |_| {})).await, NONE);
    let without_cursor: Behaviour =
        |call, _| shortening(call, |body| drop(body.as_object_mut().unwrap().remove("LastEvaluatedKey")));
    assert_eq!(accused(without_cursor).await, ["Query"]);
}
