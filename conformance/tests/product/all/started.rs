//! `--start-cmd`: the clock, the instances, and fairness to a service with threads and timers.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod clock;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod go;
mod incidents;
pub mod outages;
mod repair;
pub mod service;
mod sharing;
#[cfg(target_os = "linux")]
mod signals;
#[cfg(unix)]
mod starts;
mod tls;

use crate::program::{CommandOutput, lookback};

const LONG_WAIT: &str = "system-backup/gone-after-36-days";

pub fn run(command: &str, start_cmd: &str, options: &str) -> CommandOutput {
    let words = [command, "--start-cmd", start_cmd].into_iter();
    lookback(&Vec::from_iter(words.chain(options.split_whitespace())))
}

/// Runs `check` with its totals and its raw requests.
pub fn verbose(start_cmd: &str, options: &str) -> CommandOutput {
    run("check", start_cmd, &format!("{options} --verbose"))
}

pub fn assert_pass(traits: &str, cases: &[&str]) {
    assert_pass_on(&service::command(traits), cases);
}

/// Checks that exactly these cases run, and pass.
fn assert_pass_on(command: &str, cases: &[&str]) -> CommandOutput {
    let options: String = cases.iter().map(|id| format!(" --case {id}")).collect();
    let ran = verbose(command, &options);
    let coverage = format!("{0} judged of {0} specified", cases.len());
    assert!(ran.out.contains(&coverage) && ran.out.contains(" 0 fail of "), "{}{}", ran.out, ran.err);
    assert!(!ran.out.contains("run again alone") && !ran.out.contains("weak"), "{}", ran.out);
    assert_eq!((ran.status, ran.err.contains("warning")), (Some(0), false), "{}", ran.err);
    ran
}

