//! A table's identity and settings, and the timestamps that determine its status.

mod background;
mod capacity;
mod create;
mod definition;
mod denials;
mod describe;
mod encryption;
mod integrations;
mod key_schema;
mod pitr;
mod policy;
mod propagated;
mod throughput_changes;
mod ttl;
mod unsupported;
mod warm;

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::item_op::ItemRules;

use background::BackgroundChanges;
pub(crate) use background::IndexChange;
pub(crate) use capacity::{
    TABLE_UNITS_MAX, changed_on_demand_limits, check_throughput_bounds, check_throughput_limit, index_throughput,
    new_index_on_demand_limits, on_demand_limits, table_throughput,
};
pub(crate) use create::{GLOBAL_INDEXES_MAX, attribute_types, check_definition_count, index, stream};
pub(crate) use definition::{Billing, Definition, Encryption, GlobalIndex, Index, Throughput};
pub(crate) use denials::{authorize, authorize_action, check_author_keeps_access};
pub(crate) use encryption::{MANAGED_KEY, encryption};
pub(crate) use integrations::{Insights, KinesisDestination, Transition};
pub(crate) use key_schema::{global_key_schema, key_schema_to_wire};
pub(crate) use pitr::{PointInTimeRecovery, Window};
pub(crate) use policy::{Policy, PolicyRevision, canonical_policy};
pub(crate) use propagated::Tags;
pub(crate) use throughput_changes::ThroughputChanges;
pub(crate) use ttl::Ttl;
pub(crate) use unsupported::{
    reject_replica_updates, reject_unsupported_create_parameters, reject_unsupported_update_parameters,
};
pub(crate) use warm::{WarmThroughputState, WarmThroughputTimes};

use lookback_protocol::wire::throughput::OnDemandThroughput;

use crate::quotas::{CLASS_CHANGES_MAX, ON_DEMAND_SWITCHES_MAX};
use crate::storage::StoreId;
use crate::storage::{Position, Snapshot};
use lookback_protocol::time::SECOND_US;

/// TableStatus, computed from stored timestamps and the current time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Status {
    Creating,
    Active,
    Updating,
    Deleting,
}

impl Status {
    /// The name on the wire.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Where a restored table comes from (RESTORE-003). Shown while the table is CREATING, and never after (RESTORE-004).
#[derive(Clone, Debug)]
pub(crate) struct RestoreOrigin {
    pub source_backup_arn: Option<String>,
    pub source_table_arn: String,
    pub restored_to_us: i64,
}

/// A deletion in progress.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deletion {
    /// When DeleteTable was called.
    pub requested_us: i64,
    /// Backup operations still find the table until this time (BACKUP-CREATE-013).
    pub backups_allowed_until_us: i64,
    /// The creation time of the SYSTEM backup, if any.
    pub system_backup_created_us: i64,
    /// When the SYSTEM backup, if any, is listed (SYSTEM-BACKUP-001).
    pub system_backup_us: i64,
    /// The first commit after DeleteTable. Writes succeed until the table is gone, but the SYSTEM backup excludes them.
    pub first_excluded: Position,
    /// Whether the SYSTEM backup has been created or found unnecessary.
    pub system_backup_handled: bool,
}

impl Deletion {
    /// The contents of the SYSTEM backup, which DeleteTable pins.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot::Before { first_excluded: self.first_excluded }
    }
}

