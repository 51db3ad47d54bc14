//! The short programs of a guided run, in the order of their worth to a run that has time for only some of them.
//!
//! Nearly every service has on-demand backups, and restores to a point in time read the history that exports read too. So every
//! situation goes through these two paths first.

use std::collections::VecDeque;

use lookback_traffic::dataset::{Activity, Kind};
use lookback_traffic::recovery::situation::{Pair, Path};
use lookback_traffic::recovery::{Change, Program, Programs, Step, pairs_from};

/// The kinds of data that are cheap enough to take through every path.
const KINDS: [Kind; 5] = [
    Kind::History,
    Kind::Text,
    Kind::Numbers,
    Kind::Documents,
    Kind::Bytes,
];
/// The paths on which items are logged or parsed come before those that only copy them.
const PATHS_OF_DATA: [Path; 6] = [
    Path::PointInTime,
    Path::Import,
    Path::Incremental,
    Path::Backup,
    Path::Export,
    Path::SystemBackup,
];
/// What a backup must not notice.
const LATER_CHANGES: [Change; 3] = [
    Change::ToggleIndex(0),
    Change::ToggleStream,
    Change::ToggleTimeToLive,
];
/// Data takes more requests than a situation, so it gets one program after so many pairs.
const PAIRS_BETWEEN_DATA: usize = 4;

/// What one short program takes through a path.
#[derive(Clone, Copy)]
pub(super) enum Visit {
    Pair(Pair),
    Data(Kind, Path),
    /// One of [`Activity::NOTATIONS`], which a service may forget to log.
    Notation(Activity),
    /// One of [`LATER_CHANGES`]. Nothing else goes on, so that no other defect ends the program before its restore.
    LaterChange(Change),
}

/// Every visit once. Small data leaves out the kinds.
pub(super) fn tour(seed: u64, has_small_data: bool) -> VecDeque<Visit> {
    let kinds = PATHS_OF_DATA
        .into_iter()
        .flat_map(|path| KINDS.map(|kind| Visit::Data(kind, path)));
    let notations = Activity::NOTATIONS.map(Visit::Notation).into_iter();
    let mut data = notations.chain(kinds.filter(|_| !has_small_data));
    let (mut first, later): (Vec<_>, Vec<_>) =
        pairs_from(seed).partition(|it| matches!(it.path, Path::Backup | Path::PointInTime));
    // The two paths take turns, so that a short run has as much of one as of the other.
    let mut counts = [0, 0];
    first.sort_by_cached_key(|pair| {
        let [backups, others] = &mut counts;
        let count = if pair.path == Path::Backup {
            backups
        } else {
            others
        };
        *count += 1;
        *count
    });
    let mut visits = VecDeque::from(LATER_CHANGES.map(Visit::LaterChange));
    for pairs in [first, later].concat().chunks(PAIRS_BETWEEN_DATA) {
        visits.extend(data.next());
        visits.extend(pairs.iter().copied().map(Visit::Pair));
    }
    visits.extend(data);
    visits
}

impl Visit {
    pub fn path(self) -> Path {
        match self {
            Self::Pair(Pair { path, .. }) | Self::Data(_, path) => path,
            Self::Notation(_) => Path::PointInTime,
            Self::LaterChange(_) => Path::Backup,
        }
    }

    /// Its path, and the one that it depends on: the import of a pair reads an export.
    pub fn paths(self) -> impl Iterator<Item = Path> {
        let reads_export = matches!(self, Self::Pair(pair) if pair.path == Path::Import);
        std::iter::once(self.path()).chain(reads_export.then_some(Path::Export))
    }

    pub fn draw(self, programs: &Programs, seed: u64, number: u64) -> Program {
        match self {
            Self::Pair(pair) => programs.draw_pair(seed, number, pair),
            Self::Data(kind, path) => programs.draw_data(seed, number, kind, path),
            Self::Notation(notation) => programs.draw_notation(seed, number, notation, self.path()),
            Self::LaterChange(change) => programs.draw_later_change(seed, number, change),
        }
    }

    /// Whether `offered`, which is what a service offers of the `whole` program, is still worth running.
    pub fn is_served_by(self, offered: &Program, whole: &Program) -> bool {
        match self {
            Self::Pair(_) => matches!(offered.steps().last(), Some(Step::Crossed { .. })),
            // The import is judged without the restore that follows it.
            Self::Data(_, Path::Import) => !offered.steps().is_empty(),
            _ => offered == whole,
        }
    }
}
