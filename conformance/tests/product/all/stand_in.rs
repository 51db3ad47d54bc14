//! `lookback check --aws` and `lookback sweep` against a stand-in for DynamoDB: the reference server with realistic
//! timing (restores take 200 seconds) and throttling. Runs are interrupted and killed, and must leave no resources
//! behind.
#![cfg(unix)]

mod as_recorded;
mod command;
mod drill;
mod drill_copy;
mod drill_plan;
mod emulator;
mod gateway;
mod policy;
mod reach;
pub mod rehearsal;
mod service;
mod suite;
mod unattended;

use command::{Lookback, Running, lookback, table_name_with_age};
use emulator::Emulator;
use lookback_reference::Throttling;
use service::StandIn;

/// Selects the test cases that restore tables, delete backups and create tables of every kind. None of them waits as
/// long as a minute.
const CASE_FILTERS: [&str; 3] = ["restore/*", "backup-delete/*", "table/*"];

/// The command that runs the test cases of [`CASE_FILTERS`] on the service.
fn check(service: &StandIn) -> Lookback {
    let mut command = lookback(service, &["check", "--i-accept-costs", "--max-wait", "40"]);
    for filter in CASE_FILTERS {
        command.arg("--filter").arg(filter);
    }
    command
}

/// The clean-up command, set to delete the resources of earlier runs whatever their age.
fn sweep(service: &StandIn, max_wait_s: &str) -> Lookback {
    let mut command = lookback(service, &["sweep", "--i-accept-costs", "--older-than", "0s"]);
    command.args(&["--max-wait", max_wait_s]);
    command
}

/// Starts a run, and returns once it is in the middle of a restore.
async fn start_until_restoring(service: &StandIn) -> Running {
    let args = ["check", "--i-accept-costs", "--filter", "restore/*"];
    let mut running = lookback(service, &args).start();
    service.wait_until_restoring(&mut running).await;
    running
}

