//! Builds the TableDescription for DescribeTable and the other table operations.

use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::index::{GlobalSecondaryIndexDescription, LocalSecondaryIndexDescription};
use lookback_protocol::wire::restore::RestoreSummary;
use lookback_protocol::wire::table::{
    BillingModeSummary, SSEDescription, TableClassSummary, TableDescription, TableThroughputModeSummary,
};
use lookback_protocol::wire::throughput::ProvisionedThroughputDescription;

use super::definition::{Billing, Encryption, GlobalIndex, Index, Throughput};
use super::key_schema::key_schema_to_wire;
use super::{Status, Table, ThroughputChanges};
use crate::storage::ItemTotals;

/// Returns the statistics of the named index, or of the table for `None` (TABLE-019).
pub(crate) type StatisticsLookup<'a> = dyn Fn(Option<&str>) -> ItemTotals + 'a;

impl Table {
    /// The TableDescription at `now_us`. A table that is being deleted shows neither keys nor attributes nor indexes
    /// (TABLE-012, AWS records S20 and 21.7 in `corpus/records`).
    pub fn describe(&self, now_us: i64, statistics: &StatisticsLookup<'_>) -> TableDescription {
        let status = self.status(now_us);
        let totals = statistics(None);
        let definition = &self.definition;
        let mut description = TableDescription {
            table_name: Some(self.name.clone()),
            table_status: Some(status.name().to_owned()),
            provisioned_throughput: Some(self.throughput_description(now_us)),
            table_size_bytes: Some(totals.bytes as i64),
            item_count: Some(totals.items as i64),
            table_arn: Some(self.arn.clone()),
            table_id: Some(self.id.clone()),
            billing_mode_summary: self.billing_mode_summary(now_us),
            table_throughput_mode_summary: self.throughput_mode_summary(now_us),
            table_class_summary: self.table_class_summary(),
            on_demand_throughput: definition.on_demand.clone(),
            ..TableDescription::default()
        };
        if let Some(stream) = &definition.stream {
            description.stream_specification = Some(stream.clone());
            description.latest_stream_arn = self.stream_arn();
            description.latest_stream_label = Some(stream_label(self.stream_since_us));
        }
        if self.is_restoring(now_us) {
            // While restoring, the live service leaves DeletionProtectionEnabled out (record S4).
            description.restore_summary = self.restore_summary();
        } else {
            description.deletion_protection_enabled = Some(definition.deletion_protection);
        }
        if status == Status::Deleting {
            return description;
        }
        description.attribute_definitions = Some(definition.attribute_definitions());
        description.key_schema = Some(key_schema_to_wire(definition.schema.as_attributes()));
        description.creation_date_time = Some(Timestamp(self.created_us));
        description.local_secondary_indexes = non_empty(
            definition
                .local_indexes
                .iter()
                .map(|index| self.describe_local(index, statistics(Some(&index.name))))
                .collect(),
        );
        description.global_secondary_indexes = non_empty(
            definition
                .global_indexes
                .iter()
                .map(|global| {
                    let totals = statistics(Some(&global.index.name));
                    self.describe_global(global, now_us, totals)
                })
                .collect(),
        );
        let changing = self.background.describe_encryption(now_us);
        description.sse_description = changing.or_else(|| definition.encryption.as_ref().map(Encryption::describe));
        description.warm_throughput = self.warm.describe(status != Status::Creating, now_us);
        description
    }

    /// The ARN of the table's stream (LatestStreamArn), if the stream is enabled.
    pub fn stream_arn(&self) -> Option<String> {
        let label = || stream_label(self.stream_since_us);
        let stream = self.definition.stream.as_ref();
        stream.map(|_| format!("{}/stream/{}", self.arn, label()))
    }

    fn throughput_description(&self, now_us: i64) -> ProvisionedThroughputDescription {
        let throughput = self.definition.throughput;
        match self.status(now_us) {
            Status::Creating => self.initial_throughput_description(throughput, now_us),
            Status::Active => self.throughput_changes.describe(throughput, now_us),
            Status::Updating => self.updating_throughput_description(now_us),
            // Record 21.8.
            Status::Deleting => ThroughputChanges::default().describe(throughput, now_us),
        }
    }

    /// The capacity of a CREATING table or of one of its indexes. During an on-demand restore it has no count of
    /// decreases (RESTORE-041, record 21.25).
    fn initial_throughput_description(&self, throughput: Throughput, now_us: i64) -> ProvisionedThroughputDescription {
        let mut description = ThroughputChanges::default().describe(throughput, now_us);
        if self.restored.is_some() && self.definition.billing == Billing::PayPerRequest {
            description.number_of_decreases_today = None;
        }
        description
    }

    /// A change of capacity is dated at once, but shows and counts only when it ends (records 16.52, 22.22). A switch
    /// of the billing mode shows at once, and is dated as an increase or a decrease only while it lasts (records 22.25,
    /// 23.9).
    fn updating_throughput_description(&self, now_us: i64) -> ProvisionedThroughputDescription {
        let (changes, throughput) = (&self.throughput_changes, self.definition.throughput);
        let Some(before) = self.throughput_before else {
            let mut description = changes.describe(throughput, now_us);
            let switched = self.billing_switched_us.map(Timestamp);
            match self.definition.billing {
                Billing::Provisioned => description.last_increase_date_time = switched,
                Billing::PayPerRequest => description.last_decrease_date_time = switched,
            }
            return description;
        };
        let mut description = changes.describe(before, now_us);
        if throughput.has_fewer_units_than(before) {
            let finished_count = changes.decreases_today(now_us).saturating_sub(1);
            description.number_of_decreases_today = Some(finished_count as i64);
        }
        description
    }

