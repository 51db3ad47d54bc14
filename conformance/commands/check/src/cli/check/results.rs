//! Sets up the run of `check` on one service: which cases run, what is recorded, and what may run again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use lookback_case_format::case::Case;
use lookback_command::{CommandError, Signals, print_diagnostic};
use lookback_engine::RerunPolicy;
use lookback_runner::invocation;
use lookback_runner::run::{CaseResult, Options, Shared};
use lookback_setup::aws::Location;
use lookback_setup::owned::Completion;
use lookback_setup::setup::TargetSetup;
use lookback_stored_files::recording::Recorder;

use super::disagreement::{self, SpareRecording};
use super::execute::{self, Steering};
use super::generated::{self, Generation};
use super::{CheckCommand, clock};
use crate::check::{PathQuestion, Sparing};
use crate::cli::profile::Profile;
use crate::cli::progress::Progress;
use crate::report::paths::TableOfPaths;
use crate::report::promises::{self, TableOfPromises};

pub(super) struct Results {
    pub runs: Vec<CaseResult>,
    /// The number of cases that this invocation has run.
    pub case_count: usize,
    /// The generated programs that have run beside them.
    pub generated: Vec<Case>,
    pub completion: Completion,
    pub options: Options,
    pub recorder: Option<Arc<Recorder>>,
    pub took_s: f64,
    /// What to do if DynamoDB has failed a case.
    pub advice: String,
}

