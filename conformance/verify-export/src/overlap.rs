//! Classifies overlaps between the periods of incremental exports, and the differences that an overlap may cause.

use lookback_formats::laws::Mismatch;
use lookback_formats::manifest::ExportKind;

/// How an export follows those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Join {
    /// It begins where they end.
    Adjoins,
    /// It begins earlier: its old images are of an instant whose state is not known.
    Overlaps,
    /// Its whole period is covered by other exports.
    Redundant,
}

/// One value for each export of a chain that is ordered by the ends of its periods.
pub fn joins(exports: &[ExportKind]) -> Vec<Join> {
    let last = exports.len().saturating_sub(1);
    let begins = |export: &ExportKind| match *export {
        ExportKind::Incremental { from, .. } => Some(from),
        ExportKind::Full { .. } => None,
    };
    let mut reached = exports.first().map(ExportKind::ends);
    let join = |(number, export): (usize, &ExportKind)| {
        if number == 0 || number == last {
            return Join::Adjoins;
        }
        let (from, to) = (begins(export), Some(export.ends()));
        let mut later = exports.iter().take(last).skip(number + 1);
        if to <= reached || later.any(|later| begins(later) <= from) {
            return Join::Redundant;
        }
        if from < std::mem::replace(&mut reached, to) {
            Join::Overlaps
        } else {
            Join::Adjoins
        }
    };
    exports.iter().enumerate().map(join).collect()
}

/// Whether correct exports can show this difference. An item that is created within an overlap and deleted before the overlapping
/// period ends has no record in that period, and so seems to vanish.
pub fn explains<V>(
    joins: &[Join],
    mismatch: &Mismatch<V>,
    has_record: impl Fn(usize) -> bool,
) -> bool {
    let absent_in = match mismatch {
        Mismatch::Missing { .. } => joins.len().saturating_sub(1),
        Mismatch::OldImage {
            change, told: None, ..
        } => change + 1,
        _ => return false,
    };
    let before = joins.iter().enumerate().take(absent_in).rev();
    before
        .take_while(|(number, _)| !has_record(*number))
        .any(|(_, join)| *join == Join::Overlaps)
}
