//! A table that shows, for each service and recovery path, whether the right data comes back.
//!
//! The `data-*` cases send generated edge-case items through each path: unusual keys, extreme values and large sizes.

use std::collections::BTreeMap;

use super::Report;
use super::table::title;
use crate::case::Case;
use crate::corpus::Corpus;
use crate::expectations::{Expectations, KnownDifferences};
use crate::run::{CaseRun, PathQuestion, Verdict};
use crate::tier::Tier;
use crate::tier::finding::{self, NOT_COMPARED, NOT_RETURNED};
use crate::tier::path::{RecoveryPath, is_data_case_id};
use crate::tier::strength::CaseEvidence;
use crate::verdict::reason::ReasonKind;

/// The opening and closing markers around the generated table in a Markdown file.
pub const MARKS: (&str, &str) = ("<!-- paths:begin -->\n", "<!-- paths:end -->");

/// What one case shows about the data that its recovery path returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PathResult {
    RightData,
    WrongData,
    /// A kind of wrong data: the path has returned no items at all, such as a SYSTEM backup that does not exist.
    NoData,
    /// Ordinary writes and reads already return wrong items, which says nothing about the path.
    LiveTableWrong,
    NotOffered,
    /// The items were not compared, or their differences rest on weak evidence or belong to another path.
    NotCompared,
    /// The case was skipped, needed something that the test setup lacks (such as a movable clock or S3), or never reached the
    /// state under test.
    NotRun,
}

impl PathResult {
    fn is_wrong(self) -> bool {
        matches!(self, Self::WrongData | Self::NoData)
    }
}

/// The table row of one service.
#[derive(Clone, Debug)]
pub struct Row {
    title: String,
    cells: Vec<Cell>,
}

/// What the cases of one path show together.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cell {
    /// The name of the path.
    pub path: &'static str,
    pub text: &'static str,
    /// The number of cases that have shown wrong data from this path.
    pub wrong_count: usize,
    /// How many of those got no items at all.
    pub no_data_count: usize,
    /// The number of cases that have shown right or wrong data.
    pub compared_count: usize,
    /// Whether any case has tried the path.
    pub was_tried: bool,
}

/// The columns: each path, then `None` for several paths in one case.
fn columns() -> impl Iterator<Item = Option<RecoveryPath>> {
    RecoveryPath::ALL.into_iter().map(Some).chain([None])
}

fn column_name(column: Option<RecoveryPath>) -> &'static str {
    column.map_or("several paths", RecoveryPath::display_name)
}

/// Whether a case counts towards a column of the table.
fn belongs_to_column(case: &Case, column: Option<RecoveryPath>) -> bool {
    if is_data_case_id(&case.id) {
        return case.capability() == column.map_or("data-chain", RecoveryPath::group);
    }
    let mut paths = RecoveryPath::all_of(case);
    // An incremental export is applied to a full one, so a case with both counts for incremental exports alone.
    if paths.contains(&RecoveryPath::Incremental) {
        paths.remove(&RecoveryPath::Export);
    }
    column.map_or(paths.len() > 1, |path| paths == [path].into())
}

/// Whether a case's result counts in a column.
fn decides(case: &Case, column: Option<RecoveryPath>) -> bool {
    case.unspecified.is_none()
        && belongs_to_column(case, column)
        && Tier::of_case(case) == Tier::Data
}

/// The question of a run that only has to fill this table.
#[doc(hidden)]
pub struct TableOfPaths<'a>(pub &'a Corpus);

impl PathQuestion for TableOfPaths<'_> {
    fn path_of(&self, case: &Case) -> Option<&'static str> {
        columns().find(|it| decides(case, *it)).map(column_name)
    }

    fn shows_wrong_data(&self, case: &Case, run: &CaseRun) -> bool {
        let differences = run.failure.as_ref().map(KnownDifferences::of);
        let result = |column| {
            path_result(
                self.0,
                (case, column),
                run.verdict,
                "",
                differences.as_ref(),
            )
        };
        columns().any(|column| decides(case, column) && result(column).is_wrong())
    }
}

