//! Runs one case of the catalogue, or one program of `explore`, and lets the product judge it and tell its failures.

use std::sync::Arc;

use clap::Parser;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{self, Corpus};
use lookback_check::report::terminal::{self, Layout};
use lookback_check::report::{Outcome, Report, RunInfo, TargetReport};
use lookback_engine::pool::Pool;
use lookback_engine::{Engine, RerunPolicy};
use lookback_explore::cli::args::ExploreArgs;
use lookback_explore::cli::one_by_one::{PlannedRun, RecoveryProgram};
use lookback_explore::run::TargetFactory;
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use lookback_runner::run::{CaseResult, Options, Shared, Verdict, judge_case};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Standing};
use lookback_traffic::program::Program;

use crate::defect::Defect;
use crate::durable::Durable;
use crate::restarted::Restarted;

/// The seed of `explore`.
const SEED: u64 = 7;

/// The cases that send every member of an operation, and expect all that the table demands of its responses.
pub const BROAD_GROUP: &str = "members/";

pub fn corpus() -> &'static Corpus {
    corpus::shared().unwrap()
}

/// A model in this process has its own clock, so the pauses in real time are skipped.
fn block_on<T>(work: impl Future<Output = T>) -> T {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build().unwrap();
    runtime.block_on(Box::pin(work))
}

/// A case or a program.
pub enum Trial {
    Case {
        case: &'static Case,
        /// Its file as one line.
        text: String,
        /// Whether it runs as with `--persistent`.
        has_restarts: bool,
    },
    Items {
        run: Arc<PlannedRun>,
        program: Program,
    },
    Recovery {
        run: Arc<PlannedRun>,
        program: RecoveryProgram,
        has_restarts: bool,
    },
}

/// How a trial runs.
pub struct Conditions {
    /// A case or a recovery program ends when this is interrupted.
    pub shared: Arc<Shared>,
    /// An item program ends some time after so many calls.
    pub calls_max: usize,
    /// Whether a case counts as with `check --strict`, even if its evidence is weak.
    pub is_strict: bool,
}

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    args: ExploreArgs,
}

/// The cases that a filter accepts, except those that cannot fail. Those with generated data are left out too, because
/// they take most of the time and are about items, not members.
pub fn cases(has_restarts: bool, is_chosen: impl Fn(&Case) -> bool) -> Vec<Trial> {
    let mut trials = Vec::new();
    for case in &corpus().cases {
        let is_about_data = || case.id.starts_with("data-") || case.has_generated_data();
        if is_chosen(case) && case.unspecified.is_none() && !is_about_data() {
            let text = case.source().to_string();
            trials.push(Trial::Case { case, text, has_restarts });
        }
    }
    trials
}

fn run_with(options: &[&str], is_persistent: bool) -> Arc<PlannedRun> {
    let words = ["explore", "--endpoint", "model"].iter().chain(options);
    let args = CommandLine::parse_from(words).args;
    Arc::new(block_on(PlannedRun::new(args, SEED, is_persistent)).unwrap())
}

/// The item programs of `lookback explore` with these options.
pub fn item_programs(options: &[&str]) -> Vec<Trial> {
    let run = run_with(options, false);
    let programs = block_on(run.item_programs()).into_iter();
    programs.map(|program| Trial::Items { run: run.clone(), program }).collect()
}

/// The recovery programs of `lookback explore`, or of `lookback explore --persistent --steps 1000`. As in the
/// catalogue, a rule with weak evidence counts.
pub fn recovery_programs(has_restarts: bool) -> Vec<Trial> {
    let options: &[&str] = if has_restarts { &["--strict", "--steps", "1000"] } else { &["--strict"] };
    let run = run_with(options, has_restarts);
    let programs = block_on(run.recovery_programs()).into_iter();
    programs.map(|program| Trial::Recovery { run: run.clone(), program, has_restarts }).collect()
}

impl Trial {
    /// Makes the models that it runs on. At a restart, they forget the calls of the `forgotten` operation.
    pub fn models(&self, forgotten: Option<String>) -> TargetFactory {
        match self {
            Self::Recovery { has_restarts: true, .. } | Self::Case { has_restarts: true, .. } => {
                Arc::new(move || Arc::new(Durable::new(forgotten.clone())))
            }
            _ => Arc::new(|| Arc::new(Model::new(Settings::default()))),
        }
    }

    /// Whether it is a case that was written to compare whole responses.
    pub fn compares_every_member(&self) -> bool {
        matches!(self, Self::Case { case, .. } if case.id.starts_with(BROAD_GROUP) || case.id.ends_with("responses-agree"))
    }

    /// Whether it is an item program with a step of this operation.
    pub fn has_item_step(&self, operation: &str) -> bool {
        matches!(self, Self::Items { program, .. } if program.steps.iter().any(|it| it.operation == operation))
    }

