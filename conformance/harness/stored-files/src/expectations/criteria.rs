//! Decides whether the result of a case is expected (its [`Standing`]). That depends on the target's known failures, on
//! the *tiers* (severities: data, behaviour, wording) that the run counts, and on the evidence that DynamoDB behaves as
//! the case demands.
//!
//! A [loss](super::losses) (wrong items, or a table or backup that is gone) that the file does not list is never
//! expected. Other differences outside `--tier` are ignored. A built-in case that is newer than the file is excused,
//! but a user's own case never is. If a case has changed since its failure was listed, an unlisted difference is
//! inconclusive: it may be a known difference under another name, or one that the earlier case did not look for. A
//! listed case without `differences` may fail in any way, so `check` warns about it.
//!
//! A case that tests a short-lived status, such as CREATING, may miss it on a busy machine, which is never unexpected.
//! If the file was written by a run that missed the status, the file says nothing about the later steps, so only wrong
//! data counts there. The status of a backup is not tracked: the cases `lifecycle/creating-backup-*` pass once it is
//! AVAILABLE, so a wrong error before then may come and go.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::corpus::Corpus;
use lookback_case_format::knowledge::Weight;
use lookback_findings::finding::{Finding, Findings, Tier};
use lookback_findings::verdict::{CaseResult, Verdict, counting_only};
use lookback_judge::blame::strength::CaseEvidence;
use lookback_reporting::losses::Losses;

use super::changes::Change;
use super::ran::Age;
use super::standing::Rules;
use super::{KnownDifferences, Standing};
use crate::expectations::migration::migrate;

/// Decides whether the result of a case is expected.
#[derive(Clone, Debug)]
pub struct Criteria {
    pub rules: Rules,
    /// The least severe kind of difference that counts.
    pub tier: Tier,
    /// How well each case's expectations are supported, by case id.
    pub case_evidence: BTreeMap<String, CaseEvidence>,
    /// The age of each case's entry in the expectation file, by case id.
    ages: BTreeMap<String, Age>,
    /// The cases of which only the id is known.
    placeholders: BTreeSet<String>,
}

impl Criteria {
    /// Criteria that count differences at least as severe as `tier`.
    pub fn new(corpus: &Corpus, rules: &Rules, tier: Tier) -> Self {
        let mut rules = rules.clone();
        let ages = match &mut rules.expectations {
            Some(file) => migrate(file, &corpus.cases),
            None => BTreeMap::new(),
        };
        let placeholders = corpus.cases.iter().filter(|it| it.is_placeholder());
        let cases = corpus.cases.iter();
        let evidence = cases.map(|case| (case.id.clone(), CaseEvidence::of(corpus, case)));
        Self {
            rules,
            tier,
            case_evidence: evidence.collect(),
            ages,
            placeholders: placeholders.map(|it| it.id.clone()).collect(),
        }
    }

    /// Whether rerunning the case is pointless: its result is expected, or is a failure on weak evidence.
    pub fn needs_no_rerun(&self, run: &CaseResult) -> bool {
        let standing = self.standing_even_if_new(run);
        matches!(standing, Standing::Expected | Standing::Weak)
    }

    /// Whether a case has lost data in a way that the expectation file does not list.
    pub fn has_unexpected_data_loss(&self, run: &CaseResult) -> bool {
        let none = KnownDifferences::default();
        let known = self.rules.known_differences(&run.id).unwrap_or(&none);
        run.failure.iter().any(|it| known.misses_loss_of(it))
    }

    /// The least severe tier that counts for this result. A lost table or backup shows up as an error or in a listing,
    /// which is of the tier `Behaviour`, so that tier then counts even with `--tier data`.
    pub fn tier_for(&self, run: &CaseResult) -> Tier {
        let evidence = self.case_evidence.get(&run.id);
        match evidence.zip(run.failure.as_ref()) {
            Some((evidence, failure)) if evidence.is_lost_resource(failure) => self.tier.max(Tier::Behaviour),
            _ => self.tier,
        }
    }

    /// The result to report: the verdict is recomputed without the differences that are less severe than `tier`.
    pub fn restricted_to_tiers(&self, run: &CaseResult) -> CaseResult {
        let tier = self.tier_for(run);
        let is_counted = |it: &Finding| it.tier() <= Some(tier);
        let failure = run.failure.as_ref();
        match failure.map(|it| counting_only(it, is_counted)) {
            None | Some((Verdict::Fail, _)) => run.clone(),
            Some((verdict, reason)) => CaseResult { verdict, reason, failure: None, ..run.clone() },
        }
    }

    /// Whether a result is expected, unexpected, a failure on weak evidence, or inconclusive.
    pub fn standing_of(&self, run: &CaseResult) -> Standing {
        let standing = self.standing_of_verdict(run);
        if !matches!(standing, Standing::Expected | Standing::Weak) {
            return standing;
        }
        let losses = Losses::from_iter(self.losses_of(run));
        if losses.fail_run() {
            Standing::Unexpected
        } else if losses.unexcused().next().is_some() {
            Standing::Unsettled
        } else {
            standing
        }
    }

