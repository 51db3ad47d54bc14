//! Interprets the options of `lookback explore` for the rest of `cli`: applies defaults, rejects contradictions, and
//! derives the settings of each stage.

use std::sync::Arc;
use std::time::Duration;

use lookback_case_format::case::fault::Fault;
use lookback_command::CommandError;
use lookback_reference::Settings;
use lookback_reporting::incidents::IncidentLog;
use lookback_runner::run::{Shared, UnsupportedCapabilities};

use super::{ExploreArgs, Focus, MODEL};
use crate::judge::expectations::ExpectedCauses;
use crate::save;
use crate::settings;

/// The times after the start at which the stages of a run with `--minutes` end. With `--minutes 10 --focus all`,
/// recovery programs (of backups, restores, exports and imports) end after 6 minutes, and item programs after 8. That
/// leaves 2 of the `whole` 10 for shrinking.
pub(in crate::cli) struct TimeBudget {
    pub for_recovery: Duration,
    pub for_search: Duration,
    pub whole: Duration,
    /// When the run abandons whatever it is still doing.
    pub limit: Duration,
}

/// The share of `--minutes` that is reserved for shrinking.
const SHARE_OF_SHRINKING: f64 = 0.2;
/// The share of the search time that recovery programs get if item programs run too.
const SHARE_OF_RECOVERY: f64 = 0.75;
/// The time limit for all shrinking without `--minutes`.
const SHRINKING_MAX: Duration = Duration::from_secs(600);
/// The share of `--minutes` by which the last test may overrun them. As much again is left for stopping the service.
const SHARE_OF_OVERRUN: f64 = 0.05;
/// A step count that no run reaches, used when only `--minutes` limits the run.
const STEPS_WITHOUT_LIMIT: u64 = 1 << 56;
const DEFAULT_STEPS: u64 = 10_000;
/// The divisor of the step count for recovery programs, if item programs run too.
const FOCUS_ALL_STEPS_DIVISOR: u64 = 10;
/// The divisor of the default step count for recovery programs on a real clock.
const REAL_CLOCK_STEPS_DIVISOR: u64 = 10;
/// The divisor of the default step count for recovery programs with faults, because restarts take time.
const FAULT_STEPS_DIVISOR: u64 = 3;
/// The default of `--shrink` with `--regressions`.
const SHRINK_COUNT_WITH_REGRESSIONS: usize = 8;
/// The default of `--shrink` in a long run (with `--minutes` or faults), and with a second service.
const SHRINK_COUNT_OF_LONG_RUN: usize = 3;
/// The default of `--max-wait` on AWS, where a restore may take hours.
const AWS_WAIT_S_MAX: u64 = 7200;

impl ExploreArgs {
    /// Which kinds of programs to run. Fails if the options contradict each other.
    pub(in crate::cli) fn focus(&self) -> Result<Focus, CommandError> {
        let focus = self.focus.unwrap_or_else(|| self.default_focus());
        match self.contradiction(focus) {
            Some(problem) => Err(CommandError(problem.to_owned())),
            None => Ok(focus),
        }
    }

    fn default_focus(&self) -> Focus {
        if self.choices.is_some() || self.has_faults() { Focus::Recovery } else { Focus::All }
    }

