//! The services of these tests are this test program itself, in one of the roles of [`role`].

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use super::{CMD, command_of};
use crate::{LaunchSpec, Process};

/// A time that only a hang reaches.
const HANG: Duration = Duration::from_secs(600);

fn spec_of(role: &str) -> LaunchSpec {
    let program = std::env::current_exe().unwrap().display().to_string();
    let command = [&*program, "--ignored", "--exact", "process::job::tests::role"];
    let environment = [("ROLE", role), ("PORT", "{port}")];
    let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned()));
    LaunchSpec {
        name: role.to_owned(),
        command: command.map(str::to_owned).to_vec(),
        environment: environment.into(),
        folder: None,
    }
}

/// Spawns a role outside of any job of this test.
fn spawn(role: &str, port: u16) -> std::process::Child {
    let spec = spec_of(role).with_port("{port}", port);
    let mut command = command_of(&spec.command).unwrap();
    command.envs(spec.environment).spawn().unwrap()
}

#[test]
#[ignore = "a process that the other tests start"]
fn role() {
    let (Ok(role), Ok(port)) = (std::env::var("ROLE"), std::env::var("PORT")) else {
        return;
    };
    let port: u16 = port.parse().unwrap();
    match role.as_str() {
        // Its connection shows whether it lives.
        "worker" => {
            let mut connection = TcpStream::connect(("127.0.0.1", port)).unwrap();
            std::thread::sleep(HANG);
            connection.write_all(b"survived").unwrap();
        }
        "lookback" => {
            let _service = Process::start(&spec_of("worker"), port).unwrap();
            std::thread::sleep(HANG);
        }
        "daemon" => drop(spawn("worker", port)),
        "crash" => {
            drop(spawn("worker", port));
            std::process::exit(7);
        }
        other => panic!("unknown role {other}"),
    }
}

fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

fn wait_until(mut holds: impl FnMut() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < HANG);
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn assert_killed(mut worker: TcpStream) {
    let mut text = String::new();
    // The connection of a killed process is reset, which is an error.
    let _ = worker.read_to_string(&mut text);
    assert_eq!(text, "");
}

#[test]
fn cmd_gets_a_line_with_its_quotes_and_the_output_is_captured() {
    let words = CMD.into_iter().chain([r#"echo "a b" {port}&& exit 3"#]);
    let spec = LaunchSpec { command: words.map(str::to_owned).collect(), ..spec_of("none") };
    let mut process = Process::start(&spec, 7).unwrap();
    wait_until(|| process.has_ended());
    assert_eq!(process.output_tail(), "\"a b\" 7\n(exit status 3)");
}

#[test]
fn a_daemon_is_part_of_the_service_and_goes_with_it() {
    let (listener, port) = listen();
    let mut process = Process::start(&spec_of("daemon"), port).unwrap();
    let (worker, _) = listener.accept().unwrap();
    wait_until(|| {
        assert!(!process.has_ended());
        process.output_tail().contains("(exit status 0)")
    });
    drop(process);
    assert_killed(worker);
}

#[test]
fn a_crash_is_the_end_of_a_service_even_if_a_child_survives_it() {
    let (_listener, port) = listen();
    let mut process = Process::start(&spec_of("crash"), port).unwrap();
    wait_until(|| process.has_ended());
    assert!(process.output_tail().contains("(exit status 7)"));
}

#[test]
fn no_service_outlives_a_killed_lookback() {
    let (listener, port) = listen();
    let mut lookback = spawn("lookback", port);
    let (worker, _) = listener.accept().unwrap();
    lookback.kill().unwrap();
    lookback.wait().unwrap();
    assert_killed(worker);
}
