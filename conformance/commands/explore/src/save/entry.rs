//! One cause with the case that shows it, and the two files in which it is saved.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lookback_cases::case::found::{FOUND, Found};
use lookback_cases::case::{Case, load};
use lookback_cases::corpus::Corpus;
use lookback_cases::finding::{Findings, Tier};
use lookback_cases::json::Json as _;
use lookback_cases::released::outline::by_step;
use lookback_command::CommandError;
use lookback_reproduce::files::{self, Folder};
use lookback_reproduce::{Defect, Failure, Reproduction, case_text};
use serde_json::{Value, json};

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// The name of its file, without the extension.
    pub name: String,
    pub case: Case,
    pub failure: Failure,
    pub found: Found,
    /// Known once its case has been shrunk or replayed.
    pub defect: Option<Defect>,
    /// Where the case is, once it is saved.
    pub file: Option<CaseFile>,
    /// Whether an earlier run has saved it.
    pub is_replayed: bool,
}

/// The file of a case, with what this run has last seen in it.
#[derive(Clone, Debug)]
pub(crate) struct CaseFile {
    pub path: PathBuf,
    pub content: Value,
}

impl CaseFile {
    /// `None` if it is gone, or is no JSON.
    pub fn read(path: PathBuf) -> Option<Self> {
        let text = path
            .is_file()
            .then(|| lookback_command::read(&path).ok())??;
        Some(Self {
            content: text.parse().ok()?,
            path,
        })
    }

    /// Whether neither the user nor another run has changed it since.
    pub fn is_untouched(&self) -> bool {
        Self::read(self.path.clone()).is_some_and(|it| it.content == self.content)
    }

    /// Whether it is a shrunk case that does the same as a reproduction.
    pub fn has_calls_of(&self, reproduction: &Reproduction) -> bool {
        let calls = reproduction.calls();
        self.content.at("/found/shrunk") == true
            && calls
                .fields("")
                .all(|(name, it)| self.content.at(name) == it)
    }
}

impl Entry {
    /// `case` has the field `found`.
    pub fn new(name: String, (case, failure): (Case, Failure)) -> Option<Self> {
        Some(Self {
            name,
            found: case.found()?,
            case,
            failure,
            defect: None,
            file: None,
            is_replayed: false,
        })
    }

    /// A defect that the shrinking of this one has met.
    pub fn of_other(&self, other: &Reproduction, corpus: &Corpus, command: &str) -> Self {
        let tier = other.failure.0.tier().unwrap_or(Tier::Behaviour);
        let mut entry = Self {
            name: other.name().replace('_', "-"),
            found: Found::new(other.title(), tier),
            file: None,
            is_replayed: false,
            ..self.clone()
        };
        entry.replace_case(other, corpus, command);
        entry
    }

    pub fn path(&self) -> Option<&Path> {
        Some(&self.file.as_ref()?.path)
    }

    /// Makes the reproduction its case. `command` has found it, unless an earlier run has.
    pub fn replace_case(&mut self, reproduction: &Reproduction, corpus: &Corpus, command: &str) {
        let command = if self.is_replayed {
            "lookback explore"
        } else {
            command
        };
        let clause = reproduction.clause(corpus, &[self.case.clause()]);
        let mut file = reproduction.case_file(clause, command);
        self.found.shrunk = reproduction.is_minimal;
        self.found.runs = reproduction.is_flaky.then_some(reproduction.runs);
        file.set(FOUND, json!(self.found));
        if let Ok(case) = load::of_file(&self.case.id, file) {
            (self.case, self.failure) = (case, reproduction.failure.clone());
            self.defect = reproduction.defect();
        }
    }

    /// Writes its case over the earlier version if nobody has touched that, or else into a new file in `folder`.
    pub fn write_case(&mut self, folder: &Folder) -> Result<PathBuf, CommandError> {
        self.found.case_crc = Some(crc(&self.case));
        // The check of a field has not run before it is shrunk, and is the last step.
        self.found.failure =
            (self.failure.0.assertion.is_none()).then(|| failure_id(&self.failure));
        self.case.source.set(FOUND, json!(self.found));
        let text = case_text(&self.case.source);
        let path = match self.file.take().filter(CaseFile::is_untouched) {
            Some(CaseFile { path, content }) if content == self.case.source => path,
            Some(CaseFile { path, .. }) => lookback_command::write(&path, &text).map(|()| path)?,
            None => files::write_new(&folder.path.join(format!("{}.json", self.name)), &text)?,
        };
        let content = self.case.source.clone();
        Ok(self.file.insert(CaseFile { path, content }).path.clone())
    }

