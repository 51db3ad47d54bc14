//! Keeps one wrong value of a table from being reported for each recovery that repeats it.

use lookback_findings::finding::{Finding, Got};

/// A wrong value in the response to a CreateTable. It is reported there, and not again for a recovery that only repeats
/// it.
pub(super) struct Flaw {
    step: usize,
    field: String,
    value: Got,
}

impl Flaw {
    /// `None` if the field is missing, because a recovery could still show it.
    pub fn of(finding: &Finding, step: usize) -> Option<Self> {
        if finding.got == Got::Nothing {
            return None;
        }
        let field = finding.pointer()?.rsplit('/').next()?.to_owned();
        let value = finding.got.clone();
        Some(Self { step, field, value })
    }

    pub fn is_repeated_by(&self, finding: &Finding) -> bool {
        let is_later = finding.assertion.iter().any(|it| it.step != self.step);
        let has_field = finding.pointer().and_then(|it| it.rsplit('/').next()) == Some(&self.field);
        is_later && has_field && finding.got == self.value
    }
}