    /// The error message for the first contradiction among the options that clap cannot detect.
    fn contradiction(&self, focus: Focus) -> Option<&'static str> {
        if self.has_other_service()
            && let Some(problem) = self.contradiction_with_other_service()
        {
            return Some(problem);
        }
        if self.choices.is_some() && (focus != Focus::Recovery || self.url().is_some()) {
            return Some("--choices is for recovery programs on the model or the reference server; leave it out");
        }
        if self.aws.aws && self.at.endpoint.as_deref() == Some(MODEL) {
            return Some("--aws cannot explore the model; leave out --endpoint");
        }
        if self.has_faults() && focus == Focus::Items {
            return Some("only recovery programs have faults; leave out --focus items, or --faults and --persistent");
        }
        if self.sdk && focus == Focus::Items {
            return Some("--sdk checks recovery programs; use --focus recovery");
        }
        None
    }

    fn contradiction_with_other_service(&self) -> Option<&'static str> {
        if self.has_baseline() {
            Some("--against URL and a baseline each name a second service; give one of them")
        } else if self.expectations.is_some() || self.target.is_some() {
            Some("--expectations and --target list differences from the model; leave them out, or --against URL")
        } else if self.aws.aws || self.sdk || self.persistent {
            Some("--aws, --sdk and --persistent are for one service; leave them out, or --against URL")
        } else if self.url() == Some(self.against.as_str()) {
            Some("--against URL and --endpoint name the same service; give two services")
        } else {
            None
        }
    }

    /// Whether each program runs on a baseline or on another service too.
    fn has_second_service(&self) -> bool {
        self.has_baseline() || self.has_other_service()
    }

    fn has_faults(&self) -> bool {
        !self.faults_to_inject().is_empty()
    }

    /// The failures that Lookback injects into recovery programs, such as a restart or a lost response.
    fn faults_to_inject(&self) -> Vec<Fault> {
        let mut faults = Vec::new();
        if self.persistent {
            faults.push(Fault::CleanStop);
            if !self.clean_stops {
                faults.push(Fault::Kill);
            }
        }
        if self.faults {
            faults.extend(Fault::OF_NETWORK);
        }
        faults
    }

    /// Which differences fail the run.
    pub(in crate::cli) fn gate(&self, expectations: &ExpectedCauses) -> settings::FailingCauses {
        settings::FailingCauses {
            needs_evidence: !self.has_second_service() && !self.strict,
            has_expectations: self.expectations.is_some(),
            ..expectations.gate(self.tier)
        }
    }

    /// Whether the search continues after a failure, because an option asks for that or implies it.
    pub(in crate::cli) fn keeps_going(&self) -> bool {
        self.keep_going || self.update_expectations || self.is_long_run()
    }

    /// A *long run* is one with `--minutes` or faults. It continues after a failure even without `--keep-going`: with
    /// `--minutes` it should use all its time, and with faults an ordinary failure must not end it before the faults
    /// are tested.
    fn is_long_run(&self) -> bool {
        self.minutes.is_some() || self.has_faults()
    }

    /// `--steps`, or its default. Item programs get all of it, and the steps of recovery programs are derived from it.
    pub(in crate::cli) fn item_steps(&self) -> u64 {
        self.steps.unwrap_or(match self.minutes {
            Some(_) => STEPS_WITHOUT_LIMIT,
            None => DEFAULT_STEPS,
        })
    }

    /// How the time of `--minutes` is divided.
    pub(in crate::cli) fn time_budget(&self) -> Option<TimeBudget> {
        let whole = Duration::from_secs_f64(self.minutes? * 60.0);
        let for_search = if self.shrink_count() > 0 { whole.mul_f64(1.0 - SHARE_OF_SHRINKING) } else { whole };
        let for_recovery = match self.focus() {
            Ok(Focus::All) => for_search.mul_f64(SHARE_OF_RECOVERY),
            _ => for_search,
        };
        Some(TimeBudget { for_recovery, for_search, whole, limit: whole.mul_f64(1.0 + SHARE_OF_OVERRUN) })
    }

    /// How many findings are shrunk: `--shrink`, or its default. The first option that applies decides, so
    /// `--keep-going` turns shrinking off only without `--regressions`, `--minutes`, faults and a second service.
    fn shrink_count(&self) -> usize {
        if let Some(count) = self.shrink {
            count
        } else if self.regressions.is_some() {
            SHRINK_COUNT_WITH_REGRESSIONS
        } else if self.is_long_run() || self.has_second_service() {
            SHRINK_COUNT_OF_LONG_RUN
        } else if self.keep_going {
            0
        } else {
            1
        }
    }

    /// Which findings are shrunk and saved as cases, and where.
    pub(in crate::cli) fn save_options(&self) -> save::SaveOptions {
        save::SaveOptions {
            folder: self.regressions.clone().or_else(|| self.traces.clone()),
            spares_corpus: self.corpus.is_none(),
            target: self.target.clone(),
            findings_max: self.shrink_count(),
            // With `--shrink`, several findings may be saved for one kind of backup, restore or export.
            repeats_kinds: self.shrink.is_some(),
            // Unlike `self.keeps_going()`, this ignores `--update-expectations`, as `shrink_count` does.
            keeps_going: self.keep_going || self.is_long_run(),
            tries_max: self.shrink_tries,
            duration_max: Some(SHRINKING_MAX),
            ..save::SaveOptions::default()
        }
    }

    /// The settings that the reference model gets when it is the service under test. They decide undocumented
    /// behaviour.
    pub(in crate::cli) fn model_settings(&self, seed: u64) -> Settings {
        Settings { choices: self.choices.map(|mode| mode.choices(seed)).unwrap_or_default(), ..Settings::default() }
    }

    /// What `--lacks` declares that the service does not offer.
    pub(in crate::cli) fn declared_lacks(&self) -> Result<UnsupportedCapabilities, CommandError> {
        UnsupportedCapabilities::declare(&self.lacks, &[]).map_err(|error| CommandError(format!("--lacks: {error}")))
    }

    /// How many steps the recovery programs get. Only one divisor applies: on a real clock, `--focus all` gives a tenth
    /// of the default, and not a hundredth.
    fn recovery_steps(&self, has_movable_clock: bool) -> Result<u64, CommandError> {
        let divisor_of_focus = match self.focus()? {
            Focus::All => FOCUS_ALL_STEPS_DIVISOR,
            Focus::Recovery | Focus::Items => 1,
        };
        // The clock and the faults matter only without `--steps`. They then take precedence over the focus, and the
        // clock over the faults.
        let divisor = match self.steps {
            None if !has_movable_clock => REAL_CLOCK_STEPS_DIVISOR,
            None if self.has_faults() => FAULT_STEPS_DIVISOR,
            None | Some(_) => divisor_of_focus,
        };
        Ok(self.item_steps().div_ceil(divisor))
    }

    /// The settings of the recovery programs, as far as the options alone decide them. `prefix` starts the names of the
    /// resources that the programs create.
    pub(in crate::cli) fn base_recovery_settings(
        &self,
        seed: u64,
        has_movable_clock: bool,
        prefix: Option<&str>,
        incidents: &IncidentLog,
    ) -> Result<settings::Settings, CommandError> {
        let unsupported = self.declared_lacks()?;
        let steps = self.recovery_steps(has_movable_clock)?;
        let defaults = settings::Settings::default();
        let default_wait_s_max = if self.aws.aws { AWS_WAIT_S_MAX } else { defaults.wait_s_max };
        let mut settings = settings::Settings {
            seed,
            steps,
            shard: self.shard,
            jobs: self.jobs.map_or(defaults.jobs, usize::from),
            keeps_going: self.keeps_going(),
            wait_s_max: self.max_wait.unwrap_or(default_wait_s_max),
            has_small_data: self.small_data,
            faults: self.faults_to_inject(),
            is_billed: self.aws.aws,
            confirms: !self.has_second_service() && !self.aws.aws,
            ..defaults
        };
        settings.policy.makes_every_check = self.has_second_service();
        // The state that all programs of the run share.
        let mut shared = Shared::with_unsupported(unsupported);
        shared.incidents = incidents.clone();
        settings.shared = Arc::new(match prefix {
            Some(prefix) => shared.with_prefix(prefix),
            None => shared,
        });
        Ok(settings)
    }
}
