//! A finding counts if its case passes on the model, and a second run only explains it.

use std::sync::atomic::{AtomicBool, Ordering};

use lookback_case_format::case::fault::Fault;
use lookback_client::Identities;

use super::*;

#[tokio::test(start_paused = true)]
async fn no_path_is_blamed_for_a_write_that_had_to_be_rejected() {
    let ignores_conditions: Defect = |_, _, request| {
        for action in request.get_mut("TransactItems")?.as_array_mut()? {
            let condition = action.as_object_mut()?.values_mut().next()?.get_mut("ConditionExpression");
            if let Some(condition) = condition {
                *condition = json!(format!("{} OR attribute_not_exists(absent)", condition.as_str()?));
            }
        }
        None
    };
    let run = explore(service(ignores_conditions), settings(900)).await.recovery;
    assert!(!run.findings.is_empty(), "{run}");
    let is_of_write = |cause: &String| cause.contains("TransactWriteItems");
    assert!(run.findings.iter().all(|it| is_of_write(&it.cause)), "{run}");
}

#[tokio::test(start_paused = true)]
async fn wrong_items_that_do_not_repeat_fail_as_flaky() {
    static HAS_STRUCK: AtomicBool = AtomicBool::new(false);
    let loses_one_write: Defect = |_, operation, _| {
        let strikes = operation == "BatchWriteItem" && !HAS_STRUCK.swap(true, Ordering::Relaxed);
        strikes.then(|| (200, json!({ "UnprocessedItems": {} })))
    };
    let run = explore(service(loses_one_write), settings(1)).await;
    let is_flaky = run.recovery.findings.iter().all(|it| it.detail.starts_with("flaky"));
    assert!(run.exit_status() == 1 && is_flaky, "{}", run.recovery);
}

#[tokio::test(start_paused = true)]
async fn the_account_is_known_although_a_disconnect_takes_the_first_response() {
    let identities = Identities::new("000000000000", "", "us-east-1");
    let model = move || Model::new(Default::default()).with_identities(identities.clone());
    let mut settings = settings(600);
    settings.faults = vec![Fault::Disconnect];
    let run = explore(Arc::new(move || Arc::new(model())), settings).await;
    assert_eq!(run.exit_status(), 0, "{}", run.recovery);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_response_that_does_not_repeat_fails_as_flaky() {
    static HAS_STRUCK: AtomicBool = AtomicBool::new(false);
    let rejects_once: Defect = |_, operation, _| {
        let strikes = operation == "ListExports" && !HAS_STRUCK.swap(true, Ordering::Relaxed);
        strikes.then(|| (400, json!({ "__type": "x#ValidationException" })))
    };
    let run = explore(service(rejects_once), settings(300)).await;
    assert!(HAS_STRUCK.load(Ordering::Relaxed));
    assert_eq!(run.exit_status(), 1, "{}", run.recovery);
    assert!(run.recovery.findings[0].detail.starts_with("flaky"), "{}", run.recovery);
    let case = saved_case(rejects_once, run, |_| true).await;
    assert_eq!(case.source()["found"]["runs"], 20, "{}", case.source());
}

#[tokio::test(start_paused = true)]
async fn the_case_of_a_defect_of_the_afternoon_fails_whenever_it_is_replayed() {
    const HOUR_US: i64 = 3_600_000_000;
    let rests_after_noon: Defect = |now_us, operation, _| {
        let strikes = operation == "CreateBackup" && now_us / HOUR_US % 24 >= 12;
        strikes.then(|| (400, json!({ "__type": "x#ValidationException" })))
    };
    let run = explore(service(rests_after_noon), settings(0)).await;
    let is_flaky = |it: &FailureGroup| it.detail.starts_with("flaky");
    assert!(!run.recovery.findings.iter().any(is_flaky), "{}", run.recovery);
    let case = saved_case(rests_after_noon, run, |it| it.cause.contains("CreateBackup")).await;
    assert!(case.source()["found"].get("pytest_crc").is_none(), "{}", case.source());
    for hour in [0, 6, 12, 18] {
        let target = service(rests_after_noon)();
        target.wait(std::time::Duration::from_secs(hour * 3_600)).await.unwrap();
        let (explorer, mut summary) =
            (Explorer::new(Arc::new(move || target.clone()), settings(0)), RecoverySummary::default());
        explorer.replay(std::slice::from_ref(&case), &mut summary).await;
        assert!(summary.has_new_findings(), "{hour}: {}", case.source());
    }
}

#[tokio::test(start_paused = true)]
async fn manifests_that_are_never_written_are_not_flaky_and_count_against_their_paths() {
    let without_manifests = || -> Arc<dyn Target> {
        let mut target = ModifiedTarget::new(service(NO_DEFECT)());
        target.edit_objects = Some(Arc::new(|objects| objects.retain(|key, _| key.ends_with(".gz"))));
        Arc::new(target)
    };
    let run = explore(Arc::new(without_manifests), settings(0)).await.recovery;
    let of_manifests = run.findings.iter().filter(|it| it.cause.contains("lacks manifest-"));
    assert_eq!(of_manifests.count(), 2, "{run}");
    assert!(!run.findings.iter().any(|it| it.detail.starts_with("flaky")), "{run}");
    assert_eq!(run.not_compared, [""; 0]);
    for (name, counts) in run.table_of_paths() {
        let counts = counts.unwrap();
        assert_eq!(counts.no_data > 0, name.ends_with("export"), "{name}");
    }
}
