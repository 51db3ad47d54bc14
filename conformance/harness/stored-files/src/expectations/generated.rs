//! What an expectation file says about randomly generated programs. Their ids contain the seed and the features that
//! work, so an id is nearly always new. The file lists the *causes* of their failures instead: symptoms without names
//! or values, such as `point in time: missing items`.

use std::collections::BTreeSet;

use lookback_case_format::knowledge::cause_of_items;
use lookback_case_format::program::GENERATED;
use lookback_findings::finding::{Finding, Findings, Tier, mask_volatile};
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_findings::words;

use super::changes::Change;
use super::{Expectations, Standing};

fn cause(finding: &Finding) -> String {
    match finding.shows_wrong_items() {
        true => cause_of_items(finding),
        false => mask_volatile(&words::cause(finding)),
    }
}

impl Expectations {
    /// Whether this program is compared with the listed causes: it is generated, and the user has not listed its id.
    pub(super) fn goes_by_causes(&self, id: &str) -> bool {
        id.starts_with(GENERATED) && !self.expectations.contains_key(id)
    }

    pub(super) fn lists_cause_of(&self, finding: &Finding) -> bool {
        self.generated.contains(&cause(finding))
    }

    /// Reports as new each finding that is at least as severe as `tier`, and whose cause is not listed.
    pub(super) fn compare_causes(&self, failure: &Findings, tier: Tier) -> (Standing, Vec<Change>) {
        let counted = failure.counted();
        let mut changes = Vec::new();
        for (position, finding) in failure.0.iter().enumerate() {
            let is_in_scope = finding.tier().is_some_and(|it| it <= tier);
            if is_in_scope && counted.contains(&finding) && !self.lists_cause_of(finding) {
                let counts = None;
                changes.push(Change::New { position, counts });
            }
        }
        let standing = match failure.ending() {
            _ if !changes.is_empty() => Standing::Unexpected,
            Some((Verdict::Indeterminate, _)) => Standing::Unsettled,
            _ => Standing::Expected,
        };
        (standing, changes)
    }

    /// Adds the causes of a generated program, in place of an entry with its id.
    pub(super) fn record_causes(&mut self, run: &CaseResult) {
        let reported = run.failure.iter().flat_map(Findings::counted);
        let findings = reported.chain(run.losses.iter().map(|it| &*it.finding));
        self.generated.extend(findings.filter(|it| it.tier().is_some()).map(cause));
        self.expectations.remove(&run.id);
        self.ran.remove(&run.id);
    }

    /// Removes all entries about generated programs. Call it before recording the results of all the programs of a
    /// seed.
    pub fn forget_generated(&mut self) {
        self.generated = BTreeSet::new();
        self.expectations.retain(|id, _| !id.starts_with(GENERATED));
        self.ran.retain(|id, _| !id.starts_with(GENERATED));
    }
}
