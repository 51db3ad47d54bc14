//! Predicts when a time to live (TTL) deletes an item, so that the state machine knows what a table may hold after a
//! wait.
//!
//! The *candidates* of a key are the versions that a correct service may hold for it. `None` among them means no item.

use std::collections::BTreeMap;

use super::MachineState;
use super::tables::TableFacts;
use crate::Item;
use crate::step::variable;
use crate::time::{CHANGE_S_MAX, DAY_S, EXPIRY_WAIT_S, Time};

/// An item whose time to live is further in the past is never deleted (TTL-005).
pub const EXPIRY_AGE_S_MAX: i64 = 5 * 365 * DAY_S;

/// The usual attribute of the time to live.
pub const EXPIRES: &str = "expires_s";

/// Unusual names for the TTL attribute. Each needs a placeholder in an expression, or is easily confused with another
/// name.
pub const HARD_EXPIRY_NAMES: [&str; 8] =
    ["ttl", "ExpiresAt", "expires.at", "expires at", "TTL", "expires-at", "#é'\"", "_ttl"];

/// All attributes that hold a time to live, the usual one first.
pub fn expiry_names() -> impl Iterator<Item = &'static str> {
    std::iter::once(EXPIRES).chain(HARD_EXPIRY_NAMES)
}

/// A way to write the number of a time to live: what stands before and after its whole seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spelling {
    /// Its name in the keys of items.
    pub name: &'static str,
    prefix: &'static str,
    suffix: &'static str,
}

impl Spelling {
    pub const WHOLE: Self = Self::new("whole seconds", "", "");
    pub const UNUSUAL: [Self; 4] = [
        Self::new("a fraction", "", ".25"),
        Self::new("a fraction of zero", "", ".0"),
        Self::new("a negative exponent", "", "000E-3"),
        // The seconds since 1970 have ten digits.
        Self::new("a positive exponent", "0.", "E+10"),
    ];

    const fn new(name: &'static str, prefix: &'static str, suffix: &'static str) -> Self {
        Self { name, prefix, suffix }
    }

    /// The `N` text of a TTL: a reference to the variable `expiry{number}`, written in this spelling.
    pub fn text(self, number: usize) -> String {
        let seconds = variable("expiry", number);
        format!("{}{seconds}{}", self.prefix, self.suffix)
    }
}

impl TableFacts {
    /// When an item of this table expires. `None` if it never does. `expiries` has the time for each text of a time to
    /// live.
    fn expiry(&self, expiries: &BTreeMap<String, Time>, item: &Item, now: Time) -> Option<Time> {
        let attribute = self.expiry_attribute?;
        let text = item.get(attribute)?.get("N")?.as_str()?;
        let time = *expiries.get(text)?;
        let age_s = now.s_min - time.s_min;
        if age_s >= EXPIRY_AGE_S_MAX {
            return None;
        }
        Some(time)
    }

    /// Records the deletions while the time advances from `before` to `now`. An item *may* be gone as soon as its time
    /// may have come. It is *certainly* gone only if it has been due for [`EXPIRY_WAIT_S`] within this one advance
    /// (TTL-006).
    pub fn expire_items(&mut self, expiries: &BTreeMap<String, Time>, before: Time, now: Time) {
        if self.expiry_attribute.is_none() {
            return;
        }
        // The margin covers the steps that follow before the time advances again.
        let may_be_due = |time: &Time| time.s_max <= now.s_max + CHANGE_S_MAX;
        let is_overdue = |time: Time| {
            let due_since_s = time.s_min.max(before.s_min);
            now.s_min - due_since_s >= EXPIRY_WAIT_S
        };
        for mut entry in self.history.present().entries {
            // One entry for each version that the key may hold, with `None` for a version that never expires.
            let times: Vec<Option<Time>> = entry.items().map(|item| self.expiry(expiries, item, before)).collect();
            if !times.iter().flatten().any(may_be_due) {
                continue;
            }
            // From the start of the advance, the key may also hold no item.
            if !entry.candidates.contains(&None) {
                entry.candidates.push(None);
                self.history.record(&entry.key, before.s_min, entry.candidates);
            }
            let is_certainly_gone = times.iter().all(|time| time.is_some_and(is_overdue));
            if is_certainly_gone {
                self.history.record(&entry.key, now.s_min, vec![None]);
            }
        }
    }
}

impl MachineState {
    /// Whether an item of any table would become due during a wait of this length.
    pub fn would_expire(&self, seconds: i64) -> bool {
        let end_s = self.now.s_min + seconds;
        for name in self.table_names() {
            let table = self.existing(name);
            if table.expiry_attribute.is_none() {
                continue;
            }
            for item in table.history.present().possible_items() {
                let expiry = table.expiry(&self.expiries, item, self.now);
                if expiry.is_some_and(|time| time.s_min < end_s) {
                    return true;
                }
            }
        }
        false
    }
}
