//! `check` beside a baseline, and a file of expectations beside defects that strike by chance.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::response::Response;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running};
use serde_json::{Value, json};

use crate::hooks::proxy::{self, Incoming};
use crate::program::{CommandOutput, program, run_to_end};

mod notes;
mod repairs_and_wrecks;
mod table;

const RESTORE: &str = "--case backup-create/later-writes-do-not-change-it";

/// Changes a response, and may return another error instead. It is given the request, and how often it has struck.
pub type Defect = fn(&str, &Value, &mut Value, &AtomicUsize) -> Option<&'static str>;

/// Takes items out of each Scan of a restored table.
fn lose(request: &Value, response: &mut Value, keys: impl FnOnce() -> &'static [&'static str]) -> Option<&'static str> {
    request["TableName"].as_str().filter(|it| it.ends_with("-restored"))?;
    let (items, keys) = (response.get_mut("Items")?.as_array_mut()?, keys());
    items.retain(|it| !keys.contains(&it["pk"]["S"].as_str().unwrap()));
    None
}

const LOSES_ONE: Defect = |_, request, response, _| lose(request, response, || &["changed"]);
const LOSES_TWO: Defect = |_, request, response, _| lose(request, response, || &["changed", "kept"]);
const LOSES_ONE_OR_TWO: Defect = |_, request, response, count| {
    lose(request, response, || match count.fetch_add(1, Ordering::Relaxed) % 3 {
        0 => &["changed"],
        _ => &["changed", "kept"],
    })
};
const LACKS_RESTORES: Defect =
    |operation, _, _, _| (operation == "RestoreTableFromBackup").then_some("UnknownOperationException");

pub async fn service(defect: Defect) -> (Running, String) {
    let hook = |state: Arc<(Defect, AtomicUsize)>, request: Incoming| async move {
        let mut response = request.forward(request.headers()).await.unwrap();
        let (input, mut error) = (serde_json::from_slice(&request.body).unwrap_or_default(), None);
        if let Some(operation) = request.operation().filter(|_| response.status == 200) {
            proxy::edit_json(&mut response, |body| error = state.0(operation, &input, body, &state.1));
        }
        match error.map(|it| json!({ "__type": it }).to_string()) {
            Some(error) => Response::builder()
                .status(if error.contains("Internal") { 500 } else { 400 })
                .body(error.into())
                .unwrap(),
            None => proxy::relay(response),
        }
    };
    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    proxy::start(config, Arc::new((defect, AtomicUsize::new(0))), hook).await
}

async fn check(folder: &Path, words: String) -> CommandOutput {
    let mut command = program();
    command.current_dir(folder).arg("check").args(words.split(' '));
    tokio::task::spawn_blocking(move || run_to_end(&mut command)).await.unwrap()
}

