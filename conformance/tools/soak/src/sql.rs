//! `lookback soak --sql`: checks the backup and restore commands of a PostgreSQL-compatible database.

use std::time::Instant;

use lookback_checker::history::Entry;
use lookback_checker::history::{Header, Stats, VERSION};
use lookback_checker::verdict::Witness;
use lookback_command::{CommandError, counted, listen, print, quote};
use lookback_sql::dry::dry_run;
use lookback_sql::store::without_password;
use lookback_sql::{Plan, Profile, check_commands, soak};
use lookback_verdict::contract;
use lookback_workload::Report;
use lookback_workload::run::Progress;
use serde_json::json;

use crate::args::SoakArgs;
use crate::command::{custom_search_steps, expectations_file};
use crate::gate::SoakGate;
use crate::progress::with_progress;
use crate::{until_interrupted, write_reports};

/// The operations under which the history records statements, and what readers see instead. A name precedes those that
/// it contains.
const STATEMENTS: [(&str, &str); 8] = [
    ("CreateTable", "CREATE TABLE"),
    ("TransactGetItems", "read transaction"),
    ("TransactWriteItems", "write transaction"),
    ("GetItem", "SELECT"),
    ("Scan", "SELECT *"),
    ("PutItem", "UPSERT"),
    ("UpdateItem", "UPDATE"),
    ("DeleteItem", "DELETE"),
];

/// Runs the command and returns its exit status. `profile_name` selects the backup and restore commands: a built-in set
/// or a TOML file.
///
/// # Errors
/// The profile is invalid, or the run cannot start.
pub async fn run(args: &SoakArgs, profile_name: &str, gate: &mut SoakGate<'_>) -> Result<u8, CommandError> {
    let profile = Profile::load(profile_name).map_err(|error| CommandError(format!("--sql {error}")))?;
    let contract_name = args.contract.clone().unwrap_or_else(|| profile.contract());
    let contract = contract(Some(&contract_name), &Header::default())?;
    if args.dry_run {
        let mut dry_run_result = dry_run(&profile);
        dry_run_result.wrong.extend(check_commands(&profile, &contract).err());
        print(&dry_run_result.text);
        return match dry_run_result.wrong.is_empty() {
            true => Ok(0),
            false => Err(CommandError(dry_run_result.wrong.join("\n"))),
        };
    }
    lookback_command::accept_options();
    let seed = gate.seed;
    let plan = Plan {
        seed,
        clients: args.clients,
        seconds: args.load_s(false),
        wait_s_max: args.max_wait,
        header: Header {
            version: VERSION,
            lookback: Some(env!("CARGO_PKG_VERSION").to_owned()),
            target: Some(profile.about.clone()),
            seed: Some(seed),
            contract: Some(contract.name.clone()),
            command: Some(repeat_command(args, profile_name, seed)),
        },
        profile,
        contract,
        urls: args.url.clone(),
        file: args.history.clone(),
    };
    let mut signals = listen()?;
    let (stop_sender, stop_receiver) = tokio::sync::oneshot::channel();
    let signal_task = tokio::spawn(async move {
        until_interrupted(&mut signals).await;
        let _ = stop_sender.send(());
        signals.next().await;
        // A second signal exits without running destructors. They would delete the temporary folder, which the watchdog
        // process (`lookback_sql::guard`) still needs in order to stop the database servers.
        std::process::exit(lookback_command::INTERRUPTED.into());
    });
    let (progress, started) = (Progress::default(), Instant::now());
    let stop = async { stop_receiver.await.unwrap_or_default() };
    let soak_run = soak(&plan, &progress, stop);
    let recorded = with_progress(plan.seconds, args.max_wait, &progress, soak_run).await;
    let took_s = started.elapsed().as_secs_f64();
    let recorded = recorded.map_err(|error| CommandError(error.to_string()));
    let status = recorded.and_then(|recorded| {
        let mut report = Report::judge(recorded, &plan.contract, args.search_steps);
        report.about = describe_run(&plan, &report.stats);
        report.command = repeat_command(args, profile_name, plan.seed);
        report.took_s = took_s;
        gate.compare(&mut report);
        write_reports(args, &mut report, &json!(profile_name), None, false, gate)
    });
    signal_task.abort();
    status
}

