//! End-to-end tests of `lookback check --resume FILE`. Only the test advances the clock of the service. The process is
//! killed at many points and restarted. The verdicts must equal those of a run in which Lookback advances the clock
//! itself (a movable clock).
#![cfg(unix)]

mod command;
mod service;

use command::{Invocation, Run, lookback};
use service::Service;

/// Three cases that wait for weeks and one that does not wait. None uses the current-time variable `${now}`.
const CASES: [&str; 4] = [
    "survival/forty-days-later",
    "system-backup/there-after-34-days",
    "system-backup/gone-after-36-days",
    "backup-create/answers-with-backup-details-alone",
];

/// Invokes the program whenever a case is due, until the run is complete. Returns the last result.
async fn run_to_completion(run: &Run, service: &Service) -> Invocation {
    for _ in 0..20 {
        let invocation = run.invoke(service);
        if run.state()["finished"] == true {
            assert!(matches!(invocation.status, 0 | 1), "{}", invocation.text);
            return invocation;
        }
        assert!(matches!(invocation.status, 1 | 3), "{}", invocation.text);
        let due_s = run.first_due_s().expect(&invocation.text);
        service.advance_to(due_s + 0.5).await;
    }
    panic!("the run is unfinished after 20 invocations: {}", run.state());
}

/// Runs each test in its own thread and runtime, because invoking the program blocks.
fn run_concurrently<T: Future<Output = ()> + Send + 'static>(tests: impl IntoIterator<Item = T>) {
    let threads = tests.into_iter().map(|test| {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        std::thread::spawn(move || runtime.block_on(test))
    });
    let threads: Vec<_> = threads.collect();
    for thread in threads {
        thread.join().unwrap();
    }
}

