//! Builds and runs the tests of the deterministic simulator as a part of `cargo test`. They need `--cfg madsim`, so
//! they have a separate build.
//!
//! That build is unoptimised, because optimising takes longer than it saves in these tests. With `LOOKBACK_SIMULATE_RELEASE`
//! set, they use the release build, which a caller that runs `lookback simulate` needs anyway.
#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::process::{Command, Stdio};

use lookback_conformance::case::{lint, load};
use lookback_conformance::corpus::{Corpus, Source};
use lookback_conformance::run::{Options, Verdict, run_case};
use lookback_conformance::target::model::Model;

#[test]
fn the_simulation_passes_its_tests() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let (profile, output_folder) = match std::env::var_os("LOOKBACK_SIMULATE_RELEASE") {
        Some(_) => ("release", "target/simulate/release"),
        None => ("test", "target/simulate/debug"),
    };
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .current_dir(&root)
        .args([
            "test",
            "--profile",
            profile,
            "--target-dir",
            "target/simulate",
        ])
        .args(["-p", "lookback-sim", "-p", "lookback-simulate"])
        .env("RUSTFLAGS", "--cfg madsim")
        .env_remove("CARGO_ENCODED_RUSTFLAGS")
        .env_remove("CARGO_TARGET_DIR");
    // The build takes minutes, so its progress goes straight to the terminal.
    let output = cargo.stderr(Stdio::inherit()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}");
    assert!(text.contains("test determinism::"), "{text}");
    assert_the_model_passes_a_saved_finding(
        &root,
        &root.join(output_folder).join("lookback-simulate"),
    );
}

/// Has the simulator find an injected bug and save it as a case, which the correct model must pass.
///
/// This check is here so that the simulator's separate build need not compile the case runner too.
fn assert_the_model_passes_a_saved_finding(root: &Path, simulator: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new(simulator)
        .args([
            "simulate",
            "--bug",
            "deletions-lost-at-restore",
            "--seeds",
            "4",
            "--shrink-runs",
            "60",
            "--save",
        ])
        .arg(folder.path())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let mut files = std::fs::read_dir(&folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let file = files
        .find(|path| path.to_string_lossy().ends_with(".case.json"))
        .unwrap();
    let case = load::parse(
        "simulated/one",
        "one.json",
        &std::fs::read_to_string(file).unwrap(),
    )
    .unwrap();

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let run = runtime
        .block_on(run_case(
            &Model::new(Default::default()),
            &case,
            0,
            &Options::new(),
        ))
        .unwrap();
    assert_eq!(run.verdict, Verdict::Pass, "{run:?}");
    let mut corpus = Corpus::load(&Source::Folder(root.join("corpus"))).unwrap();
    corpus.cases = vec![case];
    let problems = Vec::from_iter(lint::cases(&corpus).into_iter().map(|it| it.text));
    assert!(problems.is_empty(), "{problems:?}");
}
