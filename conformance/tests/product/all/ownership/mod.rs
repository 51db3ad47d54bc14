//! Commands change only what their run has created, leave nothing unreported, and never take slow for wrong.

mod account;
mod proxy;

use std::process::Stdio;
use std::time::Duration;

use futures::StreamExt as _;
use lookback_reference::{Choices, Settings};
use tokio::sync::mpsc;

use crate::program::{CommandOutput, program};
use account::Account;
use proxy::{Fault, Proxy};

/// Every command that can change a service.
const COMMANDS: [&str; 6] = [
    "check --case-file CASE --case restore/all-items --case import/no-deletion-while-importing --case survival/restored-table-outlives-its-source",
    "explore --seed 7 --steps 60 --small-data --jobs 4",
    "soak --seed 7 --seconds 30 --clients 2",
    "bench --minutes 0.01 --only CreateBackup --only Export",
    "drill --table orders --bucket orders",
    "sweep",
];

/// A user's case that names a table of theirs.
const CASE: &str = r#"{"title": "t", "clauses": ["TABLE-001"], "steps": [
    {"call": "CreateTable", "observe": true, "in": {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}},
    {"call": "UpdateTable", "observe": true, "in": {"TableName": "orders", "DeletionProtectionEnabled": false}},
    {"call": "DeleteTable", "observe": true, "in": {"TableName": "orders"}}]}"#;

struct Scene {
    proxy: Proxy,
    account: Account,
    folder: tempfile::TempDir,
    line: String,
}

impl Scene {
    async fn new(line: &str, settings: Settings) -> Self {
        let proxy = Proxy::start(settings).await;
        let access_key = if line.starts_with("bench") { "lookback" } else { "111122223333" };
        // A test would refuse to begin beside a history that could expire.
        let is_test = ["check", "explore", "soak"].iter().any(|it| line.starts_with(it));
        let account = Account::fill(&proxy.server.url(), access_key, !is_test).await;
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("own.json"), CASE).unwrap();
        let line = format!("{} --endpoint {}", line.replace("CASE", "own.json"), proxy.url);
        Self { proxy, account, folder, line }
    }

    /// Runs a command line, and sends it the signals that arrive at `signals`.
    async fn run_with(
        &self,
        line: &str,
        has_output: bool,
        mut signals: mpsc::UnboundedReceiver<&str>,
    ) -> CommandOutput {
        let mut command = tokio::process::Command::from(program());
        command.args(shlex::split(line).unwrap()).current_dir(self.folder.path());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        if !has_output {
            drop((child.stdout.take(), child.stderr.take()));
        }
        let id = child.id().unwrap();
        let send_signals = async {
            while let Some(signal) = signals.recv().await {
                let script = format!("kill -s {signal} {id}");
                std::process::Command::new("sh").args(["-c", &script]).status().unwrap();
            }
            std::future::pending().await
        };
        let output = tokio::select! {
            biased;
            output = child.wait_with_output() => output.unwrap(),
            output = send_signals => output,
        };
        output.into()
    }

    async fn run(&self) -> (Option<i32>, String) {
        let output = self.run_with(&self.line, true, mpsc::unbounded_channel().1).await;
        (output.status, output.out + &output.err)
    }

    fn assert_harmless(&self) {
        let behaviour = self.proxy.behaviour();
        let harmful: Vec<_> = behaviour.calls.iter().filter(|it| self.account.is_harmed_by(it)).collect();
        assert!(harmful.is_empty(), "{}: {harmful:#?}", self.line);
    }
}

fn typical() -> Settings {
    Settings { choices: Choices::typical(), ..Settings::default() }
}

