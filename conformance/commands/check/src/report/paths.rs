//! The table "what comes back": for each service, whether the *live table* (the one that clients write to) is right,
//! and whether each recovery path brings back what the live table held.
//!
//! Each case [shows](Shows) something, such as right or wrong data, and a [`Cell`] combines the cases of one path. The
//! code follows the Markdown layout, with a row for each service and a column for each path.
//!
//! The `data-*` cases send generated edge-case items through each path: unusual keys, extreme values and large sizes.
//!
//! The column `several paths` counts the cases that use more than one path, whichever of them is at fault. Their wrong
//! items also count in the column of the path at fault.

mod counts;
pub(crate) mod coverage;
mod proof;
mod seen;
mod shows;

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::case::dimension::Dimension;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::pattern::difference::shortened;
use lookback_case_format::recovery_paths;
use lookback_command::counted;
use lookback_findings::finding::{Blamed, Findings, RecoveryPath, Tier, Verdict};
use lookback_findings::words;
use lookback_judge::stored::reason::kind_of;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::Expectations;
use lookback_stored_files::expectations::known::KnownFinding;

use super::Report;
use super::case::selector;
use super::causes::most_important;
use super::table::title;
use crate::check::PathQuestion;
pub use counts::table_of_counts;
use shows::{CaseEnding, Shows, against_path, live_defect, of_live_table, of_path};

/// The opening and closing markers around the generated table in a Markdown file.
pub const MARKS: (&str, &str) = ("<!-- paths:begin -->\n", "<!-- paths:end -->");

/// The length limit of the reason why a path is not judged.
const REASON_CHARS_MAX: usize = 240;

/// What the cases show together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PathAnswer {
    RightData,
    /// The live table was right in the recovery cases, but no case about the live table alone has run.
    RightForPaths,
    WrongData,
    WrongResponses,
    NotOffered,
    NotJudged,
    /// Nothing was wrong, but a broken path could have passed every case that ran. The text says what no case has done.
    NotProved(&'static str),
}

