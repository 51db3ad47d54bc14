//! Runs `lookback check`, `soak`, `explore` and `sweep` with `--aws` against a local gateway. Covers the documented IAM
//! policy, recording and replay, and expiring credentials.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::StreamExt;
use lookback_check::cli::CheckArgs;
use lookback_client::clock::{self, MovableClock};
use lookback_client::{Need, RateLimitedTarget, Target, Unreachable};
use lookback_engine::judge_many;
use lookback_reference::{Choices, Settings, Throttling};
use lookback_runner::run::{Options, Shared, Verdict};
use lookback_stored_files::recording::Recording;

use crate::all::stand_in::command::{CommandOutput, isolated_lookback, table_name_with_age};
use crate::all::stand_in::gateway::{ACCOUNT, Gateway, TOKEN};
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::hooks::proxy::edit_json;

/// A command line for export and import cases that need no waits. The last case in id order sends no S3
/// prefix, so it is unsupported in a shared bucket.
const CHECK_EXPORTS_AND_IMPORTS: &str = "check --case export-format/checksums-of-manifests --case export-format/members-of-a-full-summary \
    --case import/defaults-are-told --case import/without-a-prefix";

fn verdicts(output: &CommandOutput) -> Vec<&str> {
    output.report["cases"]
        .as_array()
        .expect(&output.text)
        .iter()
        .map(|case| case["verdict"].as_str().unwrap())
        .collect()
}

/// Asserts that the report on the terminal and that of `--json` name the region and the account.
fn assert_names_its_location(output: &CommandOutput, region: &str) {
    let location = format!("region {region}, account {ACCOUNT}");
    assert!(output.text.contains(&location), "{}", output.text);
    assert_eq!([&output.report["region"], &output.report["account"]], [region, ACCOUNT]);
}

#[tokio::test]
async fn exports_and_imports_run_within_the_policy_and_their_recording_replays() {
    let gateway = Gateway::start("us-gov-west-1", Settings::default()).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    let mut command = gateway.lookback(CHECK_EXPORTS_AND_IMPORTS).with_json_report("recorded");
    command.args(&["--budget", "1", "--record", path]);
    let pages = ["--html", "--junit"].map(|option| {
        let page = tempfile::NamedTempFile::new().unwrap();
        command.arg(option).arg(page.path());
        page
    });
    let output = command.wait_for_exit().await;
    assert_eq!(verdicts(&output), ["pass"; 4], "{}", output.text);
    assert_names_its_location(&output, "us-gov-west-1");
    assert_eq!(output.report["target"]["name"], "aws");
    let stored = concat!(env!("CARGO_TARGET_TMPDIR"), "/recorded.json");
    let compared = isolated_lookback(&["compare", stored, stored]);
    compared.wait_for_exit().await.assert_exit(0, &[]);
    for page in pages {
        let page = std::fs::read_to_string(page).unwrap();
        assert!(page.contains(&format!("region us-gov-west-1, account {ACCOUNT}")));
    }
    assert!(!output.text.contains("cannot list"), "{}", output.text);
    gateway.assert_clean(false).await;
    gateway.server.shutdown().await;
    let recording = std::fs::read_to_string(path).unwrap();
    assert!(recording.contains("tableArn") && !recording.contains(ACCOUNT) && !recording.contains(TOKEN));
    let replayed = isolated_lookback(&["check", "--replay", path]).with_json_report("replayed").wait_for_exit().await;
    replayed.assert_exit(0, &["no evidence about DynamoDB"]);
    assert_eq!(verdicts(&replayed), verdicts(&output));
}

#[tokio::test]
async fn a_run_and_a_sweep_stay_below_the_prefix_of_a_shared_bucket() {
    let gateway = Gateway::start("cn-north-1", Settings::default()).await;
    let run = |command_line: &str| gateway.lookback(&format!("{command_line} --bucket my-bucket/lookback"));
    run(SOAK).wait_for_exit().await.assert_exit(2, &["there is no bucket my-bucket"]);
    let client = gateway.client(&gateway.server.url());
    let s3 = client.buckets().unwrap();
    s3.create("my-bucket").await.unwrap();
    let stale_name = table_name_with_age(8.0 * 86_400.0);
    let keys_to_keep = [format!("{stale_name}/x"), "lookback/lb-production/x".to_owned()];
    for key in keys_to_keep.iter().chain([&format!("lookback/{stale_name}/x")]) {
        s3.put("my-bucket", key, Vec::new()).await.unwrap();
    }
    let output = run(CHECK_EXPORTS_AND_IMPORTS).with_json_report("shared-bucket").wait_for_exit().await;
    assert_eq!(verdicts(&output), ["pass", "pass", "pass", "unsupported"], "{}", output.text);
    run("sweep").wait_for_exit().await.assert_exit(0, &["1 deleted, 0 left"]);
    assert_eq!(Vec::from_iter(s3.list("my-bucket", "").await.unwrap().into_iter().map(|it| it.key)), keys_to_keep);
    gateway.assert_clean(true).await;
}

