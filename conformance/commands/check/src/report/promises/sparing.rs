//! Skips the long histories of a promise that a short case has already broken.

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_findings::finding::Findings;
use lookback_runner::run::CaseResult;

use super::breach;
use crate::check::{PathQuestion, Promise};

pub struct TableOfPromises<'a>(pub &'a Corpus);

/// The promise of a case, unless another promise has the same recovery path. All cases of both promises are then needed
/// to decide which of the two a defect breaks.
fn independent_promise(case: &Case) -> Option<&'static Promise> {
    let all = Promise::all();
    let own = all.iter().find(|promise| {
        let mut sample = promise.sample.iter();
        sample.any(|it| it.case == case.id)
    })?;
    let sharing_count = all.iter().filter(|it| it.path == own.path).count();
    (own.path.is_some() && sharing_count == 1).then_some(own)
}

impl PathQuestion for TableOfPromises<'_> {
    fn path_of(&self, case: &Case) -> Option<&'static str> {
        independent_promise(case).map(|it| it.id.as_str())
    }

    fn shows_wrong_data(&self, case: &Case, run: &CaseResult) -> bool {
        let findings = run.failure.as_ref().map(Findings::counted);
        let is_broken = |promise| !breach::of(promise, case, &findings.unwrap_or_default()).is_empty();
        independent_promise(case).is_some_and(is_broken) && !self.0.strength(case).is_weak()
    }
}