/// The table row of one service.
#[derive(Clone, Debug)]
pub struct PathsRow {
    title: String,
    pub(super) cells: Vec<Cell>,
    /// The cases that have kept a path from being judged, each with the name of its cell.
    blocked: Vec<(&'static str, String)>,
    /// The cases that have shown the live table to be wrong.
    live_ids: Vec<String>,
    /// For a report: the defects of the live table, the worst first, each with a case that shows it. The report's
    /// causes may omit such a defect, if a recovery path has a worse one in the same case.
    live_defects: Vec<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Cell {
    /// The name of the path, or `live table`.
    pub name: &'static str,
    answer: PathAnswer,
    /// The number of cases behind a wrong answer.
    wrong_count: usize,
    /// How many of those got no items at all.
    no_data_count: usize,
    /// The number of cases that have shown right or wrong results.
    compared_count: usize,
    was_tried: bool,
    /// The aspects, such as edge-case keys, that were not judged although the answer is "right data".
    unjudged: Vec<Dimension>,
}

/// The columns: each path, then `None` for several paths in one case.
pub(super) fn columns() -> impl Iterator<Item = Option<RecoveryPath>> {
    RecoveryPath::ALL.into_iter().map(Some).chain([None])
}

pub(super) const LIVE_TABLE: &str = "live table";

fn column_name(column: Option<RecoveryPath>) -> &'static str {
    column.map_or("several paths", RecoveryPath::display_name)
}

/// The column in which a case's result counts, if any. `Some(None)` is the column `several paths`.
pub(super) fn column_of(case: &Case) -> Option<Option<RecoveryPath>> {
    if !compares_items(case) {
        return None;
    }
    if case.kind().is_data_case() {
        return columns().find(|it| case.capability() == it.map_or("data-chain", RecoveryPath::group));
    }
    let mut paths = recovery_paths::all_of(case);
    // An incremental export is applied to a full one, so a case with both counts for incremental exports alone.
    if paths.contains(&RecoveryPath::Incremental) {
        paths.remove(&RecoveryPath::Export);
    }
    paths.first().map(|path| (paths.len() == 1).then_some(*path))
}

/// Whether a case counts for this column because its table serves several paths.
pub(super) fn shares(case: &Case, column: Option<RecoveryPath>) -> bool {
    case.has_shared_table() && column.is_some_and(|it| recovery_paths::all_of(case).contains(&it))
}

/// A case, the column in which it counts, and its ending if it has run.
type PlacedCase<'c, 'e> = (&'c Case, Option<Option<RecoveryPath>>, Option<CaseEnding>);

/// The cases that count in a column, each with what it shows there.
fn shown_in<'c>(corpus: &Corpus, cases: &[PlacedCase<'c, '_>], column: Option<RecoveryPath>) -> Vec<(&'c Case, Shows)> {
    let shown = cases.iter().filter_map(|(case, own, ending)| {
        if *own != Some(column) && !shares(case, column) {
            let shows = against_path(corpus, case, column?, ending.as_ref()?);
            return shows.map(|shows| (*case, shows));
        }
        let shows = match ending.as_ref().map(|it| of_path(corpus, case, column, it)) {
            // A case with a shared table may end at any of its paths. The cases that it replaces then say what is left
            // open.
            Some(Shows::NotCompared | Shows::NotOffered) if case.has_shared_table() => None,
            shows => shows,
        };
        Some((*case, shows.unwrap_or(Shows::NotRun)))
    });
    shown.collect()
}

/// The cases that have kept a path from being judged, the most informative first.
fn blocking_ids(mut shown: Vec<(&Case, Shows)>, has_failed: impl Fn(&Case) -> bool) -> Vec<String> {
    shown.retain(|(case, shows)| match shows {
        Shows::Unjudged | Shows::NotCompared => true,
        Shows::NotRun => has_failed(case),
        _ => false,
    });
    shown.sort_by_key(|(case, shows)| (*shows, !case.kind().is_data_case()));
    shown.iter().map(|(case, _)| case.id.clone()).collect()
}

fn compares_items(case: &Case) -> bool {
    case.unspecified.is_none() && recovery_paths::tier_of(case) == Tier::Data
}

/// Lets a run that only has to fill this table skip the remaining cases of a path that has returned wrong data.
pub struct TableOfPaths<'a>(pub &'a Corpus);

impl PathQuestion for TableOfPaths<'_> {
    fn path_of(&self, case: &Case) -> Option<&'static str> {
        column_of(case).map(column_name)
    }

    fn shows_wrong_data(&self, case: &Case, run: &CaseResult) -> bool {
        let ending = CaseEnding::of_run(run);
        let shown = column_of(case).map(|column| of_path(self.0, case, column, &ending));
        matches!(shown, Some(Shows::WrongData | Shows::NoData))
    }
}

impl PathsRow {
    pub fn of_judged(corpus: &Corpus, report: &Report) -> Self {
        let runs: BTreeMap<_, _> = report.cases.iter().map(|case| (&case.id, case)).collect();
        let title = title(&report.target.name, &report.target.versions);
        let ending = |case: &Case| Some(CaseEnding::of_run(runs.get(&case.id)?));
        let mut row = Self::new(title, corpus, ending);
        let mut defects = BTreeMap::new();
        for case in &corpus.cases {
            let findings = match runs.get(&case.id) {
                Some(run) if row.live_ids.contains(&case.id) => run.findings(),
                _ => continue,
            };
            let entries = Vec::from_iter(findings.iter().filter_map(|it| KnownFinding::all_of(it).pop()));
            let all = Vec::from_iter(&entries);
            for (finding, entry) in findings.iter().zip(&entries) {
                // Items that a wrong response explains are listed as that response.
                if entry.blamed != Blamed::MisansweredWrite
                    && let Some(shows) = live_defect(corpus, case, &all, entry)
                {
                    let cause = words::cause(finding).replace("live table: ", "");
                    defects.entry((shows, cause)).or_insert(&case.id);
                }
            }
        }
        let defects = defects.into_iter();
        row.live_defects =
            defects.map(|((_, cause), id)| format!("{cause} ({})", selector(&report.cases, id))).collect();
        row
    }

