//! The Raft timers of a node's groups. An idle group has none.

use std::collections::{BTreeMap, BTreeSet};

use crate::message::GroupId;

/// The timers of a node's Raft groups: at most one alarm per group, for its next election timeout or heartbeat.
#[derive(Debug, Default)]
pub struct Alarms {
    by_time: BTreeSet<(i64, GroupId)>,
    by_group: BTreeMap<GroupId, i64>,
}

impl Alarms {
    /// Sets a group's alarm to a time of the simulation's unskewed clock, or cancels it.
    pub fn set(&mut self, group: GroupId, at_us: Option<i64>) {
        let previous = match at_us {
            Some(at_us) => self.by_group.insert(group, at_us),
            None => self.by_group.remove(&group),
        };
        if previous == at_us {
            return;
        }
        if let Some(previous_us) = previous {
            self.by_time.remove(&(previous_us, group));
        }
        if let Some(at_us) = at_us {
            self.by_time.insert((at_us, group));
        }
    }

    /// The time of the earliest alarm.
    pub fn earliest_us(&self) -> Option<i64> {
        self.by_time.first().map(|(at_us, _)| *at_us)
    }

    /// Removes the due alarms and returns their groups, the earliest first.
    pub fn take_due(&mut self, now_us: i64) -> Vec<GroupId> {
        let mut groups = Vec::new();
        while let Some(&(at_us, group)) = self.by_time.first()
            && at_us <= now_us
        {
            self.set(group, None);
            groups.push(group);
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alarms_fire_in_time_order_and_only_once() {
        let mut alarms = Alarms::default();
        alarms.set(7, Some(30));
        alarms.set(3, Some(10));
        alarms.set(5, Some(20));
        assert_eq!(alarms.earliest_us(), Some(10));
        assert_eq!(alarms.take_due(20), [3, 5]);
        assert!(alarms.take_due(20).is_empty());
        assert_eq!(alarms.earliest_us(), Some(30));
    }

    #[test]
    fn setting_an_alarm_replaces_the_previous_one_of_its_group() {
        let mut alarms = Alarms::default();
        alarms.set(1, Some(10));
        alarms.set(1, Some(40));
        assert!(alarms.take_due(39).is_empty());
        alarms.set(1, None);
        assert_eq!(alarms.earliest_us(), None);
    }
}
