//! What the simulation saves is a case that `lookback check` can run.

use std::path::Path;

use lookback_case_format::case::{lint, load};
use lookback_case_format::corpus::{Corpus, Source};
use lookback_in_process::model::Model;
use lookback_runner::run::{Options, Verdict, judge_case};

/// Checks that the model passes the case in this file, and that it could join the corpus.
pub fn assert_model_passes(file: &Path) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let case = load::parse("simulated/one", "one.json", &std::fs::read_to_string(file).unwrap()).unwrap();

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let run = runtime.block_on(judge_case(&Model::new(Default::default()), &case, 0, &Options::new())).unwrap();
    assert_eq!(run.verdict, Verdict::Pass, "{run:?}");
    let mut corpus = Corpus::load_selected(&Source::Folder(root.join("corpus")), &|_| false).unwrap();
    corpus.cases = vec![case];
    let problems = Vec::from_iter(lint::cases(&corpus).into_iter().map(|it| it.text));
    assert!(problems.is_empty(), "{problems:?}");
}
