//! No signal to Lookback leaves a child running, and a frozen service does not hold up Ctrl-C.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::tempdir;

use super::service;
use crate::guarded::Guarded;
use crate::hang::wait_until;
use crate::program::{CommandOutput, program};

/// Holds the pipe `alive` open, also in a process that has left its group, and writes to it again only after ten
/// minutes. Processes end in any order, so a shell that outlives its `sleep` by a moment must stay silent.
const CHILD: &str =
    "exec > alive; timeout 900 sh -c 'sleep 600 && echo survived' & echo started; sleep 600 && echo survived";

fn spawn_in(folder: &Path, words: &str, last_word: &str) -> Guarded {
    let mut command = program();
    command.current_dir(folder).args(words.split(' '));
    let command = command.arg(last_word).stdout(Stdio::piped());
    Guarded::spawn(command.stderr(Stdio::piped()))
}

#[test]
fn no_signal_leaves_a_child_running() {
    let test = |words: &str, signal: &str| {
        let folder = tempdir().unwrap();
        let pipe = folder.path().join("alive");
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let mut process = spawn_in(folder.path(), words, &format!(": {{port}}; {CHILD}"));
        let mut pipe = BufReader::new(File::open(pipe).unwrap());
        pipe.read_line(&mut String::new()).unwrap();
        process.signal(signal);
        let mut rest = String::new();
        pipe.read_to_string(&mut rest).unwrap();
        assert_eq!(rest, "", "{words}, {signal}");
    };
    std::thread::scope(|scope| {
        for words in [
            "rehearse -- sh -c",
            "check --case restore/all-items --start-cmd",
            "explore --start-cmd",
            "soak --start-cmd",
            "bench --start-cmd",
        ] {
            for signal in ["INT", "TERM", "HUP", "QUIT", "KILL"] {
                scope.spawn(move || test(words, signal));
            }
        }
    });
}

/// A run that waited for its request, or tried to connect again, would report that.
#[test]
fn ctrl_c_gives_up_a_frozen_service_and_blames_it_for_nothing() {
    let test = |words: &str, operation: &str| {
        let folder = tempdir().unwrap();
        let start = service::command(&format!("protocol freezes-at={operation}"));
        let words = format!("{words} --jobs 1 --start-cmd");
        let mut process = spawn_in(folder.path(), &words, &start);
        wait_until(|| folder.path().join("frozen").exists());
        process.interrupt();
        let ran = CommandOutput::from(process.output());
        let text = format!("{words}\n{}{}", ran.out, ran.err);
        assert_eq!(ran.status, Some(130), "{text}");
        for blame in ["no answer within 30", "cannot connect", "crash", "FAIL"] {
            assert!(!text.contains(blame), "{text}");
        }
    };
    std::thread::scope(|scope| {
        for (words, operation) in [
            ("check --case restore/all-items", "CreateBackup"),
            ("explore --seed 1 --focus items", "Query"),
            ("explore --seed 1 --focus recovery --small-data", "CreateBackup"),
        ] {
            scope.spawn(move || test(words, operation));
        }
    });
}
