//! The shrinker's *oracle*: it runs an edited sequence on the reference model to compute the expected results, and
//! verifies that other correct services would pass too.
//!
//! For example, an edit removes one of two PutItems before a backup. [`completed`] makes the failing last step (the
//! [check](Sequence::check)) expect only the other item. [`allows`] then runs the result on each *variant*: the model
//! with one set of choices for what DynamoDB's documentation leaves open. If one of them fails, the edit has made the
//! sequence demand too much.

mod expected;
mod model;
mod question;

use std::collections::BTreeSet;

use lookback_case_format::case::Case;
use lookback_case_format::knowledge::RequestFlaw;
use lookback_case_format::program::{Program, build};
use lookback_findings::finding::Findings;
use lookback_reference::Choices;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Overlap, Step};

use crate::tidy;

pub use expected::FROM_MODEL;

/// How many steps that the model rejects are removed from one candidate.
const REPAIRS_MAX: usize = 2;

/// The numbers of the variants: 0 is `Choices::exact`, 1 is `Choices::typical`, and each higher number is the seed of a
/// `Choices::adversarial`.
pub const VARIANTS: std::ops::Range<u64> = 0..6;
pub const EXACT: u64 = 0;
const TYPICAL: u64 = 1;
pub const FIRST_ADVERSARIAL: u64 = 2;

/// A sequence that expects what the model returns.
pub struct Completed {
    pub sequence: Sequence,
    pub rejections: Rejections,
}

/// An internal error of the model or of this module, with its message. It says nothing about the service under test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OracleError(pub String);

impl OracleError {
    fn by(error: impl std::fmt::Display) -> Self {
        Self(format!("the reference model could not run a case: {error}"))
    }
}

/// What the model rejects in a sequence. An edit must not change that, or a request would be invalid for another
/// reason.
#[derive(Clone, Debug)]
pub struct Rejections {
    /// The message with which the model rejects the final check, if it does.
    pub message_of_check: Option<String>,
    /// What is wrong with that request by itself. The message names only the first.
    pub flaws_of_check: Vec<RequestFlaw>,
    /// Whether an import ends as FAILED on the model.
    pub has_failed_job: bool,
}

impl Rejections {
    /// The words of the message, without those that an edit may change: names of tables and times, which have digits,
    /// and lists.
    fn stable_words(&self) -> Vec<&str> {
        let message = self.message_of_check.as_deref().unwrap_or_default();
        let may_change = |letter: char| letter.is_ascii_digit() || "[],".contains(letter);
        let words = message.split(' ');
        words.filter(|word| !word.is_empty() && !word.contains(may_change)).collect()
    }

    /// Whether the model accepts or rejects the final check as it did in `earlier`, for no further reason, and no
    /// import fails now if none did then.
    pub fn are_no_worse_than(&self, earlier: &Self) -> bool {
        let has_new_failed_job = self.has_failed_job && !earlier.has_failed_job;
        let mut flaws = self.flaws_of_check.iter();
        let has_new_flaw = flaws.any(|it| !earlier.flaws_of_check.contains(it));
        self.stable_words() == earlier.stable_words() && !has_new_flaw && !has_new_failed_job
    }
}

/// The result of a case on the exact variant of the reference model. `None` if the model could not run it.
pub async fn on_model(case: &Case) -> Option<CaseResult> {
    let run = model::run(case.program().clone(), Choices::exact(), model::FIRST_ERA).await;
    Some(run.ok()?.result)
}

/// Whether a program passes on the given one of the [`VARIANTS`]. An inconclusive run counts as a pass, except on the
/// exact variant.
pub async fn allows(variant: u64, program: &Program) -> Result<bool, OracleError> {
    let choices = match variant {
        EXACT => Choices::exact(),
        TYPICAL => Choices::typical(),
        seed => Choices::adversarial(seed),
    };
    // An *era* shifts the model's clock and the names of resources. The expectations were computed in the first era, so
    // a later one exposes any that hold only for one time or name.
    let era = model::FIRST_ERA + 1 + variant;
    let run = model::run(program.clone(), choices, era).await?;
    Ok(match run.result.verdict {
        Verdict::Pass => true,
        Verdict::Fail => false,
        _ => variant != EXACT,
    })
}

