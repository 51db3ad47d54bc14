//! `--profile`: which cases a run has time for, and how long they may wait.

use clap::ValueEnum;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_command::counted;
use lookback_engine::pool::Pool;

use super::args::CheckArgs;
use crate::check::{Promise, Selection};

/// The longest total wait of a case in the quick profile, in seconds. A backup or an export may include writes within a
/// minute of its request (CONSISTENCY-001), so its content cannot be checked with a shorter wait.
const QUICK_WAITS_S: f64 = 61.0;
/// The quick profile's time limit for polling a status, in seconds.
const QUICK_POLLS_S: f64 = 15.0;

/// The longest total wait of a case in the profile of the promises, in seconds: a minute before and after one backup,
/// and some. It also limits the wait for a job.
const PROMISES_WAITS_S: f64 = 200.0;

/// The set of cases to run. Each has all cases of the one before it, except that a real clock leaves only the promises
/// time for long waits, and that the gate leaves out some costly cases of smoke.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Profile {
    /// The sample of cases that shows which promises are kept.
    Promises,
    /// The cheapest cases that show which recovery paths bring back the right data.
    Smoke,
    /// A cheap part of `Quick`, for pull requests.
    Gate,
    /// Cases that wait a minute at most, without the largest datasets; all cases on a movable clock.
    Quick,
    /// All cases.
    #[default]
    Full,
}

impl CheckArgs {
    pub(super) fn is_smoke(&self) -> bool {
        self.profile == Profile::Smoke
    }

    pub(super) fn profile_name(&self) -> &'static str {
        match self.profile {
            Profile::Promises => crate::report::promises::PROFILE,
            Profile::Smoke => "smoke",
            Profile::Gate => "gate",
            Profile::Quick => "quick",
            Profile::Full => "full",
        }
    }

    /// Whether `--profile` includes a case. With a movable clock waits are free: at `--endpoint` all cases are
    /// included, and with `--start-cmd` those that wait are included if their data is small, or serves several paths.
    pub fn has_time_for(&self, case: &Case, has_movable_clock: bool) -> bool {
        // In these situations the case would really wait for the latest restorable time to catch up.
        let waits_s = match self.aws.aws || self.resume.is_some() || case.has_bulk_data() {
            true => case.waits_s(),
            false => case.program().waits_s_without_lag(),
        };
        match self.profile {
            // The runner says why it leaves out a case that waits too long.
            Profile::Promises => true,
            _ if has_movable_clock && Promise::is_sampled(&case.id) => true,
            // On AWS a restore alone takes minutes, and without such waits three paths would not be judged.
            _ if self.aws.aws && self.is_smoke() && case.kind().is_fixed() && !case.has_bulk_data() => {
                waits_s <= self.wait_s_max()
            }
            Profile::Full => true,
            _ if has_movable_clock && self.start_cmd.is_none() => true,
            _ if waits_s <= QUICK_WAITS_S => !case.is_slow(),
            Profile::Smoke | Profile::Gate | Profile::Quick => {
                let is_cheap = !case.has_bulk_data() || case.has_shared_table();
                has_movable_clock && !case.is_slow() && is_cheap
            }
        }
    }

    /// For the promises, lets all waits overlap (see [`Pool::with_one_timeline`]). Their waits are all lower bounds, so
    /// a case may continue late.
    pub fn timed(&self, pool: Pool) -> Pool {
        match self.profile {
            Profile::Promises => pool.with_one_timeline(),
            _ => pool,
        }
    }

    /// The longest real wait of a case, in seconds.
    pub fn wait_s_max(&self) -> f64 {
        let default = match self.profile {
            // Some incremental exports need two hours. With --resume, such cases are suspended until a later run
            // instead.
            _ if self.aws.aws && self.resume.is_none() => 7200.0,
            // On AWS a restore takes minutes, and up to half an hour under load.
            _ if self.aws.aws => 1800.0,
            Profile::Promises => PROMISES_WAITS_S,
            Profile::Smoke | Profile::Gate | Profile::Quick => QUICK_WAITS_S,
            Profile::Full => 90.0,
        };
        self.max_wait.as_ref().map_or(default, |seconds| seconds.0)
    }

    /// The quick profile's shorter time limit for polling a status, in seconds: on emulators a status changes either
    /// quickly or never. `None` in the full profile, with `--aws` and with `--max-wait`; then [`Self::wait_s_max`]
    /// applies.
    pub fn poll_s_max(&self) -> Option<f64> {
        let is_quick = self.profile != Profile::Full && !self.aws.aws;
        (is_quick && self.max_wait.is_none()).then_some(QUICK_POLLS_S)
    }
}

/// The last line of a smoke run: what it has left out of the selection, and how to run that. `spared_count` cases of
/// the profile have not run: `replaced_count` because others have shown the same, and the rest because their paths were
/// already wrong.
pub(super) fn left_out_by_smoke(
    selection: &Selection,
    corpus: &Corpus,
    spared_count: usize,
    replaced_count: usize,
) -> String {
    let mut whole = selection.clone();
    whole.smoke = None;
    let is_left_out = |case: &&Case| whole.includes(case) && !selection.includes(case);
    let unloaded = corpus.unloaded.iter().filter(|it| whole.passes_filters(&it.id));
    let outside_count = corpus.cases.iter().filter(is_left_out).count() + unloaded.count();
    let mut parts = Vec::new();
    if outside_count > 0 {
        let cases = counted(outside_count, "case");
        parts.push(format!("{cases} (errors, settings, real timers, more data)"));
    }
    if let count @ 1.. = spared_count.saturating_sub(replaced_count) {
        let cases = counted(count, "case");
        parts.push(format!("{cases} of paths that were already wrong"));
    }
    if parts.is_empty() {
        return String::new();
    }
    let parts = parts.join(" and ");
    format!("smoke left out {parts}: run most with --profile quick, all with --profile full\n")
}
