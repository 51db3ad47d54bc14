//! The steps that keep the state of a table, and those that bring it back and compare it.

use serde_json::{Value, json};

use super::teller::{BUCKET, Comparison, DAY_S, State, TABLE, Teller};
use super::writes::with;

/// How far from an instant a write has to be, and why.
pub(super) type Margin = (u64, &'static str);
pub(super) const BAND: Margin = (61, "Outside the one-minute band (CONSISTENCY-001)");
pub(super) const SECONDS: Margin = (5, "A point in time has the resolution of a second");
pub(super) const PERIOD: Margin = (900, "The shortest period of an incremental export");

/// A backup or an instant: the variable that names it, and what the table held.
#[derive(Clone)]
pub(super) struct Kept(pub String, pub State);

impl Teller {
    pub fn pause(&mut self, (seconds, why): Margin) {
        self.wait(seconds, why);
    }

    pub fn wait_days(&mut self, days: u64) {
        self.wait(days * DAY_S, &format!("{days} days"));
    }

    pub fn wait_for_lag(&mut self) {
        self.push(json!({ "wait_s": "lag", "why": "Every instant so far is then restorable" }));
    }

    pub fn instant(&mut self, name: &str, table: &str, margin: Margin) -> Kept {
        self.pause(margin);
        self.push(json!({ "let": { name: "${now}" } }));
        let kept = Kept(format!("${{{name}}}"), self.state(table));
        self.pause(margin);
        kept
    }

    pub fn request_backup(&mut self, name: &str, table: &str) -> Kept {
        self.push(json!({
            "call": "CreateBackup",
            "in": { "TableName": table, "BackupName": format!("${{unique:{name}}}") },
            "bind": { name: "/BackupDetails/BackupArn" },
        }));
        Kept(format!("${{{name}}}"), self.state(table))
    }

    /// Requests backups one right after the other, and waits for all of them.
    pub fn backups<const N: usize>(&mut self, requests: [(&str, &str); N]) -> [Kept; N] {
        let backups = requests.map(|(name, table)| self.request_backup(name, table));
        backups.iter().for_each(|it| self.await_backup(&it.0));
        backups
    }

    pub fn await_backup(&mut self, arn: &str) {
        self.push(json!({
            "call": "DescribeBackup",
            "in": { "BackupArn": arn },
            "until": { "body": { "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } } },
            "within_s": 1800,
        }));
    }

    pub fn delete_with_system_backup(&mut self, table: &str) -> Kept {
        let state = self.delete_table(table);
        self.find_system_backup(table, state)
    }

    pub fn find_system_backup(&mut self, table: &str, state: State) -> Kept {
        self.push(json!({
            "call": "ListBackups",
            "in": { "TableName": table, "BackupType": "SYSTEM" },
            "until": { "body": { "BackupSummaries": { "$contains": [{ "$type": "object" }] } } },
            "within_s": 300,
            "bind": { "system": "/BackupSummaries/0/BackupArn" },
        }));
        Kept("${system}".to_owned(), state)
    }

    pub fn start_restore(&mut self, call: &str, input: Value, copy: &str, state: &State, subject: &str) {
        let input = with(&input, json!({ "TargetTableName": copy }));
        self.push(json!({ "call": call, "in": input, "note": subject }));
        self.set_state(copy, state);
    }

    pub fn check_copy(&mut self, copy: &str, state: &State, subject: &str) {
        self.await_table(copy, "ACTIVE");
        let comparison = self.comparison(subject, state);
        self.compare(json!({ "items": copy }), "are", comparison);
    }

    /// Returns the name of the copy.
    fn restore(&mut self, call: &str, input: Value, name: &str, state: &State, subject: &str) -> String {
        let copy = format!("${{case}}-{name}");
        self.start_restore(call, input, &copy, state, subject);
        self.check_copy(&copy, state, subject);
        copy
    }

    pub fn restore_backup(&mut self, Kept(arn, state): &Kept, name: &str, subject: &str) -> String {
        let input = json!({ "BackupArn": arn });
        self.restore("RestoreTableFromBackup", input, name, state, subject)
    }

    /// Restores a backup under the name of a deleted table.
    pub fn restore_in_place(&mut self, Kept(arn, state): &Kept, table: &str, subject: &str) {
        let input = json!({ "BackupArn": arn });
        self.start_restore("RestoreTableFromBackup", input, table, state, subject);
        self.check_copy(table, state, subject);
    }

    pub fn restore_instant(&mut self, table: &str, kept: &Kept, name: &str, subject: &str) -> String {
        let input = json!({ "SourceTableName": table, "RestoreDateTime": kept.0 });
        self.restore("RestoreTableToPointInTime", input, name, &kept.1, subject)
    }

    pub fn restore_latest(&mut self) {
        let input = json!({ "SourceTableArn": "${t.arn}", "UseLatestRestorableTime": true });
        let (state, subject) = (self.state(TABLE), "the restore to the latest restorable time");
        self.restore("RestoreTableToPointInTime", input, "latest", &state, subject);
    }

    /// Binds `name` to the ARN of the export.
    pub fn start_export(&mut self, name: &str, members: &Value, subject: &str) {
        self.has_bucket = true;
        let input = json!({ "TableArn": "${t.arn}", "S3Bucket": BUCKET, "S3Prefix": name });
        let call = json!({
            "call": "ExportTableToPointInTime",
            "in": with(&input, members.clone()),
            "bind": { name: "/ExportDescription/ExportArn" },
            "note": subject,
        });
        // A service may lack filters, but it must not accept one and ignore it.
        let leniency = members.get("FilterSpecification").map(
            |_| json!({ "expect": { "status": 200 }, "else_unspecified": "this FilterSpecification is rejected" }),
        );
        self.push(with(&call, json!(leniency)));
    }

    /// Returns the ARN of each export, with its comparison.
    pub fn start_exports(&mut self, exports: Vec<(Value, Comparison)>) -> Vec<(String, Comparison)> {
        let numbered = (self.comparisons.len()..).zip(exports);
        let started = numbered.map(|(number, (members, comparison))| {
            let name = format!("export_{number}");
            self.start_export(&name, &members, &comparison.subject);
            (format!("${{{name}}}"), comparison)
        });
        started.collect()
    }

    pub fn check_exports(&mut self, started: Vec<(String, Comparison)>) {
        for (arn, mut comparison) in started {
            comparison.position = self.log.len();
            let list = comparison.start.as_ref().map_or("are", |_| "changes");
            self.compare(json!({ "export": arn }), list, comparison);
        }
    }

    /// Starts all exports, so that they share their time, and then compares each.
    pub fn exports(&mut self, exports: Vec<(Value, Comparison)>) {
        let started = self.start_exports(exports);
        self.check_exports(started);
    }

    /// The request and the records of an incremental export.
    pub fn period(&self, from: &Kept, to: &Kept, view: Option<&str>) -> (Value, Comparison) {
        let has_old_images = view != Some("NEW_IMAGE");
        let records = self.keys.iter().enumerate().filter_map(|(number, key)| {
            let [old, new] = [&from.1, &to.1].map(|state| self.item(state, number));
            let images = json!({ "old": old.filter(|_| has_old_images), "new": new });
            (old != new).then(|| (number, with(&json!({ "keys": key.attributes }), images)))
        });
        let view_name = view.unwrap_or("the default view");
        let subject = format!("the incremental export with {view_name}");
        let comparison =
            Comparison { start: Some(from.1.clone()), expected: records.collect(), ..self.comparison(&subject, &to.1) };
        let times = json!({ "ExportFromTime": from.0, "ExportToTime": to.0 });
        let members = json!({
            "ExportType": "INCREMENTAL_EXPORT",
            "IncrementalExportSpecification": with(&times, json!({ "ExportViewType": view })),
        });
        (members, comparison)
    }
}
