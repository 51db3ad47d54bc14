//! The verdict that each kind of response, connection error and unmet prerequisite leads to.

use super::*;

#[tokio::test(start_paused = true)]
async fn success_is_a_pass() {
    let run = list_tables([ok()]).await;
    assert_eq!(run.verdict, Verdict::Pass);
}

#[tokio::test(start_paused = true)]
async fn a_rejection_fails_and_shows_the_answer() {
    let run = list_tables([error(400, "ValidationException")]).await;
    assert_eq!(run.verdict, Verdict::Fail);
    let failure = run.failure.unwrap();
    assert_eq!(failure.step, "steps/0 ListTables");
    assert!(failure.answer.unwrap().contains("ValidationException"));
}

#[tokio::test(start_paused = true)]
async fn an_unknown_operation_is_unsupported() {
    for answer in [error(400, "UnknownOperationException"), error(501, "X"), error(500, "NotImplementedError")] {
        let run = list_tables([answer]).await;
        assert_eq!(run.verdict, Verdict::Unsupported);
    }
}

#[tokio::test(start_paused = true)]
async fn an_unknown_operation_passes_where_it_is_expected() {
    let steps = r#"[{"call": "ListTables", "expect": {"error": "UnknownOperationException"}}]"#;
    let scripted = ScriptedTarget::new([error(400, "UnknownOperationException")]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
}

#[tokio::test(start_paused = true)]
async fn unknown_operation_error_fails_if_the_case_overrides_the_target_header() {
    let steps = r#"[{"call": "ListTables", "raw": {"target": "Nonsense"}, "expect": {"error": "OtherException"}}]"#;
    let scripted = ScriptedTarget::new([error(400, "UnknownOperationException")]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
}

#[tokio::test(start_paused = true)]
async fn a_persistent_http_500_fails_the_case() {
    let run = list_tables([error(500, "InternalServerError")]).await;
    assert_eq!(run.verdict, Verdict::Fail);
}

#[tokio::test(start_paused = true)]
async fn a_throttled_request_is_retried_and_never_fails_the_case() {
    let scripted = ScriptedTarget::new([error(400, "ThrottlingException"), ok()]);
    let run = run_steps(&scripted, LIST_TABLES_STEPS).await;
    assert_eq!(run.verdict, Verdict::Pass);
    let scripted = ScriptedTarget::new([error(400, "ThrottlingException")]);
    let run = run_steps(&scripted, LIST_TABLES_STEPS).await;
    assert_eq!(run.verdict, Verdict::Indeterminate);
}

#[tokio::test(start_paused = true)]
async fn a_lost_connection_neither_ends_nor_fails_a_case() {
    let lost = || Err(Unreachable::Broken("reset".to_owned()));
    let write = r#"[{"call": "PutItem", "in": {"TableName": "${case}-t"}}]"#;
    let applied_twice = || error(400, "ConditionalCheckFailedException");
    for (steps, answers, verdict) in [
        (LIST_TABLES_STEPS, vec![lost(), ok()], Verdict::Pass),
        (LIST_TABLES_STEPS, vec![lost(), lost(), ok()], Verdict::Pass),
        (LIST_TABLES_STEPS, vec![lost()], Verdict::Indeterminate),
        (write, vec![lost(), ok()], Verdict::Pass),
        // The next attempt decides.
        (write, vec![lost(), applied_twice(), ok()], Verdict::Pass),
        (write, vec![lost(), applied_twice()], Verdict::Fail),
        (write, vec![lost(), applied_twice(), lost(), applied_twice()], Verdict::Indeterminate),
    ] {
        let run = run_steps(&ScriptedTarget::new(answers.clone()), steps).await;
        assert_eq!(run.verdict, verdict, "{answers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_time_out_is_indeterminate() {
    let run = list_tables([Err(Unreachable::Timeout(30))]).await;
    assert_eq!(run.verdict, Verdict::Indeterminate);
    assert_eq!(run.reason.as_deref(), Some("steps/0 ListTables: no answer within 30 s"));
}

#[tokio::test(start_paused = true)]
async fn an_unreachable_target_is_given_up_after_six_tries() {
    let scripted = ScriptedTarget::new([Err(Unreachable::Refused("refused".to_owned()))]);
    assert!(try_run(&scripted, &case("", LIST_TABLES_STEPS)).await.is_err());
    assert_eq!(scripted.operations().len(), 6);
}

#[tokio::test(start_paused = true)]
async fn a_case_with_an_unmet_prerequisite_is_unsupported() {
    let mut scripted = ScriptedTarget::new([ok()]);
    scripted.description.lacks = [Need::TwoAccounts].into();
    let run = try_run(&scripted, &case(r#", "needs": ["two-accounts"]"#, LIST_TABLES_STEPS)).await.unwrap();
    assert_eq!(run.reason.as_deref(), Some("needs two accounts"));
    assert!(scripted.operations().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_case_whose_right_answer_is_unknown_records_the_answer_and_never_fails() {
    let scripted = ScriptedTarget::new([error(400, "ValidationException")]);
    let run = try_run(&scripted, &case(r#", "unspecified": "sources disagree""#, LIST_TABLES_STEPS)).await.unwrap();
    assert_eq!(run.verdict, Verdict::Unspecified);
    assert!(run.reason.unwrap().contains("ValidationException"));
}

#[tokio::test(start_paused = true)]
async fn a_failure_to_create_the_tables_of_a_case_is_labelled_as_preparation() {
    let run = try_run(
        &ScriptedTarget::new([error(400, "ValidationException")]),
        &case(r#", "tables": {"t": {}}"#, LIST_TABLES_STEPS),
    )
    .await;
    let failure = run.unwrap().failure.unwrap();
    assert!(failure.step.contains("preparation of table t"), "{}", failure.step);
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_run_stops_at_the_next_step() {
    let scripted = ScriptedTarget::new([ok()]);
    let options = Options::new();
    options.shared.interrupted.store(true, Ordering::Relaxed);
    let run = run_with(&scripted, &case("", LIST_TABLES_STEPS), &options).await;
    assert_eq!((run.verdict, run.reason.as_deref()), (Verdict::Indeterminate, Some("interrupted")));
}
