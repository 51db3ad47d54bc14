//! One cause with the case that shows it, and the two files in which it is saved.

use std::path::{Path, PathBuf};

use lookback_cases::case::found::{FOUND, Found};
use lookback_cases::case::{Case, load};
use lookback_cases::corpus::Corpus;
use lookback_cases::finding::Findings;
use lookback_cases::released::outline::by_step;
use lookback_command::CommandError;
use lookback_reproduce::json::Json as _;
use lookback_reproduce::{Failure, Reproduction, case_text, files};
use serde_json::{Value, json};

use crate::recovery::Finding;

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// The name of its file, without the extension.
    pub name: String,
    pub case: Case,
    pub failure: Failure,
    pub found: Found,
    /// Where the case is, once it is saved.
    pub path: Option<PathBuf>,
    /// Whether an earlier run has saved it.
    pub is_replayed: bool,
}

impl Entry {
    /// `case` has the field `found`.
    pub fn new(name: String, (case, failure): (Case, Failure)) -> Option<Self> {
        Some(Self {
            name,
            found: case.found()?,
            case,
            failure,
            path: None,
            is_replayed: false,
        })
    }

    /// `command` is the command line that has found it.
    pub fn of_finding(finding: &Finding, command: &str) -> Option<Self> {
        let (title, why) = (
            finding.title.as_ref().unwrap_or(&finding.cause),
            format!("Found by `{command}`: {}", finding.detail),
        );
        let mut file: Value = finding
            .script()?
            .case_file(title, &finding.clause, &why)
            .parse()
            .ok()?;
        file.set(
            FOUND,
            json!(Found::new(finding.cause.clone(), finding.tier)),
        );
        let case = load::parse("recovery/found", "found.json", &file.to_string()).ok()?;
        Self::new(
            finding.file_name(),
            (case, Failure::clone(finding.failure.as_ref()?)),
        )
    }

    /// Whether its case does the same as a reproduction.
    pub fn has_calls_of(&self, reproduction: &Reproduction) -> bool {
        reproduction
            .calls()
            .fields("")
            .all(|(name, it)| self.case.source.at(name) == it)
    }

    /// Makes the reproduction its case.
    pub fn replace_case(&mut self, reproduction: &Reproduction, command: &str) {
        let (mut file, clause) = (
            reproduction.calls(),
            reproduction.clause(self.case.clause()),
        );
        self.found.shrunk = reproduction.is_minimal;
        file.set("title", reproduction.title());
        file.set(
            "clauses",
            Vec::from_iter(Some(clause).filter(|it| !it.is_empty())),
        );
        file.set(
            "why",
            format!("Found by `{command}`: {}", reproduction.observation()),
        );
        file.set(FOUND, json!(self.found));
        if let Ok(case) = load::parse(&self.case.id, &self.case.id, &file.to_string()) {
            (self.case, self.failure) = (case, reproduction.failure.clone());
        }
    }

    /// Writes its case over the earlier version, or else into a new file in `folder`.
    pub fn write_case(&mut self, folder: &Path) -> Result<PathBuf, CommandError> {
        self.found.case_crc = Some(crc(&self.case));
        self.found.failure = (!self.found.shrunk).then(|| failure_id(&self.failure));
        self.case.source.set(FOUND, json!(self.found));
        let text = case_text(&self.case.source);
        let path = match self.path.clone() {
            Some(path) => lookback_command::write(&path, &text).map(|()| path)?,
            None => files::write_new(&folder.join(format!("{}.json", self.name)), &text)?,
        };
        Ok(self.path.insert(path).clone())
    }

    /// Writes the reproduction as its case, with a test beside it. Returns both paths.
    pub fn write(
        &mut self,
        reproduction: &Reproduction,
        folder: &Path,
        corpus: &Corpus,
        command: &str,
    ) -> Result<[PathBuf; 2], CommandError> {
        self.remove_test();
        self.replace_case(reproduction, command);
        let test =
            reproduction.pytest(&self.name, corpus, self.case.clause(), "`lookback explore`");
        self.found.pytest_crc = Some(crc32fast::hash(test.as_bytes()));
        let path = self.write_case(folder)?;
        let test_path = files::write_new(&test_beside(&path), &test)?;
        Ok([path, test_path])
    }

    /// Leaves a test alone that somebody has edited.
    fn remove_test(&self) {
        let is_as_written = |path: &PathBuf| {
            std::fs::read(path).is_ok_and(|it| Some(crc32fast::hash(&it)) == self.found.pytest_crc)
        };
        if let Some(path) = self.path.as_deref().map(test_beside).filter(is_as_written) {
            let _ = std::fs::remove_file(path);
        }
    }

    /// Removes the files of a case that is not shrunk yet.
    pub fn remove_files(&mut self) -> Result<(), CommandError> {
        self.remove_test();
        let Some(path) = self.path.take() else {
            return Ok(());
        };
        std::fs::remove_file(&path).map_err(|why| {
            CommandError(format!(
                "cannot remove {}: {why}; remove it yourself",
                path.display()
            ))
        })
    }
}

/// Whether a run has saved this case, and nobody has edited it since. A change of its layout does not count.
pub(crate) fn is_as_saved(case: &Case) -> bool {
    case.found()
        .is_some_and(|it| it.case_crc == Some(crc(case)))
}

fn crc(case: &Case) -> u32 {
    let fields = Vec::from_iter(case.source.fields("").filter(|it| it.0 != FOUND));
    crc32fast::hash(&serde_json::to_vec(&fields).unwrap_or_default())
}

/// The step of a failure, and the name that expectations have for its cause.
pub(crate) fn failure_id(failure: &Failure) -> String {
    let step = failure.0.step.index.map(|it| format!("steps/{it}"));
    let causes = by_step(&Findings(vec![failure.0.clone()]))
        .into_iter()
        .map(|it| it.cause);
    Vec::from_iter(step.into_iter().chain(causes)).join(" ")
}

fn test_beside(case: &Path) -> PathBuf {
    files::test_path(
        case.parent().unwrap_or(case),
        &case.file_stem().unwrap_or_default().to_string_lossy(),
    )
}
