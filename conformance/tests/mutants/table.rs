//! Finds out which source of programs catches which mutant, and writes that into `sources.md`.
//!
//! Each program first runs on the correct model, which shows what it calls and what it costs. For a mutant, a source then runs its
//! programs from the likeliest on, until one fails or its budget is spent.
//!
//! The variables `SAMPLE` and `BUDGET` limit the number of mutants and that budget. Without them the table is complete, which takes
//! many CPU hours. The file is written after each mutant, so a run that is stopped leaves a smaller sample.

mod file;
mod sources;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use libtest_mimic::Trial;
use lookback_cases::corpus::Corpus;
use lookback_check::check::SmokeProfile;
use lookback_formats::Md5;

use crate::prelude::*;
use file::{Cell, Row, Table};
use sources::{Outcome, Program, Source};

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/mutants/sources.md");
/// The futures of the runner are large in an unoptimised build.
const STACK_BYTES: usize = 16 << 20;

struct Search {
    sources: Vec<Source>,
    /// For the name of a mutant, the id of a case that another test expects to catch it.
    catchers: BTreeMap<String, String>,
    /// A source starts no further program on a mutant once their costs add up to this.
    budget: Option<usize>,
}

impl Search {
    fn new(corpus: &'static Corpus, smoke: &SmokeProfile, budget: Option<usize>) -> Self {
        let mut catchers = BTreeMap::from_iter(crate::data::catchers(smoke));
        for (id, names) in &smoke.cases {
            catchers.extend(names.iter().map(|name| (name.clone(), id.clone())));
        }
        Self {
            sources: sources::all(corpus),
            catchers,
            budget,
        }
    }

    fn cell(&self, mutant: &Mutant, source: &Source) -> Cell {
        let mut programs = Vec::from_iter(source.programs.iter().filter(|it| it.meets(mutant)));
        programs.sort_by_cached_key(|it| (Reverse(self.likelihood(mutant, it)), it.cost));
        let (mut cost, mut has_panicked) = (0, false);
        for program in programs {
            if self.budget.is_some_and(|max| cost >= max) {
                return Cell::Open;
            }
            cost += program.cost;
            // A mutant may not be written for the requests of this program.
            let outcome = catch_unwind(AssertUnwindSafe(|| program.run(mutant)));
            match outcome.unwrap_or(Outcome::Panics) {
                Outcome::Fails => return Cell::Caught(program.id.clone()),
                Outcome::Inexpressible => return Cell::Inexpressible,
                Outcome::Panics => has_panicked = true,
                Outcome::Passes => {}
            }
        }
        if has_panicked {
            Cell::Open
        } else {
            Cell::Missed
        }
    }

    /// The signs that a program catches a mutant, from the strongest.
    fn likelihood(&self, mutant: &Mutant, program: &Program) -> (bool, bool, usize) {
        let is_known_catcher = self.catchers.get(mutant.name) == Some(&program.id);
        let cites_clause = program.clauses.iter().any(|it| it == mutant.clause);
        let name_and_clause = format!("{} {}", mutant.name, mutant.clause);
        let shared_word_count = words(&name_and_clause).intersection(&program.words).count();
        (is_known_catcher, cites_clause, shared_word_count)
    }

    /// Runs the mutants on all cores. `on_progress` gets the table of the first so many, whenever that has grown.
    fn table(&self, mutants: &[&Mutant], on_progress: impl Fn(&Table) + Sync) -> Table<'_> {
        let next_index = AtomicUsize::new(0);
        let empty = Table::new(&self.sources, self.budget);
        let progress = Mutex::new((empty, BTreeMap::new()));
        let work = || {
            loop {
                let index = next_index.fetch_add(1, Ordering::Relaxed);
                let Some(mutant) = mutants.get(index) else {
                    return;
                };
                let cells = self.sources.iter().map(|it| self.cell(mutant, it));
                let row = Row::new(mutant, cells.collect());
                let (table, early_rows) = &mut *progress.lock().unwrap();
                early_rows.insert(index, row);
                while let Some(row) = early_rows.remove(&table.rows.len()) {
                    table.rows.push(row);
                    on_progress(table);
                }
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
                let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
                thread.spawn_scoped(scope, work).unwrap();
            }
        });
        progress.into_inner().unwrap().0
    }
}

/// The words of a name, an id or a name in camel case, in lower case. Numbers and the shortest words are left out.
fn words(text: &str) -> BTreeSet<String> {
    let mut spaced = String::new();
    for character in text.chars() {
        if character.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(character);
    }
    let words = spaced.split(|it: char| !it.is_alphabetic());
    let telling = words.filter(|word| word.len() > 2 && *word != "the");
    telling.map(str::to_lowercase).collect()
}

/// Measures a sample of the mutants, and writes the table.
pub fn write(corpus: &'static Corpus, smoke: &SmokeProfile) {
    let limit = |name: &str| {
        let number = std::env::var(name).ok()?.parse::<usize>();
        Some(number.unwrap_or_else(|_| panic!("{name} has to be a number")))
    };
    let mut mutants = Vec::from_iter(lookback_mutants::all());
    mutants.sort_by_cached_key(|mutant| Md5::of(mutant.name).to_hex());
    mutants.truncate(limit("SAMPLE").unwrap_or(usize::MAX));
    let search = Search::new(corpus, smoke, limit("BUDGET"));
    search.table(&mutants, |table| {
        std::fs::write(PATH, table.text()).unwrap();
        eprintln!("{} of {} mutants", table.rows.len(), mutants.len());
    });
}

/// The test that measures the mutants of the file again. Cases have to catch each mutant that they did. Random programs change with
/// their generators, so only the number of their catches counts.
pub fn verification(corpus: &'static Corpus, smoke: &'static SmokeProfile) -> Trial {
    let verify = move || {
        let (budget, recorded) = file::read(&std::fs::read_to_string(PATH).unwrap());
        let named = |row: &Row| lookback_mutants::named(&row.mutant).expect(&row.mutant);
        let mutants = Vec::from_iter(recorded.iter().map(named));
        assert!(!mutants.is_empty(), "{PATH} has no rows");
        let search = Search::new(corpus, smoke, budget);
        let measured = search.table(&mutants, |_| {}).rows;

        let mut losses = Vec::new();
        for (column, source) in search.sources.iter().enumerate() {
            let caught = |rows: &[Row]| {
                let caught = rows.iter().filter(|row| row.cells[column].is_caught());
                BTreeSet::from_iter(caught.map(|row| row.mutant.clone()))
            };
            let (before, now) = (caught(&recorded), caught(&measured));
            let lost = Vec::from_iter(before.difference(&now));
            let is_made_up_for = source.is_random && now.len() >= before.len();
            if !lost.is_empty() && !is_made_up_for {
                losses.push(format!("{}: {lost:?}", source.name));
            }
        }
        assert!(
            losses.is_empty(),
            "no longer caught: {losses:#?}\nIf that is intended, write {PATH} again with the command that it gives."
        );
    };
    crate::trial("sources-catch-what-their-table-says", verify).with_ignored_flag(true)
}
