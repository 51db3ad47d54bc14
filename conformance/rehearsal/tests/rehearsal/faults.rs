//! Fault injection in a `Rehearsal`, the in-process DynamoDB model.

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::retry::RetryConfig;
use aws_sdk_dynamodb::config::timeout::TimeoutConfig;
use aws_sdk_dynamodb::error::SdkError;
use lookback_rehearsal::{Fault, Rehearsal};

use crate::notes;

/// A rehearsal with the `notes` table, and a client with retries disabled.
async fn setup_without_retries() -> (Rehearsal, Client) {
    let rehearsal = Rehearsal::new();
    notes::create(&rehearsal.client()).await;
    let config = rehearsal.client().config().to_builder().retry_config(RetryConfig::disabled());
    (rehearsal, Client::from_conf(config.build()))
}

#[tokio::test]
async fn a_lost_request_has_no_effect() {
    let (rehearsal, client) = setup_without_retries().await;
    rehearsal.fail_nth("PutItem", 1, Fault::LoseRequest);
    assert!(!notes::write(&client, "1", "a").await);
    assert_eq!(notes::read(&client, "1").await, None);
}

#[tokio::test]
async fn a_write_with_a_lost_response_takes_effect() {
    let (rehearsal, client) = setup_without_retries().await;
    rehearsal.fail_nth("PutItem", 1, Fault::LoseAnswer);
    assert!(!notes::write(&client, "1", "a").await);
    assert_eq!(notes::read(&client, "1").await.as_deref(), Some("a"));
}

#[tokio::test]
async fn the_sdk_retries_with_backoff() {
    let rehearsal = Rehearsal::new();
    let client = rehearsal.client();
    notes::create(&client).await;
    rehearsal.fail_nth("PutItem", 1, Fault::LoseAnswer);
    rehearsal.fail_nth("PutItem", 2, Fault::ServerError);
    let (started, calls_before) = (rehearsal.now(), rehearsal.calls());
    assert!(notes::write(&client, "1", "a").await);
    assert_eq!(rehearsal.calls() - calls_before, 3);
    assert!(
        rehearsal.now().duration_since(started).unwrap() > Duration::from_millis(3),
        "the three calls take 3 ms, and the backoff must add to that"
    );
}

#[tokio::test]
async fn a_conditional_put_retried_after_a_lost_response_fails_its_condition() {
    let rehearsal = Rehearsal::new();
    let client = rehearsal.client();
    notes::create(&client).await;
    rehearsal.fail_nth("PutItem", 1, Fault::LoseAnswer);
    let put = client.put_item().table_name("notes").item("id", notes::text("1"));
    let error = put.condition_expression("attribute_not_exists(id)").send().await.unwrap_err();
    assert!(error.into_service_error().is_conditional_check_failed_exception());
}

#[tokio::test]
async fn the_throttling_error_depends_on_the_operation() {
    let (rehearsal, client) = setup_without_retries().await;
    rehearsal.fail_nth("PutItem", 1, Fault::Throttle);
    let put = client.put_item().table_name("notes").item("id", notes::text("1"));
    let error = put.send().await.unwrap_err().into_service_error();
    assert!(error.is_provisioned_throughput_exceeded_exception());
    rehearsal.fail_nth("ListTables", 1, Fault::Throttle);
    let error = client.list_tables().send().await.unwrap_err().into_service_error();
    assert_eq!(error.meta().code(), Some("ThrottlingException"));
}

#[tokio::test]
async fn the_nth_call_is_counted_from_now() {
    let (rehearsal, client) = setup_without_retries().await;
    assert!(notes::write(&client, "0", "a").await);
    rehearsal.fail_nth("PutItem", 2, Fault::LoseRequest);
    let mut succeeded = Vec::new();
    for id in ["1", "2", "3"] {
        succeeded.push(notes::write(&client, id, "a").await);
    }
    assert_eq!(succeeded, [true, false, true]);
}

#[tokio::test]
async fn a_hook_can_fail_every_second_put() {
    let (rehearsal, client) = setup_without_retries().await;
    rehearsal.fail_when(|call| {
        let is_odd_put = call.operation == "PutItem" && call.nth % 2 == 1;
        is_odd_put.then_some(Fault::ServerError)
    });
    let mut succeeded = Vec::new();
    for id in ["1", "2", "3", "4"] {
        succeeded.push(notes::write(&client, id, "a").await);
    }
    assert_eq!(succeeded, [false, true, false, true]);
}

#[tokio::test]
async fn a_slow_response_advances_the_clock_by_its_delay() {
    let (rehearsal, client) = setup_without_retries().await;
    let started = rehearsal.now();
    rehearsal.fail_nth("PutItem", 1, Fault::Slow(Duration::from_secs(30)));
    assert!(notes::write(&client, "1", "a").await);
    assert!(rehearsal.now().duration_since(started).unwrap() >= Duration::from_secs(30));
}

/// Makes a call whose response takes a minute, and returns whether it timed out.
async fn slow_call_with_timeouts(timeouts: TimeoutConfig) -> (Rehearsal, bool) {
    let (rehearsal, client) = setup_without_retries().await;
    let client = Client::from_conf(client.config().to_builder().timeout_config(timeouts).build());
    rehearsal.fail_nth("PutItem", 1, Fault::Slow(Duration::from_secs(60)));
    let put = client.put_item().table_name("notes").item("id", notes::text("1")).item("words", notes::text("late"));
    let timed_out = match put.send().await {
        Err(SdkError::TimeoutError(_)) => true,
        Err(SdkError::DispatchFailure(failure)) => failure.is_timeout(),
        _ => false,
    };
    (rehearsal, timed_out)
}

#[tokio::test]
async fn timeouts_expire_in_virtual_time() {
    let builder = TimeoutConfig::builder;
    let five_seconds = Duration::from_secs(5);
    for timeouts in [
        builder().read_timeout(five_seconds).build(),
        builder().operation_attempt_timeout(five_seconds).build(),
        builder().operation_timeout(five_seconds).build(),
    ] {
        let (rehearsal, timed_out) = slow_call_with_timeouts(timeouts.clone()).await;
        assert!(timed_out, "{timeouts:?}");
        // The write took effect despite the timeout.
        assert_eq!(notes::read(&rehearsal.client(), "1").await.as_deref(), Some("late"));
    }
    let (_, timed_out) = slow_call_with_timeouts(builder().operation_timeout(Duration::from_secs(61)).build()).await;
    assert!(!timed_out);
}

#[tokio::test]
async fn the_retry_quota_is_not_shared_between_rehearsals() {
    for _ in 0..200 {
        let rehearsal = Rehearsal::new();
        rehearsal.fail_nth("ListTables", 1, Fault::LoseAnswer);
        rehearsal.fail_nth("ListTables", 2, Fault::LoseAnswer);
        assert!(rehearsal.client().list_tables().send().await.is_ok());
    }
}
