//! Splits a partition that has grown too large.

use super::Job;
use crate::control::ControlCommand;
use crate::message::{GroupId, Outcome};
use crate::partition::PartitionCommand;
use crate::sometimes::Activity;

impl Job {
    /// Splits a partition unless it is split already, and records the split.
    pub(super) async fn ensure_split(&self, id: u64, group: GroupId) -> Option<()> {
        let coverage = &self.world().coverage;
        let _splitting = coverage.begin_activity(Activity::Split(id));
        let table = self.table(id)?;
        let partition = table.partition(group)?;
        // The third field is the completion time, which is set once the split is recorded.
        let (left, right, None) = partition.split? else {
            return Some(());
        };
        let command = PartitionCommand::Split(left, right);
        match self.propose(&partition.meta, command).await? {
            // For a split, this outcome carries the time at which it happened.
            Outcome::Prepared(at_us) => self.record_done(ControlCommand::WasSplit(id, group, at_us)).await,
            _ => None,
        }
    }
}
