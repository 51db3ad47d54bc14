//! The settings of point-in-time recovery, and SYSTEM backups.

use lookback_client::Target as _;
use serde_json::{Value, json};

use super::super::{Service, definition, fields, has, recovery, table};
use super::{accepted, error, invalid, key, provisioned, seconds, with};

pub(super) const UPDATE: &str = "UpdateContinuousBackups";
const DESCRIBE: &str = "DescribeContinuousBackups";

fn specified(name: &str, specification: Value) -> Value {
    json!({ "TableName": name, "PointInTimeRecoverySpecification": specification })
}

fn period(name: &str, is_enabled: bool, days: Value) -> Value {
    let specification = json!({ "PointInTimeRecoveryEnabled": is_enabled, "RecoveryPeriodInDays": days });
    specified(name, specification)
}

/// The pattern of a table without recovery, whose continuous backups have this status.
pub(super) fn off(status: &str) -> Value {
    let recovery = json!({ "PointInTimeRecoveryStatus": "DISABLED", "RecoveryPeriodInDays": null });
    json!({ "ContinuousBackupsDescription": { "ContinuousBackupsStatus": status, "PointInTimeRecoveryDescription": recovery } })
}

/// The pattern of a window in its first minutes.
pub(super) fn window(enabled_s: f64, days: i64) -> Value {
    let start_s = enabled_s.floor();
    let recovery = json!({ "EarliestRestorableDateTime": start_s, "LatestRestorableDateTime": start_s, "RecoveryPeriodInDays": days });
    json!({ "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": recovery } })
}

impl Service {
    pub(super) async fn captured_recovery(&mut self) {
        self.readiness().await;
        self.periods().await;
        self.system_backup().await;
        self.recovery_while_deleting().await;
    }

    async fn is_unknown_to_recovery(&mut self, ids: &'static str, name: &str) {
        for (operation, request) in [(DESCRIBE, table(name)), (UPDATE, recovery(name, false))] {
            let missing = error("TableNotFoundException", &format!("Table not found: {name}"));
            self.answers(ids, operation, request, missing).await;
        }
    }

    pub(super) async fn is_not_ready(&mut self, name: &str) {
        self.answers("21.2", DESCRIBE, table(name), off("DISABLED")).await;
        for is_enabled in [true, false] {
            let unavailable = error("ContinuousBackupsUnavailableException", "Backups are being enabled");
            self.answers("21.2", UPDATE, recovery(name, is_enabled), unavailable).await;
            let too_long = period(name, is_enabled, json!(36));
            self.answers("21.3", UPDATE, too_long, invalid("less than or equal to 35")).await;
        }
    }

    async fn backups_of(&self, name: &str, kind: &str) -> Value {
        let request = with(table(name), json!({ "BackupType": kind }));
        self.call("ListBackups", request).await
    }

    async fn readiness(&mut self) {
        self.is_unknown_to_recovery("21.1", "hurried").await;
        self.call("CreateTable", definition("hurried")).await;
        self.is_unknown_to_recovery("21.1", "hurried").await;
        let active_s = self.until("DescribeTable", table("hurried"), has("ACTIVE")).await;
        self.takes("21.1", active_s, 0.0..=4.0);
        self.is_not_ready("hurried").await;
        let backup = with(table("hurried"), json!({ "BackupName": "early" }));
        let unavailable = error("ContinuousBackupsUnavailableException", "");
        self.answers("21.2", "CreateBackup", backup, unavailable).await;
        // The table would have become ready during its deletion.
        self.wait(2.5).await;
        self.call("DeleteTable", table("hurried")).await;
        self.wait(0.7).await;
        self.is_not_ready("hurried").await;
        self.wait(30.0).await;
        let listed = self.backups_of("hurried", "ALL").await;
        self.shows("21.2", listed, json!([]));
    }

