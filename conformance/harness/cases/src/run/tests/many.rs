//! Scheduling, suspension and reruns of many cases.

use std::pin::pin;
use std::sync::Arc;

use futures::poll;
use lookback_client::Caller;

use super::*;
use crate::run::RerunPolicy;
use crate::run::schedule::slots::Slots;
use crate::run::steps::suspend::{TableState, table_state};

#[tokio::test(start_paused = true)]
async fn a_server_error_fails_only_if_it_repeats() {
    let case = case("", LIST_TABLES_STEPS);
    let scripted: Arc<dyn Target> =
        Arc::new(ScriptedTarget::new([error(500, "InternalFailure"), ok()]));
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

/// A target on which a wait ends only when a second case also waits.
struct Rendezvous {
    scripted: ScriptedTarget,
    barrier: tokio::sync::Barrier,
}

impl lookback_client::wrapper::Wrapper for Rendezvous {
    fn inner(&self) -> &dyn Target {
        &self.scripted
    }

    fn wait(&self, _: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async {
            self.barrier.wait().await;
            Ok(())
        })
    }
}

lookback_client::target_from_wrapper!(Rendezvous);

#[tokio::test(start_paused = true)]
async fn long_waits_overlap_even_with_a_concurrency_of_one() {
    let mut scripted = ScriptedTarget::new([ok()]);
    scripted.description.movable_clock = false;
    let barrier = tokio::sync::Barrier::new(2);
    let target: Arc<dyn Target> = Arc::new(Rendezvous { scripted, barrier });
    let waiting_case = |id: &str| {
        let mut case = case(
            "",
            r#"[{"wait_s": 61, "why": "w"}, {"call": "ListTables"}]"#,
        );
        case.id = id.to_owned();
        case
    };
    let (first_case, second_case) = (waiting_case("g/one"), waiting_case("g/other"));
    // Without a wait limit, each case calls `Target::wait` exactly once, so the two meet at the barrier.
    let options = Options {
        wait_s_max: f64::INFINITY,
        ..Options::new()
    };
    let cases = [&first_case, &second_case];
    let runs = judge_many(|| target.clone(), &cases, 1, &options, |_| {});
    let runs = tokio::time::timeout(Duration::from_secs(60), runs).await;
    let runs = runs
        .expect("the waits of the two cases should overlap")
        .unwrap();
    assert!(runs.iter().all(|run| run.verdict == Verdict::Pass));
}

/// Runs a case whose first response is an unexpected error.
async fn run_after_unexpected_error(next_answer: ScriptedAnswer) -> CaseResult {
    let case = case("", LIST_TABLES_STEPS);
    let scripted: Arc<dyn Target> = Arc::new(ScriptedTarget::new([
        error(400, "ValidationException"),
        next_answer,
    ]));
    // Rerun every case that does not pass, and stop rerunning after one confirmed failure.
    let options = Options {
        expecting: Some(RerunPolicy {
            expects: Arc::new(|run| run.verdict == Verdict::Pass),
            proofs: 1,
        }),
        ..Options::new()
    };
    let runs = judge_many(|| scripted.clone(), &[&case], 1, &options, |_| {}).await;
    runs.unwrap().remove(0)
}

#[tokio::test(start_paused = true)]
async fn an_unexpected_verdict_causes_a_rerun() {
    let run = run_after_unexpected_error(ok()).await;
    assert_eq!(run.verdict, Verdict::Pass);
    assert!(run.reason.unwrap().contains("ValidationException"));
    let run = run_after_unexpected_error(error(400, "ValidationException")).await;
    assert_eq!(run.verdict, Verdict::Fail);
}

#[tokio::test(start_paused = true)]
async fn a_throttle_or_a_server_error_does_not_mean_that_a_table_is_absent() {
    let exists = TableState::Exists {
        arn: Some("a".to_owned()),
    };
    for (next_answer, state) in [
        (
            Ok((200, json!({ "Table": { "TableArn": "a" } }))),
            Some(exists),
        ),
        (
            error(400, "ResourceNotFoundException"),
            Some(TableState::Absent),
        ),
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
    let (mut next, mut later, mut resuming) = (
        pin!(slots.acquire_new()),
        pin!(slots.acquire_new()),
        pin!(resumed.acquire()),
    );
    assert!(
        poll!(&mut next).is_pending()
            && poll!(&mut later).is_pending()
            && poll!(&mut resuming).is_pending()
    );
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

#[tokio::test(start_paused = true)]
async fn cases_that_may_be_idle_longest_start_first() {
    let mut scripted = ScriptedTarget::new([ok()]);
    scripted.description.movable_clock = false;
    let scripted = Arc::new(scripted);
    let cases = [
        LIST_TABLES_STEPS,
        r#"[{"call": "ListTagsOfResource", "until": {}}]"#,
        r#"[{"call": "ListImports"}, {"wait_s": 61}]"#,
        r#"[{"call": "ListBackups", "until": {}}, {"wait_s": 61}]"#,
    ]
    .map(|steps| case("", steps));
    run_all(scripted.clone(), &cases.each_ref(), &Options::new()).await;
    assert_eq!(
        scripted.operations(),
        [
            "ListBackups",
            "ListImports",
            "ListTagsOfResource",
            "ListTables"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn no_case_moves_a_shared_clock_while_another_waits_in_real_time() {
    let mut scripted = ScriptedTarget::new([ok()]);
    scripted.description.url = Some("http://127.0.0.1:1".to_owned());
    let scripted = Arc::new(scripted);
    let polls = case(
        "",
        r#"[{"call": "ListBackups", "until": {"status": 400}, "within_s": 2}]"#,
    );
    let mut follows = case("", r#"[{"call": "ListExports"}]"#);
    follows.id = "g/other".to_owned();
    let target = || -> Arc<dyn Target> { scripted.clone() };
    judge_many(target, &[&polls, &follows], 1, &Options::new(), |_| {})
        .await
        .unwrap();
    let mut operations = scripted.operations();
    operations.retain(|it| it != "ListTables");
    operations.dedup();
    assert_eq!(operations, ["ListBackups", "ListExports"]);
}