const SOAK: &str = "soak --seed 1 --profile steady --seconds 1 --clients 2";
const EXPLORE: &str = "explore --seed 1 --steps 20 --small-data --max-wait 20";

#[tokio::test]
async fn a_violation_in_a_soak_is_put_down_to_the_model() {
    let gateway = Gateway::start("eu-west-1", Settings::default()).await;
    gateway.after(|operation, _, answer| {
        if operation == "Scan" && answer.status == 200 {
            edit_json(answer, |it| it["Items"] = serde_json::json!([]));
        }
    });
    let output = gateway.lookback(SOAK).wait_for_exit().await;
    output.assert_exit(1, &["probably the model that is wrong", "--history"]);
}

#[tokio::test]
async fn a_soak_and_an_exploration_run_within_the_policy_and_leave_nothing() {
    let gateway = Gateway::start("eu-west-1", Settings::default()).await;
    for command_line in [SOAK, EXPLORE] {
        gateway.log().accesses.clear();
        let command = gateway.lookback(command_line).with_json_report("located");
        let output = command.wait_for_exit().await;
        assert!(matches!(output.status, 0 | 3), "{}", output.text);
        assert_names_its_location(&output, "eu-west-1");
        gateway.assert_clean(false).await;
        // The clean-up command that the run printed must match every table that it created.
        let prefix = output.text.split("--prefix ").nth(1).unwrap().split(' ').next().unwrap();
        let log = gateway.log();
        let created = Vec::from_iter(log.accesses.iter().filter(|it| it.0 == "dynamodb:CreateTable"));
        let matches_sweep_prefix = |arn: &str| {
            arn.split_once(prefix).is_some_and(|(_, rest)| rest.starts_with(|it: char| it.is_ascii_digit()))
        };
        assert!(!created.is_empty() && created.iter().all(|it| matches_sweep_prefix(&it.1)), "{created:?}");
    }
}

#[tokio::test]
async fn expired_credentials_end_a_run_at_once() {
    const ACCEPTED: usize = 15;
    // A case or a program that waits lets another one start, so each accepted request may add one to those in flight.
    const IN_FLIGHT_MAX: usize = 1 + ACCEPTED;
    let explore = format!("{EXPLORE} --jobs 1");
    for command_line in ["check --filter restore/* --jobs 1", SOAK, &explore] {
        let gateway = Gateway::start("eu-west-1", Settings::default()).await;
        gateway.log().requests_per_token_max = Some(ACCEPTED);
        let output = gateway.lookback(command_line).wait_for_exit().await;
        output.assert_exit(2, &["the credentials have expired", "to delete what is left: lookback sweep --aws"]);
        // After the expiry, only the requests in flight may arrive, each once more with renewed credentials.
        let rejected = gateway.log().requests_by_token[TOKEN] - ACCEPTED;
        assert!(rejected <= 2 * IN_FLIGHT_MAX, "{command_line}: {rejected}");
        assert!(!gateway.leftovers().await.is_empty());
    }
}

/// The documented recipe for IAM Identity Center, with a script in place of the AWS CLI.
#[tokio::test]
async fn a_credential_process_renews_expired_credentials() {
    let gateway = Gateway::start("eu-west-1", Settings::default()).await;
    gateway.log().requests_per_token_max = Some(1);
    let folder = tempfile::tempdir().unwrap();
    let (script, config) = (folder.path().join("keys"), folder.path().join("config"));
    std::fs::write(
        &script,
        format!(
            r#"echo '{{"Version": 1, "AccessKeyId": "{ACCOUNT}", "SecretAccessKey": "x", "SessionToken": "'$$'"}}'"#
        ),
    )
    .unwrap();
    std::fs::write(&config, format!("[profile lookback]\ncredential_process = sh '{}'\n", script.display())).unwrap();
    let mut command =
        gateway.lookback("check --case import/defaults-are-told --profile-name lookback").with_json_report("renewed");
    command.env("AWS_CONFIG_FILE", config);
    assert_eq!(verdicts(&command.wait_for_exit().await), ["pass"]);
    gateway.assert_clean(false).await;
}

