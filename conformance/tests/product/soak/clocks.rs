//! A soak on a clock that cannot be moved, and on one that stands still while Lookback is held up.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{RawAnswer, Request, Unreachable};
use lookback_traffic::AdminOperationKind::RestoreToMillisecond;
use serde_json::Value;

use super::*;
use crate::hooks::modified_target::Hooks;

#[tokio::test(start_paused = true)]
async fn on_aws_a_soak_waits_until_an_instant_of_its_load_can_be_restored() {
    let mut plan = Plan { seconds: 10.0, clients: 2, wait_s_max: 600.0, ..plan(7) };
    plan.profile.deeds = vec![(RestoreToMillisecond, 1)];
    // How long after the start of its window each restore time lies.
    let ages_s = Arc::new(Mutex::new(Vec::new()));
    let (mut starts_s, seen_s) = (BTreeMap::new(), ages_s.clone());
    // The window is a single instant for five minutes, which is longer than the load lasts.
    let backend = ModifiedBackend::new(Service::new(Settings::default()), move |call| {
        let input = call.input.clone();
        if let Some(time_s) = input["RestoreDateTime"].as_f64() {
            let age_s: f64 = time_s - starts_s[&input["SourceTableName"].to_string()];
            seen_s.lock().unwrap().push(age_s);
        }
        let answer = call.forward();
        let output: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let window = &output["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"];
        if let Some(start_s) = window["EarliestRestorableDateTime"].as_f64() {
            starts_s.insert(input["TableName"].to_string(), start_s);
        }
        answer
    });
    let mut target = running_clock::real(Model::with(Box::new(backend)));
    "aws".clone_into(&mut target.description.name);
    assert_passes(&verdict(&record(&plan, target).await));
    let ages_s = ages_s.lock().unwrap();
    assert!(ages_s.iter().any(|it| *it > 0.0), "{ages_s:?}");
}

/// A clock that moves only on request. Some of its readings arrive seconds late, and meanwhile nobody advances it.
#[derive(Default)]
struct LateReadings {
    reading_count: AtomicU32,
    /// The milliseconds that the model has added to its clock for calls, and that no advance has made up for.
    lead_ms: AtomicU32,
}

#[async_trait]
impl Hooks for LateReadings {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        tokio::time::sleep(Duration::from_millis(20)).await;
        self.lead_ms.fetch_add(1, Ordering::Relaxed);
        inner.call(request).await
    }

    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        let lead = Duration::from_millis(self.lead_ms.swap(0, Ordering::Relaxed).into());
        inner.wait(time.saturating_sub(lead)).await
    }

    async fn now(&self, inner: &dyn Target) -> Result<f64, Unreachable> {
        let now_s = inner.now().await;
        if self.reading_count.fetch_add(1, Ordering::Relaxed) % 10 == 9 {
            tokio::time::sleep(Duration::from_secs(3)).await;
        }
        now_s
    }
}

#[tokio::test(start_paused = true)]
async fn a_pause_of_the_run_accuses_no_service_whose_clock_stands_still() {
    let mut plan = Plan { clients: 1, ..plan(4) };
    plan.profile.deeds = vec![(RestoreToMillisecond, 1), (lookback_traffic::AdminOperationKind::Backup, 1)];
    plan.profile.deed_pause_us = (500_000, 1_000_000);
    let model = Model::with(Box::new(Service::new(Settings::default()).with_buckets(Buckets::Absent)));
    let target = ModifiedTarget::with_hooks(Arc::new(model), Arc::new(LateReadings::default()));
    assert_passes(&verdict(&record(&plan, target).await));
}
