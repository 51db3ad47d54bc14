//! Starts and stops shell scripts. No assertion depends on how long anything takes.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use super::supervisor::Supervisor;
use super::*;

/// A time that only a hang reaches, in seconds.
const HANG_S: u64 = 600;

/// Starts a script in a folder under each kind of supervisor.
fn with_each_supervisor(script: &str, test: impl Fn(Process, &Path) + Sync) {
    // Side by side, because a stubborn service takes its whole grace period.
    std::thread::scope(|scope| {
        for supervisor in [Supervisor::new(&["run"]), Supervisor::on_disk(&["group"])] {
            scope.spawn(|| with_supervisor(supervisor.unwrap(), script, &test));
        }
    });
}

fn with_supervisor(supervisor: Supervisor, script: &str, test: impl Fn(Process, &Path)) {
    let folder = tempfile::tempdir().unwrap();
    let mut mkfifo = Command::new("mkfifo");
    assert!(mkfifo.arg(folder.path().join("alive")).status().unwrap().success());
    let spec = LaunchSpec {
        environment: [("PORT".to_owned(), "{port}".to_owned())].into(),
        folder: Some(folder.path().to_owned()),
        ..LaunchSpec::of_shell_command(script)
    };
    test(Process::start_by(|spec| supervisor.start(spec), &spec, 7).unwrap(), folder.path());
}

fn wait_until(mut holds: impl FnMut() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed().as_secs() < HANG_S);
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Stops a service cleanly. Returns whether it has ended within the grace.
fn stop_within(process: &mut Process, grace_s: u64) -> bool {
    let _full_grace = process.begin_stop(grace_s);
    process.wait_for_end()
}

/// Checks that `end` ends every process that has the pipe `alive` open. They would otherwise write to it after
/// `HANG_S`.
fn assert_ended_by(end: impl Fn(Process)) -> impl Fn(Process, &Path) {
    move |process, folder| {
        let mut pipe = File::open(folder.join("alive")).unwrap();
        end(process);
        let mut text = String::new();
        pipe.read_to_string(&mut text).unwrap();
        assert_eq!(text, "");
    }
}

const OBEDIENT: &str = "exec > alive; sleep 600; echo survived";
const STUBBORN: &str = "trap \"\" TERM; exec > alive; sleep 600; echo survived";

#[test]
fn a_service_gets_its_port_and_its_output_is_captured() {
    with_each_supervisor("echo on $PORT; echo {port} >&2; exit 3", |mut process, _| {
        wait_until(|| process.has_ended());
        assert_eq!(process.output_tail(), "on 7\n7\n(exit status 3)");
    });
}

#[test]
fn dropping_a_process_stops_its_descendants() {
    with_each_supervisor(&format!("({STUBBORN}) & wait"), assert_ended_by(drop));
}

#[test]
fn a_kill_leaves_no_descendant() {
    with_each_supervisor(&format!("({STUBBORN}) & wait"), assert_ended_by(|mut process| process.kill()));
}

#[test]
#[cfg(target_os = "linux")]
fn a_daemon_is_part_of_the_service() {
    let end = |mut process: Process| {
        wait_until(|| process.output_tail() == "(exit status 0)");
        assert!(!process.has_ended());
    };
    let script = format!("(env -i setsid /bin/sh -c '{STUBBORN}' &)");
    with_supervisor(Supervisor::new(&["run"]).unwrap(), &script, assert_ended_by(end));
}

#[test]
fn a_clean_stop_says_whether_the_service_had_to_be_killed() {
    for (trap, grace_s, is_clean) in [("exit", HANG_S, true), ("", 1, false)] {
        let script = format!("trap '{trap}' TERM; : > ready; while :; do sleep 0.01; done");
        with_each_supervisor(&script, |mut process, folder| {
            wait_until(|| folder.join("ready").exists());
            assert_eq!(stop_within(&mut process, grace_s), is_clean);
        });
    }
}

#[test]
fn only_a_fatal_signal_or_its_code_is_an_abort() {
    for (action, is_abort) in [
        ("-", false),
        ("exit 0", false),
        ("exit 1", false),
        ("exit 143", false),
        ("exit 134", true),
        ("kill -s ABRT $$", true),
        ("kill -s SEGV $$", true),
    ] {
        let script = format!("ulimit -c 0; trap '{action}' TERM; : > ready; while :; do sleep 0.01; done");
        let test = |mut process: Process, folder: &Path| {
            wait_until(|| folder.join("ready").exists());
            assert!(stop_within(&mut process, HANG_S));
            assert_eq!(process.stop().is_some(), is_abort, "{action}");
        };
        with_each_supervisor(&script, test);
        // Behind a shell that dies first, only a supervisor that adopts orphans learns of the end.
        if cfg!(target_os = "linux") {
            let behind_shell = format!("sh -c {}; true", lookback_command::quote(&script));
            with_supervisor(Supervisor::new(&["run"]).unwrap(), &behind_shell, test);
        }
    }
}

#[test]
fn a_stop_that_is_abandoned_loses_its_long_grace() {
    let end = |mut process: Process| {
        drop(process.begin_stop(2 * HANG_S));
        assert!(!process.wait_for_end());
    };
    with_each_supervisor(STUBBORN, assert_ended_by(end));
}

