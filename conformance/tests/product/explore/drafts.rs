//! `explore --regressions` saves each cause when it is found.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_differential_items::ServicePair;
use lookback_differential_items::known::{KnownCauses, Matchers};
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save::Drafts;
use lookback_explore::search::items::explore_saving;
use lookback_explore::search::regressions::load_regressions;
use lookback_explore::settings::{CampaignControl, ItemSettings, Settings};
use lookback_in_process::model::Model;
use lookback_reference::Service;
use serde_json::json;

use crate::hooks::modified_backend::{ModifiedBackend, response};
use crate::program::{program, run_to_end};

/// GetItem finds nothing, and any other of the operations is rejected.
fn broken_in(operations: &'static [&str]) -> TargetFactory {
    Arc::new(move || {
        let backend = ModifiedBackend::new(Service::new(Default::default()), move |call| {
            match operations.contains(&call.operation) {
                true if call.operation == "GetItem" => response(200, &json!({})),
                true => response(400, &json!({ "__type": "x#ValidationException" })),
                false => call.forward(),
            }
        });
        Arc::new(Model::with(Box::new(backend)))
    })
}

#[tokio::test(start_paused = true)]
async fn a_cause_is_a_case_before_anything_is_shrunk() {
    let folder = tempfile::tempdir().unwrap();
    let drafts = Drafts::new(folder.path().to_owned(), None, "test".to_owned());
    let (mut settings, mut summary) = (Settings::default(), RecoverySummary::default());
    settings.steps = 20;
    let explorer = Explorer::new(broken_in(&["RestoreTableFromBackup"]), settings);
    explorer.explore_saving(&mut summary, Some(&drafts)).await;
    let (cases, mut replayed) = (load_regressions(folder.path()).unwrap(), RecoverySummary::default());
    explorer.replay_noting(&cases, &mut replayed, Some(&drafts)).await;
    assert!(replayed.has_new_findings() && cases.len() == summary.findings.len(), "{summary:?}");

    let pair = ServicePair {
        target: broken_in(&["GetItem"]),
        reference: broken_in(&[]),
        permitted: Arc::default(),
        matchers: Arc::new(Matchers::new(&KnownCauses::default()).unwrap()),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    };
    let plan = ItemSettings { seed: 7, steps: 300, jobs: 1, keeps_going: false, programs: Default::default() };
    let control = CampaignControl::default();
    explore_saving(&pair, &plan, Default::default(), &control, Some(&drafts)).await;
    assert!(control.steps.load(Ordering::Relaxed) > 0);
    assert!(load_regressions(folder.path()).unwrap().len() > cases.len());
}

/// An explorer that saves into `folder`.
fn explorer_of(operations: &'static [&str], folder: &Path) -> (Explorer, Drafts) {
    let drafts = Drafts::new(folder.to_owned(), None, "test".to_owned());
    let mut settings = Settings::default();
    settings.steps = 20;
    (Explorer::new(broken_in(operations), settings), drafts)
}

#[tokio::test(start_paused = true)]
async fn a_saved_case_is_shrunk_later_only_for_its_own_defect_and_if_nobody_has_edited_it() {
    const DEFECT: &[&str] = &["RestoreTableFromBackup"];
    let (folder, mut found) = (tempfile::tempdir().unwrap(), RecoverySummary::default());
    let (explorer, drafts) = explorer_of(DEFECT, folder.path());
    explorer.explore_saving(&mut found, Some(&drafts)).await;
    let replay = async |operations| {
        let ((explorer, drafts), mut summary) = (explorer_of(operations, folder.path()), RecoverySummary::default());
        explorer.replay_noting(&load_regressions(folder.path()).unwrap(), &mut summary, Some(&drafts)).await;
        (summary.findings[0].cause == found.findings[0].cause, drafts.count())
    };
    assert_eq!(replay(DEFECT).await, (true, 1));
    assert_eq!(replay(&["CreateBackup"]).await, (false, 0));

    let case = load_regressions(folder.path()).unwrap().remove(0);
    let mut file = case.source().into_owned();
    std::fs::write(&case.id, format!("{file:#}")).unwrap();
    assert_eq!(replay(DEFECT).await, (true, 1));
    file["why"] = json!("A note of the maintainer");
    std::fs::write(&case.id, file.to_string()).unwrap();
    assert_eq!(replay(DEFECT).await, (true, 0));
}

#[test]
fn failed_says_what_a_file_is_that_is_no_report_of_check() {
    let folder = tempfile::tempdir().unwrap();
    for (content, cause) in [
        (&br#"{ "version": 2, "seed": 1 }"#[..], "another command"),
        (br#"{ "version": 2, "format": "lookback-other" }"#, "this is lookback-other"),
        (b"PK\x03\x04\x14\x00\xff", "unpack it first"),
    ] {
        std::fs::write(folder.path().join("report"), content).unwrap();
        let ran = run_to_end(program().current_dir(&folder).args(["check", "--in-process", "--failed", "report"]));
        assert!(ran.status == Some(2) && ran.err.contains(cause), "{}", ran.err);
    }
}
