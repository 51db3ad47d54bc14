//! A correct service passes despite an unreliable network, and an incorrect one still fails.
//!
//! `LOOKBACK_FAIRNESS=all` runs all cases instead of only those most sensitive to timing and server errors.

mod capabilities;

use std::sync::atomic::AtomicU32;
use std::sync::{Arc, LazyLock};

use lookback_case_format::corpus::Corpus;
use lookback_client::Operation;
use lookback_in_process::model::Model;
use lookback_reference::{Settings, Throttling};

use super::*;
use crate::run::{Answer, Shared, UnsupportedCapabilities};

static CORPUS: LazyLock<&Corpus> = LazyLock::new(|| lookback_case_format::corpus::shared().unwrap());

/// What the simulated network does with a request.
enum Delivery {
    Delivered,
    /// The request is dropped, and this response is returned.
    RespondWith(ScriptedAnswer),
    /// The request takes effect, but HTTP 500 is returned.
    AppliedWith500,
}

/// The reference model behind a simulated network. Latency advances the model's clock instead of taking real time.
struct FaultyNetwork {
    model: Model,
    description: Description,
    latency: Duration,
    delivery: Box<dyn Fn(&Request) -> Delivery + Send + Sync>,
}

fn faulty_network(delivery: impl Fn(&Request) -> Delivery + Send + Sync + 'static) -> FaultyNetwork {
    let model = Model::new(Settings::default());
    let description = Description { url: Some("link".to_owned()), ..model.describe().clone() };
    FaultyNetwork { model, description, latency: Duration::ZERO, delivery: Box::new(delivery) }
}

impl lookback_client::wrapper::Wrapper for FaultyNetwork {
    fn inner(&self) -> &dyn Target {
        &self.model
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            self.model.wait(self.latency).await?;
            let answer = match (self.delivery)(request) {
                Delivery::Delivered => return self.model.call(request).await,
                Delivery::RespondWith(answer) => answer,
                Delivery::AppliedWith500 => self.model.call(request).await.and(http_500()),
            };
            ScriptedTarget::new([answer]).call(request).await
        })
    }
}

lookback_client::target_from_wrapper!(FaultyNetwork);

fn http_500() -> ScriptedAnswer {
    error(500, "InternalServerError")
}

fn options() -> Options {
    Options { reconnect_pause: Duration::from_millis(1), ..Options::new() }
}

fn case_by_id(id: &str) -> &'static Case {
    CORPUS.cases.iter().find(|case| case.id == id).expect(id)
}

/// The cases whose id contains a keyword, except the slow `data-*` ones; with `LOOKBACK_FAIRNESS=all`, every case.
fn selected_cases(keywords: &[&str]) -> Vec<&'static Case> {
    let runs_all_cases = std::env::var("LOOKBACK_FAIRNESS").is_ok_and(|value| value == "all");
    let is_sensitive = |case: &Case| !case.kind().is_data_case() && keywords.iter().any(|word| case.id.contains(word));
    let cases: Vec<_> = CORPUS.cases.iter().filter(|case| runs_all_cases || is_sensitive(case)).collect();
    assert!(!cases.is_empty());
    cases
}

/// Runs a case, and describes any false failure and any leftover resource.
async fn false_failures_and_leftovers(network: FaultyNetwork, case: &Case, options: &Options) -> Vec<String> {
    let run = judge_case(&network, case, 1, options).await.unwrap();
    let mut problems = run.leftovers.clone();
    // The case never reached the state that it tests. That is acceptable only if a transient status ended too soon.
    let is_wrongly_skipped = run.is_not_shown() && !run.missed_transient_status();
    if is_wrongly_skipped || matches!(run.verdict, Verdict::Fail | Verdict::Indeterminate) {
        problems.extend(
            run.reason.map(|it| it.text).or(run.failure.map(|failure| lookback_findings::words::summary(&failure))),
        );
    }
    network.wait(Duration::from_secs(3600)).await.unwrap();
    for (operation, first_entry_pointer) in [("ListTables", "/TableNames/0"), ("ListBackups", "/BackupSummaries/0")] {
        let raw = network.model.call(&Request::of(operation, &json!({}))).await;
        problems.extend(Answer::new(raw.unwrap()).at(first_entry_pointer).map(|resource| format!("left {resource}")));
    }
    problems.iter().map(|text| format!("{}: {text}", case.id)).collect()
}

