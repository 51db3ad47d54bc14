//! Checks the index of the corpus. `LOOKBACK_UPDATE_DOCS=1 cargo test --lib index_tests` writes it again.

use std::path::Path;

use lookback_case_format::case::dimension::Dimension;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::index::{CaseIndex, CaseSummary};
use lookback_case_format::corpus::{Corpus, CorpusError, Source};
use lookback_findings::finding::Tier;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::Criteria;
use lookback_stored_files::expectations::standing::Rules;

use super::levels::Level;
use super::paths::{PathsRow, column_of, columns, shares};
use super::{Report, RunInfo, TargetReport};

const CASE: &str = "backup-delete/answers-with-the-description-and-deleted";

fn summary(case: &Case) -> CaseSummary {
    let level = Level::of(case).filter(|it| it.verdict(case, None).is_some());
    let own = column_of(case).filter(|_| case.kind().is_data_case());
    let columns = columns().filter(|it| own == Some(*it) || shares(case, *it));
    CaseSummary {
        id: case.id.clone(),
        title: case.title.clone(),
        clause: case.clause().to_owned(),
        level: level.map(|it| it.name.to_owned()),
        paths: columns.map(|it| (it, it.and_then(|path| Dimension::of(case, path)))).collect(),
        replaces: case.replaces().map(str::to_owned).collect(),
    }
}

#[test]
fn every_file_is_valid_and_its_entry_is_true() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../corpus");
    let (mut index, mut lines) = (CaseIndex::built_in(), Vec::new());
    let (mut wrong, mut missing) = (Vec::new(), Vec::new());
    for (path, text) in Source::Folder(folder.clone()).files("cases").unwrap() {
        let id = path.trim_start_matches("cases/").trim_end_matches(".json");
        let cases = load::parse_all(id, &path, &text).unwrap();
        let summaries = Vec::from_iter(cases.iter().map(summary));
        let json = serde_json::to_string(&summaries).unwrap();
        lines.push(format!("{:?}: {json}", CaseIndex::key(&path, &text)));
        match index.take(&path, &text) {
            Some(entry) if entry == summaries => {}
            Some(_) => wrong.push(path),
            None => missing.push(path),
        }
    }
    if std::env::var_os("LOOKBACK_UPDATE_DOCS").is_some() {
        let text = format!("{{\n{}\n}}\n", lines.join(",\n"));
        return std::fs::write(folder.join(CaseIndex::PATH), text).unwrap();
    }
    // A missing entry only costs time, so a new case needs none at once.
    assert!(
        wrong.is_empty() && missing.len() <= 20,
        "wrong: {wrong:?}, missing: {missing:?}; run this test with LOOKBACK_UPDATE_DOCS=1"
    );
}

/// The levels and the table of paths if the cases with this text in their id pass.
fn reported(corpus: &Corpus, part: &str) -> String {
    let selected = corpus.cases.iter().filter(|it| it.id.contains(part));
    let runs = Vec::from_iter(selected.map(|case| CaseResult {
        id: case.id.clone(),
        verdict: Verdict::Pass,
        reason: None,
        failure: None,
        observed: Vec::new(),
        leftovers: Vec::new(),
        took_s: 0.0,
        losses: Vec::new(),
        check_log: Default::default(),
    }));
    assert!(!runs.is_empty(), "{part}");
    let target = TargetReport { name: String::new(), url: None, versions: Vec::new(), movable_clock: true };
    let info = RunInfo { target, profile: "selection".to_owned(), took_s: 0.0, repeat: String::new() };
    let criteria = Criteria::new(corpus, &Rules::default(), Tier::Wording);
    let report = Report::of_results(corpus, &runs, &criteria, info);
    format!("{:?} {:?}", report.levels, PathsRow::of_judged(corpus, &report))
}

#[test]
fn a_selection_is_reported_as_if_every_case_were_loaded() {
    let whole = lookback_case_format::corpus::shared().unwrap();
    for part in [CASE, "survival/", "/story-short", "/shared-table", "-numbers"] {
        let partial = Corpus::load_selected(&Source::BuiltIn, &|id| id.contains(part)).unwrap();
        assert!(partial.cases.len() < partial.unloaded.len(), "{part}");
        assert_eq!(partial.ids(), whole.ids(), "{part}");
        assert_eq!(reported(&partial, part), reported(whole, part), "{part}");
    }
}

#[test]
fn an_edited_file_is_validated_although_it_is_not_selected() {
    let (folder, path) = (tempfile::tempdir().unwrap(), format!("cases/{CASE}.json"));
    let file = folder.path().join(&path);
    std::fs::create_dir_all(file.parent().unwrap()).unwrap();
    let text = Source::BuiltIn.file(&path).unwrap().unwrap();
    std::fs::write(file, text.replace("DeleteBackup", "DeleteBakcup")).unwrap();
    let loaded = Corpus::load_selected(&Source::Folder(folder.path().to_owned()), &|_| false);
    assert!(matches!(loaded, Err(CorpusError::Cases(_))));
}