    /// The row for a file of expected verdicts. Unlisted cases count as passes, unless the file shows that they have
    /// not run.
    pub fn of_expectations(corpus: &Corpus, file: &Expectations) -> Self {
        Self::new(title(&file.target, &file.versions), corpus, |case| {
            let listed = file.expectations.get(&case.id);
            (!file.lacks_verdict_of(&case.id)).then(|| CaseEnding {
                verdict: listed.map_or(Verdict::Pass, |it| it.verdict),
                reason_kind: kind_of(listed.map_or("", |it| &it.reason)),
                differences: file.differences.get(&case.id).cloned(),
                has_evidence_of_blame: file.has_evidence_of_blame(&case.id),
            })
        })
    }

    /// The cases whose failures have kept a path from being judged, except those that then ended in a time-out.
    pub(super) fn blocked_ids(&self, report: &Report) -> Vec<String> {
        let blocked = report.cases.iter().filter(|case| {
            let ending = case.failure.as_ref().map(Findings::ending);
            self.blocked.iter().any(|(_, id)| *id == case.id)
                && ending.is_some_and(|it| it.is_none_or(|(it, _)| it != Verdict::Indeterminate))
        });
        blocked.map(|it| it.id.clone()).collect()
    }

    /// What is wrong with the live table, or why a path is not judged.
    pub(super) fn remarks(&self, cell: &Cell, report: &Report) -> Vec<String> {
        if cell.name == LIVE_TABLE {
            return self.live_defects.clone();
        }
        let mut blocked = self.blocked.iter().filter(|(name, _)| *name == cell.name);
        let remark = blocked.find_map(|(_, id)| {
            let case = report.cases.iter().find(|it| it.id == *id)?;
            let findings = case.findings();
            let unjudged = findings.iter().find(|it| it.blamed == Blamed::Unjudged);
            let ending = case.failure.as_ref().and_then(Findings::ending);
            let why = (unjudged.map(|it| words::cause(it)))
                .or(ending.map(|(_, why)| words::plain_names(&why)))
                .or_else(|| most_important(&findings).map(words::cause))
                .or_else(|| case.why())?;
            Some(format!("{} ({})", shortened(&why, REASON_CHARS_MAX), selector(&report.cases, id)))
        });
        Vec::from_iter(remark)
    }

    /// A selection of cases shows only what it has tried, and a run that has tried no path shows nothing.
    pub(super) fn cells_to_show(&self, report: &Report) -> Vec<&Cell> {
        let has_tried_a_path = self.cells.iter().any(|it| it.was_tried && it.name != LIVE_TABLE);
        let is_selection = report.profile.starts_with("selection");
        let is_shown = |it: &&Cell| has_tried_a_path && (it.was_tried || !is_selection);
        self.cells.iter().filter(is_shown).collect()
    }

