//! Recovery points, their listings and their lifecycle.

use std::collections::BTreeSet;

use super::*;

#[test]
fn rules_20_23_a_finished_point_has_the_recorded_members() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let arn = aws.point(json!({}));
    let id = arn.strip_prefix("arn:aws:backup:us-east-1:111122223333:recovery-point:");
    assert_eq!(id.map(str::len), Some(36));
    let point = aws.backup_ok("DescribeRecoveryPoint", in_main(&arn));
    let recorded = json!({
        "Status": "COMPLETED", "ResourceType": "DynamoDB", "ResourceName": "Music", "StorageClass": "WARM", "IsEncrypted": true,
        "Lifecycle": {"MoveToColdStorageAfterDays": null, "DeleteAfterDays": null},
        "CalculatedLifecycle": {"MoveToColdStorageAt": null, "DeleteAt": null},
        "BackupSizeInBytes": 3,
    });
    for (member, value) in recorded.as_object().unwrap() {
        assert_eq!(&point[member], value, "{member}");
    }
    let listed = aws.backup_ok("ListRecoveryPointsByResource", json!({"ResourceArn": MUSIC}));
    let entry = &listed["RecoveryPoints"][0];
    assert_eq!((&entry["BackupSizeBytes"], entry.get("BackupSizeInBytes")), (&json!(3), None));
}

/// Makes five points, and returns them with the newest first.
fn five_points(aws: &mut TestService) -> Vec<String> {
    let mut points = Vec::from_iter((0..5).map(|_| aws.point(json!({}))));
    aws.advance_s(120);
    points.reverse();
    points
}

#[test]
fn rules_6_24_a_typical_listing_has_the_newest_first_and_full_pages() {
    let mut aws = TestService::with_aws_delays().with_vault();
    let points = five_points(&mut aws);
    let pages = aws.pages("ListRecoveryPointsByResource", json!({"ResourceArn": MUSIC}), "RecoveryPointArn");
    assert_eq!(pages, [points]);
    assert_eq!(aws.points_of_main(json!({"MaxResults": 2_000})), pages);
    assert_eq!(aws.points_of_main(json!({"MaxResults": "1"})).len(), 5);
}

#[test]
fn rule_24_an_adversarial_listing_is_shuffled_and_late_but_complete() {
    let (mut firsts, mut is_late, mut lingers) = (BTreeSet::new(), false, false);
    for seed in 0..12 {
        let mut aws = TestService::adversarial(seed).with_vault();
        let points = five_points(&mut aws);
        let listed = aws.points_of_main(json!({})).concat();
        assert_eq!((listed.len(), BTreeSet::from_iter(&listed)), (5, BTreeSet::from_iter(&points)));
        firsts.insert(points.iter().position(|it| *it == listed[0]));
        let new = aws.point(json!({}));
        is_late |= !aws.points_of_main(json!({})).concat().contains(&new);
        aws.backup_ok("DeleteRecoveryPoint", in_main(&points[0]));
        lingers |= aws.points_of_main(json!({})).concat().contains(&points[0]);
        aws.advance_s(120);
        let listed = aws.points_of_main(json!({})).concat();
        assert!(listed.contains(&new) && !listed.contains(&points[0]));
    }
    assert!(firsts.len() > 2 && is_late && lingers);
}

#[test]
fn rules_19_24_a_vault_mixes_tables_and_its_filters_include_their_bounds() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.create_table("Music2");
    aws.now_us = 1_700_000_100_123_456;
    let music = aws.point(json!({}));
    let other = aws.point(json!({"ResourceArn": format!("{MUSIC}2")}));
    assert_eq!(aws.points_of_main(json!({})), [[other, music.clone()]]);
    let created = "2023-11-14T22:15:00.123000Z";
    for filter in [json!({"ByResourceArn": MUSIC}), json!({"ByCreatedAfter": created, "ByCreatedBefore": created})] {
        assert_eq!(aws.points_of_main(filter), [[music.clone()]]);
    }
    assert!(aws.points_of_main(json!({"ByResourceType": "EBS"})).concat().is_empty());
}

#[test]
fn rule_25_a_point_outlives_its_table_and_is_deleted_once() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    aws.delete_table("Music");
    assert_eq!(aws.keys_of(&point, "Music"), ["a"]);
    aws.backup_ok("DeleteRecoveryPoint", in_main(&point));
    for operation in ["DescribeRecoveryPoint", "DeleteRecoveryPoint", "GetRecoveryPointRestoreMetadata"] {
        assert_eq!(aws.backup_error(operation, in_main(&point)), no_such_point());
    }
}

