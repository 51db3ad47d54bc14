//! Faults: each check fails a broken service and passes correct ones, as a case, in `explore`, and as a written test.

mod import;
pub mod service;

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_case_format::case::fault::Fault;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Corpus;
use lookback_case_format::program::Program;
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::Explorer;
use lookback_explore::settings::Settings;
use lookback_reference::Choices;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Server};
use lookback_reproduce::files::Folder;
use lookback_reproduce::{Limits, Reproduction, TrackedFailure, reproduce, test_of_whole_case};
use lookback_runner::run::{CaseResult, Options, Shared, UnsupportedCapabilities, Verdict, judge_program};
use serde_json::{Value, json};

use crate::trial;
use service::Defect;

const ALL_FAULTS: [Fault; 6] =
    [Fault::CleanStop, Fault::Kill, Fault::LostResponse, Fault::Disconnect, Fault::Duplicate, Fault::LostRequest];

/// The server wants one, and does not verify it.
const SIGNATURE: &str = "Authorization: AWS4-HMAC-SHA256 Credential=111122223333/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0";

/// A defect, the steps that show it on the table `t`, and the title of their shrunk case.
struct Row(&'static str, Defect, Value, &'static str);

fn with(mut step: Value, fault: &str) -> Value {
    step["fault"] = fault.into();
    step
}

