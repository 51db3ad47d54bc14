//! Reads the [record of losses](lookback_reporting::losses) at the end of a search. Most losses have become findings by
//! then. The others were seen in a run whose result the search does not keep, such as a second run or a probe with a
//! short time limit, or in a finding that a second run has withdrawn. They become findings here, so that every report
//! and the expectations treat them like any other.

use lookback_findings::finding::Tier;
use lookback_findings::verdict::SeenLoss;
use lookback_reporting::losses::{LossRecord, Losses};
use lookback_stored_files::expectations::FailingCauses;

use super::{FailureGroup, RecoverySummary};

impl FailureGroup {
    /// Whether it fails the run, or the expectations list it. Only then can it stand for a loss.
    fn is_accounted_for(&self, gate: &FailingCauses) -> bool {
        self.fails(gate) || gate.expects(&self.cause)
    }
}

impl RecoverySummary {
    /// Notes the causes of those `losses` of one program for which its `findings` stand.
    pub(crate) fn note_told_losses(&mut self, losses: &[SeenLoss], findings: &[FailureGroup], gate: &FailingCauses) {
        for loss in losses {
            let step = loss.finding.step.index;
            // A loss that fails the run stands for its consequences, and the finding of a saved case for the whole
            // case.
            let stands_for_it =
                |it: &FailureGroup| it.step == step || it.replayed.is_some() || gate.lets_hide(it.tier, &it.cause);
            if findings.iter().any(|it| it.is_accounted_for(gate) && stands_for_it(it)) {
                self.told_losses.insert(loss.entry.cause().to_owned());
            }
        }
    }

    /// Adds each loss of the `record` for which no finding stands. One that is in doubt leaves the run without a
    /// verdict.
    pub(crate) fn add_untold_losses(&mut self, record: &LossRecord, gate: &FailingCauses) {
        let mut losses = Losses::from_iter(record.losses());
        losses.mark_shown(|it| self.told_losses.contains(&it.cause));
        for group in losses.unshown() {
            let loss = group.first;
            match &loss.doubt {
                Some(_) if gate.expects(&loss.cause) => {}
                Some(why) => self.not_compared.push(format!("{}: {why}: {}", loss.cause, loss.detail)),
                None => {
                    let detail = format!("seen in a probe or a second run: {}", loss.detail);
                    self.add(FailureGroup::new(Tier::Data, loss.cause.clone(), detail), gate);
                }
            }
        }
    }
}
