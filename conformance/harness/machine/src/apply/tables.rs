//! Tables come and go.

use lookback_cases::case::step::OtherCaller;
use lookback_cases::case::{Need, OneOrMany};
use lookback_cases::program::build;
use serde_json::{Value, json};

use super::{NOT_READY_ERRORS, WITHIN_S};
use crate::definition::Definition;
use crate::history::Contents;
use crate::operation::Name;
use crate::options::Options;
use crate::state::{BAND_S, Backup, CHANGE_S_MAX, JOB_S_MAX, Job, Shape, Snapshot};
use crate::step::{body, call, define, error, full_name, merged, status, variable};
use crate::{Feature, Known, Machine, Path};

impl Machine {
    pub(super) fn await_table(&mut self, table: &str, status: &str, slack_s: i64) {
        self.push(build::table(table, status, WITHIN_S));
        self.state.pass(0, slack_s);
    }

    /// Makes an ACTIVE table available to later operations.
    pub(super) fn add_table(&mut self, name: Name, shape: Shape, contents: Contents) {
        let step = call("DescribeTable", json!({ "TableName": full_name(name) }));
        self.about("new table", "TABLE-001");
        self.send(step.bind(format!("arn{}", self.state.tables.len()), "/Table/TableArn"));
        self.state.add_table(name, shape, contents);
    }

    pub(super) fn create_table(
        &mut self,
        name: Name,
        definition: &Definition,
        options: Options,
        fields: Value,
    ) {
        let input = merged(definition.input(&full_name(name), options), fields);
        self.about("new table", "TABLE-001");
        self.request(call("CreateTable", input.clone()));
        self.await_table(&full_name(name), "ACTIVE", CHANGE_S_MAX);
        self.add_table(name, Shape::of(definition), Contents::default());
        self.note_settings(name, input);
        if self.state.existing(name).is_protected() {
            // DynamoDB throttles a change that follows at once.
            self.wait(BAND_S);
        }
    }

    pub(super) fn delete_table(&mut self, name: Name) {
        let (position, table) = (self.state.position(name), self.state.existing(name));
        let mut step = call("DeleteTable", json!({ "TableName": full_name(name) }));
        if table.is_protected() {
            return self.reject(step, "protected table", "TABLE-014");
        }
        let (leaves_backup, earlier_s) = (
            self.state.leaves_backup(table),
            self.state.previous_deletion_s(table),
        );
        let period_days = table.recovery.as_ref().map(|it| it.period_days);
        // It is not known whether a SYSTEM backup has indexes (SYSTEM-BACKUP-011). If a service restores them, they have to be right.
        let shape = match self.has(Feature::SystemIndexes) && !self.is_probe {
            true => Shape {
                is_complete: false,
                ..table.shape.clone()
            },
            false => table.shape.keys_only(),
        };
        // Only a backup is known to survive a deletion right after its request.
        self.await_jobs_if(|it| !matches!(it, Job::Backup(_)));
        let number = self.state.backups.len();
        // A time tells its SYSTEM backup from those of earlier tables of this name.
        let since = earlier_s.map(|_| {
            self.wait_after(earlier_s, BAND_S);
            self.push(define(
                "since",
                number,
                json!({ "$add": ["${now}", -BAND_S / 2] }),
            ));
            variable("since", number)
        });
        let created = self.state.now;
        if !self.state.jobs.is_empty() {
            step = step.retried(&["ResourceInUseException"], WITHIN_S);
            self.state.pass(0, JOB_S_MAX);
        }
        self.about("deletion of a table", "TABLE-012");
        self.send(step);
        self.write_beside(Some(name));
        self.await_table(&full_name(name), "GONE", CHANGE_S_MAX);
        self.state.existing_mut(name).deleted_s = Some(created.s_min);
        self.state.names.remove(name);
        self.state.retire_tokens(name, true);
        if leaves_backup {
            self.about_path(Path::SystemBackup, "SYSTEM backup", "SYSTEM-BACKUP-001");
            let input = json!({ "TableName": full_name(name), "BackupType": "SYSTEM", "TimeRangeLowerBound": since });
            let listed =
                body(json!({ "BackupSummaries": { "$contains": [{ "BackupType": "SYSTEM" }] } }));
            let poll = call("ListBackups", input).until(listed, CHANGE_S_MAX);
            self.send(poll.bind(format!("backup{number}"), "/BackupSummaries/0/BackupArn"));
            self.state.pass(0, CHANGE_S_MAX);
            let snapshot = Snapshot {
                table: position,
                from_s: i64::MAX,
                to_s: i64::MAX,
            };
            self.state.backups.push(Backup {
                snapshot,
                shape,
                created,
                is_system: true,
                period_days,
                deleted_s: None,
            });
        }
    }

    /// The other table gets another item under a key of this one, and a history if this one has one.
    pub(super) fn visit_namesake(&mut self, name: Name, place: OtherCaller) {
        let (table, name) = (self.state.existing(name), full_name(name));
        let (key, _) = table.history.present().0.pop().known("a key");
        let item = merged(json!(*key), json!({ "v": { "S": "of another table" } }));
        let named = |operation, more| call(operation, merged(json!({ "TableName": name }), more));
        let poll = |until| named("DescribeTable", json!({})).until(until, CHANGE_S_MAX);
        let create = call(
            "CreateTable",
            Definition::of(&table.shape.definition.keys).input(&name, Options::default()),
        );
        let mut steps = vec![
            create
                .expect(status(200))
                .or_unsupported("a table name belongs to all regions or accounts"),
            poll(body(json!({ "Table": { "TableStatus": "ACTIVE" } }))),
        ];
        if table.recovery.is_some() {
            let enable = json!({ "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
            steps.push(
                named("UpdateContinuousBackups", enable).retried(&NOT_READY_ERRORS, CHANGE_S_MAX),
            );
        }
        steps.extend([
            named("PutItem", json!({ "Item": item })),
            named("DeleteTable", json!({})),
            poll(error(OneOrMany::One(
                "ResourceNotFoundException".to_owned(),
            ))),
        ]);
        self.about("table of the same name elsewhere", "TABLE-004");
        self.program.needs.push(match place {
            OtherCaller::OtherRegion => Need::TwoRegions,
            OtherCaller::OtherAccount => Need::TwoAccounts,
        });
        self.program.needs.sort();
        self.program.needs.dedup();
        for mut step in steps {
            step.caller = Some(place);
            self.send(step);
        }
        self.state.pass(0, 3 * CHANGE_S_MAX);
    }
}
