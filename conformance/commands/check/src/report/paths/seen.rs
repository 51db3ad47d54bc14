//! Finds the [`Dimension`]s of a recovery path (aspects such as edge-case keys) that a run has not judged.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::case::dimension::Dimension;
use lookback_findings::finding::RecoveryPath;

use super::shows::Shows;

/// The dimensions that the catalogue has for a path, and in which no case has found right data, or one has ended before
/// it could compare its items. `unloaded` are those of the cases that the run has not loaded.
pub(super) fn unjudged(
    path: RecoveryPath,
    cases: &[(&Case, Shows)],
    unloaded: &[Option<Dimension>],
    has_ended_early: impl Fn(&Case) -> bool,
) -> Vec<Dimension> {
    let mut seen = BTreeMap::from_iter(unloaded.iter().flatten().map(|it| (*it, (false, false))));
    for (case, shows) in cases {
        if let Some(dimension) = Dimension::of(case, path) {
            let (has_right_data, has_gap) = seen.entry(dimension).or_default();
            *has_right_data |= *shows == Shows::RightData;
            *has_gap |= has_ended_early(case);
        }
    }
    seen.retain(|_, (has_right_data, has_gap)| !*has_right_data || *has_gap);
    seen.into_keys().collect()
}
