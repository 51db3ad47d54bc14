//! Point-in-time restores and restores of SYSTEM backups, with their expected errors and content.

use std::collections::BTreeMap;

use serde_json::json;

use super::{ExpectedContent, PendingRestore, ProgramRunner};
use crate::fixture::{DAY_US, SECOND_US, merged, restore_input, timestamp_to_us};
use crate::program::When;

/// The maximum delay between DeleteTable and the listing of its SYSTEM backup.
const SYSTEM_BACKUP_DELAY_US_MAX: i64 = 10 * SECOND_US;

impl ProgramRunner {
    /// An unused name for a restored table.
    pub(super) fn new_target_name(&mut self) -> String {
        self.target_count += 1;
        format!("copy-{}", self.target_count)
    }

    /// Requests a point-in-time restore and checks the response. The items are checked once the restore finishes.
    pub(super) fn restore(&mut self, table: usize, when: &When) {
        let name = self.table_name(table);
        let now_us = self.aws.now_us;
        let status = self.aws.table_status(&name);
        let source = self.history_index_by_name.get(&name).copied();
        let window = source.and_then(|source| self.histories[source].window);
        let earliest_us = window.map_or(now_us, |window| window.earliest_us(now_us));
        let latest_us = match (&*status, when) {
            ("ACTIVE", When::Latest) => Some(self.check_window(&name)),
            _ => None,
        };
        let requested_us = match when {
            When::Latest => None,
            When::Earliest => Some(earliest_us),
            When::Inside(window_fraction) => {
                let length_us = i128::from(now_us - earliest_us) * i128::from(*window_fraction) / 65_535;
                Some(earliest_us + i64::try_from(length_us).unwrap())
            }
            When::NearCommit { commit, after_ms } => {
                let commits = source.map(|source| self.histories[source].commits_us());
                let commits = commits.unwrap_or_default();
                let number = commit.checked_rem(commits.len());
                // `commit` counts backwards from the latest commit.
                let at_us = number.map_or(now_us, |number| commits[commits.len() - 1 - number]);
                Some(at_us + after_ms * 1_000)
            }
            When::TooEarly(us) => Some(earliest_us - us),
            When::Future(us) => Some(now_us + us),
            other => panic!("the oracle does not support {other:?}"),
        };
        let requested_us = requested_us.map(|us| us - us.rem_euclid(1_000));
        let target = self.new_target_name();
        let time = match requested_us {
            Some(us) => json!({"RestoreDateTime": us as f64 / 1e6}),
            None => json!({"UseLatestRestorableTime": true}),
        };
        let input = json!({"SourceTableName": name, "TargetTableName": target});
        let in_window = requested_us.is_none_or(|us| (earliest_us..=now_us).contains(&us));
        let expected_error = match &*status {
            "gone" => Some("TableNotFoundException"),
            _ if status == "CREATING" || window.is_none() => Some("PointInTimeRecoveryUnavailableException"),
            _ if !in_window => Some("InvalidRestoreTimeException"),
            // At most 50 restores may run concurrently.
            _ if self.pending_restores.len() >= 50 => Some("LimitExceededException"),
            _ => None,
        };
        let answer = self.aws.call("RestoreTableToPointInTime", merged(input, time));
        let body = match answer {
            Ok(body) => body,
            Err(error) => {
                // A DELETING table is found only briefly, and a CREATING one only after the first seconds of its
                // restore.
                let is_gone = status != "ACTIVE" && error.code == "TableNotFoundException";
                let is_valid = is_gone || expected_error == Some(&*error.code);
                assert!(is_valid, "{when:?}: {error:?}, not {expected_error:?}");
                self.tally.rejected_restore_times += usize::from(window.is_some() && !in_window);
                self.tally.restores_without_recovery +=
                    usize::from(error.code == "PointInTimeRecoveryUnavailableException");
                return;
            }
        };
        assert_eq!(expected_error, None, "{when:?} was accepted");
        let reported_time = &body["TableDescription"]["RestoreSummary"]["RestoreDateTime"];
        let restored_us = timestamp_to_us(reported_time);
        for expected_us in [requested_us, latest_us].into_iter().flatten() {
            assert_eq!(restored_us, expected_us);
        }
        let source = source.unwrap();
        self.pending_restores.push(PendingRestore {
            target,
            source,
            content: ExpectedContent::At {
                at_us: window.unwrap().restored_us(restored_us, requested_us.is_some()),
                snapshot_count: self.histories[source].snapshot_count(),
            },
        });
    }