fn rows() -> Vec<Row> {
    let call = |operation: &str, input: Value| json!({ "call": operation, "in": input });
    let restart = |input: Value| with(call("$restart", input), "kill");
    let (key, table) = (json!({ "pk": { "S": "a" } }), json!({ "TableName": "${t}" }));
    let update = json!({ "TableName": "${t}", "Key": key, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": { ":n": { "N": "1" } } });
    let add = call(
        "TransactWriteItems",
        json!({ "ClientRequestToken": "${case}-1", "TransactItems": [{ "Update": update }] }),
    );
    let once = json!({ "items": "${t}", "are": [{ "pk": { "S": "a" }, "n": { "N": "1" } }] });
    let keys = [json!({ "AttributeName": "pk", "KeyType": "HASH" })];
    let attributes = [json!({ "AttributeName": "pk", "AttributeType": "S" })];
    let create = call(
        "CreateTable",
        json!({ "TableName": "${case}-new", "KeySchema": keys, "AttributeDefinitions": attributes, "BillingMode": "PAY_PER_REQUEST" }),
    );
    let active = json!({ "table": "${case}-new", "becomes": "ACTIVE" });
    let mut backup = call("CreateBackup", json!({ "TableName": "${t}", "BackupName": "${case}-b" }));
    backup["bind"] = json!({ "arn": "/BackupDetails/BackupArn" });
    let (arn, settle) = (json!({ "BackupArn": "${arn}" }), json!({ "wait_s": 3600 }));
    let expiry = json!({ "TableName": "${t}", "TimeToLiveSpecification": { "AttributeName": "at", "Enabled": true } });
    let recovery =
        json!({ "TableName": "${t}", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
    let export = call(
        "ExportTableToPointInTime",
        json!({ "TableArn": "${t.arn}", "S3Bucket": "${files}", "ClientToken": "${case}-2" }),
    );
    let restore = call("RestoreTableFromBackup", json!({ "BackupArn": "${arn}", "TargetTableName": "${case}-new" }));
    let put = call("PutItem", json!({ "TableName": "${t}", "Item": key }));
    let copied = json!({ "items": "${case}-new", "are": [key] });
    let row = |name, defect, steps: &[&Value], title| Row(name, defect, json!(steps), title);
    vec![
        row(
            "retry",
            Defect::IgnoresTokens,
            &[&with(add.clone(), "duplicate"), &once],
            "a retried transaction takes effect twice after a lost response",
        ),
        row(
            "second-job",
            Defect::IgnoresTokens,
            &[&call("UpdateContinuousBackups", recovery), &settle, &with(export, "lost-response")],
            "ExportTableToPointInTime runs twice despite its token after a lost response",
        ),
        row(
            "disconnect",
            Defect::StrandsTables,
            &[&with(backup.clone(), "lost-request"), &settle, &with(restore.clone(), "disconnect"), &active],
            "a table stays CREATING after a disconnect during RestoreTableFromBackup",
        ),
        row(
            "crash",
            Defect::Crashes,
            &[&with(add.clone(), "disconnect"), &once],
            "the service crashes after a disconnect",
        ),
        row(
            "token",
            Defect::ForgetsTokens,
            &[&add, &restart(json!({})), &add, &once],
            "a retried transaction takes effect twice after a clean stop",
        ),
        row(
            "store",
            Defect::KeepsNothing,
            &[&with(backup.clone(), "kill")],
            "every table is lost after a clean stop during CreateBackup",
        ),
        row(
            "interrupted",
            Defect::Forgets("PutItem"),
            &[&put, &settle, &with(backup.clone(), "kill"), &settle, &restore, &active, &copied],
            "the restore of a backup lacks an item after a clean stop during CreateBackup",
        ),
        row(
            "stuck",
            Defect::StrandsTables,
            &[&with(create, "kill"), &active],
            "CreateTable stays CREATING after a clean stop",
        ),
        row(
            "setting",
            Defect::Forgets("UpdateTimeToLive"),
            &[
                &call("UpdateTimeToLive", expiry),
                &settle,
                &settle,
                &restart(json!({ "keeps": [{ "DescribeTable": table }, { "DescribeTimeToLive": table }] })),
            ],
            "DescribeTimeToLive reports another AttributeName after a clean stop",
        ),
        row(
            "deletion",
            Defect::Forgets("DeleteBackup"),
            &[
                &backup,
                &settle,
                &call("DeleteBackup", arn.clone()),
                &settle,
                &restart(json!({ "keeps": [{ "DescribeBackup": arn }] })),
            ],
            "DescribeBackup finds what was deleted after a clean stop",
        ),
        row(
            "write",
            Defect::Forgets("TransactWriteItems"),
            &[&restart(json!({ "load": { "TransactWriteItems": "${t}" } }))],
            "an acknowledged write is lost after a clean stop under writes",
        ),
        row(
            "index",
            Defect::TearsIndexes,
            &[&restart(json!({ "load": { "PutItem": "${t}" } }))],
            "an index has items that its table lacks after a clean stop under writes",
        ),
    ]
}

fn run<T>(work: impl Future<Output = T>) -> T {
    crate::runner::runtime().block_on(work)
}

async fn judge(defect: Defect, choices: Choices, case: Program) -> CaseResult {
    let target = service::target(defect, choices);
    judge_program(&*target, &case, 0, &Options::new()).await.unwrap()
}

impl Row {
    fn case(&self) -> Case {
        let index = json!({ "IndexName": "index", "KeySchema": [{ "AttributeName": "g", "KeyType": "HASH" }], "Projection": { "ProjectionType": "ALL" } });
        let attributes = ["pk", "g"].map(|it| json!({ "AttributeName": it, "AttributeType": "S" }));
        let with = json!({ "GlobalSecondaryIndexes": [index], "AttributeDefinitions": attributes });
        let file =
            json!({ "title": self.0, "tables": { "t": { "with": with } }, "buckets": ["files"], "steps": self.2 });
        load::parse(self.0, self.0, &file.to_string()).unwrap()
    }

    async fn shrunk(&self) -> Reproduction {
        self.reproduced(200).await
    }

    async fn reproduced(&self, tries_max: u32) -> Reproduction {
        let (case, service) = (self.case(), |case| judge(self.1, Choices::typical(), case));
        let findings = service(case.program().clone()).await.failure.expect("the case passes");
        let limits = Limits {
            tries_max,
            has_movable_clock: true,
            has_forced_clock: false,
            stops: &|| false,
            progress: &|_, _| {},
        };
        let failure = TrackedFailure::all_of(&findings).remove(0);
        reproduce(&case, &failure, limits, async |it| Some(service(it).await)).await.unwrap()
    }

    async fn check(&self) {
        for (defect, choices) in
            [(Defect::None, Choices::adversarial(3)), (Defect::DropsRunningJobs, Choices::typical())]
        {
            let result = judge(defect, choices, self.case().program().clone()).await;
            assert_eq!(result.verdict, Verdict::Pass, "{defect:?}: {result:?}");
        }
        let shrunk = self.shrunk().await;
        assert_eq!(shrunk.title(), self.3);
        // Two jobs differ only in their ARNs, which have the random name of the run.
        let failure_report = shrunk.failure_report(None).text(None);
        let lines = failure_report.lines().map(|it| it.split("dynamodb:us").next().unwrap());
        insta::assert_snapshot!(format!("story-{}", self.0), Vec::from_iter(lines).join("\n"));
        assert!(shrunk.call_count() <= 6 && shrunk.deserves_test(), "{}", shrunk.outline());
    }
}

/// Its twin gets the same writes, but no restart.
async fn a_write_that_a_restart_spoils_is_not_blamed_on_the_path_of_its_table() {
    let steps = |name| row(name).2;
    let mut restored = steps("disconnect").as_array().unwrap().clone();
    restored.iter_mut().for_each(|it| drop(it.as_object_mut().unwrap().remove("fault")));
    let retried: Vec<Value> = serde_json::from_str(&steps("token").to_string().replace("${t}", "${case}-new")).unwrap();
    let case = Row("copy", Defect::ForgetsTokens, json!([restored, retried].concat()), "").case();
    let findings = judge(Defect::ForgetsTokens, Choices::exact(), case.program().clone()).await.failure.unwrap();
    let wrong = findings.0.iter().find(|it| it.shows_wrong_items()).unwrap();
    assert_eq!(wrong.recovery_path(), None);
}

fn row(name: &str) -> Row {
    rows().into_iter().find(|it| it.0 == name).unwrap()
}

async fn the_title_of_an_unshrunk_case_names_only_a_fault_that_it_needs() {
    for (defect, is_needed) in [(Defect::ForgetsTokens, true), (Defect::IgnoresTokens, false)] {
        let row = Row("token", defect, row("token").2, "");
        let title = row.reproduced(0).await.title();
        assert_eq!(title.contains("after a kill"), is_needed, "{title}");
    }
}

async fn a_story_has_the_restart_during_the_job_of_another_table() {
    let put = |number: u8| json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": { "pk": { "S": number.to_string() } } } });
    let puts = Vec::from_iter((0..6).map(put));
    let items = Vec::from_iter(puts.iter().map(|it| it["in"]["Item"].clone()));
    let others = [row("stuck").2[0].clone(), json!({ "items": "${t}", "are": items })];
    let steps = json!([&puts[..], &others].concat());
    let row = Row("other", Defect::Forgets("PutItem"), steps, "");
    let result = judge(row.1, Choices::typical(), row.case().program().clone()).await;
    let failure_report = lookback_findings::failure_report::of(&result.failure.unwrap().0[0]).text(None);
    assert!(failure_report.contains("(kill, then a retry)"), "{failure_report}");
}

/// `PROPTEST_RNG_SEED` gives other programs.
async fn explore(defect: Defect, choices: fn(u64) -> Choices, faults: &[Fault], lacks: &[&str]) -> RecoverySummary {
    let (mut settings, mut summary) = (Settings::default(), RecoverySummary::default());
    let seed = std::env::var("PROPTEST_RNG_SEED").map_or(7, |it| it.parse().unwrap());
    let program_count = faults.len() + faults.iter().filter_map(|it| it.shutdown()).count();
    (settings.seed, settings.steps, settings.faults) = (seed, 60 * program_count as u64, faults.to_vec());
    (settings.keeps_going, settings.has_small_data) = (true, true);
    let lacks = Vec::from_iter(lacks.iter().map(|it| (*it).to_owned()));
    settings.shared = Arc::new(Shared::with_unsupported(UnsupportedCapabilities::declare(&lacks, &[]).unwrap()));
    let target = Arc::new(move || service::target(defect, choices(seed)));
    Explorer::new(target, settings).explore(&mut summary).await;
    summary
}

fn causes(summary: &RecoverySummary) -> Vec<&str> {
    summary.findings.iter().map(|it| it.cause.as_str()).collect()
}

async fn correct_services_pass() {
    let (typical, files) = (|_| Choices::typical(), ["exports", "imports"]);
    let restarted = explore(Defect::DropsRunningJobs, typical, &ALL_FAULTS[..1], &files).await;
    let retried = explore(Defect::None, Choices::adversarial, &ALL_FAULTS[2..], &[]).await;
    for summary in [restarted, retried] {
        let counts = json!(summary)["faults"].clone();
        let has_faults = counts.as_object().unwrap().values().all(|it| it.as_u64() > Some(3));
        assert!(summary.findings.is_empty() && summary.not_compared.is_empty() && has_faults, "{summary}");
    }
}

async fn a_finding_names_its_fault_only_if_it_needs_one() {
    let (exact, recovery) = (|_| Choices::exact(), ["backups", "pitr", "imports"]);
    let lost = explore(Defect::KeepsNothing, exact, &ALL_FAULTS[..2], &recovery).await;
    assert_eq!(causes(&lost), ["after a clean stop: every table is lost"]);
    let forgotten = explore(Defect::ForgetsTokens, exact, &ALL_FAULTS[..1], &recovery).await;
    assert!(causes(&forgotten).contains(&"after a clean stop: live table: changed items"), "{forgotten}");
    // Another defect with the same symptom must not hide behind that one.
    let (defect, typical) = (Defect::Forgets("BatchWriteItem"), |_| Choices::typical());
    let interrupted = explore(defect, typical, &ALL_FAULTS[..1], &recovery).await;
    let has_job = |it: &&str| it.ends_with("items (a job was interrupted)");
    assert!(causes(&interrupted).iter().any(has_job), "{interrupted}");
    let ignored = explore(Defect::IgnoresTokens, exact, &ALL_FAULTS[..1], &recovery).await;
    assert!(!ignored.findings.is_empty() && !ignored.to_string().contains("after a"), "{ignored}");
}

/// Runs the test of each row on its defect, and on a correct service.
async fn written_tests_are_proven(corpus: &Corpus) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("written-with-faults");
    drop(std::fs::remove_dir_all(&folder));
    std::fs::create_dir_all(&folder).unwrap();
    let python = std::env::var("PYTHON").unwrap_or("python3".to_owned());
    let mut wrong = Vec::new();
    Folder::of_tests(folder.to_path_buf()).add_helpers().unwrap();
    for row in rows() {
        let (file, shrunk) = (folder.join(format!("test_{}.py", row.0.replace('-', "_"))), row.shrunk().await);
        let of_case = || test_of_whole_case(&row.case()).unwrap();
        // Shrinking takes the other faults out of these.
        let is_whole = ["retry", "disconnect"].contains(&row.0);
        let text = if is_whole { of_case() } else { shrunk.pytest(&shrunk.name(), corpus, "", "a test") };
        std::fs::write(&file, text).unwrap();
        // Over HTTP, this service does not learn that a client has left.
        let broken = (!["disconnect", "crash"].contains(&row.0)).then_some((row.1, Choices::typical()));
        let correct = [(Defect::DropsRunningJobs, Choices::typical()), (Defect::None, Choices::adversarial(3))];
        for (defect, choices) in broken.into_iter().chain(correct) {
            let config = Config { clock: ClockKind::Manual, ..Config::default() };
            let server = Server::start_with(config, Box::new(service::backend(defect, choices))).await.unwrap();
            let restart = format!(
                "curl -sf --noproxy '*' -H '{SIGNATURE}' -H 'X-Amz-Date: 20260101T000000Z' -H 'Content-Type: application/x-amz-json-1.0' \
                 -H 'X-Amz-Target: DynamoDB_20120810.{}' -d '{{}}' {}",
                service::RESTART,
                server.url()
            );
            let mut pytest = Command::new(&python);
            pytest.args(["-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=line", "-k", "not ] or [0]"]).arg(&file);
            pytest
                .env("DYNAMODB_ENDPOINT", server.url())
                .env("DYNAMODB_RESTART", restart)
                .env("AWS_EC2_METADATA_DISABLED", "true");
            let output = tokio::task::spawn_blocking(move || pytest.output().unwrap()).await.unwrap();
            let text = String::from_utf8_lossy(&output.stdout);
            let outcome: &[&str] = if defect == row.1 { &["1 failed", "assert"] } else { &["1 passed"] };
            let is_right = outcome.iter().all(|it| text.to_lowercase().contains(it))
                && output.status.success() != (defect == row.1);
            wrong.extend((!is_right).then(|| format!("{} on {defect:?}: {text}", file.display())));
            server.shutdown().await;
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let files = std::fs::read_dir(&folder).unwrap().map(|it| std::fs::read_to_string(it.unwrap().path()));
    let written = String::from_iter(files.flatten());
    let helpers = include_str!("../../harness/reproduce/src/pytest/faults.py").lines();
    let unused = Vec::from_iter(helpers.filter(|it| it.starts_with("def ") && !written.contains(it)));
    assert!(unused.is_empty(), "no test uses {unused:?}");
    let lint = Command::new(&python).args(["-m", "ruff", "check", "--isolated", "--no-cache"]).arg(&folder).status();
    assert!(lint.unwrap().success());
}

pub fn trials(corpus: &'static Corpus) -> Vec<Trial> {
    let rows = rows().into_iter().map(|it| trial(format!("faults-{}", it.0), move || run(it.check())));
    let others = [
        trial("faults-pass-correct-services", || run(correct_services_pass())),
        trial("faults-blame-no-path-for-a-write", || {
            run(a_write_that_a_restart_spoils_is_not_blamed_on_the_path_of_its_table())
        }),
        trial("faults-are-named-where-needed", || run(a_finding_names_its_fault_only_if_it_needs_one())),
        trial("faults-meet-the-middle-of-an-import", || run(import::a_restart_meets_the_middle_of_an_import())),
        trial("faults-are-in-a-title-only-where-needed", || {
            run(the_title_of_an_unshrunk_case_names_only_a_fault_that_it_needs())
        }),
        trial("faults-of-other-tables-are-in-a-story", || {
            run(a_story_has_the_restart_during_the_job_of_another_table())
        }),
        // It needs a Python with pytest, boto3 and ruff, and curl.
        trial("written-tests-with-faults", || {
            // These use sockets, so time cannot be paused.
            let mut runtime = tokio::runtime::Builder::new_current_thread();
            let runtime = runtime.enable_all().build().unwrap();
            runtime.block_on(written_tests_are_proven(corpus))
        })
        .with_ignored_flag(true),
    ];
    rows.chain(others).collect()
}
