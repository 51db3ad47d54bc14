//! Temporarily stale responses are retried; permanently wrong ones fail.

use super::*;

const ENABLE_AND_RESTORE: &str = r#"[{"call": "UpdateContinuousBackups"}, {"call": "RestoreTableToPointInTime"}]"#;

#[tokio::test(start_paused = true)]
async fn a_restore_may_be_refused_at_first_when_recovery_was_just_enabled() {
    let refused = || error(400, "InvalidRestoreTimeException");
    let scripted = ScriptedTarget::new([ok(), refused(), refused(), ok()]);
    let run = run_steps(&scripted, ENABLE_AND_RESTORE).await;
    assert_eq!(run.verdict, Verdict::Pass);
}

#[tokio::test(start_paused = true)]
async fn an_observed_call_is_repeated_while_backups_are_being_enabled() {
    let steps = r#"[{"call": "UpdateContinuousBackups", "observe": true}, {"call": "DescribeTable"}]"#;
    let not_yet = || error(400, "ContinuousBackupsUnavailableException");
    let scripted = ScriptedTarget::new([not_yet(), not_yet(), ok()]);
    assert_ne!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
    assert_eq!(scripted.operations().len(), 4);
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_is_always_refused_fails() {
    let scripted = ScriptedTarget::new([ok(), error(400, "PointInTimeRecoveryUnavailableException")]);
    let run = run_steps(&scripted, ENABLE_AND_RESTORE).await;
    assert_eq!(run.verdict, Verdict::Fail);
    let waited_s = *scripted.waited_s.lock().unwrap();
    assert!((89.0..=91.0).contains(&waited_s), "{waited_s} s");
}

#[tokio::test(start_paused = true)]
async fn a_tag_change_is_retried_while_the_previous_one_is_in_progress() {
    let steps = r#"[{"call": "TagResource"}, {"call": "UntagResource"}]"#;
    let busy = || error(400, "LimitExceededException");
    let scripted = ScriptedTarget::new([ok(), busy(), busy(), ok()]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Pass);
    let scripted = ScriptedTarget::new([ok(), busy()]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
}

#[tokio::test(start_paused = true)]
async fn an_error_without_a_preceding_change_is_not_retried() {
    let steps = r#"[{"call": "RestoreTableToPointInTime"}]"#;
    let scripted = ScriptedTarget::new([error(400, "InvalidRestoreTimeException"), ok()]);
    assert_eq!(run_steps(&scripted, steps).await.verdict, Verdict::Fail);
    assert_eq!(scripted.operations().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_listing_may_lack_a_new_backup_for_a_moment() {
    let listing = |names: Value| Ok((200, json!({ "BackupSummaries": names })));
    for list in [
        r#"{"call": "ListBackups", "expect": {"body": {"BackupSummaries": ["a"]}}}"#,
        r#"{"pages": "ListBackups", "collect": "/BackupSummaries", "cursor": "/C", "as_input": "C", "expect": {"body": ["a"]}}"#,
    ] {
        let steps = format!(r#"[{{"call": "CreateBackup"}}, {list}]"#);
        let eventually_listed = ScriptedTarget::new([ok(), listing(json!([])), listing(json!(["a"]))]);
        let run = run_steps(&eventually_listed, &steps).await;
        assert_eq!(run.verdict, Verdict::Pass);
        let never_listed = ScriptedTarget::new([ok(), listing(json!([]))]);
        let run = run_steps(&never_listed, &steps).await;
        assert_eq!(run.verdict, Verdict::Fail);
    }
}
