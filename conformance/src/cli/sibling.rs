//! `lookback simulate` delegates to `lookback-simulate`, a separate program because it needs madsim.

use std::env::consts::EXE_SUFFIX;
use std::env::current_exe;
use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use lookback_command::{CommandError, print_diagnostic};

/// The name of the executable to delegate to.
const PROGRAM: &str = "lookback-simulate";
/// Cargo finds out in less time that there is nothing to compile.
const SILENT_BUILD_MAX: Duration = Duration::from_secs(2);

/// Runs `lookback-simulate` with the arguments of this process, and returns its exit status.
///
/// # Errors
/// The program is missing or does not start, or this is Windows.
pub fn run() -> Result<u8, CommandError> {
    if cfg!(windows) {
        return Err(CommandError(
            "`lookback simulate` needs madsim, which does not run on Windows; run it in WSL".to_owned(),
        ));
    }
    let current_exe_path = current_exe().unwrap_or_default();
    if let Some(mut cargo) = cargo_build(&current_exe_path) {
        compile(&mut cargo)?;
    }
    let mut process = program(&current_exe_path);
    process.args(std::env::args_os().skip(1));
    let error = match exec(&mut process) {
        Ok(status) => return Ok(status),
        Err(error) => error,
    };
    Err(CommandError(if error.kind() == io::ErrorKind::NotFound {
        format!(
            "`lookback simulate` needs the program {PROGRAM} beside this one or on the PATH. The Python and npm packages \
             contain it for macOS, and for Linux with a recent glibc; or run in a checkout: \
             cargo install --locked --path sim/command"
        )
    } else {
        format!("cannot start {PROGRAM}: {error}")
    }))
}

/// Looks for the program next to this executable, then on the PATH.
fn program(current_exe_path: &Path) -> Command {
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

/// The command that builds the program beside this executable, if that lies in a checkout. There the program may be
/// missing, or of an earlier build.
fn cargo_build(current_exe_path: &Path) -> Option<Command> {
    let folder = current_exe_path.parent()?;
    let target = folder.parent().filter(|it| it.ends_with("target"))?;
    let root = target.parent()?;
    if !root.join("sim/command/Cargo.toml").is_file() {
        return None;
    }
    let profile = folder.file_name().filter(|it| *it != "debug");
    let mut cargo = Command::new("cargo");
    cargo
        .current_dir(root)
        .args(["build", "--quiet", "--bin", PROGRAM, "--profile"])
        .arg(profile.unwrap_or(OsStr::new("dev")))
        .arg("--target-dir")
        .arg(target)
        // The checkout's configuration has this flag, but the user's own flags would replace it.
        .env("RUSTFLAGS", "--cfg madsim");
    Some(cargo)
}

/// Runs Cargo, and explains the wait if there is one.
fn compile(cargo: &mut Command) -> Result<(), CommandError> {
    let (is_running, has_ended) = mpsc::channel::<()>();
    std::thread::spawn(move || {
        if has_ended.recv_timeout(SILENT_BUILD_MAX) == Err(mpsc::RecvTimeoutError::Timeout) {
            print_diagnostic("compiling the simulation, which takes about a minute the first time");
        }
    });
    let status = lookback_command::Watchdog::output_of(cargo).map(|it| it.status);
    drop(is_running);
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(_) => Err(CommandError(format!("Cargo could not build {PROGRAM}"))),
        Err(error) => Err(CommandError(format!("cannot start cargo, which builds {PROGRAM} in a checkout: {error}"))),
    }
}

/// Replaces this process, so that signals and the exit status need no forwarding.
#[cfg(unix)]
fn exec(process: &mut Command) -> io::Result<u8> {
    Err(std::os::unix::process::CommandExt::exec(process))
}

#[cfg(not(unix))]
fn exec(process: &mut Command) -> io::Result<u8> {
    let status = process.status()?;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1))
}
