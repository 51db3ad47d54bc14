//! `--dry-run`: prints a profile's commands and checks their syntax without running them.

use std::fmt::Write;
use std::io::Write as _;
use std::process::{Command, Stdio};

use crate::artefact::timestamp_text;
use crate::connection::secrets::redact;
use crate::isolation;
use crate::profile::Profile;
use crate::programs::path_with;

/// An example time: 22 December 2026.
const EXAMPLE_TIME_US: i64 = 1_797_948_300_123_456;

/// The result of a dry run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DryRun {
    /// The commands and example values of their variables.
    pub text: String,
    /// Missing programs and syntax errors.
    pub wrong: Vec<String>,
}

/// Lists a profile's commands, checks their syntax, and checks that the programs they need are installed.
pub fn dry_run(profile: &Profile) -> DryRun {
    let mut text = format!("{}\n\n", profile.about);
    let mut wrong = Vec::new();
    for name in &profile.needs {
        if path_with(std::slice::from_ref(name)).is_err() {
            wrong.push(format!("{name} is not installed; to install it: {}", profile.install));
        }
    }
    let variables = [
        ("LB_DIR", "/tmp/lookback-x".to_owned()),
        ("LB_OUT", "/tmp/lookback-x/lookback_1".to_owned()),
        ("LB_CLEANUP", "/tmp/lookback-x/.cleanup".to_owned()),
        ("LB_ISOLATE", isolation::options("/tmp/lookback-x/lookback_1".as_ref()).replace('\'', "")),
        ("LB_NAME", "lookback_1".to_owned()),
        ("LB_URL", "the first --url".to_owned()),
        ("LB_TIME", timestamp_text(EXAMPLE_TIME_US)),
        ("LB_TIME_US", EXAMPLE_TIME_US.to_string()),
    ];
    for (name, value) in variables {
        let _ = writeln!(text, "{name}='{value}'");
    }
    for (step, script) in commands(profile) {
        let _ = write!(text, "\n# {step}\n{}\n", redact(script.trim()));
        if let Err(why) = check_syntax(script) {
            wrong.push(format!("{step}: {why}"));
        }
    }
    DryRun { text, wrong }
}

/// The name and script of each command, in the order in which they run.
pub fn commands(profile: &Profile) -> Vec<(String, &str)> {
    let mut all = Vec::new();
    let server = profile.server.as_ref();
    all.extend(server.map(|it| ("start of the server".to_owned(), it.start.as_str())));
    // One entry for each kind of backup.
    for backup in &profile.artefacts {
        let parts = [
            ("prepare", backup.prepare.as_deref()),
            ("take", backup.take.as_deref()),
            ("restore", Some(backup.restore.as_str())),
            ("drop", backup.drop.as_deref()),
        ];
        let parts = parts.into_iter();
        all.extend(parts.filter_map(|(verb, script)| Some((format!("{verb} of {}", backup.kind), script?))));
    }
    all.extend(server.map(|it| ("stop of the server".to_owned(), it.stop.as_str())));
    all
}

/// Checks a script's syntax with `sh -n`.
fn check_syntax(script: &str) -> Result<(), String> {
    let message = |error: std::io::Error| error.to_string();
    let mut shell = Command::new("sh")
        .arg("-n")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(message)?;
    if let Some(mut input) = shell.stdin.take() {
        input.write_all(script.as_bytes()).map_err(message)?;
    }
    let output = shell.wait_with_output().map_err(message)?;
    match output.status.success() {
        true => Ok(()),
        false => Err(String::from_utf8_lossy(&output.stderr).trim().to_owned()),
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn syntax_errors_and_missing_programs_are_reported() {
        let text = "about = 'x'\ncontract = 'x'\nneeds = ['no-such-program']\ninstall = 'pray'\n\
                    [[artefact]]\nkind = 'a'\nrestore = 'if true; then'\n";
        let output = dry_run(&Profile::read(text, "x").unwrap());
        assert_eq!(output.wrong.len(), 2, "{output:?}");
        assert!(output.wrong[0].contains("pray"));
        assert!(output.wrong[1].starts_with("restore of a: "));
        assert!(output.text.contains("if true; then"));
    }

    #[test]
    fn every_built_in_command_has_valid_shell_syntax() {
        for name in ["postgres", "pgbackrest", "barman", "yugabyte"] {
            let profile = Profile::load(name).unwrap();
            let unreadable: Vec<_> = commands(&profile)
                .into_iter()
                .filter_map(|(step, script)| Some((step, check_syntax(script).err()?)))
                .collect();
            assert_eq!(unreadable, []);
        }
    }
}
