//! Cleans up after a killed run, whose servers would otherwise keep running.

use std::process::Stdio;

use lookback_command::ProcessGroup;
use tokio::process::{Child, Command};

use crate::command::{PROCESS_GROUP_FILE, Shell};
use crate::profile::Profile;

/// Runs what commands have written to `$LB_CLEANUP`.
pub(crate) const CLEANUP: &str = r#"[ ! -s "$LB_CLEANUP" ] || sh -u "$LB_CLEANUP""#;

/// A watchdog process that cleans up when this process exits, even if it is killed.
#[derive(Debug)]
pub struct Guard(Child);

impl Guard {
    /// Starts the watchdog. `own_server` says that the run started the profile's server, so the watchdog must stop it
    /// too.
    ///
    /// # Errors
    /// The watchdog process cannot be started.
    pub fn spawn(shell: &Shell, profile: &Profile, own_server: bool) -> std::io::Result<Self> {
        let mut command = Command::new("sh");
        shell.prepare(&mut command);
        command
            .args(["-c", &script(profile, own_server)])
            // The pipe closes when this process exits, which wakes the watchdog.
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        // The watchdog must survive Ctrl-C.
        ProcessGroup::separate(command.as_std_mut());
        command.spawn().map(Self)
    }

    /// Stops the watchdog without cleaning up.
    pub async fn cancel(mut self) {
        // This fails only if it has already exited.
        let _ = self.0.kill().await;
    }
}

/// The watchdog's script. It waits until standard input closes, then terminates running commands, drops the remaining
/// restored copies, runs the commands in `$LB_CLEANUP`, stops the server if `own_server` is set, and deletes the run's
/// folder.
fn script(profile: &Profile, own_server: bool) -> String {
    let drops = profile.artefacts.iter().filter_map(|it| it.drop.as_deref());
    let drops: String = drops.map(|drop| format!("(\n{drop}\n)\n")).collect();
    let server = profile.server.as_ref().filter(|_| own_server);
    let stop = server.map_or("", |server| server.stop.as_str());
    format!(
        r#"cat
for file in "$LB_DIR"/{PROCESS_GROUP_FILE} "$LB_DIR"/*/{PROCESS_GROUP_FILE}; do
  [ -s "$file" ] && group="-$(cat "$file")" && kill -s TERM -- "$group" || continue
  for _ in 1 2 3 4 5; do kill -s 0 -- "$group" && sleep 1; done
  kill -s KILL -- "$group"
done
for LB_OUT in "$LB_DIR"/lookback_*; do
  export LB_OUT LB_NAME="${{LB_OUT##*/}}"
  [ -d "$LB_OUT" ] || continue
{drops}done
{CLEANUP}
(
{stop}
:
)
rm -rf "$LB_DIR"
"#
    )
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    const PROFILE: &str = "about = 'x'\ncontract = 'x'\n[server]\nstart = ''\nstop = 'echo stopped >> \"$LOG\"'\n\
                           [[artefact]]\nkind = 'a'\nrestore = ''\ndrop = 'echo \"$LB_NAME\" >> \"$LOG\"'\n";

    #[tokio::test]
    async fn a_killed_run_is_cleaned_up() {
        let folder = tempfile::tempdir().unwrap();
        let (run, log) = (folder.path().join("run"), folder.path().join("log"));
        std::fs::create_dir_all(run.join("lookback_3")).unwrap();
        let shell = Shell {
            folder: folder.path().to_owned(),
            path: std::env::var_os("PATH").unwrap(),
            owner: None,
            variables: vec![
                ("LB_DIR".to_owned(), run.display().to_string()),
                ("LOG".to_owned(), log.display().to_string()),
            ],
        };
        let profile = Profile::read(PROFILE, "x").unwrap();
        let cancelled = Guard::spawn(&shell, &profile, true).unwrap();
        cancelled.cancel().await;
        assert!(run.is_dir() && !log.exists());

        let mut guard = Guard::spawn(&shell, &profile, true).unwrap();
        // Simulates the death of this process.
        drop(guard.0.stdin.take());
        let begun = Instant::now();
        while run.exists() && begun.elapsed() < Duration::from_secs(600) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert!(!run.exists());
        assert_eq!(std::fs::read_to_string(log).unwrap(), "lookback_3\nstopped\n");
    }
}