/// The case runner treats the target as running in real time, but each wait advances the server's clock instead of
/// sleeping.
struct FastForward(MovableClock);

#[async_trait]
impl Hooks for FastForward {
    async fn wait(&self, _: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        self.0.advance(time.as_secs_f64()).await.map(drop)
    }

    async fn now(&self, _: &dyn Target) -> Result<f64, Unreachable> {
        self.0.now().await
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; .ci/run full runs it"]
async fn all_short_cases_run_within_the_policy_and_their_recordings_replay() {
    let (corpus, mut args) = (lookback_case_format::corpus::shared().unwrap(), CheckArgs::default());
    args.aws.aws = true;
    let cases: Vec<_> = corpus
        .cases
        .iter()
        .filter(|case| case.needs.iter().all(|need| *need == Need::TwoRegions))
        .filter(|case| case.waits_s() < 86_400.0)
        .collect();
    // docs/aws.md says which of them need more than the default `--max-wait`.
    let beyond_default = cases.iter().filter(|it| it.waits_s() > args.wait_s_max());
    assert_eq!(
        Vec::from_iter(beyond_default.map(|it| it.id.as_str())),
        [
            "data-backup/story-time-to-live-off",
            "data-incremental/situation-backups",
            "data-incremental/situation-tables",
            "data-pitr/story-time-to-live-off"
        ]
    );
    assert!(cases.iter().all(|it| it.waits_s() <= 18_000.0));
    // Each batch has its own server, because its cases move the clock.
    let batches = cases.chunks(25).map(async |cases| {
        let gateway =
            Gateway::start("eu-west-1", Settings { choices: Choices::typical(), throttling: Throttling::Documented })
                .await;
        let clock = MovableClock::probe(&(gateway.server.url() + clock::PATH)).await.unwrap();
        let client = RateLimitedTarget::new(Arc::new(gateway.client(&gateway.url)));
        let target = ModifiedTarget::with_hooks(Arc::new(client), Arc::new(FastForward(clock)));
        let target: Arc<dyn Target> = Arc::new(target);
        let (mut problems, file) = (Vec::new(), tempfile::NamedTempFile::new().unwrap());
        for case in cases.chunks(1) {
            // The recording of the requests gets the wait limit of a real `--aws` run. The run itself has no limit, so
            // each wait is a single clock advance.
            let mut options = Options {
                wait_s_max: args.wait_s_max().max(case[0].waits_s()),
                poll_s_max: Some(args.wait_s_max()),
                ..Options::new()
            };
            let recorder =
                lookback_runner::replay::start_recording(file.path(), target.as_ref(), case, &options, &[], "")
                    .unwrap();
            options.shared = Arc::new(Shared::default().with_recorder(Some(recorder)));
            options.wait_s_max = f64::INFINITY;
            let shared_target = target.clone();
            let run = judge_many(move || shared_target.clone(), case, 1, &options, |_| {}).await.unwrap().remove(0);
            // A case that polls for up to a day may time out before it reaches the state that it tests.
            let polls_for_a_day = case[0].source().to_string().contains("within a day");
            let is_acceptable =
                matches!(run.verdict, Verdict::Pass | Verdict::Unspecified) || (run.is_not_shown() && polls_for_a_day);
            if !is_acceptable {
                problems.push(format!(
                    "{} {:?} {:?}",
                    run.id,
                    run.reason,
                    run.failure.map(|it| lookback_findings::words::summary(&it))
                ));
            }
            assert!(!std::fs::read_to_string(file.path()).unwrap().contains(&format!(":{ACCOUNT}:")), "{}", run.id);
            problems.extend(
                lookback_runner::replay::replay(Recording::open(file.path()).unwrap(), case, |_| {})
                    .await
                    .unwrap()
                    .changed,
            );
        }
        problems.extend(
            crate::all::stand_in::policy::denied(&gateway.log().accesses, "aws", false)
                .iter()
                .map(|it| format!("denied: {it:?}")),
        );
        gateway.server.shutdown().await;
        problems
    });
    let problems = futures::stream::iter(batches).buffer_unordered(4).concat().await;
    assert!(problems.is_empty(), "{problems:#?}");
}
