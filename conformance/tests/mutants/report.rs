//! Reports which cases catch which mutant.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Instant;

use lookback_cases::case::Case;

use crate::mutant::{Layer, Mutant};
use crate::runner;

/// The maximum number of case ids listed in one row of the printed table.
const LISTED_CASES_MAX: usize = 4;

/// Which cases run against each mutant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum CaseScope {
    /// The cases that cite the clause that the mutant violates. Takes seconds.
    Citing,
    /// All cases. Takes many minutes on all cores.
    Every,
}

/// The ids of the cases that fail on a mutant: (cases that cite the clause it violates, other cases).
type Failures = (Vec<String>, Vec<String>);

/// Prints a Markdown table of mutants, clauses and the cases that fail, then the cases that never fail.
pub fn print(mutants: &[Mutant], cases: &[Case], case_scope: CaseScope) {
    let outcomes = run_in_parallel(mutants, cases, case_scope);
    println!(
        "| mutant | clause | what it does | cases citing the clause that fail | others that fail |"
    );
    println!("|---|---|---|---|---|");
    for (mutant, (citing_failures, other_failures)) in mutants.iter().zip(&outcomes) {
        let Mutant {
            name,
            clause,
            description,
            ..
        } = mutant;
        let (citing_failures, other_failures) = (format_ids(citing_failures), other_failures.len());
        println!("| {name} | {clause} | {description} | {citing_failures} | {other_failures} |");
    }
    let caught = outcomes
        .iter()
        .filter(|(citing_failures, _)| !citing_failures.is_empty())
        .count();
    println!("\n{caught} of {} mutants are caught.\n", mutants.len());
    let failed = outcomes
        .iter()
        .flat_map(|(citing_failures, other_failures)| citing_failures.iter().chain(other_failures));
    let failed: BTreeSet<&String> = failed.collect();
    let never_failed = cases.iter().filter(|case| !failed.contains(&case.id));
    let never_failed: Vec<&Case> = never_failed.collect();
    let (count, total) = (never_failed.len(), cases.len());
    println!("{count} of {total} cases fail on no mutant:");
    for case in never_failed {
        let note = match case.unspecified {
            Some(_) => " (unspecified: it never fails)",
            None => "",
        };
        println!("- {}{note}", case.id);
    }
}

/// Runs each mutant against its cases, on all cores.
fn run_in_parallel(mutants: &[Mutant], cases: &[Case], case_scope: CaseScope) -> Vec<Failures> {
    let next = AtomicUsize::new(0);
    let outcomes: Vec<OnceLock<Failures>> = mutants.iter().map(|_| OnceLock::new()).collect();
    let work = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(mutant) = mutants.get(index) else {
                return;
            };
            let started = Instant::now();
            outcomes[index].get_or_init(|| failures(mutant, cases, case_scope));
            eprintln!("{:6.1} s  {}", started.elapsed().as_secs_f64(), mutant.name);
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let outcomes = outcomes.into_iter();
    outcomes.map(|it| it.into_inner().unwrap()).collect()
}

fn failures(mutant: &Mutant, cases: &[Case], case_scope: CaseScope) -> Failures {
    let cases_citing = crate::cases_citing(mutant.clause, cases);
    // An HTTP mutant affects every case alike, so the citing cases are enough.
    let citing_only = case_scope == CaseScope::Citing || matches!(mutant.layer, Layer::Http(_));
    let runs = match citing_only {
        true => runner::run(&mutant.layer, &cases_citing),
        false => runner::run(&mutant.layer, &cases.iter().collect::<Vec<_>>()),
    };
    let cites_clause = |id: &String| cases_citing.iter().any(|case| case.id == *id);
    runner::failures(&runs).into_iter().partition(cites_clause)
}

fn format_ids(ids: &[String]) -> String {
    match ids.split_at_checked(LISTED_CASES_MAX) {
        Some((first, rest @ [_, ..])) => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        _ if ids.is_empty() => "**none**".to_owned(),
        _ => ids.join(", "),
    }
}
