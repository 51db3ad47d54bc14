//! When the capacity of a table or of a global index was last raised and lowered (TABLE-022).

use lookback_protocol::time::DAY_US;
use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::throughput::ProvisionedThroughputDescription;

use super::definition::Throughput;

/// A restored table or index with at least so many read units reports an increase (AWS record 21.27 in
/// `corpus/records`).
const RESTORE_INCREASE_READ_UNITS_MIN: i64 = 4;

/// The history of one table or index, as DescribeTable reports it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ThroughputChanges {
    increased_us: Option<i64>,
    pub decreased_us: Option<i64>,
    /// The number of decreases on the UTC day of `decreased_us`.
    decreases: u64,
}

impl ThroughputChanges {
    /// The history that a restore leaves, which works with capacity of its own until `active_us` (records S5, 21.27).
    pub fn after_restore(throughput: Throughput, active_us: i64) -> Self {
        let is_raised = throughput.read >= RESTORE_INCREASE_READ_UNITS_MIN;
        Self { increased_us: is_raised.then_some(active_us), decreased_us: Some(active_us), decreases: 1 }
    }

    /// Records a change of provisioned capacity, which may be an increase and a decrease at once (record 22.22).
    pub fn record(&mut self, before: Throughput, after: Throughput, at_us: i64) {
        if before.has_fewer_units_than(after) {
            self.increased_us = Some(at_us);
        }
        if after.has_fewer_units_than(before) {
            self.decreases = self.decreases_today(at_us) + 1;
            self.decreased_us = Some(at_us);
        }
    }

    /// NumberOfDecreasesToday: days are UTC.
    pub fn decreases_today(&self, now_us: i64) -> u64 {
        match self.decreased_us {
            Some(at_us) if at_us.div_euclid(DAY_US) == now_us.div_euclid(DAY_US) => self.decreases,
            _ => 0,
        }
    }

    /// The ProvisionedThroughput of a table or index with this history.
    pub fn describe(&self, throughput: Throughput, now_us: i64) -> ProvisionedThroughputDescription {
        ProvisionedThroughputDescription {
            last_increase_date_time: self.increased_us.map(Timestamp),
            last_decrease_date_time: self.decreased_us.map(Timestamp),
            number_of_decreases_today: Some(self.decreases_today(now_us) as i64),
            read_capacity_units: Some(throughput.read),
            write_capacity_units: Some(throughput.write),
        }
    }
}
