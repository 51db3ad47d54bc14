//! Builds command lines that a user can paste into a shell.

use std::env;
use std::path::{Path, PathBuf};

/// Quotes text as one shell argument. A secret becomes a variable, and so does a start command: `"$START_CMD"`.
pub fn quote(text: &str) -> String {
    crate::secrets::quote_with_variables(text)
}

pub(crate) fn quote_plain(text: &str) -> String {
    // With zero bytes allowed, quoting cannot fail.
    let quoted = shlex::Quoter::new().allow_nul(true).quote(text);
    quoted.unwrap_or_default().into_owned()
}

pub const IS_OPTIMISED: bool = option_env!("LOOKBACK_UNOPTIMISED").is_none();

/// If this build is not optimised, prints a note with the `consequence` for the current command.
pub fn note_if_unoptimised(consequence: &str) {
    if !IS_OPTIMISED {
        crate::print_diagnostic(&format!(
            "note: this build is not optimised, so {consequence}; `cargo build --release --bins` puts an optimised one into target/release"
        ));
    }
}

/// The command that starts this program, for use in suggested command lines.
pub fn program() -> String {
    let path = std::env::args().next().unwrap_or_default();
    let is_in_cargo_target_dir = path.contains("/release/") || path.contains("/debug/");
    if is_in_cargo_target_dir && std::env::var_os("CARGO").is_some() {
        format!("cargo run{} --", if IS_OPTIMISED { " --release" } else { "" })
    } else if path.is_empty() {
        "lookback".to_owned()
    } else {
        quote(&shortest_invocation(Path::new(&path)).to_string_lossy())
    }
}

/// Strips the working directory from a path, so that a command from a CI log works in another checkout.
pub fn relative(path: &Path) -> &Path {
    match env::current_dir().ok().and_then(|working_dir| path.strip_prefix(working_dir).ok()) {
        Some(inner) if inner.as_os_str().is_empty() => Path::new("."),
        Some(inner) => inner,
        None => path,
    }
}

/// The program's bare name if `PATH` resolves it to this file, otherwise its [`relative`] path.
fn shortest_invocation(program: &Path) -> PathBuf {
    let name = program.file_name().unwrap_or_default();
    let folders = env::var_os("PATH").unwrap_or_default();
    let found = env::split_paths(&folders).map(|folder| folder.join(name)).find(|it| it.is_file());
    match found {
        _ if program.is_relative() => program.to_owned(),
        Some(found) if found.canonicalize().ok() == program.canonicalize().ok() => name.into(),
        _ => Path::new(".").join(relative(program)),
    }
}