    /// Lists the SYSTEM backups. Asserts that each table deleted with recovery enabled has one until it expires.
    /// Returns the ARN of each backup and the index of its source table in `histories`.
    pub(super) fn check_system_backups(&mut self) -> Vec<(String, usize)> {
        let now_us = self.aws.now_us;
        let body = self.aws.ok("ListBackups", json!({"BackupType": "SYSTEM"}));
        let mut listed: BTreeMap<(String, i64), (String, i64)> = BTreeMap::new();
        for summary in body["BackupSummaries"].as_array().unwrap() {
            let name = summary["TableName"].as_str().unwrap().to_owned();
            let created_us = timestamp_to_us(&summary["BackupCreationDateTime"]);
            let expires_us = timestamp_to_us(&summary["BackupExpiryDateTime"]);
            let arn = summary["BackupArn"].as_str().unwrap().to_owned();
            assert_eq!(listed.insert((name, created_us), (arn, expires_us)), None);
        }
        let mut found = Vec::new();
        for (name, number) in &self.deleted_tables {
            let history = &self.histories[*number];
            let deleted_us = history.deleted_us.unwrap();
            let created_us = deleted_us - deleted_us.rem_euclid(1_000) + self.system_backup_date_us;
            let lifetime_us = match history.window {
                Some(window) if self.system_backup_follows_period => window.period_us,
                _ => 35 * DAY_US,
            };
            let (arn, expires_us) = listed.remove(&(name.clone(), created_us)).unzip();
            assert!(expires_us.is_none_or(|it| it == created_us + lifetime_us));
            let expired = now_us >= created_us + lifetime_us;
            if history.window.is_none() || expired {
                assert_eq!(arn, None, "{name}");
            } else if now_us >= deleted_us + SYSTEM_BACKUP_DELAY_US_MAX {
                assert!(arn.is_some(), "{name} left no SYSTEM backup");
            }
            found.extend(arn.map(|arn| (arn, *number)));
        }
        assert!(listed.is_empty(), "{listed:?}");
        self.tally.system_backups_listed += found.len();
        found
    }

    /// Restores the SYSTEM backup at index `backup`, modulo their number. The target has the deleted table's name if
    /// `into_original` is set, and a new name otherwise.
    pub(super) fn restore_system_backup(&mut self, backup: usize, into_original: bool) {
        let backups = self.check_system_backups();
        let Some(number) = backup.checked_rem(backups.len()) else {
            return;
        };
        let (arn, source) = backups[number].clone();
        let target = if into_original {
            let deleted = self.deleted_tables.iter().find(|(_, number)| *number == source);
            deleted.unwrap().0.clone()
        } else {
            self.new_target_name()
        };
        let input = restore_input(&arn, &target, json!({}));
        match self.aws.call("RestoreTableFromBackup", input) {
            Ok(_) => {
                self.pending_restores.push(PendingRestore { target, source, content: ExpectedContent::AtDeletion })
            }
            Err(error) => match &*error.code {
                "TableAlreadyExistsException" => assert_ne!(self.aws.table_status(&target), "gone"),
                "TableInUseException" => {
                    assert!(self.pending_restores.iter().any(|pending| pending.target == target));
                }
                "BackupInUseException" => {
                    assert!(self.pending_restores.iter().any(|pending| pending.source == source));
                }
                code => panic!("{code}"),
            },
        }
    }
}
