//! Shortens waits, which a standalone test may have to sleep through.

use lookback_cases::program::build;

use super::{Edit, edit_or_delete, edit_step};
use crate::json::Json;
use crate::margins::{self, BAND_S, INSTANT_S, LAG_S};
use crate::sequence::Sequence;
use crate::step::Step;

/// The lengths that are tried. 900 s is the shortest period of an incremental export.
const LENGTHS_S: [f64; 7] = [0.0, INSTANT_S, BAND_S, LAG_S, 900.0, 7200.0, 2.0 * 86_400.0];

pub fn retry_until_restorable(step: &mut Step) {
    let too_early = if step.input().has("RestoreDateTime") {
        "InvalidRestoreTimeException"
    } else {
        "InvalidExportTimeException"
    };
    step.retry(
        &[too_early, "PointInTimeRecoveryUnavailableException"],
        (LAG_S + BAND_S) as i64,
    );
}

/// Repeats a request until its time is restorable, which makes the wait for the longest lag needless.
pub fn polling_for_lag(sequence: &Sequence) -> Vec<Edit> {
    let is_plain = |it: &Step| it.wants_only_success() && !it.observes();
    let steps = sequence.select_setup(|it| margins::names_time(it) && is_plain(it));
    Vec::from_iter(steps.map(|it| edit_step(it.0, retry_until_restorable)))
}

/// The position of each wait with each shorter length, the shortest first.
fn alternatives(sequence: &Sequence) -> Vec<(usize, f64)> {
    let steps = sequence.setup().iter().enumerate();
    let lengths = steps.flat_map(|(position, step)| {
        LENGTHS_S
            .into_iter()
            .filter(|it| *it < step.length_s())
            .map(move |it| (position, it))
    });
    lengths.collect()
}

fn set_length(wait: &mut Step, length_s: f64, has_window: bool) {
    wait.action = match length_s {
        LAG_S if has_window => build::wait_for_lag(),
        _ => build::wait(length_s),
    };
}

/// Cuts all waits down to their margins at once.
pub fn shortest(_: &Sequence) -> Vec<Edit> {
    vec![Box::new(|sequence, removed| {
        let has_window = sequence.calls("UpdateContinuousBackups");
        for (position, length_s) in alternatives(sequence) {
            let wait = sequence.steps.get(position);
            let Some(wait) = wait.filter(|it| length_s < it.length_s()).cloned() else {
                continue;
            };
            sequence.change(position, |it| set_length(it, length_s, has_window));
            match margins::are_kept(sequence) {
                true => removed.extend((length_s == 0.0).then_some(position)),
                false => sequence.change(position, |it| *it = wait),
            }
        }
    })]
}

pub fn shorter(sequence: &Sequence) -> Vec<Edit> {
    let has_window = sequence.calls("UpdateContinuousBackups");
    let edits = alternatives(sequence)
        .into_iter()
        .map(|(position, length_s)| {
            edit_or_delete(position, move |wait| {
                set_length(wait, length_s, has_window);
                length_s > 0.0
            })
        });
    edits.collect()
}