    async fn periods(&mut self) {
        let name = "periods";
        self.ready_table(name, json!({})).await;
        for _ in 0..2 {
            self.answers("21.13", UPDATE, recovery(name, false), off("ENABLED")).await;
        }
        let start_s = self.model.now().await.unwrap();
        let yes = specified(name, json!({ "PointInTimeRecoveryEnabled": "yes" }));
        for (request, days) in [
            (recovery(name, true), 35),
            (period(name, true, json!(2)), 2),
            (period(name, true, json!(9)), 9),
            (recovery(name, true), 9),
            (yes, 9),
        ] {
            self.answers("21.13 21.3", UPDATE, request, window(start_s, days)).await;
            self.wait(3.0).await;
        }
        let no_switch = "pointInTimeRecoveryEnabled' failed to satisfy constraint: Member must not be null";
        for (request, pattern) in [
            (period(name, true, json!(0)), invalid("greater than or equal to 1")),
            (specified(name, json!({})), invalid(no_switch)),
            (table(name), invalid("Value null at 'pointInTimeRecoverySpecification'")),
            (period(name, true, json!("nine")), json!({ "Message": "STRING_VALUE cannot be converted to Integer" })),
        ] {
            self.answers("21.3", UPDATE, request, pattern).await;
        }
        self.call(UPDATE, recovery(name, false)).await;
        let start_s = self.model.now().await.unwrap();
        self.answers("21.13", UPDATE, recovery(name, true), window(start_s, 35)).await;
    }

    async fn system_backup(&mut self) {
        let source = self.ready_table("deleted", provisioned(3)).await;
        self.put("deleted", key("old")).await;
        self.call(UPDATE, recovery("deleted", true)).await;
        self.put("deleted", key("new")).await;
        self.call("DeleteItem", with(table("deleted"), json!({ "Key": key("old") }))).await;
        self.wait(65.0).await;
        self.call("DeleteTable", table("deleted")).await;
        self.wait(8.0).await;
        let summary = json!({ "BackupArn": "~-00000000", "BackupStatus": "AVAILABLE" });
        for (kind, pattern) in [("SYSTEM", json!([summary])), ("ALL", json!([summary])), ("USER", json!([]))] {
            let listed = self.backups_of("deleted", kind).await;
            self.fits("21.14", &listed, pattern);
        }
        let summary = self.backups_of("deleted", "SYSTEM").await[0].take();
        self.shows("21.14", fields(&summary).split(' ').count(), 10_usize);
        let backup = json!({ "BackupArn": summary["BackupArn"] });
        self.answers("21.14", "DeleteBackup", backup.clone(), invalid("automatically expire on")).await;
        let described = self.call("DescribeBackup", backup.clone()).await;
        self.shows("21.14", &described["SourceTableFeatureDetails"], &json!({}));
        self.fits("21.14", &described["SourceTableDetails"], json!({ "ItemCount": 0 }));

        let request = with(backup, json!({ "TargetTableName": "revived" }));
        let started = self.call("RestoreTableFromBackup", request).await;
        let origin = json!({ "SourceTableArn": source["TableArn"], "RestoreDateTime": seconds(&summary["BackupCreationDateTime"]) });
        self.fits("21.15", &started["RestoreSummary"], origin);
        self.wait(210.0).await;
        let counted = json!({ "TableStatus": "ACTIVE", "ProvisionedThroughput": { "NumberOfDecreasesToday": 1 } });
        self.describes("21.15", "revived", counted).await;
        let items = self.items("revived").await;
        self.shows("21.15", items, json!([key("new")]));
        self.answers("21.15", DESCRIBE, table("revived"), off("ENABLED")).await;
    }

    async fn recovery_while_deleting(&mut self) {
        for (name, is_enabled) in [("enabled-late", true), ("disabled-late", false)] {
            self.ready_table(name, json!({})).await;
            self.call(UPDATE, recovery(name, !is_enabled)).await;
            self.call("DeleteTable", table(name)).await;
            self.wait(0.8).await;
            self.answers("21.16", UPDATE, recovery(name, is_enabled), accepted()).await;
            self.wait(0.9).await;
            self.is_unknown_to_recovery("21.16", name).await;
            self.describes("21.16", name, json!({ "TableStatus": "DELETING" })).await;
            self.wait(30.0).await;
            let listed = self.backups_of(name, "ALL").await;
            self.shows("21.16", has("SYSTEM")(&listed), is_enabled);
        }
    }
}