impl CheckCommand<'_> {
    /// Runs the cases for which the target's clock leaves time, and cleans up.
    pub(super) async fn run_cases(
        &mut self,
        setup: &TargetSetup,
        signals: (Signals, Signals),
    ) -> Result<Results, CommandError> {
        let (args, target) = (self.args, setup.target());
        let mut options = args.run_options(self.resume_store.clone());
        let mut cases = self.cases.clone();
        if let Some(store) = &self.resume_store {
            let location = Location::new(&args.at.region, &setup.account_description);
            let account = location.account.as_deref();
            invocation::prepare(store, &*target, account, &options, &cases, print_diagnostic).await?;
        } else {
            self.drop_slow_cases(&mut cases, setup.description.movable_clock)?;
        }

        let account = &setup.account_description;
        let create =
            |path| lookback_runner::replay::start_recording(path, &*target, &cases, &options, &args.lacks, account);
        let recorder = args.record.as_deref().map(create).transpose()?;
        let spare = (args.aws.aws && recorder.is_none()).then(SpareRecording::new);
        // Nobody has asked for this recording, so a run does without it if it must.
        let spare_recorder = spare.as_ref().and_then(|it| create(&it.0).ok());
        let spare = spare.filter(|_| spare_recorder.is_some());

        let mut shared = Shared::with_unsupported(std::mem::take(&mut self.declared_unsupported));
        shared.service_ends_with_run = setup.started.is_some();
        shared.incidents = self.incidents.clone();
        shared.losses = self.losses.clone();
        let generates_programs = generated::are_generated(self.selection, self.corpus);
        if generates_programs {
            // Generated programs run in several batches, which must share the counter that numbers their resources.
            shared = shared.with_prefix(&options.prefix);
        }
        options.shared = Arc::new(shared.with_recorder(recorder.clone().or(spare_recorder)));
        let lists_rules = args.path_of_rules(self.selection).is_some();
        options.policy.skips_real_timers = self.selection.smoke.is_some() || lists_rules;
        options.policy.makes_every_check = lists_rules && args.record.is_none();
        options.policy.repeats_unexplained_loss = self.is_first_look();

        let reruns = self.rerun_policy(setup);
        let (paths, promises) = (TableOfPaths(self.corpus), TableOfPromises(self.corpus));
        // On a real clock, a case that waited for another would add its own waits to the run. Expectations and
        // recordings are about every case.
        let asks_promises = args.answers_promises(self.selection)
            && setup.description.movable_clock
            && !args.has_expectations()
            && args.record.is_none();
        let question: Option<&dyn PathQuestion> =
            if asks_promises { Some(&promises) } else { self.is_first_look().then_some(&paths) };
        let started = Instant::now();
        let mut search = args.search(setup);
        // A resumed run generates nothing, so its file has to get all programs at once.
        if args.resume.is_none() {
            // The in-process model runs on this thread, so it gains nothing from a second program.
            let jobs = if setup.embedded_server.is_some() { 1 } else { args.job_count(true) };
            search = search.generating_lazily(jobs);
        }
        let open_paths = |runs: &[CaseResult]| {
            let so_far = self.report_of(runs, Some(setup), 0.0);
            promises::open_paths(&so_far.promises, self.selection)
        };
        let progress = Progress::of(true, cases.len(), &options).hinting(reruns.clone());
        let steering = Steering {
            progress: progress.into(),
            generation: generates_programs.then_some(Generation { search: &search, open_paths: &open_paths }),
            reruns,
            sparing: Sparing { question, replacements: self.replacements() },
        };
        let (mut runs, completion) = execute::run_cases(args, setup, &cases, &options, steering, signals).await?;
        let took_s = started.elapsed().as_secs_f64();
        let advice = disagreement::advice(args, &runs, spare);
        if let Some(store) = &self.resume_store {
            runs = invocation::with_earlier_results(store, runs);
        }
        Ok(Results {
            runs,
            case_count: cases.len(),
            generated: search.into_cases(),
            completion,
            options,
            recorder,
            took_s,
            advice,
        })
    }

    fn drop_slow_cases(&self, cases: &mut Vec<&Case>, has_clock: bool) -> Result<(), CommandError> {
        let (args, expectations) = (self.args, self.expectation_file.expectations());
        self.selection.drop_slow_cases(cases, |case| {
            args.has_time_for(case, has_clock) && (has_clock || clock::is_comparable(args, case, expectations))
        })
    }

    /// Whether the run only has to say which recovery paths work. Expectations and recordings are about every case.
    fn is_first_look(&self) -> bool {
        let is_about_every_case = self.args.has_expectations() || self.args.record.is_some();
        self.selection.smoke.is_some() && !is_about_every_case
    }

    fn rerun_policy(&self, setup: &TargetSetup) -> RerunPolicy {
        let args = self.args;
        let criteria = args.criteria(self.corpus, &self.expectation_file, Some(setup));
        // In a smoke run or a list of rules, a case that had its own process needs no rerun to explain its failure.
        let runs_alone = setup.description.movable_clock && setup.started.is_some();
        let is_overview = self.is_first_look() || args.path_of_rules(self.selection).is_some();
        let needs_explanations = !(is_overview && runs_alone);
        RerunPolicy {
            expectations: needs_explanations.then(|| Arc::new(criteria)),
            doubts_clock: true,
            isolates_crashes: true,
            repeats_lost_connections: true,
            // More runs would cost money or days, or be missing from the recording.
            repeats_often: !args.aws.aws && args.resume.is_none() && args.record.is_none(),
        }
    }

    /// The cases that this run may skip, each with the cases that replace it. A case that the expectations list always
    /// runs, and only smoke skips cases with little data.
    fn replacements(&self) -> BTreeMap<String, Vec<String>> {
        let may_leave_out = self.args.profile != Profile::Full
            && self.selection.ids.is_empty()
            && !self.selection.is_of_promises
            && self.args.record.is_none();
        let file = self.expectation_file.expectations();
        let is_costly = |id: &String| {
            let mut cases = self.cases.iter();
            self.args.is_smoke() || cases.any(|it| it.id == *id && it.has_bulk_data())
        };
        let mut replacements = self.corpus.replacements();
        let is_listed =
            |id: &String| file.is_some_and(|it| it.ran.contains_key(id) || it.expectations.contains_key(id));
        replacements.retain(|id, _| may_leave_out && is_costly(id) && !is_listed(id));
        replacements
    }

    /// How many cases have not run because their replacements found every item right.
    pub(super) fn replaced_count(&self, runs: &[CaseResult]) -> usize {
        let run = |id: &String| runs.iter().find(|it| it.id == *id);
        let is_right = |id| run(id).is_some_and(CaseResult::has_only_right_items);
        let replacements = self.replacements();
        let replaced = self.cases.iter().filter(|case| {
            let ids = replacements.get(&case.id);
            run(&case.id).is_none() && ids.is_some_and(|it| it.iter().all(is_right))
        });
        replaced.count()
    }
}
