//! Tests of the case runner, against a mock target that returns scripted answers.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use serde_json::{Value, json};

use super::{CaseRun, Options, TargetLost, Verdict, run_case};
use crate::case::{Case, Need, load};
use crate::target::{Description, Identities, RawAnswer, Request, Target, Unreachable};

#[cfg(feature = "embedded")]
mod export;
mod fairness;
mod items;
mod many;
mod propagation;

/// An HTTP status and a JSON body, or a connection error.
type ScriptedAnswer = Result<(u16, Value), Unreachable>;

/// Returns the scripted answers in order, and then repeats the last one.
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
        self.requests
            .lock()
            .unwrap()
            .iter()
            .map(|request| request.operation.clone())
            .collect()
    }
}

impl Target for ScriptedTarget {
    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        self.requests.lock().unwrap().push(request.clone());
        let mut answers = self.answers.lock().unwrap();
        let next = if answers.len() > 1 {
            answers.pop_front()
        } else {
            answers.front().cloned()
        };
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

/// Parses a case with these steps. `extra_members` is empty, or further JSON members that start with a comma.
fn case(extra_members: &str, steps: &str) -> Case {
    let text =
        format!(r#"{{"title": "t", "clauses": ["WIRE-001"]{extra_members}, "steps": {steps}}}"#);
    load::parse("g/n", "g/n.json", &text).unwrap()
}

/// Runs a case with `lb-r-7` as the prefix of its resource names.
async fn try_run(scripted: &ScriptedTarget, case: &Case) -> Result<CaseRun, TargetLost> {
    let options = Options {
        prefix: "lb-r".to_owned(),
        reconnect_pause: std::time::Duration::from_millis(1),
        ..Options::new()
    };
    run_case(scripted, case, 7, &options).await
}

/// Runs a case that consists of these steps, given as a JSON array.
async fn run_steps(scripted: &ScriptedTarget, steps: &str) -> CaseRun {
    try_run(scripted, &case("", steps)).await.unwrap()
}

/// A DynamoDB error response of this type.
fn error(status: u16, name: &str) -> ScriptedAnswer {
    Ok((
        status,
        json!({ "__type": format!("x#{name}"), "message": "m" }),
    ))
}

const LIST_TABLES_STEPS: &str = r#"[{"call": "ListTables"}]"#;

#[tokio::test]
async fn success_is_a_pass() {
    assert_eq!(
        run_steps(
            &ScriptedTarget::new([Ok((200, json!({})))]),
            LIST_TABLES_STEPS
        )
        .await
        .verdict,
        Verdict::Pass
    );
}

#[tokio::test]
async fn a_rejection_fails_and_shows_the_answer() {
    let run = run_steps(
        &ScriptedTarget::new([error(400, "ValidationException")]),
        LIST_TABLES_STEPS,
    )
    .await;
    assert_eq!(run.verdict, Verdict::Fail);
    let failure = run.failure.unwrap();
    assert_eq!(failure.step, "steps/0 ListTables");
    assert!(failure.answer.unwrap().contains("ValidationException"));
}

#[tokio::test]
async fn an_unknown_operation_is_unsupported() {
    for answer in [
        error(400, "UnknownOperationException"),
        error(501, "X"),
        error(500, "NotImplementedError"),
    ] {
        assert_eq!(
            run_steps(&ScriptedTarget::new([answer]), LIST_TABLES_STEPS)
                .await
                .verdict,
            Verdict::Unsupported
        );
    }
}

#[tokio::test]
async fn an_unknown_operation_passes_where_it_is_expected() {
    let steps = r#"[{"call": "ListTables", "expect": {"error": "UnknownOperationException"}}]"#;
    let scripted = ScriptedTarget::new([error(400, "UnknownOperationException")]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
}

#[tokio::test]
async fn unknown_operation_error_fails_if_the_case_overrides_the_target_header() {
    let steps = r#"[{"call": "ListTables", "raw": {"target": "Nonsense"}, "expect": {"error": "OtherException"}}]"#;
    let scripted = ScriptedTarget::new([error(400, "UnknownOperationException")]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
}

#[tokio::test]
async fn a_persistent_http_500_fails_the_case() {
    assert_eq!(
        run_steps(
            &ScriptedTarget::new([error(500, "InternalServerError")]),
            LIST_TABLES_STEPS
        )
        .await
        .verdict,
        Verdict::Fail
    );
}

#[tokio::test]
async fn a_throttled_request_is_retried_and_never_fails_the_case() {
    let scripted = ScriptedTarget::new([error(400, "ThrottlingException"), Ok((200, json!({})))]);
    assert_eq!(
        run_steps(&scripted, LIST_TABLES_STEPS).await.verdict,
        Verdict::Pass
    );
    let scripted = ScriptedTarget::new([error(400, "ThrottlingException")]);
    assert_eq!(
        run_steps(&scripted, LIST_TABLES_STEPS).await.verdict,
        Verdict::Indeterminate
    );
}

#[tokio::test]
async fn a_time_out_is_indeterminate() {
    let run = run_steps(
        &ScriptedTarget::new([Err(Unreachable::Timeout(30))]),
        LIST_TABLES_STEPS,
    )
    .await;
    assert_eq!(run.verdict, Verdict::Indeterminate);
    assert_eq!(
        run.reason.as_deref(),
        Some("steps/0 ListTables: no answer within 30 s")
    );
}

#[tokio::test]
async fn an_unreachable_target_is_given_up_after_six_tries() {
    let scripted = ScriptedTarget::new([Err(Unreachable::Refused("refused".to_owned()))]);
    assert!(
        try_run(&scripted, &case("", LIST_TABLES_STEPS))
            .await
            .is_err()
    );
    assert_eq!(scripted.operations().len(), 6);
}

#[tokio::test]
async fn a_call_is_polled_until_its_expectation_holds() {
    let steps = r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 100, "bind": {"n": "/n"}}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "n": 1 }))),
        Ok((200, json!({ "n": 2 }))),
        Ok((200, json!({ "n": 3 }))),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    assert_eq!(scripted.operations().len(), 3);
    // The pause between polls starts at 0.25 s and grows by half.
    assert_eq!(*scripted.waited_s.lock().unwrap(), 0.25 + 0.375);
}

