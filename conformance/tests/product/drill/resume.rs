//! A drill with `--resume` can be killed at any call: it keeps its verdict, ends, and leaves nothing.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use lookback_client::s3::S3Error;
use lookback_client::wrapper::{Pending, S3Reply, S3Request};
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_drill::report::Status;
use lookback_drill::{Drill, Options, Origin, Plan, Report};
use lookback_reference::Choices;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::{Notify, RwLock};

use super::service::{HookAction, TestService};

const DAY_S: f64 = 86_400.0;

/// Stands for a process that is killed at one of its calls. Nothing that it sends later arrives.
pub struct Mortal {
    inner: Arc<dyn Target>,
    calls: AtomicU64,
    last_call: u64,
    /// Whether the last call still takes effect.
    is_delivered: bool,
    killed: Notify,
    /// Each call that is being delivered holds it for reading.
    deliveries: RwLock<()>,
}

impl Mortal {
    pub fn new(inner: Arc<dyn Target>, last_call: u64, is_delivered: bool) -> Arc<Self> {
        Arc::new(Self {
            inner,
            calls: AtomicU64::new(0),
            last_call,
            is_delivered,
            killed: Notify::new(),
            deliveries: RwLock::default(),
        })
    }

    /// Runs the process, and returns its result unless it is killed.
    pub async fn run<T>(&self, process: impl Future<Output = T>) -> Option<T> {
        let result = tokio::select! {
            biased;
            () = self.killed.notified() => None,
            result = process => Some(result),
        };
        // A task of the process may still be writing a file, which must not appear after the sweep that follows.
        drop(self.deliveries.write().await);
        result
    }

    fn send<'a, T: Send + 'a, E: From<Unreachable> + Send + 'a>(
        &'a self,
        call: Pending<'a, T, E>,
    ) -> Pending<'a, T, E> {
        Box::pin(async move {
            let number = self.calls.fetch_add(1, Ordering::SeqCst);
            let delivery = self.deliveries.read().await;
            if number < self.last_call {
                return call.await;
            }
            if number == self.last_call && self.is_delivered {
                drop(call.await);
            }
            drop(delivery);
            // A later call may get here while the last one is still being delivered.
            self.killed.notify_one();
            // The drill is dropped here. Its threads outlive it, and end at an error that is not retried.
            tokio::time::sleep(Duration::from_millis(10)).await;
            Err(Unreachable::Denied { code: None, why: "killed".to_owned() }.into())
        })
    }
}

impl lookback_client::wrapper::Wrapper for Mortal {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        self.send(self.inner.call(request))
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> Pending<'a, S3Reply, S3Error> {
        self.send(Box::pin(request.send(self.inner.as_ref())))
    }
}

lookback_client::target_from_wrapper!(Mortal);

/// A service, and the options of a drill with `--resume` in a folder of its own.
pub async fn scene() -> (Arc<TestService>, Options, TempDir) {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let folder = tempfile::tempdir().unwrap();
    let options = Options {
        resume: Some(folder.path().join("state")),
        heartbeat_period: Duration::from_secs(600),
        ..service.options(Origin::Latest)
    };
    (service, options, folder)
}

/// Makes the first copy that is read lose an item. A drill that started again would find nothing.
fn lose_an_item_once(service: &TestService) {
    let mut has_lost = false;
    service.set_hook(move |operation, body| {
        if operation != "Scan" || std::mem::replace(&mut has_lost, true) {
            return HookAction::Forward;
        }
        let id = json!({ "S": "secret-1" });
        let deletion = json!({ "TableName": body["TableName"], "Key": { "id": id } });
        HookAction::ForwardAfter(Request::of("DeleteItem", &deletion))
    });
}

