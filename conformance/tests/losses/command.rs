//! Runs commands of `lookback` in a child process of this test program. A service in that process shares its virtual
//! time, so even a real clock takes no minutes.

use std::path::Path;
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use clap::FromArgMatches as _;
use lookback_client::Target;
use lookback_conformance::cli::{self, args::Cli};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::program::{program, run_to_end};

const INPUT: &str = "LOOKBACK_TEST_INPUT";

/// The words of a command line without quotes.
pub fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

/// Runs a command in this process, and returns its exit status.
pub async fn status_of(words: &[String]) -> u8 {
    println!("=== lookback {}", words.join(" "));
    let words = ["lookback"].into_iter().chain(words.iter().map(String::as_str));
    let cli = Cli::from_arg_matches(&Cli::parser().get_matches_from(words)).unwrap();
    let code = Box::pin(cli::run(cli)).await;
    let status = (0..=u8::MAX).find(|it| ExitCode::from(*it) == code).unwrap();
    println!("=== status {status}");
    status
}

/// The URL by which a command in this process reaches the service.
pub fn endpoint_of(service: impl Target + 'static) -> String {
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let url = format!("{}/{}", crate::closed_port::url(), COUNT.fetch_add(1, Ordering::Relaxed));
    lookback_setup::setup::serve_in_process(&url, Arc::new(service));
    url
}

/// The input of the child process.
pub fn input<T: DeserializeOwned>() -> T {
    serde_json::from_str(&std::env::var(INPUT).unwrap()).unwrap()
}

/// Runs the work of the child process. A started service does not follow virtual time.
pub fn block_on<F: Future<Output = ()>>(has_virtual_time: bool, work: impl FnOnce() -> F + Send + 'static) {
    // Unoptimised commands need the stack of a main thread.
    let thread = std::thread::Builder::new().stack_size(8 << 20);
    let thread = thread.spawn(move || {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().start_paused(has_virtual_time);
        runtime.build().unwrap().block_on(work());
    });
    thread.unwrap().join().unwrap();
}

/// Runs the ignored test with this name in a child process. Returns its output if it fails.
fn complaint_of_child(test: &str, input: &impl Serialize, folder: &Path) -> Option<String> {
    let mut command = Command::new(std::env::current_exe().unwrap());
    for (name, value) in program().get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    let input = serde_json::to_string(input).unwrap();
    let command = command.current_dir(folder).env(INPUT, &input);
    let ran = run_to_end(command.args(["--exact", test, "--ignored", "--nocapture"]));
    let has_passed = ran.status == Some(0) && ran.out.contains("=== status");
    (!has_passed).then(|| format!("FAILED {input}\n{}\n{}", ran.out, ran.err))
}

/// Runs that test once for each input, in `jobs` processes at a time, and asserts that it always passes.
pub fn assert_each<T: Serialize + Send>(test: &str, inputs: Vec<T>, jobs: usize) {
    let (inputs, complaints) = (Mutex::new(inputs.into_iter()), Mutex::new(Vec::new()));
    let next = || inputs.lock().unwrap().next();
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                while let Some(input) = next() {
                    let folder = tempfile::tempdir().unwrap();
                    let complaint = complaint_of_child(test, &input, folder.path());
                    complaints.lock().unwrap().extend(complaint);
                }
            });
        }
    });
    let complaints = complaints.into_inner().unwrap();
    assert!(complaints.is_empty(), "{}", complaints.join("\n\n"));
}