async fn against(baseline: Defect, change: Defect, folder: &Path, options: &str) -> CommandOutput {
    let ((_first, baseline), (_second, change)) = (service(baseline).await, service(change).await);
    check(folder, format!("--baseline-endpoint {baseline} --endpoint {change} {options}")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn one_more_lost_item_leads_every_report_and_is_all_that_runs_again() {
    let folder = tempfile::tempdir().unwrap();
    let other = "--case backup-create/second-backup-is-full-again";
    let options = format!("{RESTORE} {other} --json r.json --html r.html --junit r.xml");
    let CommandOutput { status, out, err } = against(LOSES_ONE, LOSES_TWO, folder.path(), &options).await;
    assert_eq!(status, Some(1), "{out}{err}");
    assert!(out.starts_with("WORSE: 1 worse, 0 better"), "{out}");
    assert!(
        out.contains(r#"expected  the item {pk: "kept"}"#) && !out.contains(r#"the item {pk: "changed"}"#),
        "{out}"
    );
    let read = |name| std::fs::read_to_string(folder.path().join(name)).unwrap();
    assert!(read("r.xml").contains(r#"<failure message="backup: wrong items""#));
    let page = read("r.html");
    assert!(page.find("got worse: the restore of a backup").unwrap() < page.find("Fix first").unwrap());
    let again = against(LOSES_TWO, LOSES_ONE, folder.path(), "--failed r.json").await;
    assert_eq!(again.status, Some(0), "{}", again.out);
    assert!(again.out.contains(" 1 case in "), "{}", again.out);
    assert!(again.out.starts_with("passed: 0 worse, 1 better"), "{}", again.out);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_items_on_a_path_that_the_baseline_was_never_asked_for_do_not_pass() {
    let folder = tempfile::tempdir().unwrap();
    let stops_early: Defect = |operation, request, _, _| {
        let is_of_case = request["TableName"].to_string().ends_with("-music\"");
        (operation == "CreateTable" && is_of_case).then_some("ValidationException")
    };
    let ran = against(stops_early, LOSES_ONE, folder.path(), RESTORE).await;
    let is_named = ran.out.contains("only the change has lost data: backup");
    assert!(ran.status == Some(3) && is_named, "{}", ran.out);
    let ran = against(stops_early, |_, _, _, _| None, folder.path(), RESTORE).await;
    assert_eq!(ran.status, Some(0), "{}", ran.out);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operation_that_goes_is_worse_and_one_that_comes_shows_its_defects() {
    let folder = tempfile::tempdir().unwrap();
    let gone = against(LOSES_ONE, LACKS_RESTORES, folder.path(), RESTORE).await;
    assert_eq!(gone.status, Some(1), "{}", gone.out);
    assert!(gone.out.contains("got worse: RestoreTableFromBackup rejects"), "{}", gone.out);
    let new = against(LACKS_RESTORES, LOSES_ONE, folder.path(), RESTORE).await;
    assert_eq!(new.status, Some(3), "{}", new.out);
    let accept = new.out.split_once("--accept ").unwrap().1.lines().next().unwrap();
    let options = format!("{RESTORE} --accept {accept}");
    let accepted = against(LACKS_RESTORES, LOSES_ONE, folder.path(), &options).await;
    assert_eq!(accepted.status, Some(0), "{}", accepted.out);
    assert!(
        new.out.contains("newly visible: the restore of a backup lacks 1 item")
            && new.out.contains("  RestoreTableFromBackup  <backup of"),
        "{}",
        new.out
    );
    let nothing = against(LACKS_RESTORES, LACKS_RESTORES, folder.path(), RESTORE).await;
    assert_eq!(nothing.status, Some(3), "{}", nothing.out);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_is_not_blamed_for_a_defect_of_the_live_table_that_both_builds_have() {
    const HIDES_LATER_ITEM: Defect = |operation, request, response, _| {
        let is_live = !request["TableName"].as_str()?.ends_with("-restored");
        let items = response.get_mut("Items")?.as_array_mut()?;
        if operation == "Scan" && is_live {
            items.retain(|it| it["pk"]["S"] != "added");
        }
        None
    };
    const HAS_BOTH: Defect = |operation, request, response, count| {
        HIDES_LATER_ITEM(operation, request, response, count);
        LOSES_ONE(operation, request, response, count)
    };
    let folder = tempfile::tempdir().unwrap();
    let ran = against(HAS_BOTH, HIDES_LATER_ITEM, folder.path(), RESTORE).await;
    assert!(ran.status == Some(0) && ran.out.contains("got better"), "{}", ran.out);
    let ran = against(LOSES_ONE, HIDES_LATER_ITEM, folder.path(), RESTORE).await;
    assert_eq!(ran.status, Some(1), "{}", ran.out);
}

#[tokio::test(flavor = "multi_thread")]
async fn server_errors_that_a_retry_gets_past_are_worse() {
    const FAILS_AT_TIMES: Defect = |operation, _, _, count| {
        let strikes = || count.fetch_add(1, Ordering::Relaxed) % 2 == 0;
        (operation == "DescribeBackup" && strikes()).then_some("InternalServerError")
    };
    let folder = tempfile::tempdir().unwrap();
    let CommandOutput { status, out, .. } = against(|_, _, _, _| None, FAILS_AT_TIMES, folder.path(), RESTORE).await;
    assert!(status == Some(1) && out.contains("DescribeBackup returns HTTP 500"), "{out}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_baseline_that_does_not_respond_is_named_in_the_junit_report() {
    let (folder, (_server, url)) = (tempfile::tempdir().unwrap(), service(LOSES_ONE).await);
    let closed = crate::closed_port::url();
    let options = format!("--baseline-endpoint {closed} --endpoint {url} {RESTORE} --junit r.xml");
    assert_eq!(check(folder.path(), options).await.status, Some(2));
    let xml = std::fs::read_to_string(folder.path().join("r.xml")).unwrap();
    assert!(xml.contains("<error") && xml.contains("the baseline: "), "{xml}");
}

#[tokio::test(flavor = "multi_thread")]
async fn options_that_a_comparison_cannot_honour_are_rejected() {
    let (folder, url) = (tempfile::tempdir().unwrap(), crate::closed_port::url());
    for (options, advice) in [
        ("--baseline-cmd a{port} --start-cmd a{port} --level survives".to_owned(), "needs a soak"),
        ("--baseline-cmd a{port} --start-cmd a{port} --target-version 1".to_owned(), "cannot be used with"),
        (format!("--endpoint {url} --accept a/b"), "--baseline-cmd"),
        (format!("--endpoint {url} --accept a/b --expectations a"), "cannot be used with"),
        (format!("--baseline-cmd a{{port}} --endpoint {url}"), "needs --start-cmd"),
        (format!("--baseline-endpoint {url} --endpoint {url}"), "the same service"),
        ("--baseline-cmd a{port} --start-cmd a{port} --expectations a".to_owned(), "cannot be used with"),
    ] {
        let CommandOutput { status, err, .. } = check(folder.path(), options + " --filter consistency/").await;
        assert!(status == Some(2) && err.contains(advice), "{err}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_tells_a_loss_that_varies_from_one_that_has_grown() {
    let folder = tempfile::tempdir().unwrap();
    let gate = |url: &str| format!("--endpoint {url} {RESTORE} --expectations known.json");
    let (_server, url) = service(LOSES_ONE_OR_TWO).await;
    check(folder.path(), gate(&url) + " --update-expectations").await;
    let varying = check(folder.path(), gate(&url)).await;
    assert_eq!(varying.status, Some(0), "{}", varying.out);
    assert!(varying.out.contains("unsteady"), "{}", varying.out);
    let (_server, url) = service(LOSES_TWO).await;
    let grown = check(folder.path(), gate(&url) + " --html r.html").await;
    assert_eq!(grown.status, Some(1), "{}", grown.out);
    let page = std::fs::read_to_string(folder.path().join("r.html")).unwrap();
    assert!(page.contains("the restore of a backup lacks 2 items"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_does_not_depend_on_how_many_writes_meet_a_busy_table() {
    fn busy_for(request_count: usize, operation: &str, left: &AtomicUsize) -> Option<&'static str> {
        if operation == "UpdateTable" {
            left.store(request_count, Ordering::Relaxed);
        }
        let takes_one = || left.try_update(Ordering::Relaxed, Ordering::Relaxed, |it| it.checked_sub(1));
        (operation.contains("Item") && takes_one().is_ok()).then_some("ResourceInUseException")
    }
    let folder = tempfile::tempdir().unwrap();
    let gate = |url| format!("--endpoint {url} --case data-backup/situation-indexes --expectations known.json");
    let (_slow, url) = service(|operation, _, _, left| busy_for(1, operation, left)).await;
    check(folder.path(), gate(url) + " --update-expectations").await;
    let (_fast, url) = service(|operation, _, _, left| busy_for(9, operation, left)).await;
    let CommandOutput { status, out, .. } = check(folder.path(), gate(url)).await;
    assert!(status == Some(0) && out.contains("1 verdict other than pass"), "{out}");
}
