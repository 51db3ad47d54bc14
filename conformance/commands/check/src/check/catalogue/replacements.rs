//! Skips a case once the cases that [replace](Case::replaces) it, by covering the same data, found every item right.
//!
//! Otherwise the replaced case runs: it needs fewer features of the service, and so may still judge a recovery path.
//!
//! `quick` leaves out only the replaced cases with many or large items. `--case`, `--profile full`, a baseline, and
//! expectations that name a replaced case always run it.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_runner::run::CaseResult;
use tokio::sync::watch;

use super::rounds::Round;

pub(super) struct Replacements<'a> {
    /// For each case that may be left out, those that replace it together.
    by_replaced: &'a BTreeMap<String, Vec<String>>,
    /// The round of each selected case that replaces another.
    rounds: BTreeMap<&'a str, Round>,
    /// For each replacing case that has finished: whether it found every item right.
    outcomes: watch::Sender<BTreeMap<String, bool>>,
}

impl<'a> Replacements<'a> {
    pub fn new(by_replaced: &'a BTreeMap<String, Vec<String>>, cases: &[&'a Case]) -> Self {
        let is_replacing = |case: &&&Case| case.replaces().next().is_some();
        let replacing = cases.iter().filter(is_replacing);
        Self {
            by_replaced,
            rounds: replacing.map(|it| (&*it.id, Round::of(it))).collect(),
            outcomes: watch::Sender::default(),
        }
    }

    /// Waits until the replacements of a case have decided whether it has to run.
    pub async fn is_needed(&self, case: &Case) -> bool {
        // A replacement of a later round may be waiting for this very case.
        let is_in_time = |id: &String| {
            let round = self.rounds.get(id.as_str());
            round.is_some_and(|it| *it <= Round::of(case))
        };
        let ids = self.by_replaced.get(&case.id);
        let Some(ids) = ids.filter(|ids| ids.iter().all(is_in_time)) else {
            return true;
        };
        let mut outcomes = self.outcomes.subscribe();
        let over = outcomes.wait_for(|it| ids.iter().all(|id| it.contains_key(id)));
        let are_right = |it: &BTreeMap<String, bool>| ids.iter().all(|id| it.get(id) == Some(&true));
        !over.await.is_ok_and(|it| are_right(&it))
    }

    /// Records that a case has run, or was skipped (`run` is `None`).
    pub fn finish(&self, case: &Case, run: Option<&CaseResult>) {
        if self.rounds.contains_key(case.id.as_str()) {
            let is_right = run.is_some_and(CaseResult::has_only_right_items);
            self.outcomes.send_modify(|it| {
                it.insert(case.id.clone(), is_right);
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_case_is_left_out_only_once_its_replacement_has_found_every_item_right() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let cases @ [replacing, replaced] = ["data-export/shared-table-many", "data-export/ion-many"]
            .map(|id| corpus.cases.iter().find(|it| it.id == id).unwrap());
        let by_replaced = corpus.replacements();
        for (verdict, is_needed) in
            [(Some("pass"), false), (Some("unsupported"), true), (Some("indeterminate"), true), (None, true)]
        {
            let replacements = Replacements::new(&by_replaced, &cases);
            assert_eq!(replacements.is_needed(replaced).now_or_never(), None);
            let run = verdict.map(|verdict| {
                let run = serde_json::json!({ "id": "", "verdict": verdict, "took_s": 0 });
                CaseResult::from(&serde_json::from_value::<lookback_judge::stored::StoredResult>(run).unwrap())
            });
            replacements.finish(replacing, run.as_ref());
            let decision = replacements.is_needed(replaced).now_or_never();
            assert_eq!(decision, Some(is_needed));
        }
        let alone = Replacements::new(&by_replaced, &[replaced]);
        assert_eq!(alone.is_needed(replaced).now_or_never(), Some(true));
    }
}