    fn new(title: String, corpus: &Corpus, ending: impl Fn(&Case) -> Option<CaseEnding>) -> Self {
        let cases = corpus.cases.iter().filter(|it| compares_items(it));
        let cases = Vec::from_iter(cases.map(|case| (case, column_of(case), ending(case))));
        let mut live = Vec::new();
        let mut live_ids = Vec::new();
        for (case, _, ending) in &cases {
            let shows = ending.as_ref().map(|it| of_live_table(corpus, case, it));
            if matches!(shows, Some(Shows::WrongData | Shows::WrongResponse)) {
                live_ids.push(case.id.clone());
            }
            live.push(shows.unwrap_or(Shows::NotRun));
        }
        let has_own_case = cases.iter().any(|(_, column, ending)| column.is_none() && ending.is_some());
        let (mut cells, mut blocked) = (vec![live_cell(&live, has_own_case)], Vec::new());
        let mut are_exports_offered = true;
        for column in columns() {
            let shown = shown_in(corpus, &cases, column);
            let unloaded = corpus.unloaded.iter().flat_map(|it| &it.paths);
            let unloaded = Vec::from_iter(unloaded.filter(|(own, _)| *own == column).map(|(_, it)| *it));
            let mut cell = path_cell(column, &shown, !unloaded.is_empty());
            if let Some(path) = column.filter(|_| cell.answer == PathAnswer::RightData) {
                let has_ended_early =
                    |case: &Case| !case.has_shared_table() && ending(case).is_some_and(|it| it.is_early());
                cell.unjudged = seen::unjudged(path, &shown, &unloaded, has_ended_early);
            }
            // Cases of incremental exports are skipped without a simulated clock. Both kinds of export use the same
            // operation, so a service without full exports has no incremental ones either.
            match (column, cell.answer) {
                (Some(RecoveryPath::Export), PathAnswer::NotOffered) => are_exports_offered = false,
                (Some(RecoveryPath::Incremental), PathAnswer::NotJudged) if !are_exports_offered => {
                    cell.answer = PathAnswer::NotOffered;
                }
                _ => {}
            }
            if let PathAnswer::NotJudged | PathAnswer::NotProved(_) = cell.answer {
                let has_failed = |case: &Case| ending(case).is_some_and(|it| it.verdict == Verdict::Fail);
                let ids = blocking_ids(shown, has_failed);
                blocked.extend(ids.into_iter().map(|id| (cell.name, id)));
            }
            cells.push(cell);
        }
        Self { title, cells, blocked, live_ids, live_defects: Vec::new() }
    }
}

impl Cell {
    fn new(name: &'static str, answer: PathAnswer, shown: &[Shows]) -> Self {
        let count = |wanted: &[Shows]| shown.iter().filter(|it| wanted.contains(it)).count();
        let wrong = [Shows::WrongData, Shows::NoData, Shows::WrongResponse];
        Self {
            name,
            answer,
            wrong_count: match answer {
                PathAnswer::WrongResponses => count(&[Shows::WrongResponse]),
                _ => count(&[Shows::WrongData, Shows::NoData]),
            },
            no_data_count: count(&[Shows::NoData]),
            compared_count: count(&wrong) + count(&[Shows::RightData]),
            was_tried: count(&[Shows::NotRun]) < shown.len(),
            unjudged: Vec::new(),
        }
    }

    /// Whether two cells differ in more than how many cases were compared.
    pub fn differs_from(&self, other: &Self) -> bool {
        let [own, other] = [self, other].map(|it| (it.answer, it.wrong_count, it.no_data_count, &it.unjudged));
        own != other
    }

    pub fn has_wrong_data(&self) -> bool {
        self.answer == PathAnswer::WrongData
    }

    fn word(&self) -> &'static str {
        match self.answer {
            PathAnswer::RightData | PathAnswer::RightForPaths => "right data",
            PathAnswer::WrongData => "wrong data",
            PathAnswer::WrongResponses => "wrong responses",
            PathAnswer::NotOffered => "not offered",
            PathAnswer::NotJudged | PathAnswer::NotProved(_) => "not judged",
        }
    }

    /// Like [`Self::in_words`], for a comparison of builds, whose entries may quote right data of an unjudged path.
    pub fn in_words_of_build(&self) -> String {
        match self.answer {
            PathAnswer::NotJudged | PathAnswer::NotProved(_) if self.compared_count > 0 => {
                let compared = counted(self.compared_count, "case");
                format!("right data in {compared}, which is too little to judge the path")
            }
            _ => self.in_words(),
        }
    }

    /// The answer with its counts or its reason.
    pub fn in_words(&self) -> String {
        let compared = counted(self.compared_count, "case");
        let counts = format!("{} of {compared}", self.wrong_count);
        match (self.answer, self.wrong_count) {
            (PathAnswer::NotProved(missing), _) => {
                format!("{}: no case has {missing}", self.word())
            }
            (PathAnswer::RightForPaths, _) => {
                format!("{} in what the recovery cases write and read", self.word())
            }
            _ if !self.unjudged.is_empty() => {
                let names = Vec::from_iter(self.unjudged.iter().map(|it| it.words()));
                format!("{}; not judged: {}", self.word(), names.join(", "))
            }
            (_, 0) => self.word().to_owned(),
            (_, count) if count == self.no_data_count => format!("no data in {counts}"),
            _ => format!("{} in {counts}", self.word()),
        }
    }

    /// The cell's CSS class.
    pub fn style(&self) -> &'static str {
        match self.answer {
            PathAnswer::RightData | PathAnswer::RightForPaths if self.unjudged.is_empty() => "good",
            PathAnswer::WrongData | PathAnswer::WrongResponses => "bad",
            _ => "quiet",
        }
    }
}

