//! Finds out which source of programs catches which mutant, and writes that into `sources.md`.
//!
//! Each program first runs on the correct model, which shows what it calls and what it costs. On a mutant, each source
//! then runs its likeliest programs, until one fails or a small budget is spent. While fewer than two sources have
//! caught the mutant, the others go on with all their programs. So the table is exact about what a source alone
//! catches.
//!
//! All mutants take a few CPU hours, and `SAMPLE=N` takes only so many. The file is written after each, so a run can be
//! stopped.

mod file;
mod sources;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use libtest_mimic::Trial;
use lookback_case_format::corpus::Corpus;
use lookback_check::check::SmokeProfile;
use lookback_formats::Md5;

use crate::prelude::*;
use file::{Cell, Row, Table};
use sources::{Outcome, Program, Source};

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/mutants/sources.md");
/// The cost of the programs that every source runs on every mutant, unless one fails earlier.
const BUDGET: usize = 2_000;
/// The futures of the runner are large in an unoptimised build.
const STACK_BYTES: usize = 16 << 20;

/// The search of one source for a program that fails on one mutant.
struct Hunt<'s> {
    mutant: &'s Mutant,
    /// The programs that have not run yet, the likeliest last.
    waiting: Vec<&'s Program>,
    has_panicked: bool,
    cell: Cell,
}

impl Hunt<'_> {
    /// Runs programs until the cell is decided, or their costs add up to `budget`.
    fn go_on(&mut self, budget: usize) {
        let mut cost = 0;
        while self.cell == Cell::Open && cost < budget {
            let Some(program) = self.waiting.pop() else {
                self.cell = if self.has_panicked { Cell::Inexpressible } else { Cell::Missed };
                return;
            };
            cost += program.cost;
            // A mutant may not be written for the requests of this program.
            let outcome = catch_unwind(AssertUnwindSafe(|| program.run(self.mutant)));
            match outcome.unwrap_or(Outcome::Panics) {
                Outcome::Fails => self.cell = Cell::Caught(program.id.clone()),
                Outcome::Inexpressible => self.cell = Cell::Inexpressible,
                Outcome::Panics => self.has_panicked = true,
                Outcome::Passes => {}
            }
        }
    }
}

struct Search {
    sources: Vec<Source>,
    /// For the name of a mutant, the id of a case that another test expects to catch it.
    catchers: BTreeMap<String, String>,
}

impl Search {
    fn new(sources: Vec<Source>, smoke: &SmokeProfile) -> Self {
        let mut catchers = BTreeMap::from_iter(crate::data::catchers(smoke));
        for (id, names) in &smoke.cases {
            catchers.extend(names.iter().map(|name| (name.clone(), id.clone())));
        }
        Self { sources, catchers }
    }

    fn hunt<'s>(&self, mutant: &'s Mutant, source: &'s Source) -> Hunt<'s> {
        let mut waiting = Vec::from_iter(source.programs.iter().filter(|it| it.meets(mutant)));
        waiting.sort_by_cached_key(|it| (self.likelihood(mutant, it), Reverse(it.cost)));
        Hunt { mutant, waiting, has_panicked: false, cell: Cell::Open }
    }

    fn row(&self, mutant: &Mutant) -> Row {
        let mut hunts = Vec::from_iter(self.sources.iter().map(|it| self.hunt(mutant, it)));
        for hunt in &mut hunts {
            hunt.go_on(BUDGET);
        }
        let mut cheapest_first = Vec::from_iter(0..hunts.len());
        cheapest_first.sort_by_key(|column| self.sources[*column].cost());
        for column in cheapest_first {
            let catch_count = hunts.iter().filter(|it| it.cell.is_caught()).count();
            if catch_count < 2 {
                hunts[column].go_on(usize::MAX);
            }
        }
        Row::new(mutant, hunts.into_iter().map(|it| it.cell).collect())
    }

