//! Finds whose fault it is that a Query, a lookup or an index of a restored or imported table returns wrong items.
//!
//! The runner repeats the same read on an ordinary table, a *stand-in*. If a Query of a restored table returns items
//! out of order, and that of the stand-in does too, Query is at fault, and not the restore.

use std::collections::BTreeMap;

use lookback_findings::finding::Blamed;

use super::of_live_table;
use crate::judge::wrong::{ComparedItems, FoundItem, Wrong};
use crate::tracker::{State, TableTracker};

/// The stand-ins, the cheapest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StandIn {
    /// The source of the copy, if it is unchanged. The recovery may have damaged it, so it explains only a failed read.
    Source,
    /// A new table that has got the same writes, so it reproduces an index that is wrong because of those writes.
    Twin,
    /// A new table that is filled with the copy's current items, including any that an earlier recovery has damaged.
    Refilled,
}

/// The wrong items of a read, and those of its repetitions.
pub struct Repeated<'a> {
    /// The table that was read; `None` if the tracker does not know it.
    pub state: Option<State>,
    found: &'a [ComparedItems],
    /// Whether a wrong item cannot be caused by wrong contents of the copy. Only then can [`StandIn::Refilled`] explain
    /// it.
    is_of_read_alone: fn(&Wrong) -> bool,
    tried_count: usize,
    /// For each stand-in that was read, which of the wrong items it shows.
    shown: Vec<(StandIn, Vec<bool>)>,
}

impl<'a> Repeated<'a> {
    pub fn new(state: Option<State>, found: &'a [ComparedItems], is_of_read_alone: fn(&Wrong) -> bool) -> Self {
        Self { state, found, is_of_read_alone, tried_count: 0, shown: Vec::new() }
    }

    fn wrongs(&self) -> impl Iterator<Item = (usize, &'a Wrong)> {
        self.found.iter().flat_map(|it| &it.wrongs).enumerate()
    }

    fn can_explain(&self, stand_in: StandIn, wrong: &Wrong) -> bool {
        match stand_in {
            StandIn::Source => wrong.found == FoundItem::Failure,
            StandIn::Twin => true,
            StandIn::Refilled => (self.is_of_read_alone)(wrong),
        }
    }

    /// The stand-ins that have returned the same wrong item as the one at this position.
    fn showing(&self, position: usize) -> impl Iterator<Item = StandIn> {
        let shown = self.shown.iter();
        shown.filter_map(move |(it, shows)| (shows.get(position) == Some(&true)).then_some(*it))
    }

    fn is_explained(&self, (position, wrong): (usize, &Wrong)) -> bool {
        self.showing(position).any(|it| self.can_explain(it, wrong))
    }

    /// The next stand-in that can decide something.
    pub fn next_stand_in(&mut self) -> Option<StandIn> {
        let all = [StandIn::Source, StandIn::Twin, StandIn::Refilled];
        for next in all.into_iter().skip(self.tried_count) {
            self.tried_count += 1;
            let is_last_resort = next == StandIn::Refilled && self.shown.is_empty();
            let mut unexplained = self.wrongs().filter(|it| !self.is_explained(*it));
            if unexplained.any(|(_, wrong)| is_last_resort || self.can_explain(next, wrong)) {
                return Some(next);
            }
        }
        None
    }

    /// Notes what was wrong in a stand-in.
    pub fn note(&mut self, stand_in: StandIn, live: &[ComparedItems]) {
        let shown = self.found.iter().flat_map(|compared| {
            let live = live.iter().filter(|it| it.place == compared.place);
            let mut by_key = BTreeMap::<_, Vec<_>>::new();
            for wrong in live.flat_map(|it| &it.wrongs) {
                by_key.entry(wrong.key.to_string()).or_default().push(wrong);
            }
            compared.wrongs.iter().map(move |wrong| {
                let mut alike = by_key.get(&wrong.key.to_string()).into_iter().flatten();
                alike.any(|it| it.is_like(wrong))
            })
        });
        self.shown.push((stand_in, shown.collect()));
    }

    /// For each comparison, whose fault each of its wrong items is.
    pub fn blames(&self, tracker: Option<&TableTracker>) -> Vec<Vec<Blamed>> {
        let mut blames = self.wrongs().map(|(position, wrong)| {
            let Some((tracker, state)) = tracker.zip(self.state) else {
                return Blamed::Unjudged;
            };
            let live = || of_live_table(tracker, state, &wrong.key);
            if tracker.source_of(state).is_none() {
                return match live() {
                    Blamed::LiveTable => Blamed::Step,
                    blamed => blamed,
                };
            }
            if self.is_explained((position, wrong)) {
                return live();
            }
            let showing = Vec::from_iter(self.showing(position));
            let is_shown_by_all = showing.len() == self.shown.len();
            if is_shown_by_all || showing.contains(&StandIn::Source) {
                return Blamed::Unjudged;
            }
            Blamed::Step
        });
        let comparisons = self.found.iter();
        comparisons.map(|it| blames.by_ref().take(it.wrongs.len()).collect()).collect()
    }
}