    /// The standing before losses are considered, allowing for the age of the case's entry.
    fn standing_of_verdict(&self, run: &CaseResult) -> Standing {
        let standing = match self.standing_even_if_new(run) {
            // Without its findings or its case, the evidence for a stored failure is not known.
            Standing::Weak if run.failure.is_none() || self.placeholders.contains(&run.id) => Standing::Unsettled,
            standing => standing,
        };
        match self.age_of(run) {
            Age::Current => standing,
            _ if self.rules.strict => standing,
            Age::NoEntry => Standing::Expected,
            _ if run.verdict == Verdict::Pass => Standing::Expected,
            Age::Unknown if standing == Standing::Unexpected => Standing::Unsettled,
            Age::Unknown => standing,
            Age::Outdated => self.standing_with_outdated_entry(run, standing),
        }
    }

    fn age_of(&self, run: &CaseResult) -> Age {
        self.ages.get(&run.id).copied().unwrap_or(Age::Current)
    }

    /// The standing of a result whose entry is [`Age::Outdated`]. A worse verdict stays unexpected, but a known failure
    /// with an additional difference is only inconclusive.
    fn standing_with_outdated_entry(&self, run: &CaseResult, standing: Standing) -> Standing {
        let is_new = |it: &Change| matches!(it, Change::New { .. });
        match (standing, self.rules.compare_failure(run, self.tier_for(run))) {
            (Standing::Unexpected, Some((_, changes))) => match changes.iter().any(is_new) {
                true => Standing::Unsettled,
                false => Standing::Expected,
            },
            // The entry does not say how the case failed.
            (Standing::Expected, None) if self.has_unexpected_data_loss(run) => Standing::Unsettled,
            _ => standing,
        }
    }

    /// Whether a result is not as expected, and the expectation file is too old to tell whether the service has
    /// changed.
    pub fn needs_update(&self, run: &CaseResult) -> bool {
        self.age_of(run) != Age::Current && matches!(self.standing_of(run), Standing::Unexpected | Standing::Unsettled)
    }

    /// Whether a result differs from the expectation file, but does not count because the file is older than its case.
    pub fn is_excused_as_new(&self, run: &CaseResult) -> bool {
        self.standing_of(run) == Standing::Expected && self.standing_even_if_new(run) != Standing::Expected
    }

    /// How much a failure of the case with this id counts. A user's own case needs no evidence.
    pub fn weight(&self, id: &str, failure: Option<&Findings>) -> Weight {
        let evidence = self.case_evidence.get(id).filter(|_| !id.starts_with(super::OWN));
        evidence.map_or(Weight::Firm, |it| it.weight(failure))
    }

    /// The standing without any allowance for a case that is newer than its entry in the file.
    fn standing_even_if_new(&self, run: &CaseResult) -> Standing {
        let weight = self.weight(&run.id, run.failure.as_ref());
        if self.rules.expected_verdict(&run.id) != Some(Verdict::Fail) {
            let counted = self.restricted_to_tiers(run);
            return self.rules.standing_up_to_tier(self.tier_for(run), &counted, weight);
        }
        let is_in_scope = |tier: Option<Tier>| tier.is_some_and(|tier| tier <= self.tier);
        let known = self.rules.known_differences(&run.id);
        let are_all_known_differences_ignored =
            known.is_some_and(|known| !known.entries().any(|it| is_in_scope(it.tier)));
        match run.verdict {
            Verdict::Pass if are_all_known_differences_ignored && self.tier < Tier::Wording => Standing::Expected,
            _ => self.rules.standing_up_to_tier(self.tier_for(run), run, weight),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::expectations::{Expectations, Expected};
    use lookback_judge::stored::StoredResult;

    const ID: &str = "restore/all-items";

    /// A failure with HTTP 500 in one step and, if `wrong_items` describes them, wrong items in another.
    fn failed_run(wrong_items: Option<&str>) -> StoredResult {
        let mut differences = vec![json!({ "at": "(status)", "expected": "HTTP 200", "got": "HTTP 500" })];
        differences.extend(
            wrong_items.map(|got| json!({ "at": "steps/5 items of u -> ", "expected": "the item a", "got": got })),
        );
        let failure = json!({ "step": "steps/4 items of t", "differences": differences, "answer": "HTTP 500" });
        let run = json!({ "id": ID, "verdict": "fail", "failure": failure, "took_s": 0 });
        serde_json::from_value(run).unwrap()
    }

    fn is_new_loss(corpus: &Corpus, expectations: Option<Expectations>, run: &StoredResult) -> bool {
        let rules = Rules { expectations, ..Rules::default() };
        let criteria = Criteria::new(corpus, &rules, Tier::Wording);
        assert!(!criteria.needs_no_rerun(&run.into()));
        criteria.has_unexpected_data_loss(&run.into())
    }

    #[test]
    fn only_wrong_items_that_are_not_listed_are_a_new_loss() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let (server_error, data_loss) = (failed_run(None), failed_run(Some("no items")));
        for file in [None, Some(Expectations::default())] {
            assert!(!is_new_loss(corpus, file.clone(), &server_error));
            assert!(is_new_loss(corpus, file.clone(), &data_loss));
            let failed_scan = failed_run(Some("HTTP 500 InternalServerError: later"));
            assert!(!is_new_loss(corpus, file, &failed_scan));
        }
        // The file lists the wrong items, but not the server error.
        let mut known_failure = data_loss.failure.clone().unwrap();
        known_failure.differences.remove(0);
        let expected = Expected { verdict: Verdict::Fail, reason: String::new() };
        let mut file = Expectations::default();
        file.expect(ID, expected, Some(&(&known_failure).into()));
        assert!(!is_new_loss(corpus, Some(file.clone()), &data_loss));
        let other_loss = failed_run(Some("the item b"));
        assert!(is_new_loss(corpus, Some(file), &other_loss));
    }
}
