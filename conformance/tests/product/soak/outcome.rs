//! `lookback soak` reports the same outcome in its exit status, text, JSON and HTML, and an inconclusive run does not
//! pass.

use std::process::Command;

use lookback_reference_server::server::clock::ClockKind;
use serde_json::Value;

use crate::soak::command::folder;
use crate::soak::defective::Defect;
use crate::soak::{serve, with_defect};

/// Runs the program, and checks that its output has no injected escape sequence, noncharacter or CI `::` command.
fn lookback(args: &[&str]) -> (i32, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_lookback")).args(args).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(!text.contains(['\u{1b}', '\u{fffe}']) && !text.contains("\n::"), "{text:?}");
    (output.status.code().unwrap(), text)
}

/// Runs a short soak of the embedded or a defective server, checks its outcome, and returns its history.
/// `reason` is a text that the output must contain.
async fn assert_soak_outcome(defect: Option<Defect>, outcome: (i32, &str), reason: &str) -> String {
    assert_soak_outcome_with(&[], defect, outcome, reason).await
}

async fn assert_soak_outcome_with(
    options: &[&str],
    defect: Option<Defect>,
    (status, verdict): (i32, &str),
    reason: &str,
) -> String {
    let folder = folder(&format!("{defect:?}{}", options.concat()));
    let [json, html, history] = ["json", "html", "jsonl"].map(|name| folder.join(name).display().to_string());
    let mut args = vec!["soak", "--profile=steady", "--seed=1", "--clients=1"];
    if !options.iter().any(|it| it.starts_with("--seconds")) {
        args.push("--seconds=15");
    }
    args.extend(["--json", &json, "--html", &html, "--history", &history]);
    let running = match defect {
        Some(defect) => Some(serve(ClockKind::Real, Box::new(with_defect(defect))).await),
        None => None,
    };
    let endpoint = running.as_ref().map(|running| format!("--endpoint={}", running.url()));
    args.extend(endpoint.as_deref());
    args.extend(options);
    let (actual_status, text) = lookback(&args);
    assert!(actual_status == status && text.contains(reason), "{defect:?}: {actual_status}\n{text}");
    lookback(&["history", "show", &history]);
    let [json, html, history] = [json, html, history].map(|path| std::fs::read_to_string(path).unwrap());
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!([&json["outcome"], &json["verdict"]["outcome"]], [verdict; 2]);
    let label = verdict.replace("unknown", "not judged");
    assert!(text.contains(&format!("verdict   {label}: ")), "{text}");
    assert!(html.contains(&format!("<p>{label}: ")));
    let wrong_item_counts = json["wrong_items"].get(0);
    assert_eq!(wrong_item_counts.is_some(), text.contains("\nitems "), "{text}");
    if let Some(wrong_item_counts) = wrong_item_counts {
        let counts = format!(
            "{} missing, {} extra, {} changed",
            wrong_item_counts["missing"], wrong_item_counts["extra"], wrong_item_counts["changed"]
        );
        assert!(status == 1 && text.contains(&counts) && html.contains(&counts));
    }
    std::fs::remove_dir_all(folder).unwrap();
    history
}

