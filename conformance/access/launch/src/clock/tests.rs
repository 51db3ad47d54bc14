use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

use super::*;
use crate::{LaunchSpec, Process};

const DAY_S: u64 = 86_400;

fn clock_40_days_ahead() -> PreloadedClock {
    let mut clock = PreloadedClock::new().unwrap();
    for days in [1, 9, 30] {
        clock.advance(Duration::from_secs(days * DAY_S)).unwrap();
    }
    clock
}

/// How many days ahead the times are that a process prints.
fn days_ahead(process: io::Result<Process>) -> Vec<u64> {
    let mut process = process.unwrap();
    while !process.has_ended() {
        std::thread::sleep(Duration::from_millis(5));
    }
    let output = process.output_tail();
    let printed = output.strip_suffix("(exit status 0)").expect(&output);
    let days = printed.split_whitespace().map(|printed_s| {
        let printed = SystemTime::UNIX_EPOCH + Duration::from_secs(printed_s.parse().expect(&output));
        let ahead = printed.duration_since(SystemTime::now()).unwrap_or_default();
        (ahead.as_secs() + DAY_S / 2) / DAY_S
    });
    days.collect()
}

fn under_the_library(command: &str) -> Vec<u64> {
    let clock = clock_40_days_ahead();
    let environment = clock.environment();
    days_ahead(Process::start(&LaunchSpec { environment, ..LaunchSpec::of_shell_command(command) }, 0))
}

#[cfg(target_arch = "x86_64")]
fn under_the_tracer(command: &str) -> Vec<u64> {
    let clock = clock_40_days_ahead();
    days_ahead(Process::start_traced(&LaunchSpec::of_shell_command(command), 0, clock.offset_path()))
}

/// Compiles `deadlines.c`. Without the conversion, each of its waits would last 40 days, until an alarm ends the
/// program.
fn deadlines(options: &[&str]) -> Option<(TempDir, String)> {
    let folder = tempfile::tempdir().unwrap();
    let program: PathBuf = folder.path().join("deadlines");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/clock/deadlines.c");
    let mut cc = Command::new("cc");
    let compiled = cc.args(options).args(["-pthread", source, "-lrt", "-o"]).arg(&program).status();
    compiled.unwrap().success().then(|| (folder, program.display().to_string()))
}

#[test]
fn a_grandchild_sees_the_offset() {
    assert_eq!(under_the_library("(date +%s); true"), [40]);
}

#[test]
fn deadlines_on_either_clock_stay_real_in_threads_and_forks() {
    let (_folder, program) = deadlines(&[]).unwrap();
    assert_eq!(under_the_library(&program), [40; 10]);
    #[cfg(target_arch = "x86_64")]
    assert_eq!(under_the_tracer(&program), [40; 10]);
}

#[test]
#[ignore = "needs AddressSanitizer"]
fn a_build_with_address_sanitizer_starts() {
    let (_folder, program) = deadlines(&["-fsanitize=address"]).unwrap();
    assert_eq!(under_the_library(&program), [40; 10]);
}

#[test]
#[ignore = "needs a static C library"]
#[cfg(target_arch = "x86_64")]
fn the_tracer_reaches_a_static_program() {
    let (_folder, program) = deadlines(&["-static"]).unwrap();
    assert_eq!(under_the_library(&program), [0; 10]);
    assert_eq!(under_the_tracer(&program), [40; 10]);
}

#[test]
#[cfg(target_arch = "x86_64")]
fn the_tracer_reaches_a_child_without_environment_or_descriptors() {
    let command = "env -i date +%s; bash -c 'exec 199>&-; date +%s'";
    assert_eq!(under_the_library(command), [0, 40]);
    assert_eq!(under_the_tracer(command), [40, 40]);
}

#[test]
fn an_offset_that_does_not_fit_is_an_error() {
    let mut clock = PreloadedClock::new().unwrap();
    assert!(clock.advance(Duration::MAX).is_err());
    assert_eq!(clock.offset(), Duration::ZERO);
}
