//! Checks one item of a backup, restore or export when the exact commit instants are known (CONSISTENCY-005).

use lookback_protocol::value::Item;

use crate::contract::Promise;

/// The state of an item from one commit until the next.
#[derive(Clone, Debug, PartialEq)]
pub struct State {
    /// When this state was committed, in microseconds since the Unix epoch.
    pub committed_us: i64,
    /// The item, or `None` for its absence.
    pub item: Option<Item>,
}

/// The verdict on one item.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub enum Verdict {
    /// The item had the observed state at some permitted instant.
    Pass,
    /// The item had the observed state at no permitted instant.
    Violation {
        /// The permitted states in chronological order, without duplicates.
        legal: Vec<Option<Item>>,
    },
}

impl Verdict {
    /// Whether the observed state is permitted.
    pub fn is_pass(&self) -> bool {
        matches!(self, Self::Pass)
    }
}

/// Checks the observed state of one item. `history` lists its states in commit order; the item is absent before the first.
/// Commits with equal timestamps all count, since the item may have been read between them. Use [`crate::judge()`] if only
/// the start and end of each call are known.
///
/// `guarantee` gives the band around `anchor_us`.
pub fn judge_item(
    history: &[State],
    observed: Option<&Item>,
    anchor_us: i64,
    guarantee: &Promise,
) -> Verdict {
    let (first_us, last_us) = guarantee.interval_us(anchor_us);
    let mut legal: Vec<Option<Item>> = Vec::new();
    let mut allow = |item: Option<&Item>| {
        if !legal.iter().any(|known| known.as_ref() == item) {
            legal.push(item.cloned());
        }
    };
    let mut current: Option<&Item> = None;
    let mut current_since_us = i64::MIN;
    for state in history {
        if current_since_us <= last_us && state.committed_us >= first_us {
            allow(current);
        }
        (current, current_since_us) = (state.item.as_ref(), state.committed_us);
    }
    if current_since_us <= last_us {
        allow(current);
    }
    if legal.iter().any(|item| item.as_ref() == observed) {
        Verdict::Pass
    } else {
        Verdict::Violation { legal }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::{Contract, SECOND_US};
    use lookback_protocol::value::AttributeValue;
    use proptest::prelude::*;

    fn item(version: i64) -> Item {
        [("v".to_owned(), AttributeValue::S(version.to_string()))]
            .into_iter()
            .collect()
    }

    fn put(commit_time_s: i64, version: i64) -> State {
        State {
            committed_us: commit_time_s * SECOND_US,
            item: Some(item(version)),
        }
    }

    fn delete(commit_time_s: i64) -> State {
        State {
            committed_us: commit_time_s * SECOND_US,
            item: None,
        }
    }

    fn on_demand_backup_guarantee() -> Promise {
        let contract = Contract::dynamodb();
        contract.promise("on-demand-backup").unwrap().clone()
    }

    /// Checks that a backup may hold version `observed` of the item; `None` means that the item is absent.
    fn check_backup_item(history: &[State], observed: Option<i64>, backup_time_s: i64) -> Verdict {
        let observed = observed.map(item);
        judge_item(
            history,
            observed.as_ref(),
            backup_time_s * SECOND_US,
            &on_demand_backup_guarantee(),
        )
    }

    #[test]
    fn a_write_over_a_minute_before_the_backup_must_be_included() {
        let history = [put(0, 1), put(100, 2)];
        assert!(check_backup_item(&history, Some(2), 161).is_pass());
        assert_eq!(
            check_backup_item(&history, Some(1), 161),
            Verdict::Violation {
                legal: vec![Some(item(2))]
            }
        );
        assert!(!check_backup_item(&history, None, 161).is_pass());
    }

    #[test]
    fn a_write_over_a_minute_after_the_backup_must_be_excluded() {
        let history = [put(0, 1), put(200, 2)];
        assert!(!check_backup_item(&history, Some(2), 139).is_pass());
        assert!(check_backup_item(&history, Some(1), 139).is_pass());
    }

    #[test]
    fn inside_the_read_interval_old_and_new_states_are_legal() {
        let history = [put(0, 1), put(100, 2)];
        assert!(check_backup_item(&history, Some(1), 100).is_pass());
        assert!(check_backup_item(&history, Some(2), 100).is_pass());
    }

    #[test]
    fn a_deletion_inside_the_read_interval_allows_presence_and_absence() {
        let history = [put(0, 1), delete(100)];
        assert!(check_backup_item(&history, Some(1), 120).is_pass());
        assert!(check_backup_item(&history, None, 120).is_pass());
        assert!(!check_backup_item(&history, Some(1), 161).is_pass());
    }

    #[test]
    fn a_version_that_was_never_written_is_a_violation() {
        assert!(!check_backup_item(&[put(0, 1)], Some(9), 10).is_pass());
    }

    proptest! {
        #[test]
        fn a_state_is_legal_exactly_if_it_existed_during_the_read_interval(
            writes in prop::collection::vec((0_i64..300, prop::option::of(0_i64..4)), 0..8),
            backup_time_s in 0_i64..300,
            observed in prop::option::of(0_i64..4),
        ) {
            let mut writes = writes;
            writes.sort_by_key(|(commit_time_s, _)| *commit_time_s);
            let history: Vec<State> = writes
                .iter()
                .map(|(commit_time_s, version)| State { committed_us: commit_time_s * SECOND_US, item: version.map(item) })
                .collect();
            // The brute-force oracle tries every position between commits, including commits with equal timestamps.
            let mut expected = false;
            for prefix_length in 0..=writes.len() {
                let valid_from_s = prefix_length.checked_sub(1).map_or(i64::MIN, |last| writes[last].0);
                let valid_until_s = writes.get(prefix_length).map_or(i64::MAX, |next| next.0);
                let state = prefix_length.checked_sub(1).and_then(|last| writes[last].1);
                // An on-demand backup may read within 60 s of its time.
                expected |= state == observed && valid_from_s <= backup_time_s + 60 && valid_until_s >= backup_time_s - 60;
            }
            prop_assert_eq!(check_backup_item(&history, observed, backup_time_s).is_pass(), expected);
        }
    }
}
