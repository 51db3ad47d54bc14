//! Adds the generated programs to a run of `--profile promises`. Most are *histories*: random writes and recoveries.

use std::borrow::Cow;
use std::collections::BTreeSet;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_command::CommandError;
use lookback_findings::finding::RecoveryPath;
use lookback_runner::run::{CaseResult, Options, TargetLost};
use lookback_setup::setup::TargetSetup;

use crate::check::Selection;
use crate::check::promises::generated::is_history;
use crate::check::promises::search::Search;
use crate::cli::args::CheckArgs;
use crate::cli::profile::Profile;

/// The total wait of a generated history on a real clock: a minute on either side of a backup, plus a margin.
const REAL_WAITS_S: f64 = 125.0;
/// The same, if the user allows longer waits. They cover the lag of DynamoDB's latest restorable time.
const LONG_REAL_WAITS_S: f64 = 900.0;

/// The generated programs of a run.
pub struct Generation<'a> {
    pub search: &'a Search,
    /// The recovery paths whose promises these results have not broken.
    pub open_paths: &'a dyn Fn(&[CaseResult]) -> BTreeSet<RecoveryPath>,
}

/// Whether a run has to generate programs. A resumed one does not if the file of `--resume` has supplied its histories.
pub fn are_generated(selection: &Selection, corpus: &Corpus) -> bool {
    selection.is_of_promises && !corpus.cases.iter().any(|it| is_history(&it.id))
}

/// The corpus with the programs that a run has generated, so that they are reported like its cases.
pub fn added_to(corpus: &Corpus, generated: Vec<Case>) -> Cow<'_, Corpus> {
    let mut corpus = Cow::Borrowed(corpus);
    for case in generated {
        corpus.to_mut().adopt(case);
    }
    corpus
}

/// Enters programs that are about to run into the recording and into the file of `--resume` (`options.keeper`).
pub fn register(cases: &[&Case], options: &Options) {
    if let Some(recorder) = options.shared.recorder() {
        recorder.add_cases(cases);
    }
    if let Some(resume_file) = &options.keeper {
        // After a write error the file refuses every request, and the end of the run reports it.
        drop(resume_file.begin_run(&options.prefix, cases));
    }
}

impl CheckArgs {
    /// Rejects `--seed` where it would be silently ignored: on an external service, in a run that cannot generate
    /// programs. A *whole gate*, which compares all cases with a baseline, generates them if the clock is movable.
    pub(super) fn check_seed(&self) -> Result<(), CommandError> {
        let may_move_clock = true; // The service has not been probed yet.
        let is_whole_gate = self.tries_promises(&Selection::default(), may_move_clock);
        if self.seed.is_some() && self.is_external() && self.profile != Profile::Promises && !is_whole_gate {
            return Err(CommandError(
                "--seed needs --profile promises or a whole gate, which alone generate programs; `lookback explore --seed N` generates more".to_owned(),
            ));
        }
        Ok(())
    }

    pub(super) fn search(&self, setup: &TargetSetup) -> Search {
        self.search_on_clock(!setup.description.movable_clock)
    }

    pub(super) fn search_on_clock(&self, has_real_clock: bool) -> Search {
        let allows_long_waits = self.max_wait.is_some() || self.aws.aws;
        let waits_s = if allows_long_waits { LONG_REAL_WAITS_S } else { REAL_WAITS_S };
        let wait_s_max = waits_s.min(self.wait_s_max()) as i64;
        let seed = self.seed.unwrap_or(0);
        match self.aws.aws {
            true => Search::on_aws(seed, wait_s_max),
            false => Search::new(seed, has_real_clock.then_some(wait_s_max)),
        }
    }
}

impl Generation<'_> {
    /// The results of the `cases`, and of the programs that are generated and passed to `run`. The programs run after
    /// the cases, or on a real clock concurrently, so that the waits overlap.
    pub async fn results(
        &self,
        cases: impl Future<Output = Result<Vec<CaseResult>, TargetLost>>,
        run: impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let (mut results, generated) = if self.search.has_real_clock() {
            let all_paths = (self.open_paths)(&[]);
            tokio::try_join!(cases, self.search.run(&all_paths, run))?
        } else {
            let results = cases.await?;
            let generated = self.search.run(&(self.open_paths)(&results), run).await?;
            (results, generated)
        };
        results.extend(generated);
        results.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(results)
    }
}
