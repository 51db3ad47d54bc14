//! Invokes `lookback` repeatedly with one state file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;

use crate::check::resume::service::Service;

/// A `lookback check` run that spans several invocations, with its own folder and state file.
pub struct Run {
    pub folder: PathBuf,
    args: Vec<String>,
}

/// The result of one invocation.
pub struct Invocation {
    /// The exit status; -1 after a signal.
    pub status: i32,
    /// Standard output, then standard error.
    pub text: String,
    /// The JSON report, or null.
    pub report: Value,
}

impl Run {
    /// A run of these cases. It sleeps for at most 10 s, and suspends a case that must wait longer.
    pub fn new(name: &str, cases: &[&str]) -> Self {
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("resume-{name}"));
        drop(std::fs::remove_dir_all(&folder));
        std::fs::create_dir_all(&folder).unwrap();
        let corpus = folder.join("corpus");
        create_corpus(&corpus, cases);
        let args = ["check", "--max-wait", "10", "--corpus"].map(str::to_owned);
        let corpus = corpus.display().to_string();
        Self { args: args.into_iter().chain([corpus]).collect(), folder }
    }

    pub fn corpus(&self) -> PathBuf {
        self.folder.join("corpus")
    }

    /// The path of the `--resume` state file.
    pub fn state_file(&self) -> PathBuf {
        self.folder.join("run.json")
    }

    /// The content of the state file.
    pub fn state(&self) -> Value {
        let text = std::fs::read_to_string(self.state_file()).unwrap();
        serde_json::from_str::<Value>(&text).unwrap()["state"].clone()
    }

    /// The earliest time at which a suspended case can continue, in seconds since the Unix epoch.
    pub fn first_due_s(&self) -> Option<f64> {
        let state = self.state();
        let cases = state["cases"].as_object().unwrap().values();
        let due = cases.filter_map(|case| case["stage"]["waiting"]["due_s"].as_f64());
        due.min_by(f64::total_cmp)
    }

    /// The names of the created tables that the state file records.
    pub fn tables(&self) -> Vec<String> {
        let state = self.state();
        let cases = state["cases"].as_object().unwrap().values();
        let created_tables = cases.flat_map(|case| {
            // A table's name is the second element of its entry.
            case["made"]["tables"].as_array().cloned().unwrap_or_default()
        });
        created_tables.map(|table| table[1].as_str().unwrap().to_owned()).collect()
    }

    /// Invokes the program with `--resume` and `--aws`. With `--aws` it never tries to advance the service's clock.
    pub fn invoke(&self, service: &Service) -> Invocation {
        let state_file = self.state_file().display().to_string();
        let url = service.url();
        let args = ["--aws", "--i-accept-costs", "--region", "us-east-1", "--endpoint", &url, "--resume", &state_file];
        self.invoke_with(service, &args)
    }

    /// Invokes the program without `--resume`, so that it advances the service's clock instead of waiting.
    pub fn invoke_with_movable_clock(&self, service: &Service) -> Invocation {
        self.invoke_with(service, &["--endpoint", &service.url()])
    }

    /// Invokes `lookback check` on the run's corpus with further arguments, and reads its JSON report.
    pub fn invoke_with(&self, service: &Service, extra_args: &[&str]) -> Invocation {
        let report = self.folder.join("report.json");
        drop(std::fs::remove_file(&report));
        let mut args: Vec<&str> = self.args.iter().map(String::as_str).collect();
        args.extend(extra_args);
        let path = report.display().to_string();
        args.extend(["--json", &path]);
        let mut invocation = lookback(service, &args);
        if let Ok(bytes) = std::fs::read(&report) {
            invocation.report = serde_json::from_slice(&bytes).unwrap();
        }
        invocation
    }
}

/// Creates a corpus of only these cases, which loads quickly.
fn create_corpus(corpus: &Path, cases: &[&str]) {
    let full_corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../corpus");
    std::fs::create_dir_all(corpus.join("cases")).unwrap();
    for folder in ["clauses", "records"] {
        std::os::unix::fs::symlink(full_corpus.join(folder), corpus.join(folder)).unwrap();
    }
    for case in cases {
        let path = corpus.join(format!("cases/{case}.json"));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::copy(full_corpus.join(format!("cases/{case}.json")), path).unwrap();
    }
}

/// Runs `lookback` with dummy credentials, isolated from the developer's AWS profiles and instance role.
pub fn lookback(service: &Service, args: &[&str]) -> Invocation {
    let child = crate::program::program()
        .args(args)
        .envs(service.access_key().map(|it| ("AWS_ACCESS_KEY_ID", it)))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    service.set_client_pid(child.id());
    let output = child.wait_with_output().unwrap();
    service.set_client_pid(0);
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    Invocation { status: output.status.code().unwrap_or(-1), text: format!("{out}{err}"), report: Value::Null }
}

impl Invocation {
    /// Case id -> verdict.
    pub fn verdicts(&self) -> BTreeMap<String, String> {
        let cases = self.report["cases"].as_array().expect(&self.text).iter();
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        cases.map(|case| (text(&case["id"]), text(&case["verdict"]))).collect()
    }
}
