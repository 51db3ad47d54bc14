//! A finding counts only once its case has passed on the model, and failed again by its own fault.

use std::sync::atomic::{AtomicBool, Ordering};

use lookback_cases::case::fault::Fault;
use lookback_client::Identities;

use super::*;

#[tokio::test(start_paused = true)]
async fn no_path_is_blamed_for_a_write_that_had_to_be_rejected() {
    let ignores_conditions: Defect = |_, _, request| {
        for action in request.get_mut("TransactItems")?.as_array_mut()? {
            let condition = action
                .as_object_mut()?
                .values_mut()
                .next()?
                .get_mut("ConditionExpression");
            if let Some(condition) = condition {
                *condition = json!(format!(
                    "{} OR attribute_not_exists(absent)",
                    condition.as_str()?
                ));
            }
        }
        None
    };
    let run = explore(service(ignores_conditions), settings(900))
        .await
        .recovery;
    assert!(!run.findings.is_empty(), "{run}");
    let is_of_write = |cause: &String| cause.contains("TransactWriteItems");
    assert!(
        run.findings.iter().all(|it| is_of_write(&it.cause)),
        "{run}"
    );
}

#[tokio::test(start_paused = true)]
async fn wrong_items_that_do_not_repeat_fail_as_flaky() {
    static HAS_STRUCK: AtomicBool = AtomicBool::new(false);
    let loses_one_write: Defect = |_, operation, _| {
        let strikes = operation == "BatchWriteItem" && !HAS_STRUCK.swap(true, Ordering::Relaxed);
        strikes.then(|| (200, json!({ "UnprocessedItems": {} })))
    };
    let run = explore(service(loses_one_write), settings(1)).await;
    let is_flaky = run
        .recovery
        .findings
        .iter()
        .all(|it| it.detail.starts_with("flaky"));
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
