//! Delta debugging: applies each kind of edit in ever smaller chunks, while the service fails in the same way. Called by
//! `Shrinker::minimise`.
//!
//! A *pass* generates the edits of one kind. A *miss* is an attempt that does not improve the best case. The *subject* is the wrong item
//! that shrinking tracks.
//!
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - A *candidate* is an edited case that may replace the *best* one, the smallest so far that still fails.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::service::Likeness;
use super::{Failing, Service, Shrinker};
use crate::edit::{self, Edit, Pass};
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::{margins, oracle};

/// With more edits than this, a chunk size is abandoned after [`MISSES_MAX`] consecutive misses, because the bug probably needs a large
/// amount of data.
const MANY_EDITS: usize = 40;
const MISSES_MAX: usize = 5;
/// With more edits than this, a chunk counts as a miss even if it was rejected without running on the service.
const VERY_MANY_EDITS: usize = 10 * MANY_EDITS;
/// The most other defects that are recorded while shrinking one failure.
const OTHERS_MAX: usize = 2;

/// What has become of a candidate.
enum Judged {
    Better(Box<Failing>),
    /// Its check fails for another reason.
    OtherDefect(Box<Failing>),
    Rejected,
}

impl<S: Service> Shrinker<'_, S> {
    /// Applies all passes until none improves the case. Returns false if a limit ended shrinking before that.
    pub(super) async fn shrink(&mut self, best: &mut Failing) -> bool {
        while !self.has_ended() {
            let before = best.sequence.clone();
            for pass in edit::PASSES {
                self.apply(pass, best).await;
            }
            if best.sequence != before {
                continue;
            }
            if !self.may_forget_subject(best) {
                return !self.has_ended();
            }
            best.sequence.subject = None;
        }
        false
    }

    /// Whether shrinking may stop tracking the subject. That lets it also remove the control, the correct item kept beside the subject.
    fn may_forget_subject(&self, best: &Failing) -> bool {
        // If an edit has made another item wrong, shrinking could drift to that second defect.
        let has_second_loss = self.others.iter().any(|it| it.failure.key().is_some());
        // A filtered export keeps its control. Without it, a filter that selects nothing would pass the test.
        best.sequence.subject.is_some() && !has_second_loss && !best.sequence.has_filter()
    }

    async fn apply(&mut self, pass: Pass, best: &mut Failing) {
        if self.has_ended() {
            return;
        }
        let width = self.width(&best.sequence);
        let mut edits = pass.edits(&best.sequence);
        let mut size = pass.first_chunk_size(edits.len());
        let size_min = pass.chunk_size_min(edits.len());
        while size >= size_min {
            // Edits are tried from the end, so that a series of numbered items keeps its lowest numbers.
            let mut rejected_count = 0;
            let mut misses = 0;
            while rejected_count < edits.len() && !self.has_ended() {
                let are_alternatives = matches!(pass, Pass::Each(_));
                if misses >= MISSES_MAX && edits.len() > MANY_EDITS && !are_alternatives {
                    break;
                }
                let tries_before = self.tries();
                let (untried, _) = edits.split_at(edits.len() - rejected_count);
                let chunks = untried.rchunks(size).take(width).collect();
                if self.improve(best, chunks).await {
                    edits = pass.edits(&best.sequence);
                    misses = 0;
                    continue;
                }
                rejected_count += size * width;
                if self.tries() > tries_before || edits.len() > VERY_MANY_EDITS {
                    misses += 1;
                }
            }
            if size <= 1 || edits.is_empty() {
                return;
            }
            size = size.min(edits.len()).div_ceil(2);
        }
    }

    /// Tries some chunks of edits side by side. Returns whether one of them has given a new best case.
    async fn improve(&mut self, best: &mut Failing, chunks: Vec<&[Edit]>) -> bool {
        let (hashes, candidates): (Vec<u64>, Vec<Sequence>) = chunks
            .into_iter()
            .filter_map(|edits| self.new_candidate(&best.sequence, edits))
            .unzip();
        let trials = Vec::from_iter(candidates.into_iter().map(|it| self.judge(it, best)));
        let results = futures::future::join_all(trials).await;
        let mut better = None;
        for (hash, judged) in hashes.into_iter().zip(results) {
            // A candidate that fails, but is not taken now, may come up again as an edit of a later best case.
            match judged {
                Judged::Better(failing) if better.is_none() => better = Some(*failing),
                Judged::Better(_) => {
                    self.tried.remove(&hash);
                }
                Judged::OtherDefect(other) => {
                    self.tried.remove(&hash);
                    self.note_other_defect(*other);
                }
                Judged::Rejected => {}
            }
        }
        let Some(better) = better else {
            return false;
        };
        // Discard the other defects: they were seen before the case was minimal, so they may be the same defect in another item.
        self.others.clear();
        *best = better;
        true
    }

    fn note_other_defect(&mut self, other: Failing) {
        let is_known = self
            .others
            .iter()
            .any(|it| it.failure.is_like(&other.failure));
        if !is_known && self.others.len() < OTHERS_MAX {
            self.others.push(other);
        }
    }

    /// Applies edits to `best`, and returns the candidate with its hash. `None` if it is invalid, unchanged or already tried, or if it
    /// shortens a wait that DynamoDB's tolerances require.
    fn new_candidate(&mut self, best: &Sequence, edits: &[Edit]) -> Option<(u64, Sequence)> {
        let candidate = edit::applied(best, edits)?;
        if candidate.steps == best.steps || !margins::are_kept(&candidate) {
            return None;
        }
        let hash = hash_of(&candidate)?;
        if !self.tried.insert(hash) {
            return None;
        }
        Some((hash, candidate))
    }

    /// Asks the model what a candidate has to return, and then runs it on the service.
    async fn judge(&self, candidate: Sequence, best: &Failing) -> Judged {
        let Some(oracle::Completed {
            sequence,
            rejections,
        }) = self.completed(candidate).await
        else {
            return Judged::Rejected;
        };
        if !rejections.are_among(&best.rejections)
            || sequence == best.sequence
            || !margins::are_kept(&sequence)
        {
            return Judged::Rejected;
        }
        let seen = self.run(&sequence, &best.failure, Likeness::Same).await;
        if seen.earlier.len() > best.earlier.len() {
            return Judged::Rejected;
        }
        let failing = |sequence, failure| {
            Box::new(Failing {
                sequence,
                failure,
                rejections,
                earlier: seen.earlier,
            })
        };
        if let Some(same) = seen.same {
            if self.is_legal(&sequence).await && self.is_as_reliable(&sequence, &same).await {
                return Judged::Better(failing(sequence, same));
            }
            return Judged::Rejected;
        }
        let mut others = seen.unlike.into_iter();
        match others.find(|failure| is_other_defect(failure, &sequence, best)) {
            Some(other) => Judged::OtherDefect(failing(sequence, other)),
            None => Judged::Rejected,
        }
    }
}

fn hash_of(sequence: &Sequence) -> Option<u64> {
    let steps = serde_json::to_vec(&sequence.steps).ok()?;
    // The JSON of a step lacks its group.
    let groups = Vec::from_iter(sequence.iter().map(|step| step.group()));
    let mut hasher = DefaultHasher::new();
    (steps, groups, sequence.subject.is_some()).hash(&mut hasher);
    Some(hasher.finish())
}

/// Whether the failure of an edit of `best` cannot be the same defect in another form.
fn is_other_defect(failure: &Failure, edited: &Sequence, best: &Failing) -> bool {
    if let Some(subject) = &edited.subject
        && let Some(subject_before) = &best.sequence.subject
        && let Some(wrong_key) = failure.key()
    {
        // An item that was right before the edit is wrong now.
        return subject_before.is_alone_in(&best.failure) && !subject.has_key(wrong_key);
    }
    // An edited scenario tests no clause, so its other errors mean nothing.
    !edited.is_scenario && failure.finding().got.is_error() && !failure.is_like(&best.failure)
}
