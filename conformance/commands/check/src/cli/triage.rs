//! `lookback triage`: groups the unexpected verdicts of a report by cause, and lets the user add each group to the file
//! of known verdicts (the expectations).

use std::io::{BufRead, IsTerminal};
use std::path::PathBuf;

use clap::Args;
use lookback_command::{CommandError, columns, print};
use lookback_findings::finding::Findings;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::{Expectations, Expected, Standing};

use crate::report::file::ReportFile;
use crate::report::{CaseReport, causes, terminal};

pub const EXAMPLES: &str = "\
Examples:
  lookback check --endpoint http://127.0.0.1:8000 --expectations lookback.json \\
    --json report.json
  lookback triage report.json --expectations lookback.json

Cases with the same cause are shown as a group, data first. Type a reason to list the group as known, Enter to \
leave it, s to split it into single cases, q to stop.

Exit status: 0 every unexpected verdict was settled, 1 some are left, 2 a file cannot be used.";

/// The options of `lookback triage`.
#[derive(Clone, Debug, Args)]
pub struct TriageArgs {
    /// The report, as `lookback check --json` wrote it
    #[arg(value_name = "REPORT")]
    pub report: PathBuf,
    /// The file of known verdicts to update; created if missing
    #[arg(long, value_name = "FILE")]
    pub expectations: PathBuf,
}

/// Prompts for each group of unexpected verdicts and returns the exit status. The file is saved after each of the
/// user's choices.
///
/// # Errors
/// A file cannot be read or written.
pub fn run(args: &TriageArgs) -> Result<u8, CommandError> {
    let file = ReportFile::read(&args.report)?;
    let report = &file.report;
    // Without `--target`, a report is named after its kind of connection, which is no name for the file.
    let is_named = |case: &CaseReport| case.repeat.contains(" --target ");
    let name = (report.cases.iter().any(is_named)).then_some(report.target.name.as_str());
    let read_expectations = || {
        let found = Expectations::read(&args.expectations);
        found.map(|it| it.unwrap_or_else(|| Expectations::empty(&args.expectations, name)))
    };
    let expectations = read_expectations()?;
    let unexpected = unlisted(&file, &expectations);
    let mut answers = std::io::stdin().lock().lines();
    let mut unresolved = unexpected.len();
    let mut groups = causes::for_triage(&unexpected);
    let mut position = 0;
    while let Some((title, cases)) = groups.pop_front() {
        let Some(case) = cases.first() else { continue };
        position += 1;
        let case_text = terminal::of_case(case, columns());
        print(&format!("\n[{position} of {}] {title}\n{case_text}", position + groups.len()));
        for other_case in cases.iter().skip(1) {
            print(&format!("  also      {}\n", other_case.id));
        }
        print(&prompt(case.verdict, cases.len()));
        let Some(answer) = answers.next().transpose().ok().flatten() else {
            break;
        };
        if !std::io::stdin().is_terminal() {
            print("\n");
        }
        match answer.trim() {
            "q" => break,
            "" => continue,
            "s" => {
                position -= 1;
                for case in cases.iter().rev() {
                    groups.push_front((title.clone(), vec![*case]));
                }
            }
            answer if case.verdict == Verdict::Pass && !matches!(answer, "y" | "yes") => continue,
            reason => {
                lookback_command::update(&args.expectations, || {
                    Ok(with_known(read_expectations()?, &file, &cases, reason).text())
                })?;
                unresolved -= cases.len();
            }
        }
    }
    print(&format!(
        "{} settled, {unresolved} left; known verdicts are in {}\n",
        unexpected.len() - unresolved,
        args.expectations.display()
    ));
    Ok(u8::from(unresolved > 0))
}

/// Asks what to do with a group of `case_count` cases.
fn prompt(verdict: Verdict, case_count: usize) -> String {
    let (pronoun, split_hint) = match case_count {
        1 => ("it".to_owned(), ""),
        count => (format!("all {count}"), " s splits the group,"),
    };
    let action = match verdict {
        Verdict::Pass => format!("y takes {pronoun} off the known verdicts"),
        _ => format!("A reason lists {pronoun} as known"),
    };
    format!("{action}, Enter leaves {pronoun},{split_hint} q stops: ")
}

/// The findings of a case, unless its report is so old that it may not have all of them.
fn whole_failure<'c>(file: &ReportFile, case: &'c CaseReport) -> Option<&'c Findings> {
    case.failure.as_ref().filter(|_| file.is_complete)
}

/// The cases with an unexpected verdict that the expectations do not list yet.
fn unlisted<'f>(file: &'f ReportFile, expectations: &Expectations) -> Vec<&'f CaseReport> {
    let cases = file.report.cases.iter().filter(|case| {
        case.standing == Standing::Unexpected
            && !expectations.expects(&case.id, case.verdict, whole_failure(file, case))
    });
    cases.collect()
}

fn with_known(mut expectations: Expectations, file: &ReportFile, cases: &[&CaseReport], reason: &str) -> Expectations {
    for case in cases {
        let expected = Expected { verdict: case.verdict, reason: reason.to_owned() };
        expectations.expect(&case.id, expected, whole_failure(file, case));
    }
    expectations
}