    /// Whether it is a case that cites the rule of a defect.
    pub fn cites(&self, rule: &str) -> bool {
        matches!(self, Self::Case { case, .. } if case.clauses.iter().any(|it| it == rule))
    }

    /// Whether it is a case that has the name of the member of a defect.
    pub fn mentions(&self, defect: &Defect) -> bool {
        matches!(self, Self::Case { text, .. } if text.contains(defect.member()))
    }

    pub fn name(&self) -> &str {
        match self {
            Self::Case { case, .. } => &case.id,
            Self::Items { .. } => "an item program",
            Self::Recovery { .. } => "a recovery program",
        }
    }

    /// A program has its restarts among its steps, and a case gets them from its service.
    fn with_restarts(&self, target: TargetFactory) -> TargetFactory {
        match self {
            Self::Case { has_restarts: true, .. } => Arc::new(move || Arc::new(Restarted::new(target()))),
            _ => target,
        }
    }

    /// Whether the command reports no failure, after all its second runs.
    pub fn passes(&self, target: TargetFactory, conditions: Conditions) -> bool {
        let Conditions { shared, is_strict, .. } = conditions;
        let (run, exploration) = match self {
            Self::Case { case, .. } => {
                return Check::new(case, is_strict).passes(self.with_restarts(target), shared);
            }
            Self::Items { run, program } => (run, block_on(run.run_items(program, target))),
            Self::Recovery { run, program, .. } => (run, block_on(run.confirm_recovery(program, target)).unwrap()),
        };
        // One program alone leaves most of a run unjudged, so its status is never 0.
        run.failure_reports(&exploration, corpus()).is_none()
    }

    /// What the command prints about its failure; `None` unless the command fails.
    pub fn failure_report(&self, target: TargetFactory, conditions: Conditions) -> Option<String> {
        let Conditions { shared, calls_max, is_strict } = conditions;
        match self {
            Self::Case { case, .. } => {
                let service = self.with_restarts(target)();
                let result = block_on(judge_case(&*service, case, 0, &options(shared))).unwrap();
                let failed = Some(result).filter(|it| it.verdict == Verdict::Fail)?;
                Check::new(case, is_strict).failure_report(failed)
            }
            Self::Items { run, program } => {
                let beginning = Program {
                    tables: program.tables.clone(),
                    steps: program.steps.iter().take(calls_max).cloned().collect(),
                };
                run.failure_reports(&block_on(run.run_items(&beginning, target)), corpus())
            }
            Self::Recovery { run, program, .. } => {
                let exploration = block_on(run.run_recovery(program, target, shared));
                run.failure_reports(&exploration.unwrap(), corpus())
            }
        }
    }
}

fn options(shared: Arc<Shared>) -> Options {
    Options { prefix: "lb-test".to_owned(), shared, ..Options::new() }
}

/// `lookback check --case`, with or without `--strict`.
struct Check {
    corpus: Corpus,
    criteria: Arc<Criteria>,
}

impl Check {
    fn new(case: &Case, is_strict: bool) -> Self {
        let corpus = corpus().part(|it| it.id == case.id);
        let rules = Rules { strict: is_strict, ..Rules::default() };
        let criteria = Arc::new(Criteria::new(&corpus, &rules, Tier::Wording));
        Self { corpus, criteria }
    }

    fn report(&self, results: &[CaseResult]) -> Report {
        let target = TargetReport { name: "service".to_owned(), url: None, versions: Vec::new(), movable_clock: true };
        let info =
            RunInfo { target, profile: "selection".to_owned(), took_s: 0.0, repeat: "lookback check".to_owned() };
        Report::of_results(&self.corpus, results, &self.criteria, info)
    }

    /// What it prints; `None` unless the result fails the run.
    fn failure_report(&self, result: CaseResult) -> Option<String> {
        if self.criteria.standing_of(&result) != Standing::Unexpected {
            return None;
        }
        let report = self.report(&[result]);
        let (is_gate, names_cases) = (false, false);
        let outcome = Outcome::of(&report);
        Some(terminal::of_run(&report, Layout::default(), &outcome, is_gate, names_cases, &self.corpus))
    }

    /// Runs its case with every second run, and returns whether the exit status is 0.
    fn passes(&self, target: TargetFactory, shared: Arc<Shared>) -> bool {
        let reruns = RerunPolicy {
            expectations: Some(self.criteria.clone()),
            doubts_clock: true,
            isolates_crashes: true,
            repeats_lost_connections: true,
            repeats_often: true,
        };
        let cases = Vec::from_iter(&self.corpus.cases);
        let results = block_on(async {
            let engine = Engine::new(Arc::new(Pool::of_target(target, 1)), options(shared), reruns);
            engine.results(cases.as_slice(), |_| {}).await.unwrap()
        });
        Outcome::of(&self.report(&results)).status == 0
    }
}