fn live_cell(shown: &[Shows], has_own_case: bool) -> Cell {
    let answer = if shown.contains(&Shows::WrongData) {
        PathAnswer::WrongData
    } else if shown.contains(&Shows::WrongResponse) {
        PathAnswer::WrongResponses
    } else if !shown.contains(&Shows::RightData) {
        PathAnswer::NotJudged
    } else if has_own_case {
        PathAnswer::RightData
    } else {
        PathAnswer::RightForPaths
    };
    Cell::new(LIVE_TABLE, answer, shown)
}

/// If the path has `data-*` cases, only they can establish "right data".
fn path_cell(column: Option<RecoveryPath>, cases: &[(&Case, Shows)], has_unloaded_data_case: bool) -> Cell {
    let shown = Vec::from_iter(cases.iter().map(|(_, it)| *it));
    let has_data_case = has_unloaded_data_case || cases.iter().any(|(case, _)| case.kind().is_data_case());
    let deciding_case_shows = |wanted| {
        let mut cases = cases.iter();
        cases.any(|(case, it)| *it == wanted && case.kind().is_data_case() == has_data_case)
    };
    let answer = if shown.contains(&Shows::WrongData) || shown.contains(&Shows::NoData) {
        PathAnswer::WrongData
    } else if shown.contains(&Shows::Unjudged) {
        PathAnswer::NotJudged
    } else if deciding_case_shows(Shows::RightData) && !deciding_case_shows(Shows::NotCompared) {
        let right = cases.iter().filter(|(_, it)| *it == Shows::RightData);
        proof::missing(column, right.map(|(case, _)| *case)).map_or(PathAnswer::RightData, PathAnswer::NotProved)
    } else if shown.contains(&Shows::NotOffered) && !shown.contains(&Shows::RightData) {
        PathAnswer::NotOffered
    } else {
        PathAnswer::NotJudged
    };
    Cell::new(column_name(column), answer, &shown)
}

/// The table for a terminal, from the name of each row and its lines.
pub(super) fn table(rows: impl IntoIterator<Item = (&'static str, String)>) -> String {
    let mut lines = lookback_reporting::lines::Lines::new(2, 19, None);
    rows.into_iter().for_each(|(name, text)| lines.line(name, &text));
    match lines.text() {
        text if text.is_empty() => text,
        text => format!("what comes back\n{text}\n"),
    }
}

/// A Markdown table with a row for each service and a column for each path.
pub fn markdown(rows: &[PathsRow]) -> String {
    let line = |first: &str, cells: &[&str]| format!("| {first} | {} |\n", cells.join(" | "));
    let names = Vec::from_iter([LIVE_TABLE].into_iter().chain(columns().map(column_name)));
    let mut table = line("service", &names) + &line("---", &vec!["---"; names.len()]);
    let marked_up = |cell: &Cell| match cell.answer {
        // A service without SYSTEM backups may list another backup instead, so a few cases do get wrong items.
        PathAnswer::WrongData if 2 * cell.no_data_count > cell.wrong_count => "**no data**",
        PathAnswer::WrongData => "**wrong data**",
        _ if !cell.unjudged.is_empty() => "right data, in part",
        _ => cell.word(),
    };
    table.extend(rows.iter().map(|row| line(&row.title, &Vec::from_iter(row.cells.iter().map(marked_up)))));
    table
}
