//! An entry is a failing program together with the two files in which it is saved: a JSON case and a pytest file (its
//! *test*). `Drafts` keeps one entry for each saved case.
//!
//! An entry may be saved as soon as it is found, and again once it is shrunk. Users and other runs may edit the files
//! meanwhile, so a file is replaced or removed only if it is unchanged.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use lookback_case_format::case::found::{FOUND, Found};
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Corpus;
use lookback_case_format::program::Program;
use lookback_command::CommandError;
use lookback_findings::finding::Tier;
use lookback_findings::json::Json as _;
use lookback_machine::Script;
use lookback_reproduce::files::{self, Folder};
use lookback_reproduce::{LikelyDefect, Reproduction, TrackedFailure, case_text};
use serde_json::{Value, json};

use super::case_file::{SavedFile, case_crc, files_in, remove};
use super::failure_id::failure_id;

/// A failing program, with all that is needed to save it.
#[derive(Clone, Debug)]
pub(crate) struct FailingProgram {
    /// The name of its file, without the extension.
    pub name: String,
    pub title: String,
    pub program: Program,
    pub content: Content,
    /// How the program fails on the service.
    pub failure: TrackedFailure,
    /// Whether the program has never failed as a case, so that `failure` only quotes the item program that it was made
    /// from.
    pub is_unrepeated: bool,
    /// The metadata in the file's field `found`: the causes, whether the case is shrunk, and checksums.
    pub found: Found,
    /// Equal for two entries that seem to show the same defect. It is known once the program has been shrunk or
    /// replayed.
    pub defect: Option<LikelyDefect>,
    /// Where the case is, once it is saved.
    pub file: Option<SavedFile>,
    /// Whether its file existed before this run, saved by an earlier run or by a user.
    pub is_from_earlier_run: bool,
}

/// What the case file of an entry is made from, when it is needed.
#[derive(Clone, Debug)]
pub(crate) enum Content {
    /// A program of the state machine. `why` says how it was found.
    Script { script: Arc<Script>, why: String },
    /// The entry's own `program`, which has been edited since it was generated.
    Program { why: String },
    /// A case that is JSON already, and is saved unchanged: a replayed file, the output of the shrinker, or a case for
    /// an item program.
    Written(Value),
}

/// The files of a shrunk entry.
pub(crate) struct Paths {
    pub case: PathBuf,
    /// `None` if no pytest file was written; see `Reproduction::deserves_test`.
    pub test: Option<PathBuf>,
}

impl FailingProgram {
    /// Creates an unsaved entry from a parsed case file.
    pub fn of_case(name: String, case: &Case, failure: TrackedFailure, found: Found) -> Self {
        Self {
            name,
            title: case.title.clone(),
            program: case.program().clone(),
            content: Content::Written(case.source().into_owned()),
            failure,
            is_unrepeated: false,
            found,
            defect: None,
            file: None,
            is_from_earlier_run: false,
        }
    }

    /// Creates an unsaved entry for `other`, a different defect that the shrinker found while shrinking this one.
    /// `command` is the command line that its case cites as its source.
    pub fn of_other(&self, other: &Reproduction, command: &str) -> Self {
        let tier = other.failure.finding().tier().unwrap_or(Tier::Behaviour);
        let mut entry = Self {
            name: other.name().replace('_', "-"),
            found: Found::new(other.title(), tier),
            file: None,
            is_from_earlier_run: false,
            ..self.clone()
        };
        entry.replace_case(other, command);
        entry
    }

    pub fn path(&self) -> Option<&Path> {
        Some(&self.file.as_ref()?.path)
    }

    /// The id of the clause (the rule of DynamoDB) that the failure is reported under; empty if there is none.
    pub fn clause(&self) -> &str {
        self.program.clause().unwrap_or_default()
    }

    /// Whether a pytest file has been written for the case.
    pub fn has_test(&self) -> bool {
        self.found.pytest_crc.is_some()
    }

    /// The content of the case file. This is the only place where an entry becomes JSON.
    pub fn to_json(&self) -> Value {
        let mut file = match &self.content {
            Content::Script { script, why } => script.case_file(&self.title, self.clause(), why),
            Content::Program { why } => {
                let mut file = self.program.file();
                file.set("title", self.title.as_str());
                file.set("clauses", json!(self.program.clauses));
                file.set("why", why.as_str());
                file
            }
            Content::Written(file) => file.clone(),
        };
        file.set(FOUND, json!(self.found));
        file
    }

    /// The entry as a loaded case; `None` if it is not a valid one.
    ///
    /// The shrinker takes a case and not a program, because it also serves `lookback check`. It tells from the case
    /// file whether the steps are generated or written by hand, and edits handwritten ones less freely. That is why the
    /// program is turned into JSON here and loaded again, which happens nowhere else.
    pub fn case_for_shrinker(&self) -> Option<Case> {
        load::of_file(&self.program.id, self.to_json()).ok()
    }

