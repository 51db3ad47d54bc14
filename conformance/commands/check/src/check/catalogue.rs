//! Feeds the selected cases to the engine: decides their order, and which cases can be skipped (*spared*).

mod replacements;
mod rounds;

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use lookback_case_format::case::Case;
use lookback_case_format::program::Program;
use lookback_engine::Source;
use lookback_engine::pool::Pool;
use lookback_runner::run::CaseResult;

use replacements::Replacements;
pub use rounds::PathQuestion;
use rounds::{Round, Rounds};

/// This many cheap cases run first, for early findings. Then come those that may wait for a real timer, so that their
/// waits overlap with the rest.
const FIRST_CASES: usize = 40;

/// Which cases a run on a started service may leave out.
#[derive(Default)]
pub struct Sparing<'a> {
    /// If set, cases that cannot change the answer to this question are skipped.
    pub question: Option<&'a dyn PathQuestion>,
    /// Maps a case to the cases that replace it. The case is skipped once they have all found every item right.
    pub replacements: BTreeMap<String, Vec<String>>,
}

pub struct Catalogue<'a> {
    cases: Vec<&'a Case>,
    rounds: Rounds<'a>,
    /// `None` if all cases share one process, because waiting for a replacement would take real time.
    replacements: Option<Replacements<'a>>,
}

impl<'a> Catalogue<'a> {
    /// The cases for a service that Lookback has started.
    pub fn new(cases: &[&'a Case], sparing: &'a Sparing<'a>, pool: &Pool) -> Self {
        let mut cases = cases.to_vec();
        if !pool.is_shared() {
            // Without a question, the cheap cases give the first findings sooner than the fixed scenarios.
            cases.sort_by_cached_key(|case| match Round::of(case) {
                Round::Fixed if sparing.question.is_none() => Round::GeneratedData,
                round => round,
            });
            if let Some(later) = cases.get_mut(FIRST_CASES..) {
                later.sort_by_cached_key(|case| !case.waits_for_expiry());
            }
        }
        Self {
            rounds: Rounds::new(sparing.question, &cases, pool.is_shared()),
            replacements: (!pool.is_shared()).then(|| Replacements::new(&sparing.replacements, &cases)),
            cases,
        }
    }
}

impl Source for Catalogue<'_> {
    fn programs(&self) -> Vec<&Program> {
        self.cases.programs()
    }

    fn is_needed(&self, position: usize) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(case) = self.cases.get(position) else {
                return false;
            };
            if !self.rounds.is_needed(case).await {
                return false;
            }
            match &self.replacements {
                Some(replacements) => replacements.is_needed(case).await,
                None => true,
            }
        })
    }

    fn note_end(&self, position: usize, result: Option<&CaseResult>) {
        if let Some(case) = self.cases.get(position) {
            self.rounds.finish(case, result);
            if let Some(replacements) = &self.replacements {
                replacements.finish(case, result);
            }
        }
    }
}
