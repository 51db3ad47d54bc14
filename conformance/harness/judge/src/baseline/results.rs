//! Pairs the results of two runs check by check, and asks the [rules](lookback_gate::baseline::table) which is worse.
//!
//! A *check* is one thing that a step judges, such as a response or the items of a restored table, and its *result*
//! lists where it was wrong. A check that never ran has no result, so nothing counts as worse than a baseline that was
//! never sent the request.

use std::collections::BTreeMap;

use lookback_findings::finding::{Aspect, ReadBy, Tier};
use lookback_findings::verdict::check_log::{CheckId, CheckSubject, SentRequests};
use lookback_gate::baseline::{Badness, BaselineStanding, table};

pub type CheckedResult<D> = table::Checked<Tier, D>;

/// The results of one run.
#[derive(Clone, Debug)]
pub struct CheckResults<D> {
    pub checks: BTreeMap<CheckId, CheckedResult<D>>,
    /// What the run has left out of its requests, because the service rejects it.
    pub(super) omitted: Vec<&'static str>,
    pub(super) calls: SentRequests,
}

impl<D> Default for CheckResults<D> {
    fn default() -> Self {
        Self { checks: BTreeMap::new(), omitted: Vec::new(), calls: SentRequests::default() }
    }
}

/// A result that is wrong in places where that of another run is not.
#[derive(Debug)]
pub struct WorseResult<'a, D> {
    pub id: &'a CheckId,
    /// `Worse`, `Different` or `NewlyVisible`.
    pub standing: BaselineStanding,
    /// The severity of the first defect.
    pub tier: Tier,
    /// The defects at those places, the most severe first. There is at least one.
    pub defects: Vec<&'a D>,
    /// The other run's result, if it has one.
    pub other: Option<&'a CheckedResult<D>>,
}

impl<D> CheckResults<D> {
    /// The same results, with another description of each defect.
    pub fn map<E>(&self, describe: impl Fn(&D) -> E) -> CheckResults<E> {
        let checks = self.checks.iter();
        CheckResults {
            checks: checks.map(|(id, it)| (id.clone(), it.map(&describe))).collect(),
            omitted: self.omitted.clone(),
            calls: self.calls.clone(),
        }
    }

    /// See [`table::Checked::by_symptoms`].
    #[must_use]
    pub fn by_symptoms(self, symptom: impl Fn(&D) -> String) -> Self {
        let checks = self.checks.into_iter();
        let checks = checks.map(|(id, it)| (id, it.by_symptoms(&symptom)));
        Self { checks: checks.collect(), ..self }
    }

    /// Whether the run has a result of every step that the other has one of.
    pub fn has_come_as_far_as(&self, other: &Self) -> bool {
        let mut steps = other.checks.keys().filter(|it| !it.is_incidental());
        steps.all(|it| self.checks.contains_key(&CheckId::of_step(&it.position)))
    }

    /// Whether both runs are wrong in the same places, whatever is blamed for that.
    pub fn is_wrong_like(&self, other: &Self) -> bool {
        self.wrong_places().eq(other.wrong_places())
    }

    fn wrong_places(&self) -> impl Iterator<Item = (&CheckId, &table::Address)> {
        let checks = self.checks.iter();
        checks.flat_map(|(id, it)| it.addresses().map(move |address| (id, address)))
    }

    /// Whether a check has asked both builds the same. A run adapts its requests to its build: it leaves out the
    /// indexes that are rejected, and it queries the largest partition that the Scan of the step has shown.
    fn has_same_request(&self, id: &CheckId, other: &Self) -> bool {
        let is_query = matches!(&id.subject, CheckSubject::Read(read, _) if read.by == ReadBy::Query);
        let scan = CheckId::of_step(&id.position);
        let [own, others] = [self, other].map(|it| it.checks.get(&scan).into_iter().flat_map(|it| it.addresses()));
        (self.omitted == other.omitted || id.position.is_empty()) && (!is_query || own.eq(others))
    }

    /// This run's result of the check that `other` has made, if it has done the same work.
    fn result<'a>(&'a self, id: &CheckId, other: &Self) -> Option<&'a CheckedResult<D>> {
        if !self.has_same_request(id, other) {
            return None;
        }
        if let Some(own) = self.checks.get(id) {
            return Some(own);
        }
        // An incidental check is logged only when it fails. It has passed if this run has made the same calls.
        if !id.is_incidental() || self.checks.is_empty() || !self.has_come_as_far_as(other) {
            return None;
        }
        let has_same_responses = match &id.subject {
            CheckSubject::Calls(operation) => self.calls.cover(&other.calls, operation.into()),
            _ => true,
        };
        has_same_responses.then_some(const { &CheckedResult::RIGHT })
    }

    /// Whether both runs have a result of this check.
    pub fn is_comparable(&self, id: &CheckId, other: &Self) -> bool {
        self.result(id, other).is_some() && other.result(id, self).is_some()
    }

    /// What this run gets wrong and `other` does not, in this tier or a more severe one. Swap the two runs to get the
    /// improvements.
    pub fn differences<'a>(&'a self, other: &'a Self, tier: Tier) -> Vec<WorseResult<'a, D>> {
        let wrong = self.checks.iter().filter(|(_, it)| it.is_wrong());
        let differences = wrong.filter_map(|(id, own)| {
            let other = other.result(id, self);
            // The damage done by an invalid request is checked only on a build that has accepted the request.
            if other.is_none() && matches!(id.subject, CheckSubject::Read(_, Aspect::Aftermath)) {
                return None;
            }
            let (standing, tier, defects) = own.beside(other, tier)?;
            Some(WorseResult { id, standing, tier, defects, other })
        });
        differences.collect()
    }

    /// The differences that are worse.
    pub fn worse_than<'a>(&'a self, other: &'a Self, tier: Tier) -> Vec<WorseResult<'a, D>> {
        let mut differences = self.differences(other, tier);
        differences.retain(|it| it.standing == BaselineStanding::Worse);
        differences
    }

    /// How much worse one result of this rerun is than that of the baseline's first run. `first` has the first run of
    /// the baseline and that of the change. `None` if one of the runs has not made the check.
    pub fn badness_beyond(&self, id: &CheckId, first: [&Self; 2], tier: Tier) -> Option<Badness> {
        let [baseline, change] = first;
        let [own, baseline, suspect] = [self, baseline, change].map(|it| it.result(id, change));
        Some(own?.badness_beyond([baseline?, suspect?], tier))
    }
}
