//! What the access policy of a vault denies.

use super::copies::copy_input;
use super::*;

/// Denies everything to everyone, but for the members of `more`. One that is null is left out.
fn denial(vault: &str, more: Value) -> Value {
    let all = json!({"Effect": "Deny", "Principal": "*", "Action": "backup:*", "Resource": "*"});
    let mut statement = merged(all, more);
    statement.as_object_mut().unwrap().retain(|_, it| !it.is_null());
    let policy = json!({"Statement": [statement]}).to_string();
    json!({"BackupVaultName": vault, "Policy": policy})
}

fn deny(aws: &mut TestService, vault: &str, more: Value) {
    aws.backup_ok("PutBackupVaultAccessPolicy", denial(vault, more));
}

#[test]
fn rule_65_a_denial_stops_every_call_on_the_vault_and_its_points() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    deny(&mut aws, "main", json!({}));
    for (operation, input) in [
        ("StartRestoreJob", restore_input(&point, json!({"targetTableName": "Copy"}))),
        ("StartBackupJob", backup_input(json!({}))),
        ("StartCopyJob", copy_input(&point, "us-east-1:111122223333")),
        ("DeleteRecoveryPoint", in_main(&point)),
        ("ListTags", json!({"ResourceArn": point})),
        ("DeleteBackupVaultAccessPolicy", json!({"BackupVaultName": "main"})),
    ] {
        let error = aws.backup_error(operation, input);
        assert_eq!(error.code, "AccessDeniedException");
        assert!(error.message.contains(&format!("backup:{operation} on")));
    }
}

#[test]
fn rule_65_a_denial_applies_or_not_or_is_refused() {
    for (more, outcome) in [
        (json!({"Principal": {"AWS": ["111122223333"]}}), "denied"),
        (json!({"Principal": {"AWS": "arn:aws:iam::111122223333:root"}}), "denied"),
        (json!({"Principal": {"AWS": "444455556666"}}), "done"),
        (json!({"Principal": {"AWS": ROLE}}), "refused"),
        (json!({"Principal": null, "NotPrincipal": {"AWS": "444455556666"}}), "refused"),
        (json!({"Principal": null, "NotPrincipal": {"AWS": ROLE}}), "refused"),
        (json!({"Action": "BACKUP:d?lete*point"}), "denied"),
        (json!({"Action": "backup:StartRestoreJob"}), "done"),
        (json!({"Action": null, "NotAction": "backup:List*"}), "denied"),
        (json!({"Action": null, "NotAction": ["backup:Delete*", "backup:Start*"]}), "done"),
        (json!({"Resource": "arn:aws:backup:*:*:recovery-point:*"}), "denied"),
        (json!({"Resource": "arn:aws:ec2:*::snapshot/*"}), "done"),
        (json!({"Resource": null, "NotResource": "arn:aws:backup:*"}), "done"),
        (json!({"Condition": {}}), "denied"),
        (json!({"Conditions": {"Bool": {"a": true}}}), "refused"),
        (json!({"Resource": "arn:aws:backup:*:${aws:userid}"}), "refused"),
        (json!({"Principal": {"Service": "backup.amazonaws.com"}}), "refused"),
        (json!({"Principal": null}), "refused"),
        (json!({"Action": null}), "refused"),
        (json!({"Condition": {"ArnNotLike": {"aws:PrincipalArn": ROLE}}}), "refused"),
    ] {
        let mut aws = TestService::with_fixed_delays().with_vault();
        let point = aws.point(json!({}));
        let put = aws.call_backup("PutBackupVaultAccessPolicy", denial("main", more.clone()));
        let seen = match (put, aws.call_backup("DeleteRecoveryPoint", in_main(&point))) {
            (Err(error), Ok(_)) if error.message.contains("the Deny of statement 1") => "refused",
            (Err(error), _) => panic!("{more}: {error:?}"),
            (Ok(_), Err(_)) => "denied",
            (Ok(_), Ok(_)) => "done",
        };
        assert_eq!(seen, outcome, "{more}");
    }
}

#[test]
fn rule_65_either_vault_can_deny_a_copy_within_its_account() {
    for (vault, action) in [("safe", "backup:CopyInto*"), ("main", "backup:CopyFrom*")] {
        let mut aws = TestService::with_fixed_delays().with_vault();
        aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"}));
        deny(&mut aws, vault, json!({"Action": action, "Principal": {"AWS": ROLE}}));
        let input = copy_input(&aws.point(json!({})), "us-east-1:111122223333");
        assert_eq!(aws.run_job("Copy", input)["State"], "FAILED", "{action}");
    }
}

#[test]
fn rule_65_a_denial_does_not_govern_the_jobs_of_a_plan() {
    for (action, kind) in [("backup:StartBackupJob", "Backup"), ("backup:StartCopyJob", "Copy")] {
        let mut aws = TestService::with_fixed_delays().with_vault();
        aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "safe"}));
        deny(&mut aws, "main", json!({ "Action": action }));
        let safe = "arn:aws:backup:us-east-1:111122223333:backup-vault:safe";
        let copies = json!({"CopyActions": [{"DestinationBackupVaultArn": safe}]});
        let plan = aws.backup_ok("CreateBackupPlan", plan_input(&[rule("daily", copies)]));
        let selection = json!({"SelectionName": "all", "IamRoleArn": ROLE, "Resources": [MUSIC]});
        let selection = json!({"BackupPlanId": plan["BackupPlanId"], "BackupSelection": selection});
        aws.backup_ok("CreateBackupSelection", selection);
        aws.advance_s(DAY_S + 60);
        assert_eq!(aws.jobs(kind)[0]["State"], "COMPLETED", "{action}");
    }
}

#[test]
fn a_denial_in_the_policy_of_a_table_fails_its_backup_job() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let all = json!({"Effect": "Deny", "Principal": "*", "Action": "dynamodb:*", "Resource": MUSIC});
    let policy = json!({ "Statement": all }).to_string();
    aws.ok(
        "PutResourcePolicy",
        json!({"ResourceArn": MUSIC, "Policy": policy, "ConfirmRemoveSelfResourceAccess": true}),
    );
    assert_eq!(aws.run_job("Backup", backup_input(json!({})))["State"], "FAILED");
}