#[tokio::test]
async fn a_poll_fails_if_an_intermediate_answer_violates_its_invariant() {
    let steps =
        r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "always": {"body": {"n": 1}}}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "n": 1 }))),
        Ok((200, json!({ "n": 2 }))),
        Ok((200, json!({ "n": 3 }))),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
}

#[tokio::test]
async fn a_poll_ends_when_its_time_is_up() {
    let steps =
        r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 10, "every_s": 1}]"#;
    let scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
    assert_eq!(scripted.operations().len(), 11);
}

#[tokio::test]
async fn a_poll_shortened_by_the_run_limit_is_indeterminate() {
    let mut scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    scripted.description.movable_clock = false;
    let case = case(
        "",
        r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 10}]"#,
    );
    let options = Options {
        wait_s_max: 0.0,
        ..Options::new()
    };
    let run = run_case(&scripted, &case, 0, &options).await.unwrap();
    assert_eq!(run.verdict, Verdict::Indeterminate);
    assert!(
        run.reason
            .unwrap()
            .contains("the case allows 10 s and the run 0 s")
    );
}

#[tokio::test]
async fn a_precondition_poll_that_times_out_is_unsupported_even_under_a_shorter_run_limit() {
    let mut scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    scripted.description.movable_clock = false;
    // `else_unspecified` makes the step a precondition: if it does not hold, the case has not reached the state that it tests.
    let steps = r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 10, "else_unspecified": "no n"}]"#;
    let options = Options {
        wait_s_max: 0.0,
        ..Options::new()
    };
    let run = run_case(&scripted, &case("", steps), 0, &options)
        .await
        .unwrap();
    assert!(run.is_not_shown(), "{:?}", run.reason);
    assert_eq!(run.verdict, Verdict::Unsupported);
}

#[tokio::test]
async fn a_long_wait_needs_a_movable_clock() {
    let steps = r#"[{"wait_s": 61}, {"each": {"n": [1, 2]}, "do": [{"wait_s": 20}]}]"#;
    let mut scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    assert_eq!(*scripted.waited_s.lock().unwrap(), 101.0);
    scripted.description.movable_clock = false;
    let run = run_steps(&scripted, steps).await;
    assert_eq!(
        (run.verdict, run.reason.as_deref()),
        (Verdict::Unsupported, Some("needs a movable clock"))
    );
}

