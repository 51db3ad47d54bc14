//! `lookback soak`: puts a service under concurrent load while it takes backups, restores and exports, checks the
//! recorded history, and prints the report.

pub mod args;
mod baseline;
mod command;
mod gate;
mod progress;
mod record;
mod report;
mod saved;
mod sql;
mod target;

use std::path::Path;

use lookback_checker::Contract;
use lookback_checker::conclusion::VIOLATION;
use lookback_checker::history::Header;
use lookback_command::{CommandError, INTERRUPTED, Signals, columns, print, print_diagnostic};
use lookback_gate::files::write_report;
use lookback_reference_server::ChoiceMode;
use lookback_reporting::incidents::IncidentLog;
use lookback_runner::aws::plan;
use lookback_setup::aws::{Location, MODEL_IS_SUSPECT, confirm_cost};
use lookback_traffic::Profile;
use lookback_verdict::contract;
use lookback_workload::run::Progress;
use lookback_workload::{MissingCapabilities, Report};
use serde_json::{Value, json};

use args::SoakArgs;
use gate::SoakGate;
use progress::with_progress;
use record::{Started, Unrecorded};
use saved::SavedRun;

/// The name under which the report says whether `--faults` has injected anything.
const FAULTS: &str = "faults";

/// Runs the command and returns its exit status.
///
/// # Errors
/// An option is invalid, or the run cannot start.
pub async fn run(args: &SoakArgs) -> Result<u8, CommandError> {
    refuse_sql_options_without_sql(args)?;
    let mut gate = SoakGate::open(args)?;
    if args.baseline.name().is_some() {
        // The comparison writes its own JUnit report, unless it cannot be made.
        let baseline_log = IncidentLog::default();
        let compared = baseline::run(args, gate.seed, [&baseline_log, &gate.incidents]).await;
        return compared.or_else(|error| {
            let incidents = gate.incidents.incidents().beside(&baseline_log.incidents());
            let ended = gate.end_early(error, incidents);
            gate.results.close(ended)
        });
    }
    let ended = match &args.sql {
        Some(profile) => sql::run(args, profile, &mut gate).await,
        None => run_loads(args, &mut gate).await,
    };
    // An interrupted load is still checked and reported.
    let ended = ended.map(|status| match lookback_command::is_interrupted() {
        true => INTERRUPTED,
        false => status,
    });
    gate.results.close(ended)
}

/// clap waives `requires = "sql"` beside an option that excludes --sql. The load would then run on another service than
/// the user means, or run although only a plan was asked for.
fn refuse_sql_options_without_sql(args: &SoakArgs) -> Result<(), CommandError> {
    let message = match (&args.sql, args.dry_run, args.url.is_empty()) {
        (None, true, _) => "--dry-run needs --sql; for AWS, leave out --i-accept-costs to see the plan",
        (None, _, false) => {
            "--url needs --sql, such as --sql postgres; a service with DynamoDB's API is named by --endpoint"
        }
        _ => return Ok(()),
    };
    Err(CommandError(message.to_owned()))
}

/// Repeats the saved runs, and then makes the requested one.
async fn run_loads(args: &SoakArgs, gate: &mut SoakGate<'_>) -> Result<u8, CommandError> {
    let requested_contract = args.contract.as_deref();
    let contract = chosen_contract(args)?;
    let seed = gate.seed;
    let requested_load = LoadSettings::requested(args, seed)?;
    let regressions = match &args.regressions {
        Some(folder) => saved::load(folder)?,
        None => Vec::new(),
    };
    let cost_estimate = async {
        let estimate = Default::default();
        let saved = regressions.iter().map(|(path, run)| LoadSettings::from_saved(run, path, args.choices));
        for load in saved.chain([requested_load.clone()]) {
            plan::add_soak_cost(&estimate, load.seed, &load.profile, load.clients, load.seconds).await;
        }
        Ok((format!("a soak with --seed {seed}"), estimate))
    };
    confirm_cost(&args.aws, args.budget, &args.at.region, false, cost_estimate).await?;
    let mut worst_status = 0;
    // After the first run, a service that does not start is no error of the command line.
    let mut may_end_early = false;
    for (path, run) in regressions {
        let load = LoadSettings::from_saved(&run, &path, args.choices);
        print_diagnostic(&format!("{}: {}", path.display(), run.found));
        let saved_contract = match (requested_contract, Contract::builtin(&run.contract)) {
            (None, Some(saved_contract)) => saved_contract,
            (None, None) => {
                print_diagnostic(&format!(
                    "it broke the contract {:?}, which is not built in: {} counts unless --contract gives its file",
                    run.contract, contract.name
                ));
                contract.clone()
            }
            (Some(_), _) => contract.clone(),
        };
        let started = match Started::new(args, &load, &mut None, &gate.incidents).await {
            Ok(started) => started,
            Err(error) if may_end_early => {
                return Ok(end_without_service(&error, worst_status, gate));
            }
            Err(error) => return gate.end_early(error, gate.incidents.incidents()),
        };
        let outcome = load.run(started, args, &saved_contract, Some(&path), gate).await?;
        may_end_early = args.start_cmd.is_some();
        worst_status = worse_status(worst_status, outcome.status);
        if outcome.interrupted {
            gate.results.set_incomplete("the requested run was not begun");
            return Ok(worst_status);
        }
    }
    let started = match Started::new(args, &requested_load, &mut None, &gate.incidents).await {
        Ok(started) => started,
        Err(error) if may_end_early => return Ok(end_without_service(&error, worst_status, gate)),
        Err(error) => return gate.end_early(error, gate.incidents.incidents()),
    };
    let outcome = requested_load.run(started, args, &contract, None, gate).await?;
    Ok(worse_status(worst_status, outcome.status))
}

