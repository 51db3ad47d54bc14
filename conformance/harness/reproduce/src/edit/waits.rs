//! Shrinking passes that shorten waits, because a generated test may have to sleep in real time. They are listed in
//! `edit::PASSES`.
//!
//! A wait may only shrink to its [margin](crate::margins): the least time that must separate a write from a backup, a
//! restore or an export for the result to be specified. The *lag* is how far the latest restorable time is behind the
//! present.

use std::collections::BTreeSet;

use lookback_case_format::program::build;
use lookback_client::Operation::UpdateContinuousBackups;
use lookback_findings::margins::{BAND_S, DAY_S, INSTANT_S, LAG_WAIT_S, PERIOD_S_MIN};
use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Action, Step};

use super::{Edit, Fate, edit_or_delete, edit_step};
use crate::margins;

const HOUR_S: f64 = 3600.0;
/// The lengths that are tried, the shortest first: none, the margin of a restore (`INSTANT_S`), the margin of a backup
/// (`BAND_S`), the lag, the shortest period of an incremental export, and two round lengths for defects that need more
/// time.
const LENGTHS_S: [f64; 7] = [0.0, INSTANT_S, BAND_S, LAG_WAIT_S, PERIOD_S_MIN, 2.0 * HOUR_S, 2.0 * DAY_S];

/// A shorter length for the wait at a position.
struct Cut {
    position: usize,
    length_s: f64,
}

/// Makes a restore or an export repeat its request while its time is not restorable yet. The step then demands only
/// that it succeeds.
pub fn retry_until_restorable(step: &mut Step) {
    let too_early =
        if step.input().has("RestoreDateTime") { "InvalidRestoreTimeException" } else { "InvalidExportTimeException" };
    let errors = [too_early, "PointInTimeRecoveryUnavailableException"];
    step.retry(&errors, (LAG_WAIT_S + BAND_S) as i64);
}

/// Retries each restore or export until its time is restorable, so that a later pass can remove the fixed wait for the
/// lag.
pub fn polling_for_lag(sequence: &Sequence) -> Vec<Edit> {
    let requests = sequence.select_setup(|step| step.names_time() && step.has_only_to_succeed());
    let edits = requests.map(|(position, _)| edit_step(position, retry_until_restorable));
    edits.collect()
}

/// Pairs each wait before the failing last step with each of the `LENGTHS_S` that is shorter than it, the shortest
/// first.
fn cuts(sequence: &Sequence) -> Vec<Cut> {
    let mut cuts = Vec::new();
    for (position, step) in sequence.setup().iter().enumerate() {
        for length_s in LENGTHS_S.into_iter().filter(|it| *it < step.wait_length_s()) {
            cuts.push(Cut { position, length_s });
        }
    }
    cuts
}

/// The action for a wait of this length. With point-in-time recovery, a wait of `LAG_WAIT_S` becomes a wait until the
/// present is restorable. That is better than a fixed length, because it ends early on most services.
fn wait_of(sequence: &Sequence, length_s: f64) -> Action {
    if length_s == LAG_WAIT_S && sequence.calls(UpdateContinuousBackups) {
        build::wait_for_lag()
    } else {
        build::wait(length_s)
    }
}

/// Cuts all waits down to their margins at once.
pub fn all_cut_to_margins(_: &Sequence) -> Vec<Edit> {
    vec![Box::new(cut_to_margins)]
}

/// An [`Edit`] that makes each cut in turn, and undoes it if it breaks a margin. Waits that are cut to nothing are
/// added to `removed`.
fn cut_to_margins(sequence: &mut Sequence, removed: &mut BTreeSet<usize>) {
    for Cut { position, length_s } in cuts(sequence) {
        // An earlier cut may have made the wait shorter still.
        let wait = sequence.steps.get(position);
        let Some(before) = wait.filter(|it| length_s < it.wait_length_s()).cloned() else {
            continue;
        };
        let shorter = wait_of(sequence, length_s);
        sequence.change(position, |wait| wait.action = shorter);
        if !margins::are_kept(sequence) {
            sequence.change(position, |wait| *wait = before);
        } else if length_s == 0.0 {
            removed.insert(position);
        }
    }
}

/// Cuts one wait to one of the shorter lengths.
pub fn one_shorter(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for Cut { position, length_s } in cuts(sequence) {
        let shorter = wait_of(sequence, length_s);
        edits.push(edit_or_delete(position, move |wait| {
            wait.action = shorter.clone();
            if length_s > 0.0 { Fate::Keep } else { Fate::Delete }
        }));
    }
    edits
}
