//! `lookback history check`: checks a recorded history against a contract, which is a set of consistency guarantees.

use std::num::NonZeroUsize;
use std::path::Path;
use std::thread::available_parallelism;

use lookback_checker::history::{Entry, Header, Truncation};
use lookback_checker::judge::{Options, judge_trace};
use lookback_checker::picture::{self, Meta};
use lookback_checker::trace::Builder;
use lookback_checker::verdict::{Remark, Rule};
use lookback_checker::{Contract, Verdict};
use lookback_command::print_diagnostic;
use lookback_gate::files::check_report_paths;

use super::args::CheckHistoryArgs;
use super::conclusion::Conclusion;
use super::run_summary::RunSummary;
use super::{file, verdict};
use crate::cli::{CommandError, print};
use crate::report::page;

/// Checks the history and returns the exit status: 0 for a pass, 1 for a violation, 3 for unknown.
///
/// # Errors
/// The history or the contract cannot be read, or the HTML page cannot be written.
pub fn run(args: &CheckHistoryArgs) -> Result<u8, CommandError> {
    check_report_paths(args.html.iter(), Some(&args.file))?;
    let (checked, conclusion) = check_history(args)?;
    if let (Some(path), Some(violation)) = (&args.html, checked.verdict.violations.first()) {
        let meta = Meta {
            title: "Lookback: a violation".to_owned(),
            target: checked.header.target.clone(),
            contract: Some(checked.contract.name.clone()),
            command: checked.header.command.clone(),
            history: Some(file::name(&args.file)),
        };
        lookback_command::write(path, &picture::html(violation, &meta))?;
    } else if let Some(path) = &args.html {
        let details = verdict::text(&checked, &conclusion, 0, false);
        lookback_command::write(path, &page::history::render(&conclusion, &details))?;
    }
    print(&if args.json {
        verdict::json(&checked, &conclusion)
    } else {
        verdict::text(&checked, &conclusion, args.violations, args.ascii)
    });
    match &args.html {
        // Standard output holds only the JSON document.
        Some(path) if args.json => print_diagnostic(&format!("wrote {}", path.display())),
        Some(path) => print(&format!("wrote {}\n", path.display())),
        None => {}
    }
    Ok(conclusion.status())
}

/// A checked history: its verdict, with the metadata needed to report it.
#[derive(Debug)]
pub struct CheckedHistory {
    /// The header of the history.
    pub header: Header,
    /// The contract that it was checked against.
    pub contract: Contract,
    /// The checker's verdict.
    pub verdict: Verdict,
    /// Where the file was truncated, if it was.
    pub truncated: Option<Truncation>,
    /// The history's faults and completeness. `None` in the report of `lookback soak`, which describes its run itself.
    pub run_summary: Option<RunSummary>,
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
        return Err(CommandError(format!(
            "{} has no header",
            file::name(&args.file)
        )));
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
            text: "not applied: it is not built in, and no artefact has it; check its spelling"
                .to_owned(),
        });
    }
    let mut conclusion = Conclusion::of(&verdict);
    // A history that requests restores or exports but records the content of none must not pass.
    if trace.has_only_unread_artefacts() {
        conclusion
            .unjudged
            .push("none of its restores and exports was read".to_owned());
    }
    let checked = CheckedHistory {
        header: trace.header,
        contract,
        verdict,
        truncated,
        run_summary: Some(run_summary),
    };
    Ok((checked, conclusion))
}

/// The consistency guarantees (contract) named by the option or by the history, or DynamoDB's.
///
/// # Errors
/// The name is neither a built-in contract nor a readable, valid contract file.
pub fn contract(requested: Option<&str>, header: &Header) -> Result<Contract, CommandError> {
    let builtin = Contract::BUILTIN.join(", ");
    let Some(requested) = requested else {
        let name = header.contract.as_deref().unwrap_or("dynamodb");
        return Contract::builtin(name).ok_or_else(|| {
            CommandError(format!(
                "the history names the contract {name:?}, which is not built in; give its file by --contract, or one of {builtin}"
            ))
        });
    };
    if let Some(contract) = Contract::builtin(requested) {
        return Ok(contract);
    }
    let text = lookback_command::read(Path::new(requested)).map_err(|error| {
        CommandError(format!(
            "--contract {requested}: {error}; give a file, or one of {builtin}"
        ))
    })?;
    Contract::from_json(&text)
        .map_err(|error| CommandError(format!("--contract {requested}: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header_with_contract(contract: &str) -> Header {
        Header {
            contract: Some(contract.to_owned()),
            ..Header::default()
        }
    }

    #[test]
    fn the_option_overrides_the_header_which_overrides_the_default() {
        let name = |requested, header: Header| contract(requested, &header).unwrap().name;
        assert_eq!(name(None, Header::default()), "dynamodb");
        assert_eq!(name(None, header_with_contract("snapshot")), "snapshot");
        assert_eq!(
            name(Some("statement"), header_with_contract("snapshot")),
            "statement"
        );
    }

    #[test]
    fn the_error_for_an_unknown_contract_lists_the_built_in_ones() {
        let from_history = contract(None, &header_with_contract("ours"))
            .unwrap_err()
            .to_string();
        let from_option = contract(Some("no/such/file"), &Header::default());
        for message in [from_history, from_option.unwrap_err().to_string()] {
            assert!(
                message.contains("log-prefix") && message.contains("--contract"),
                "{message}"
            );
        }
    }
}
