//! `lookback table`: prints Markdown tables that compare the test results of several services.

use lookback_command::{CommandError, print};
use lookback_stored_files::expectations::Expectations;

use super::args::TableArgs;
use super::load_corpus;
use crate::report::file::ReportFile;
use crate::report::paths::PathsRow;
use crate::report::table::{Column, MARKS, markdown, replace_section, totals};
use crate::report::{paths, promises};

const NO_MARKS: &str =
    "has no place for a table; put <!-- table:begin --> and <!-- table:end --> on lines of their own";

/// Tabulates the given reports or, without any, the known results of every service in the corpus. The tables are
/// printed, or with `--into` replace the marked sections of a file.
///
/// # Errors
/// A file is unreadable or not a report, or the output file has no table markers.
pub fn run(args: &TableArgs) -> Result<(), CommandError> {
    let (corpus_source, corpus) = load_corpus(args.corpus.as_deref())?;
    let (mut result_columns, mut recovery_rows) = (Vec::new(), Vec::new());
    let mut of_promises = Vec::new();
    for path in &args.reports {
        let report = ReportFile::read(path)?.judged_if_complete();
        result_columns.push(Column::from(&report));
        recovery_rows.push(PathsRow::of_judged(&corpus, &report));
        if report.profile == promises::PROFILE {
            of_promises.push(report);
        }
    }
    let promises_table = (!of_promises.is_empty()).then(|| promises::markdown(&of_promises));
    if args.reports.is_empty() {
        for name in Expectations::names(&corpus_source)? {
            if let Some(expectations) = Expectations::load(&corpus_source, &name)? {
                result_columns.push(Column::of_expectations(&corpus, &expectations));
                recovery_rows.push(PathsRow::of_expectations(&corpus, &expectations));
            }
        }
    }
    let results_table = if args.totals { totals(&result_columns) } else { markdown(&result_columns) };
    // Shows, for each service and each kind of backup, export or import, whether the right data comes back.
    let recovery_table = paths::markdown(&recovery_rows);
    let Some(path) = &args.into else {
        print(&if args.totals {
            results_table
        } else {
            let promises_table = promises_table.map(|it| it + "\n").unwrap_or_default();
            format!("{promises_table}{results_table}\n{recovery_table}")
        });
        return Ok(());
    };
    let to_error = |reason: String| CommandError(format!("{}: {reason}", path.display()));
    let tables =
        [(MARKS, Some(results_table)), (paths::MARKS, Some(recovery_table)), (promises::MARKS, promises_table)];
    lookback_command::update(path, || {
        let text = lookback_command::read(path).map_err(|error| to_error(error.to_string()))?;
        let mut updated = None;
        for (marks, table) in tables {
            let current = updated.as_ref().unwrap_or(&text);
            updated = table.and_then(|it| replace_section(current, marks, &it)).or(updated);
        }
        updated.ok_or_else(|| to_error(NO_MARKS.to_owned()))
    })
}
