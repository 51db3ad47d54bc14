//! The sources of programs, each as a list of programs that can run on any mutant.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use clap::Parser;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_explore::cli::args::ExploreArgs;
use lookback_explore::cli::one_by_one::PlannedRun;
use lookback_explore::run::TargetFactory;
use lookback_mutants::Mutated;
use lookback_runner::run::Verdict;

use super::words;
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::model::{Mutation, unmodified};
use crate::mutant::Layer;
use crate::prelude::*;
use crate::runner;
use crate::smoke::REQUEST_COST_BYTES;

/// The seed of `explore`.
const SEED: u64 = 7;
/// The seeds of a plain `simulate`.
const SIMULATED_SEEDS: std::ops::RangeInclusive<u64> = 1..=8;

pub struct Source {
    pub name: &'static str,
    pub about: &'static str,
    /// Whether its programs are drawn from a seed, so that any change of their generator gives others.
    pub is_random: bool,
    pub programs: Vec<Program>,
    /// The CPU time of all its programs on the correct model.
    pub cpu_s: f64,
}

/// A case, a random program or a seed of the simulation, with what it does on the correct model.
pub struct Program {
    pub id: String,
    /// The clauses that it cites.
    pub clauses: Vec<String>,
    /// The words of its id, and of the operations and formats that it uses.
    pub words: BTreeSet<String>,
    /// Its calls, of which a large one counts as several. It is the same in every run.
    pub cost: usize,
    /// `None` if they are not known.
    operations: Option<BTreeSet<String>>,
    run: Box<dyn Fn(&Mutant) -> Outcome + Sync>,
}

pub enum Outcome {
    Passes,
    Fails,
    Panics,
    /// No program of this source can run on the mutant.
    Inexpressible,
}

impl Outcome {
    fn of(fails: bool) -> Self {
        if fails { Self::Fails } else { Self::Passes }
    }
}

impl Program {
    /// Whether the mutant can respond to it differently than the model.
    pub fn meets(&self, mutant: &Mutant) -> bool {
        match (&self.operations, mutant.operations) {
            (Some(called), Some(affected)) => split_list(affected).any(|it| called.contains(it)),
            _ => true,
        }
    }

    pub fn run(&self, mutant: &Mutant) -> Outcome {
        (self.run)(mutant)
    }

    /// A program of the harness. `fails_on` runs it on the targets that it is given.
    fn of_harness(id: String, fails_on: impl Fn(TargetFactory) -> bool + Sync + 'static) -> Self {
        let meter = Arc::new(Meter::default());
        let hooks = Arc::clone(&meter);
        let metered: TargetFactory = Arc::new(move || {
            let model = Mutation::new(Mutated::default()).in_process(&Layer::Model(unmodified()));
            Arc::new(ModifiedTarget::with_hooks(Arc::new(model), hooks.clone()))
        });
        assert!(!fails_on(metered), "{id} fails on the correct model");
        let usage = std::mem::take(&mut *meter.0.lock().unwrap());
        let names = usage.operations.iter().chain(&usage.formats).chain([&id]);
        Self {
            words: names.flat_map(|name| words(name)).collect(),
            id,
            clauses: Vec::new(),
            cost: usage.cost,
            operations: Some(usage.operations),
            run: Box::new(move |mutant| {
                if matches!(mutant.layer, Layer::Http(_)) {
                    return Outcome::Inexpressible;
                }
                let mutant = mutant.clone();
                Outcome::of(fails_on(Arc::new(move || {
                    Arc::new(Mutation::new(Mutated::of(&mutant)).in_process(&mutant.layer))
                })))
            }),
        }
    }

    fn of_case(case: &'static Case) -> Self {
        let in_process = Self::of_harness(case.id.clone(), move |target| {
            runner::judge(|| target(), &[case])[0].verdict == Verdict::Fail
        });
        let run_in_process = in_process.run;
        Self {
            clauses: case.clauses.clone(),
            run: Box::new(move |mutant| match &mutant.layer {
                Layer::Http(_) => Outcome::of(runner::run(&mutant.layer, &[case])[0].verdict == Verdict::Fail),
                _ => run_in_process(mutant),
            }),
            ..in_process
        }
    }

    fn of_simulation(seed: u64) -> Self {
        let correct = simulate(seed, &[]);
        assert!(correct.list("/findings").is_empty(), "{correct}");
        Self {
            id: format!("seed {seed}"),
            clauses: Vec::new(),
            words: BTreeSet::new(),
            cost: correct["calls"].as_u64().unwrap() as usize,
            operations: None,
            run: Box::new(move |mutant| {
                if matches!(mutant.layer, Layer::Http(_)) {
                    return Outcome::Inexpressible;
                }
                let findings = simulate(seed, &["--bug", mutant.name]).list("/findings");
                if findings.contains(&json!("panic")) {
                    return Outcome::Panics;
                }
                Outcome::of(!findings.is_empty())
            }),
        }
    }
}

/// Notes what a program sends.
#[derive(Default)]
struct Meter(Mutex<Usage>);

#[derive(Default)]
struct Usage {
    cost: usize,
    operations: BTreeSet<String>,
    /// The formats and types of its exports and imports.
    formats: BTreeSet<String>,
}

impl Usage {
    fn note(&mut self, request: &Request, answer: &RawAnswer) {
        self.cost += 1 + (request.body.len() + answer.body.len()) / REQUEST_COST_BYTES;
        self.operations.insert(request.operation.clone().to_string());
        if [EXPORT, "ImportTable"].contains(&request.operation.name()) {
            let call = Call::new(None, request.body.to_vec());
            let members = ["ExportFormat", "ExportType", "InputFormat"];
            self.formats.extend(members.map(|it| call.text(it).to_owned()));
        }
    }
}