#[tokio::test(flavor = "multi_thread")]
async fn a_complete_run_passes_cases_and_leaves_no_resources() {
    let service = StandIn::start(Throttling::Observed).await;
    service.speed_up();
    let output = check(&service).with_json_report("whole").wait_for_exit().await;
    // Failed (1) and inconclusive (3) cases are tolerated here; an error of the run itself (2) is not.
    assert!(matches!(output.status, 0 | 1 | 3), "{}", output.text);
    let verdict_counts = &output.report["figures"];
    assert!(verdict_counts["pass"].as_u64().unwrap() >= 60, "{}", output.text);
    service.assert_no_leftovers(&output).await;
    assert!(service.throttled() > 0, "nothing was throttled");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_interrupted_at_any_point_leaves_no_resources() {
    for (requests, signal) in [(1, "INT"), (25, "TERM"), (160, "INT"), (300, "INT")] {
        let service = StandIn::start(Throttling::Observed).await;
        let mut running = check(&service).start();
        service.wait_for_requests(requests, &mut running).await;
        running.signal(signal);
        // So far the clock ran in real time, in which a restored table stays CREATING for minutes.
        service.speed_up();
        let output = running.wait_for_exit().await;
        output.assert_exit(130, &["interrupted: "]);
        service.assert_no_leftovers(&output).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sweep_cleans_up_after_a_killed_run() {
    for requests in [40, 300] {
        let service = StandIn::start(Throttling::Documented).await;
        let mut running = check(&service).start();
        service.wait_for_requests(requests, &mut running).await;
        running.signal("KILL");
        running.wait_for_exit().await;
        assert!(!service.leftovers().await.is_empty(), "after {requests}");
        service.speed_up();
        let output = sweep(&service, "600").wait_for_exit().await;
        output.assert_exit(0, &[]);
        service.assert_no_leftovers(&output).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sweep_waits_for_restores_in_progress() {
    let service = StandIn::start(Throttling::Observed).await;
    let running = start_until_restoring(&service).await;
    running.signal("KILL");
    running.wait_for_exit().await;
    let leftovers = service.leftovers().await;
    assert!(leftovers.iter().any(|line| line.ends_with("CREATING")));
    // With a short --max-wait, the output lists the remaining resources.
    let short_sweep = sweep(&service, "3");
    let output = short_sweep.wait_for_exit().await;
    output.assert_exit(2, &["left: table lb-"]);
    service.speed_up();
    let output = sweep(&service, "600").wait_for_exit().await;
    output.assert_exit(0, &["deleting backup arn:"]);
    service.assert_no_leftovers(&output).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_signal_exits_at_once_and_prints_a_working_cleanup_command() {
    let service = StandIn::start(Throttling::Observed).await;
    let mut running = start_until_restoring(&service).await;
    running.signal("INT");
    running.wait_for_stderr("interrupted").await;
    running.signal("INT");
    let output = running.wait_for_exit().await;
    output.assert_exit(130, &[]);
    assert!(!service.leftovers().await.is_empty());
    let printed = output.text.lines().find_map(|line| line.strip_prefix("to delete what is left: lookback "));
    let args: Vec<&str> = printed.expect(&output.text).split_whitespace().collect();
    service.speed_up();
    let output = command::isolated_lookback(&args).wait_for_exit().await;
    output.assert_exit(0, &[]);
    service.assert_no_leftovers(&output).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sweep_keeps_recent_and_foreign_resources() {
    let service = StandIn::start(Throttling::Off).await;
    let young = service.create_table(&table_name_with_age(86_400.0)).await;
    let old = service.create_table(&table_name_with_age(8.0 * 86_400.0)).await;
    // The name has no run id, so Lookback did not create this table.
    let foreign = service.create_table("lb-production").await;
    service.speed_up();
    let sweep = |extra_args: &[&str]| {
        let mut command = lookback(&service, &["sweep"]);
        command.args(extra_args);
        command
    };
    let output = sweep(&["--dry-run"]).wait_for_exit().await;
    output.assert_exit(0, &[&format!("would delete table {old}")]);
    assert!(!output.text.contains(&young) && !output.text.contains(&foreign), "{}", output.text);
    assert_eq!(service.leftovers().await.len(), 3);
    let output = sweep(&["--i-accept-costs"]).wait_for_exit().await;
    output.assert_exit(0, &["kept: 1 table, backup or bucket"]);
    let leftovers = service.leftovers().await.join("\n");
    assert!(leftovers.contains(&young) && leftovers.contains(&foreign) && !leftovers.contains(&old), "{leftovers}");
    let (_, advice) = output.text.split_once("if it has ended, add ").unwrap();
    let mut arguments = Vec::from_iter(advice.split_whitespace().take(2));
    arguments.push("--i-accept-costs");
    let output = sweep(&arguments).wait_for_exit().await;
    output.assert_exit(0, &["1 deleted, 0 left"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_request_is_sent_before_costs_are_accepted() {
    let service = StandIn::start(Throttling::Off).await;
    lookback(&service, &["sweep"]).wait_for_exit().await.assert_exit(2, &["--i-accept-costs"]);
    for (command_line, expected) in [
        ("check --case restore/all-items", "add --i-accept-costs"),
        ("soak --seed 1 --seconds 1", "add --i-accept-costs"),
        ("explore --seed 1 --steps 10 --focus items --i-accept-costs --budget 0", "is above --budget 0"),
    ] {
        let output = lookback(&service, &Vec::from_iter(command_line.split(' '))).wait_for_exit().await;
        output.assert_exit(2, &["write request unit", "estimate: $0.", "2024-11-01", expected]);
    }
    assert_eq!(service.requests(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_region_or_missing_credentials_are_errors() {
    let service = StandIn::start(Throttling::Off).await;
    let output = command::isolated_lookback(&["check", "--aws", "--i-accept-costs"]).wait_for_exit().await;
    output.assert_exit(2, &["--region"]);
    let output = lookback(&service, &["check", "--i-accept-costs"]).without_credentials().wait_for_exit().await;
    output.assert_exit(2, &["error: no AWS credentials ("]);
    assert_eq!(output.text.lines().count(), 1, "{}", output.text);
    assert_eq!(service.requests(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn sweep_cleans_up_a_custom_endpoint() {
    let service = StandIn::start(Throttling::Off).await;
    let name = service.create_table(&table_name_with_age(5.0)).await;
    let url = service.url();
    let args = ["sweep", "--endpoint", &url, "--older-than", "0s"];
    let output = command::isolated_lookback(&args).wait_for_exit().await;
    let expected = format!("deleting table {name}\n");
    output.assert_exit(0, &[&expected, "1 deleted, 0 left\n"]);
    service.assert_no_leftovers(&output).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_run_on_a_custom_endpoint_leaves_no_resources() {
    let service = StandIn::start(Throttling::Off).await;
    service.speed_up();
    let url = service.url();
    let args = ["check", "--endpoint", &url, "--filter", "restore/*"];
    let mut running = command::isolated_lookback(&args).start();
    service.wait_for_requests(60, &mut running).await;
    running.signal("TERM");
    let output = running.wait_for_exit().await;
    output.assert_exit(130, &["interrupted: cleaning up"]);
    service.assert_no_leftovers(&output).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn environment_variables_suffice_to_reach_an_emulator_over_tls() {
    let emulator = Emulator::start().await;
    let check_command = |with_ca_bundle: bool| {
        let args = ["check", "--endpoint", &emulator.url, "--profile", "quick"];
        let mut command = command::isolated_lookback(&args).without_credentials();
        command.env("AWS_CONFIG_FILE", emulator.file("config"));
        command.env("AWS_SHARED_CREDENTIALS_FILE", emulator.file("credentials"));
        command.env("AWS_ENDPOINT_URL", &emulator.url);
        if with_ca_bundle {
            command.env("AWS_CA_BUNDLE", emulator.file("ca.pem"));
        }
        // An export, a restore, and a case that needs a second account.
        for case in ["export-full/item-count", "restore/all-items", "system-backup/not-for-another-account"] {
            command.args(&["--case", case]);
        }
        command
    };
    let output = check_command(true).with_json_report("emulator").wait_for_exit().await;
    output.assert_exit(0, &[]);
    let verdicts: Vec<_> = output.report["cases"].as_array().unwrap().iter().map(|case| &case["verdict"]).collect();
    assert_eq!(verdicts, ["pass", "pass", "unsupported"], "{}", output.text);
    let output = check_command(false).wait_for_exit().await;
    output.assert_exit(2, &["certificate"]);
}

/// The CA bundle applies to the S3 client of verify-export too.
#[tokio::test(flavor = "multi_thread")]
async fn verify_export_uses_the_ca_bundle() {
    let emulator = Emulator::start().await;
    let run_verify_export = |with_ca_bundle: bool| {
        let mut command = command::isolated_lookback(&["verify-export", "s3://nightly"]).without_credentials();
        command.env("AWS_SHARED_CREDENTIALS_FILE", emulator.file("credentials"));
        command.env("AWS_ENDPOINT_URL", &emulator.url);
        if with_ca_bundle {
            command.env("AWS_CA_BUNDLE", emulator.file("ca.pem"));
        }
        command.wait_for_exit()
    };
    for (with_ca_bundle, text) in [(true, "NoSuchBucket"), (false, "certificate")] {
        let output = run_verify_export(with_ca_bundle).await;
        output.assert_exit(2, &[text]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_profile_wins_over_keys_in_the_environment_and_is_printed_first() {
    let service = StandIn::start(Throttling::Off).await;
    let config = tempfile::NamedTempFile::new().unwrap();
    let profiles = format!(
        "[default]\nendpoint_url = {}\n\
         [profile other]\naws_access_key_id = 444455556666\naws_secret_access_key = x\nendpoint_url = {}\n",
        crate::closed_port::url(),
        service.url()
    );
    std::fs::write(config.path(), profiles).unwrap();
    let mut command = command::isolated_lookback(&["sweep", "--aws", "--region", "us-east-1", "--dry-run"]);
    command.args(&["--profile-name", "other"]);
    command.env("AWS_CONFIG_FILE", config.path());
    // An endpoint in the environment would win over that of the profile.
    command.env("AWS_ENDPOINT_URL", "");
    let output = command.wait_for_exit().await;
    output.assert_exit(0, &["account 444455556666 "]);
}