    /// Whether any program of a source fails on the mutant of a row.
    fn catches(&self, source: &Source, row: &Row) -> bool {
        let mutant = lookback_mutants::named(&row.mutant).expect(&row.mutant);
        let mut hunt = self.hunt(mutant, source);
        // A program that has caught the mutant before runs first.
        let is_recorded = |program: &&Program| row.cells.contains(&Cell::Caught(program.id.clone()));
        hunt.waiting.sort_by_key(is_recorded);
        hunt.go_on(usize::MAX);
        hunt.cell.is_caught()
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
    fn measure(&self, mutants: &[&Mutant], on_progress: impl Fn(&Table) + Sync) {
        let next_index = AtomicUsize::new(0);
        let empty = Table::new(&self.sources);
        let progress = Mutex::new((empty, BTreeMap::new()));
        let work = || {
            loop {
                let index = next_index.fetch_add(1, Ordering::Relaxed);
                let Some(mutant) = mutants.get(index) else {
                    return;
                };
                let row = self.row(mutant);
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
    let sample = std::env::var("SAMPLE").map(|it| it.parse().expect("SAMPLE has to be a number"));
    let mut mutants = Vec::from_iter(lookback_mutants::all());
    mutants.sort_by_cached_key(|mutant| Md5::of(mutant.name).to_hex());
    mutants.truncate(sample.unwrap_or(usize::MAX));
    let search = Search::new(sources::all(corpus), smoke);
    search.measure(&mutants, |table| {
        std::fs::write(PATH, table.text()).unwrap();
        eprintln!("{} of {} mutants", table.rows.len(), mutants.len());
    });
}

/// The test that each source still catches what the file says. Random programs change with their generators, so their
/// source may make up for a mutant with another.
pub fn verification(corpus: &'static Corpus, smoke: &'static SmokeProfile) -> Trial {
    let verify = move || {
        let rows = file::read_rows(&std::fs::read_to_string(PATH).unwrap());
        assert!(!rows.is_empty(), "{PATH} has no rows");
        let search = Search::new(sources::all(corpus), smoke);
        let mut losses = Vec::new();
        for (column, source) in search.sources.iter().enumerate() {
            let (caught, others): (Vec<&Row>, Vec<&Row>) = rows.iter().partition(|row| row.cells[column].is_caught());
            let lost = caught.into_iter().filter(|row| !search.catches(source, row));
            let lost = Vec::from_iter(lost.map(|row| &row.mutant));
            let missed = others.into_iter().filter(|row| source.is_random && row.cells[column] == Cell::Missed);
            let gained = missed.filter(|row| search.catches(source, row));
            if gained.take(lost.len()).count() < lost.len() {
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

/// The model that the runner compares fields with makes ARNs as the service does here, so that one ARN may stand for
/// different jobs on the two sides.
pub fn first_runs_pass(corpus: &'static Corpus) -> Trial {
    crate::trial("recovery-programs-pass-their-first-run", move || {
        assert!(sources::recovery_programs(sources::planned_run(), corpus).count() > 40);
    })
}

/// The test that `--profile gate` catches each mutant that a case of smoke catches which it leaves out.
pub fn gate_verification(corpus: &'static Corpus, smoke: &'static SmokeProfile) -> Trial {
    let verify = move || {
        let (gate, others): (Vec<_>, Vec<_>) = corpus.cases.iter().partition(|it| smoke.gate_includes(it));
        let left_out = others.into_iter().filter(|it| smoke.includes(&it.id));
        let search = Search::new(Vec::new(), smoke);
        let (gate, left_out) = (sources::of_cases("gate", gate.into_iter()), sources::of_cases("left out", left_out));
        let is_lost = |mutant: &&Mutant| {
            let (mut in_gate, mut elsewhere) = (search.hunt(mutant, &gate), search.hunt(mutant, &left_out));
            in_gate.go_on(BUDGET);
            if !in_gate.cell.is_caught() {
                elsewhere.go_on(usize::MAX);
            }
            if elsewhere.cell.is_caught() {
                in_gate.go_on(usize::MAX);
            }
            elsewhere.cell.is_caught() && !in_gate.cell.is_caught()
        };
        let lost = lookback_mutants::all().iter().filter(is_lost).map(|it| it.name);
        assert_eq!(Vec::from_iter(lost), [""; 0]);
    };
    crate::trial("gate-catches-what-smoke-catches", verify).with_ignored_flag(true)
}
