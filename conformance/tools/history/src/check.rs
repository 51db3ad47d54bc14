//! `lookback history check`: checks a recorded history against a contract, which is a set of consistency guarantees.

use std::num::NonZeroUsize;
use std::path::Path;
use std::thread::available_parallelism;

use lookback_checker::history::Entry;
use lookback_checker::judge::{Options, judge_trace};
use lookback_checker::picture::Meta;
use lookback_checker::trace::Builder;
use lookback_checker::verdict::{Remark, Rule};
use lookback_checker::{Contract, picture};
use lookback_command::{CommandError, print, write_report};

use lookback_checker::conclusion::Conclusion;
use lookback_verdict::run_summary::RunSummary;
use lookback_verdict::{CheckedHistory, contract, file, shown};

use crate::args::CheckHistoryArgs;

/// Checks the history and returns the exit status: 0 for a pass, 1 for a violation, 3 for unknown.
///
/// # Errors
/// The history or the contract cannot be read, or the HTML page cannot be written.
pub fn run(args: &CheckHistoryArgs) -> Result<u8, CommandError> {
    lookback_command::accept_options();
    let (checked, conclusion) = check_history(args)?;
    if args.json {
        write_report(Path::new("-"), &shown::json(&checked, &conclusion))?;
    } else {
        print(&shown::text(&checked, &conclusion, args.violations, args.ascii));
    }
    if let Some(path) = &args.html
        && write_report(path, &page(args, &checked, &conclusion))?
    {
        print(&format!("wrote {}\n", path.display()));
    }
    Ok(conclusion.status())
}

/// The first violation as a timeline, or else the conclusion.
fn page(args: &CheckHistoryArgs, checked: &CheckedHistory, conclusion: &Conclusion) -> String {
    let Some(violation) = checked.verdict.violations.first() else {
        let details = shown::text(checked, conclusion, 0, false);
        return lookback_page::history::render(conclusion, &details);
    };
    let meta = Meta {
        title: "Lookback: a violation".to_owned(),
        target: checked.header.target.clone(),
        contract: Some(checked.contract.name.clone()),
        command: checked.header.command.clone(),
        history: Some(file::name(&args.file)),
    };
    picture::html(violation, &meta)
}

fn check_history(args: &CheckHistoryArgs) -> Result<(CheckedHistory, Conclusion), CommandError> {
    let mut checker_input: Option<Result<(Contract, Builder), CommandError>> = None;
    let mut run_summary = RunSummary::default();
    let truncated = file::for_each_entry(&args.file, |entry| match (&mut checker_input, entry) {
        // The header comes first, and may name the contract.
        (checker_input @ None, Entry::History(header)) => {
            let contract = contract(args.contract.as_deref(), &header);
            *checker_input = Some(contract.map(|contract| {
                // The builder sorts entries by item into a trace, the checker's input.
                let builder = Builder::for_contract(header, &contract);
                (contract, builder)
            }));
        }
        (Some(Ok((_, builder))), entry) => {
            run_summary.add(&entry);
            builder.push(&entry);
        }
        _ => {}
    })?;
    let Some(checker_input) = checker_input else {
        return Err(CommandError(format!("{} has no header", file::name(&args.file))));
    };
    let (contract, builder) = checker_input?;
    let trace = builder.finish();
    let cores = || available_parallelism().map_or(1, NonZeroUsize::get);
    let options = Options {
        threads: args.threads.map_or_else(cores, usize::from),
        steps_max: args.search_steps,
        ..Options::default()
    };
    run_summary.has_artefacts = !trace.artefacts.is_empty();
    let mut verdict = judge_trace(&trace, &contract, &options);
    let is_unused = |kind: &&String| trace.artefacts.iter().all(|it| it.kind != **kind);
    for kind in contract.own_kinds().filter(is_unused) {
        verdict.remarks.push(Remark {
            rule: Rule::ItemOrder,
            subject: format!("the contract's kind {kind:?}"),
            text: "not applied: it is not built in, and no artefact has it; check its spelling".to_owned(),
        });
    }
    let mut conclusion = Conclusion::of(&verdict);
    // A history that requests restores or exports but records the content of none must not pass.
    if trace.has_only_unread_artefacts() {
        conclusion.unjudged.push("none of its restores and exports was read".to_owned());
    }
    let checked = CheckedHistory { header: trace.header, contract, verdict, truncated, run_summary: Some(run_summary) };
    Ok((checked, conclusion))
}
