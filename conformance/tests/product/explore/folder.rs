//! The folder of `explore --regressions` belongs to the user, also if release 0.6.0 has written it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::check::baseline::{Defect, service};
use crate::program::{CommandOutput, program, run_to_end};

const RIGHT: Defect = |_, _, _, _| None;
const EMPTY_RESTORES: Defect = |_, request, response, _| {
    let name = request["TableName"].as_str()?;
    if name.contains("-restored") || name.contains("-copy") {
        *response.get_mut("Items")? = json!([]);
    }
    None
};

/// Runs only the first programs, with the features that it does not `lack`.
async fn explore(defect: Defect, folder: &Path, lacks: &str, options: &str) -> CommandOutput {
    let (_server, url) = service(defect).await;
    let words =
        format!("explore --endpoint {url} --focus recovery --seed 1 --steps 0 --lacks imports,{lacks} {options}");
    let mut command = program();
    command.args(words.split_whitespace()).arg("--regressions").arg(folder);
    tokio::task::spawn_blocking(move || run_to_end(&mut command)).await.unwrap()
}

fn files(folder: &Path) -> BTreeMap<String, String> {
    let files = folder.read_dir().unwrap().map(|it| it.unwrap());
    BTreeMap::from_iter(
        files.map(|it| (it.file_name().into_string().unwrap(), std::fs::read_to_string(it.path()).unwrap())),
    )
}

/// A shrunk case and an unshrunk one, each with its test, as commit 6df66ef4 has written them.
fn stored_folder() -> TempDir {
    let (folder, root) = (tempfile::tempdir().unwrap(), Path::new(env!("CARGO_MANIFEST_DIR")));
    for (name, text) in files(&root.join("tests/compatibility/6df66ef4/regressions")) {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    folder
}

#[tokio::test(flavor = "multi_thread")]
async fn of_a_stored_folder_only_the_unshrunk_case_is_replaced() {
    let folder = stored_folder();
    let before = files(folder.path());
    let ran = explore(EMPTY_RESTORES, folder.path(), "exports", "").await;
    assert!(ran.status == Some(1) && ran.out.contains("2 replayed; 2 still fail\n"), "{}{}", ran.out, ran.err);
    let after = files(folder.path());
    let changed = after.iter().filter(|(name, it)| before.get(*name) != Some(it));
    assert_eq!(
        Vec::from_iter(changed.map(|it| it.0)),
        [
            "latest-restorable-time-missing-items.json",
            "lookback_helpers.py",
            "test_restore_to_point_in_time_lacks_item_with_use_latest_restorable_time.py"
        ]
    );
    assert!(after.len() == before.len() + 1 && after.contains_key("test_backup_missing_items.py"));
    assert!(after.values().all(|it| !it.contains(folder.path().to_str().unwrap())));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_names_what_passes_what_fails_differently_and_what_is_new() {
    let rejects_restores: Defect =
        |operation, _, _, _| (operation == "RestoreTableFromBackup").then_some("ValidationException");
    let folder = stored_folder();
    let ran = explore(RIGHT, folder.path(), "pitr", "--shrink 0 --tier data").await;
    assert!(ran.out.contains("2 replayed; 1 now passes, 1 not judged\n"), "{}", ran.out);
    let ran = explore(rejects_restores, folder.path(), "exports,system-backups", "--keep-going --shrink-tries 0").await;
    let lines = ran.out.lines().skip_while(|it| !it.starts_with("saved cases")).take(4);
    let text = Vec::from_iter(lines).join("\n").replace(folder.path().to_str().unwrap(), "found");
    insta::assert_snapshot!(text, @r"
    saved cases: 2 replayed; 1 now passes, 1 fails differently, 1 new
      now passes         found/latest-restorable-time-missing-items.json
      fails differently  found/backup-missing-items.json: RestoreTableFromBackup rejects a valid request with HTTP 400 ValidationException
      new                backup: RestoreTableFromBackup rejects a valid request with HTTP 400 ValidationException
    ");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_case_that_is_edited_during_the_run_stays_and_the_shrunk_one_is_the_same_in_each_run() {
    static DRAFT: OnceLock<PathBuf> = OnceLock::new();
    let edits_draft: Defect = |operation, request, response, count| {
        let draft = DRAFT.get().unwrap();
        if let Ok(text) = std::fs::read_to_string(draft) {
            let mut case: Value = text.parse().unwrap();
            case["title"] = json!("my notes");
            lookback_command::write(draft, &case.to_string()).unwrap();
        }
        EMPTY_RESTORES(operation, request, response, count)
    };
    let [plain, edited] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    DRAFT.get_or_init(|| edited.path().join("backup-missing-items.json"));
    explore(EMPTY_RESTORES, plain.path(), "pitr", "").await;
    explore(edits_draft, edited.path(), "pitr", "").await;
    let [plain, edited] = [&plain, &edited].map(|it| files(it.path()));
    assert!(edited["backup-missing-items.json"].contains("my notes"));
    assert_eq!(edited["backup-missing-items-2.json"], plain["backup-missing-items.json"]);
    let test = "test_restore_of_backup_lacks_item.py";
    assert_eq!((plain.len(), edited.len(), &edited[test]), (3, 4, &plain[test]));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_saved_case_passes_on_the_model_and_fails_under_its_printed_command() {
    let (folder, (_server, url)) = (tempfile::tempdir().unwrap(), service(EMPTY_RESTORES).await);
    let run = async |words: &str| {
        let mut command = program();
        command.current_dir(&folder).args(words.split_whitespace());
        let ran = tokio::task::spawn_blocking(move || run_to_end(&mut command));
        ran.await.unwrap()
    };
    let options = "--focus recovery --seed 1 --steps 0 --lacks imports,exports --regressions found";
    let report = run(&format!("explore --endpoint {url} {options}")).await.out;
    let lines = report.lines();
    let repeats = Vec::from_iter(lines.filter_map(|it| it.strip_prefix("  repeat    lookback ")));
    assert!(!repeats.is_empty(), "{report}");
    for words in repeats {
        assert_eq!(run(words).await.status, Some(1), "{words}");
    }
    let on_model = run("check --in-process --case-file found").await;
    assert_eq!(on_model.status, Some(0), "{}", on_model.out);
}
