//! A file of expectations changes which results fail a run, and nothing about how the run works.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};

use super::*;
use crate::program::{CommandOutput, run_to_end};

const SEED: u64 = 7;

fn seeded(steps: u64) -> Settings {
    let mut settings = settings(steps);
    settings.seed = SEED;
    settings
}

/// What `--update-expectations` writes for a service with this defect.
async fn written_on(defect: Defect, steps: u64) -> ExpectedCauses {
    let mut settings = seeded(steps);
    settings.gate.judges_whole_programs = true;
    ExpectedCauses::default().updated(&explore(service(defect), settings).await)
}

async fn compared_with(known: &ExpectedCauses, defect: Defect, steps: u64) -> Exploration {
    let mut settings = seeded(steps);
    settings.gate = known.gate(Tier::Wording);
    settings.avoided = known.avoided_features(SEED);
    explore(service(defect), settings).await
}

#[track_caller]
fn assert_status(run: &Exploration, status: u8) {
    assert_eq!(run.exit_status(), status, "{}", run.recovery);
}

fn rejected_if(is_rejected: bool) -> Option<(u16, Value)> {
    is_rejected.then(|| (400, json!({ "__type": "x#ValidationException" })))
}

const REJECTS_IMPORTS: Defect = |_, operation, _| rejected_if(operation == "ImportTable");
const HAS_BOTH_DEFECTS: Defect = |now_us, operation, request| {
    IGNORES_RESTORE_TIME(now_us, operation, request).or(REJECTS_IMPORTS(now_us, operation, request))
};

