//! `--join` passes only the shards of one copy, within its own limits.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use lookback_drill::report::Status;
use lookback_drill::{Options, Origin, join};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::given_copy::restore;
use super::service::TestService;
use crate::program::lookback;

/// Drills one of two shards, and returns the file of its report.
async fn shard(service: &Arc<TestService>, options: &Options, folder: &Path, index: u8) -> PathBuf {
    let options = Options { shard: format!("{index}/2").parse().unwrap(), ..options.clone() };
    let path = folder.join(folder.read_dir().unwrap().count().to_string());
    std::fs::write(&path, service.drill(options).await.json()).unwrap();
    path
}

#[tokio::test]
async fn the_join_applies_its_time_limit_and_rejects_shards_of_two_copies() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    let (at, folder) = (service.restore_point_now().await, tempfile::tempdir().unwrap());
    service.advance_s(600.0).await;
    let drill = async |options: &Options, index| shard(&service, options, folder.path(), index).await;
    let own = service.options(at.clone());
    let given = restore(&service, "theirs", &at, 0.0).await;
    let own_shards = [drill(&own, 0).await, drill(&own, 1).await];
    let given_shards = [drill(&given, 0).await, drill(&given, 1).await];
    for (shards, limit_s, verdict) in [
        (&own_shards, Some(600), Status::Passed),
        (&own_shards, Some(1), Status::Failed),
        (&given_shards, None, Status::Passed),
        (&given_shards, Some(600), Status::Unproved),
    ] {
        let options = Options { restore_time_max: limit_s.map(Duration::from_secs), ..own.clone() };
        let joined = join(&options, shards).unwrap();
        assert_eq!(joined.verdict(), verdict, "{}", joined.text());
    }
    service.call_ok("DeleteTable", json!({ "TableName": "theirs" })).await;
    service.advance_s(600.0).await;
    let namesake = restore(&service, "theirs", &at, 0.0).await;
    for other in [drill(&namesake, 1).await, own_shards[1].clone()] {
        let error = join(&own, &[given_shards[0].clone(), other]).unwrap_err();
        assert!(error.0.contains("is of another drill: its copy"), "{error}");
    }
}

#[tokio::test]
async fn shards_run_side_by_side() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    let origins = [service.backup().await, service.restore_point_now().await];
    service.advance_s(600.0).await;
    for origin in origins {
        let options = service.options(origin);
        let folders = [0, 1].map(|_| tempfile::tempdir().unwrap());
        let (first, second) = tokio::join!(
            Box::pin(shard(&service, &options, folders[0].path(), 0)),
            Box::pin(shard(&service, &options, folders[1].path(), 1)),
        );
        let joined = join(&options, &[first, second]).unwrap();
        assert_eq!(joined.verdict(), Status::Passed, "{}", joined.text());
        assert!(service.is_clean().await);
    }
}

#[tokio::test]
async fn the_wait_for_another_restore_of_the_backup_is_no_restore_time() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    let Origin::Backup(arn) = service.backup().await else { unreachable!() };
    service.advance_s(600.0).await;
    let options = service.options(Origin::Backup(arn.clone()));
    let alone = service.drill(options.clone()).await;
    let theirs = json!({ "BackupArn": arn, "TargetTableName": "theirs" });
    service.call_ok("RestoreTableFromBackup", theirs).await;
    let second = service.drill(options).await;
    assert_eq!(second.verdict(), Status::Passed, "{}", second.text());
    let [alone_s, second_s] = [alone, second].map(|it| it.times.active_s.unwrap());
    assert!(second_s < 1.2 * alone_s, "{second_s} s, alone {alone_s} s");
}

#[test]
fn the_reports_of_release_07437955_are_joined_by_todays_rules_and_get_a_page() {
    let path = |name: &str| {
        let root = env!("CARGO_MANIFEST_DIR");
        format!("{root}/tests/compatibility/07437955/drill-shard-{name}.json")
    };
    let first: Value = serde_json::from_slice(&std::fs::read(path("own-0")).unwrap()).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let page = folder.path().join("page.html").display().to_string();
    for ([left, right], limit, status, printed) in [
        (["own-0", "own-1"], "1m", 0, "passed: 2 of 2 shards passed"),
        (["own-0", "own-1"], "1s", 1, "FAILED: 0 of 2 shards passed"),
        (["late-0", "late-1"], "", 3, "--of-backup"),
        (["own-0", "late-1"], "", 2, "its copy"),
    ] {
        let (left, right, at) = (path(left), path(right), first["instant"].as_str().unwrap());
        let mut words = vec!["drill", "--table", "small", "--at", at, "--html", &page];
        words.extend(["--max-restore-time", limit].iter().filter(|_| !limit.is_empty()));
        words.extend(["--join", &left, &right]);
        let output = lookback(&words);
        let text = output.out + &output.err;
        assert!(output.status == Some(status) && text.contains(printed), "{text}");
        let page = std::fs::read_to_string(&page);
        assert_eq!(page.is_ok_and(|it| it.contains(printed)), status != 2);
    }
}