#[test]
fn rule_26_dynamodb_does_not_know_a_point() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    let point = aws.point(json!({}));
    for kind in ["USER", "SYSTEM", "AWS_BACKUP", "ALL"] {
        assert!(aws.list_backup_arns(json!({"BackupType": kind})).is_empty());
    }
    for operation in ["DescribeBackup", "DeleteBackup", "RestoreTableFromBackup"] {
        let error = aws.expect_error(operation, json!({"BackupArn": point, "TargetTableName": "Copy"}));
        assert_eq!(error.code, "ValidationException");
    }
}

#[test]
fn rules_41_42_a_point_goes_cold_and_expires_within_eight_hours() {
    for mut aws in [TestService::with_fixed_delays(), TestService::adversarial(1)].map(TestService::with_vault) {
        let lifecycle = json!({"MoveToColdStorageAfterDays": 10, "DeleteAfterDays": 100});
        let created_us = aws.now_us;
        let point = aws.point(json!({"Lifecycle": lifecycle}));
        let lasting = aws.point(json!({"Lifecycle": {"DeleteAfterDays": -1}}));
        let day_s = 86_400;
        for (age_s, class) in [(10 * day_s - 1, "WARM"), (10 * day_s, "COLD"), (100 * day_s - 1, "COLD")] {
            aws.now_us = created_us + age_s * 1_000_000;
            assert_eq!(aws.backup_ok("DescribeRecoveryPoint", in_main(&point))["StorageClass"], class);
        }
        aws.advance_s(1 + 8 * 3_600);
        assert_eq!(aws.backup_error("DescribeRecoveryPoint", in_main(&point)), no_such_point());
        aws.advance_s(36_500 * day_s);
        assert_eq!(aws.keys_of(&lasting, "Copy"), ["a"]);
    }
}

#[test]
fn rule_60_the_listing_of_a_table_has_its_own_backups_too() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.create_table("Music2");
    aws.backup("Music2");
    let (point, first, second) = (aws.point(json!({})), aws.backup("Music"), aws.backup("Music"));
    for (is_managed_only, listed) in [
        (Value::Null, vec![second, first, point.clone()]),
        (json!("true"), vec![point.clone()]),
        (json!(true), vec![point]),
    ] {
        let input = json!({"ResourceArn": MUSIC, "ManagedByAWSBackupOnly": is_managed_only, "MaxResults": 1});
        let pages = aws.pages("ListRecoveryPointsByResource", input, "RecoveryPointArn");
        assert_eq!(pages.concat(), listed);
    }
}

#[test]
fn rule_9_an_adversarial_vault_is_not_empty_at_once() {
    let vault = json!({"BackupVaultName": "main"});
    let is_deleted_at_once = |aws: TestService| {
        let mut aws = aws.with_vault();
        let point = aws.point(json!({}));
        aws.backup_ok("DeleteRecoveryPoint", in_main(&point));
        let is_deleted = aws.call_backup("DeleteBackupVault", vault.clone()).is_ok();
        if !is_deleted {
            aws.advance_s(120);
            aws.backup_ok("DeleteBackupVault", vault.clone());
        }
        is_deleted
    };
    assert!(is_deleted_at_once(TestService::with_aws_delays()));
    assert!(!(0..4).map(TestService::adversarial).all(is_deleted_at_once));
}

#[test]
fn each_listing_of_points_keeps_to_its_vault_and_table() {
    let mut aws = TestService::with_fixed_delays().with_vault();
    aws.backup_ok("CreateBackupVault", json!({"BackupVaultName": "main-2"}));
    aws.create_table("Music2");
    let other_table = json!({"ResourceArn": format!("{MUSIC}2")});
    let first = aws.point(json!({}));
    let of_other_table = aws.point(other_table);
    let backup = aws.backup("Music");
    let in_other_vault = aws.point(json!({"BackupVaultName": "main-2"}));
    let mut list = |operation: &str, input: Value, member: &str| {
        let input = merged(input, json!({"MaxResults": 1}));
        aws.pages(operation, input, member).concat()
    };
    let (table, arn) = (json!({"ResourceArn": MUSIC}), "RecoveryPointArn");
    assert_eq!(list("ListRecoveryPointsByResource", table, arn), [&*in_other_vault, &backup, &first]);
    let (main, last) = (json!({"BackupVaultName": "main"}), "LastRecoveryPointArn");
    assert_eq!(list("ListProtectedResourcesByBackupVault", main, last), [&*of_other_table, &first]);
    assert_eq!(list("ListProtectedResources", json!({}), last), [&*of_other_table, &in_other_vault]);

    // A table is not skipped if its oldest point goes between two pages.
    let page = aws.backup_ok("ListProtectedResources", json!({"MaxResults": 1}));
    aws.backup_ok("DeleteRecoveryPoint", in_main(&first));
    aws.advance_s(DAY_S);
    let rest = aws.backup_ok("ListProtectedResources", json!({"NextToken": page["NextToken"]}));
    assert_eq!(rest["Results"][0][last], in_other_vault);
}