#[test]
fn a_crash_is_the_end_of_a_service_even_if_a_child_survives_it() {
    with_each_supervisor("sleep 6000 & exit 7", |mut process, _| {
        wait_until(|| process.has_ended());
        assert_eq!(process.output_tail(), "(exit status 7)");
    });
}

/// The outer shell dies of SIGTERM at once, and with it goes the last writer of the output.
#[test]
fn a_service_behind_a_shell_gets_time_to_stop() {
    // The system sends SIGHUP to a group that loses its leader while a member is frozen.
    let script = "trap '' HUP; sh -c 'trap \"sleep 0.3; : > stopped; exit\" TERM; : > ready; while :; do sleep 0.01; done' > log 2>&1; true";
    with_each_supervisor(script, |mut process, folder| {
        wait_until(|| folder.join("ready").exists());
        assert!(stop_within(&mut process, HANG_S));
        assert!(folder.join("stopped").exists());
    });
}

/// The launcher passes its SIGTERM on as SIGUSR1, so any SIGTERM that the service notes has come from the supervisor.
#[test]
fn a_service_behind_a_launcher_gets_only_the_signal_of_that() {
    let service =
        r#"trap "echo TERM >> log" TERM; trap "echo USR1 >> log; exit" USR1; : > ready; while :; do sleep 0.01; done"#;
    let launcher = format!(
        "trap 'sleep 0.3; kill -USR1 $child; wait $child; exit' TERM; sh -c '{service}' & child=$!; : > launched; wait"
    );
    with_each_supervisor(&launcher, |mut process, folder| {
        wait_until(|| folder.join("ready").exists() && folder.join("launched").exists());
        assert!(stop_within(&mut process, HANG_S));
        assert_eq!(std::fs::read_to_string(folder.join("log")).unwrap(), "USR1\n");
    });
}

fn signal_supervisor(process: &Process, signal: &str) {
    let line = format!("kill -{signal} {}", process.id());
    assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
}

#[test]
fn a_signal_to_the_supervisor_stops_the_service() {
    let end = |mut process: Process| {
        signal_supervisor(&process, "TERM");
        wait_until(|| process.has_ended());
    };
    with_each_supervisor(&format!("({OBEDIENT}) & wait"), assert_ended_by(end));
}

#[test]
#[cfg(target_os = "linux")]
fn a_killed_supervisor_takes_the_first_process_with_it() {
    let script = "exec > alive; i=0; while [ $((i += 1)) -lt 6000 ]; do sleep 0.1; done; echo survived";
    with_each_supervisor(script, assert_ended_by(|it| signal_supervisor(&it, "KILL")));
}

#[test]
fn an_excerpt_has_the_cause_before_a_long_backtrace() {
    let script = "echo cause; seq 100000; echo last; exec sleep 600";
    with_each_supervisor(script, |mut process, _| {
        wait_until(|| process.output_tail().ends_with("last"));
        let excerpt = process.output_excerpt(0, 2);
        assert_eq!(excerpt, ["cause", "1", "...", "100000", "last"]);
    });
}

#[test]
#[cfg(target_os = "linux")]
fn only_a_service_with_a_busy_thread_is_computing() {
    for (script, is_computing) in [("(while :; do :; done) & wait", true), ("sleep 600", false)] {
        with_each_supervisor(script, |process, _| {
            // Any process computes while it starts, so only a long series of equal readings counts.
            let (started, mut count) = (Instant::now(), 0);
            while count < 20 {
                assert!(started.elapsed().as_secs() < HANG_S, "{script}");
                let is_as_expected = process.usage().is_some() && process.is_computing() == is_computing;
                count = if is_as_expected { count + 1 } else { 0 };
                std::thread::sleep(Duration::from_millis(10));
            }
        });
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_cpu_time_of_a_process_stays_after_its_end() {
    // It computes until it has used five ticks of the system, which are 50 ms.
    let worker = "sh -c 'while set -- $(cat /proc/$$/stat); [ $((${14} + ${15})) -lt 5 ]; do i=0; while [ $((i += 1)) -lt 2000 ]; do :; done; done'";
    for start in [worker.to_owned(), format!("({worker} &) | cat")] {
        let script = format!("{start}; echo done; exec sleep 600");
        with_supervisor(Supervisor::new(&["run"]).unwrap(), &script, |mut process, _| {
            wait_until(|| process.output_tail().ends_with("done"));
            wait_until(|| process.usage().and_then(|it| it.cpu_ms) >= Some(50));
        });
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_service_ends_although_its_output_cannot_be_written() {
    // The supervisor has something to say when the first process ends, and has to end the other one.
    let script = "trap '' TERM; sleep 600 & exit 1";
    let mut supervisor = Supervisor::new(&["run"]).unwrap();
    let full = File::options().write(true).open("/dev/full").unwrap();
    let command = supervisor.command.args(["sh", "-c", script]).stdout(full);
    let mut child = command.stdin(std::process::Stdio::piped()).spawn().unwrap();
    std::io::Write::write_all(child.stdin.as_mut().unwrap(), b"1\n").unwrap();
    // A panic would give 101.
    assert!(matches!(child.wait().unwrap().code(), Some(0 | 3)));
}
