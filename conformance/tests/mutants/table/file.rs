//! The table of sources and mutants, as Markdown.

use super::sources::Source;
use crate::prelude::*;

const ROWS_HEADING: &str = "## Mutants";

const LEGEND: &str = "\
A cell names the first program that has failed on the mutant, which may be for a side effect of the mutant. `-`: all programs pass.
`?`: the likeliest pass, and the others have not run, because two other sources catch the mutant. `n/a`: the source cannot express
the mutant, or the mutant panics on its requests.";

/// What a source makes of a mutant.
#[derive(PartialEq)]
pub enum Cell {
    /// With the id of a program that fails.
    Caught(String),
    Missed,
    /// No program has failed, but not all have run.
    Open,
    Inexpressible,
}

impl Cell {
    pub fn is_caught(&self) -> bool {
        matches!(self, Self::Caught(_))
    }

    fn text(&self) -> &str {
        match self {
            Self::Caught(id) => id,
            Self::Missed => "-",
            Self::Open => "?",
            Self::Inexpressible => "n/a",
        }
    }

    fn read(text: &str) -> Self {
        let mut marks = [Self::Missed, Self::Open, Self::Inexpressible].into_iter();
        let mark = marks.find(|it| it.text() == text);
        mark.unwrap_or_else(|| Self::Caught(text.to_owned()))
    }
}

pub struct Row {
    pub mutant: String,
    /// One for each source.
    pub cells: Vec<Cell>,
}

impl Row {
    pub fn new(mutant: &Mutant, cells: Vec<Cell>) -> Self {
        let mutant = mutant.name.to_owned();
        Self { mutant, cells }
    }

    fn catch_count(&self) -> usize {
        self.cells.iter().filter(|it| it.is_caught()).count()
    }
}

pub struct Table<'s> {
    sources: &'s [Source],
    pub rows: Vec<Row>,
}

impl<'s> Table<'s> {
    pub fn new(sources: &'s [Source]) -> Self {
        Self { sources, rows: Vec::new() }
    }

    pub fn text(&self) -> String {
        let (coverage, summary, rows) = (self.coverage(), self.summary(), self.rows_text());
        format!(
            "# Which source of programs catches which mutant\n\n{coverage}\n\n## Sources\n\n{summary}\n{ROWS_HEADING}\n\n{LEGEND}\n\n{rows}"
        )
    }

    /// The command that writes the file, and what it covers.
    fn coverage(&self) -> String {
        let (count, total) = (self.rows.len(), lookback_mutants::all().len());
        let (mut sample, mut covered) = (String::new(), format!("It covers all {total} mutants."));
        if count < total {
            sample = format!("SAMPLE={count} ");
            covered = format!(
                "It covers **a sample: {count} of {total} mutants**, the first by the MD5 of their names. So it cannot show that a source earns nothing."
            );
        }
        format!(
            "[`table.rs`](table.rs) writes this file, and `.ci/run full` fails if a source catches less.\n{covered}\n\n```sh\n\
             cargo build --profile ci --features slow --bin lookback-simulate\n\
             {sample}LOOKBACK_MUTANTS=table cargo test --profile ci --features slow --test mutants\n```"
        )
    }

    fn summary(&self) -> String {
        let mut text = line(["source", "what it is", "programs", "cost", "CPU s", "caught", "alone", "missed", "open"]);
        text += &line(["---", "---"].into_iter().chain(["---:"; 7]));
        for (column, source) in self.sources.iter().enumerate() {
            let count = |holds: &dyn Fn(&Row, &Cell) -> bool| {
                let rows = self.rows.iter();
                rows.filter(|row| holds(row, &row.cells[column])).count().to_string()
            };
            let is_alone = |row: &Row, cell: &Cell| cell.is_caught() && row.catch_count() == 1;
            text += &line([
                source.name.to_owned(),
                source.about.to_owned(),
                source.programs.len().to_string(),
                source.cost().to_string(),
                format!("{:.1}", source.cpu_s),
                count(&|_, cell| cell.is_caught()),
                count(&is_alone),
                count(&|_, cell| *cell == Cell::Missed),
                count(&|_, cell| *cell == Cell::Open),
            ]);
        }
        let uncaught_count = self.rows.iter().filter(|it| it.catch_count() == 0).count();
        text + &format!(
            "\nCost and CPU time are those of one run of all programs on the correct model, in the build that wrote this file.\n\
             A call costs 1, and outside the simulation 1 more for each 4 KiB that it moves.\n\
             *Alone*: no program of another source catches the mutant. *Open* counts the cells `?`, so *caught* is a lower bound.\n\
             Mutants that no source catches: {uncaught_count}.\n"
        )
    }

    fn rows_text(&self) -> String {
        let names = self.sources.iter().map(|it| it.name);
        let mut text = line(["mutant"].into_iter().chain(names));
        text += &line(vec!["---"; 1 + self.sources.len()]);
        let mut rows = Vec::from_iter(&self.rows);
        rows.sort_by_key(|row| &row.mutant);
        for row in rows {
            let cells = row.cells.iter().map(Cell::text);
            text += &line([row.mutant.as_str()].into_iter().chain(cells));
        }
        text
    }
}

fn line<T: AsRef<str>>(cells: impl IntoIterator<Item = T>) -> String {
    let cells = cells.into_iter().map(|it| format!("| {} ", it.as_ref()));
    String::from_iter(cells) + "|\n"
}

/// The rows of a file.
pub fn read_rows(text: &str) -> Vec<Row> {
    let (_, rows) = text.split_once(ROWS_HEADING).unwrap();
    // The first two lines are the table's head.
    let lines = rows.lines().filter(|line| line.starts_with('|')).skip(2);
    let rows = lines.map(|line| {
        let mut cells = line.trim_matches('|').split('|').map(str::trim);
        Row { mutant: cells.next().unwrap().to_owned(), cells: cells.map(Cell::read).collect() }
    });
    rows.collect()
}
