//! Instances of a service that are not independent of each other.

use lookback_reference_server::server::{Config, Server};

use super::{run, service};

const CASES: &str =
    "--case item/transaction-writes-all --case restore/all-items --case backup-delete/list-drops-the-deleted-backup";

/// `expected` is the reason for which the cases pass on one instance.
#[track_caller]
fn assert_passes(command: &str, expected: Option<&str>) {
    let ran = run("check", command, CASES);
    let warning = ran.err.split_once("cannot run side by side");
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
    assert_eq!(warning.is_some(), expected.is_some(), "{}", ran.err);
    assert!(ran.err.contains(expected.unwrap_or_default()), "{}", ran.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_tables_leave_one_instance() {
    let model = Server::start(Config::default()).await.unwrap();
    let command = format!("MODEL_URL={} {}", model.url(), service::command("protocol"));
    assert_passes(&command, Some("they share their tables"));
}

#[test]
#[cfg(target_os = "linux")]
fn a_shared_database_or_lock_leaves_one_instance_and_a_shared_log_does_not() {
    let folder = tempfile::tempdir().unwrap();
    let (path, service) = (folder.path().display(), service::command("protocol"));
    let keeps = |name: &str| format!("echo data > {path}/{name}; {service} 7<> {path}/{name}");
    assert_passes(&keeps("emulator.db"), Some("emulator.db"));
    assert_passes(&keeps("{port}.db"), None);
    assert_passes(&format!("{service} > {path}/log"), None);
    let locks = format!("exec 7> {path}/lock; flock -n 7 || {{ echo database is locked; exit 1; }}; {service}");
    assert_passes(&locks, Some("database is locked"));
}

#[test]
#[cfg(target_os = "linux")]
fn a_gate_on_the_real_clock_repeats_on_the_first_instance_if_that_holds_a_lock() {
    let folder = tempfile::tempdir().unwrap();
    let locking = |name: &str, traits: &str| {
        let (path, service) = (folder.path().display(), service::command(traits));
        format!("exec 7> {path}/{name}; flock -n 7 || exit 1; {service}")
    };
    let (baseline, change) = (locking("old", ""), locking("new", "fails-on=Query;"));
    let builds = ["--baseline-cmd", &baseline, "--start-cmd", &change];
    let options = "explore --focus items --seed 1 --steps 200 --shrink 0 --lacks movable-clock";
    let ran = crate::program::lookback(&Vec::from_iter(options.split(' ').chain(builds)));
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("got worse"), "{}", ran.out);
    assert!(!ran.err.contains("not judged"), "{}", ran.err);
}