/// A table. Reusing the name of a deleted table creates a new one with another id.
#[derive(Debug)]
pub(crate) struct Table {
    pub name: String,
    pub id: String,
    pub arn: String,
    pub created_us: i64,
    /// When DescribeTable first finds it (TABLE-002).
    pub visible_us: i64,
    /// When it becomes ACTIVE.
    pub active_us: i64,
    /// When backup operations first find it, if that is before it becomes ACTIVE (RESTORE-009, IMPORT-008).
    pub found_by_backups_us: i64,
    /// When backups become possible (BACKUP-CREATE-011).
    pub backups_ready_us: i64,
    /// Another service is backing the table up until this time, so that it cannot be deleted.
    pub backed_up_until_us: i64,
    /// The table is UPDATING until this time.
    pub updating_until_us: i64,
    /// The changes that leave it ACTIVE.
    pub background: BackgroundChanges,
    /// The source of the restore that created the table, if any.
    pub restored: Option<RestoreOrigin>,
    /// Whether an import created it. No response reveals this (IMPORT-049).
    pub imported: bool,
    pub deletion: Option<Deletion>,
    /// The keys, indexes, billing and other settings. Backups share this value until it changes.
    pub definition: Arc<Definition>,
    /// The item validation rules, derived from the definition.
    pub rules: Arc<ItemRules>,
    /// The version history of its items.
    pub store: StoreId,
    pub ttl: Ttl,
    pub tags: Tags,
    /// Whether it had tags before the last change of them. The tagging service goes on listing such a table.
    pub was_tagged: bool,
    /// The tags of its latest stream (TAG-001).
    pub stream_tags: Tags,
    pub policy: Policy,
    /// The policy of its latest stream (POLICY-001).
    pub stream_policy: Policy,
    /// Kinesis destinations by stream ARN.
    pub kinesis_destinations: BTreeMap<String, KinesisDestination>,
    /// Contributor insights by global index name. `None` is the table itself.
    pub insights: BTreeMap<Option<String>, Insights>,
    pub pitr: PointInTimeRecovery,
    /// When the stream was last enabled. This time is also the stream's label.
    pub stream_since_us: i64,
    /// The latest times at which the table became on-demand, also by its creation, oldest first, at most
    /// [`ON_DEMAND_SWITCHES_MAX`].
    pub became_on_demand_us: Vec<i64>,
    /// When the billing mode was last switched. A provisioned table reports a BillingModeSummary only if it was once
    /// on-demand (TABLE-006).
    pub billing_switched_us: Option<i64>,
    /// Whether its description has the undocumented TableThroughputModeSummary.
    pub reports_throughput_mode: bool,
    /// The times of the latest table class changes, oldest first, at most [`CLASS_CHANGES_MAX`] (TABLE-020).
    pub class_changes_us: Vec<i64>,
    /// Whether CreateTable specified a TableClass. If so, DescribeTable reports it even if it is STANDARD (TABLE-020).
    pub has_explicit_table_class: bool,
    /// When UpdateTable last changed the deletion protection (TABLE-015).
    pub protection_changed_us: Option<i64>,
    /// The previous capacity, which is reported until the update finishes (AWS record 16.52 in `corpus/records`).
    pub throughput_before: Option<Throughput>,
    /// When throughput was last raised and lowered, and how often it was lowered today.
    pub throughput_changes: ThroughputChanges,
    /// The same for its global indexes, by name. An index without an entry has had no change.
    pub index_throughput_changes: BTreeMap<String, ThroughputChanges>,
    /// The warm throughput of the table and its global indexes.
    pub warm: WarmThroughputState,
    /// The time and the previous value of each recent OnDemandThroughput change, for backups that record a stale value.
    on_demand_history: Vec<(i64, Option<OnDemandThroughput>)>,
}

/// How long changes of the on-demand throughput limits are remembered: the longest time for which a backup may still
/// record the previous limits.
const ON_DEMAND_HISTORY_US: i64 = 300 * SECOND_US;

/// The initial values of a table.
pub(crate) struct TableInit {
    pub name: String,
    pub id: String,
    pub arn: String,
    pub created_us: i64,
    pub visible_us: i64,
    pub active_us: i64,
    pub backups_ready_us: i64,
    pub restored: Option<RestoreOrigin>,
    /// The table's keys, indexes, billing and other settings.
    pub definition: Definition,
    pub store: StoreId,
    pub tags: Tags,
    pub reports_throughput_mode: bool,
}

impl Table {
    /// A table that is CREATING until `active_us`.
    pub fn new(init: TableInit) -> Self {
        let became_on_demand_us = match (init.definition.billing, &init.restored) {
            (Billing::Provisioned, _) => Vec::new(),
            (Billing::PayPerRequest, None) => vec![init.created_us],
            // A restore switches the table to on-demand when it ends (AWS record 21.26 in `corpus/records`).
            (Billing::PayPerRequest, Some(_)) => vec![init.active_us],
        };
        Self {
            name: init.name,
            id: init.id,
            arn: init.arn,
            created_us: init.created_us,
            visible_us: init.visible_us,
            active_us: init.active_us,
            found_by_backups_us: i64::MAX,
            backups_ready_us: init.backups_ready_us,
            backed_up_until_us: i64::MIN,
            updating_until_us: init.active_us,
            background: BackgroundChanges::default(),
            restored: init.restored,
            imported: false,
            deletion: None,
            warm: WarmThroughputState::defaults_for(&init.definition),
            rules: Arc::new(init.definition.item_rules()),
            definition: Arc::new(init.definition),
            store: init.store,
            ttl: Ttl::default(),
            tags: init.tags,
            was_tagged: false,
            stream_tags: Tags::default(),
            policy: Policy::default(),
            stream_policy: Policy::default(),
            kinesis_destinations: BTreeMap::new(),
            insights: BTreeMap::new(),
            pitr: PointInTimeRecovery::default(),
            stream_since_us: init.created_us,
            became_on_demand_us,
            billing_switched_us: None,
            reports_throughput_mode: init.reports_throughput_mode,
            class_changes_us: Vec::new(),
            has_explicit_table_class: false,
            protection_changed_us: None,
            throughput_before: None,
            throughput_changes: ThroughputChanges::default(),
            index_throughput_changes: BTreeMap::new(),
            on_demand_history: Vec::new(),
        }
    }

