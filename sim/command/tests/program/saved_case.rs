//! What the simulation saves is a case that `lookback check` can run.

use std::path::Path;
use std::process::Command;

use lookback_conformance::case::{lint, load};
use lookback_conformance::corpus::{Corpus, Source};
use lookback_conformance::run::{Options, Verdict, run_case};
use lookback_conformance::target::model::Model;

#[test]
fn the_model_passes_a_saved_finding() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"))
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
