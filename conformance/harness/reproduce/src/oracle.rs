//! The shrinker's *oracle*: it runs an edited sequence on the reference model to compute the expected results, and verifies that other
//! correct services would pass too.
//!
//! The *check* is the last step of the sequence, which fails. A *variant* is the model with one set of choices for what DynamoDB's
//! documentation leaves open.

mod expected;
mod model;
mod question;

use lookback_cases::case::Case;
use lookback_cases::program::{Program, build};
use lookback_cases::run::{CaseResult, Verdict};
use lookback_reference::Choices;

use crate::sequence::Sequence;
use crate::step::{Overlap, Step};
use crate::tidy;

pub use expected::FROM_MODEL;

/// How many steps that the model rejects are removed from one candidate.
const REPAIRS_MAX: usize = 2;

/// The numbers of the variants: exact, typical, and then adversarial ones, whose number is also their seed.
pub const VARIANTS: std::ops::Range<u64> = 0..6;
pub const EXACT: u64 = 0;
const TYPICAL: u64 = 1;
pub const FIRST_ADVERSARIAL: u64 = 2;

/// A sequence that expects what the model returns.
pub struct Completed {
    pub sequence: Sequence,
    pub rejections: Rejections,
}

/// An internal error of the model or of this module. It says nothing about the service under test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken(pub String);

impl Broken {
    fn by(error: impl std::fmt::Display) -> Self {
        Self(format!("the reference model could not run a case: {error}"))
    }
}

/// What the model rejects in a sequence. An edit must not change that, or a request would be invalid for another reason.
#[derive(Clone, Debug)]
pub struct Rejections {
    /// The message with which the model rejects the check, if it does.
    pub message_of_check: Option<String>,
    pub has_failed_job: bool,
}

impl Rejections {
    /// The words of the message, without the names of tables, the times and the lists, which an edit may change.
    fn words(&self) -> impl Iterator<Item = &str> {
        let is_variable = |letter: char| letter.is_ascii_digit() || "[],".contains(letter);
        let words = self.message_of_check.iter().flat_map(|it| it.split(' '));
        words.filter(move |word| !word.is_empty() && !word.contains(is_variable))
    }

    /// Whether the check has the same outcome as `earlier`, and no job fails that did not.
    pub fn are_among(&self, earlier: &Self) -> bool {
        self.words().eq(earlier.words()) && (earlier.has_failed_job || !self.has_failed_job)
    }
}

/// The result of a case on the reference model.
pub async fn on_model(case: &Case) -> Option<CaseResult> {
    let run = model::run(case.program(), Choices::exact(), 0).await;
    Some(run.ok()?.result)
}

/// Whether a program passes on the given one of the [`VARIANTS`]. An inconclusive run counts as a pass, except on the exact variant.
pub async fn allows(variant: u64, program: &Program) -> Result<bool, Broken> {
    let choices = match variant {
        EXACT => Choices::exact(),
        TYPICAL => Choices::typical(),
        seed => Choices::adversarial(seed),
    };
    let run = model::run(program.clone(), choices, variant + 1).await?;
    Ok(match run.result.verdict {
        Verdict::Pass => true,
        Verdict::Fail => false,
        _ => variant != EXACT,
    })
}

/// Whether a sequence passes on a model whose latest restorable time does not lag, like that of a plain emulator.
pub async fn passes_without_lag(sequence: &Sequence) -> bool {
    let choices = Choices {
        restorable_lag_us: 0,
        ..Choices::exact()
    };
    let Some(program) = sequence.program(None) else {
        return false;
    };
    let run = model::run(program, choices, 0).await;
    run.is_ok_and(|it| it.result.verdict == Verdict::Pass)
}

/// Whether any of these steps may reach the service first.
fn is_race(group: &[Step]) -> bool {
    group.iter().all(|step| {
        let is_together = step
            .group()
            .is_some_and(|it| it.overlap == Overlap::Together);
        is_together || step.marks.winner.is_some()
    })
}

/// Whether a sequence passes whichever of its concurrent clients comes first or last. The model takes them in the order of their
/// steps, so this rotates that order.
pub async fn allows_any_winner(sequence: &Sequence) -> Result<bool, Broken> {
    let races = sequence.groups().filter(|group| is_race(group));
    let clients_max = races.map(<[Step]>::len).max().unwrap_or(0);
    for shift in 1..clients_max {
        let mut steps = Vec::new();
        for group in sequence.groups() {
            let mut rotated = group.to_vec();
            if is_race(group) {
                rotated.rotate_left(shift % group.len());
            }
            steps.extend(rotated);
        }
        let Some(program) = sequence.with_steps(steps).program(None) else {
            return Ok(false);
        };
        if !allows(EXACT, &program).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The sequence with the outcomes that its writes now have, and the items that its check now finds. `None` if an edit has made it
/// invalid.
pub async fn completed(mut sequence: Sequence) -> Result<Option<Completed>, Broken> {
    // The values that the model has filled in before the edit may be outdated.
    if let Some(check) = sequence.steps.last_mut()
        && let Some(field) = &check.marks.field
    {
        check.set_expectation(Some(build::body(field.pattern.clone())));
    }
    for _ in 0..=REPAIRS_MAX {
        let templates = question::templates(&sequence);
        let Some(program) = question::question(&sequence, &templates).program(None) else {
            return Ok(None);
        };
        let run = model::run(program, Choices::exact(), 0).await?;
        let Some(findings) = &run.result.failure else {
            // An inconclusive run has stopped early, and has no variables.
            let Some(variables) = &run.result.trail.variables else {
                return Ok(None);
            };
            return question::answered(sequence, &templates, variables, run.has_failed_job);
        };
        // The sequence may be valid without the first step that fails on the model.
        let failed_steps = findings.0.iter().filter_map(|finding| finding.step.index);
        let Some(first) = failed_steps
            .min()
            .filter(|it| *it < sequence.check_position())
        else {
            return Ok(None);
        };
        let Some(repaired) = tidy::without(sequence, &[first].into()) else {
            return Ok(None);
        };
        sequence = repaired;
    }
    Ok(None)
}
