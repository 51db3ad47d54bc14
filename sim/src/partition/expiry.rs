//! TTL expiry within a partition.

use lookback_protocol::value::AttributeValue;

use super::{Partition, Standing};
use crate::bugs::Bug;
use crate::message::Outcome;

/// Planted bug: how much too early items expire.
const EARLY_S: i64 = 5;

impl Partition {
    /// Deletes those of these items that are still expired at `now_s`: a later write may have renewed one.
    pub(super) fn expire(
        &mut self,
        at_us: i64,
        now_s: i64,
        places: &[String],
        bug: Option<Bug>,
    ) -> Outcome {
        let renewed_too = bug == Some(Bug::ExpiryIgnoresALaterPut);
        let due = self.expired(now_s);
        let gone = places
            .iter()
            .filter(|place| due.contains(place) || renewed_too && !self.locks.contains_key(*place));
        let changes: Vec<_> = gone.map(|place| (place.clone(), None)).collect();
        if bug == Some(Bug::ExpiryNotLogged) {
            for (place, _) in &changes {
                self.items.remove(place);
            }
        } else if !changes.is_empty() {
            let stamp_us = self.stamp(at_us);
            self.record(stamp_us, changes);
        }
        Outcome::Done
    }

    /// The unlocked items that have expired by `now_s`.
    pub fn expired(&self, now_s: i64) -> Vec<String> {
        let held = |place: &String| self.locks.contains_key(place);
        let due = self
            .expiries()
            .filter(|(place, at_s)| *at_s < now_s && !held(place));
        due.map(|(place, _)| place.clone()).collect()
    }

    /// The earliest expiry time of an unlocked item.
    pub fn next_expiry_s(&self) -> Option<i64> {
        let free = self
            .expiries()
            .filter(|(place, _)| !self.locks.contains_key(*place));
        free.map(|(_, at_s)| at_s).min()
    }

    /// How much too early items expire; 0 without the planted bug.
    pub fn early_s(bug: Option<Bug>) -> i64 {
        match bug {
            Some(Bug::ExpiresTooEarly) => EARLY_S,
            _ => 0,
        }
    }

    /// The storage key and expiry time, in seconds, of each item with a TTL.
    fn expiries(&self) -> impl Iterator<Item = (&String, i64)> {
        let attribute = self.meta.ttl_attribute.as_ref();
        let attribute = attribute.filter(|_| matches!(self.standing, Standing::Open));
        attribute.into_iter().flat_map(|attribute| {
            self.items.iter().filter_map(|(place, slot)| {
                match slot.item.as_ref()?.get(attribute)? {
                    AttributeValue::N(number) => Some((place, number.to_string().parse().ok()?)),
                    _ => None,
                }
            })
        })
    }
}
