//! Connects to or starts the services that the options name.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use lookback_command::CommandError;

use super::args::BenchArgs;
use crate::process::LaunchSpec;
use crate::service::Service;

/// The script that installs emulators and prints their launch commands.
const PEER_SCRIPT: &str = "conformance/peers/peer";
/// How many starts of a service are timed.
const TIMED_STARTS: usize = 3;
/// The reference server's arguments, without its simulated backup and restore delays and its rate limits.
const REFERENCE_ARGS: [&str; 9] =
    ["serve", "--port", "{port}", "--backup-ms", "0", "--restore-ms", "0", "--throttle", "off"];

/// The selected services, ready for requests: first those of `--endpoint`, then the reference server and emulators of
/// `--peers`, then those of `--start-cmd`.
///
/// # Errors
/// There is none, or one of them does not respond.
pub async fn services(args: &BenchArgs, progress: &mut dyn FnMut(&str)) -> Result<Vec<Service>, CommandError> {
    let is_gate = args.max_slowdown.is_some();
    let [endpoints, commands] = args.endpoints_and_commands()?;
    let mut launch_specs = Vec::new();
    if args.peers {
        launch_specs.push(reference_launch_spec()?);
        launch_specs.extend(emulator_launch_specs(&args.peer)?);
    }
    launch_specs.extend(commands.iter().map(|command| LaunchSpec::of_shell_command(command)));
    if endpoints.is_empty() && launch_specs.is_empty() {
        return Err(CommandError(
            "nothing to compare: give --endpoint URL twice, or --peers (see `lookback bench --help`)".to_owned(),
        ));
    }
    lookback_command::accept_options();
    let mut services = Vec::new();
    for url in endpoints {
        services.push(Service::at(url).await?);
    }
    for spec in launch_specs {
        progress(&format!("starting {}", spec.name));
        services.push(Service::start(&spec, if is_gate { 1 } else { TIMED_STARTS }).await?);
    }
    disambiguate_names(&mut services);
    Ok(services)
}

/// Appends ` (2)`, ` (3)` and so on to repeated service names.
fn disambiguate_names(services: &mut [Service]) {
    let mut counts_by_name: BTreeMap<String, usize> = BTreeMap::new();
    for service in services {
        let times = counts_by_name.entry(service.name.clone()).or_default();
        *times += 1;
        if *times > 1 {
            service.name = format!("{} ({times})", service.name);
        }
    }
}

/// How to start the reference server, which is this executable.
fn reference_launch_spec() -> Result<LaunchSpec, CommandError> {
    let program = std::env::current_exe();
    let program = program.map_err(|error| CommandError(format!("cannot find this program: {error}")))?;
    let executable = [program.display().to_string()].into_iter();
    Ok(LaunchSpec {
        name: "Lookback".to_owned(),
        command: executable.chain(REFERENCE_ARGS.map(str::to_owned)).collect(),
        environment: BTreeMap::new(),
        folder: None,
    })
}

/// How to start the named third-party emulators; all open-source ones if `names` is empty.
fn emulator_launch_specs(names: &[String]) -> Result<Vec<LaunchSpec>, CommandError> {
    let working_dir = std::env::current_dir().unwrap_or_default();
    let script = working_dir.ancestors().map(|ancestor| ancestor.join(PEER_SCRIPT)).find(|script| script.is_file());
    let script: PathBuf = script
        .ok_or_else(|| CommandError(format!("--peers needs {PEER_SCRIPT}: run it within a checkout of Lookback")))?;
    let output = lookback_command::Watchdog::output_of(Command::new(&script).arg("recipe").args(names))
        .map_err(|error| CommandError(format!("cannot run {}: {error}", script.display())))?;
    if !output.status.success() {
        return Err(CommandError("an emulator cannot be started: see above".to_owned()));
    }
    serde_json::from_slice(&output.stdout)
        .map_err(|error| CommandError(format!("{} recipe: {error}", script.display())))
}
