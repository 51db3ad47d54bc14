//! Cross-checks redundant incremental exports against the rest of their chain (a full export and its incremental
//! exports).
//!
//! For example, exports cover 10:00-11:00, 11:00-12:00 and 10:00-12:00. The third covers the first two, so they are
//! *redundant*, and are not applied to the full export. Still, the second and the third must show the same items as of
//! 12:00.
//!
//! A record shows its item at the end of the period and, with an old image, at the start. An export without a record of
//! a key shows that both states are the same. Correct exports never show two states of an item for one instant.

use std::collections::BTreeMap;

use lookback_formats::manifest::{ExportKind, ManifestTime, View};
use lookback_formats::verify::Digest;

use crate::overlap::Continuity;
use crate::spill::{RecordDigests, RecordPosition};

/// Two exports that show different states of one item.
pub(super) struct Disagreement {
    /// Their indexes among the inputs.
    pub exports: [usize; 2],
    /// The instant of the states.
    pub at: ManifestTime,
    /// A record of the item.
    pub record: RecordPosition,
}

/// The period of an incremental export. `from` and `to` are the indexes of `start` and `end` among all distinct
/// instants.
struct Period {
    export: usize,
    from: usize,
    to: usize,
    start: ManifestTime,
    end: ManifestTime,
    has_old_images: bool,
    is_redundant: bool,
}

/// What an export shows of an item at an instant.
#[derive(Clone, Copy)]
struct State {
    item: Option<Digest>,
    export: usize,
    /// Whether the state is derived from a redundant export. Contradictions among the other exports are reported by the
    /// check of the [`super::Relation`].
    is_redundant: bool,
}

impl State {
    fn contradicts(self, other: Self) -> bool {
        self.item != other.item && (self.is_redundant || other.is_redundant)
    }
}

/// The periods of a chain in which some export is redundant.
pub(super) struct Agreement {
    periods: Vec<Period>,
    instant_count: usize,
    /// Whether the first input is a full export, whose time is the first instant.
    starts_with_full: bool,
}

impl Agreement {
    /// `None` if no export is redundant. The last input is what the chain is compared with, and is not part of the
    /// chain.
    pub fn of(kinds: &[ExportKind], continuities: &[Continuity]) -> Option<Self> {
        if !continuities.contains(&Continuity::Redundant) {
            return None;
        }
        let (_, chain) = kinds.split_last()?;
        let full_time = chain.first().filter(|it| !it.is_incremental());
        let full_time = full_time.map(ExportKind::ends);
        let mut instants = BTreeMap::from_iter(full_time.map(|at| ((at, false), 0)));
        let mut periods = Vec::new();
        for (export, (kind, continuity)) in chain.iter().zip(continuities).enumerate() {
            let ExportKind::Incremental { from, to, view } = *kind else {
                continue;
            };
            // A full export may miss a write just before its time, so earlier periods are compared only with each
            // other.
            let is_before_full = full_time.is_some_and(|at| to <= at);
            let mut index_of = |instant| {
                let next = instants.len();
                *instants.entry((instant, is_before_full)).or_insert(next)
            };
            periods.push(Period {
                export,
                from: index_of(from),
                to: index_of(to),
                start: from,
                end: to,
                has_old_images: view == View::NewAndOldImages,
                is_redundant: *continuity == Continuity::Redundant,
            });
        }
        Some(Self { periods, instant_count: instants.len(), starts_with_full: full_time.is_some() })
    }

    /// The first disagreement about one key, of which each export has at most one record.
    pub fn check(&self, records: &[RecordDigests]) -> Option<Disagreement> {
        let record_of = |export| records.iter().find(|it| usize::from(it.spot.export) == export);
        let (mut changed, mut unchanged) = (Vec::new(), Vec::new());
        for period in &self.periods {
            match record_of(period.export) {
                Some(record) => changed.push((period, record)),
                None => unchanged.push(period),
            }
        }
        let any_record = changed.first()?.1;
        let disagreement = |exports: [usize; 2], at| {
            let record = exports.into_iter().rev().find_map(record_of);
            let record = record.unwrap_or(any_record).spot;
            Some(Disagreement { exports, at, record })
        };
        let mut states: Vec<Option<State>> = vec![None; self.instant_count];
        if self.starts_with_full {
            *states.first_mut()? =
                Some(State { item: record_of(0).and_then(|it| it.new), export: 0, is_redundant: false });
        }
        let new_images = changed.iter().map(|(it, record)| (it, it.to, it.end, record.new));
        let old_images = changed.iter().filter(|(it, _)| it.has_old_images);
        let old_images = old_images.map(|(it, record)| (it, it.from, it.start, record.old));
        for (period, instant, at, item) in new_images.chain(old_images) {
            let state = State { item, export: period.export, is_redundant: period.is_redundant };
            let known = *states.get_mut(instant)?.get_or_insert(state);
            if known.contradicts(state) {
                return disagreement([known.export, period.export], at);
            }
        }
        for period in unchanged {
            let Some(before) = *states.get(period.from)? else {
                // The state at the start of the period is unknown. If another export of the same period has a record,
                // nothing shows that this record changes nothing, so the exports disagree.
                let mut others = changed.iter().map(|(other, _)| other);
                match others.find(|it| (it.from, it.to) == (period.from, period.to)) {
                    Some(same_period) => return disagreement([same_period.export, period.export], period.end),
                    None => continue,
                }
            };
            let state = State {
                item: before.item,
                export: period.export,
                is_redundant: before.is_redundant || period.is_redundant,
            };
            let known = *states.get_mut(period.to)?.get_or_insert(state);
            if known.contradicts(state) {
                return disagreement([known.export, period.export], period.end);
            }
        }
        None
    }
}
