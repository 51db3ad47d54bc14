//! What item programs cannot judge is counted, and a table that never becomes ACTIVE is held against the service.

use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{RawAnswer, Request, Unreachable};

use super::*;
use crate::hooks::modified_target::{EditResponse, Hooks, ModifiedTarget};

fn with_unmoved_timers(target: TargetFactory) -> ServicePair {
    ServicePair { has_unmoved_timers: true, ..pair(target, &KnownCauses::default()) }
}

/// A correct service whose timers do not notice a jump of its clock.
#[derive(Default)]
struct UnmovedTimers {
    /// How far the clock is ahead of the timers.
    jumped: Mutex<Duration>,
}

#[async_trait]
impl Hooks for UnmovedTimers {
    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        let noticed = time.min(Duration::from_secs(10));
        *self.jumped.lock().unwrap() += time - noticed;
        inner.wait(noticed).await
    }

    async fn now(&self, inner: &dyn Target) -> Result<f64, Unreachable> {
        let jumped = *self.jumped.lock().unwrap();
        Ok(inner.now().await? + jumped.as_secs_f64())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_needs_an_unmoved_timer_is_left_out_and_fails_nothing() {
    let target: TargetFactory =
        Arc::new(|| Arc::new(ModifiedTarget::with_hooks(model()(), Arc::new(UnmovedTimers::default()))));
    let (control, pair) = (CampaignControl::default(), with_unmoved_timers(target));
    let campaign = explore(&pair, &plan(6_000, true), &control).await;
    assert!(campaign.causes.is_empty(), "{:?}", campaign.causes.keys());
    let incidents = control.incidents.incidents();
    assert!(incidents.text(None).contains("not judged: a request whose token or limit was to expire"));
    assert!(!incidents.fail_run());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unmoved_timer_hides_no_other_defect() {
    let count = |campaign: CampaignResult| -> usize { campaign.causes.values().map(|it| it.examples.len()).sum() };
    let plan = plan(6_000, true);
    assert_eq!(
        count(run_campaign(&with_unmoved_timers(forward_only_model()), &plan).await),
        count(run_campaign(&pair(forward_only_model(), &KnownCauses::default()), &plan).await)
    );
}

#[tokio::test(start_paused = true)]
async fn a_table_that_never_becomes_active_fails_once_it_has_had_real_time() {
    let stays_creating: EditResponse = |_: &Request, answer: &mut RawAnswer| {
        let text = String::from_utf8_lossy(&answer.body);
        answer.body = text.replace("\"ACTIVE\"", "\"CREATING\"").into_bytes();
    };
    let target: TargetFactory = Arc::new(move || {
        let mut target = ModifiedTarget::with_hooks(model()(), Arc::new(stays_creating));
        // A service behind HTTP may work in real time.
        target.description.http = true;
        Arc::new(target)
    });
    let pair = pair(target, &KnownCauses::default());
    for (wait_s_max, failures) in [(20, &[][..]), (75, &["a table is still CREATING after days"])] {
        let control = CampaignControl { wait_max: Some(Duration::from_secs(wait_s_max)), ..CampaignControl::default() };
        explore(&pair, &plan(100, true), &control).await;
        assert_eq!(control.incidents.incidents().failures(), failures);
    }
}
