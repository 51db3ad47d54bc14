//! `lookback drill` as a process, against the reference server.

use std::time::Duration;

use lookback_client::endpoint::Endpoint;
use lookback_client::{Answer, Caller, Identities, Request, Target, aws_backup};
use lookback_in_process::reference;
use lookback_reference::Settings;
use serde_json::{Value, json};

use super::elsewhere::{ORDERS, OTHER_ROLE, ROLE, text};
use crate::orders::OrdersFixture;
use crate::program::lookback;

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_period_below_35_days_gets_a_warning() {
    let started = reference::start(Settings::default(), Identities::default()).await.unwrap();
    let url = started.running.url();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    for (days, warning) in [(1, Some("1 day too")), (34, Some("34 days too")), (35, None)] {
        let setting = json!({ "PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": days });
        let request = json!({ "TableName": "orders", "PointInTimeRecoverySpecification": setting });
        orders.call_ok("UpdateContinuousBackups", request).await;
        orders.target.wait(Duration::from_hours(1)).await.unwrap();
        let json = format!("{}/drill-period-{days}.json", env!("CARGO_TARGET_TMPDIR"));
        let arguments = ["drill", "--endpoint", &url, "--table", "orders", "--json", &json];
        let output = tokio::task::block_in_place(|| lookback(&arguments));
        assert_eq!(output.status, Some(0), "{}{}", output.out, output.err);
        let report = std::fs::read_to_string(&json).unwrap();
        for told in [&output.err, &report] {
            match warning {
                Some(text) => assert!(told.contains(text), "{told}"),
                None => assert!(!told.contains("SYSTEM backup may expire"), "{told}"),
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_drill_outcome_has_its_exit_status_and_message() {
    let started = reference::start(Settings::default(), Identities::default()).await.unwrap();
    let (url, orders) = (started.running.url(), OrdersFixture::create_on(started.endpoint).await);
    orders.target.buckets().unwrap().create("drills").await.unwrap();
    orders.target.wait(Duration::from_hours(1)).await.unwrap();
    let export = json!({ "TableArn": ORDERS, "S3Bucket": "drills", "S3Prefix": "kept" });
    orders.call_ok("ExportTableToPointInTime", export).await;
    orders.target.wait(Duration::from_hours(1)).await.unwrap();
    orders.call_ok("PutItem", json!({ "TableName": "orders", "Item": { "pk": { "S": "late" } } })).await;
    for (options, status, expected) in [
        ("orders --aws --region us-east-1", 2, "add --i-accept-costs"),
        ("orders --aws --region us-east-1 --max-restore-time 1h", 2, "add --i-accept-costs"),
        // Without a bucket the copy is compared with the live table, and differences ("drift") are inconclusive.
        ("orders", 3, "1 counted as drift"),
        ("orders --bucket drills --junit /dev/stdout", 0, "failures=\"0\" errors=\"0\""),
        ("orders --bucket drills --max-restore-time 0s", 1, "FAILED: time"),
        ("orders --bucket drills --budget 0.0001", 2, "above --budget 0.0001"),
        ("orders --bucket absent", 2, "an existing bucket"),
        ("orders --export s3://drills/absent", 2, "no export here"),
        ("orders --at 2001-01-01T00:00:00Z", 2, "give --at a time between"),
        ("absent", 2, "there is no table absent"),
        ("orders --export s3://drills/kept --no-later-writes --dry-run", 3, "warning: --no-later-writes has no effect"),
    ] {
        let line = format!("drill --endpoint {url} --table {options}");
        let output = tokio::task::block_in_place(|| lookback(&line.split(' ').collect::<Vec<_>>()));
        let text = output.out + &output.err;
        assert!(output.status == Some(status) && text.contains(expected), "{options}: {:?}\n{text}", output.status);
        assert_eq!(orders.call_ok("ListTables", json!({})).await["TableNames"], json!(["orders"]));
    }
    // A drill that does not start must remove the reports of an earlier run, and no other file. A plan removes nothing.
    let folder = tempfile::tempdir().unwrap();
    let paths = ["json", "junit", "html"].map(|name| folder.path().join(name));
    let [json, junit, html] = paths.each_ref().map(|it| it.to_str().unwrap());
    let drill = |options: &[&str]| {
        let reports = ["--json", json, "--junit", junit, "--html", html];
        let arguments = [&["drill", "--endpoint", &url], &reports[..], options].concat();
        tokio::task::block_in_place(|| lookback(&arguments)).status
    };
    drill(&["--table", "orders"]);
    let reports = paths.each_ref().map(|it| std::fs::read_to_string(it).unwrap());
    let notes = ["[]", "my notes", ""].map(str::to_owned);
    for (texts, options, status, remains) in [
        (&reports, &["--table", "absent"][..], 2, false),
        (&reports, &["--table", "orders", "--dry-run"], 3, true),
        (&reports, &["--table", "orders", "--bucket", "drills", "--budget", "0.0001"], 2, true),
        (&notes, &["--table", "orders"], 2, true),
    ] {
        for (path, text) in paths.iter().zip(texts) {
            std::fs::write(path, text).unwrap();
        }
        assert_eq!(drill(options), Some(status), "{options:?}");
        assert_eq!(paths.each_ref().map(|it| it.exists()), [remains; 3]);
    }

    // A namesake in another region is a copy, not the source.
    let at_s = orders.target.now().await.unwrap() as u64 - 1_800;
    let arn = |region| format!("arn:aws:dynamodb:{region}:111122223333:table/orders");
    let (source, copy) = (arn("us-east-1"), arn("us-west-2"));
    let restore = json!({ "SourceTableArn": source, "TargetTableName": "orders", "RestoreDateTime": at_s, "SSESpecificationOverride": { "Enabled": false } });
    let restore = Request { caller: Caller::OtherRegion, ..Request::of("RestoreTableToPointInTime", &restore) };
    assert_eq!(orders.target.call(&restore).await.unwrap().status, 200);
    for (options, status, expected) in [
        (format!("orders --copy {copy} --bucket drills"), 0, "passed: orders restores"),
        (format!("{source} --copy orders --region us-west-2"), 3, "1 counted as drift"),
        (format!("orders --copy {source}"), 2, "is the source table"),
    ] {
        let line = format!("drill --endpoint {url} --at {at_s} --table {options}");
        let output = tokio::task::block_in_place(|| lookback(&Vec::from_iter(line.split(' '))));
        let text = Vec::from_iter((output.out + &output.err).split_whitespace()).join(" ");
        assert!(output.status == Some(status) && text.contains(expected), "{options}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drill_reaches_aws_backup_and_a_second_account_over_http() {
    const OTHER: &str = "444455556666";
    let started = reference::start(Settings::default(), Identities::default()).await.unwrap();
    let (url, orders) = (started.running.url(), OrdersFixture::create_on(started.endpoint).await);
    let identities = Identities::new(OTHER, "x", "us-east-1");
    let other = Endpoint::connect(&url, "other", identities, None).await.unwrap();
    other.buckets().unwrap().create("theirs").await.unwrap();
    let open = json!({ "Statement": { "Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*" } });
    other.buckets().unwrap().put_policy("theirs", open.to_string().into()).await.unwrap();
    let call = async |target: &dyn Target, operation: &str, body: Value| {
        target.wait(Duration::from_hours(1)).await.unwrap();
        let answer = Answer::new(target.call(&aws_backup::request(operation, &body)).await.unwrap());
        assert!(answer.is_ok(), "{}", answer.shown());
        answer.json.unwrap()
    };
    let own: &dyn Target = &orders.target;
    let policy = json!({ "Statement": { "Effect": "Allow", "Principal": "*", "Action": "backup:*" } });
    let vault = json!({ "BackupVaultName": "main", "Policy": policy.to_string() });
    call(own, "CreateBackupVault", vault.clone()).await;
    let safe = call(&other, "CreateBackupVault", vault.clone()).await["BackupVaultArn"].take();
    call(&other, "PutBackupVaultAccessPolicy", vault).await;
    let job = json!({ "BackupVaultName": "main", "ResourceArn": ORDERS, "IamRoleArn": ROLE });
    let point = call(own, "StartBackupJob", job).await["RecoveryPointArn"].take();
    let job = json!({ "RecoveryPointArn": point, "SourceBackupVaultName": "main", "DestinationBackupVaultArn": safe, "IamRoleArn": ROLE });
    let job = json!({ "CopyJobId": call(own, "StartCopyJob", job).await["CopyJobId"] });
    let copy = call(own, "DescribeCopyJob", job).await["CopyJob"]["DestinationRecoveryPointArn"].take();
    let job =
        json!({ "RecoveryPointArn": copy, "IamRoleArn": OTHER_ROLE, "Metadata": { "targetTableName": "orders" } });
    let job = call(&other, "StartRestoreJob", job).await["RestoreJobId"].take();
    own.wait(Duration::from_hours(1)).await.unwrap();
    let [point, copy, job] = [&point, &copy, &job].map(text);
    let (bucket, there) = (format!("--bucket theirs --bucket-owner {OTHER}"), format!("--copy-access-key {OTHER}"));
    for (options, status, expected) in [
        (format!("--backup {point} {bucket}"), 0, "by a job with the role"),
        (format!("--backup {point} --bucket theirs"), 2, "needs --bucket-owner"),
        (
            format!("--backup {copy} {bucket} {there} --restore-role {OTHER_ROLE}"),
            0,
            "--access-key 444455556666 --prefix lb-",
        ),
        (format!("--backup {point} {bucket} {there} --copy orders"), 0, "us-east-1:444455556666:table/orders"),
        (format!("--restore-job {job} {bucket} {there} --send-validation"), 0, "has the result SUCCESSFUL"),
        (format!("--table orders {bucket} --copy-region eu-west-1"), 0, "--region eu-west-1 --prefix lb-"),
        (format!("--table orders {there}"), 2, "restores into no other account"),
        (format!("--backup {point} --send-validation"), 2, "cannot be used with"),
        (format!("--restore-job {job} --restore-role {ROLE}"), 2, "cannot be used with"),
        (format!("--backup {point} --copy-profile vault"), 2, "give --copy-access-key"),
    ] {
        let line = format!("drill --endpoint {url} {options}");
        let output = tokio::task::block_in_place(|| lookback(&line.split(' ').collect::<Vec<_>>()));
        let text = Vec::from_iter((output.out + &output.err).split_whitespace()).join(" ");
        assert!(output.status == Some(status) && text.contains(expected), "{options}: {:?}\n{text}", output.status);
    }
}
