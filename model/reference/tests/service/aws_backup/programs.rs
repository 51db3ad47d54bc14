//! Random programs, in which jobs overlap with the deletion of their tables, points and vaults.

use proptest::prelude::*;

use super::*;
use crate::fixture::table_input;

/// Runs the steps, and returns all responses of AWS Backup. Each of its calls checks the invariants.
fn run(seed: u64, steps: &[(u8, u8)]) -> Vec<Result<Value, ErrorResponse>> {
    let mut aws = TestService::adversarial(seed).with_vault();
    let (mut points, mut responses) = (vec![aws.point(json!({}))], Vec::new());
    for (kind, number) in steps.iter().copied() {
        let point = points[usize::from(number) % points.len()].clone();
        let item = json!({"pk": {"S": (number % 4).to_string()}});
        let name = ["Music", "Copy"][usize::from(number % 2)];
        let vault = json!({"BackupVaultName": (["main", "safe"][usize::from(number % 2)])});
        let (operation, input) = match kind {
            0 | 1 => ("StartBackupJob", backup_input(json!({"Lifecycle": {"DeleteAfterDays": 1 + number % 2}}))),
            2 => ("StartCopyJob", copies::copy_input(&point, "us-east-1:111122223333")),
            3 => ("StartRestoreJob", restore_input(&point, json!({"targetTableName": name}))),
            4 => ("DeleteRecoveryPoint", in_main(&point)),
            5 => ("CreateBackupVault", vault),
            6 => ("DeleteBackupVault", vault),
            _ => {
                let (operation, input) = match kind {
                    7 => ("DeleteTable", json!({"TableName": name})),
                    8 => ("CreateTable", table_input(name, json!({}))),
                    9 => ("DeleteItem", json!({"TableName": name, "Key": item})),
                    _ => ("PutItem", json!({"TableName": name, "Item": item})),
                };
                drop(aws.call(operation, input));
                aws.advance_s(i64::from(number).pow(2) / 4);
                ("ListBackupJobs", json!({}))
            }
        };
        let response = aws.call_backup(operation, input);
        points.extend(response.iter().filter_map(|it| it.get("RecoveryPointArn")).map(text));
        responses.push(response);
    }
    aws.advance_s(30 * 86_400);
    responses.push(aws.call_backup("ListRestoreJobs", json!({})));
    responses
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn pins_match_points_and_jobs_and_a_run_repeats(seed in 0..1_000_u64, steps in prop::collection::vec((0..12_u8, any::<u8>()), 0..60)) {
        prop_assert_eq!(run(seed, &steps), run(seed, &steps));
    }
}