impl Row {
    /// The row for a report.
    pub fn of_report(corpus: &Corpus, report: &Report) -> Self {
        let runs: BTreeMap<_, _> = report.cases.iter().map(|case| (&case.id, case)).collect();
        Self::new(
            title(&report.target.name, &report.target.versions),
            corpus,
            |case, column| {
                runs.get(&case.id).map_or(PathResult::NotRun, |run| {
                    let known_differences = run.failure.as_ref().map(KnownDifferences::of);
                    path_result(
                        corpus,
                        (case, column),
                        run.verdict,
                        run.reason.as_deref().unwrap_or_default(),
                        known_differences.as_ref(),
                    )
                })
            },
        )
    }

    /// The row for a file of expected verdicts. Unlisted cases count as passes, unless the file shows that they have not run.
    pub fn of_expectations(corpus: &Corpus, file: &Expectations) -> Self {
        Self::new(
            title(&file.target, &file.versions),
            corpus,
            |case, column| {
                if file.lacks_verdict_of(&case.id) {
                    return PathResult::NotRun;
                }
                file.expectations
                    .get(&case.id)
                    .map_or(PathResult::RightData, |listed| {
                        path_result(
                            corpus,
                            (case, column),
                            listed.verdict,
                            &listed.reason,
                            file.differences.get(&case.id),
                        )
                    })
            },
        )
    }

    pub(super) fn cells(&self) -> &[Cell] {
        &self.cells
    }

    fn new(
        title: String,
        corpus: &Corpus,
        path_result: impl Fn(&Case, Option<RecoveryPath>) -> PathResult,
    ) -> Self {
        let cells = columns().map(|column| {
            let cases = corpus.cases.iter().filter(|case| decides(case, column));
            cell(
                column,
                &cases
                    .map(|case| (is_data_case_id(&case.id), path_result(case, column)))
                    .collect::<Vec<_>>(),
            )
        });
        let mut cells: Vec<_> = cells.collect();
        // Cases of incremental exports are skipped without a simulated clock. Both kinds of export use the same operation, so a
        // service without full exports has no incremental ones either.
        if cells
            .get(RecoveryPath::Export as usize)
            .is_some_and(|cell| cell.text == NOT_OFFERED)
            && let Some(cell) = cells
                .get_mut(RecoveryPath::Incremental as usize)
                .filter(|cell| cell.text == NOT_JUDGED)
        {
            cell.text = NOT_OFFERED;
        }
        Self { title, cells }
    }
}

pub(super) const WRONG_DATA: &str = "wrong data";
const LIVE_TABLE_WRONG: &str = "live table wrong";
const NOT_OFFERED: &str = "not offered";
const NOT_JUDGED: &str = "not judged";

/// Tells a path that the service does not offer from one that the run could not try.
fn unsupported_result(reason: &str) -> PathResult {
    match ReasonKind::parse(reason) {
        ReasonKind::Missing(_) => PathResult::NotRun,
        kind if kind.is_state_not_reached() => PathResult::NotRun,
        _ => PathResult::NotOffered,
    }
}

