//! The case of an item program keeps what its failure depends on: the time of day, or chance.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Source;
use lookback_differential_items::ServicePair;
use lookback_explore::judge::exploration::Exploration;
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::report::{ItemReport, ItemRunInfo};
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save::{Drafts, SaveOptions, SaveOutcome, Saver};
use lookback_explore::search::items::explore_saving;
use lookback_explore::search::regressions::load_regressions;
use lookback_explore::settings::{CampaignControl, ItemSettings};
use lookback_in_process::model::Model;
use lookback_reference::Service;
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

const HOUR_S: u32 = 3_600;

/// A service whose GetItem misses an item when `strikes` says so of the hour.
fn missing_items(strikes: impl Fn(u32) -> bool + Send + Sync + 'static) -> TargetFactory {
    let strikes = Arc::new(strikes);
    Arc::new(move || {
        let strikes = strikes.clone();
        let hook = move |call: Call<'_>| {
            let hour = (call.now_us / 1_000_000 / i64::from(HOUR_S) % 24) as u32;
            let is_lookup = call.operation == "GetItem" && call.input["ConsistentRead"] == true;
            let answer = call.forward();
            let has_item = || serde_json::from_slice::<Value>(&answer.body).unwrap()["Item"].is_object();
            match is_lookup && has_item() && strikes(hour) {
                true => response(200, &json!({})),
                false => answer,
            }
        };
        let backend = ModifiedBackend::new(Service::new(Default::default()), hook);
        Arc::new(Model::with(Box::new(backend)))
    })
}

/// Explores a service up to its first failure. Returns the saved case, and the failure report of a failure that depends
/// on the hour.
async fn saved(target: TargetFactory, has_drafts: bool) -> (Case, Option<String>) {
    let pair = ServicePair {
        target,
        reference: missing_items(|_| false),
        permitted: Arc::default(),
        matchers: Arc::default(),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    };
    let plan = ItemSettings { seed: 7, steps: 3_000, jobs: 1, keeps_going: false, programs: Default::default() };
    let folder = tempfile::tempdir().unwrap();
    let mut options = SaveOptions::default();
    options.folder = Some(folder.path().to_owned());
    options.tries_max = 100;
    let drafts = || Drafts::new(folder.path().to_owned(), None, "test".to_owned());
    options.drafts = has_drafts.then(|| Arc::new(drafts()));
    let control = CampaignControl { confirms: true, ..CampaignControl::default() };
    let drafts = options.drafts.as_deref();
    let campaign = explore_saving(&pair, &plan, Default::default(), &control, drafts).await;
    assert_eq!(load_regressions(folder.path()).unwrap().is_empty(), !has_drafts);

    let info =
        ItemRunInfo { target: "service", against: "model", seed: plan.seed, took_s: 1.0, command: "lookback explore" };
    let run = Exploration::new(ItemReport::new(info, campaign), RecoverySummary::default());
    let explorer = Explorer::new(pair.target.clone(), Default::default());
    let (failure_report, is_stopped) = (RefCell::new(None), AtomicBool::new(false));
    let saver = Saver::new(&options, &Source::BuiltIn, &run);
    let saving = saver.save(&explorer, &pair, &plan, &is_stopped, |event| {
        if let SaveOutcome::TimeBound { shrunk } = event.outcome {
            failure_report.replace(Some(shrunk.failure_report(None).text(None)));
        }
    });
    saving.await.unwrap();
    (load_regressions(folder.path()).unwrap().remove(0), failure_report.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_difference_that_comes_once_is_saved_as_flaky() {
    for has_drafts in [false, true] {
        let has_struck = AtomicBool::new(false);
        let once = missing_items(move |_| !has_struck.swap(true, Ordering::Relaxed));
        let (case, _) = saved(once, has_drafts).await;
        assert!(case.found().unwrap().runs > Some(1));
        let file = case.source();
        let check = file["steps"].as_array().unwrap().last().unwrap();
        assert_eq!(check["call"], "GetItem");
        assert!(check["expect"].is_object(), "{check}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_difference_of_the_evening_is_saved_with_its_time_and_told_with_it() {
    let (case, failure_report) = saved(missing_items(|hour| hour >= 18), false).await;
    let time_of_day_s = case.found().unwrap().time_of_day_s.unwrap();
    let hour = time_of_day_s / HOUR_S;
    assert!(hour >= 18, "{hour}");
    let failure_report = failure_report.unwrap();
    assert!(failure_report.contains(&format!("fails if it begins at {hour}:")), "{failure_report}");
}
