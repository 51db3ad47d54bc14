//! Mutation tests for the conformance test cases in `corpus/cases`.
//!
//! The mutants are in the crate `lookback-mutants`. Those of its module `catalogue` cover every mistake in
//! `corpus/clauses/common-mistakes.json` whose clause has cases. A mutant is caught when a case **that cites the clause
//! that the mutant violates** fails in its steps, not in its setup. The unmodified model must fail no case in the same
//! harness.
//!
//! - [`model`]: makes a target out of a mutant;
//! - [`data`]: defects in restored, exported and imported items, for the cases with generated data;
//! - [`control`]: a defect of the live table is never blamed on a path, and hides none of a path;
//! - [`evidence`]: the runner gathers what blame needs, and the table of paths gives the true reason;
//! - [`fields`]: `explore` names each wrong field of a recovery's responses and files;
//! - [`events`]: each event of a scenario about survival can fail it;
//! - [`gate`]: what expectations make of a mutant; [`baseline`]: what a comparison of two builds makes of several;
//! - [`kept`]: the defects that must break a row of `check --profile promises`, and the habits that must not;
//! - [`quick_profile`]: the defects that `check --profile quick` must catch on any emulator;
//! - [`smoke`]: computes the cases of `check --profile smoke` from the mutants;
//! - [`written`]: the pytest file of a mutant fails on it, and passes without it;
//! - [`runner`]: runs cases on a mutant; [`table`]: which source of programs catches which mutant.
//!
//! ```text
//! cargo test --features slow --test mutants                # one test for each mutant
//! cargo test --features slow --test mutants -- incremental # mutants with this in their name
//! LOOKBACK_MUTANTS=gate cargo test --features slow --test mutants    # the quick profile over HTTP, in real time
//! LOOKBACK_MUTANTS=smoke cargo test --features slow --test mutants   # writes corpus/profiles/smoke.json
//! LOOKBACK_MUTANTS=table cargo test --features slow --test mutants   # writes sources.md
//! ```
//!
//! If a mutant is not caught, add a case; do not change the mutant.
#![cfg(test)]

mod baseline;
mod blame;
mod cited;
mod control;
mod culprits;
mod data;
mod dimensions;
mod events;
mod evidence;
mod faults;
mod fields;
mod gate;
mod goals;
#[path = "../hooks/mod.rs"]
mod hooks;
mod kept;
mod live_tables;
mod model;
mod paging;
mod programs;
mod promises;
mod quick_profile;
mod rejections;
mod runner;
mod scenarios;
mod shared_prefix;
mod smoke;
mod table;
mod written;

use std::path::Path;

use libtest_mimic::{Arguments, Trial};
use lookback_allocator as _;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_check::check::SmokeProfile;
use lookback_judge::stored::Failure;
use lookback_mutants::catalogue::{
    self, backups, content, export_files, item_reads, item_values, item_writes, legacy, list_backups, recovery,
    restore, restored_settings, transactions,
};
use lookback_mutants::mutant::{self, Layer, Mutant};
use lookback_mutants::{json, prelude};
use lookback_runner::run::{CaseResult, Verdict};
use serde_json::Value;

fn main() {
    let arguments = Arguments::from_args();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../corpus");
    let source = Source::Folder(folder.clone());
    let whole_corpus = lookback_case_format::corpus::shared().unwrap();
    let smoke: &'static SmokeProfile = Box::leak(Box::new(SmokeProfile::read(&source).unwrap()));
    // Cases with generated data are slow, and have mutants of their own.
    let generated_data_cases = whole_corpus.part(|it| it.has_generated_data()).cases;
    // So have those with the ordinary history.
    let corpus = whole_corpus.part(|case| !case.has_generated_data() && !case.id.contains("/ordinary-history"));
    // Leaked, because the tests need `'static` references.
    let corpus: &'static Corpus = Box::leak(Box::new(corpus));
    let mutants: &'static [Mutant] = catalogue::mutants().leak();
    match std::env::var("LOOKBACK_MUTANTS").as_deref() {
        Ok("gate") => return quick_profile::run_in_real_time(mutants),
        Ok("smoke") => return smoke::write(mutants, whole_corpus, &folder),
        Ok("table") => return table::write(whole_corpus, smoke),
        _ => {}
    }
    let mut trials = vec![
        trial("the-unmodified-model-fails-no-case", || {
            rejections::assert_messages_stay(|model| assert_no_case_fails(model, corpus.cases.iter().collect()))
        }),
        // Only the clauses of HTTP mutants need the server; the test above covers the others.
        trial("the-unmodified-server-fails-no-case", || {
            let over_http = |mutant: &&Mutant| matches!(mutant.layer, Layer::Http(_));
            let clauses = mutants.iter().filter(over_http).map(|mutant| mutant.clause);
            let cases = clauses.flat_map(|clause| cases_citing(clause, &corpus.cases));
            assert_no_case_fails(&Layer::Http(|_, _| {}), cases.collect())
        }),
        trial("common-mistakes-have-mutants", move || assert_common_mistakes_have_mutants(mutants, corpus, &source)),
        trial("clauses-are-known", || assert_clauses_are_known(corpus)),
        table::first_runs_pass(whole_corpus),
        table::verification(whole_corpus, smoke),
        table::gate_verification(whole_corpus, smoke),
    ];
    trials.extend(quick_profile::trials(mutants, corpus));
    trials.extend(promises::trials(corpus));
    trials.extend(kept::trials(mutants));
    trials.push(written::proof(mutants, corpus));
    trials.push(paging::trial(mutants, corpus));
    trials.extend(blame::trials());
    trials.extend(faults::trials(corpus));
    trials.extend(goals::trials());
    trials.extend(baseline::trials(&corpus.cases));
    trials.extend(control::trials(whole_corpus));
    trials.extend(evidence::trials(whole_corpus));
    trials.extend(events::trials(whole_corpus));
    trials.extend(scenarios::trials(whole_corpus));
    trials.extend(culprits::trials(whole_corpus));
    trials.extend(programs::trials(whole_corpus));
    trials.extend(fields::trials());
    trials.extend(dimensions::trials(whole_corpus));
    trials.extend(shared_prefix::trials(whole_corpus));
    trials.extend(gate::trials(whole_corpus));
    let stored_gate = Box::leak(Box::new(gate::of_release(whole_corpus)));
    trials.extend(data::trials(generated_data_cases.leak(), smoke, stored_gate));
    trials.extend(smoke::trials(mutants, whole_corpus, smoke, folder));
    let mutant_trial = |mutant: &'static Mutant| trial(mutant.name, || assert_caught(mutant, &corpus.cases, smoke));
    trials.extend(mutants.iter().map(mutant_trial));
    libtest_mimic::run(&arguments, trials).exit();
}

