//! Warm throughput: the load that a table or global index can serve immediately.
//!
//! It defaults to the on-demand baseline or to the highest capacity ever provisioned (AWS record 10.21 in
//! `corpus/records`), and never decreases (record 10.23). The model does not throttle on it. Backups and restores do
//! not carry it (record 1.8).

use std::collections::BTreeMap;

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::{GlobalSecondaryIndex, GlobalSecondaryIndexUpdate};
use lookback_protocol::wire::table::{CreateTableInput, UpdateTableInput};
use lookback_protocol::wire::throughput::{
    GlobalSecondaryIndexWarmThroughputDescription, TableWarmThroughputDescription, WarmThroughput,
};

use super::definition::{Billing, Definition, Throughput};

/// The warm throughput of a new on-demand table (record 10.21).
const ON_DEMAND_BASELINE: Throughput = Throughput { read: 12_000, write: 4_000 };

/// The warm throughput of a table and of its global indexes.
#[derive(Clone, Debug)]
pub(crate) struct WarmThroughputState {
    table: WarmSetting,
    indexes: BTreeMap<String, WarmSetting>,
}

/// The warm throughput of one table or index.
#[derive(Clone, Copy, Debug)]
struct WarmSetting {
    /// Units per second.
    units: Throughput,
    /// Whether CreateTable set it. Only then is it reported before the table is ACTIVE (record 10.22).
    is_explicit: bool,
    /// The value implied by a capacity or billing change, and when it takes effect.
    implied_by_capacity: Option<(Throughput, i64)>,
    /// The value requested by UpdateTable, and when it takes effect. The status is UPDATING until then (record 10.24).
    requested: Option<(Throughput, i64)>,
}

/// When the changes of an UpdateTable call take effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WarmThroughputTimes {
    pub now_us: i64,
    /// When a new capacity or billing mode takes effect.
    pub updated_us: i64,
    /// When the new capacity of an index takes effect.
    pub index_updated_us: i64,
    /// When an explicitly requested warm throughput takes effect.
    pub warm_us: i64,
}

impl WarmThroughputState {
    /// The defaults for a new table.
    pub fn defaults_for(definition: &Definition) -> Self {
        let indexes = &definition.global_indexes;
        Self {
            table: WarmSetting::new(definition.billing, definition.throughput),
            indexes: indexes
                .iter()
                .map(|global| {
                    let setting = WarmSetting::new(definition.billing, global.throughput);
                    (global.index.name.clone(), setting)
                })
                .collect(),
        }
    }

    /// Applies the WarmThroughput parameters of CreateTable.
    pub fn from_create(input: &CreateTableInput, definition: &Definition) -> Result<Self, ServiceError> {
        let mut warm = Self::defaults_for(definition);
        warm.table.set_initial("table", definition.billing, input.warm_throughput.as_ref())?;
        for index in input.global_secondary_indexes.iter().flatten() {
            warm.set_initial_for_index(index, definition.billing)?;
        }
        Ok(warm)
    }

    fn set_initial_for_index(&mut self, index: &GlobalSecondaryIndex, billing: Billing) -> Result<(), ServiceError> {
        let Some(setting) = self.indexes.get_mut(&index.index_name) else {
            return Ok(());
        };
        let resource = format!("index {}", index.index_name);
        setting.set_initial(&resource, billing, index.warm_throughput.as_ref())
    }

    /// Applies an UpdateTable request. `definition` has the updated settings.
    pub fn updated(
        &self,
        input: &UpdateTableInput,
        definition: &Definition,
        times: WarmThroughputTimes,
    ) -> Result<Self, ServiceError> {
        let mut warm = self.clone();
        warm.table.track_capacity(definition.billing, definition.throughput, times);
        warm.table.request("table", input.warm_throughput.as_ref(), times)?;
        warm.indexes.retain(|name, _| {
            let mut kept = definition.global_indexes_not_being_deleted();
            kept.any(|global| global.index.name == *name)
        });
        let index_times = WarmThroughputTimes { updated_us: times.index_updated_us, ..times };
        for global in definition.global_indexes_not_being_deleted() {
            warm.indexes
                .entry(global.index.name.clone())
                .or_insert_with(|| WarmSetting::new(definition.billing, global.throughput))
                .track_capacity(definition.billing, global.throughput, index_times);
        }
        for update in input.global_secondary_index_updates.iter().flatten() {
            let GlobalSecondaryIndexUpdate { update, create, .. } = update;
            let requested = update.iter().map(|update| (&update.index_name, &update.warm_throughput));
            let created = create.iter().map(|create| (&create.index_name, &create.warm_throughput));
            for (name, given) in requested.chain(created) {
                if let Some(setting) = warm.indexes.get_mut(name) {
                    setting.request(&format!("index {name}"), given.as_ref(), times)?;
                }
            }
        }
        Ok(warm)
    }

    /// Whether the table has yet to reach the warm throughput that UpdateTable has asked for.
    pub fn is_changing(&self, now_us: i64) -> bool {
        self.table.is_changing(now_us)
    }

    /// The table's WarmThroughput description. `active` is false while the table is CREATING.
    pub fn describe(&self, active: bool, now_us: i64) -> Option<TableWarmThroughputDescription> {
        let (units, status) = self.table.visible_state(active, now_us)?;
        Some(TableWarmThroughputDescription {
            read_units_per_second: Some(units.read),
            write_units_per_second: Some(units.write),
            status: Some(status.to_owned()),
        })
    }