#[tokio::test]
async fn a_case_with_an_unmet_prerequisite_is_unsupported() {
    let mut scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    scripted.description.lacks = [Need::TwoAccounts].into();
    let run = try_run(
        &scripted,
        &case(r#", "needs": ["two-accounts"]"#, LIST_TABLES_STEPS),
    )
    .await
    .unwrap();
    assert_eq!(run.reason.as_deref(), Some("needs two accounts"));
    assert!(scripted.operations().is_empty());
}

#[tokio::test]
async fn a_case_whose_right_answer_is_unknown_records_the_answer_and_never_fails() {
    let scripted = ScriptedTarget::new([error(400, "ValidationException")]);
    let run = try_run(
        &scripted,
        &case(r#", "unspecified": "sources disagree""#, LIST_TABLES_STEPS),
    )
    .await
    .unwrap();
    assert_eq!(run.verdict, Verdict::Unspecified);
    assert!(run.reason.unwrap().contains("ValidationException"));
}

#[tokio::test]
async fn an_observe_only_step_records_its_answer_and_binds_missing_values_to_null() {
    let steps = r#"[{"call": "ListTables", "observe": true, "bind": {"x": "/x"}},
                    {"call": "ListTables", "in": {"ExclusiveStartTableName": "${x}"}, "observe": true}]"#;
    let scripted = ScriptedTarget::new([error(400, "ValidationException")]);
    let run = run_steps(&scripted, steps).await;
    assert_eq!((run.verdict, run.observed.len()), (Verdict::Pass, 2));
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[1].body).unwrap();
    assert_eq!(body, json!({ "ExclusiveStartTableName": null }));
}

#[tokio::test]
async fn an_answer_without_the_value_to_bind_fails_the_case() {
    let steps = r#"[{"call": "ListTables", "bind": {"x": "/a/x"}}]"#;
    let run = run_steps(&ScriptedTarget::new([Ok((200, json!({})))]), steps).await;
    assert_eq!(
        run.failure.unwrap().differences[0].to_string(),
        "at /a/x: expected a value to bind as x, got nothing"
    );
}

#[tokio::test]
async fn a_raw_request_overrides_body_headers_method_and_path() {
    let steps = r#"[{"call": "ListTables", "as": "other_account",
        "raw": {"body": "no json ${case}", "headers": {"Content-Type": null, "x-amz-target": "T"}, "method": "GET", "path": "/p"}}]"#;
    let scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    run_steps(&scripted, steps).await;
    let request = scripted.requests.lock().unwrap()[0].clone();
    assert_eq!(request.body, b"no json lb-r-7");
    assert_eq!(
        (request.method.as_deref(), request.path.as_deref()),
        (Some("GET"), Some("/p"))
    );
    assert_eq!(
        (request.target.as_deref(), request.headers),
        (Some("T"), vec![("Content-Type".to_owned(), None)])
    );
    assert_eq!(request.caller, crate::target::Caller::OtherAccount);
}

#[tokio::test]
async fn created_resources_are_deleted_and_leftovers_are_reported() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-t"}},
                    {"call": "CreateBackup", "in": {"TableName": "${case}-t"}},
                    {"call": "CreateTable", "in": {"TableName": "no"}, "expect": {"error": "ValidationException"}}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({}))),
        Ok((200, json!({ "BackupDetails": { "BackupArn": "arn:b" } }))),
        error(400, "ValidationException"),
        Ok((200, json!({}))),
        error(400, "AccessDeniedException"),
    ]);
    let run = run_steps(&scripted, steps).await;
    assert_eq!(run.verdict, Verdict::Pass);
    assert_eq!(scripted.operations()[3..], ["DeleteBackup", "DeleteTable"]);
    assert_eq!(
        run.leftovers,
        ["table lb-r-7-t: HTTP 400 AccessDeniedException: m"]
    );
}

#[tokio::test]
async fn clean_up_continues_after_a_reconnection() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-t"}}]"#;
    let broken = || Err(Unreachable::Broken("closed".to_owned()));
    let refused = || Err(Unreachable::Refused("refused".to_owned()));
    let deleted = error(400, "ResourceNotFoundException");
    let scripted = ScriptedTarget::new([Ok((200, json!({}))), broken(), refused(), deleted]);
    assert_eq!(run_steps(&scripted, steps).await.leftovers, [""; 0]);

    let answers = std::iter::once(Ok((200, json!({})))).chain((0..6).map(|_| refused()));
    let run = run_steps(&ScriptedTarget::new(answers), steps).await;
    assert_eq!(run.leftovers, ["table lb-r-7-t: refused"]);
}