/// A test that fails if `check` panics.
fn trial(name: impl Into<String>, check: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || {
        check();
        Ok(())
    })
}

/// Asserts that at least one case that cites the mutant's clause fails on the mutant.
fn assert_caught(mutant: &Mutant, cases: &[Case], smoke: &SmokeProfile) {
    let runs = runner::run(&mutant.layer, &cases_citing(mutant.clause, cases));
    // A failure in the setup of a case says nothing about its clause.
    let fails = |run: &CaseResult| {
        let failure = run.failure.as_ref().map(Failure::from);
        failure.is_some_and(|failure| failure.step.starts_with("steps/"))
    };
    assert!(
        runs.iter().any(fails),
        "not caught: {}\nno case that cites {} fails:\n{}",
        mutant.description,
        mutant.clause,
        format_verdicts(&runs)
    );
    cited::assert_own_clause(mutant, cases, &runs);
    control::assert_live_table_is_not_blamed(mutant, &runs);
    control::assert_path_stays_blamed(mutant, cases, &runs);
    smoke::assert_catches_if_data_is_wrong(smoke, mutant, cases, &runs);
}

/// The cases that cite a clause.
fn cases_citing<'a>(clause: &str, cases: &'a [Case]) -> Vec<&'a Case> {
    let cites = |case: &&Case| case.clauses.iter().any(|cited| cited == clause);
    cases.iter().filter(cites).collect()
}

/// Checks that nothing fails without a mutation, so that a mutant's failures are due to its defect.
fn assert_no_case_fails(layer: &Layer, mut cases: Vec<&Case>) {
    cases.sort_by_key(|case| &case.id);
    cases.dedup_by_key(|case| &case.id);
    let over_http = matches!(layer, Layer::Http(_));
    let mut runs = runner::run(layer, &cases);
    runs.retain(|run| match run.verdict {
        Verdict::Pass | Verdict::Unspecified => false,
        Verdict::Unsupported => over_http,
        Verdict::Fail | Verdict::Indeterminate | Verdict::Pending => true,
    });
    assert!(runs.is_empty(), "{}", format_verdicts(&runs));
}

/// Formats each run's verdict and failure, one per line.
fn format_verdicts(runs: &[CaseResult]) -> String {
    let lines = runs.iter().map(|run| {
        let failure_text = run.failure.as_ref().map(|it| format!(": {:?}", Failure::from(it)));
        format!("{} {}{}", run.verdict.word(), run.id, failure_text.unwrap_or_default())
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Each wrong behaviour that was seen in mocks and emulators has a mutant, as soon as its clause has cases.
fn assert_common_mistakes_have_mutants(mutants: &[Mutant], corpus: &Corpus, source: &Source) {
    let text = source.file("clauses/common-mistakes.json").unwrap();
    let mistakes: Value = serde_json::from_str(&text.unwrap()).unwrap();
    for mistake in mistakes["mistakes"].as_array().unwrap() {
        let clause = mistake["clause"].as_str().unwrap();
        assert!(
            cases_citing(clause, &corpus.cases).is_empty() || mutants.iter().any(|mutant| mutant.clause == clause),
            "no mutant breaks {clause}: {}",
            mistake["wrong"]
        );
    }
}

fn assert_clauses_are_known(corpus: &Corpus) {
    for Mutant { name, clause, .. } in lookback_mutants::all() {
        let exists = corpus.clauses.contains_key(*clause);
        assert!(exists, "{name} breaks the unknown clause {clause}");
    }
}