/// Lets pending deletions finish, and asserts that no table or USER backup remains.
async fn assert_clean(service: &Service) {
    service.advance_s(60.0).await;
    assert_eq!(service.tables().await, Vec::<String>::new());
    assert_eq!(service.backups().await, Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn resumed_verdicts_match_those_on_a_movable_clock() {
    for loses_backups in [false, true] {
        let service = Service::start().await;
        let run = Run::new(&format!("verdicts-{loses_backups}"), &CASES);
        let first = run.invoke(&service);
        assert_eq!(first.status, 3, "{}", first.text);
        let verdict_counts = &first.report["figures"];
        assert_eq!((&verdict_counts["pass"], &verdict_counts["pending"]), (&1.into(), &3.into()), "{}", first.text);
        assert!(first.text.contains("3 cases started; the first falls due at 20"), "{}", first.text);
        if loses_backups {
            service.fail_restores();
        }
        let last = run_to_completion(&run, &service).await;
        assert_clean(&service).await;
        let movable_clock_service = Service::start().await;
        if loses_backups {
            movable_clock_service.fail_restores();
        }
        let uninterrupted =
            Run::new(&format!("movable-{loses_backups}"), &CASES).invoke_with_movable_clock(&movable_clock_service);
        assert_eq!(last.verdicts(), uninterrupted.verdicts(), "{}\n{}", last.text, uninterrupted.text);
        assert_eq!(last.verdicts().values().any(|verdict| verdict == "fail"), loses_backups);
        assert_eq!(last.status, i32::from(loses_backups), "{}", last.text);
        // A complete run reports its verdicts again without sending a request.
        let requests = service.requests();
        let repeated_invocation = run.invoke(&service);
        assert_eq!(
            (repeated_invocation.status, service.requests()),
            (last.status, requests),
            "{}",
            repeated_invocation.text
        );
        assert!(
            repeated_invocation.text.starts_with("nothing is left: all 4 cases in "),
            "{}",
            repeated_invocation.text
        );
        assert_eq!(repeated_invocation.verdicts(), last.verdicts());
    }
}

#[test]
fn a_kill_at_any_request_leaks_no_resource_and_loses_no_verdict() {
    run_concurrently([2, 3, 4, 6, 9, 13, 17, 22].map(kill_and_resume));
}

async fn kill_and_resume(request_number: u64) {
    let cases = ["survival/forty-days-later", "system-backup/there-after-34-days"];
    let service = Service::start().await;
    let run = Run::new(&format!("killed-{request_number}"), &cases);
    service.kill_at(request_number);
    let killed = run.invoke(&service);
    assert_eq!(killed.status, -1, "the program never sent request {request_number}: {}", killed.text);
    let recorded_tables = run.tables();
    for table in service.tables().await {
        assert!(recorded_tables.contains(&table), "request {request_number}: {table} is not in the state file");
    }
    let last = run_to_completion(&run, &service).await;
    let all_pass = last.verdicts().values().all(|verdict| verdict == "pass");
    assert!(all_pass && last.verdicts().len() == 2, "request {request_number}: {}", last.text);
    assert_clean(&service).await;
}

#[test]
fn a_case_killed_after_its_wait_resumes_or_restarts() {
    run_concurrently([2, 4, 6, 8].map(kill_after_wait_and_resume));
}

async fn kill_after_wait_and_resume(request_number: u64) {
    let case = ["survival/forty-days-later"];
    let service = Service::start().await;
    let run = Run::new(&format!("killed-late-{request_number}"), &case);
    run.invoke(&service);
    service.advance_to(run.first_due_s().unwrap() + 0.5).await;
    run.invoke(&service);
    let due_s = run.first_due_s().unwrap();
    service.advance_to(due_s + 0.5).await;
    service.kill_at(request_number);
    let killed = run.invoke(&service);
    assert_eq!(killed.status, -1, "the program never sent request {request_number}: {}", killed.text);
    let is_still_suspended = run.first_due_s() == Some(due_s);
    // The first requests are read-only, so the case stays suspended.
    assert!(is_still_suspended || request_number > 3, "request {request_number}");
    let last = run_to_completion(&run, &service).await;
    assert_eq!(last.verdicts()[case[0]], "pass", "request {request_number}: {}", last.text);
    assert_clean(&service).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_after_a_late_resumption_is_indeterminate() {
    let service = Service::start().await;
    // The backup expires after 35 days.
    let run = Run::new("late", &["system-backup/there-after-34-days"]);
    let first = run.invoke(&service);
    let due_s = run.first_due_s().expect(&first.text);
    // The case waits twice: a minute before it deletes its table, then 34 days. Resume the second wait 10 days late.
    service.advance_to(due_s + 0.5).await;
    let second = run.invoke(&service);
    let due_s = run.first_due_s().expect(&second.text);
    service.advance_to(due_s + 10.0 * 86_400.0).await;
    let invocation = run.invoke(&service);
    assert_eq!(invocation.status, 3, "{}", invocation.text);
    assert!(invocation.text.contains("because   continued too late by "), "{}", invocation.text);
    assert!(invocation.text.contains("1 case is not judged; the next run starts it again"), "{}", invocation.text);
    let last = run_to_completion(&run, &service).await;
    assert_eq!(last.verdicts()["system-backup/there-after-34-days"], "pass");
}

#[tokio::test(flavor = "multi_thread")]
async fn mismatches_before_and_after_a_suspension_are_both_reported() {
    let id = "survival/forty-days-later";
    let (service, run) = (Service::start().await, Run::new("mismatch", &[id]));
    let case = r#"{"title": "t", "clauses": ["SURVIVAL-001"], "steps": [
        {"call": "ListTables", "expect": {"body": {"Before": 1}}}, {"wait_s": 86400},
        {"call": "ListTables", "expect": {"body": {"After": 1}}}]}"#;
    std::fs::write(run.corpus().join(format!("cases/{id}.json")), case).unwrap();
    let text = run_to_completion(&run, &service).await.text;
    assert!(text.contains("/Before: 1") && text.contains("also      ListTables returns no After"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_backup_counts_after_its_case_has_started_again() {
    let id = "survival/forty-days-later";
    let case = r#"{"title": "t", "clauses": ["SURVIVAL-001"], "tables": {"t": {}}, "steps": [
        {"call": "CreateBackup", "in": {"TableName": "${t}", "BackupName": "${unique:nightly}"}},
        {"call": "ListBackups", "in": {"TableName": "${t}"}, "expect": {"body": {"BackupSummaries": {"$length": 1}}}},
        {"wait_s": 86400},
        {"call": "PutItem", "in": {"TableName": "${t}", "Item": {"pk": {"S": "a"}}}}]}"#;
    let (service, run) = (Service::start().await, Run::new("forgets", &[id]));
    std::fs::write(run.corpus().join(format!("cases/{id}.json")), case).unwrap();
    service.hide_backups(true);
    let first = run.invoke(&service);
    service.hide_backups(false);
    service.advance_to(run.first_due_s().expect(&first.text) + 3600.0).await;
    // The case is resumed too late, and starts again.
    run.invoke(&service);
    assert_eq!(run.state()["cases"][id]["stage"], "open");
    run.invoke(&service);
    let last = run_to_completion(&run, &service).await;
    assert_eq!((last.status, &*last.verdicts()[id]), (1, "fail"), "{}", last.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn sweep_keeps_the_resources_of_suspended_cases() {
    let service = Service::start().await;
    let run = Run::new("sweep", &["survival/forty-days-later"]);
    run.invoke(&service);
    let tables = service.tables().await;
    assert!(!tables.is_empty() && tables.iter().all(|table| table.starts_with("lb-r")));
    let (url, state_file) = (service.url(), run.state_file().display().to_string());
    let sweep = |extra_args: &[&str]| {
        let mut args = vec!["sweep", "--endpoint", &url, "--older-than", "0s"];
        args.extend(extra_args);
        lookback(&service, &args)
    };
    let invocation = sweep(&[]);
    assert_eq!(invocation.status, 0, "{}", invocation.text);
    assert!(invocation.text.contains("kept: 1 table, backup or bucket of cases that wait"), "{}", invocation.text);
    let invocation = sweep(&["--resume", &state_file]);
    assert!(invocation.text.contains("0 deleted, 0 left"), "{}", invocation.text);
    assert_eq!(service.tables().await, tables);
    // `lb-r` starts the names of a resumable run's resources. Given as an explicit prefix, it deletes them.
    let invocation = sweep(&["--prefix", "lb-r"]);
    assert!(invocation.text.contains("1 deleted, 0 left"), "{}", invocation.text);
    assert_clean(&service).await;
    let before = std::fs::read(run.state_file()).unwrap();
    service.use_access_key(Some("444455556666"));
    let invocation = run.invoke(&service);
    assert_eq!(invocation.status, 2, "{}", invocation.text);
    assert!(invocation.text.contains("this is the account 444455556666"), "{}", invocation.text);
    assert_eq!(std::fs::read(run.state_file()).unwrap(), before);
    // In the account that the run began in, its only table is lost.
    service.use_access_key(None);
    let invocation = run.invoke(&service);
    assert_eq!(invocation.status, 1, "{}", invocation.text);
    let repeat = invocation.report["cases"][0]["repeat"].as_str().unwrap();
    assert!(repeat.contains(" --resume "), "{repeat}");
    assert!(
        invocation.text.contains("a table is lost") && !invocation.text.contains("an earlier run"),
        "{}",
        invocation.text
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_case_that_lost_its_table_fails_although_it_passes_the_next_time() {
    let service = Service::start().await;
    let run = Run::new("lost", &["survival/forty-days-later", "survival/restored-table-outlives-its-source"]);
    run.invoke(&service);
    let tables = run.tables();
    assert!(tables.len() >= 2, "{tables:?}");
    service.delete_table(&tables[0]).await;
    // The remaining 8 s are within `--max-wait`, so the next invocation continues the case.
    service.advance_to(run.first_due_s().unwrap() - 8.0).await;
    let invocation = run.invoke(&service);
    assert!(invocation.text.contains(" is gone; the case fails"), "{}", invocation.text);
    let last = run_to_completion(&run, &service).await;
    assert_eq!(invocation.status, 1, "{}", invocation.text);
    for invocation in [last, run.invoke(&service)] {
        let verdicts = Vec::from_iter(invocation.verdicts().into_values());
        assert_eq!(verdicts, ["fail", "pass"], "{}", invocation.text);
        assert_eq!(invocation.status, 1, "{}", invocation.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_or_mismatched_state_file_is_rejected_and_left_unchanged() {
    let service = Service::start().await;
    let run = Run::new("foreign", &["survival/forty-days-later"]);
    run.invoke(&service);
    let intact_file = std::fs::read(run.state_file()).unwrap();
    let assert_rejected = |bytes: &[u8], args: &[&str], message: &str| {
        std::fs::write(run.state_file(), bytes).unwrap();
        let requests = service.requests();
        let invocation = run.invoke_with(&service, args);
        assert_eq!(invocation.status, 2, "{}", invocation.text);
        assert!(
            invocation.text.starts_with("error: --resume ") && invocation.text.contains(message),
            "{}",
            invocation.text
        );
        assert_eq!(invocation.text.lines().count(), 1, "{}", invocation.text);
        assert_eq!(std::fs::read(run.state_file()).unwrap(), bytes);
        assert_eq!(service.requests(), requests, "{message}");
    };
    let (url, state_file) = (service.url(), run.state_file().display().to_string());
    let args_without_region = ["--aws", "--i-accept-costs", "--endpoint", &url, "--resume", &state_file, "--region"];
    let same_region: Vec<&str> = args_without_region.into_iter().chain(["us-east-1"]).collect();
    let other_region: Vec<&str> = args_without_region.into_iter().chain(["eu-west-1"]).collect();
    assert_rejected(
        &intact_file,
        &other_region,
        "/state/about/region is \"us-east-1\", and this run's is \"eu-west-1\"",
    );
    let other_service = Service::start().await;
    let other_url = other_service.url();
    let mut other_endpoint = same_region.clone();
    other_endpoint[3] = &other_url;
    assert_rejected(&intact_file, &other_endpoint, "/state/about/endpoint is ");
    assert_eq!(other_service.requests(), 0);
    assert_rejected(&intact_file, &["--endpoint", &url, "--resume", &state_file], "/state/about/target is \"aws\"");
    assert_rejected(&intact_file[..intact_file.len() - 1], &same_region, "damaged");
    assert_rejected(&intact_file[..intact_file.len() / 2], &same_region, "damaged");
    assert_rejected(b"", &same_region, "damaged");
    assert_rejected(b"{\"my\": \"file\"}", &same_region, "not a --resume state file");
    // A locked file is rejected.
    let lock = std::fs::File::open(run.folder.join("run.json.lock")).unwrap();
    lock.lock().unwrap();
    assert_rejected(&intact_file, &same_region, "in use by another lookback process");
    drop(lock);
    assert_eq!(run.invoke(&service).status, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_goes_on_with_a_case_that_has_changed_or_is_gone() {
    let service = Service::start().await;
    let run = Run::new("changed", &[]);
    let corpus = run.corpus();
    let case_json = |wait_s: u32| {
        format!(
            r#"{{ "title": "One", "clauses": ["WIRE-001"], "tables": {{ "t": {{}} }}, "steps": [
                 {{ "each": {{ "n": [1, 2] }}, "do": [
                   {{ "call": "PutItem", "in": {{ "TableName": "${{t}}", "Item": {{ "pk": {{ "S": "k${{n}}" }} }} }} }},
                   {{ "wait_s": {wait_s} }} ] }},
                 {{ "items": "${{t}}", "are": [ {{ "pk": {{ "S": "k1" }} }}, {{ "pk": {{ "S": "k2" }} }} ] }} ] }}"#
        )
    };
    for folder in ["cases/own", "targets"] {
        std::fs::create_dir_all(corpus.join(folder)).unwrap();
    }
    let case = corpus.join("cases/own/waits.json");
    std::fs::write(&case, case_json(3600)).unwrap();
    // The file for `--target still` declares that the service's clock cannot be advanced, so the case is suspended.
    let expectations = r#"{ "target": "still", "lacks": ["movable-clock"] }"#;
    std::fs::write(corpus.join("targets/still.json"), expectations).unwrap();
    let (url, state_file) = (service.url(), run.state_file().display().to_string());
    let args = ["--endpoint", &url, "--target", "still", "--resume", &state_file];
    let first = run.invoke_with(&service, &args);
    assert_eq!(first.verdicts()["own/waits"], "pending", "{}", first.text);
    // The case is suspended once in each of its two loop iterations, and then reads both items.
    let invoke_when_due = async |verdict: &str, note: &str| {
        if let Some(due_s) = run.first_due_s() {
            service.advance_to(due_s + 0.5).await;
        }
        let it = run.invoke_with(&service, &args);
        assert_eq!(it.verdicts()["own/waits"], verdict, "{}", it.text);
        assert!(it.text.contains(note), "{}", it.text);
    };
    let forget_the_case = || {
        let mut file: serde_json::Value = serde_json::from_slice(&std::fs::read(run.state_file()).unwrap()).unwrap();
        let entry = file["state"]["cases"]["own/waits"].as_object_mut().unwrap();
        assert!(entry.remove("case").is_some());
        std::fs::write(run.state_file(), format!("{file:#}")).unwrap();
    };
    // The catalogue is never empty.
    let other = r#"{ "title": "Two", "clauses": ["WIRE-001"], "steps": [{ "call": "ListTables" }] }"#;
    std::fs::write(corpus.join("cases/own/other.json"), other).unwrap();

    // The file of an earlier release lacks the case. Its tables stay while it is gone, and a changed one starts again.
    forget_the_case();
    let tables = run.tables();
    std::fs::remove_file(&case).unwrap();
    invoke_when_due("pending", "stays pending").await;
    assert_eq!(run.tables(), tables);
    std::fs::write(&case, case_json(3601)).unwrap();
    invoke_when_due("pending", "own/waits has changed; it starts again").await;
    assert_ne!(run.tables(), tables);

    std::fs::write(&case, case_json(3601).replace("k2", "never written")).unwrap();
    invoke_when_due("pending", "own/waits has changed; this run keeps it").await;
    std::fs::remove_file(&case).unwrap();
    invoke_when_due("pass", "own/waits is not in the catalogue; this run keeps it").await;
    forget_the_case();
    invoke_when_due("pass", "it keeps its verdict").await;
    assert_clean(&service).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn resume_is_rejected_on_a_movable_clock_or_without_an_endpoint() {
    let service = Service::start().await;
    let run = Run::new("refused", &["survival/forty-days-later"]);
    let state_file = run.state_file().display().to_string();
    let invocation = run.invoke_with(&service, &["--endpoint", &service.url(), "--resume", &state_file]);
    assert_eq!(invocation.status, 2);
    assert!(invocation.text.contains("can be moved, and no case has to wait"), "{}", invocation.text);
    let invocation = run.invoke_with(&service, &["--resume", &state_file]);
    assert!(invocation.text.contains("--resume needs --endpoint or --aws"), "{}", invocation.text);
    assert!(!run.state_file().exists());
}