    fn index_throughput_description(&self, global: &GlobalIndex, now_us: i64) -> ProvisionedThroughputDescription {
        if self.status(now_us) == Status::Creating {
            return self.initial_throughput_description(global.throughput, now_us);
        }
        let name = &global.index.name;
        match self.background.index_change(name, now_us) {
            Some(running) => running.changes.describe(running.throughput, now_us),
            None => self.throughput_changes_of(name).describe(global.throughput, now_us),
        }
    }

    /// The billing mode is summarised for tables that are or were on-demand (TABLE-006), and while a table is being
    /// restored (record S4). The summary has no date until the table is ACTIVE (record 21.4).
    fn billing_mode_summary(&self, now_us: i64) -> Option<BillingModeSummary> {
        let is_reported = self.definition.billing == Billing::PayPerRequest
            || self.billing_switched_us.is_some()
            || self.is_restoring(now_us);
        let since_us = self.became_on_demand_us.last().copied();
        let since_us = since_us.filter(|_| self.status(now_us) != Status::Creating);
        is_reported.then(|| BillingModeSummary {
            billing_mode: Some(self.definition.billing.name().to_owned()),
            last_update_to_pay_per_request_date_time: since_us.map(Timestamp),
        })
    }

    /// The undocumented twin of the BillingModeSummary, which a table lacks during its restore (record 21.6).
    fn throughput_mode_summary(&self, now_us: i64) -> Option<TableThroughputModeSummary> {
        if !self.reports_throughput_mode || self.is_restoring(now_us) {
            return None;
        }
        let summary = self.billing_mode_summary(now_us)?;
        Some(TableThroughputModeSummary {
            table_throughput_mode: summary.billing_mode,
            last_update_to_pay_per_request_date_time: summary.last_update_to_pay_per_request_date_time,
        })
    }

    fn table_class_summary(&self) -> Option<TableClassSummary> {
        let infrequent = self.definition.infrequent_access;
        let is_reported = infrequent || self.has_explicit_table_class || !self.class_changes_us.is_empty();
        is_reported.then(|| TableClassSummary {
            table_class: Some(if infrequent { "STANDARD_INFREQUENT_ACCESS" } else { "STANDARD" }.to_owned()),
            last_update_date_time: self.class_changes_us.last().copied().map(Timestamp),
        })
    }

    fn restore_summary(&self) -> Option<RestoreSummary> {
        self.restored.as_ref().map(|origin| RestoreSummary {
            source_backup_arn: origin.source_backup_arn.clone(),
            source_table_arn: Some(origin.source_table_arn.clone()),
            restore_date_time: Timestamp(origin.restored_to_us),
            restore_in_progress: true,
        })
    }

    fn describe_local(&self, index: &Index, totals: ItemTotals) -> LocalSecondaryIndexDescription {
        LocalSecondaryIndexDescription {
            index_name: Some(index.name.clone()),
            key_schema: Some(key_schema_to_wire(index.schema.as_attributes())),
            projection: Some(index.projection.clone()),
            index_size_bytes: Some(totals.bytes as i64),
            item_count: Some(totals.items as i64),
            index_arn: Some(format!("{}/index/{}", self.arn, index.name)),
        }
    }

    fn describe_global(
        &self,
        global: &GlobalIndex,
        now_us: i64,
        totals: ItemTotals,
    ) -> GlobalSecondaryIndexDescription {
        let index = &global.index;
        let is_added_after_creation = global.active_us > self.active_us;
        let creating = now_us < global.active_us.max(self.active_us);
        // An index that is being deleted has lost its definition (record 24.4).
        let is_defined = global.removed_us.is_none();
        let backfilling = (is_defined && is_added_after_creation && now_us < global.active_us)
            .then_some(now_us >= global.backfill_us);
        let is_backfilling = backfilling == Some(true);
        GlobalSecondaryIndexDescription {
            index_name: Some(index.name.clone()),
            key_schema: is_defined.then(|| key_schema_to_wire(index.schema.as_attributes())),
            projection: is_defined.then(|| index.projection.clone()),
            // A restoring table lists its global indexes without a status (RESTORE-032).
            index_status: (!self.is_restoring(now_us)).then(|| self.index_status(global, now_us).to_owned()),
            backfilling,
            provisioned_throughput: Some(self.index_throughput_description(global, now_us)),
            index_size_bytes: Some(totals.bytes as i64),
            item_count: Some(totals.items as i64),
            index_arn: Some(format!("{}/index/{}", self.arn, index.name)),
            on_demand_throughput: global.on_demand.clone(),
            warm_throughput: self.warm.describe_index(&index.name, !creating, is_backfilling, now_us),
        }
    }

    fn index_status(&self, global: &GlobalIndex, now_us: i64) -> &'static str {
        if global.removed_us.is_some() {
            "DELETING"
        } else if now_us < global.active_us.max(self.active_us) {
            "CREATING"
        } else if self.background.is_changing_index(&global.index.name, now_us) {
            "UPDATING"
        } else {
            "ACTIVE"
        }
    }
}

impl Encryption {
    /// SSEDescription.
    pub fn describe(&self) -> SSEDescription {
        SSEDescription {
            status: Some("ENABLED".to_owned()),
            sse_type: Some("KMS".to_owned()),
            kms_master_key_arn: Some(self.key_arn.clone()),
            inaccessible_encryption_date_time: None,
        }
    }
}

fn non_empty<T>(list: Vec<T>) -> Option<Vec<T>> {
    (!list.is_empty()).then_some(list)
}

/// A stream's label: when it was enabled, in ISO 8601 with milliseconds (STREAM-003).
fn stream_label(since_us: i64) -> String {
    let text = crate::calendar::iso_8601_millis(since_us);
    text.trim_end_matches('Z').to_owned()
}