#[tokio::test(start_paused = true)]
async fn latency_fails_no_case() {
    let mut problems = Vec::new();
    for latency_ms in [30, 70, 300, 700, 2_500] {
        for case in selected_cases(&["while", "being", "creating", "deleting", "restoring", "conflict", "limit-counts"])
        {
            let latency = Duration::from_millis(latency_ms);
            let network = FaultyNetwork { latency, ..faulty_network(|_| Delivery::Delivered) };
            let case_problems = false_failures_and_leftovers(network, case, &options()).await;
            problems.extend(case_problems.iter().map(|text| format!("{latency_ms} ms: {text}")));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[tokio::test(start_paused = true)]
async fn occasional_500s_fail_no_case_and_leave_nothing_behind() {
    let mut problems = Vec::new();
    for case in selected_cases(&["backup-", "rate/", "import/", "lifecycle/"]) {
        // A case's faults do not depend on how many calls the others make.
        let calls = AtomicU32::new(crc32fast::hash(case.id.as_bytes()) >> 8);
        let network = faulty_network(move |_| {
            let call = calls.fetch_add(1, Ordering::Relaxed);
            // Pseudo-random but repeatable: about one call in 49 gets each kind of fault.
            match crc32fast::hash(call.to_string().as_bytes()) % 49 {
                0 => Delivery::RespondWith(http_500()),
                1 => Delivery::AppliedWith500,
                _ => Delivery::Delivered,
            }
        });
        problems.extend(false_failures_and_leftovers(network, case, &options()).await);
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[tokio::test(start_paused = true)]
async fn throttling_on_a_manual_clock_fails_no_case() {
    let settings = Settings { throttling: Throttling::Documented, ..Settings::default() };
    let network = FaultyNetwork { model: Model::new(settings), ..faulty_network(|_| Delivery::Delivered) };
    let steps = r#"[{"each": {"n": [1, 2, 3, 4, 5, 6]}, "do": [{"call": "ListBackups"}]},
        {"call": "DescribeLimits"}, {"call": "DescribeLimits"}]"#;
    assert_eq!(false_failures_and_leftovers(network, &case("", steps), &Options::new()).await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_write_that_is_always_applied_but_returns_500_fails() {
    let applied_requests = Mutex::new(std::collections::BTreeSet::new());
    let network = faulty_network(move |request| {
        match request.operation == Operation::RestoreTableFromBackup
            && applied_requests.lock().unwrap().insert(request.body.to_vec())
        {
            true => Delivery::AppliedWith500,
            false => Delivery::Delivered,
        }
    });
    let run = run_with(&network, case_by_id("restore/all-items"), &options()).await;
    assert!(run.verdict == Verdict::Fail && CaseResult::from(&run).is_server_error(), "{run:#?}");
}

#[tokio::test(start_paused = true)]
async fn an_http_500_during_a_backup_does_not_hide_lost_items() {
    let backup_calls = AtomicU32::new(0);
    let network = faulty_network(move |request| match request.operation {
        Operation::CreateBackup if backup_calls.fetch_add(1, Ordering::Relaxed) == 0 => Delivery::AppliedWith500,
        Operation::Scan => Delivery::RespondWith(Ok((200, json!({ "Items": [] })))),
        _ => Delivery::Delivered,
    });
    let run = run_with(&network, case_by_id("restore/all-items"), &options()).await;
    assert!(run.verdict == Verdict::Fail && !CaseResult::from(&run).is_server_error(), "{run:#?}");
}

#[tokio::test(start_paused = true)]
async fn a_wrong_answer_during_a_transient_status_still_fails() {
    for (operation, id) in [
        ("PutItem", "table/items-of-a-creating-table-are-not-found"),
        ("DeleteTable", "table/delete-while-creating-is-refused"),
        ("DeleteBackup", "backup-delete/refused-while-a-restore-runs"),
    ] {
        let network = faulty_network(move |request| match request.operation == operation.into() {
            true => Delivery::RespondWith(ok()),
            false => Delivery::Delivered,
        });
        let run = run_with(&network, case_by_id(id), &options()).await;
        assert_eq!(run.verdict, Verdict::Fail, "{run:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_waits_can_be_named_until_its_case_ends() {
    let (options, named) = (options(), Arc::new(std::sync::OnceLock::new()));
    let (shared, seen) = (options.shared.clone(), named.clone());
    let network = faulty_network(move |request| {
        if request.operation == Operation::DescribeBackup {
            seen.get_or_init(|| shared.longest_step().unwrap().1);
        }
        Delivery::Delivered
    });
    let case = case_by_id("restore/all-items");
    run_with(&network, case, &options).await;
    let step = named.get().unwrap();
    assert!(step.starts_with(&case.id) && step.contains("DescribeBackup"), "{step}");
    assert_eq!(options.shared.longest_step(), None);
}

#[tokio::test(start_paused = true)]
async fn a_poll_cut_short_by_the_run_limit_fails_only_if_waiting_longer_cannot_help() {
    let table = |status| Ok((200, json!({ "Table": { "TableStatus": status } })));
    for (operation, within_s, answer, verdict) in [
        ("DescribeTable", 300, table("ACTIVE"), Verdict::Fail),
        ("DescribeTable", 300, table("UPDATING"), Verdict::Indeterminate),
        ("Scan", 1800, error(400, "ValidationException"), Verdict::Fail),
        ("Query", 300, ok(), Verdict::Indeterminate),
        ("Query", 60, ok(), Verdict::Fail),
        ("ListTagsOfResource", 300, ok(), Verdict::Fail),
    ] {
        let mut scripted = ScriptedTarget::new([answer]);
        scripted.description.movable_clock = false;
        let steps = json!([{ "call": operation, "until": { "body": { "n": 1 } }, "within_s": within_s }]);
        let short_limits = Options { wait_s_max: 61.0, poll_s_max: Some(15.0), ..options() };
        let run = judge_case(&scripted, &case("", &steps.to_string()), 0, &short_limits).await;
        assert_eq!(run.unwrap().verdict, verdict, "{steps}");
    }
}

#[tokio::test(start_paused = true)]
async fn pagination_stops_at_a_repeated_cursor() {
    let steps = r#"[{"pages": "ListBackups", "collect": "/S", "cursor": "/C", "as_input": "E"}]"#;
    let scripted = ScriptedTarget::new(["a", "b", "a"].map(|cursor| Ok((200, json!({ "C": cursor })))));
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
    assert_eq!(scripted.operations().len(), 3);
    let scripted = ScriptedTarget::new([Ok((200, json!({ "Items": [], "LastEvaluatedKey": { "pk": { "S": "a" } } })))]);
    let run = run_steps(&scripted, r#"[{"items": "t", "are": []}]"#).await;
    assert_eq!((run.verdict, scripted.operations().len()), (Verdict::Fail, 2));
    let scripted = ScriptedTarget::new([Ok((200, json!({ "LastEvaluatedBackupArn": "a" })))]);
    let (ledger, backoff) = (lookback_client::ledger::Ledger::default(), Default::default());
    let found = ledger.find_backups(&scripted, Default::default(), "t", &backoff);
    assert!(found.await.is_err());
    assert_eq!(scripted.operations().len(), 2);
}
