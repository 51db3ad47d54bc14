//! Collects the [`Evidence`] that a run needs besides the verdicts of its cases. For example, a run with `--persistent`
//! in which no judged case has restarted the service must not pass.

use lookback_case_format::corpus::Corpus;
use lookback_gate::evidence::{Coverage, Evidence, RESTARTS};
use lookback_runner::run::{CaseResult, PartialRefusal, Verdict};

use crate::check::Selection;
use crate::cli::args::CheckArgs;
use crate::report::Report;
use crate::report::paths::coverage::{add_compared_items, add_paths};

impl CheckArgs {
    /// The option other than `--profile` that has selected the cases. Reports name it as the reason why a recovery path
    /// was not tested.
    pub(super) fn selecting_option(&self) -> Option<&'static str> {
        let options = [
            ("--case", !self.cases.is_empty()),
            ("--filter", !self.filters.is_empty()),
            ("--case-file", !self.case_files.is_empty()),
            ("--failed", self.failed.is_some()),
            ("--path", self.path.is_some()),
            ("--level", self.level.is_some()),
        ];
        let given = options.into_iter().find(|(_, is_given)| *is_given);
        given.map(|(name, _)| name)
    }

    /// Which recovery paths, and whether restarts, were judged. With `--gate-on-level`, the level's cases count instead
    /// of the paths.
    pub(super) fn evidence(
        &self,
        selection: &Selection,
        corpus: &Corpus,
        report: &Report,
        runs: &[CaseResult],
    ) -> Evidence {
        let mut evidence = Evidence::default();
        let narrowed_by = match self.selecting_option() {
            Some(option) => option,
            None if report.target.movable_clock => "--profile",
            None if self.replay.is_some() => "the recording",
            None => "--profile on a real clock",
        };
        if !self.gate_on_level && !self.answers_promises(selection) {
            add_paths(&mut evidence, corpus, report, narrowed_by);
        }
        // With a name or a filter, the user has chosen cases that need not recover anything.
        if let Some(path) = self.path.filter(|_| !selection.is_by_name()) {
            add_compared_items(&mut evidence, corpus, report, path);
        }
        if self.persistent {
            let is_judged = |it: &&CaseResult| matches!(it.verdict, Verdict::Pass | Verdict::Fail);
            let was_restarted = runs.iter().filter(is_judged).any(|it| it.check_log.was_restarted);
            let coverage = match self.selecting_option() {
                _ if was_restarted => Coverage::Judged,
                Some(option) => Coverage::left_out(option),
                None => Coverage::missing(
                    "no case has read anything back while the service was idle",
                    "see that its tables and jobs complete, or leave out --persistent",
                ),
            };
            evidence.add(RESTARTS, coverage);
        }
        evidence
    }
}

/// One finding for each operation that is served for one table and not for another, unless the expectations know that.
pub(super) fn partial_refusals(mut refusals: Vec<PartialRefusal>, report: &Report) -> Vec<String> {
    refusals.retain(|refusal| {
        let mut cases = report.cases.iter();
        cases.any(|it| it.id == refusal.refused_in && it.verdict == Verdict::Unsupported && it.expected.is_none())
    });
    refusals.sort_by_key(|it| it.operation);
    refusals.dedup_by(|one, other| one.operation == other.operation);
    let findings = refusals.iter().map(|it| {
        format!(
            "{} works for one table, and is called not implemented for another (--case {} --case {})",
            it.operation, it.served_in, it.refused_in
        )
    });
    findings.collect()
}
