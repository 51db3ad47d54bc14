//! Appends the request that starts a restore from a backup or to a point in time. Called from `Machine::apply`. `jobs`
//! compares the *copy*, the restored table, when the restore has ended.

use lookback_case_format::program::Call;
use lookback_findings::json::Json;
use serde_json::json;

use crate::definition::Definition;
use crate::operation::{Name, Number, Overrides, RestoreSource, Writers};
use crate::options::RequestOptions;
use crate::state::jobs::StartedJob;
use crate::state::tables::{Shape, Snapshot};
use crate::step::{call, full_name, merged, status, variable};
use crate::{Api, Feature, Machine, Path};

/// One in about so many restores to a point in time names its source by its ARN.
const ARN_INTERVAL: usize = 3;

/// The request of a restore without its overrides, and what the copy gets from its source.
struct Restore {
    request: Call,
    snapshot: Snapshot,
    shape: Shape,
}

impl Machine {
    /// Starts a restore. `name` is the name by which later operations use the copy. With `None`, the copy gets a
    /// generated name and is only compared. `writers` are writes to send concurrently with the request.
    pub fn restore(
        &mut self,
        source: RestoreSource,
        name: Option<Name>,
        overrides: &Overrides,
        writers: Option<&Writers>,
    ) {
        let target = self.target_name(name);
        let options = overrides.options;
        // Each of these also labels the next steps, with the path and the clause that says which items the copy has to
        // hold.
        let mut restore = match source {
            RestoreSource::Backup(number) => self.restore_of_backup(number, &target),
            RestoreSource::Instant { table, instant } => self.restore_of_time(table, Some(instant), &target, options),
            RestoreSource::Latest(table) => self.restore_of_time(table, None, &target, options),
        };
        let inherited = restore.shape.definition.clone();
        restore.apply_overrides(overrides);
        self.origin.idle_fields = self.idle_overrides(&restore, &inherited);
        if name.is_none() {
            // No program writes to this copy, and the restore itself consumes no capacity (RESTORE-031).
            restore.minimise_write_capacity();
        }

        let table = self.new_table(target, name, restore.shape);
        let mut request = restore.request;
        if let RestoreSource::Backup(_) = source {
            request = self.retried_as_restore(request, name);
            // `new_table` has copied the current clause into `table`, for the later comparison of the items. So
            // changing it now affects only the request, whose clause says that a restore returns the description of the
            // new table.
            self.origin.clause = "RESTORE-002";
        }
        if self.is_ordinary() && *overrides != Overrides::default() {
            // A service that rejects an override may still restore the items without it.
            self.origin.is_needed_for_recovery = false;
        }
        self.send_with_writers(request, writers);
        let snapshot = restore.snapshot;
        self.state.jobs.push(StartedJob::Restore { table, snapshot });
    }

    /// The JSON pointers of the *idle* overrides, which may ask for nothing but what the copy would inherit from its
    /// source anyway. A service could ignore those unnoticed.
    fn idle_overrides(&self, restore: &Restore, inherited: &Definition) -> Vec<String> {
        let overridden = &restore.shape.definition;
        let mut dropped_indexes = Vec::from_iter(inherited.indexes.iter());
        dropped_indexes.retain(|index| overridden.indexes.iter().all(|it| it.name != index.name));
        let drops_global_index = dropped_indexes.iter().any(|it| !it.is_local);
        let drops_local_index = dropped_indexes.iter().any(|it| it.is_local);
        let inherits_no_encryption = self.is_sure_to_inherit_no_encryption(restore);
        let changes_billing = overridden.is_provisioned() != inherited.is_provisioned();

        let mut idle = Vec::new();
        for (pointer, has_effect) in [
            ("/BillingModeOverride", changes_billing),
            ("/GlobalSecondaryIndexOverride", drops_global_index),
            ("/LocalSecondaryIndexOverride", drops_local_index),
            ("/SSESpecificationOverride", inherits_no_encryption),
            ("/SSESpecificationOverride/Enabled", inherits_no_encryption),
        ] {
            if !has_effect {
                idle.push(pointer.to_owned());
            }
        }
        idle
    }

    /// Whether the source is known never to have had an enabled `SSESpecification`.
    fn is_sure_to_inherit_no_encryption(&self, restore: &Restore) -> bool {
        let source = self.state.table_of(restore.snapshot);
        // `requested` has only the latest value of each setting, and none that a table has inherited. A change of the
        // encryption is one of those that `limited_change_count` counts.
        let has_original_encryption = source.comes_from_create_table() && source.limited_change_count == 0;
        restore.shape.is_complete && has_original_encryption && source.requested.at("/SSESpecification/Enabled") != true
    }

    fn restore_of_backup(&mut self, number: Number, target: &str) -> Restore {
        let backup = self.state.backup(number).clone();
        self.about_backup(number);
        let input = json!({ "BackupArn": variable("backup", number), "TargetTableName": target });
        Restore { request: call(Api::RestoreTableFromBackup, input), snapshot: backup.snapshot, shape: backup.shape }
    }

    /// A restore to a point in time. `instant` is the number of a time that the program has saved. With `None`, it
    /// restores the latest restorable time.
    fn restore_of_time(
        &mut self,
        table: Name,
        instant: Option<Number>,
        target: &str,
        options: RequestOptions,
    ) -> Restore {
        // `number_count` counts the unique names generated so far. It serves here to vary the request without a random
        // generate.
        let source = if self.has(Feature::Arns) && self.number_count.is_multiple_of(ARN_INTERVAL) {
            json!({ "SourceTableArn": self.arn(table), "TargetTableName": target })
        } else {
            json!({ "SourceTableName": full_name(table), "TargetTableName": target })
        };
        let time = match instant {
            Some(instant) => json!({
                "RestoreDateTime": variable("instant", instant),
                "UseLatestRestorableTime": options.if_stated(false),
            }),
            None => json!({ "UseLatestRestorableTime": true }),
        };
        let snapshot = match instant {
            Some(instant) => self.state.snapshot_at(table, instant),
            None => self.state.snapshot_at_latest_time(table),
        };
        let subject = match instant {
            Some(_) => "point in time",
            None => "latest restorable time",
        };
        self.label_recovery_steps(Path::PointInTime, subject, "PITR-RESTORE-011");

        let mut request = call(Api::RestoreTableToPointInTime, merged(source, time));
        // The probe for `RecentRestores` tests whether the service accepts a time after its latest restorable one. A
        // rejection there means that the feature is missing, and is no failure.
        if self.is_probe() && self.has(Feature::RecentRestores) {
            request = request.expect(status(200)).or_unsupported("a time after the latest restorable one is rejected");
        }
        Restore { request, snapshot, shape: self.state.shape_at(snapshot) }
    }
}

impl Restore {
    fn apply_overrides(&mut self, overrides: &Overrides) {
        let encryption = overrides.options.table_encryption();
        let mut fields = json!({ "SSESpecificationOverride": encryption });
        // A valid override of indexes or capacity can be built only if the source's indexes and capacity are known.
        if self.shape.is_complete {
            fields = merged(fields, self.shape.definition.override_with(overrides));
        }
        self.request.input = merged(self.request.input.take(), fields);
    }

    /// If the request gives the copy a capacity, asks for a single write unit.
    fn minimise_write_capacity(&mut self) {
        let pointer = "/ProvisionedThroughputOverride/WriteCapacityUnits";
        if let Some(units) = self.request.input.pointer_mut(pointer) {
            *units = json!(1);
        }
    }
}
