//! Runs JSON test cases of `corpus/cases` on the in-process reference model, as one test per case, named by its id.
//!
//! Cases that need HTTP are skipped here; `lookback check` and `tests/product/check/reference.rs` run them.
#![cfg(test)]

use std::path::Path;

use libtest_mimic::{Arguments, Failed, Trial};
use lookback_allocator as _;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use lookback_runner::run::{Options, Verdict, judge_case};

/// Whether a case has many or large items.
pub fn is_large(case: &Case) -> bool {
    case.has_bulk_data() || case.id.contains("/ordinary-history")
}

pub fn on_the_model(is_chosen: fn(&Case) -> bool) {
    let arguments = Arguments::from_args();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../corpus");
    let corpus = Corpus::load(&Source::Folder(folder)).unwrap_or_else(|error| panic!("{error:?}"));
    let trials = corpus
        .cases
        .into_iter()
        .enumerate()
        .filter(|(_, case)| is_chosen(case))
        .map(|(case_index, case)| Trial::test(case.id.clone(), move || assert_case_passes(case_index, &case)))
        .collect();
    libtest_mimic::run(&arguments, trials).exit();
}

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn assert_case_passes(case_index: usize, case: &Case) -> Result<(), Failed> {
    let options = Options { prefix: "lb-test".to_owned(), ..Options::new() };
    let model = Model::new(Settings::default());
    let run = judge_case(&model, case, case_index, &options).await?;
    let needs_http = run.verdict == Verdict::Unsupported && run.reason.as_deref() == Some("needs HTTP");
    let needs_partiql = run.verdict == Verdict::Unsupported && case.id.starts_with("item/valid-partiql-");
    let passed = matches!(run.verdict, Verdict::Pass | Verdict::Unspecified) || needs_http || needs_partiql;
    if passed && run.leftovers.is_empty() {
        return Ok(());
    }
    let text = serde_json::to_string_pretty(&lookback_judge::stored::StoredResult::from(&run)).unwrap_or_default();
    Err(text.into())
}