/// Replaces DynamoDB's operations by SQL in the texts of a report. The load's own keys and values have no such words.
pub fn name_statements(report: &mut Report) {
    let in_sql = |text: &str| {
        let replace = |text: String, (operation, sql): &(&str, &str)| text.replace(operation, sql);
        STATEMENTS.iter().fold(text.to_owned(), replace)
    };
    let operations = std::mem::take(&mut report.stats.operations).into_iter();
    report.stats.operations = operations.map(|(name, it)| (in_sql(&name), it)).collect();
    let verdict = &mut report.verdict;
    let mut texts = Vec::new();
    for entry in &mut report.recorded.history.entries {
        if let Entry::Call(call) = entry {
            texts.push(&mut call.op);
        }
    }
    for violation in &mut verdict.violations {
        let Witness { summary, facts, .. } = &mut violation.witness;
        texts.push(summary);
        texts.extend(facts.iter_mut().flat_map(|it| [&mut it.what, &mut it.words]));
    }
    let unknowns = verdict.unknowns.iter_mut();
    texts.extend(unknowns.flat_map(|it| [&mut it.subject, &mut it.reason]));
    for text in texts {
        *text = in_sql(text);
    }
}

/// Describes the run, with the number of restores of each kind.
fn describe_run(plan: &Plan, stats: &Stats) -> String {
    let restored = stats.operations.iter().filter_map(|(operation, calls)| {
        let kind = operation.strip_prefix("restore of ")?;
        Some(format!("{} {kind}", calls.answered))
    });
    format!(
        "{}, seed {}: {} for {} s; restored: {}",
        plan.profile.about,
        plan.seed,
        counted(plan.clients, "client"),
        plan.seconds,
        restored.collect::<Vec<_>>().join(", ")
    )
}

/// The command line that repeats the run, without passwords.
fn repeat_command(args: &SoakArgs, profile_name: &str, seed: u64) -> String {
    let mut arguments = vec![format!("lookback soak --sql {}", quote(profile_name))];
    let urls = args.url.iter().map(|url| without_password(url));
    arguments.extend(urls.map(|url| format!("--url {}", quote(&url))));
    if let Some(contract) = &args.contract {
        arguments.push(format!("--contract {}", quote(contract)));
    }
    arguments.push(format!(
        "--seed {seed} --clients {} --seconds {} --max-wait {}",
        args.clients,
        args.load_s(false),
        args.max_wait
    ));
    arguments.extend(custom_search_steps(args).map(|steps| format!("--search-steps {steps}")));
    arguments.extend(expectations_file(args).map(|file| format!("--expectations {}", quote(&file))));
    arguments.join(" ")
}

#[cfg(test)]
mod tests {
    use super::{name_statements, repeat_command};
    use crate::command::tests::parse;
    use crate::report;

    #[test]
    fn the_report_speaks_of_statements() {
        let mut example = report::tests::example();
        let lost_write = include_bytes!("../../../../corpus/traces/backup-lacks-a-write-of-a-minute-before.jsonl");
        let history = lookback_checker::history::read(lost_write).unwrap();
        example.verdict = lookback_checker::judge(&history, &example.contract, &Default::default());
        name_statements(&mut example);
        for text in [report::text(&example, true), example.html(None)] {
            assert!(text.contains(": UPSERT {") && text.contains("SELECT *"), "{text}");
            assert!(!text.contains("PutItem") && !text.contains("Scan"), "{text}");
        }
    }

    #[test]
    fn the_repeat_command_keeps_the_search_budget() {
        let command = repeat_command(&parse("--sql postgres --search-steps 9"), "postgres", 7);
        assert!(command.ends_with(" --search-steps 9"), "{command}");
    }
}
