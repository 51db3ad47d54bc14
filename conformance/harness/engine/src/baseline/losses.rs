//! Decides what the [data losses](lookback_reporting::losses) of a changed build mean for its comparison with the
//! baseline, in whichever run they were seen. It sends no requests.
//!
//! For example, the changed build loses an item once, and never again in the repetitions of the [trial](super). That
//! proves no regression, but it must not pass either, so the comparison ends without a verdict. A loss passes only with
//! an *excuse*: `--accept` names it, the baseline has a loss with the same cause (symptom), or the baseline has not got
//! the same data back either.

use lookback_findings::finding::Tier;
use lookback_gate::baseline::{BaselineStanding, Entry};
use lookback_judge::baseline::CheckId;
use lookback_judge::baseline::cause::DefectCause;
use lookback_reporting::losses::{Excuse, Group, LossRecord, Losses};

use super::{RunPair, SampleRun, Suspects};

const UNPROVEN: &str =
    "the baseline has shown no such loss, but it never got that far, or the loss is too rare to prove a regression";

/// The losses of both builds.
#[derive(Clone, Copy)]
pub struct LossRecords<'a> {
    pub baseline: &'a LossRecord,
    pub change: &'a LossRecord,
}

/// The name by which `--accept` covers the losses with this cause, if the trial does not prove them.
pub fn name_of_loss(cause: &str) -> String {
    DefectCause::Title(format!("loss {cause}"), None).name()
}

impl<R: SampleRun> Suspects<'_, R> {
    /// Notes the causes of the losses that this pair excuses.
    pub(super) fn note_losses(&mut self, pair: &RunPair<R>) {
        let (Some(baseline), Some(change)) = (pair.baseline.of_case(), pair.change.of_case()) else {
            return;
        };
        if change.run.losses.is_empty() {
            return;
        }
        let mut accepted = pair.defects_of_change(Tier::Wording);
        accepted.retain(|it| self.accepts(it));
        for loss in &change.run.losses {
            let check = CheckId::of(&loss.finding);
            let excuse = if baseline.has_lost_too(loss) {
                Excuse::Baseline
            } else if accepted.iter().any(|it| *it.difference.id == check) {
                Excuse::Accepted
            } else {
                continue;
            };
            self.excused_causes.entry(loss.entry.cause().to_owned()).or_insert(excuse);
        }
    }

    /// Returns the losses of the change, with their excuses. Adds an entry for each unexcused loss that the report's
    /// `entries` do not cover yet, and for each loss that `--accept` names by its cause.
    pub fn conclude_losses(&self, records: LossRecords<'_>, entries: &mut Vec<Entry>) -> Losses {
        let of_baseline = Losses::from_iter(records.baseline.losses());
        let has_regression = entries.iter().any(|it| it.standing == BaselineStanding::Worse);
        let mut losses = records.change.losses();
        for loss in &mut losses {
            let accepted = &self.rules.accepted;
            loss.excuse = if of_baseline.iter().any(|it| it.cause == loss.cause) {
                Some(Excuse::Baseline)
            } else if accepted.contains(&loss.case) || accepted.contains(&name_of_loss(&loss.cause)) {
                Some(Excuse::Accepted)
            } else {
                self.excused_causes.get(&loss.cause).copied()
            };
            if loss.excuse.is_none() && !has_regression {
                loss.doubt.get_or_insert_with(|| UNPROVEN.to_owned());
            }
        }
        let mut losses = Losses::from_iter(losses);
        losses.mark_shown(|loss| {
            let mut undecided = entries.iter().filter(|it| it.standing == BaselineStanding::Undecided);
            has_regression || undecided.any(|it| it.cases.contains(&loss.case) && it.sides.is_some())
        });
        entries.extend(losses.unshown().iter().map(entry));
        for group in losses.excused_by(Excuse::Accepted) {
            if self.rules.accepted.contains(&name_of_loss(&group.first.cause)) {
                entries.push(Entry::new(BaselineStanding::Accepted, title(&group)));
            }
        }
        losses.mark_shown(|_| true);
        losses
    }
}

fn title(group: &Group<'_>) -> String {
    format!("only the change has lost data: {}", group.summary())
}

fn entry(group: &Group<'_>) -> Entry {
    let mut entry = Entry::new(BaselineStanding::Undecided, title(group));
    for (label, text) in group.facts() {
        entry = entry.with(label, text);
    }
    entry.cases = vec![group.first.case.clone()];
    entry.with("accept", format!("--accept {}", name_of_loss(&group.first.cause)))
}