/// The exit status if the service does not start for a further run. The results of the earlier runs, with `status`,
/// still count.
fn end_without_service(error: &CommandError, status: u8, gate: &mut SoakGate<'_>) -> u8 {
    print_diagnostic(&format!("not judged: {error}"));
    gate.results.set_incomplete("the requested run was not begun");
    worse_status(status, lookback_gate::outcome::NOT_JUDGED)
}

fn chosen_contract(args: &SoakArgs) -> Result<Contract, CommandError> {
    let name = args.contract.as_deref().unwrap_or(default_contract(args));
    contract(Some(name), &Header::default())
}

/// The guarantees that are checked unless `--contract` names others. A service that the run has started gets no other
/// requests.
fn default_contract(args: &SoakArgs) -> &'static str {
    match args.at.endpoint.is_some() || args.aws.aws {
        true => "dynamodb",
        false => "dynamodb-exclusive",
    }
}

/// Filters the values of `check --lacks` (what a service does not support) to those that `soak` accepts too. That
/// drops the names of test cases and of their groups.
pub fn applicable_missing_features(names: &[String]) -> Vec<String> {
    let applies = |name: &&String| MissingCapabilities::declare(std::slice::from_ref(*name)).is_ok();
    names.iter().filter(applies).cloned().collect()
}

/// The more severe of two exit statuses. A violation outranks an inconclusive result.
fn worse_status(left: u8, right: u8) -> u8 {
    match (left, right) {
        (VIOLATION, _) | (_, VIOLATION) => VIOLATION,
        _ => left.max(right),
    }
}

/// The settings of one run, from the options or from a saved regression.
#[derive(Clone, Debug)]
struct LoadSettings {
    seed: u64,
    clients: u32,
    seconds: f64,
    /// Whether network faults are injected.
    faults: bool,
    /// How the embedded model behaves where the documentation allows several behaviours.
    choices: ChoiceMode,
    profile: Profile,
    /// The value of `--profile` that repeats the run.
    profile_name: String,
}

/// Resolves `--profile`, the workload: a built-in name (`drawn` is generated at random from the seed), a file with a
/// workload, or a saved regression.
fn profile(name: &str, seed: u64) -> Result<Profile, CommandError> {
    match name {
        "drawn" => return Ok(Profile::drawn(seed)),
        "steady" => return Ok(Profile::steady()),
        _ => {}
    }
    let to_error = |why: String| CommandError(format!("--profile {name}: {why}; give drawn, steady or a file"));
    let text = lookback_command::read(Path::new(name)).map_err(|error| to_error(error.to_string()))?;
    // 1 is the newest format version of both kinds of file.
    if let Ok(saved) = lookback_files::read::<SavedRun>(&text, 1) {
        return Ok(saved.profile);
    }
    lookback_files::read(&text, 1).map_err(|error| to_error(error.to_string()))
}

/// How one run ended.
struct RunOutcome {
    /// The exit status.
    status: u8,
    /// Whether a signal or expired AWS credentials cut the run or its clean-up on AWS short. No further run starts
    /// then.
    interrupted: bool,
}

impl LoadSettings {
    fn requested(args: &SoakArgs, seed: u64) -> Result<Self, CommandError> {
        Ok(Self {
            seed,
            clients: args.clients,
            seconds: args.load_s(false),
            faults: args.faults,
            choices: args.choices,
            profile: profile(&args.profile, seed)?,
            profile_name: args.profile.clone(),
        })
    }

    fn from_saved(saved: &SavedRun, path: &Path, choices: ChoiceMode) -> Self {
        Self {
            seed: saved.seed,
            clients: saved.clients,
            seconds: saved.seconds,
            faults: saved.faults,
            choices: saved.choices.unwrap_or(choices),
            profile: saved.profile.clone(),
            profile_name: path.display().to_string(),
        }
    }

