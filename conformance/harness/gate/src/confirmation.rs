//! Decides whether a difference is a failure. `check` and `explore` ask this before a status follows from it, or it is saved.
//!
//! | the difference | ruling |
//! | --- | --- |
//! | is in a case that the reference model fails too | a fault of Lookback |
//! | may be the work of a moved clock | not judged |
//! | goes away when the service's other clocks move too, or without an earlier wrong write | none |
//! | has no evidence | a difference from the model, which fails only a strict run |
//! | comes again when its case runs alone, or no second run was made | a failure |
//! | does not come again, but lost or wrong items were seen | a flaky failure |
//! | does not come again otherwise | not judged |

/// What a second run of a case has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repetition {
    /// There was none, or it had no verdict for a reason that says nothing about the first.
    Unknown,
    Fails,
    Passes,
    /// A jump of the clock may have caused the difference, and no run without it can tell.
    ClockInDoubt,
    /// The service times an interval by its monotonic clock, and is right when that moves too.
    PassesOnAllClocks,
    /// It passes without an earlier write that the service had to reject.
    Explained,
}

/// What is known about a difference between a service and what was expected of it.
#[derive(Clone, Copy, Debug)]
pub struct Difference {
    /// Whether a clause or a record says that the expectation is right.
    pub has_evidence: bool,
    /// Whether items were read and were wrong, or could not be had at all.
    pub has_wrong_items: bool,
    pub passes_on_model: bool,
    pub repetition: Repetition,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ruling {
    Failure,
    FlakyFailure,
    DiffersFromModel,
    NotJudged,
    FaultOfLookback,
    Correct,
}

impl Default for Difference {
    /// One that nothing speaks against.
    fn default() -> Self {
        Self {
            has_evidence: true,
            has_wrong_items: false,
            passes_on_model: true,
            repetition: Repetition::Unknown,
        }
    }
}

impl Difference {
    /// A run that `is_strict` needs no evidence.
    pub fn rule(self, is_strict: bool) -> Ruling {
        match self.repetition {
            _ if !self.passes_on_model => Ruling::FaultOfLookback,
            Repetition::ClockInDoubt => Ruling::NotJudged,
            Repetition::PassesOnAllClocks | Repetition::Explained => Ruling::Correct,
            _ if !(self.has_evidence || is_strict) => Ruling::DiffersFromModel,
            Repetition::Fails | Repetition::Unknown => Ruling::Failure,
            Repetition::Passes if self.has_wrong_items => Ruling::FlakyFailure,
            Repetition::Passes => Ruling::NotJudged,
        }
    }
}

impl Ruling {
    pub fn is_failure(self) -> bool {
        matches!(self, Self::Failure | Self::FlakyFailure)
    }
}
