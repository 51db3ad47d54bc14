use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::json;
use tokio::time::Instant;

use super::{RateLimitedTarget, authorization_problem, is_rate_exceeded};
use crate::scripted::{Scripted, error};
use crate::target::{Description, Identities, RawAnswer, Request, Target, Unreachable};

/// Throttles the first calls, then responds after a while.
struct SlowTarget {
    description: Description,
    calls_to_throttle: usize,
    latency: Duration,
    started_calls: AtomicUsize,
    finished_calls: AtomicUsize,
}

fn slow_target(calls_to_throttle: usize, latency_ms: u64) -> Arc<SlowTarget> {
    Arc::new(SlowTarget {
        description: Description {
            name: "slow".to_owned(),
            url: None,
            movable_clock: false,
            http: true,
            lacks: [].into(),
            identities: Identities::default(),
        },
        calls_to_throttle,
        latency: Duration::from_millis(latency_ms),
        started_calls: AtomicUsize::new(0),
        finished_calls: AtomicUsize::new(0),
    })
}

impl Target for SlowTarget {
    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, _request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async {
            let number = self.started_calls.fetch_add(1, Ordering::SeqCst);
            tokio::time::sleep(self.latency).await;
            self.finished_calls.fetch_add(1, Ordering::SeqCst);
            let body = json!({ "__type": "x#ThrottlingException", "message": "Rate exceeded" });
            let throttled = number < self.calls_to_throttle;
            Ok(RawAnswer {
                status: if throttled { 400 } else { 200 },
                body: if throttled { body.to_string().into_bytes() } else { b"{}".to_vec() },
                ..RawAnswer::default()
            })
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async move {
            tokio::time::sleep(time).await;
            Ok(())
        })
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(async { Ok(0.0) })
    }
}

#[tokio::test(start_paused = true)]
async fn a_throttled_call_is_tried_again_after_a_pause() {
    let slow = slow_target(2, 0);
    let target = RateLimitedTarget::new(slow.clone());
    let started = Instant::now();
    let answer = target.call(&Request::of("ListBackups", &json!({}))).await.unwrap();
    assert_eq!((answer.status, slow.started_calls.load(Ordering::SeqCst)), (200, 3));
    assert!(started.elapsed() >= Duration::from_millis(1_200));
}

#[tokio::test(start_paused = true)]
async fn a_call_completes_after_its_caller_is_cancelled() {
    let slow = slow_target(0, 200);
    let target = RateLimitedTarget::new(slow.clone());
    let request = Request::of("CreateTable", &json!({}));
    let timed_out = tokio::time::timeout(Duration::from_millis(50), target.call(&request)).await;
    assert!(timed_out.is_err());
    assert_eq!(slow.finished_calls.load(Ordering::SeqCst), 0);
    target.wait_until_idle(Duration::from_secs(60)).await;
    assert_eq!(slow.finished_calls.load(Ordering::SeqCst), 1);
}

#[tokio::test(start_paused = true)]
async fn calls_are_delayed_to_stay_within_the_rate_limit() {
    let slow = slow_target(0, 0);
    let target = RateLimitedTarget::new(slow.clone());
    let request = Request::of("ListBackups", &json!({}));
    let started = Instant::now();
    let calls = futures::future::join_all((0..6).map(|_| target.call(&request))).await;
    assert!(calls.iter().all(Result::is_ok));
    // Two at once, then one each 200 ms.
    assert!(started.elapsed() >= Duration::from_millis(790));
}

#[tokio::test(start_paused = true)]
async fn a_call_that_tests_a_rate_is_neither_delayed_nor_repeated() {
    let target = RateLimitedTarget::new(slow_target(1, 0));
    let request = Request { keeps_own_pace: true, ..Request::of("ListBackups", &json!({})) };
    let started = Instant::now();
    let calls = futures::future::join_all((0..6).map(|_| target.call(&request))).await;
    let statuses = Vec::from_iter(calls.into_iter().map(|it| it.unwrap().status));
    assert_eq!(statuses, [400, 200, 200, 200, 200, 200]);
    assert!(started.elapsed() < Duration::from_millis(100));
}

#[tokio::test(start_paused = true)]
async fn a_patient_target_outlasts_a_short_outage_and_sends_no_write_twice() {
    let refused = Unreachable::Refused("refused".to_owned());
    let broken = Unreachable::Broken("reset".to_owned());
    for (is_patient, operation, failure, outage_s, is_answered) in [
        (true, "PutItem", refused.clone(), 290, true),
        (true, "GetItem", broken.clone(), 290, true),
        (true, "PutItem", broken, 1, false),
        (true, "PutItem", refused.clone(), 400, false),
        (false, "PutItem", refused, 1, false),
    ] {
        let end = Instant::now() + Duration::from_secs(outage_s);
        let service = Scripted::new(move |_, _| match Instant::now() < end {
            true => Err(failure.clone()),
            false => Ok((200, json!({}))),
        });
        let target = RateLimitedTarget::new(Arc::new(service));
        target.set_patient(is_patient);
        let response = target.call(&Request::of(operation, &json!({}))).await;
        assert_eq!(response.is_ok(), is_answered, "{operation}, {outage_s} s");
    }
}

#[tokio::test(start_paused = true)]
async fn no_call_is_sent_once_the_credentials_have_expired() {
    let service = Arc::new(Scripted::new(|_, _| error(400, "ExpiredTokenException", "")));
    let target = RateLimitedTarget::new(service.clone());
    for operation in ["ListTables", "PutItem", "DeleteTable"] {
        assert!(target.call(&Request::of(operation, &json!({}))).await.is_err());
    }
    assert_eq!(service.operations(), ["ListTables"]);
}

fn error_response(error: &str, message: &str) -> RawAnswer {
    let body = json!({ "__type": format!("x#{error}"), "message": message });
    RawAnswer { status: 400, body: body.to_string().into_bytes(), ..RawAnswer::default() }
}

#[test]
fn policy_denials_and_expired_tokens_are_authorization_problems() {
    let denied = "User: arn:aws:iam::111122223333:user/x is not authorized to perform: dynamodb:CreateTable on \
                  resource: arn:aws:dynamodb:eu-west-1:111122223333:table/ab because no identity-based policy \
                  allows the dynamodb:CreateTable action";
    let denied_by_organisation = "User: arn:aws:iam::111122223333:user/x is not authorized to perform: dynamodb:CreateBackup \
                               because no service control policy allows the dynamodb:CreateBackup action";
    for (error, message) in [
        ("AccessDeniedException", denied),
        ("AccessDeniedException", denied_by_organisation),
        ("ExpiredTokenException", "The security token included in the request is expired"),
    ] {
        assert!(authorization_problem(&error_response(error, message)).is_some(), "{error}");
    }
}

#[test]
fn other_errors_are_not_authorization_problems() {
    for (error, message) in [
        ("AccessDeniedException", "User: x is not authorized to access this resource"),
        ("ValidationException", "no identity-based policy allows"),
        ("ResourceNotFoundException", "Requested resource not found"),
    ] {
        assert_eq!(authorization_problem(&error_response(error, message)), None, "{error}");
    }
}

#[test]
fn account_throttles_differ_from_table_throttles() {
    for (message, is_account_throttle) in [
        ("Rate exceeded", true),
        ("Rate of requests exceeds the allowed throughput.", true),
        ("The rate of control plane requests made by this account is too high", true),
        ("Throughput exceeds the current capacity of your table or index.", false),
    ] {
        let throttle = error_response("ThrottlingException", message);
        assert_eq!(is_rate_exceeded(&throttle), is_account_throttle, "{message}");
    }
}