/// Whether a sequence passes on a model whose latest restorable time does not lag, like that of a plain emulator.
pub async fn passes_without_lag(sequence: &Sequence) -> bool {
    let choices = Choices { restorable_lag_us: 0, ..Choices::exact() };
    let Some(program) = sequence.program(None) else {
        return false;
    };
    let run = model::run(program, choices, model::FIRST_ERA).await;
    run.is_ok_and(|it| it.result.verdict == Verdict::Pass)
}

/// Whether a group of concurrent steps is a *race*: any of them may reach the service first.
fn is_race(group: &[Step]) -> bool {
    group.iter().all(is_racing)
}

/// Whether a step is sent at the same time as others, or is a write whose winner a later read determines.
fn is_racing(step: &Step) -> bool {
    let is_sent_together = step.group().is_some_and(|it| it.overlap == Overlap::Together);
    is_sent_together || step.marks.winner.is_some()
}

/// The sequence in which the first `shift` steps of each race come last: `a b c` becomes `b c a` for a shift of 1.
fn with_races_rotated(sequence: &Sequence, shift: usize) -> Sequence {
    let mut steps = Vec::new();
    for group in sequence.groups() {
        let mut rotated = group.to_vec();
        if is_race(group) {
            rotated.rotate_left(shift % group.len());
        }
        steps.extend(rotated);
    }
    sequence.with_steps(steps)
}

/// Whether a sequence passes whichever of its concurrent clients comes first or last. The model takes them in the order
/// of their steps, so this rotates that order.
pub async fn allows_any_winner(sequence: &Sequence) -> Result<bool, OracleError> {
    let races = sequence.groups().filter(|group| is_race(group));
    let clients_max = races.map(<[Step]>::len).max().unwrap_or(0);
    for shift in 1..clients_max {
        let Some(program) = with_races_rotated(sequence, shift).program(None) else {
            return Ok(false);
        };
        if !allows(EXACT, &program).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Recomputes the expectations of an edited sequence on the model: the outcome of each write, and the items that its
/// final check finds. Up to [`REPAIRS_MAX`] steps that now fail are removed. `None` if the sequence is invalid even
/// then.
pub async fn completed(mut sequence: Sequence) -> Result<Option<Completed>, OracleError> {
    // The final check of a field has values that the model filled in before the edit. They may be outdated, so go back
    // to its pattern.
    if let Some(check) = sequence.steps.last_mut()
        && let Some(field) = &check.marks.field
    {
        check.set_expectation(Some(build::body(field.pattern.clone())));
    }
    for _repair_count in 0..=REPAIRS_MAX {
        // Run a copy that stores its results in variables instead of asserting them. `question` explains the copy and
        // the templates.
        let templates = question::templates(&sequence);
        let Some(program) = question::recording_copy(&sequence, &templates).program(None) else {
            return Ok(None);
        };
        let run = model::run(program, Choices::exact(), model::FIRST_ERA).await?;
        let Some(findings) = &run.result.failure else {
            // An inconclusive run has stopped early, and has no variables.
            let Some(variables) = &run.result.check_log.variables else {
                return Ok(None);
            };
            return question::with_recorded_results(sequence, &templates, variables, run.has_failed_job);
        };
        let Some(repaired) = without_first_failed_step(sequence, findings) else {
            return Ok(None);
        };
        sequence = repaired;
    }
    Ok(None)
}

/// Repairs a sequence by removing the first step that fails on the model, such as a read of a table whose creation an
/// edit has removed. `None` if that step is the final check, or if the final check cannot do without it.
fn without_first_failed_step(sequence: Sequence, findings: &Findings) -> Option<Sequence> {
    let Findings(findings) = findings;
    let first = findings.iter().filter_map(|finding| finding.step.index).min()?;
    if first >= sequence.check_position() {
        return None;
    }
    tidy::without(sequence, &BTreeSet::from([first]))
}