    /// Writes the test of its case, which is `reproduction`.
    pub fn write_test(
        &mut self,
        reproduction: &Reproduction,
        folder: &Folder,
        corpus: &Corpus,
    ) -> Result<PathBuf, CommandError> {
        let text = |name: &str| {
            reproduction.pytest(name, corpus, self.case.clause(), "`lookback explore`")
        };
        let (path, text) = folder.add_test(reproduction, text)?;
        self.found.pytest_crc = Some(crc32fast::hash(text.as_bytes()));
        Ok(path)
    }

    /// Writes the reproduction as its case, with a test beside it if it deserves one. Returns both paths.
    pub fn write(
        &mut self,
        reproduction: &Reproduction,
        folder: &Folder,
        corpus: &Corpus,
        command: &str,
    ) -> Result<(PathBuf, Option<PathBuf>), CommandError> {
        self.replace_case(reproduction, corpus, command);
        let mut test = None;
        // An earlier test stays until there is a better one.
        if reproduction.deserves_test() {
            self.remove_test()?;
            test = Some(self.write_test(reproduction, folder, corpus)?);
        }
        Ok((self.write_case(folder)?, test))
    }

    /// Removes the test of a case that is about to be replaced, unless somebody has edited either.
    pub fn remove_test(&mut self) -> Result<(), CommandError> {
        let file = self.file.as_ref().filter(|it| it.is_untouched());
        let Some((crc, folder)) = self
            .found
            .pytest_crc
            .take()
            .zip(file.and_then(|it| it.path.parent()))
        else {
            return Ok(());
        };
        let is_as_written =
            |path: &PathBuf| std::fs::read(path).is_ok_and(|it| crc32fast::hash(&it) == crc);
        let tests = files_in(folder, "py");
        // Copies that the user has made cannot be told from the original.
        match Vec::from_iter(tests.into_iter().filter(is_as_written)).as_slice() {
            [test] => remove(test),
            _ => Ok(()),
        }
    }

    /// Removes the files of a case that is not shrunk yet, unless somebody has edited it.
    pub fn remove_files(&mut self) -> Result<(), CommandError> {
        self.remove_test()?;
        let file = self.file.take().filter(CaseFile::is_untouched);
        file.map_or(Ok(()), |it| remove(&it.path))
    }
}

/// The regular files with this extension, sorted. A folder that cannot be read has none.
pub(super) fn files_in(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let paths = folder
        .read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .map(|it| it.path());
    let mut paths = Vec::from_iter(
        paths.filter(|it| it.extension().is_some_and(|it| it == extension) && it.is_file()),
    );
    paths.sort();
    paths
}

fn remove(path: &Path) -> Result<(), CommandError> {
    match std::fs::remove_file(path) {
        // Another run may have been faster.
        Err(why) if why.kind() != ErrorKind::NotFound => Err(CommandError(format!(
            "cannot remove {}: {why}; remove it yourself",
            path.display()
        ))),
        _ => Ok(()),
    }
}

/// Whether a run has saved this case, and nobody has edited it since. A change of its layout does not count.
pub(crate) fn is_as_saved(case: &Case) -> bool {
    case.found()
        .is_some_and(|it| it.case_crc == Some(crc(case)))
}

fn crc(case: &Case) -> u32 {
    let fields = Vec::from_iter(case.source.fields("").filter(|it| it.0 != FOUND));
    crc32fast::hash(json!(fields).to_string().as_bytes())
}

/// The step of a failure, and the name that expectations have for its cause.
fn step_and_cause(failure: &Failure) -> String {
    let step = failure.0.step.index.map(|it| format!("steps/{it}"));
    let causes = by_step(&Findings(vec![failure.0.clone()]))
        .into_iter()
        .map(|it| it.cause);
    Vec::from_iter(step.into_iter().chain(causes)).join(" ")
}

/// What tells a failure from the others of its case.
fn failure_id(failure: &Failure) -> String {
    match json!(failure.mismatch()).as_str() {
        Some(mismatch) => format!("{} ({mismatch})", step_and_cause(failure)),
        None => step_and_cause(failure),
    }
}

/// The ids of release 0.6.0 do not say how an item is wrong.
pub(crate) fn has_failure_id(failure: &Failure, id: &str) -> bool {
    id == failure_id(failure) || id == step_and_cause(failure)
}
