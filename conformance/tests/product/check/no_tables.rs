//! A service that fails at CreateTable.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::response::Response;
use lookback_reference_server::server::Config;

use crate::all::started::{run, service};
use crate::hooks::proxy::{self, Incoming};
use crate::program::{CommandOutput, lookback};

const CASE: &str = "--case item/transaction-writes-all";

/// Runs a command on a service that answers so many CreateTable requests with this status, and then works.
async fn on_endpoint(failures: usize, status: u16, words: String) -> CommandOutput {
    let hook = |state: Arc<(AtomicUsize, u16)>, request: Incoming| async move {
        let (failures, status) = &*state;
        let fails = || failures.try_update(Ordering::Relaxed, Ordering::Relaxed, |it| it.checked_sub(1));
        if request.operation() == Some("CreateTable") && fails().is_ok() {
            return Response::builder().status(*status).body("SyntaxError".into()).unwrap();
        }
        proxy::relay(request.forward(request.headers()).await.unwrap())
    };
    let (_server, url) = proxy::start(Config::default(), Arc::new((failures.into(), status)), hook).await;
    let words = format!("{words} --endpoint {url} --lacks movable-clock");
    let run = move || lookback(&Vec::from_iter(words.split(' ')));
    tokio::task::spawn_blocking(run).await.unwrap()
}

#[track_caller]
fn assert_error(output: &CommandOutput, cause: &str) {
    let text = format!("{}{}", output.out, output.err);
    assert_eq!(output.status, Some(2), "{text}");
    assert!(text.contains("every CreateTable") && text.contains(cause), "{text}");
    assert!(!text.contains("--lacks CreateTable"), "{text}");
}

#[test]
fn a_started_service_is_an_error_with_its_output() {
    let output = run("check", &service::command("fails-on=CreateTable;"), CASE);
    assert_error(&output, "KeyError: CreateTable");
}

#[tokio::test]
async fn a_service_at_an_endpoint_is_an_error_with_its_response() {
    let outputs = futures::join!(
        on_endpoint(usize::MAX, 500, format!("check {CASE}")),
        on_endpoint(usize::MAX, 500, "explore --focus items".to_owned())
    );
    assert_error(&outputs.0, "SyntaxError");
    assert_error(&outputs.1, "SyntaxError");
}

#[tokio::test]
async fn a_service_that_cannot_delete_either_is_not_waited_for() {
    let hook = |deletions: Arc<AtomicUsize>, request: Incoming| async move {
        deletions.fetch_add((request.operation() == Some("DeleteTable")).into(), Ordering::Relaxed);
        match request.operation() {
            None | Some("ListTables") => proxy::relay(request.forward(request.headers()).await.unwrap()),
            _ => Response::builder().status(500).body("SyntaxError".into()).unwrap(),
        }
    };
    let deletions = Arc::new(AtomicUsize::new(0));
    let (_server, url) = proxy::start(Config::default(), deletions.clone(), hook).await;
    let words = format!("check {CASE} --endpoint {url} --lacks movable-clock");
    let run = move || lookback(&Vec::from_iter(words.split(' ')));
    assert_error(&tokio::task::spawn_blocking(run).await.unwrap(), "SyntaxError");
    // Each of three tables gets the usual tries, and no more.
    let mut backoff = lookback_client::retry::Backoff::default();
    let tries = 1 + std::iter::from_fn(|| backoff.server_error()).count();
    assert_eq!(deletions.load(Ordering::Relaxed), 3 * tries);
}

#[tokio::test]
async fn a_service_that_fails_only_some_is_checked() {
    let output = on_endpoint(10, 500, format!("check {CASE}")).await;
    assert_eq!(output.status, Some(0), "{}{}", output.out, output.err);
}

#[tokio::test]
async fn nobody_is_advised_to_lack_what_every_case_needs() {
    let output = on_endpoint(usize::MAX, 400, format!("check {CASE}")).await;
    let text = format!("{}{}", output.out, output.err);
    assert!(output.status != Some(0) && !text.contains("--lacks CreateTable"), "{text}");
}
