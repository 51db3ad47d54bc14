//! Keeps a rerun from hiding lost data. A *loss* is a table or a backup that is gone, or items that are missing or
//! wrong. If one attempt at a case sees a loss and the next one passes, the loss is added back and the case fails. A
//! loss is *in doubt* if Lookback itself may have caused it, as by a jump of the clock. The case is then not judged
//! instead.

use std::sync::Arc;

use lookback_reporting::losses::RecordedLoss;

use super::check_log::CheckId;
use super::{CaseResult, Verdict};
use crate::finding::{Finding, Findings, Kind};

/// The reason that is given if a second attempt has not reproduced a loss.
pub const UNREPEATED: &str = "the defect comes and goes: a second attempt did not return the same wrong items";

/// An entry of the [record of losses](lookback_reporting::losses), with the finding that shows it.
#[derive(Clone, Debug, PartialEq)]
pub struct SeenLoss {
    pub entry: Arc<RecordedLoss>,
    pub finding: Arc<Finding>,
}

impl CaseResult {
    /// Notes why its losses may be Lookback's own doing.
    pub fn cast_doubt_on_losses(&self, why: &str) {
        for loss in &self.losses {
            loss.entry.cast_doubt(why);
        }
    }

    /// Whether it reports a finding of the same check and kind as this one.
    pub fn shows(&self, finding: &Finding) -> bool {
        let check = CheckId::of(finding);
        let reported = self.failure.iter().flat_map(Findings::counted);
        reported.chain(&self.check_log.further_findings).any(|it| {
            CheckId::of(it) == check && it.tier() == finding.tier() && it.got.is_error() == finding.got.is_error()
        })
    }

    /// Adds what other runs of the same case have `seen`. A loss that this result does not show fails it, or leaves it
    /// without a verdict if there is a doubt about that loss.
    #[must_use]
    pub fn with_losses(mut self, seen: &[SeenLoss]) -> Self {
        for loss in seen {
            if !self.losses.iter().any(|it| Arc::ptr_eq(&it.entry, &loss.entry)) {
                self.losses.push(loss.clone());
            }
        }
        let (doubted, certain): (Vec<&SeenLoss>, Vec<_>) = seen.iter().partition(|it| it.entry.doubt().is_some());
        for loss in certain {
            if !self.shows(&loss.finding) {
                self = self.failed_by(&loss.finding);
            }
        }
        match doubted.into_iter().find(|it| !self.shows(&it.finding)) {
            Some(loss) => self.in_doubt(loss),
            None => self,
        }
    }

    fn failed_by(mut self, finding: &Finding) -> Self {
        let mut failure = self.failure.take().unwrap_or_default();
        failure.0.push(finding.clone());
        let reason = match self.verdict {
            Verdict::Fail => self.reason.take().map(|it| it.text),
            Verdict::Pass => Some(UNREPEATED.to_owned()),
            // The rest of the case is still not judged.
            verdict => {
                let (step, why) = (finding.step.clone(), self.reason.take().unwrap_or_default());
                failure.0.push(Finding::unchecked(step, Kind::EarlyEnd(verdict), why));
                None
            }
        };
        self.failed(failure, reason)
    }

    fn in_doubt(mut self, loss: &SeenLoss) -> Self {
        if self.ending().0 == Verdict::Indeterminate {
            return self;
        }
        let (finding, why) = (&loss.finding, format!("a loss is in doubt ({})", loss.entry.cause()));
        let Some(Findings(findings)) = &mut self.failure else {
            return self.not_judged(why);
        };
        let end = Kind::EarlyEnd(Verdict::Indeterminate);
        findings.push(Finding::unchecked(finding.step.clone(), end, why));
        self
    }
}
