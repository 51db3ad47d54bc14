//! When a time to live deletes an item.

use std::collections::BTreeMap;

use super::{CHANGE_S_MAX, DAY_S, EXPIRY_WAIT_S, State, Table, Time};
use crate::Item;
use crate::step::variable;

/// An item whose time is older stays (TTL-005).
pub(crate) const EXPIRY_AGE_S_MAX: i64 = 5 * 365 * DAY_S;

/// The attributes that hold a time to live. All but the first need a placeholder in an expression, or resemble another.
pub(crate) const EXPIRY_NAMES: [&str; 9] = [
    crate::EXPIRES,
    "ttl",
    "ExpiresAt",
    "expires.at",
    "expires at",
    "TTL",
    "expires-at",
    "#é'\"",
    "_ttl",
];

/// What stands before and after the whole seconds of a time to live.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Spelling(&'static str, &'static str);

impl Spelling {
    pub const WHOLE: Self = Self("", "");
    /// Each with its name. The last takes the seconds to have ten digits.
    pub const OTHERS: [(&str, Self); 4] = [
        ("a fraction", Self("", ".25")),
        ("a fraction of zero", Self("", ".0")),
        ("a negative exponent", Self("", "000E-3")),
        ("a positive exponent", Self("0.", "E+10")),
    ];

    /// What items have for the time to live of this number.
    pub fn text(self, number: usize) -> String {
        format!("{}{}{}", self.0, variable("expiry", number), self.1)
    }
}

impl Table {
    /// When an item expires, unless it never does.
    fn expiry(&self, expiries: &BTreeMap<String, Time>, item: &Item, now: Time) -> Option<Time> {
        let time = expiries.get(item.get(self.expiry_attribute?)?.get("N")?.as_str()?)?;
        (now.s_min - time.s_min < EXPIRY_AGE_S_MAX).then_some(*time)
    }

    /// An item may be gone as soon as its time may have come, and is gone after one long wait (TTL-006).
    pub(super) fn expire(&mut self, expiries: &BTreeMap<String, Time>, [before, now]: [Time; 2]) {
        if self.expiry_attribute.is_none() {
            return;
        }
        for (key, mut candidates) in self.history.present().0 {
            let items = candidates.iter().flatten();
            let times = Vec::from_iter(items.map(|it| self.expiry(expiries, it, before)));
            let may_have_come = |it: &Time| it.s_max <= now.s_max + CHANGE_S_MAX;
            if !times.iter().flatten().any(may_have_come) {
                continue;
            }
            if !candidates.contains(&None) {
                candidates.push(None);
                self.history.record(&key, before.s_min, candidates);
            }
            let is_overdue = |it: Time| it.s_min.max(before.s_min) + EXPIRY_WAIT_S <= now.s_min;
            if times.iter().all(|it| it.is_some_and(is_overdue)) {
                self.history.record(&key, now.s_min, vec![None]);
            }
        }
    }
}

impl State {
    /// Whether a wait of this length would see items expire.
    pub fn would_expire(&self, seconds: i64) -> bool {
        let tables = self.names.keys().map(|it| self.existing(it));
        let mut tables = tables.filter(|it| it.expiry_attribute.is_some());
        tables.any(|table| {
            let contents = table.history.present().0;
            let items = contents.iter().flat_map(|it| &it.1).flatten();
            items
                .filter_map(|it| table.expiry(&self.expiries, it, self.now))
                .any(|it| it.s_min < self.now.s_min + seconds)
        })
    }
}
