//! Runs the cases of `--profile promises` on a model with a defect, and returns the rows.

use std::sync::{Arc, LazyLock};

use lookback_case_format::corpus::{Corpus, Source};
use lookback_check::check::Promise;
use lookback_check::report::promises::{Answer, PromiseRow};
use lookback_check::report::{Report, RunInfo, TargetReport};
use lookback_client::{Need, Target};
use lookback_engine::judge_many;
use lookback_findings::finding::Tier;
use lookback_runner::run::{CaseResult, Options};
use lookback_stored_files::expectations::Criteria;
use lookback_stored_files::expectations::standing::Rules;

use crate::hooks::modified_target::ModifiedTarget;
use crate::model;
use crate::mutant::Mutant;

/// The positions of the rows.
pub const MINUTE: usize = 0;
pub const SURVIVAL: usize = 1;
pub const SYSTEM_BACKUP: usize = 2;
pub const RATES: usize = 3;
pub const RECOVERY: usize = 4;
pub const EXPORTS: usize = 5;

/// Cases of the paths that no promise is about.
pub const INCREMENTAL_CASE: &str = "export-incr/update";
pub const IMPORT_CASE: &str = "import/last-line-without-a-line-feed";

pub static CORPUS: LazyLock<Corpus> = LazyLock::new(|| {
    let is_used = |id: &str| Promise::is_sampled(id) || [INCREMENTAL_CASE, IMPORT_CASE].contains(&id);
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../corpus");
    Corpus::load_selected(&Source::Folder(folder.into()), &is_used).unwrap()
});

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Clock {
    Movable,
    /// Waits are simulated, but count towards the profile's time limit.
    Real,
}

/// Something that makes a new service for each case.
pub trait Subject {
    fn start(&self) -> ModifiedTarget;
}

impl Subject for Mutant {
    fn start(&self) -> ModifiedTarget {
        model::target(&self.layer)
    }
}

impl<F: Fn() -> ModifiedTarget> Subject for F {
    fn start(&self) -> ModifiedTarget {
        self()
    }
}

pub fn options() -> Options {
    Options { prefix: "mutant".to_owned(), wait_s_max: 200.0, ..Options::new() }
}

pub fn run(subject: &dyn Subject, ids: &[&str], clock: Clock) -> Vec<CaseResult> {
    run_with(subject, ids, clock, &options())
}

pub fn run_with(subject: &dyn Subject, ids: &[&str], clock: Clock, options: &Options) -> Vec<CaseResult> {
    let target = || {
        let mut target = subject.start();
        if clock == Clock::Real {
            target.description.movable_clock = false;
            target.description.lacks = [Need::MovableClock].into();
        }
        Arc::new(target) as Arc<dyn Target>
    };
    let cases = Vec::from_iter(CORPUS.cases.iter().filter(|it| ids.contains(&&*it.id)));
    assert_eq!(cases.len(), ids.len(), "{ids:?}");
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().unwrap();
    let mut results = Vec::new();
    for case in cases {
        let (target, cases) = (target(), [case]);
        let result = judge_many(move || target.clone(), &cases, 1, options, |_| {});
        results.extend(runtime.block_on(result).unwrap());
    }
    results.sort_by(|one, other| one.id.cmp(&other.id));
    results
}

pub fn report(runs: &[CaseResult]) -> Report {
    let info = RunInfo {
        target: TargetReport { name: "mutant".to_owned(), url: None, versions: Vec::new(), movable_clock: true },
        profile: "promises".to_owned(),
        took_s: 0.0,
        repeat: "lookback check".to_owned(),
    };
    let criteria = Criteria::new(&CORPUS, &Rules::default(), Tier::Wording);
    Report::of_results(&CORPUS, runs, &criteria, info)
}

pub fn rows(runs: &[CaseResult]) -> Vec<PromiseRow> {
    lookback_check::report::promises::rows(&CORPUS, &report(runs))
}

/// The ids of the cases of these rows.
pub fn sample(rows: impl IntoIterator<Item = usize>) -> Vec<&'static str> {
    let cases = rows.into_iter().flat_map(|it| &Promise::all()[it].sample);
    cases.map(|it| &*it.case).collect()
}

/// One row, from its cases up to the first that breaks it. The promise that it rests on is left out.
pub fn row(subject: &dyn Subject, index: usize, clock: Clock) -> PromiseRow {
    let mut runs = Vec::new();
    for id in sample([index]) {
        runs.extend(run(subject, &[id], clock));
        if runs.last().unwrap().failure.is_some() && rows(&runs)[index].answer == Answer::Broken {
            break;
        }
    }
    rows(&runs).remove(index)
}

/// The cell of a row.
pub fn cell(row: &PromiseRow) -> String {
    row.in_words()
}