#[test]
fn days_pass_on_a_preloaded_clock_and_on_the_services_own() {
    assert_pass("", &[LONG_WAIT]);
    assert_pass("protocol", &[LONG_WAIT]);
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_service_that_loses_the_library_is_traced() {
    let ran = assert_pass_on(&format!("env -i {}", service::command("signatures")), &[LONG_WAIT]);
    assert!(ran.err.contains("moved by a tracer"), "{}", ran.err);
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_service_that_does_not_start_under_the_library_is_traced() {
    let command = format!("test -z \"$LD_PRELOAD\" && {}", service::command(""));
    assert_pass_on(&command, &[LONG_WAIT]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_service_with_tls_signatures_and_a_port_for_s3_keeps_its_clock() {
    let command = format!("S3_PORT={{s3-port}} {}", service::command("tls signatures"));
    let ran = assert_pass_on(&command, &[LONG_WAIT, "export-incr/insert"]);
    assert!(ran.err.contains("moved by a preloaded library"), "{}", ran.err);
}

#[test]
#[cfg(target_os = "linux")]
fn a_clock_that_stops_working_judges_nothing() {
    let ran = run("check", &service::command("loses-clock"), &format!("--case {LONG_WAIT}"));
    assert_eq!(ran.status, Some(3), "{}{}", ran.out, ran.err);
    assert!(ran.err.contains("has stopped following the moved clock"), "{}", ran.err);
}

#[test]
fn cases_do_not_share_the_names_of_backups() {
    let cases = ["restore/all-items", "restore/two-backups-at-a-time", "consistency/several-backups-in-a-row"];
    assert_pass("unique-names", &cases);
    let ran = run("check", &service::command("unique-names"), "--case backup-create/same-name-makes-another-backup");
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
}

#[test]
fn a_request_that_breaks_a_fresh_instance_too_fails_its_case() {
    for clock in ["", "--lacks movable-clock"] {
        let options = format!("{clock} --case ttl/enabling-is-echoed-and-described --case wire/checksum-is-right");
        let ran = verbose(&service::command("panics-on=UpdateTimeToLive;"), &options);
        assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
        let words = Vec::from_iter(ran.out.split_whitespace()).join(" ");
        for shown in ["1 fail of 2 specified", "request UpdateTimeToLive {", "no idea of UpdateTimeToLive"] {
            assert!(words.contains(shown), "{shown}: {}", ran.out);
        }
    }
}

#[test]
fn a_crash_outside_the_steps_of_a_case_is_shown() {
    for (operation, status) in [("ListTables", 2), ("DeleteTable", 1)] {
        let command = service::command(&format!("dies-of={operation}"));
        let ran = run("check", &command, "--case ttl/never-configured-is-disabled");
        let output = ran.out + &ran.err;
        assert_eq!(ran.status, Some(status), "{output}");
        assert!(output.contains(&format!("cannot bear {operation}")), "{output}");
    }
}

#[test]
fn a_case_that_crashes_does_not_pass_in_the_tier_of_data() {
    let options = "--tier data --case restore/all-items";
    let ran = run("check", &service::command("dies-of=RestoreTableFromBackup"), options);
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
}

#[test]
#[cfg(target_os = "linux")]
fn a_service_that_follows_no_clock_runs_on_the_real_one_and_the_output_says_why() {
    let command = service::command("no-clock");
    let ran = verbose(&command, &format!("--case {LONG_WAIT} --case wire/checksum-is-right"));
    assert!(ran.err.contains("an advance of 3600 s moved CreationDateTime by"), "{}", ran.err);
    assert!(ran.out.contains("1 judged of 2 specified"), "{}", ran.out);
    assert!(ran.out.contains("not seen without a movable clock: 1 case, about retention"), "{}", ran.out);
}

#[test]
fn a_command_that_fails_is_reported_with_its_output() {
    let ran = run("check", "echo no such option {port}; exit 3", "");
    assert_eq!(ran.status, Some(2));
    assert!(ran.err.contains("no such option") && ran.err.contains("(exit status 3)"), "{}", ran.err);
}

#[test]
fn an_instance_that_dies_is_replaced_and_its_case_fails() {
    let options = format!(
        "--jobs 1 --case backup-delete/refuses-a-missing-arn --case {LONG_WAIT} --case ttl/only-past-numbers-expire"
    );
    let ran = verbose(&service::command("dies-of=UpdateTimeToLive"), &options);
    assert!(ran.out.contains("FAIL  ttl/only-past-numbers-expire"), "{}", ran.out);
    assert!(ran.err.contains("cannot bear UpdateTimeToLive"), "{}", ran.err);
    assert!(ran.out.contains("1 fail of 3 specified") && ran.out.contains("3 judged of 3 specified"), "{}", ran.out);
    assert!(ran.out.contains("--start-cmd \"TRAITS="), "{}", ran.out);
}

#[test]
fn a_soak_ends_when_its_service_does() {
    let ran = run("soak", &service::command("dies-of=PutItem"), "--seed 1 --clients 2 --seconds 1000000");
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("cannot bear PutItem"), "{}", ran.out);
    assert!(ran.out.contains("the service crashed"), "{}", ran.out);
    assert!(!ran.out.contains("interrupted"), "{}", ran.out);
}

/// Whether a process exists and is no zombie. It asks `ps`, because macOS has no /proc.
fn is_running(process_id: &str) -> bool {
    let mut ps = std::process::Command::new("ps");
    let output = ps.args(["-o", "stat=", "-p", process_id]).output().unwrap();
    let state = output.stdout.trim_ascii();
    !state.is_empty() && !state.starts_with(b"Z")
}

#[test]
fn no_process_outlives_a_killed_lookback() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("process");
    // The service never answers, so Lookback is still waiting when it is killed.
    let command = format!("echo $$ {{port}} > '{0}.new'; mv '{0}.new' '{0}'; exec sleep 3600", file.display());
    let running = crate::guarded::Guarded::spawn(crate::program::program().args(["check", "--start-cmd", &command]));
    crate::hang::wait_until(|| file.exists());
    let text = std::fs::read_to_string(&file).unwrap();
    let service_id = text.split(' ').next().unwrap();
    assert!(is_running(service_id));
    drop(running);
    crate::hang::wait_until(|| !is_running(service_id));
}

#[test]
fn smoke_spares_a_wrong_path_its_generated_data_unless_verdicts_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let update = format!("--update-expectations --expectations {}", folder.path().join("known.json").display());
    let cases = "--profile smoke --filter backup-create/* --filter data-backup/*-bytes";
    for (traits, options, status, is_spared) in
        [("", "", 0, false), ("empty-restores", "", 1, true), ("empty-restores", update.as_str(), 0, false)]
    {
        let ran = run("check", &service::command(traits), &format!("{cases} {options}"));
        let spared = ran.out.contains("1 case of paths that were already wrong");
        assert_eq!((ran.status, spared), (Some(status), is_spared), "{}{}", ran.out, ran.err);
    }
}

#[test]
fn work_in_threads_gets_real_time() {
    assert_pass("threads", &["data-import/csv-numbers", "export-incr/insert"]);
}

#[test]
fn expiry_by_a_real_timer_gets_real_time() {
    assert_pass("reaper", &["ttl/latest-restore-after-an-expiry", "export-incr/expired-items-are-deletes"]);
}

#[test]
fn a_wait_too_short_for_a_real_timer_judges_nothing() {
    let options =
        "--max-wait 0 --case ttl/an-item-expires-when-its-time-comes --case ttl/latest-restore-after-an-expiry";
    let ran = verbose(&service::command("reaper asleep"), options);
    assert_eq!(ran.status, Some(3), "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("0 judged of 2 specified"), "{}", ran.out);
}

#[test]
fn any_valid_lag_gives_the_right_data() {
    for traits in ["lag=0", "lag=480"] {
        assert_pass(traits, &["data-pitr/enabled-again-numbers", "pitr-restore/across-regions"]);
    }
}

#[test]
fn a_real_clock_does_not_wait_for_a_lag_that_the_service_lacks() {
    let options = "--lacks movable-clock --profile quick --filter survival/restored-table-outlives-its-source";
    let ran = verbose(&service::command("lag=0"), options);
    assert!(ran.out.contains("1 judged of 1 specified") && ran.status == Some(0), "{}", ran.out);
}

#[test]
fn short_pages_are_followed() {
    assert_pass("short-pages", &["system-backup/each-deletion-makes-its-own"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_persistent_service_keeps_has_to_survive_a_restart() {
    use lookback_reference_server::server::clock::ClockKind;
    use lookback_reference_server::server::{Config, Server};

    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    let disk = Server::start(config).await.unwrap();
    for (traits, option, status) in [
        ("protocol", "--persistent", 0),
        ("protocol backups-in-memory", "", 0),
        ("protocol backups-in-memory", "--persistent", 1),
    ] {
        let command = format!("MODEL_URL={} {}", disk.url(), service::command(traits));
        let ran = run("check", &command, &format!("--case restore/all-items {option}"));
        assert_eq!(ran.status, Some(status), "{traits} {option}: {}{}", ran.out, ran.err);
        assert_eq!(
            ran.out.contains("--persistent --case") && ran.out.contains("has restarted"),
            status == 1,
            "{}",
            ran.out
        );
    }
}

#[cfg(unix)]
#[test]
fn a_service_that_outlives_its_command_is_not_taken_for_restarted() {
    // Like a container's client, the command only leads to a service that runs elsewhere. It tells the test its port.
    let folder = tempfile::tempdir().unwrap();
    let script = folder.path().join("start.sh");
    let (port, dir) = (folder.path().join("port"), folder.path().display());
    let text = format!("echo $1 > {dir}/new && mv {dir}/new {dir}/port; exec sleep 3600");
    std::fs::write(&script, text).unwrap();
    let command = format!("sh {} {{port}}", script.display());
    let check = std::thread::spawn(move || {
        run("check", &command, "--case restore/all-items --persistent --lacks movable-clock")
    });
    let port = loop {
        match std::fs::read_to_string(&port) {
            Ok(text) => break text.trim().to_owned(),
            Err(_) => std::thread::sleep(std::time::Duration::from_millis(20)),
        }
    };
    let mut server = crate::program::program()
        .args(["serve", "--until-eof", "--port", &port])
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
    let ran = check.join().unwrap();
    drop(server.stdin.take());
    server.wait().unwrap();
    assert_eq!(ran.status, Some(2), "{}{}", ran.out, ran.err);
    assert!(ran.err.contains("no restart took place"), "{}", ran.err);
}
