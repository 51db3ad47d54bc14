//! Delta debugging: edits the *best* case, the smallest so far that fails, while the service still fails in the same
//! way. Called by `Shrinker::shrink`.
//!
//! Each [`Pass`] lists the edits of one kind, and they are tried in ever smaller chunks. For example, a case has the
//! writes 1 to 4, and its failure needs only write 2:
//!
//! | size of chunks | writes removed | result |
//! | --- | --- | --- |
//! | 4 | 1 to 4 | passes, so it is rejected |
//! | 2 | 3 and 4 | fails, so it is the new best case |
//! | 2 | 1 and 2 | passes |
//! | 1 | 2 | passes |
//! | 1 | 1 | fails, and only write 2 is left |
//!
//! After each edit, the [`oracle`] runs the case on the reference model to compute what the final check has to expect
//! now.

use std::hash::{DefaultHasher, Hash, Hasher};

use lookback_sequence::sequence::Sequence;
use lookback_sequence::symptom::TrackedFailure;

use super::service::Likeness;
use super::{Failing, ServiceUnderTest, Shrinker};
use crate::edit::{self, Edit, Pass};
use crate::reproduction::ShrinkEnding;
use crate::{margins, oracle};

/// With more edits than this, the search gives up on a size of chunks early, because the bug probably needs a large
/// amount of data.
const MANY_EDITS: usize = 40;
/// It gives up after this many *misses* in a row: attempts that ran on the service, and did not improve the best case.
const MISSES_MAX: usize = 5;
/// With more edits than this, a chunk counts as a miss even if it was rejected without running on the service.
const VERY_MANY_EDITS: usize = 10 * MANY_EDITS;
/// The most other defects that are recorded while shrinking one failure.
const OTHER_DEFECTS_MAX: usize = 2;

/// What has become of a candidate.
enum CandidateOutcome {
    /// It fails like the best case, and may replace it.
    Better(Box<Failing>),
    /// Its check fails for another reason.
    OtherDefect(Box<Failing>),
    Rejected,
}

