//! Regression check of the history checker: recorded histories must keep their known verdicts.
//!
//! A trace is a saved history. `corpus/traces/NAME.jsonl` is one, and
//! `corpus/traces/NAME.verdict.json` its [`ExpectedVerdict`].

use lookback_case_format::corpus::{CorpusError, Source};
use lookback_checker::history;
use lookback_checker::judged::ExpectedVerdict;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecheckedHistory {
    /// The history's file name without the extension.
    pub name: String,
    /// How the verdict differs from the expected one, if it does.
    pub difference: Option<String>,
}

/// Checks every recorded history of the corpus again, in the order of their names.
///
/// # Errors
/// A file is unreadable or malformed, or a verdict file has no history or names a contract that is not built in.
pub fn replay(source: &Source) -> Result<Vec<RecheckedHistory>, CorpusError> {
    let mut results = Vec::new();
    for (path, text) in source.files("traces")? {
        let Some(name) = path.strip_suffix(".verdict.json") else {
            continue;
        };
        let malformed = |path: &str, reason: String| CorpusError::Malformed { path: source.display(path), reason };
        // 1 is the newest supported version of the file format.
        let expected: ExpectedVerdict =
            lookback_files::read(&text, 1).map_err(|error| malformed(&path, error.to_string()))?;
        let contract = expected.contract.contract();
        let contract = contract.map_err(|name| malformed(&path, format!("no contract {name} is built in")))?;
        let history_path = format!("{name}.jsonl");
        let text = source
            .file(&history_path)?
            .ok_or_else(|| malformed(&history_path, "the verdict is there, the history is not".to_owned()))?;
        let read = history::read(text.as_bytes());
        let history = read.map_err(|error| malformed(&history_path, error.to_string()))?;
        results.push(RecheckedHistory {
            name: name.trim_start_matches("traces/").to_owned(),
            difference: expected.difference(&history, &contract),
        });
    }
    Ok(results)
}

/// A summary line, and a line for each changed verdict.
pub fn text(results: &[RecheckedHistory]) -> String {
    let unchanged = results.iter().filter(|trace| trace.difference.is_none());
    let mut text = format!(
        "self-test of Lookback, not of the service: {} of {} stored histories get their known verdict\n",
        unchanged.count(),
        results.len()
    );
    for trace in results {
        if let Some(difference) = &trace.difference {
            text.push_str(&format!("  {}: is {difference}\n", trace.name));
        }
    }
    text
}

/// Whether every recorded history got its expected verdict again.
pub fn all_as_before(results: &[RecheckedHistory]) -> bool {
    results.iter().all(|trace| trace.difference.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A temporary corpus with one empty history and this verdict file.
    fn source(verdict: &str) -> (tempfile::TempDir, Source) {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path();
        for folder in ["cases", "traces"] {
            std::fs::create_dir_all(root.join(folder)).unwrap();
        }
        let history = "{\"history\":{\"version\":1}}\n{\"end\":{\"at_us\":7}}\n";
        std::fs::write(root.join("traces/a.jsonl"), history).unwrap();
        std::fs::write(root.join("traces/a.verdict.json"), verdict).unwrap();
        let source = Source::find(Some(root)).unwrap();
        (temporary, source)
    }

    #[test]
    fn a_changed_verdict_is_reported() {
        let expected = r#"{"about":"","contract":"dynamodb","outcome":"violation","rules":["item-order"]}"#;
        let (_root, source) = source(expected);
        let results = replay(&source).unwrap();
        assert!(!all_as_before(&results));
        insta::assert_snapshot!(text(&results), @r"
        self-test of Lookback, not of the service: 0 of 1 stored histories get their known verdict
          a: is pass, and was violation (item-order)
        ");
    }

    #[test]
    fn a_verdict_without_a_history_is_an_error() {
        let (root, source) = source(r#"{"about":"","contract":"dynamodb","outcome":"pass"}"#);
        assert!(all_as_before(&replay(&source).unwrap()));
        std::fs::remove_file(root.path().join("traces/a.jsonl")).unwrap();
        let error = replay(&source).unwrap_err().to_string();
        assert!(error.contains("a.jsonl") && error.contains("the history is not"), "{error}");
    }

    #[test]
    fn recorded_histories_of_the_corpus_keep_their_verdicts() {
        for source in [Source::find(None).unwrap(), Source::BuiltIn] {
            let results = replay(&source).unwrap();
            assert!(results.len() >= 5, "{results:?}");
            assert!(all_as_before(&results), "{}", text(&results));
        }
    }
}
