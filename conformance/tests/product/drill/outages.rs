//! A drill outlasts outages of up to a minute, at any moment, with the right verdict and without leftovers.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use fastrand::Rng;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_drill::report::Status;
use lookback_drill::{Drill, Options, Origin, Plan};
use lookback_reference::Choices;
use serde_json::json;
use tokio::time::Instant;

use super::service::{HookAction, TestService};
use crate::hooks::modified_target::{Delivery, Hooks, ModifiedTarget};

/// A service whose DynamoDB, S3 and clock fail together.
struct Unreliable {
    /// The source of the outages, the end of the latest one, and their number.
    outages: Mutex<(Rng, Instant, u32)>,
}

#[async_trait]
impl Hooks for Unreliable {
    fn delivery(&self) -> Delivery {
        let (rng, end, count) = &mut *self.outages.lock().unwrap();
        if Instant::now() < *end {
            return Delivery::RequestLost;
        }
        if rng.u8(..40) > 0 {
            return Delivery::Intact;
        }
        *end = Instant::now() + Duration::from_secs(rng.u64(..=60));
        *count += 1;
        Delivery::ResponseLost
    }

    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        match self.delivery().send(inner.call(request)).await {
            Err(_) if self.outages.lock().unwrap().2.is_multiple_of(3) => {
                Ok(RawAnswer { status: 500, ..RawAnswer::default() })
            }
            answer => answer,
        }
    }

    async fn now(&self, inner: &dyn Target) -> Result<f64, Unreachable> {
        self.delivery().send(inner.now()).await
    }
}

/// Runs a drill on a paused clock, and returns the number of its outages. In every fourth seed, the restore loses an
/// item.
async fn drill_through_outages(seed: u64) -> u32 {
    let (service, is_broken) = (TestService::new(Choices::exact(), 3_600.0).await, seed % 4 == 3);
    service.set_hook(move |operation, body| match operation {
        "Scan" if is_broken => {
            let deletion = json!({ "TableName": body["TableName"], "Key": { "id": { "S": "secret-1" } } });
            HookAction::ForwardAfter(Request::of("DeleteItem", &deletion))
        }
        _ => HookAction::Forward,
    });
    let network = Arc::new(Unreliable { outages: Mutex::new((Rng::with_seed(seed), Instant::now(), 0)) });
    let target = ModifiedTarget::with_hooks(service.target(), network.clone());
    let options = Options { heartbeat_period: Duration::from_secs(600), ..service.options(Origin::Latest) };
    let run = async {
        let drill = Drill::new(Plan::new(Arc::new(target), options).await.unwrap());
        let mut report = drill.run(std::future::pending()).await;
        drill.clean_up(&mut report).await;
        report
    };
    // A paused clock does not advance by itself while the comparison's threads run.
    let advance = async {
        loop {
            tokio::task::spawn_blocking(|| std::thread::sleep(Duration::from_millis(2))).await.unwrap();
            tokio::time::advance(Duration::from_secs(1)).await;
        }
    };
    let report = tokio::select! { report = run => report, () = advance => unreachable!() };
    let verdict = if is_broken { Status::Failed } else { Status::Passed };
    let is_settled =
        report.checks.iter().all(|it| it.status != Status::Error) && !report.text().contains("not compared");
    assert!(report.verdict() == verdict && is_settled, "seed {seed}:\n{}", report.text());
    assert!(service.is_clean().await, "seed {seed}");
    network.outages.lock().unwrap().2
}

#[tokio::test(start_paused = true)]
async fn a_drill_outlasts_outages() {
    let mut outages = 0;
    for seed in 0..4 {
        outages += drill_through_outages(seed).await;
    }
    assert!(outages > 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "takes a minute; .ci/run full runs it"]
async fn a_drill_outlasts_outages_in_a_hundred_seeds() {
    let mut outages = 0;
    for seed in 0..100 {
        outages += drill_through_outages(seed).await;
    }
    println!("{outages} outages");
    assert!(outages >= 100);
}

#[tokio::test]
async fn a_copy_has_disappeared_only_if_it_was_seen_and_stays_away() {
    // The polls of the copy that do not find it. 150 of them last for more than ten minutes.
    for (misses, problem) in
        [(0..150, None), (1..3, None), (0..u32::MAX, Some("has not found")), (1..u32::MAX, Some("has disappeared"))]
    {
        let service = TestService::new(Choices::typical(), 3_600.0).await;
        let (mut is_restoring, mut polls) = (false, 0..);
        service.set_hook(move |operation, body| {
            is_restoring |= operation == "RestoreTableToPointInTime";
            let is_poll = is_restoring && operation == "DescribeTable" && body["TableName"] != "orders";
            match is_poll && misses.contains(&polls.next().unwrap()) {
                true => HookAction::Reject("ResourceNotFoundException"),
                false => HookAction::Forward,
            }
        });
        let drill = service.plan_drill(service.options(Origin::Latest)).await;
        let report = drill.run(std::future::pending()).await;
        let (text, verdict) = (report.text(), problem.map_or(Status::Passed, |_| Status::Error));
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert_eq!(report.verdict(), verdict, "{text}");
        assert!(problem.is_none_or(|it| text.contains(it)), "{text}");
    }
}