    /// An index's WarmThroughput description. `active` is false while the index is CREATING. One that is being filled
    /// already reports its default (record 21.10).
    pub fn describe_index(
        &self,
        name: &str,
        active: bool,
        is_backfilling: bool,
        now_us: i64,
    ) -> Option<GlobalSecondaryIndexWarmThroughputDescription> {
        let setting = self.indexes.get(name)?;
        let (units, status) = if is_backfilling {
            (setting.units_at(now_us), "UPDATING")
        } else {
            setting.visible_state(active, now_us)?
        };
        Some(GlobalSecondaryIndexWarmThroughputDescription {
            read_units_per_second: Some(units.read),
            write_units_per_second: Some(units.write),
            status: Some(status.to_owned()),
        })
    }
}

impl WarmSetting {
    fn new(billing: Billing, throughput: Throughput) -> Self {
        Self { units: baseline(billing, throughput), is_explicit: false, implied_by_capacity: None, requested: None }
    }

    /// Applies a CreateTable value, which must not be below the default (record 10.23).
    fn set_initial(
        &mut self,
        resource: &str,
        billing: Billing,
        given: Option<&WarmThroughput>,
    ) -> Result<(), ServiceError> {
        let Some(given) = given else { return Ok(()) };
        if let Some(parameter_name) = first_lowered_parameter(self.units, given) {
            let minimum_description = match (billing, parameter_name) {
                (Billing::PayPerRequest, _) => {
                    "initial throughput for OnDemand. See: https://docs.aws.amazon.com/amazondynamodb/latest/\
                     developerguide/on-demand-capacity-mode.html#on-demand-capacity-mode-initial"
                }
                (Billing::Provisioned, READ_PARAMETER) => "ReadCapacityUnits of ProvisionedThroughput",
                (Billing::Provisioned, _) => "WriteCapacityUnits of ProvisionedThroughput",
            };
            return Err(ServiceError::invalid_parameter(format_args!(
                "Requested {parameter_name} for WarmThroughput for {resource} is lower than {minimum_description}"
            )));
        }
        self.units = with_overrides(self.units, given);
        self.is_explicit = true;
        Ok(())
    }

    /// Schedules the warm throughput that a capacity or billing change implies. It can only rise (record 10.21).
    fn track_capacity(&mut self, billing: Billing, throughput: Throughput, times: WarmThroughputTimes) {
        self.units = self.units_at(times.now_us);
        let is_pending = |(_, due_us): &(Throughput, i64)| *due_us > times.now_us;
        self.requested = self.requested.filter(is_pending);
        // A change of another setting does not delay the rise that an earlier change has scheduled.
        let implied = baseline(billing, throughput);
        let earlier = self.implied_by_capacity.filter(|(units, _)| *units == implied);
        self.implied_by_capacity = earlier.or(Some((implied, times.updated_us)));
    }

    /// Applies an UpdateTable value. The latest request wins (record 10.24).
    fn request(
        &mut self,
        resource: &str,
        given: Option<&WarmThroughput>,
        times: WarmThroughputTimes,
    ) -> Result<(), ServiceError> {
        let Some(given) = given else { return Ok(()) };
        if let Some(parameter_name) = first_lowered_parameter(self.units, given) {
            return Err(ServiceError::invalid_parameter(format_args!(
                "Requested {parameter_name} for WarmThroughput for {resource} is lower than current WarmThroughput, \
                 decreasing WarmThroughput is not supported"
            )));
        }
        let before = self.requested.map_or(self.units, |(units, _)| units);
        self.requested = Some((with_overrides(before, given), times.warm_us));
        Ok(())
    }

    fn units_at(&self, now_us: i64) -> Throughput {
        let is_due = |(_, due_us): &(Throughput, i64)| *due_us <= now_us;
        [self.implied_by_capacity, self.requested]
            .into_iter()
            .flatten()
            .filter(is_due)
            .fold(self.units, |units, (raised, _)| fieldwise_max(units, raised))
    }

    fn is_changing(&self, now_us: i64) -> bool {
        self.requested.is_some_and(|(_, due_us)| now_us < due_us)
    }

    /// The units and status to report. Before the table is ACTIVE, only explicit values are reported.
    fn visible_state(&self, active: bool, now_us: i64) -> Option<(Throughput, &'static str)> {
        let changing = !active || self.is_changing(now_us);
        let status = if changing { "UPDATING" } else { "ACTIVE" };
        (active || self.is_explicit).then(|| (self.units_at(now_us), status))
    }
}

const READ_PARAMETER: &str = "ReadUnitsPerSecond";
const WRITE_PARAMETER: &str = "WriteUnitsPerSecond";

/// The warm throughput that the billing mode and capacity imply.
fn baseline(billing: Billing, throughput: Throughput) -> Throughput {
    match billing {
        Billing::PayPerRequest => ON_DEMAND_BASELINE,
        Billing::Provisioned => throughput,
    }
}

/// The name of the first WarmThroughput parameter that is below the current `units`.
fn first_lowered_parameter(units: Throughput, given: &WarmThroughput) -> Option<&'static str> {
    let is_lower = |given: Option<i64>, current: i64| given.is_some_and(|given| given < current);
    if is_lower(given.read_units_per_second, units.read) {
        Some(READ_PARAMETER)
    } else if is_lower(given.write_units_per_second, units.write) {
        Some(WRITE_PARAMETER)
    } else {
        None
    }
}

/// Replaces the given values and keeps the others.
fn with_overrides(before: Throughput, given: &WarmThroughput) -> Throughput {
    Throughput {
        read: given.read_units_per_second.unwrap_or(before.read),
        write: given.write_units_per_second.unwrap_or(before.write),
    }
}

fn fieldwise_max(left: Throughput, right: Throughput) -> Throughput {
    Throughput { read: left.read.max(right.read), write: left.write.max(right.write) }
}
