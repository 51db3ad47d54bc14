//! `lookback simulate` and `lookback report` delegate to `lookback-simulate`, a separate program because it needs madsim.

use std::env::consts::EXE_SUFFIX;
use std::env::current_exe;
use std::ffi::{OsStr, OsString};
use std::io;
use std::path::Path;
use std::process::Command;

use clap::Args;
use lookback_command::CommandError;

/// The name of the executable to delegate to.
const PROGRAM: &str = "lookback-simulate";

/// Arguments that are forwarded unchanged, including `--help`.
#[derive(Clone, Debug, Args)]
pub struct Words {
    /// The options; add `--help` to the command to list them
    #[arg(
        value_name = "OPTIONS",
        trailing_var_arg = true,
        allow_hyphen_values = true
    )]
    pub words: Vec<OsString>,
}

/// Runs a subcommand of `lookback-simulate` and returns its exit status.
///
/// # Errors
/// The program is missing or does not start.
pub fn run(command: &str, arguments: &[OsString]) -> Result<u8, CommandError> {
    let current_exe_path = current_exe().unwrap_or_default();
    let mut process = program(&current_exe_path);
    process.arg(command).args(arguments);
    let error = match exec(&mut process) {
        Ok(status) => return Ok(status),
        Err(error) => error,
    };
    Err(CommandError(if error.kind() == io::ErrorKind::NotFound {
        format!(
            "`lookback {command}` needs the program {PROGRAM} beside this one or on the PATH. The Python and npm packages \
             contain it for macOS, and for Linux with a recent glibc; or run in a checkout: \
             cargo install --locked --path sim/command"
        )
    } else {
        format!("cannot start {PROGRAM}: {error}")
    }))
}

/// Looks for the program in the checkout that has built this executable, then next to it, then on the PATH.
fn program(current_exe_path: &Path) -> Command {
    // Cargo's folder may hold the program of an earlier build.
    let target = current_exe_path.ancestors().nth(2);
    let checkout = target
        .filter(|it| it.ends_with("target"))
        .and_then(Path::parent);
    if let Some(root) = checkout.filter(|it| it.join("sim/command/Cargo.toml").is_file()) {
        let folder = current_exe_path.parent().and_then(Path::file_name);
        return cargo_run(
            root,
            folder.filter(|it| *it != "debug").unwrap_or("dev".as_ref()),
        );
    }
    let name = format!("{PROGRAM}{EXE_SUFFIX}");
    let sibling_path = current_exe_path.with_file_name(&name);
    match sibling_path.is_file() {
        true => with_original_argv0(Command::new(sibling_path)),
        false => with_original_argv0(Command::new(name)),
    }
}

/// Passes on the name under which the user started this program, so that printed rerun commands show it instead of an
/// absolute path.
#[cfg(unix)]
fn with_original_argv0(mut process: Command) -> Command {
    let argv0 = std::env::args_os().next().unwrap_or_default();
    std::os::unix::process::CommandExt::arg0(&mut process, argv0);
    process
}

#[cfg(not(unix))]
fn with_original_argv0(process: Command) -> Command {
    process
}

/// Runs the program through Cargo, which rebuilds it if necessary.
fn cargo_run(root: &Path, profile: &OsStr) -> Command {
    let mut cargo = Command::new("cargo");
    cargo
        .args(["run", "--quiet", "--bin", PROGRAM])
        .arg("--profile")
        .arg(profile)
        .arg("--manifest-path")
        .arg(root.join("Cargo.toml"))
        .arg("--")
        // Outside the checkout, Cargo does not read its configuration.
        .env("RUSTFLAGS", "--cfg madsim");
    cargo
}

/// Replaces this process, so that signals and the exit status need no forwarding.
#[cfg(unix)]
fn exec(process: &mut Command) -> io::Result<u8> {
    Err(std::os::unix::process::CommandExt::exec(process))
}

#[cfg(not(unix))]
fn exec(process: &mut Command) -> io::Result<u8> {
    let status = process.status()?;
    Ok(status
        .code()
        .and_then(|code| u8::try_from(code).ok())
        .unwrap_or(1))
}