/// Classifies the result of one case. `reason` explains the verdict; `known_differences` are present if the case failed.
fn path_result(
    corpus: &Corpus,
    (case, column): (&Case, Option<RecoveryPath>),
    verdict: Verdict,
    reason: &str,
    known_differences: Option<&KnownDifferences>,
) -> PathResult {
    let known_differences = match (verdict, known_differences) {
        (Verdict::Pass, _) => return PathResult::RightData,
        (Verdict::Unsupported, _) => return unsupported_result(reason),
        (Verdict::Fail, Some(known_differences)) => known_differences,
        _ => return PathResult::NotCompared,
    };
    let case_evidence = CaseEvidence::of(corpus, case);
    let data_differences: Vec<_> = known_differences
        .entries()
        .filter(|it| it.tier == Some(Tier::Data))
        .collect();
    let has_strong_evidence = !case_evidence.case_strength.is_weak()
        || data_differences.iter().any(|it| {
            // A path guarantees the items of a table. Which indexes its copy has is for the case's own evidence to say.
            let is_about_table = it.location != NOT_RETURNED && !it.step.contains(" by index ");
            case_evidence
                .stronger_clause_for_wrong_data(it.recovery_path(), is_about_table)
                .is_some()
        });
    // Items that were already wrong in the source table show nothing about the path.
    let is_live_table_wrong = data_differences
        .iter()
        .any(|it| it.recovery_path().is_none());
    // A case of one path may use another one to fill its table, or to read it.
    let is_path_wrong = data_differences
        .iter()
        .any(|it| column.is_none() || it.recovery_path() == column);
    let has_entry_at = |location: &str| {
        known_differences
            .entries()
            .any(|it| it.location == location)
    };
    if is_live_table_wrong && has_strong_evidence {
        PathResult::LiveTableWrong
    } else if is_path_wrong && has_strong_evidence {
        match data_differences
            .iter()
            .all(|it| it.location == NOT_RETURNED)
        {
            true => PathResult::NoData,
            false => PathResult::WrongData,
        }
    } else if has_entry_at(NOT_COMPARED)
        && has_entry_at(&finding::early_end_location(Verdict::Unsupported))
    {
        PathResult::NotOffered
    } else if has_entry_at(NOT_COMPARED) || !data_differences.is_empty() {
        PathResult::NotCompared
    } else {
        PathResult::RightData
    }
}

/// Combines the results of a path's cases into its cell. The flag is true for `data-*` cases. If the path has
/// such cases, only they can establish "right data".
fn cell(column: Option<RecoveryPath>, cases: &[(bool, PathResult)]) -> Cell {
    let count = |result| cases.iter().filter(|(_, it)| *it == result).count();
    let any = |result| count(result) > 0;
    let has_data_case = cases.iter().any(|(is_data_case, _)| *is_data_case);
    let deciding_case_is = |result| cases.contains(&(has_data_case, result));
    let wrong_count = cases.iter().filter(|(_, it)| it.is_wrong()).count();
    let text = if wrong_count > 0 {
        WRONG_DATA
    } else if deciding_case_is(PathResult::LiveTableWrong) {
        LIVE_TABLE_WRONG
    } else if deciding_case_is(PathResult::RightData) && !deciding_case_is(PathResult::NotCompared)
    {
        "right data"
    } else if any(PathResult::NotOffered) && !any(PathResult::RightData) {
        NOT_OFFERED
    } else {
        NOT_JUDGED
    };
    Cell {
        path: column_name(column),
        text,
        wrong_count,
        no_data_count: count(PathResult::NoData),
        compared_count: wrong_count + count(PathResult::RightData),
        was_tried: count(PathResult::NotRun) < cases.len(),
    }
}

/// A Markdown table with a row for each service and a column for each path. It shows today's services, so it leaves out a
/// version that is marked as "no longer measured".
pub fn markdown(rows: &[Row]) -> String {
    let line = |first: &str, cells: &[&str]| format!("| {first} | {} |\n", cells.join(" | "));
    let names: Vec<&str> = columns().map(column_name).collect();
    let mut table = line("service", &names) + &line("---", &vec!["---"; names.len()]);
    let current = rows
        .iter()
        .filter(|row| !row.title.contains("no longer measured"));
    let marked_up = |cell: &Cell| match cell.text {
        WRONG_DATA => "**wrong data**",
        text => text,
    };
    table.extend(
        current.map(|row| line(&row.title, &Vec::from_iter(row.cells.iter().map(marked_up)))),
    );
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdict::reason::Prerequisite;

    #[test]
    fn a_shared_bucket_does_not_make_a_path_count_as_not_offered() {
        let reason = Prerequisite::DedicatedBucket.reason();
        assert_eq!(unsupported_result(&reason), PathResult::NotRun);
        assert_eq!(
            unsupported_result("ImportTable: HTTP 501"),
            PathResult::NotOffered
        );
    }
}