    /// The program of `shrunk`, a shrunk form of this entry, under this entry's id. `None` if it is not valid.
    pub fn shrunk_program(&self, shrunk: &Reproduction) -> Option<Program> {
        let clause = shrunk.clause(self.clause());
        Some(Program {
            id: self.program.id.clone(),
            kind: self.program.kind,
            circumstances: self.program.circumstances.clone(),
            ..shrunk.program(clause)?
        })
    }

    /// Replaces the program by its shrunk form, without writing a file. The case cites the command line `command` as
    /// its source, unless an earlier run found the failure, whose options are unknown.
    ///
    /// If `shrunk` gives no valid program, the old one stays, and only `found.shrunk` and `found.runs` change.
    pub fn replace_case(&mut self, shrunk: &Reproduction, command: &str) {
        let command = if self.is_from_earlier_run { "lookback explore" } else { command };
        self.found.shrunk = shrunk.is_minimal;
        self.found.runs = shrunk.is_flaky.then_some(shrunk.runs);
        let Some(program) = self.shrunk_program(shrunk) else {
            return;
        };
        self.title = shrunk.title();
        self.content = Content::Written(shrunk.case_file(program.clause(), command));
        self.program = program;
        self.failure = shrunk.failure.clone();
        self.is_unrepeated = false;
        self.defect = shrunk.defect();
    }

    /// Writes the case over its earlier version if nobody has touched that, or else into a new file in `folder`. Also
    /// updates `self.file`, and the checksum and the failure id in `self.found`.
    pub fn write_case(&mut self, folder: &Folder) -> Result<PathBuf, CommandError> {
        self.found.keep(&self.program.circumstances);
        let mut content = self.to_json();
        // The checksum leaves out `found`, so that can be updated afterwards.
        self.found.case_crc = Some(case_crc(&content));
        // The failure id names the step that fails and its cause. There is none if the failure is a response field that
        // differs from the model's: the case checks that field in an added last step, which has not run yet.
        let is_of_field = self.failure.finding().assertion.is_some();
        self.found.failure = if is_of_field || self.is_unrepeated { None } else { Some(failure_id(&self.failure)) };
        content.set(FOUND, json!(self.found));

        let text = case_text(&content);
        let path = match self.file.take().filter(SavedFile::is_untouched) {
            Some(earlier) => {
                if earlier.content != content {
                    lookback_command::write(&earlier.path, &text)?;
                }
                earlier.path
            }
            None => files::write_new(&folder.path.join(format!("{}.json", self.name)), &text)?,
        };
        self.file = Some(SavedFile { path: path.clone(), content });
        Ok(path)
    }

    /// Writes the pytest file for `shrunk`. Call `replace_case` with it first.
    pub fn write_test(
        &mut self,
        shrunk: &Reproduction,
        folder: &Folder,
        corpus: &Corpus,
    ) -> Result<PathBuf, CommandError> {
        let text_for_name = |name: &str| shrunk.pytest(name, corpus, self.clause(), "`lookback explore`");
        let (path, text) = folder.add_test(shrunk, text_for_name)?;
        self.found.pytest_crc = Some(crc32fast::hash(text.as_bytes()));
        Ok(path)
    }

    /// Writes `shrunk` as the entry's case, with a test beside it if it deserves one.
    pub fn write(
        &mut self,
        shrunk: &Reproduction,
        folder: &Folder,
        corpus: &Corpus,
        command: &str,
    ) -> Result<Paths, CommandError> {
        self.replace_case(shrunk, command);
        let mut test = None;
        // Keep an existing pytest file unless there is a new one to replace it.
        if shrunk.deserves_test() {
            self.remove_test()?;
            test = Some(self.write_test(shrunk, folder, corpus)?);
        }
        let case = self.write_case(folder)?;
        Ok(Paths { case, test })
    }

    /// Removes the test of a case that is about to be replaced, unless somebody has edited either file. The entry
    /// forgets its test even if the file stays.
    pub fn remove_test(&mut self) -> Result<(), CommandError> {
        let Some(written_crc) = self.found.pytest_crc.take() else {
            return Ok(());
        };
        let untouched_case = self.file.as_ref().filter(|it| it.is_untouched());
        let Some(folder) = untouched_case.and_then(|it| it.path.parent()) else {
            return Ok(());
        };
        let mut tests = files_in(folder, "py");
        tests.retain(|path| std::fs::read(path).is_ok_and(|bytes| crc32fast::hash(&bytes) == written_crc));
        // The test is identified only by its checksum. If the user has copied it, the original is unknown, so remove
        // nothing.
        match tests.as_slice() {
            [test] => remove(test),
            _ => Ok(()),
        }
    }

    /// Removes the files of a case that is not shrunk yet, unless somebody has edited it.
    pub fn remove_files(&mut self) -> Result<(), CommandError> {
        self.remove_test()?;
        match self.file.take() {
            Some(file) if file.is_untouched() => remove(&file.path),
            _ => Ok(()),
        }
    }
}