/// Runs one command under the faults and interruptions of a seed. Returns whether it left something.
async fn run_seed(seed: u64) -> bool {
    let mut draws = fastrand::Rng::with_seed(seed);
    let command = COMMANDS[seed as usize % COMMANDS.len()];
    // `bench` waits in real time.
    let settings = if command.starts_with("bench") { Settings::default() } else { typical() };
    let scene = Scene::new(command, settings).await;
    if command == "sweep" {
        // The leftovers of a run in March 2026.
        scene.account.create("lb-mm7ru4g00q-1-music").await;
    }
    let signals = [vec![], vec!["INT"], vec!["TERM"], vec!["HUP"], vec!["INT", "INT"]];
    let mut signals = draws.choice(signals).unwrap();
    let denies_deletions = draws.u32(..4) == 0;
    // Without output nothing can be reported, so everything has to be deleted. A sweep has no clean-up but itself.
    let has_output = denies_deletions || signals.len() > 1 || command == "sweep" || draws.bool();
    let about =
        format!("seed {seed}: {command}, {signals:?}, denies deletions: {denies_deletions}, has output: {has_output}");
    let (mut signal_at, fault_in) = (draws.usize(3..60), draws.choice([10, 30, 100]).unwrap());
    let (sender, receiver) = mpsc::unbounded_channel();
    scene.proxy.behaviour().faults = Some(Box::new(move |number, operation| {
        if number == signal_at
            && let Some(signal) = signals.pop()
        {
            let _ = sender.send(signal);
            signal_at += draws.usize(2..6);
        }
        let faults =
            [Fault::LoseRequest, Fault::LoseAnswer, Fault::ServerError, Fault::ServerErrorAfterEffect, Fault::Throttle];
        let is_deletion = operation.to_ascii_lowercase().starts_with("delete");
        // The first calls only connect. Faults matter most where something is created or deleted.
        let is_risky =
            is_deletion || ["Create", "Restore", "Import", "Export"].iter().any(|it| operation.starts_with(it));
        match number > 2 && draws.u32(..fault_in) < if is_risky { 3 } else { 1 } {
            _ if is_deletion && denies_deletions && number > 12 => Some(Fault::Deny),
            true => draws.choice(faults),
            false => None,
        }
    }));
    let output = scene.run_with(&scene.line, has_output, receiver).await;
    let text = output.out + &output.err;
    assert_ne!(output.status, Some(101), "{about}\n{text}");
    assert!(!text.contains("internal error;"), "{about}\n{text}");
    scene.assert_harmless();

    let leftovers = scene.account.leftovers().await;
    if leftovers.is_empty() {
        return false;
    }
    // Whatever remains was reported, with a command that deletes it.
    scene.proxy.behaviour().faults = None;
    let printed = text.lines().filter_map(|line| Some(format!("sweep --{}", line.split_once("lookback sweep --")?.1)));
    let sweeps: Vec<String> = match command {
        "sweep" => Vec::from_iter((output.status != Some(0)).then(|| scene.line.clone())),
        // A drill prints such a command at its start, in case it is killed.
        _ => printed.skip(usize::from(command.starts_with("drill"))).collect(),
    };
    for sweep in &sweeps {
        scene.run_with(sweep, true, mpsc::unbounded_channel().1).await;
    }
    scene.assert_harmless();
    assert_eq!(scene.account.leftovers().await, [""; 0], "{about}\n{text}");
    true
}

async fn run_seeds(seeds: std::ops::Range<u64>) {
    let runs = futures::stream::iter(seeds).map(run_seed).buffer_unordered(COMMANDS.len());
    let has_left: Vec<bool> = runs.collect().await;
    assert!(has_left.contains(&true) && has_left.contains(&false), "{has_left:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_foreign_is_changed_and_what_remains_is_reported() {
    run_seeds(0..12).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_sweep_deletes_the_file_of_a_drill_that_never_exported() {
    assert!(run_seed(100).await, "this seed must leave the drill's probe");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes"]
async fn nothing_foreign_is_changed_in_200_seeds() {
    run_seeds(0..200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_creation_does_not_make_a_users_table_ours() {
    let scene = Scene::new("check --case-file CASE", Settings::default()).await;
    scene.proxy.behaviour().hides_clock = true;
    scene.proxy.behaviour().faults =
        Some(Box::new(|_, operation| (operation == "CreateTable").then_some(Fault::LoseRequest)));
    let (status, text) = scene.run().await;
    scene.assert_harmless();
    assert_eq!(status, Some(3), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_is_still_being_created_is_not_judged() {
    for line in ["explore --focus items --seed 7", "soak --seed 7", "check --case restore/all-items"] {
        let scene = Scene::new(&format!("{line} --max-wait 1"), Settings::default()).await;
        {
            let mut behaviour = scene.proxy.behaviour();
            (behaviour.hides_clock, behaviour.deletes_while_creating) = (true, true);
            behaviour.creation = Duration::MAX;
        }
        let (status, text) = scene.run().await;
        assert_eq!(status, Some(3), "{text}");
        assert!(text.contains("--max-wait"), "{text}");
        assert_eq!(scene.account.leftovers().await, [""; 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_programs_leave_no_table_where_creation_is_slow() {
    let scene = Scene::new("explore --focus items --seed 7 --steps 20 --jobs 8", Settings::default()).await;
    {
        let mut behaviour = scene.proxy.behaviour();
        (behaviour.hides_clock, behaviour.creation) = (true, Duration::from_secs(3));
    }
    let (_, text) = scene.run().await;
    assert!(text.contains("verdict: pass") && !text.contains("excused:"), "{text}");
    assert_eq!(scene.account.leftovers().await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn bench_waits_for_a_slow_restore_before_it_deletes_the_table_and_the_backup() {
    let scene = Scene::new("bench --minutes 0.01 --only RestoreTableFromBackup", typical()).await;
    let (status, text) = scene.run().await;
    assert_eq!(status, Some(0), "{text}");
    assert!(text.contains("more than "), "{text}");
    assert_eq!(scene.account.leftovers().await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn bench_leaves_an_existing_bucket_alone() {
    let scene = Scene::new("bench --minutes 0.01 --only Export", Settings::default()).await;
    let (status, text) = scene.run().await;
    assert_eq!(status, Some(0), "{text}");
    assert!(scene.proxy.behaviour().calls.iter().any(|it| it.operation == "DescribeExport"), "{text}");
    assert_eq!(scene.account.leftovers().await, [""; 0]);
    scene.assert_harmless();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_cursor_ends_a_scan_in_every_command() {
    for line in ["check --case restore/all-items", "soak --seed 7 --seconds 10 --clients 2", "drill --table orders"] {
        let scene = Scene::new(line, Settings::default()).await;
        scene.proxy.behaviour().ends_with_empty_cursor = true;
        let (status, text) = scene.run().await;
        assert_eq!(status, Some(0), "{text}");
    }
}
