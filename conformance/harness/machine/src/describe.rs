//! Asks the service what it says about its backups, recovery windows, exports and imports.
//!
//! Any response will do for most of these steps, because `explore` compares every field of it with the reference model. It sees the other
//! responses anyway.

use lookback_cases::program::Action;
use serde_json::{Value, json};

use crate::Machine;
use crate::step::{body, call, full_name, variable};

/// How many of the oldest backups are described, and how many of the newest.
const BACKUPS_MAX: usize = 2;

/// Of so many restored tables, one is asked for its point-in-time recovery.
const RECOVERY_CHECK_INTERVAL: usize = 8;

impl Machine {
    /// A restore leaves off the settings that DescribeTable does not show. A source has had each, so the service offers it.
    pub(super) fn check_settings_of_copy(&mut self, table: &str) {
        if !self.is_random() {
            return;
        }
        let tables = &self.state.tables;
        let has_expiry = tables.iter().any(|it| it.expiry_attribute.is_some());
        let has_recovery = tables.iter().any(|it| it.recovery.is_some())
            && self.name_count.is_multiple_of(RECOVERY_CHECK_INTERVAL);
        let has_tags = tables.iter().any(|it| it.requested.get("Tags").is_some());
        let describe =
            |operation, is_off| call(operation, json!({ "TableName": table })).expect(body(is_off));
        if has_expiry {
            let is_off = json!({ "TimeToLiveDescription": { "TimeToLiveStatus": "DISABLED" } });
            self.about("restored table", "RESTORED-SETTINGS-010");
            self.send(describe("DescribeTimeToLive", is_off));
        }
        if has_tags {
            let number = self.next_number();
            self.about("restored table", "RESTORED-SETTINGS-012");
            self.send(
                describe("DescribeTable", json!({}))
                    .bind(format!("copy{number}"), "/Table/TableArn"),
            );
            let list = call(
                "ListTagsOfResource",
                json!({ "ResourceArn": variable("copy", number) }),
            );
            self.send(list.expect(body(json!({ "Tags": { "$not": { "$contains": [{}] } } }))));
        }
        if has_recovery {
            let status = json!({ "PointInTimeRecoveryDescription": { "PointInTimeRecoveryStatus": "DISABLED" } });
            self.about("restored table", "RESTORED-SETTINGS-011");
            let is_off = json!({ "ContinuousBackupsDescription": status });
            self.send(describe("DescribeContinuousBackups", is_off));
        }
    }

    pub(super) fn describe_recoveries(&mut self) {
        // The catalogue's stories are frozen, and have cases of their own for these responses.
        if !self.program.takes_detours {
            return;
        }
        let mut backups = self.state.existing_backups();
        if backups.len() > 2 * BACKUPS_MAX {
            backups.drain(BACKUPS_MAX..backups.len() - BACKUPS_MAX);
        }
        // The comparison of fields knows which expiry the service has reported, and demands them until then.
        backups.extend(self.state.doubtful_backups().iter().rev().take(BACKUPS_MAX));
        let mut reads = Vec::<(&str, Value)>::new();
        reads.extend((backups.iter()).map(|it| {
            (
                "DescribeBackup",
                json!({ "BackupArn": variable("backup", *it) }),
            )
        }));
        let has_imports = self.program.has_call("ImportTable");
        reads.extend(has_imports.then(|| ("ListImports", json!({ "PageSize": 25 }))));
        for (name, position) in &self.state.names {
            let (table, arn) = (full_name(name), variable("arn", *position));
            // Tables of one name may or may not share a listing (SURVIVAL-003).
            let is_only_one = self
                .state
                .tables
                .iter()
                .filter(|it| it.name == *name)
                .count()
                == 1;
            let of_table = [
                (self.state.tables.iter().any(|it| it.recovery.is_some()))
                    .then(|| ("DescribeContinuousBackups", json!({ "TableName": table }))),
                (is_only_one && !self.state.backups.is_empty()).then(|| {
                    (
                        "ListBackups",
                        json!({ "TableName": table, "BackupType": "ALL" }),
                    )
                }),
                (!self.state.exports.is_empty())
                    .then(|| ("ListExports", json!({ "TableArn": arn, "MaxResults": 25 }))),
                has_imports.then(|| ("ListImports", json!({ "TableArn": arn }))),
            ];
            reads.extend(of_table.into_iter().flatten());
        }
        self.about("description", "");
        for (operation, input) in reads {
            self.push(Action::Call(call(operation, input).observed()));
        }
    }
}