#[tokio::test(start_paused = true)]
async fn known_failures_pass_and_new_ones_do_not() {
    let known = written_on(IGNORES_RESTORE_TIME, 100).await;
    assert_status(&compared_with(&known, IGNORES_RESTORE_TIME, 100).await, 0);
    assert_status(&compared_with(&known, HAS_BOTH_DEFECTS, 100).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_repair_changes_no_program() {
    let known = written_on(HAS_BOTH_DEFECTS, 200).await;
    let before = compared_with(&known, HAS_BOTH_DEFECTS, 200).await;
    let after = compared_with(&known, IGNORES_RESTORE_TIME, 200).await;
    assert_status(&after, 0);
    assert!(!known.unseen(&after).is_empty());
    // The file names each program by a checksum of its steps.
    let programs = |run| {
        let file: Value = known.updated(run).text().parse().unwrap();
        Vec::from_iter(file["passed_steps"].as_object().unwrap().keys().cloned())
    };
    assert_eq!(programs(&before), programs(&after));
}

#[tokio::test(start_paused = true)]
async fn a_withdrawn_feature_fails_and_one_that_was_never_offered_passes() {
    for (earlier_defect, status) in [(NO_DEFECT, 1), (CANNOT_RESTORE, 0)] {
        let known = written_on(earlier_defect, 0).await;
        assert_status(&compared_with(&known, CANNOT_RESTORE, 0).await, status);
    }
}

/// Adds an attribute to each item of PutItem that has the attribute `name`.
fn spoil_items_with(name: &str, operation: &str, request: &mut Value) -> Option<(u16, Value)> {
    if operation == "PutItem" && request["Item"].get(name).is_some() {
        request["Item"]["added"] = json!({ "BOOL": true });
    }
    None
}

#[tokio::test(start_paused = true)]
async fn a_new_defect_is_found_although_its_symptom_is_listed() {
    let known_defect: Defect = |_, operation, request| spoil_items_with("n", operation, request);
    // Only the items of the probes have these values.
    let both_defects: Defect = |_, operation, request| {
        let is_of_probe = request["Item"]["g"]["S"] == "first";
        spoil_items_with(if is_of_probe { "g" } else { "n" }, operation, request)
    };
    let known = written_on(known_defect, 100).await;
    assert_status(&compared_with(&known, known_defect, 100).await, 0);
    let run = compared_with(&known, both_defects, 100).await;
    let spread = "live table: changed items, at a step that used to pass";
    let mut findings = run.recovery.findings.iter();
    assert!(findings.any(|it| it.is_new && it.cause == spread), "{}", run.recovery);
}

#[tokio::test(start_paused = true)]
async fn a_known_defect_that_strikes_at_random_is_not_taken_for_a_new_one() {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let loses_some_restores: Defect = |_, operation, _| {
        let is_restore = operation == "RestoreTableFromBackup";
        rejected_if(is_restore && COUNT.fetch_add(1, Ordering::Relaxed).is_multiple_of(5))
    };
    let known = written_on(loses_some_restores, 0).await;
    COUNT.store(2, Ordering::Relaxed);
    let run = compared_with(&known, loses_some_restores, 0).await;
    let mut of_backups = run.recovery.findings.clone();
    of_backups.retain(|it| it.cause.starts_with("backup: "));
    assert!(!of_backups.is_empty() && of_backups.iter().all(|it| !it.is_new), "{}", run.recovery);
}

#[test]
fn a_file_without_a_seed_is_rejected() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = r#"{"version": 1, "seed": null, "recovery": {}, "items": {}}"#;
    fs::write(&file, text).unwrap();
    let error = ExpectedCauses::read(file.path()).unwrap_err();
    assert!(error.0.contains("`seed`"));
}

const EXPLORE: &str = "explore --endpoint model --focus recovery --small-data --seed 7";

fn run_in(folder: &Path, line: &str) -> CommandOutput {
    run_to_end(program().current_dir(folder).args(line.split(' ')))
}

fn read_json(path: &Path) -> Value {
    fs::read_to_string(path).unwrap().parse().unwrap()
}

#[test]
fn the_programs_goals_and_faults_are_those_of_a_run_without_expectations() {
    let folder = tempfile::tempdir().unwrap();
    let results = |options: &str| {
        let line = format!("{EXPLORE} --steps 30 --faults --json run.json{options}");
        let ran = run_in(folder.path(), &line);
        assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
        let mut recovery = read_json(&folder.path().join("run.json"))["recovery"].take();
        recovery["took_s"].take();
        recovery
    };
    let plain = results("");
    assert!(plain["goals"].is_object() && plain["faults"].is_object());
    assert_eq!(results(" --expectations known.json --update-expectations"), plain);
    assert_eq!(results(" --expectations known.json"), plain);
}

#[test]
fn what_the_file_of_another_release_does_not_list_is_not_judged_until_it_is_updated() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, file) = (folder.path(), folder.path().join("known.json"));
    let of_version_1 = json!({
        "version": 1, "seed": 7, "recovery": {}, "items": { "GetItem: a known cause": "data" },
        "left_out": ["imports of CSV"], "situations": true, "every_state": true, "whole_programs": true, "probes": true,
    });
    fs::write(&file, of_version_1.to_string()).unwrap();
    let lacking = |lacks: &str| {
        let gate = "--expectations known.json --junit run.xml";
        run_in(folder, &format!("{EXPLORE} --steps 0 {gate} --lacks {lacks}"))
    };
    assert_eq!(lacking("csv").status, Some(0));

    let CommandOutput { status, out, .. } = lacking("csv,zstd");
    assert_eq!(status, Some(3), "{out}");
    let junit = fs::read_to_string(folder.join("run.xml")).unwrap();
    assert!(junit.contains("<error") && !junit.contains("<failure"));
    let update = out.lines().find_map(|it| it.strip_prefix("update      lookback "));
    let ran = run_in(folder, &update.unwrap().replace('\'', ""));
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);

    let mut updated = read_json(&file);
    assert_eq!(updated["version"], 2);
    assert_eq!(updated["release"], env!("CARGO_PKG_VERSION"));
    assert_eq!(updated["items"], of_version_1["items"]);
    assert_eq!(lacking("csv,zstd").status, Some(0));
    assert_eq!(lacking("csv,zstd,system-backups").status, Some(1));

    updated["release"] = json!("99.0.0");
    fs::write(&file, updated.to_string()).unwrap();
    assert_eq!(lacking("csv,zstd,system-backups").status, Some(3));
}
