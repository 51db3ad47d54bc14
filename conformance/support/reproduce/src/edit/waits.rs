//! Shortens waits, which a standalone test may have to sleep through.

use serde_json::Value;

use super::{Edit, edit, edit_step};
use crate::json::Json;
use crate::margins::{self, BAND_S, INSTANT_S, LAG_S};
use crate::sequence::Sequence;
use crate::step;
use crate::tidy::seconds;

/// The lengths that are tried. 900 s is the shortest period of an incremental export.
const LENGTHS_S: [f64; 7] = [0.0, INSTANT_S, BAND_S, LAG_S, 900.0, 7200.0, 2.0 * 86_400.0];

pub fn retry_until_restorable(step: &mut Value) {
    let too_early = if step.has("/in/RestoreDateTime") {
        "InvalidRestoreTimeException"
    } else {
        "InvalidExportTimeException"
    };
    step::retry(
        step,
        &[too_early, "PointInTimeRecoveryUnavailableException"],
        (LAG_S + BAND_S) as u32,
    );
}

/// Repeats a request until its time is restorable, which makes the wait for the longest lag needless.
pub fn polling_for_lag(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.setup().iter().enumerate();
    let steps = steps.filter(|(_, it)| {
        margins::names_time(it) && step::wants_only_success(it) && !it.has("observe")
    });
    steps
        .map(|(position, _)| edit_step(position, retry_until_restorable))
        .collect()
}

/// The position of each wait with each shorter length, the shortest first.
fn alternatives(sequence: &Sequence) -> Vec<(usize, f64)> {
    let steps = sequence.setup().iter().enumerate();
    let lengths = steps.flat_map(|(position, step)| {
        LENGTHS_S
            .into_iter()
            .filter(|it| *it < step::wait_s(step))
            .map(move |it| (position, it))
    });
    lengths.collect()
}

fn with_length((position, length_s): (usize, f64)) -> Edit {
    edit(move |sequence| {
        let has_window = sequence.calls("UpdateContinuousBackups");
        match sequence.steps.get_mut(position) {
            Some(step) if length_s == 0.0 => *step = Value::Null,
            Some(step) if length_s == LAG_S && has_window => step.set("wait_s", "lag"),
            Some(step) => step.set("wait_s", seconds(length_s)),
            None => {}
        }
    })
}

/// Cuts all waits down to their margins at once.
pub fn shortest(_: &Sequence) -> Vec<Edit> {
    vec![edit(|sequence| {
        for (position, length_s) in alternatives(sequence) {
            let Some(wait) = sequence
                .steps
                .get(position)
                .filter(|it| length_s < step::wait_s(it))
                .cloned()
            else {
                continue;
            };
            with_length((position, length_s))(sequence);
            if !margins::are_kept(sequence) {
                sequence.steps.splice(position..=position, [wait]);
            }
        }
    })]
}

pub fn shorter(sequence: &Sequence) -> Vec<Edit> {
    alternatives(sequence)
        .into_iter()
        .map(with_length)
        .collect()
}
