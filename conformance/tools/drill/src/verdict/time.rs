//! Judges the time of a restore, which the drill knows only between two of its polls.

use crate::layout::duration;
use crate::record::{Check, POLLING_ERROR_S_MAX, Status};

/// The `time` check. `seen_s` says when the copy was seen ACTIVE and seen ready; the restore took at least `least_s`.
pub fn judge(seen_s: Option<(f64, f64)>, least_s: f64, limit_s: Option<f64>) -> Check {
    let most_s = seen_s.map_or(f64::INFINITY, |(_, ready_s)| ready_s);
    let is_limit_in_gap = limit_s.is_some_and(|it| (least_s..most_s).contains(&it));
    let is_measured = most_s - least_s <= POLLING_ERROR_S_MAX && !is_limit_in_gap;
    let timing = match seen_s {
        Some((active_s, _)) if is_measured => format!(
            "ACTIVE after {}{}, and nothing left to build after {}",
            // Only the last gap between two polls is known to be short.
            if active_s < most_s { "at most " } else { "" },
            duration(active_s),
            duration(most_s)
        ),
        Some(_) => format!(
            "took at least {} and at most {} (the drill did not see the copy become ready)",
            duration(least_s),
            duration(most_s)
        ),
        None => format!("not ready after {}", duration(least_s)),
    };
    let (status, relation) = match limit_s {
        Some(limit_s) if most_s <= limit_s => (Status::Passed, "within"),
        Some(limit_s) if least_s > limit_s || limit_s <= 0.0 => (Status::Failed, "more than"),
        None if seen_s.is_some() => (Status::Passed, ""),
        _ => (Status::Unproved, "not known to be within"),
    };
    let limit = limit_s.map(|limit_s| format!(": {relation} the limit of {}", duration(limit_s)));
    Check::new("time", status, timing + &limit.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_in_which_the_drill_could_not_watch_neither_fails_nor_passes_a_restore() {
        for (least_s, most_s, status) in [
            (95.0, 105.0, Status::Unproved),
            (50.0, 150.0, Status::Unproved),
            (85.0, 105.0, Status::Unproved),
            (101.0, 900.0, Status::Failed),
            (0.0, 99.0, Status::Passed),
        ] {
            let check = judge(Some((most_s, most_s)), least_s, Some(100.0));
            assert_eq!(check.status, status, "{check:?}");
        }
    }
}