    /// The status now.
    pub fn status(&self, now_us: i64) -> Status {
        if self.deletion.is_some() {
            Status::Deleting
        } else if now_us < self.active_us {
            Status::Creating
        } else if now_us < self.updating_until_us {
            Status::Updating
        } else {
            Status::Active
        }
    }

    /// Keeps the table CREATING until its import has been read (IMPORT-009).
    pub fn keep_creating_for_import(&mut self) {
        self.imported = true;
        self.found_by_backups_us = i64::MIN;
        self.active_us = i64::MAX;
        self.updating_until_us = i64::MAX;
        self.backups_ready_us = i64::MAX;
    }

    /// Lets the table become ACTIVE after its import.
    pub fn activate_after_import(&mut self, active_us: i64, backups_ready_us: i64) {
        self.active_us = active_us;
        self.updating_until_us = active_us;
        self.backups_ready_us = backups_ready_us;
    }

    /// Whether the table is being restored. Most operations report it as not found meanwhile (RESTORE-009).
    pub fn is_restoring(&self, now_us: i64) -> bool {
        self.restored.is_some() && now_us < self.active_us
    }

    /// Whether backups and the settings of recovery are available. A table that is deleted before they are never gets
    /// them (BACKUP-CREATE-011, record 21.2).
    pub fn is_ready_for_backups(&self, now_us: i64) -> bool {
        let at_us = self.deletion.map_or(now_us, |it| it.requested_us);
        at_us >= self.backups_ready_us
    }

    /// When the capacity of a global index was last raised and lowered.
    pub fn throughput_changes_of(&self, index: &str) -> ThroughputChanges {
        let changes = self.index_throughput_changes.get(index);
        changes.copied().unwrap_or_default()
    }

    /// The global index that UpdateTable is creating or deleting (TABLE-010).
    pub fn index_being_created_or_deleted(&self, now_us: i64) -> Option<&GlobalIndex> {
        let mut indexes = self.definition.global_indexes.iter();
        indexes.find(|global| match global.removed_us {
            Some(removed_us) => now_us < removed_us,
            None => now_us < global.active_us,
        })
    }

    /// Removes the global indexes whose deletion has finished.
    pub fn remove_deleted_indexes(&mut self, now_us: i64) {
        let is_gone = |global: &GlobalIndex| global.removed_us.is_some_and(|removed_us| now_us >= removed_us);
        if self.definition.global_indexes.iter().any(is_gone) {
            let mut definition = (*self.definition).clone();
            definition.global_indexes.retain(|global| !is_gone(global));
            self.set_definition(definition);
        }
    }

    /// Records a table class change.
    pub fn remember_class_change(&mut self, now_us: i64) {
        if self.class_changes_us.len() >= CLASS_CHANGES_MAX {
            self.class_changes_us.remove(0);
        }
        self.class_changes_us.push(now_us);
    }

    /// Records a switch to on-demand billing.
    pub fn remember_switch_to_on_demand(&mut self, now_us: i64) {
        if self.became_on_demand_us.len() >= ON_DEMAND_SWITCHES_MAX {
            self.became_on_demand_us.remove(0);
        }
        self.became_on_demand_us.push(now_us);
    }

    /// Records the current OnDemandThroughput before it changes.
    pub fn record_on_demand_limits(&mut self, now_us: i64) {
        self.on_demand_history.retain(|(changed_us, _)| *changed_us > now_us - ON_DEMAND_HISTORY_US);
        self.on_demand_history.push((now_us, self.definition.on_demand.clone()));
    }

    /// Clears the OnDemandThroughput history when the billing mode changes.
    pub fn clear_on_demand_history(&mut self) {
        self.on_demand_history.clear();
    }

    /// The current settings, with OnDemandThroughput as of a recent instant (BACKUP-CREATE-019).
    pub fn definition_with_on_demand_limits_at(&self, instant_us: i64) -> Arc<Definition> {
        let mut changes = self.on_demand_history.iter();
        match changes.find(|(changed_us, _)| *changed_us > instant_us) {
            Some((_, before)) if *before != self.definition.on_demand => {
                Arc::new(Definition { on_demand: before.clone(), ..(*self.definition).clone() })
            }
            _ => Arc::clone(&self.definition),
        }
    }

    /// Gives the table new settings.
    pub fn set_definition(&mut self, definition: Definition) {
        self.rules = Arc::new(definition.item_rules());
        self.definition = Arc::new(definition);
    }
}
