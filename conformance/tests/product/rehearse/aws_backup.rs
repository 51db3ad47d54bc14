//! A runbook that moves a table through AWS Backup, and the mistakes of `corpus/aws-backup.md`.

use super::*;

fn rehearse_move(options: &str, mistake: Option<&str>) -> CommandOutput {
    let script = format!("{RUNBOOK_FOLDER}/move_orders.py");
    run_to_end(rehearse(&tempdir().unwrap(), options).args([PYTHON.as_str(), "-BS", &script]).args(mistake))
}

#[test]
fn the_correct_move_passes() {
    assert_output(&rehearse_move("--seeds 3", None), 0, "PASS  3 seeds");
}

#[test]
fn a_mistake_that_fails_every_run_is_named_by_the_last_call_or_a_note() {
    for (mistake, cause) in [
        ("list-backups", "ListBackups of DynamoDB never lists the recovery points"),
        ("point-to-dynamodb", "RestoreTableFromBackup: ValidationException: Invalid Backup ARN"),
        ("expect-stream", "did not bring back the stream"),
        ("no-role", "IAM Role is null"),
        ("no-key", "encryptionType must be provided"),
        ("no-policy", "its policy does not allow backup:CopyIntoBackupVault"),
        ("validate-live", "is final. Its recovery point is of"),
    ] {
        assert_output(&rehearse_move("", Some(mistake)), 3, cause);
    }
}

#[test]
#[ignore = "shrinks five failures"]
fn a_mistake_that_fails_some_runs_is_shrunk_to_its_cause() {
    for (mistake, cause) in [
        ("trust-job", "the job of the 1st StartRestoreJob ended FAILED"),
        ("wait-for-table", "the job of the 1st StartRestoreJob ended FAILED"),
        ("first-point", "(point_listing)"),
        ("one-page", "short page"),
        ("ten-minutes", "(job_"),
    ] {
        assert_output(&rehearse_move("", Some(mistake)), 1, cause);
    }
}
