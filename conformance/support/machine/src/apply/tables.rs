//! Tables come and go.

use serde_json::json;

use super::{WITHIN_S, call, full_name, variable};
use crate::machine::definition::Definition;
use crate::machine::history::Contents;
use crate::machine::operation::Name;
use crate::machine::state::{BAND_S, Backup, CHANGE_S_MAX, JOB_S_MAX, Job, Shape, Snapshot};
use crate::machine::{Feature, Machine};
use crate::recovery::situation::Path;
use crate::recovery::{NOT_READY_ERRORS, Place, merged, with_retries};

impl Machine {
    pub(super) fn await_table(&mut self, table: &str, status: &str, slack_s: i64) {
        self.push(json!({ "table": table, "becomes": status, "within_s": WITHIN_S }));
        self.state.pass(0, slack_s);
    }

    /// Makes an ACTIVE table available to later operations.
    pub(super) fn add_table(&mut self, name: Name, shape: Shape, contents: Contents) {
        let bind = json!({ format!("arn{}", self.state.tables.len()): "/Table/TableArn" });
        self.about("new table", "TABLE-001");
        self.push(json!({ "call": "DescribeTable", "in": { "TableName": full_name(name) }, "bind": bind }));
        self.state.add_table(name, shape, contents);
    }

    pub(super) fn create_table(&mut self, name: Name, definition: &Definition) {
        self.await_jobs();
        let step = call("CreateTable", definition.input(&full_name(name)));
        if self.state.names.contains_key(name) {
            return self.reject(&step, "existing table", "TABLE-004");
        }
        self.about("new table", "TABLE-001");
        self.request(step);
        self.await_table(&full_name(name), "ACTIVE", CHANGE_S_MAX);
        self.add_table(name, Shape::of(definition), Contents::default());
    }

    pub(super) fn delete_table(&mut self, name: Name) -> Option<()> {
        let (position, table) = (*self.state.names.get(name)?, self.state.table(name)?);
        let mut step = call("DeleteTable", json!({ "TableName": full_name(name) }));
        if table.is_protected {
            self.reject(&step, "protected table", "TABLE-014");
            return Some(());
        }
        let leaves_backup = table.recovery.is_some() && self.has(Feature::SystemBackups);
        // It is not known whether a SYSTEM backup has indexes (SYSTEM-BACKUP-011). If a service restores them, they have to be right.
        let shape = match self.has(Feature::SystemIndexes) && !self.is_probe {
            true => Shape {
                is_complete: false,
                ..table.shape.clone()
            },
            false => table.shape.keys_only(),
        };
        // Only a backup is known to survive a deletion right after its request.
        if self
            .state
            .jobs
            .iter()
            .any(|it| !matches!(it, Job::Backup(_)))
        {
            self.await_jobs();
        }
        let namesakes = self.state.tables.iter().filter(|it| it.name == name);
        let earlier_s = namesakes
            .filter_map(|it| it.deleted_s)
            .max()
            .filter(|_| leaves_backup);
        let number = self.state.backups.len();
        // A time tells its SYSTEM backup from those of earlier tables of this name.
        let since = earlier_s.map(|_| {
            self.wait_after(earlier_s, BAND_S);
            self.push(
                json!({ "let": { format!("since{number}"): { "$add": ["${now}", -BAND_S / 2] } } }),
            );
            variable("since", number)
        });
        let created = self.state.now;
        if !self.state.jobs.is_empty() {
            step = with_retries(step, &["ResourceInUseException"], WITHIN_S);
            self.state.pass(0, JOB_S_MAX);
        }
        self.about("deletion of a table", "TABLE-012");
        self.push(step);
        self.write_beside(Some(name));
        self.await_table(&full_name(name), "GONE", CHANGE_S_MAX);
        self.state.table_mut(name)?.deleted_s = Some(created.s_min);
        self.state.names.remove(name);
        self.state.transaction = None;
        if leaves_backup {
            self.about_path(Path::SystemBackup, "SYSTEM backup", "SYSTEM-BACKUP-001");
            let input = json!({ "TableName": full_name(name), "BackupType": "SYSTEM", "TimeRangeLowerBound": since });
            let poll = json!({
                "until": { "body": { "BackupSummaries": { "$contains": [{ "BackupType": "SYSTEM" }] } } },
                "within_s": CHANGE_S_MAX,
                "bind": { format!("backup{number}"): "/BackupSummaries/0/BackupArn" },
            });
            self.push(merged(call("ListBackups", input), poll));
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
                deleted_s: None,
            });
        }
        Some(())
    }

    /// The other table gets another item under a key of this one, and a history if this one has one.
    pub(super) fn visit_namesake(&mut self, name: Name, place: Place) -> Option<()> {
        let (table, name) = (self.state.table(name)?, full_name(name));
        let (key, _) = table.history.present().0.pop()?;
        let item = merged(json!(*key), json!({ "v": { "S": "of another table" } }));
        let named = |operation, more| call(operation, merged(json!({ "TableName": name }), more));
        let poll = |until| {
            merged(
                named("DescribeTable", json!({})),
                json!({ "until": until, "within_s": CHANGE_S_MAX }),
            )
        };
        let create = call(
            "CreateTable",
            Definition::of(&table.shape.definition.keys).input(&name),
        );
        let excuse = "a table name belongs to all regions or accounts";
        let mut steps = vec![
            merged(
                create,
                json!({ "expect": { "status": 200 }, "else_unspecified": excuse }),
            ),
            poll(json!({ "body": { "Table": { "TableStatus": "ACTIVE" } } })),
        ];
        if table.recovery.is_some() {
            let enable = json!({ "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
            steps.push(with_retries(
                named("UpdateContinuousBackups", enable),
                &NOT_READY_ERRORS,
                CHANGE_S_MAX as u64,
            ));
        }
        steps.extend([
            named("PutItem", json!({ "Item": item })),
            named("DeleteTable", json!({})),
            poll(json!({ "error": "ResourceNotFoundException" })),
        ]);
        self.about("table of the same name elsewhere", "TABLE-004");
        self.script.needs.insert(place.need());
        for step in steps {
            self.push(merged(step, json!({ "as": place })));
        }
        self.state.pass(0, 3 * CHANGE_S_MAX);
        Some(())
    }
}
