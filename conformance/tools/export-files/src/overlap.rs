//! Classifies overlaps between the periods of incremental exports, and the differences that an overlap may cause.
//!
//! For example, one export covers 10:00-11:00 and the next 10:30-12:00. An item that is created at 10:45 and deleted at
//! 11:30 has a record in the first export, but none in the second. It looks like a lost item, so the exports are then
//! reported as not fully verified.

use lookback_formats::laws::Mismatch;
use lookback_formats::manifest::ExportKind;

/// How an export's period relates to the periods of the exports before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Continuity {
    /// The period does not overlap the earlier ones: it begins where they end, or after a gap.
    Adjacent,
    /// The period begins before the earlier ones end, so its old images refer to an instant at which the table's state
    /// is unknown.
    Overlapping,
    /// The whole period is covered by other exports.
    Redundant,
}

/// Classifies the period of each export. The first and the last export, the two ends of the comparison, always count as
/// `Adjacent`. Those between them must be sorted by end time.
pub fn classify_periods(exports: &[ExportKind]) -> Vec<Continuity> {
    let last = exports.len().saturating_sub(1);
    let start_of = |export: &ExportKind| match *export {
        ExportKind::Incremental { from, .. } => Some(from),
        ExportKind::Full { .. } => None,
    };
    let mut covered_until = exports.first().map(ExportKind::ends);
    let classify = |(index, export): (usize, &ExportKind)| {
        if index == 0 || index == last {
            return Continuity::Adjacent;
        }
        let (from, to) = (start_of(export), Some(export.ends()));
        let mut later = exports.iter().take(last).skip(index + 1);
        if to <= covered_until || later.any(|later| start_of(later) <= from) {
            return Continuity::Redundant;
        }
        if from < std::mem::replace(&mut covered_until, to) { Continuity::Overlapping } else { Continuity::Adjacent }
    };
    exports.iter().enumerate().map(classify).collect()
}

/// Whether an overlap can produce this difference between correct exports. An item that is created within an overlap
/// and deleted before the overlapping period ends has no record in that period, and so seems to vanish. `has_record`
/// says whether the export with a given index has a record of the key.
pub fn may_explain<V>(continuities: &[Continuity], mismatch: &Mismatch<V>, has_record: impl Fn(usize) -> bool) -> bool {
    let export_without_item = match mismatch {
        Mismatch::Missing { .. } => continuities.len().saturating_sub(1),
        // The record has no old image (`told`). `change` counts the incremental exports, which follow the first export.
        Mismatch::OldImage { change, told: None, .. } => change + 1,
        _ => return false,
    };
    let earlier_exports = continuities.iter().enumerate().take(export_without_item).rev();
    earlier_exports
        .take_while(|(index, _)| !has_record(*index))
        .any(|(_, continuity)| *continuity == Continuity::Overlapping)
}
