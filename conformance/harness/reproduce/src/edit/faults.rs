//! Removes faults, or makes them milder. A failure that needs none is then reported without one.

use lookback_cases::case::fault::Fault;

use super::{Edit, edit_or_delete, edit_step};
use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::{Action, Step};

/// The lines that are tried for an object whose import is interrupted, the fewest first.
const LINE_COUNTS: [usize; 2] = [1, 100];

fn faults(sequence: &Sequence) -> impl Iterator<Item = (usize, &Step, Fault)> {
    let steps = sequence.iter().enumerate();
    steps.filter_map(|(position, it)| Some((position, it, it.fault()?)))
}

pub fn without_faults(sequence: &Sequence) -> Vec<Edit> {
    let remove = |step: &mut Step| {
        step.change_call(|it| it.fault = None);
        !step.is_restart()
    };
    Vec::from_iter(faults(sequence).map(|it| edit_or_delete(it.0, remove)))
}

/// A lost response needs no special client, a clean stop is what most services promise to survive, and rest is simpler than load.
pub fn milder(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step, fault) in faults(sequence) {
        let milder = match fault {
            Fault::Kill => Some(Fault::CleanStop),
            Fault::Duplicate | Fault::Disconnect => Some(Fault::LostResponse),
            _ => None,
        };
        edits.extend(milder.map(|milder| {
            edit_step(position, move |step| match &mut step.action {
                Action::Restart(it) => it.fault = milder,
                _ => step.change_call(|it| it.fault = Some(milder)),
            })
        }));
        edits.extend(step.is_under_load().then(|| {
            edit_step(position, |step| {
                if let Action::Restart(it) = &mut step.action {
                    it.input.load = None;
                }
            })
        }));
    }
    edits
}

/// Whether a step uploads what keeps an import busy until its restart. With just enough lines, a test would depend on chance.
pub fn feeds_interrupted_job(sequence: &Sequence, step: &Step) -> bool {
    let is_interrupted =
        |it: (usize, &Step, Fault)| it.2.shutdown().is_some() && it.1.input().has("InputFormat");
    step.is_put() && step.sent().len() >= LINE_COUNTS[1] && faults(sequence).any(is_interrupted)
}

pub fn shorter_jobs(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.iter().enumerate();
    let uploads = steps.filter(|it| feeds_interrupted_job(sequence, it.1));
    let edits = uploads.flat_map(|(position, _)| {
        LINE_COUNTS.map(|count| {
            edit_step(position, move |step| {
                step.set_lines(step.sent().iter().take(count).cloned().collect())
            })
        })
    });
    edits.collect()
}