/// Kills a drill at this call and resumes it. Returns the last report, and whether the drill came as far as that call.
async fn kill_and_resume(is_lossy: bool, last_call: u64, is_delivered: bool) -> (Report, bool) {
    let (service, mut options, folder) = scene().await;
    // The other segments could be read before the item is lost.
    options.segments = 1.try_into().unwrap();
    if is_lossy {
        lose_an_item_once(&service);
    }
    let mortal = Mortal::new(service.target(), last_call, is_delivered);
    let first = async {
        let drill = Drill::new(Plan::new(mortal.clone(), options.clone()).await.unwrap());
        let mut report = drill.run(pending()).await;
        drill.clean_up(&mut report).await;
        report
    };
    let finished = mortal.run(first).await;
    let is_killed = finished.is_none();
    let report = match finished {
        Some(report) => report,
        None => {
            service.advance_s(300.0).await;
            service.drill(options).await
        }
    };
    let is_clean = service.is_clean().await && folder.path().read_dir().unwrap().count() == 0;
    assert!(is_clean, "call {last_call}:\n{}", report.text());
    (report, is_killed)
}

/// Kills at calls that are up to `gap_max` apart, until a drill ends before its kill.
async fn kill_at_calls(gap_max: u64) {
    let mut rng = fastrand::Rng::with_seed(7);
    for (is_lossy, verdict) in [(false, Status::Passed), (true, Status::Failed)] {
        let mut call = 0;
        loop {
            let (report, is_killed) = kill_and_resume(is_lossy, call, rng.bool()).await;
            assert_eq!(report.verdict(), verdict, "call {call}:\n{}", report.text());
            if !is_killed {
                break;
            }
            call += rng.u64(1..=gap_max);
        }
        println!("lossy: {is_lossy}; killed up to call {call}");
        assert!(call > 0);
    }
}

#[tokio::test]
async fn a_killed_drill_keeps_its_verdict_and_leaves_nothing() {
    kill_at_calls(120).await;
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn a_drill_that_is_killed_at_each_call_keeps_its_verdict_and_leaves_nothing() {
    kill_at_calls(1).await;
}

/// Runs a drill until its first Scan, and leaves its copy and its file.
pub async fn interrupt_at_the_scan(service: &Arc<TestService>, options: &Options) {
    let scanning = Arc::new(Notify::new());
    let signal = scanning.clone();
    service.set_hook(move |operation, _| {
        if operation == "Scan" {
            signal.notify_one();
        }
        HookAction::Forward
    });
    let drill = service.plan_drill(options.clone()).await;
    let report = drill.run(scanning.notified()).await;
    assert!(drill.can_resume(&report), "{}", report.text());
}

#[tokio::test]
async fn a_drill_that_is_resumed_too_late_is_unproved_and_cleans_up() {
    for (pause_s, resets_recovery, verdict, printed) in [
        (DAY_S / 2.0, false, Status::Passed, "orders restores"),
        (30.0 * DAY_S, false, Status::Unproved, "after its start"),
        (36.0 * DAY_S, false, Status::Unproved, "cannot go on"),
        (600.0, true, Status::Unproved, "cannot go on"),
    ] {
        for is_of_version_1 in [false, true] {
            let (service, options, folder) = scene().await;
            interrupt_at_the_scan(&service, &options).await;
            if is_of_version_1 {
                let path = options.resume.as_ref().unwrap();
                let mut state: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
                let members = state.as_object_mut().unwrap();
                members.retain(|name, _| name != "record" && name != "began_s");
                state["version"] = json!(1);
                std::fs::write(path, state.to_string()).unwrap();
            }
            if resets_recovery {
                let off = json!({ "TableName": "orders", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": false } });
                service.call_ok("UpdateContinuousBackups", off).await;
            }
            service.advance_s(pause_s).await;
            let report = service.drill(options).await;
            let text = report.text();
            assert!(report.verdict() == verdict && text.contains(printed), "{text}");
            assert!(service.is_clean().await, "{text}");
            assert_eq!(folder.path().read_dir().unwrap().count(), 0);
        }
    }
}

#[tokio::test]
async fn a_saved_failure_does_not_age_and_a_saved_pass_does() {
    for (is_lossy, verdict) in [(true, Status::Failed), (false, Status::Unproved)] {
        let (service, mut options, _folder) = scene().await;
        options.segments = 1.try_into().unwrap();
        if is_lossy {
            lose_an_item_once(&service);
        }
        service.plan_drill(options.clone()).await.run(pending()).await;
        service.advance_s(40.0 * DAY_S).await;
        let report = service.drill(options).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
        assert!(service.is_clean().await);
    }
}
