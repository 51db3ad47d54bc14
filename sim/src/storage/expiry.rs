//! The background task in which a partition's leader deletes expired items.

use std::rc::Rc;

use lookback_protocol::time::SECOND_US;

use super::Storage;
use crate::machine::Command;
use crate::message::GroupId;
use crate::partition::{Partition, PartitionCommand};
use crate::runtime::{self, Sleep};
use crate::sometimes::Sometimes;

/// The minimum delay between an item's expiry and its deletion.
const DELETION_LAG_S: i64 = 1;
/// Delay between attempts.
const RETRY_DELAY_US: i64 = 300_000;

impl Storage {
    /// Starts a task that deletes expired items for each of these partitions that this node leads.
    pub(super) fn spawn_expiry_tasks(self: &Rc<Self>, groups: &[GroupId]) {
        for group in self.led_groups_with_expiring_items(groups) {
            if !self.expiring.borrow_mut().insert(group) {
                continue;
            }
            let storage = Rc::clone(self);
            self.host.spawn(async move {
                while storage.delete_next_expired(group).await {}
                storage.expiring.borrow_mut().remove(&group);
                storage.mark_dirty(group);
            });
        }
    }

    fn led_groups_with_expiring_items(&self, groups: &[GroupId]) -> Vec<GroupId> {
        let led_groups = groups.iter().copied().filter(|group| {
            let is_leader = self.inspect(*group, |replica| replica.is_leader());
            is_leader == Some(true) && self.next_expiry_s(*group).is_some()
        });
        led_groups.collect()
    }

    fn next_expiry_s(&self, group: GroupId) -> Option<i64> {
        self.inspect_partition(group, |partition| partition.next_expiry_s())?
    }

    /// Waits for the next expiry and deletes the expired items. Returns whether to continue.
    async fn delete_next_expired(&self, group: GroupId) -> bool {
        let Some(expiry_s) = self.next_expiry_s(group) else {
            return false;
        };
        let world = &self.host.world;
        // Wait until every clock has passed the expiry time.
        let clock = &self.host.clock;
        // Zero unless a planted bug makes items expire early.
        let premature_by_s = Partition::premature_expiry_s(world.plan.bug);
        let expired_on_all_clocks_us =
            (expiry_s + DELETION_LAG_S - premature_by_s) * SECOND_US + 2 * world.plan.skew_us();
        // These items will have expired after the wait, unless they are rewritten in the meantime.
        let expiring_keys = self.inspect_partition(group, |it| it.expired(expiry_s + 1));
        Sleep::until(clock.true_us_of(expired_on_all_clocks_us)).await;
        runtime::sleep_us(RETRY_DELAY_US).await;
        if self.inspect(group, |replica| replica.is_leader()) != Some(true) {
            return false;
        }
        let slowest_clock_us = clock.now_us() - 2 * world.plan.skew_us();
        let now_s = slowest_clock_us / SECOND_US - DELETION_LAG_S + premature_by_s;
        let log = &world.log;
        log.trace(self.node(), "expire", format_args!("group {group} {now_s}"));
        let is_restore_reading_log = world.coverage.is_reading(group);
        world.coverage.count_if(is_restore_reading_log, Sometimes::ExpiryDuringARestore);
        let expire = PartitionCommand::Expire(now_s, expiring_keys.unwrap_or_default());
        self.propose(group, Command::Partition(expire)).await;
        true
    }
}