#[async_trait]
impl Hooks for Meter {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let answer = inner.call(request).await?;
        self.0.lock().unwrap().note(request, &answer);
        Ok(answer)
    }
}

/// Runs one seed with `lookback-simulate` from beside `lookback`, and returns its result.
fn simulate(seed: u64, options: &[&str]) -> Value {
    let lookback = std::env::var("LOOKBACK").unwrap_or(env!("CARGO_BIN_EXE_lookback").to_owned());
    let program = Path::new(&lookback).with_file_name("lookback-simulate");
    let folder = tempfile::tempdir().unwrap();
    let arguments =
        format!("simulate --system reference --from {seed} --seeds 1 --jobs 1 --shrink-runs 0 --json result.json");
    let mut command = Command::new(&program);
    command.current_dir(&folder).args(arguments.split(' ')).args(options);
    let output = command.output().unwrap_or_else(|error| panic!("build {} first: {error}", program.display()));
    let result = std::fs::read(folder.path().join("result.json"));
    let result = result.unwrap_or_else(|_| panic!("{output:?}"));
    serde_json::from_slice::<Value>(&result).unwrap()["seeds"][seed.to_string()].take()
}

/// The CPU time so far of this process and its children, as Linux counts it.
fn cpu_s() -> f64 {
    const TICKS_PER_SECOND: f64 = 100.0;
    let status = std::fs::read_to_string("/proc/self/stat").unwrap();
    let (_, after_name) = status.rsplit_once(')').unwrap();
    // The fields utime, stime, cutime and cstime.
    let ticks = after_name.split_whitespace().skip(11).take(4);
    ticks.map(|it| it.parse::<f64>().unwrap()).sum::<f64>() / TICKS_PER_SECOND
}

impl Source {
    /// Takes the programs, which runs each of them on the correct model.
    fn measured(name: &'static str, about: &'static str, programs: impl Iterator<Item = Program>) -> Self {
        let started_s = cpu_s();
        let programs = programs.collect();
        let cpu_s = cpu_s() - started_s;
        eprintln!("{name}: {cpu_s:.1} s of CPU");
        Self { name, about, is_random: false, programs, cpu_s }
    }

    pub fn cost(&self) -> usize {
        self.programs.iter().map(|it| it.cost).sum()
    }

    fn random(self) -> Self {
        let is_random = true;
        Self { is_random, ..self }
    }
}

const CASE_SOURCES: [(&str, &str); 5] = [
    ("handwritten", "the cases that test one clause each"),
    ("fixed", "the fixed scenarios"),
    ("data sets", "the other cases with generated data"),
    ("situations", "the crossings of situations and paths"),
    ("histories", "the ordinary histories of the promises"),
];

/// One of the names in [`CASE_SOURCES`].
fn source_of(case: &Case) -> &'static str {
    if case.id.contains("/ordinary-history") {
        "histories"
    } else if case.id.contains("/situation-") {
        "situations"
    } else if case.kind().is_fixed() {
        "fixed"
    } else if case.kind().is_data_case() || case.has_generated_data() {
        "data sets"
    } else {
        "handwritten"
    }
}

/// Some cases of the catalogue.
pub fn of_cases(name: &'static str, cases: impl Iterator<Item = &'static Case>) -> Source {
    Source::measured(name, "", cases.map(Program::of_case))
}

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    args: ExploreArgs,
}

fn block_on<T>(work: impl Future<Output = T>) -> T {
    runner::runtime().block_on(Box::pin(work))
}

pub fn planned_run() -> &'static PlannedRun {
    let args = CommandLine::parse_from(["explore", "--endpoint", "model"]).args;
    Box::leak(Box::new(block_on(PlannedRun::new(args, SEED, false)).unwrap()))
}

/// Runs each recovery program once on the correct model, and panics if it fails.
pub fn recovery_programs(run: &'static PlannedRun, corpus: &'static Corpus) -> impl Iterator<Item = Program> {
    let programs = block_on(run.recovery_programs()).into_iter().enumerate();
    programs.map(move |(number, program)| {
        Program::of_harness(format!("program {number}"), move |target| {
            let exploration = block_on(run.run_recovery(&program, target, Arc::default()));
            run.failure_reports(&exploration.unwrap(), corpus).is_some()
        })
    })
}

/// Runs every program of every source once, on the correct model.
pub fn all(corpus: &'static Corpus) -> Vec<Source> {
    let mut sources = Vec::from(CASE_SOURCES.map(|(name, about)| {
        let cases = corpus.cases.iter().filter(|case| source_of(case) == name);
        Source::measured(name, about, cases.map(Program::of_case))
    }));

    let run = planned_run();
    let items = block_on(run.item_programs()).into_iter().enumerate();
    let items = items.map(|(number, program)| {
        Program::of_harness(format!("program {number}"), move |target| {
            let exploration = block_on(run.run_items(&program, target));
            run.failure_reports(&exploration, corpus).is_some()
        })
    });
    let seeds = SIMULATED_SEEDS.map(Program::of_simulation);
    sources.extend([
        Source::measured("machine", "the recovery programs of `explore --seed 7`", recovery_programs(run, corpus))
            .random(),
        Source::measured("items", "the item programs of `explore --seed 7`", items).random(),
        Source::measured("simulation", "the seeds of a plain `simulate`", seeds).random(),
    ]);
    sources
}