#[tokio::test]
async fn clean_up_waits_only_once_for_an_unreachable_target() {
    let steps = r#"[{"call": "CreateTable", "in": {"TableName": "${case}-a"}},
        {"call": "CreateTable", "in": {"TableName": "${case}-b"}}]"#;
    let created = || Ok((200, json!({})));
    let refused = Err(Unreachable::Refused("refused".to_owned()));
    let scripted = ScriptedTarget::new([created(), created(), refused]);
    assert_eq!(run_steps(&scripted, steps).await.leftovers.len(), 2);
    // Two creations, then six attempts to delete the first table and one to delete the second.
    assert_eq!(scripted.requests.lock().unwrap().len(), 2 + 6 + 1);
}

#[tokio::test]
async fn a_pages_step_follows_the_cursor_and_checks_the_concatenated_pages() {
    let steps = r#"[{"pages": "ListBackups", "in": {"Limit": 1}, "collect": "/S", "cursor": "/C", "as_input": "E",
                     "expect": {"body": {"$length": 2}}, "bind": {"second": "/1/a"}}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "S": [{ "a": 1 }], "C": "c" }))),
        Ok((200, json!({ "S": [{ "a": 2 }] }))),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[1].body).unwrap();
    assert_eq!(body, json!({ "Limit": 1, "E": "c" }));
}

#[tokio::test]
async fn an_each_step_iterates_its_lists_in_lockstep() {
    let steps = r#"[{"each": {"n": [1, 2], "e": ["A", "B"]}, "do": [
                     {"call": "ListTables", "in": {"Limit": "${n}"}, "expect": {"error": "${e}"}}]}]"#;
    let run = run_steps(
        &ScriptedTarget::new([error(400, "A"), error(400, "C")]),
        steps,
    )
    .await;
    let failure = run.failure.unwrap();
    assert_eq!(failure.step, r#"steps/0/do[e="B", n=2]/0 ListTables"#);
}

#[tokio::test]
async fn let_variables_may_refer_to_each_other_and_to_the_clock() {
    let steps = r#"[{"let": {"a": {"$add": ["${b}", 1]}, "b": {"$add": ["${now}", 0]}}},
                    {"call": "ListTables", "in": {"a": "${a}"}}]"#;
    let scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    run_steps(&scripted, steps).await;
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[0].body).unwrap();
    assert_eq!(body, json!({ "a": 1_700_000_001.123 }));
}

#[tokio::test]
async fn a_failure_to_create_the_tables_of_a_case_is_labelled_as_preparation() {
    let run = try_run(
        &ScriptedTarget::new([error(400, "ValidationException")]),
        &case(r#", "tables": {"t": {}}"#, LIST_TABLES_STEPS),
    )
    .await;
    let failure = run.unwrap().failure.unwrap();
    assert!(
        failure.step.contains("preparation of table t"),
        "{}",
        failure.step
    );
}

#[tokio::test]
async fn a_table_is_polled_until_it_is_gone() {
    let steps = r#"[{"table": "${case}-t", "becomes": "GONE"}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "Table": { "TableStatus": "DELETING" } }))),
        error(400, "ResourceNotFoundException"),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
}

#[tokio::test]
async fn items_are_read_to_the_last_page() {
    let steps = r#"[{"items": "${case}-t", "are": [{"pk": {"S": "a"}}, {"pk": {"S": "b"}}]}]"#;
    let scripted = ScriptedTarget::new([
        Ok((
            200,
            json!({ "Items": [{ "pk": { "S": "b" } }], "LastEvaluatedKey": { "pk": { "S": "b" } } }),
        )),
        Ok((200, json!({ "Items": [{ "pk": { "S": "a" } }] }))),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    let body: Value = serde_json::from_slice(&scripted.requests.lock().unwrap()[0].body).unwrap();
    assert_eq!(body["ConsistentRead"], json!(true));
}

#[tokio::test]
async fn an_interrupted_run_stops_at_the_next_step() {
    let scripted = ScriptedTarget::new([Ok((200, json!({})))]);
    let options = Options::new();
    options.shared.interrupted.store(true, Ordering::Relaxed);
    let run = run_case(&scripted, &case("", LIST_TABLES_STEPS), 0, &options)
        .await
        .unwrap();
    assert_eq!(
        (run.verdict, run.reason.as_deref()),
        (Verdict::Indeterminate, Some("interrupted"))
    );
}