impl<S: ServiceUnderTest> Shrinker<'_, S> {
    /// Applies all passes, again and again, until none improves the case.
    pub(super) async fn apply_all_passes(&mut self, best: &mut Failing) -> ShrinkEnding {
        while !self.is_out_of_budget() {
            let before = best.sequence.clone();
            for pass in edit::PASSES {
                self.apply_pass(pass, best).await;
            }
            if best.sequence != before {
                continue;
            }
            if self.may_forget_subject(best) {
                best.sequence.subject = None;
                continue;
            }
            // If the budget ran out during this round, some edits were never tried.
            if !self.is_out_of_budget() {
                return ShrinkEnding::Minimal;
            }
        }
        ShrinkEnding::OutOfTries
    }

    /// Whether shrinking may stop tracking the [subject](lookback_sequence::subject::TrackedItem), the item that has to
    /// stay wrong. While it is tracked, a correct item, the *companion*, is kept beside it, so that "loses one item"
    /// does not turn into "loses everything". Once no edit helps any more, forgetting the subject lets shrinking remove
    /// the companion too.
    fn may_forget_subject(&self, best: &Failing) -> bool {
        // If an edit has made another item wrong, shrinking could drift to that second defect.
        let has_other_wrong_item = self.other_defects.iter().any(|it| it.failure.key().is_some());
        // A filtered export keeps its companion. Without it, a filter that selects nothing would pass the test.
        best.sequence.subject.is_some() && !has_other_wrong_item && !best.sequence.has_filter()
    }

    /// Tries the edits of one pass in chunks, whose size is halved after each sweep.
    async fn apply_pass(&mut self, pass: Pass, best: &mut Failing) {
        if self.is_out_of_budget() {
            return;
        }
        let concurrency = self.concurrency(&best.sequence);
        let mut edits = pass.edits(&best.sequence);
        let mut chunk_size = pass.first_chunk_size(edits.len());
        let chunk_size_min = pass.chunk_size_min(edits.len());
        while chunk_size >= chunk_size_min {
            self.sweep(pass, best, &mut edits, chunk_size, concurrency).await;
            if chunk_size <= 1 || edits.is_empty() {
                return;
            }
            chunk_size = chunk_size.min(edits.len()).div_ceil(2);
        }
    }

    /// Goes through `edits` once, with `concurrency` chunks at a time. Whenever `best` improves, `edits` is generated
    /// anew for it.
    ///
    /// The sweep starts at the end, so that a series of numbered items keeps its lowest numbers. When the list is
    /// generated anew, the edits that were rejected are thus still its last ones, and `rejected_count` skips them.
    async fn sweep(
        &mut self,
        pass: Pass,
        best: &mut Failing,
        edits: &mut Vec<Edit>,
        chunk_size: usize,
        concurrency: usize,
    ) {
        // Alternatives are different ways to simplify the case, so the failure of some says nothing about the rest. All
        // are tried.
        let are_alternatives = matches!(pass, Pass::Each(_));
        let mut rejected_count = 0;
        let mut misses = 0;
        while rejected_count < edits.len() && !self.is_out_of_budget() {
            let may_give_up = edits.len() > MANY_EDITS && !are_alternatives;
            if may_give_up && misses >= MISSES_MAX {
                return;
            }
            let tries_before = self.tries();
            let (untried, _rejected) = edits.split_at(edits.len() - rejected_count);
            let chunks = untried.rchunks(chunk_size).take(concurrency).collect();
            if self.improve(best, chunks).await {
                *edits = pass.edits(&best.sequence);
                misses = 0;
                continue;
            }
            rejected_count += chunk_size * concurrency;
            let has_run_on_service = self.tries() > tries_before;
            if has_run_on_service || edits.len() > VERY_MANY_EDITS {
                misses += 1;
            }
        }
    }

    /// Tries some chunks of edits side by side. Returns whether one of them has given a new best case.
    async fn improve(&mut self, best: &mut Failing, chunks: Vec<&[Edit]>) -> bool {
        let mut hashes = Vec::new();
        let mut candidates = Vec::new();
        for chunk in chunks {
            if let Some((sequence, hash)) = self.new_candidate(&best.sequence, chunk) {
                hashes.push(hash);
                candidates.push(sequence);
            }
        }
        let trials = Vec::from_iter(candidates.into_iter().map(|it| self.judge(it, best)));
        let results = futures::future::join_all(trials).await;
        let mut better = None;
        for (hash, outcome) in hashes.into_iter().zip(results) {
            // A candidate that fails, but is not taken now, may come up again as an edit of a later best case. It is
            // removed from `tried`, so that it gets another run then.
            match outcome {
                CandidateOutcome::Better(failing) if better.is_none() => better = Some(*failing),
                CandidateOutcome::Better(_) => {
                    self.tried.remove(&hash);
                }
                CandidateOutcome::OtherDefect(other) => {
                    self.tried.remove(&hash);
                    self.note_other_defect(*other);
                }
                CandidateOutcome::Rejected => {}
            }
        }
        let Some(better) = better else {
            return false;
        };
        // Discard the other defects: they were seen before the case was minimal, so they may be the same defect in
        // another item.
        self.other_defects.clear();
        *best = better;
        true
    }

    fn note_other_defect(&mut self, other: Failing) {
        let is_known = self.other_defects.iter().any(|it| it.failure.is_like(&other.failure));
        if !is_known && self.other_defects.len() < OTHER_DEFECTS_MAX {
            self.other_defects.push(other);
        }
    }

    /// Applies edits to a copy of `best`, and returns the result with the hash under which it is now recorded as tried.
    /// `None` if it is invalid, unchanged or already tried, or if it shortens a wait that DynamoDB's tolerances
    /// require.
    fn new_candidate(&mut self, best: &Sequence, edits: &[Edit]) -> Option<(Sequence, u64)> {
        let candidate = edit::applied(best, edits)?;
        if candidate.steps == best.steps || !margins::are_kept(&candidate) {
            return None;
        }
        let hash = hash_of(&candidate)?;
        let is_new = self.tried.insert(hash);
        is_new.then_some((candidate, hash))
    }

    /// Asks the model what a candidate has to return, and then runs it on the service.
    async fn judge(&self, candidate: Sequence, best: &Failing) -> CandidateOutcome {
        let Some(completed) = self.with_expectations(candidate).await else {
            return CandidateOutcome::Rejected;
        };
        let oracle::Completed { sequence, rejections } = completed;
        // The case would test something else if the model now gave the final check another error, or if a job that
        // succeeded now failed.
        if !rejections.are_no_worse_than(&best.rejections) {
            return CandidateOutcome::Rejected;
        }
        // The oracle may have changed the steps, so repeat the tests of `new_candidate`.
        if sequence == best.sequence || !margins::are_kept(&sequence) {
            return CandidateOutcome::Rejected;
        }
        let seen = self.run_until_failing(&sequence, &best.failure, Likeness::Same).await;
        // `earlier` are the failures before the final check. A generated test would stop at the first of them, so an
        // edit must not add any.
        if seen.earlier.len() > best.earlier.len() {
            return CandidateOutcome::Rejected;
        }
        let failing = |sequence, failure| Box::new(Failing { sequence, failure, rejections, earlier: seen.earlier });
        if let Some(same) = seen.matching {
            if self.expects_only_guarantees(&sequence).await && self.is_as_reliable(&sequence, &same).await {
                return CandidateOutcome::Better(failing(sequence, same));
            }
            return CandidateOutcome::Rejected;
        }
        let mut others = seen.unmatched.into_iter();
        match others.find(|failure| is_other_defect(failure, &sequence, best)) {
            Some(other) => CandidateOutcome::OtherDefect(failing(sequence, other)),
            None => CandidateOutcome::Rejected,
        }
    }
}

fn hash_of(sequence: &Sequence) -> Option<u64> {
    let steps = serde_json::to_vec(&sequence.steps).ok()?;
    // The JSON of a step does not say with which other steps it runs concurrently, so hash that separately.
    let groups = Vec::from_iter(sequence.iter().map(|step| step.group()));
    let mut hasher = DefaultHasher::new();
    (steps, groups, sequence.subject.is_some()).hash(&mut hasher);
    Some(hasher.finish())
}

/// Whether `failure`, which an edit of `best` has produced, is certainly a second defect. If it could be the defect of
/// `best` in another form, the result is false.
fn is_other_defect(failure: &TrackedFailure, edited: &Sequence, best: &Failing) -> bool {
    if let Some(subject) = &edited.subject
        && let Some(subject_before) = &best.sequence.subject
        && let Some(wrong_key) = failure.key()
    {
        // Before the edit, only the subject was wrong. If another item is wrong now, that is a second defect.
        return subject_before.is_alone_in(&best.failure) && !subject.has_key(wrong_key);
    }
    // A handwritten case tests one rule. Once edited, it may no longer do so, and other errors mean nothing.
    if edited.is_handwritten {
        return false;
    }
    failure.finding().got.is_error() && !failure.is_like(&best.failure)
}
