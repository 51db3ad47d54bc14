//! Where the programs of a run come from.

use futures::future::BoxFuture;
use lookback_case_format::case::Case;
use lookback_case_format::program::Program;
use lookback_runner::run::CaseResult;

/// Programs to run, each identified by its position. A source can skip a program that earlier results have made
/// needless.
pub trait Source: Sync {
    fn programs(&self) -> Vec<&Program>;

    /// Waits until it is known whether a program has to run.
    fn is_needed(&self, _position: usize) -> BoxFuture<'_, bool> {
        Box::pin(std::future::ready(true))
    }

    /// Called when a program has run, or was skipped (`None`).
    fn note_end(&self, _position: usize, _result: Option<&CaseResult>) {}
}

impl Source for [Program] {
    fn programs(&self) -> Vec<&Program> {
        self.iter().collect()
    }
}

impl Source for [&Case] {
    fn programs(&self) -> Vec<&Program> {
        self.iter().map(|case| case.program()).collect()
    }
}
