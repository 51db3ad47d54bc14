//! `check --profile quick` must catch the most common mistakes of emulators, even if their clock cannot be advanced.

use std::process::Command;
use std::sync::Arc;
use std::time::Instant;

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Server};
use lookback_runner::run::Verdict;

use crate::model::{Behaviour, mutated_backend, unmodified};
use crate::mutant::{Layer, Mutant};
use crate::runner;
use crate::trial;

/// The mutant for each classic mistake, and the group of cases that must catch it.
const CLASSIC_MISTAKES: &[(&str, &str)] = &[
    ("restore-copies-live-table", "backup-create"),
    ("latest-time-restore-copies-live-table", "pitr-restore"),
    ("no-system-backups", "system-backup"),
    ("export-time-is-ignored", "export-full"),
];

/// The name, the group of cases and the behaviour of each of [`CLASSIC_MISTAKES`].
fn classic_mutants(mutants: &[Mutant]) -> impl Iterator<Item = (&'static str, &'static str, Behaviour)> {
    CLASSIC_MISTAKES.iter().map(|(name, group)| {
        let mutant = mutants.iter().find(|mutant| mutant.name == *name);
        match &mutant.expect(name).layer {
            Layer::Model(behaviour) => (*name, *group, Arc::clone(behaviour)),
            _ => panic!("{name} is not a `Layer::Model` mutant"),
        }
    })
}

/// One test for each mistake, and one that the unmodified model passes.
pub fn trials(mutants: &[Mutant], corpus: &'static Corpus) -> Vec<Trial> {
    let unmodified_trial = trial("the-quick-gate-passes-the-unmodified-model", || {
        let mut runs = runner::run_quick_profile(&unmodified(), &corpus.cases);
        runs.retain(|run| matches!(run.verdict, Verdict::Fail | Verdict::Indeterminate));
        assert!(runs.is_empty(), "{runs:?}");
    });
    let mutant_trials = classic_mutants(mutants).map(|(name, group, behaviour)| {
        trial(format!("the-quick-gate-catches-{name}"), move || {
            let group_cases = corpus.cases.iter().filter(|case| case.id.starts_with(group));
            let cases: Vec<_> = group_cases.cloned().collect();
            let failed = runner::failures(&runner::run_quick_profile(&behaviour, &cases));
            assert!(failed.iter().any(|id| id.starts_with(group)), "{failed:?}");
        })
    });
    mutant_trials.chain([unmodified_trial]).collect()
}

/// Runs the binary with `check --profile quick` against servers with a real clock, and prints each result without
/// asserting on it. The unmodified model's results are saved first, as the baseline for the mutants.
pub fn run_in_real_time(mutants: &[Mutant]) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let expectations_file = folder.path().join("expectations.json");
    std::fs::write(&expectations_file, r#"{"target": "plain", "lacks": ["movable-clock"]}"#).unwrap();
    let check = |behaviour: &Behaviour, extra_args: &[&str]| {
        let config = Config { clock: ClockKind::Real, ..Config::default() };
        let backend = Box::new(mutated_backend(behaviour));
        let running = runtime.block_on(Server::start_with(config, backend)).unwrap();
        let started = Instant::now();
        let mut command = Command::new(env!("CARGO_BIN_EXE_lookback"));
        command.args(["check", "--profile", "quick", "--endpoint", &running.url()]);
        command.arg("--expectations").arg(&expectations_file).args(extra_args);
        let output = command.output().unwrap();
        runtime.block_on(running.shutdown());
        let text = String::from_utf8(output.stdout).unwrap();
        let summary = text.split_once("\ntarget ").map_or(text.as_str(), |(_, end)| end);
        println!("status {:?} after {:.0?}: target {summary}", output.status.code(), started.elapsed());
    };
    println!("the unmodified model");
    check(&unmodified(), &["--update-expectations"]);
    check(&unmodified(), &[]);
    for (name, _, behaviour) in classic_mutants(mutants) {
        println!("{name}");
        check(&behaviour, &[]);
    }
}
