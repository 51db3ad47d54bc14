//! Appends the steps that describe and list restored tables, backups, recovery windows, exports and imports.
//!
//! Most of these steps assert nothing themselves, because `explore` compares every field of every response with the
//! reference model. Only random programs have them: the catalogue has its own cases for these responses.

use lookback_case_format::program::{Action, Call};
use serde_json::json;

use crate::apply::NO_CLAUSE;
use crate::operation::Name;
use crate::step::{body, call, call_on_table, full_name, variable, variable_name};
use crate::{Api, Machine};

/// How many of the oldest backups are described, and how many of the newest.
const DESCRIBED_BACKUP_COUNT: usize = 2;
/// The largest page of ListExports and ListImports.
const PAGE_SIZE: usize = 25;
/// About one in this many restored tables is checked for having point-in-time recovery off.
const RECOVERY_CHECK_INTERVAL: usize = 8;

impl Machine {
    /// Checks that a restored table has not inherited TTL, tags or point-in-time recovery. Each setting is read only if
    /// the program has used it on some table, because the service may not support it otherwise.
    pub fn check_settings_of_copy(&mut self, copy: &str) {
        if !self.is_random() {
            return;
        }
        let tables = &self.state.tables;
        let offers_expiry = tables.iter().any(|it| it.expiry_attribute.is_some());
        let offers_tags = tables.iter().any(|it| it.requested.get("Tags").is_some());
        // `number_count` counts the unique names generated so far. It serves here to pick tables without a random
        // generate.
        let is_turn_of_recovery = self.number_count.is_multiple_of(RECOVERY_CHECK_INTERVAL);
        if offers_expiry {
            self.check_no_time_to_live(copy);
        }
        if offers_tags {
            self.check_no_tags(copy);
        }
        if is_turn_of_recovery && self.has_used_recovery() {
            self.check_no_recovery(copy);
        }
    }

    fn check_no_time_to_live(&mut self, copy: &str) {
        let is_off = json!({ "TimeToLiveDescription": { "TimeToLiveStatus": "DISABLED" } });
        self.label_next_steps("restored table", "RESTORED-SETTINGS-010");
        self.send(call_on_table(Api::DescribeTimeToLive, copy).expect(body(is_off)));
    }

    fn check_no_tags(&mut self, copy: &str) {
        let number = self.next_number();
        let describe = call_on_table(Api::DescribeTable, copy)
            .expect(body(json!({})))
            .bind(variable_name("copy", number), "/Table/TableArn");
        let input = json!({ "ResourceArn": variable("copy", number) });
        // The pattern `{}` matches any tag.
        let has_no_tag = json!({ "Tags": { "$not": { "$contains": [{}] } } });
        self.label_next_steps("restored table", "RESTORED-SETTINGS-012");
        self.send(describe);
        self.send(call(Api::ListTagsOfResource, input).expect(body(has_no_tag)));
    }

    fn check_no_recovery(&mut self, copy: &str) {
        let is_off = json!({
            "ContinuousBackupsDescription": {
                "PointInTimeRecoveryDescription": { "PointInTimeRecoveryStatus": "DISABLED" },
            },
        });
        self.label_next_steps("restored table", "RESTORED-SETTINGS-011");
        self.send(call_on_table(Api::DescribeContinuousBackups, copy).expect(body(is_off)));
    }

    /// Whether any table has point-in-time recovery, or had it when it was deleted.
    fn has_used_recovery(&self) -> bool {
        self.state.tables.iter().any(|it| it.window.is_some())
    }

    /// Describes and lists what the program has made so far.
    pub fn describe_recoveries(&mut self) {
        if !self.is_random() {
            return;
        }
        let has_imports = self.program.has_call(Api::ImportTable);
        let mut reads = self.reads_of_backups();
        if has_imports {
            reads.push(call(Api::ListImports, json!({ "PageSize": PAGE_SIZE })));
        }
        for name in self.state.table_names() {
            reads.extend(self.reads_of_table(name));
            if has_imports {
                reads.push(call(Api::ListImports, json!({ "TableArn": self.arn(name) })));
            }
        }
        self.label_next_steps("description", NO_CLAUSE);
        for read in reads {
            self.push(Action::Call(read.observed()));
        }
    }

    /// A DescribeBackup for the oldest and the newest backups that exist, and for the newest that may have expired.
    fn reads_of_backups(&self) -> Vec<Call> {
        let mut backups = self.state.existing_backups();
        if backups.len() > 2 * DESCRIBED_BACKUP_COUNT {
            let middle = DESCRIBED_BACKUP_COUNT..backups.len() - DESCRIBED_BACKUP_COUNT;
            backups.drain(middle);
        }
        // These SYSTEM backups may have expired, depending on the expiry time that the service chose. The comparison
        // with the model knows the reported expiry, and requires them to exist until then.
        let doubtful = self.state.possibly_expired_backups();
        backups.extend(doubtful.iter().rev().take(DESCRIBED_BACKUP_COUNT));
        let describe = |number| {
            let input = json!({ "BackupArn": variable("backup", number) });
            call(Api::DescribeBackup, input)
        };
        backups.into_iter().map(describe).collect()
    }

    /// The reads of a table's recovery window, backups and exports, as far as the program has used those features.
    fn reads_of_table(&self, name: Name) -> Vec<Call> {
        let table = full_name(name);
        let mut reads = Vec::new();
        if self.has_used_recovery() {
            reads.push(call_on_table(Api::DescribeContinuousBackups, &table));
        }
        // Successive tables of one name may or may not share a listing (SURVIVAL-003).
        let is_first_of_its_name = self.state.tables_named(name).count() == 1;
        if is_first_of_its_name && !self.state.backups.is_empty() {
            let input = json!({ "TableName": table, "BackupType": "ALL" });
            reads.push(call(Api::ListBackups, input));
        }
        if !self.state.exports.is_empty() {
            let input = json!({ "TableArn": self.arn(name), "MaxResults": PAGE_SIZE });
            reads.push(call(Api::ListExports, input));
        }
        reads
    }
}
