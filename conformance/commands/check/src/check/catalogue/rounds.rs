//! Skips the costly cases of a recovery path that cheaper cases have already shown to be wrong.
//!
//! Cases are sorted into *rounds* by cost. A case waits for all cases of its recovery path in earlier rounds, so the
//! same verdicts always lead to the same set of cases.
//!
//! The rounds are fixed scenarios, listed items, generated data, and many or large items. On a real clock, the first
//! two run together, and so do the last two. With expectations or `--record`, every case runs.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::case::dimension::Dimension;
use lookback_engine::may_break_target;
use lookback_runner::run::CaseResult;
use tokio::sync::watch;

/// The question that a run has to answer for each recovery path: does the right data come back?
pub trait PathQuestion: Sync {
    /// The name of the path about which a case can say something, if any.
    fn path_of(&self, case: &Case) -> Option<&'static str>;
    /// Whether a result shows that the path of its case returns wrong data.
    fn shows_wrong_data(&self, case: &Case, run: &CaseResult) -> bool;
}

/// What the data of a case costs a service, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Round {
    /// A fixed scenario: one case with literal steps that can show many defects.
    Fixed,
    /// Cases that list their items, and the fixed scenarios about one additional [`Dimension`].
    ListedItems,
    GeneratedData,
    BulkData,
}

impl Round {
    pub fn of(case: &Case) -> Self {
        let is_further = case.dimension().is_some_and(Dimension::is_further);
        let program = case.program();
        match (program.has_generated_data(), program.has_bulk_data()) {
            _ if case.kind().is_fixed() && !is_further => Self::Fixed,
            (_, true) => Self::BulkData,
            _ if case.is_long_history() => Self::GeneratedData,
            (true, false) => Self::GeneratedData,
            (false, false) => Self::ListedItems,
        }
    }
}

/// What the cases of one path in one round have shown so far.
#[derive(Default)]
struct Tally {
    unfinished_count: usize,
    has_wrong_data: bool,
}

type Place = (&'static str, Round);

pub(super) struct Rounds<'a> {
    /// Without a question, every case runs at once.
    question: Option<&'a dyn PathQuestion>,
    /// On a real clock, each further round would add a wait of a minute.
    has_two_rounds: bool,
    tallies: watch::Sender<BTreeMap<Place, Tally>>,
}

impl<'a> Rounds<'a> {
    pub fn new(question: Option<&'a dyn PathQuestion>, cases: &[&Case], has_two_rounds: bool) -> Self {
        let rounds = Self { question, has_two_rounds, tallies: watch::Sender::default() };
        for case in cases {
            rounds.update(case, |tally| tally.unfinished_count += 1);
        }
        rounds
    }

    fn place(&self, case: &Case) -> Option<Place> {
        // Cases that may break the service run after all others, so nothing can wait for them.
        let path = self.question?.path_of(case).filter(|_| !may_break_target(case))?;
        let round = match self.has_two_rounds {
            true => Round::of(case).clamp(Round::ListedItems, Round::GeneratedData),
            false => Round::of(case),
        };
        Some((path, round))
    }

    fn update(&self, case: &Case, change: impl FnOnce(&mut Tally)) {
        if let Some(place) = self.place(case) {
            self.tallies.send_modify(|tallies| change(tallies.entry(place).or_default()));
        }
    }

    /// Waits until the earlier rounds of a case's path have decided whether it has to run.
    pub async fn is_needed(&self, case: &Case) -> bool {
        let Some(place @ (path, _)) = self.place(case) else {
            return true;
        };
        let decision = |tallies: &BTreeMap<Place, Tally>| {
            let mut earlier = tallies.range((path, Round::Fixed)..place);
            match earlier.clone().any(|(_, it)| it.has_wrong_data) {
                true => Some(false),
                false => earlier.all(|(_, it)| it.unfinished_count == 0).then_some(true),
            }
        };
        let mut tallies = self.tallies.subscribe();
        let decided = tallies.wait_for(|it| decision(it).is_some()).await;
        decided.ok().and_then(|it| decision(&it)).unwrap_or(true)
    }

    /// Records that a case has run, or was skipped (`result` is `None`).
    pub fn finish(&self, case: &Case, result: Option<&CaseResult>) {
        let asked = self.question.zip(result);
        let is_wrong = asked.is_some_and(|(question, run)| question.shows_wrong_data(case, run));
        self.update(case, |tally| {
            tally.unfinished_count -= 1;
            tally.has_wrong_data |= is_wrong;
        });
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;
    use lookback_runner::run::Verdict;

    struct ByName;

    impl PathQuestion for ByName {
        fn path_of(&self, case: &Case) -> Option<&'static str> {
            ["backup", "import"].into_iter().find(|path| case.id.contains(path))
        }

        fn shows_wrong_data(&self, _: &Case, run: &CaseResult) -> bool {
            run.verdict == Verdict::Fail
        }
    }

    #[test]
    fn a_case_waits_for_earlier_rounds_and_is_left_out_only_after_final_wrong_data() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let cases @ [listed, other_listed, generated, bulk, other_path] = [
            "backup-create/later-writes-do-not-change-it",
            "backup-create/second-backup-is-full-again",
            "data-backup/restores-text",
            "data-backup/restores-many",
            "data-import/json-many",
        ]
        .map(|id| corpus.cases.iter().find(|it| it.id == id).unwrap());
        let run = |verdict| {
            let run = serde_json::json!({ "id": "", "verdict": verdict, "took_s": 0 });
            CaseResult::from(&serde_json::from_value::<lookback_judge::stored::StoredResult>(run).unwrap())
        };
        for (result, is_needed) in [(Some(run("fail")), false), (Some(run("pass")), true), (None, true)] {
            let rounds = Rounds::new(Some(&ByName), &cases, false);
            let decision = |case| rounds.is_needed(case).now_or_never();
            assert_eq!(decision(generated), None);
            assert_eq!(decision(other_path), Some(true));
            rounds.finish(listed, result.as_ref());
            assert_eq!(decision(other_listed), Some(true));
            assert_eq!(decision(generated), (!is_needed).then_some(false));
            rounds.finish(other_listed, Some(&run("pass")));
            assert_eq!(decision(generated), Some(is_needed));
            assert_eq!(decision(bulk), (!is_needed).then_some(false));
        }
        let without_question = Rounds::new(None, &cases, false);
        assert_eq!(without_question.is_needed(bulk).now_or_never(), Some(true));
    }
}
