//! Polls and waits, and their time limits.

use super::*;

#[tokio::test(start_paused = true)]
async fn a_call_is_polled_until_its_expectation_holds() {
    let steps = r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 100, "bind": {"n": "/n"}}]"#;
    let scripted =
        ScriptedTarget::new([Ok((200, json!({ "n": 1 }))), Ok((200, json!({ "n": 2 }))), Ok((200, json!({ "n": 3 })))]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    assert_eq!(scripted.operations().len(), 3);
    // The pause between polls starts at 0.25 s and grows by half.
    assert_eq!(*scripted.waited_s.lock().unwrap(), 0.25 + 0.375);
}

#[tokio::test(start_paused = true)]
async fn a_poll_fails_if_an_intermediate_answer_violates_its_invariant() {
    let steps = r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "always": {"body": {"n": 1}}}]"#;
    let scripted =
        ScriptedTarget::new([Ok((200, json!({ "n": 1 }))), Ok((200, json!({ "n": 2 }))), Ok((200, json!({ "n": 3 })))]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
}

#[tokio::test(start_paused = true)]
async fn a_poll_ends_when_its_time_is_up() {
    let steps = r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 10, "every_s": 1}]"#;
    let scripted = ScriptedTarget::new([ok()]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
    assert_eq!(scripted.operations().len(), 11);
}

#[tokio::test(start_paused = true)]
async fn a_poll_shortened_by_the_run_limit_is_indeterminate() {
    let mut scripted = ScriptedTarget::new([ok()]);
    scripted.description.movable_clock = false;
    let case = case("", r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 10}]"#);
    let options = Options { wait_s_max: 0.0, ..Options::new() };
    let run = run_with(&scripted, &case, &options).await;
    assert_eq!(run.verdict, Verdict::Indeterminate);
    assert!(run.reason.unwrap().contains("the case allows 10 s and the run 0 s"));
}

#[tokio::test(start_paused = true)]
async fn a_precondition_poll_that_times_out_is_unsupported_even_under_a_shorter_run_limit() {
    let mut scripted = ScriptedTarget::new([ok()]);
    scripted.description.movable_clock = false;
    // `else_unspecified` makes the step a precondition: if it does not hold, the case has not reached the state that it
    // tests.
    let steps = r#"[{"call": "ListTables", "until": {"body": {"n": 3}}, "within_s": 10, "else_unspecified": "no n"}]"#;
    let options = Options { wait_s_max: 0.0, ..Options::new() };
    let run = run_with(&scripted, &case("", steps), &options).await;
    assert!(CaseResult::from(&run).is_not_shown(), "{:?}", run.reason);
    assert_eq!(run.verdict, Verdict::Unsupported);
}

#[tokio::test(start_paused = true)]
async fn a_long_wait_needs_a_movable_clock() {
    let steps = r#"[{"wait_s": 61}, {"each": {"n": [1, 2]}, "do": [{"wait_s": 20}]}, {"call": "ListTables"}]"#;
    let mut scripted = ScriptedTarget::new([ok()]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    assert_eq!(*scripted.waited_s.lock().unwrap(), 101.0);
    scripted.description.movable_clock = false;
    let run = run_steps(&scripted, steps).await;
    assert_eq!((run.verdict, run.reason.as_deref()), (Verdict::Unsupported, Some("needs a movable clock")));
}

#[tokio::test(start_paused = true)]
async fn a_table_is_polled_until_it_is_gone() {
    let steps = r#"[{"table": "${case}-t", "becomes": "GONE"}]"#;
    let scripted = ScriptedTarget::new([
        Ok((200, json!({ "Table": { "TableStatus": "DELETING" } }))),
        error(400, "ResourceNotFoundException"),
    ]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
}

#[tokio::test(start_paused = true)]
async fn a_slow_table_is_waited_for_and_only_one_that_never_gets_ready_fails() {
    let status = |status: &str| Ok((200, json!({ "Table": { "TableStatus": status } })));
    let steps = r#"[{"table": "t", "becomes": "ACTIVE", "within_s": 300}]"#;
    let run = async |answers: Vec<ScriptedAnswer>, movable_clock| {
        let mut scripted = ScriptedTarget::new(answers);
        (scripted.description.movable_clock, scripted.description.http) = (movable_clock, false);
        let options = Options { wait_s_max: 1_000.0, ..Options::new() };
        let run = run_with(&scripted, &case("", steps), &options).await;
        (run.verdict, run.reason.unwrap_or_default(), *scripted.waited_s.lock().unwrap())
    };
    for (movable_clock, polls) in [(true, 45), (false, 100)] {
        let mut answers = vec![status("CREATING"); polls];
        answers.push(status("ACTIVE"));
        let (verdict, _, waited_s) = run(answers, movable_clock).await;
        assert_eq!((verdict, waited_s > 300.0), (Verdict::Pass, true));
    }
    assert_eq!(run(vec![status("CREATING")], true).await.0, Verdict::Fail);
    let (verdict, reason, _) = run(vec![status("CREATING")], false).await;
    assert_eq!(verdict, Verdict::Indeterminate);
    assert!(reason.contains("still reports CREATING after 700 s of real time beyond the case's 300 s"), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn a_poll_passes_over_an_earlier_state_but_not_over_an_impossible_one() {
    let wanted = json!({ "ExportStatus": "COMPLETED", "S3Bucket": "b", "ItemCount": 1 });
    let described = |it: &Value| Ok((200, json!({ "ExportDescription": it })));
    let until = json!({ "body": { "ExportDescription": wanted } });
    let steps = json!([{ "call": "DescribeExport", "in": { "ExportArn": "a" }, "until": until }]);
    for (earlier, verdict) in [
        (described(&json!({ "ExportStatus": "IN_PROGRESS" })), Verdict::Pass),
        (described(&json!({ "ExportStatus": "COMPLETED", "S3Bucket": "b" })), Verdict::Fail),
        (error(400, "ExportNotFoundException"), Verdict::Pass),
        (described(&json!({ "ExportStatus": "COMPLETED", "S3Bucket": "c" })), Verdict::Fail),
        (described(&json!({ "ExportStatus": "FAILED", "S3Bucket": "b" })), Verdict::Fail),
        (described(&json!({ "S3Bucket": "b" })), Verdict::Fail),
        (error(400, "ValidationException"), Verdict::Fail),
    ] {
        let name = format!("{earlier:?}");
        let scripted = ScriptedTarget::new([earlier, described(&wanted)]);
        let run = run_steps(&scripted, &steps.to_string()).await;
        assert_eq!(run.verdict, verdict, "{name}");
    }
}