    /// Runs, cleans up and reports. `regression_file` is set when a saved run is repeated.
    async fn run(
        mut self,
        started: Started,
        args: &SoakArgs,
        contract: &Contract,
        regression_file: Option<&Path>,
        gate: &mut SoakGate<'_>,
    ) -> Result<RunOutcome, CommandError> {
        if regression_file.is_none() {
            self.seconds = args.load_s(started.moves_clock(args));
        }
        let progress = Progress::default();
        let recording = started.record(args, &self, contract, &progress);
        let recording = match with_progress(self.seconds, args.max_wait, &progress, recording).await {
            Ok(recording) => recording,
            Err(error) => {
                return Ok(RunOutcome {
                    status: gate.end_early(error, gate.incidents.incidents())?,
                    interrupted: true,
                });
            }
        };
        let (completion, soak_target) = (recording.completion, &recording.soak_target);
        let mut report = match recording.run {
            Ok(run) => run.judge(contract, args.search_steps),
            Err(Unrecorded::Abandoned) => {
                return Ok(RunOutcome { status: INTERRUPTED, interrupted: true });
            }
            Err(Unrecorded::Clock(why)) => {
                print_diagnostic(&format!("not judged: {why}"));
                gate.results.set_incomplete(&format!("the clock: {why}"));
                // A crash still counts, even if the clock cannot be trusted.
                let ended = gate.end_early(CommandError(why), gate.incidents.incidents());
                return Ok(RunOutcome {
                    status: ended.unwrap_or(lookback_gate::outcome::NOT_JUDGED),
                    interrupted: false,
                });
            }
        };
        let location = soak_target.owned.as_ref().and_then(|it| it.location.as_ref());
        gate.compare(&mut report);
        let profile = json!(self.profile);
        let status = write_reports(args, &mut report, &profile, location, self.faults, gate)?;
        if let Some(worst) = report.worst()
            && let (Some(folder), None) = (&args.regressions, regression_file)
        {
            let violation = report.worst_violation();
            let found = violation.map_or(&worst, |it| &it.witness.summary);
            let saved = SavedRun {
                seed: self.seed,
                clients: self.clients,
                seconds: self.seconds,
                faults: self.faults,
                choices: soak_target.is_embedded.then_some(self.choices),
                profile: self.profile,
                target: soak_target.name.clone(),
                contract: contract.name.clone(),
                found: found.to_owned(),
            };
            let path = saved::save(folder, &saved, violation)?;
            print_diagnostic(&format!("saved as {}", path.display()));
        }
        Ok(RunOutcome {
            status: if status == VIOLATION { status } else { completion.status(status) },
            interrupted: report.recorded.interrupted || !completion.is_complete(),
        })
    }
}

/// Prints the report, writes `--json` and `--html`, and returns the exit status.
fn write_reports(
    args: &SoakArgs,
    report: &mut Report,
    profile: &Value,
    location: Option<&Location>,
    has_faults: bool,
    gate: &mut SoakGate<'_>,
) -> Result<u8, CommandError> {
    // Build the JSON first: it keeps the history's operation names, which `name_statements` replaces by SQL.
    let json = args.json.as_ref();
    let json = json.map(|path| (path, report::json(report, profile, None)));
    if args.sql.is_some() {
        sql::name_statements(report);
    }
    // A later run replaces the files of an earlier one, so these are the incidents of all runs so far.
    let incidents = gate.incidents.incidents();
    gate.results.set_incidents(incidents.clone());
    let mut evidence = report.evidence();
    evidence.add_incidents(incidents);
    if has_faults {
        evidence.add(FAULTS, report.coverage_of_faults());
    }
    print(&report::text(report, args.verbose));
    // Another contract may be stricter than what AWS promises.
    if location.is_some() && args.contract.is_none() && report.worst().is_some() {
        print(&format!(
            "{MODEL_IS_SUSPECT}\nPlease send us the file that --history writes. It may name your account.\n"
        ));
    }
    let last_lines = evidence.last_lines(columns()) + &gate.update_line(&report.command);
    gate.results.set_last_lines(last_lines);
    if let Some((path, json)) = json {
        let json = evidence.incidents().add_to_json(json);
        write_report(path, &Location::add_to_json(location, json))?;
    }
    if let Some(path) = &args.html {
        let history_file = args.history.as_ref().map(|path| path.display().to_string());
        let text = report.html(history_file.as_deref());
        write_report(path, &text)?;
    }
    Ok(evidence.decide().status())
}

/// Completes at the first signal.
async fn until_interrupted(signals: &mut Signals) {
    signals.next().await;
    print_diagnostic("interrupted: cleaning up; a second Ctrl-C stops at once");
}