// Each outcome as its exit status and its name in JSON.
const PASS: (i32, &str) = (0, "pass");
const VIOLATION: (i32, &str) = (1, "violation");
const UNKNOWN: (i32, &str) = (3, "unknown");

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_default_run_has_edge_case_data_an_incremental_export_and_a_system_backup() {
    let history = assert_soak_outcome(None, PASS, " incremental export, ").await;
    assert!(history.contains("system-backup"));
    let incremental = history.lines().filter(|line| line.contains("INCREMENTAL_EXPORT"));
    let is_ion: Vec<bool> = incremental.map(|line| line.contains("\"ION\"")).collect();
    assert!(is_ion.contains(&true) && is_ion.contains(&false));
    assert!(history.lines().any(|line| line.contains("export-at") && line.contains("hard_number")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_shortest_run_takes_every_path_and_names_the_one_without_an_artefact() {
    let (short, denied) = (["--seconds=1", "--lacks=exports"], Some(Defect::PitrRestoresDenied));
    let history = assert_soak_outcome_with(&short, None, PASS, "restore to a point in time").await;
    assert!(history.contains("on-demand-backup") && history.contains("system-backup"));
    let named = "left out  no restore to a point in time was judged";
    assert_soak_outcome_with(&short, denied, UNKNOWN, named).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_restore_that_alters_unusual_keys_is_a_violation() {
    assert_soak_outcome(Some(Defect::KeysSanitised), VIOLATION, " missing, ").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_incremental_export_without_its_old_images_is_a_violation() {
    assert_soak_outcome(Some(Defect::OldImagesLost), VIOLATION, " missing, ").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_completed_export_without_a_manifest_is_a_violation() {
    let (defect, reason) = (Some(Defect::ManifestUnnamed), "has no ExportManifest");
    assert_soak_outcome_with(&["--lacks=ion"], defect, VIOLATION, reason).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_wrong_ion_export_is_a_violation() {
    assert_soak_outcome(Some(Defect::IonTooLate), VIOLATION, "(ION)").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_service_without_ion_passes_only_if_it_rejects_ion_or_ion_is_declared_missing() {
    assert_soak_outcome(Some(Defect::IonIgnored), UNKNOWN, "add --lacks ion").await;
    assert_soak_outcome_with(&["--lacks=ion"], Some(Defect::IonIgnored), PASS, "export of a past time").await;
    assert_soak_outcome(Some(Defect::IonUnsupported), PASS, "lacking   ion").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn capabilities_declared_missing_are_not_used() {
    assert_soak_outcome(Some(Defect::PitrDeclined), UNKNOWN, "add --lacks pitr").await;
    let missing_feature_args = ["--lacks", "pitr,transactions,global-indexes,Query"];
    let history =
        assert_soak_outcome_with(&missing_feature_args, Some(Defect::PitrDeclined), PASS, missing_feature_args[1])
            .await;
    for unused in ["ContinuousBackups", "TransactItems", "GlobalSecondary", "KeyCondition"] {
        assert!(!history.contains(unused), "{unused}");
    }
    assert!(history.contains("LocalSecondaryIndexes"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn declaring_missing_features_neither_hides_defects_nor_allows_a_vacuous_pass() {
    assert_soak_outcome_with(&["--lacks=pitr"], Some(Defect::ItemLost), VIOLATION, "1 missing, 0 extra, 0 changed")
        .await;
    assert_soak_outcome_with(&["--lacks=backups,pitr"], None, UNKNOWN, "no backup, restore or export was read").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_backup_that_cannot_be_restored_is_a_violation() {
    assert_soak_outcome(Some(Defect::BackupsVanish), VIOLATION, "cannot be restored").await;
    assert_soak_outcome(Some(Defect::SystemBackupsHidden), VIOLATION, "no SYSTEM backup").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_restore_that_succeeds_on_retry_passes() {
    assert_soak_outcome(Some(Defect::RestoresFlaky), PASS, "SYSTEM backup").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_repeated_cursor_ends_the_scan() {
    assert_soak_outcome(Some(Defect::CursorRepeated), VIOLATION, "Scan repeats a cursor").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_rejected_backup_is_inconclusive_and_its_error_is_sanitised() {
    assert_soak_outcome(Some(Defect::ControlCharactersInError), UNKNOWN, "CreateBackup: Odd").await;
}

#[test]
fn an_empty_history_is_not_judged_in_the_exit_status_and_the_html() {
    let folder = folder("nothing");
    let [history, html] = ["jsonl", "html"].map(|name| folder.join(name).display().to_string());
    std::fs::write(&history, "{\"history\":{\"version\":1}}\n").unwrap();
    let (status, text) = lookback(&["history", "check", &history, "--html", &html]);
    assert_eq!(status, 3, "{text}");
    let page = std::fs::read_to_string(html).unwrap();
    assert!(page.contains("<h1>not judged: "));
    std::fs::remove_dir_all(folder).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_check_of_a_history_names_its_failed_restart_its_scope_and_its_page() {
    let folder = folder("failed-restart");
    let [history, html] = ["jsonl", "html"].map(|name| folder.join(name).display().to_string());
    let running = serve(ClockKind::Real, crate::soak::service(lookback_reference::Choices::exact())).await;
    let endpoint = format!("--endpoint={}", running.url());
    let mut soak = vec!["soak", "--profile=steady", "--seed=1", "--clients=1", "--seconds=10"];
    soak.extend([endpoint.as_str(), "--restart-cmd=exit 3", "--history", history.as_str()]);
    let (status, text) = lookback(&soak);
    let reason = "left out  --restart-cmd failed: `exit` exited with status 3\n";
    assert!(status == 3 && text.contains(reason), "{text}");

    let check = ["history", "check", history.as_str(), "--html", html.as_str()];
    let wrote = format!("wrote {html}\n");
    let (status, text) = lookback(&check);
    assert!(status == 0 && text.ends_with(&wrote), "{text}");
    assert!(text.contains("faults    restart-begun 1, restart-failed 1\nscope     "), "{text}");
    assert!(!text.contains("has no end line"), "{text}");

    let lines = std::fs::read_to_string(&history).unwrap();
    std::fs::write(&history, &lines[..lines.rfind("{\"end\"").unwrap()]).unwrap();
    assert!(lookback(&check).1.contains("has no end line"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback"));
    let output = command.args(check).arg("--json").output().unwrap();
    let json: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(json["ended"], false);
    assert_eq!(json["faults"]["restart-failed"], 1);
    assert_eq!(String::from_utf8(output.stderr).unwrap(), wrote);
    std::fs::remove_dir_all(folder).unwrap();
}
