//! Further attempts, suspension, and the slots of many cases.

use std::pin::pin;
use std::sync::Arc;

use futures::poll;
use lookback_client::Caller;

use super::*;
use crate::run::schedule::slots::Slots;
use crate::run::steps::suspend::{TableState, table_state};

#[tokio::test(start_paused = true)]
async fn a_server_error_fails_only_if_it_repeats() {
    let case = case("", LIST_TABLES_STEPS);
    let scripted: Arc<dyn Target> = Arc::new(ScriptedTarget::new([error(500, "InternalFailure"), ok()]));
    let options = Options::new();
    let runs = run_all(scripted.clone(), &[&case], &options).await;
    assert_eq!(runs[0].verdict, Verdict::Pass);
    let scripted: Arc<dyn Target> = Arc::new(ScriptedTarget::new([error(500, "InternalFailure")]));
    let runs = run_all(scripted.clone(), &[&case], &options).await;
    assert_eq!(runs[0].verdict, Verdict::Fail);
}

#[tokio::test(start_paused = true)]
async fn a_further_attempt_never_hides_wrong_items() {
    let steps = r#"[
        {"call": "Scan", "expect": {"body": {"Count": 1}}},
        {"call": "DeleteTable", "in": {"TableName": "t"}}
    ]"#;
    for (first_count, verdict) in [(0, Verdict::Fail), (1, Verdict::Pass)] {
        // The first DeleteTable takes effect despite its error, so that its retry is rejected.
        let scripted = ScriptedTarget::new([
            Ok((200, json!({ "Count": first_count }))),
            error(500, "InternalServerError"),
            error(400, "ResourceNotFoundException"),
            Ok((200, json!({ "Count": 1 }))),
        ]);
        let run = run_steps(&scripted, steps).await;
        assert_eq!(run.verdict, verdict, "{run:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_throttle_or_a_server_error_does_not_mean_that_a_table_is_absent() {
    let exists = TableState::Exists { arn: Some("a".to_owned()) };
    for (next_answer, state) in [
        (Ok((200, json!({ "Table": { "TableArn": "a" } }))), Some(exists)),
        (error(400, "ResourceNotFoundException"), Some(TableState::Absent)),
        (error(500, "InternalServerError"), None),
        (error(400, "AccessDeniedException"), None),
    ] {
        let scripted = ScriptedTarget::new([error(400, "ThrottlingException"), next_answer]);
        assert_eq!(table_state(&scripted, Caller::Own, "t").await.ok(), state);
    }
}

#[tokio::test(start_paused = true)]
async fn a_case_that_has_waited_overtakes_unstarted_ones() {
    let slots = Slots::new(1);
    let resumed = slots.acquire_new().await;
    resumed.release();
    let running = slots.acquire_new().await;
    let (mut next, mut later, mut resuming) =
        (pin!(slots.acquire_new()), pin!(slots.acquire_new()), pin!(resumed.acquire()));
    assert!(poll!(&mut next).is_pending() && poll!(&mut later).is_pending() && poll!(&mut resuming).is_pending());
    drop(running);
    assert!(poll!(&mut next).is_pending() && poll!(&mut later).is_pending());
    assert!(poll!(&mut resuming).is_ready());
}

#[tokio::test(start_paused = true)]
async fn a_lent_slot_admits_a_case_that_has_finished_waiting_but_no_new_case() {
    let slots = Slots::new(1);
    let resumed = slots.acquire_new().await;
    resumed.release();
    let lender = slots.acquire_new().await;
    lender.lend();
    let mut next = pin!(slots.acquire_new());
    assert!(poll!(&mut next).is_pending());
    assert!(poll!(pin!(resumed.acquire())).is_ready());
    drop(lender);
    assert!(poll!(&mut next).is_pending());
    drop(resumed);
    assert!(poll!(&mut next).is_ready());
}

#[tokio::test(start_paused = true)]
async fn a_concurrency_quota_of_aws_never_fails_a_case() {
    let quota_error = || {
        Ok((
            400,
            json!({ "__type": "LimitExceededException", "message": "Only 50 restore operations can be done simultaneously" }),
        ))
    };
    for (name, next_answer, verdict) in [
        ("aws", ok(), Verdict::Pass),
        ("aws", quota_error(), Verdict::Indeterminate),
        ("emulator", quota_error(), Verdict::Fail),
    ] {
        let mut scripted = ScriptedTarget::new([quota_error(), next_answer]);
        name.clone_into(&mut scripted.description.name);
        let run = judge_case(&scripted, &case("", LIST_TABLES_STEPS), 0, &Options::new()).await;
        assert_eq!(run.unwrap().verdict, verdict);
    }
}
